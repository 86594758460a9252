//! A peer that is not part of the cluster cannot read data, change it, or block other clients.

use std::{
    fs,
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    path::Path,
    process::Command,
};

use labrpc_tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, PROTOCOL};
use tokio_rustls::rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
};

use crate::harness::{
    Group, Server, command_for_program, create_two_authorities, kvctl, kvctl_output,
    random_loopback_host, tls_folder,
};

/// The server keeps working after it has received another protocol, an oversized frame, and a
/// thousand connections that send nothing.
#[test]
fn invalid_connections_are_dropped() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let address = format!("{}:7000", group.host);
    let connect = || TcpStream::connect(&address).expect("the server is listening");
    let mut scanner = connect();
    scanner.write_all(b"GET / HTTP/1.0\r\n\r\n").expect("the server is listening");
    group.servers[0].wait_for_log("another protocol");
    let mut impostor = connect();
    let greeting = format!("6.824-labrpc 1 {PROTOCOL} lab liar\n");
    impostor.write_all(greeting.as_bytes()).expect("the server is listening");
    impostor.write_all(&[0xff; 64]).expect("the server is listening");
    group.servers[0].wait_for_log("liar");
    let mut rest = Vec::new();
    // Ignore the result, because the operating system may either close or reset the connection.
    impostor.read_to_end(&mut rest).ok();
    let silent: Vec<TcpStream> = (0..1000).map(|_| connect()).collect();
    kvctl_output(&["--servers", &group.addresses(), "put", "k", "v"]);
    assert!(group.wait_until_healthy().contains("kv-0"));
    drop(silent);
}

/// Servers of the first releases send `0.1.0` as their protocol version, and accept only that in
/// the reply. Both sides must refuse the connection.
#[test]
fn a_server_of_another_release_is_refused() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let mut old =
        TcpStream::connect(format!("{}:7000", group.host)).expect("the server is listening");
    old.write_all(b"6.824-labrpc 1 0.1.0 lab kv-9\n").expect("the server is listening");
    let mut answer = String::new();
    old.read_to_string(&mut answer).expect("the server disconnects");
    assert_eq!(answer, format!("6.824-labrpc 1 {PROTOCOL} lab kv-0\n"));
    group.servers[0].wait_for_log("kv-9 speaks version 0.1.0 of the protocol");
}

/// Idle and misbehaving clients must not use up the file descriptors that the storage needs.
#[test]
fn idle_clients_cannot_use_up_the_file_descriptors() {
    let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
    let (address, redis) = (format!("{host}:7000"), format!("{host}:8000"));
    let kvserver = command_for_program("kvserver").get_program().to_owned();
    let mut server = Command::new("sh");
    server.args(["-c", "ulimit -n 200 && exec \"$0\" \"$@\""]).arg(kvserver).args(["--id", "0"]);
    server.args(["--peers", &address, "--redis", &redis, "--data"]).arg(folder.path());
    let mut server = Server::start(&mut server);
    crate::harness::init(&["--servers", &address]);
    let mut client =
        redis::Client::open(format!("redis://{redis}")).and_then(|client| client.get_connection());
    let client = client.as_mut().expect("it exists");
    // A client that is disconnected after an error no longer counts towards the connection limit.
    for _ in 0..200 {
        let mut stranger = TcpStream::connect(&redis).expect("the server is listening");
        stranger.write_all(b"*1\r\n:5\r\n").expect("the server is listening");
        stranger.shutdown(Shutdown::Write).expect("it is open");
        let mut why = String::new();
        stranger.read_to_string(&mut why).expect("the server disconnects");
        assert!(why.starts_with("-ERR Protocol error"), "{why}");
    }
    let idle: Vec<TcpStream> =
        (0..300).map(|_| TcpStream::connect(&redis).expect("the server is listening")).collect();
    server.wait_for_log("clients are already connected");
    let mut refused = idle.last().expect("it was the last");
    let mut why = Vec::new();
    refused.read_to_end(&mut why).expect("the server disconnects");
    assert_eq!(why, b"-ERR max number of clients reached\r\n");
    for number in 0..100 {
        let () = redis::Commands::set(client, "k", number).expect("the write succeeds");
    }
    drop(idle);
}

/// Sends a request over TLS, and returns everything that arrives until the connection closes.
/// `folder` contains the authority's certificate and the client's own.
fn request_over_tls(
    address: &str,
    host: &str,
    folder: &str,
    has_certificate: bool,
    request: &[u8],
) -> Vec<u8> {
    let folder = Path::new(folder);
    let certificate =
        |file: &str| CertificateDer::from_pem_file(folder.join(file)).expect("a certificate");
    let mut roots = RootCertStore::empty();
    roots.add(certificate(AUTHORITY_FILE)).expect("an authority");
    #[expect(deprecated, reason = "only the servers' crypto provider is linked")]
    let client = ClientConfig::builder().with_root_certificates(roots);
    let client = if has_certificate {
        let key = PrivateKeyDer::from_pem_file(folder.join(KEY_FILE)).expect("a key");
        client
            .with_client_auth_cert(vec![certificate(CERTIFICATE_FILE)], key)
            .expect("they fit together")
    } else {
        client.with_no_client_auth()
    };
    let name = ServerName::try_from(host.to_owned()).expect("a host");
    let tls = ClientConnection::new(client.into(), name).expect("settings that fit together");
    let mut stream =
        StreamOwned::new(tls, TcpStream::connect(address).expect("the server is listening"));
    let mut response = Vec::new();
    // A rejected client may get its error on the write or on the read.
    stream.write_all(request).and_then(|()| stream.read_to_end(&mut response)).ok();
    response
}

