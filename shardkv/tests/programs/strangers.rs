//! Who is not one of us learns nothing, changes nothing, and keeps nobody from his work.

use std::{
    fs,
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    path::Path,
    process::Command,
};

use labrpc::tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, PROTOCOL};
use tokio_rustls::rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
};

use crate::rig::{Group, Server, certificates, host, kvctl, of, printed, program};

/// Goal: a server goes on, whatever comes to its ports. Method: garbage, a thousand who say nothing, a frame without
/// end; then a client.
#[test]
fn a_server_drops_who_speaks_another_language() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let address = format!("{}:7000", group.host);
    let connect = || TcpStream::connect(&address).expect("it listens");
    let mut scanner = connect();
    scanner.write_all(b"GET / HTTP/1.0\r\n\r\n").expect("it listens");
    group.servers[0].says("another protocol");
    let mut liar = connect();
    let greeting = format!("6.824-labrpc 1 {PROTOCOL} lab liar\n");
    liar.write_all(greeting.as_bytes()).expect("it listens");
    liar.write_all(&[0xff; 64]).expect("it listens");
    group.servers[0].says("liar");
    let mut rest = Vec::new();
    // Whether it ends or breaks is the system's.
    liar.read_to_end(&mut rest).ok();
    let silent: Vec<TcpStream> = (0..1000).map(|_| connect()).collect();
    printed(&["--servers", &group.addresses(), "put", "k", "v"]);
    group.wait_until_healthy();
    assert!(printed(&["--servers", &group.addresses(), "status"]).contains("kv-0"));
    drop(silent);
}

/// Goal: servers of the first releases and today's refuse each other. Method: greet as those do, which accept only their
/// own word, `0.1.0`, in the answer.
#[test]
fn a_server_of_another_release_is_refused() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let mut old = TcpStream::connect(format!("{}:7000", group.host)).expect("it listens");
    old.write_all(b"6.824-labrpc 1 0.1.0 lab kv-9\n").expect("it listens");
    let mut answer = String::new();
    old.read_to_string(&mut answer).expect("the server hangs up");
    assert_eq!(answer, format!("6.824-labrpc 1 {PROTOCOL} lab kv-0\n"));
    group.servers[0].says("kv-9 speaks version 0.1.0 of the protocol");
}

/// Goal: clients who say nothing, or nonsense, take no file that the storage needs. Method: few files, many clients,
/// and one who was there before.
#[test]
fn idle_clients_leave_files_for_the_storage() {
    let (host, folder) = (host(), tempfile::tempdir().expect("a folder"));
    let (address, redis) = (format!("{host}:7000"), format!("{host}:8000"));
    let kvserver = program("kvserver").get_program().to_owned();
    let mut server = Command::new("sh");
    server.args(["-c", "ulimit -n 200 && exec \"$0\" \"$@\""]).arg(kvserver).args(["--id", "0"]);
    server.args(["--peers", &address, "--redis", &redis, "--data"]).arg(folder.path());
    let mut server = Server::start(&mut server);
    let mut client =
        redis::Client::open(format!("redis://{redis}")).and_then(|client| client.get_connection());
    let client = client.as_mut().expect("it is there");
    // Who is sent away gives its place back.
    for _ in 0..200 {
        let mut stranger = TcpStream::connect(&redis).expect("it listens");
        stranger.write_all(b"*1\r\n:5\r\n").expect("it listens");
        stranger.shutdown(Shutdown::Write).expect("it is open");
        let mut why = String::new();
        stranger.read_to_string(&mut why).expect("the server hangs up");
        assert!(why.starts_with("-ERR Protocol error"), "{why}");
    }
    let idle: Vec<TcpStream> =
        (0..300).map(|_| TcpStream::connect(&redis).expect("it listens")).collect();
    server.says("others are there");
    let mut refused = idle.last().expect("it was the last");
    let mut why = Vec::new();
    refused.read_to_end(&mut why).expect("the server hangs up");
    assert_eq!(why, b"-ERR max number of clients reached\r\n");
    for number in 0..100 {
        let () = redis::Commands::set(client, "k", number).expect("it is kept");
    }
    drop(idle);
}

/// What is answered over TLS, until the other side hangs up. `folder` has the authority's certificate, and the
/// client's own.
fn heard_over_tls(
    address: &str,
    host: &str,
    folder: &str,
    has_certificate: bool,
    said: &[u8],
) -> Vec<u8> {
    let folder = Path::new(folder);
    let certificate =
        |file: &str| CertificateDer::from_pem_file(folder.join(file)).expect("a certificate");
    let mut roots = RootCertStore::empty();
    roots.add(certificate(AUTHORITY_FILE)).expect("an authority");
    #[expect(deprecated, reason = "there is one provider: the servers'")]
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
    let mut wire = StreamOwned::new(tls, TcpStream::connect(address).expect("it listens"));
    let mut heard = Vec::new();
    // Who is refused may hear of it either way.
    wire.write_all(said).and_then(|()| wire.read_to_end(&mut heard)).ok();
    heard
}

