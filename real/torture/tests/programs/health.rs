//! Tests of `kvctl status`, the metrics, certificates and the example systemd unit.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    path::Path,
    process::{Command, Stdio},
};

use redis::Commands;

use crate::harness::{
    Group, Server, command_for_program, create_two_authorities, init, kvctl, kvctl_output,
    random_loopback_host, tls_folder, wait_until_healthy,
};

/// Returns the standard output, standard error and exit code of `kvctl status`.
fn run_kvctl_status(target: &[&str]) -> (String, String, Option<i32>) {
    let output = kvctl(&[target, &["status"]].concat());
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (text(&output.stdout), text(&output.stderr), output.status.code())
}

/// `kvctl status` must fail if a server is down, and also if the server that replaces it cannot
/// reach its peers.
#[test]
fn the_status_command_fails_if_a_server_is_down_or_cannot_catch_up() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = group.addresses();
    let target = ["--servers", &*addresses];
    kvctl_output(&[&target[..], &["put", "k", "v"]].concat());
    group.wait_until_healthy();
    let id = (group.wait_for_leader() + 1) % 3;
    group.servers[id].kill();
    let address = addresses.split(',').nth(id).expect("three of them");
    let (_, problem, code) = run_kvctl_status(&target);
    assert!(
        problem.contains(&format!("{address} does not answer")) && code == Some(1),
        "{problem}"
    );

    let peers = (0..3).map(|peer| {
        if peer == id { address.into() } else { format!("{}:{}", group.host, 1 + peer) }
    });
    let mut alone = command_for_program("kvserver");
    alone.arg("--in-memory");
    alone.args(["--id", &id.to_string(), "--peers", &peers.collect::<Vec<String>>().join(",")]);
    let _alone = Server::start(&mut alone);
    let (_, problem, code) = run_kvctl_status(&target);
    assert!(problem.contains(&format!("kv-{id} lacks data")) && code == Some(1), "{problem}");
}

/// `kvctl status` reports shards without an owner after the last group has left, but not before the
/// first has joined.
#[test]
fn shards_without_an_owner_are_reported() {
    let host = random_loopback_host();
    let controller = Group::start("ctrlerd", &host, 7000, &[]);
    let addresses = controller.addresses();
    let target = ["--controller", &*addresses];
    let before = wait_until_healthy(&target);
    assert!(!before.contains("shard "), "no shards should be listed yet: {before}");
    let group =
        Group::start("shardserver", &host, 7100, &["--gid", "1", "--controller", &addresses]);
    kvctl_output(&[&target[..], &["join", "1", &group.addresses()]].concat());
    kvctl_output(&[&target[..], &["leave", "1"]].concat());
    let (after, ..) = run_kvctl_status(&target);
    assert!((0..10).all(|shard| after.contains(&format!("shard {shard} has no owner"))), "{after}");
}

/// The metrics report the size of the store, and follow Prometheus's conventions. They are checked
/// with `promtool` if it is installed.
#[test]
fn metrics_tell_how_full_a_store_is() {
    let (host, size) = (random_loopback_host(), 1_000_000);
    let metrics = format!("{host}:9000");
    let mut server = command_for_program("kvserver");
    server.args([
        "--in-memory",
        "--id",
        "0",
        "--peers",
        &format!("{host}:7000"),
        "--redis",
        &format!("{host}:8000"),
    ]);
    let _server =
        Server::start(server.args(["--metrics", &metrics, "--store-bytes-max", &size.to_string()]));
    init(&["--servers", &format!("{host}:7000")]);
    let client = redis::Client::open(format!("redis://{host}:8000"))
        .and_then(|client| client.get_connection());
    let () = client.expect("it exists").set("k", "v".repeat(size / 2)).expect("there is room");
    let (mut stream, mut page) =
        (TcpStream::connect(&metrics).expect("the server is listening"), String::new());
    stream.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").expect("the server is listening");
    stream.read_to_string(&mut page).expect("the server answers");
    let (_, page) = page.split_once("\r\n\r\n").expect("a head");
    let figure =
        |name: &str| page.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
    assert!(
        figure("store_bytes ").is_some_and(|bytes: usize| (size / 2..size).contains(&bytes)),
        "{page}"
    );
    assert_eq!(figure("store_bytes_max "), Some(size));
    assert!(figure("raft_last_applied ").is_some_and(|applied| applied > 0), "{page}");
    let counters =
        page.lines().filter(|line| line.starts_with("# TYPE") && line.ends_with(" counter"));
    assert!(counters.into_iter().all(|line| line.contains("_total ")), "{page}");

    let mut tool = Command::new("promtool");
    let Ok(mut tool) = tool.args(["check", "metrics"]).stdin(Stdio::piped()).spawn() else {
        return test_support::skip("there is no promtool; install the package prometheus");
    };
    tool.stdin.take().expect("the stream is piped").write_all(page.as_bytes()).expect("it reads");
    assert!(tool.wait().is_ok_and(|status| status.success()));
}

/// A certificate works for a host that is written as an IPv6 address in brackets, and both
/// certificates have readable subject names.
#[test]
fn certificates_support_ipv6_addresses_and_have_subject_names() {
    let [folder, _] = create_two_authorities("[::1]");
    let own = tls_folder(&folder, "[::1]");
    for (file, name) in [("ca.pem", "the labs' cluster"), ("cert.pem", "::1")] {
        let certificate = tokio_rustls::rustls::pki_types::pem::PemObject::from_pem_file(
            Path::new(&own).join(file),
        );
        let certificate: tokio_rustls::rustls::pki_types::CertificateDer<'_> =
            certificate.expect("a certificate");
        let has = |text: &str| certificate.windows(text.len()).any(|part| part == text.as_bytes());
        assert!(has(name) && !has("self signed"), "{file}: {}", certificate.escape_ascii());
    }
    let Ok(free) = std::net::TcpListener::bind("[::1]:0") else {
        return test_support::skip("this machine has no IPv6");
    };
    let address = free.local_addr().expect("the socket is bound").to_string();
    drop(free);
    let _server = Server::start(command_for_program("kvserver").args([
        "--in-memory",
        "--id",
        "0",
        "--peers",
        &address,
        "--tls",
        &own,
    ]));
    let ask =
        |args: &[&str]| kvctl_output(&[&["--servers", &address, "--tls", &own], args].concat());
    ask(&["init"]);
    ask(&["put", "k", "v"]);
    assert_eq!(ask(&["get", "k"]), "v");
}

/// Runs the command of the example systemd unit as systemd 247 would, which is the first version
/// that supports credentials. That version expands variables, but not the `%` specifiers that later
/// versions added.
#[test]
fn the_example_systemd_unit_starts_a_server() {
    let host = random_loopback_host();
    let [folder, _] = create_two_authorities(&host);
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/examples/cluster");
    let unit = fs::read_to_string(examples.join("kvserver.service")).expect("an example");
    let line =
        unit.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/local/bin/kvserver "));
    let line = line
        .expect("it starts one")
        .replace("${CREDENTIALS_DIRECTORY}", &tls_folder(&folder, &host));
    let line = line.replace("/etc/kvserver", &examples.to_string_lossy());
    let (data, address) = (tempfile::tempdir().expect("a folder"), format!("{host}:7000"));
    let mut server = command_for_program("kvserver");
    server
        .args(line.split(' '))
        .args(["--peers", &address, "--listen", &address, "--data"])
        .arg(data.path());
    server.args(["--redis", &format!("{host}:8000"), "--metrics", &format!("{host}:9000")]);
    drop(Server::start(&mut server));
}