/// Connects with the right certificate, with a certificate from another authority, and without a
/// certificate.
#[test]
fn a_client_without_a_valid_certificate_gets_no_data() {
    let host = random_loopback_host();
    let [ours, theirs] = create_two_authorities(&host);
    let (ours, theirs) = (tls_folder(&ours, &host), tls_folder(&theirs, &host));
    let group = Group::start("kvserver", &host, 7000, &["--tls", &ours]);
    let servers = group.addresses();
    let ask = |args: &[&str]| kvctl(&[&["--servers", &servers, "--timeout", "2"], args].concat());
    assert!(ask(&["--tls", &ours, "put", "secret", "1"]).status.success());
    for stranger in [&["--tls", &theirs, "get", "secret"][..], &["get", "secret"]] {
        let output = ask(stranger);
        assert_eq!((output.status.code(), &*output.stdout), (Some(1), &b""[..]));
    }
    let mut redis = TcpStream::connect(group.redis_address(0)).expect("the server is listening");
    redis.write_all(b"GET secret\r\n").expect("the server is listening");
    let mut response = Vec::new();
    redis.read_to_end(&mut response).ok();
    assert!(!response.contains(&b'1'), "{}", response.escape_ascii());
    let ask = |has_certificate| {
        request_over_tls(
            &group.redis_address(0),
            &host,
            &ours,
            has_certificate,
            b"GET secret\r\nQUIT\r\n",
        )
    };
    assert_eq!([true, false].map(ask), [b"$1\r\n1\r\n+OK\r\n".to_vec(), Vec::new()]);
}

/// A server with TLS serves its metrics on a loopback address over both HTTP and HTTPS.
#[test]
fn metrics_on_a_loopback_address_need_no_certificate() {
    let host = random_loopback_host();
    let [folder, _] = create_two_authorities(&host);
    let (address, metrics) = (format!("{host}:7000"), format!("{host}:7180"));
    let mut server = command_for_program("kvserver");
    server.args([
        "--in-memory",
        "--id",
        "0",
        "--peers",
        &address,
        "--metrics",
        &metrics,
        "--tls",
        &tls_folder(&folder, &host),
    ]);
    let _server = Server::start(&mut server);
    let mut prometheus = TcpStream::connect(&metrics).expect("the server is listening");
    let question = b"GET /metrics?x=1 HTTP/1.1\r\n\r\n";
    prometheus.write_all(question).expect("the server is listening");
    let mut page = String::new();
    prometheus.read_to_string(&mut page).expect("text");
    assert!(page.starts_with("HTTP/1.1 200 OK") && page.contains("\nraft_term "), "{page}");
    let page = request_over_tls(&metrics, &host, &tls_folder(&folder, &host), true, question);
    assert!(page.starts_with(b"HTTP/1.1 200 OK"), "{}", page.escape_ascii());
}

/// Strict clients, such as Python 3.13, require the authority key identifier extension.
#[test]
fn a_certificate_contains_the_authority_key_identifier() {
    let host = random_loopback_host();
    let [folder, _] = create_two_authorities(&host);
    let file = Path::new(&tls_folder(&folder, &host)).join(CERTIFICATE_FILE);
    let certificate = CertificateDer::from_pem_file(file).expect("a certificate");
    // The encoding of the extension's OID, 2.5.29.35.
    assert!(certificate.windows(5).any(|bytes| bytes == [0x06, 0x03, 0x55, 0x1d, 0x23]));
}

#[test]
fn a_client_with_another_cluster_name_is_refused() {
    let host = random_loopback_host();
    let address = format!("{host}:7000");
    let mut server = Server::start(command_for_program("kvserver").args([
        "--in-memory",
        "--id",
        "0",
        "--peers",
        &address,
    ]));
    let output =
        kvctl(&["--servers", &address, "--cluster", "other", "--timeout", "1", "get", "k"]);
    assert_eq!(output.status.code(), Some(1));
    server.wait_for_log("belongs to cluster other");
}

/// `ca.pem` may list two authorities, so that one can be replaced without downtime. Here the client
/// lists the new authority first, and the servers still use the old one.
#[test]
fn several_authorities_can_be_trusted() {
    let host = random_loopback_host();
    let [old, new] = create_two_authorities(&host);
    let folders = [&new, &old].map(|folder| tls_folder(folder, &host));
    let group = Group::start("kvserver", &host, 7000, &["--tls", &folders[1]]);
    let both = folders
        .each_ref()
        .map(|folder| fs::read_to_string(format!("{folder}/ca.pem")).expect("a file"));
    fs::write(format!("{}/ca.pem", folders[1]), both.concat()).expect("the write succeeds");
    let target = ["put", "k", "v", "--servers", &group.addresses(), "--tls", &folders[1]];
    assert_eq!(kvctl_output(&target), "");
}