/// Goal: without a certificate of the authority, nobody gets anything. Method: ask with the right one, a wrong one,
/// and none.
#[test]
fn who_has_no_certificate_learns_nothing() {
    let host = host();
    let [ours, theirs] = certificates(&host);
    let (ours, theirs) = (of(&ours, &host), of(&theirs, &host));
    let group = Group::start("kvserver", &host, 7000, &["--tls", &ours]);
    let servers = group.addresses();
    let ask = |words: &[&str]| kvctl(&[&["--servers", &servers, "--timeout", "2"], words].concat());
    assert!(ask(&["--tls", &ours, "put", "secret", "1"]).status.success());
    for stranger in [&["--tls", &theirs, "get", "secret"][..], &["get", "secret"]] {
        let output = ask(stranger);
        assert_eq!((output.status.code(), &*output.stdout), (Some(1), &b""[..]));
    }
    let mut redis = TcpStream::connect(group.redis(0)).expect("it listens");
    redis.write_all(b"GET secret\r\n").expect("it listens");
    let mut heard = Vec::new();
    redis.read_to_end(&mut heard).ok();
    assert!(!heard.contains(&b'1'), "{}", heard.escape_ascii());
    let ask = |has_certificate| {
        heard_over_tls(&group.redis(0), &host, &ours, has_certificate, b"GET secret\r\nQUIT\r\n")
    };
    assert_eq!([true, false].map(ask), [b"$1\r\n1\r\n+OK\r\n".to_vec(), Vec::new()]);
}

/// Goal: Prometheus on the server's machine needs no certificate, and may have one. Method: ask for the metrics of a
/// server that has one, by HTTP and HTTPS.
#[test]
fn metrics_on_this_machine_need_no_certificate() {
    let host = host();
    let [folder, _] = certificates(&host);
    let (address, metrics) = (format!("{host}:7000"), format!("{host}:7180"));
    let mut server = program("kvserver");
    server.args([
        "--id",
        "0",
        "--peers",
        &address,
        "--metrics",
        &metrics,
        "--tls",
        &of(&folder, &host),
    ]);
    let _server = Server::start(&mut server);
    let mut prometheus = TcpStream::connect(&metrics).expect("it listens");
    let question = b"GET /metrics?x=1 HTTP/1.1\r\n\r\n";
    prometheus.write_all(question).expect("it listens");
    let mut page = String::new();
    prometheus.read_to_string(&mut page).expect("text");
    assert!(page.starts_with("HTTP/1.1 200 OK") && page.contains("\nraft_term "), "{page}");
    let page = heard_over_tls(&metrics, &host, &of(&folder, &host), true, question);
    assert!(page.starts_with(b"HTTP/1.1 200 OK"), "{}", page.escape_ascii());
}

/// Goal: clients that look closely, like Python 3.13, trust our servers. Method: look for the extension that says
/// whose key has signed.
#[test]
fn a_certificate_names_its_authority() {
    let host = host();
    let [folder, _] = certificates(&host);
    let file = Path::new(&of(&folder, &host)).join(CERTIFICATE_FILE);
    let certificate = CertificateDer::from_pem_file(file).expect("a certificate");
    // 2.5.29.35
    assert!(certificate.windows(5).any(|bytes| bytes == [0x06, 0x03, 0x55, 0x1d, 0x23]));
}

/// Goal: servers of two clusters do not mix. Method: a client of another one.
#[test]
fn another_cluster_is_refused() {
    let host = host();
    let address = format!("{host}:7000");
    let mut server = Server::start(program("kvserver").args(["--id", "0", "--peers", &address]));
    let output =
        kvctl(&["--servers", &address, "--cluster", "other", "--timeout", "1", "get", "k"]);
    assert_eq!(output.status.code(), Some(1));
    server.says("belongs to cluster other");
}

/// Goal: an authority can be replaced while the servers go on: both are trusted. Method: a client that names the new
/// one first, and servers of the old one.
#[test]
fn several_authorities_can_be_trusted() {
    let host = host();
    let [old, new] = certificates(&host);
    let folders = [&new, &old].map(|folder| of(folder, &host));
    let group = Group::start("kvserver", &host, 7000, &["--tls", &folders[1]]);
    let both = folders
        .each_ref()
        .map(|folder| fs::read_to_string(format!("{folder}/ca.pem")).expect("a file"));
    fs::write(format!("{}/ca.pem", folders[1]), both.concat()).expect("room");
    let asked = ["put", "k", "v", "--servers", &group.addresses(), "--tls", &folders[1]];
    assert_eq!(printed(&asked), "");
}
