//! Invalid input to `kvctl` and from Redis clients gives a clear error, and loses no data.

use std::{io::Write, net::TcpListener};

use redis::{Commands, cmd};

use crate::harness::{
    Group, Server, create_two_authorities, kvctl, kvctl_output, random_loopback_host, tls_folder,
};

/// `kvctl` explains a missing address, an invalid one, and one where no server listens.
#[test]
fn kvctl_explains_a_missing_invalid_or_dead_address() {
    let dead_address = &*format!("{}:1", random_loopback_host());
    for (arguments, code, message) in [
        (&["get", "k"][..], 2, "--servers"),
        (&["query"], 2, "--controller"),
        (&["--servers", dead_address, "--timeout", "1", "get", "k"], 1, "no answer within 1 s"),
        (&["--servers", dead_address, "--timeout", "1", "get", "k"], 1, "refused"),
        (&["--controller", dead_address, "--timeout", "1", "status"], 1, "there is no leader"),
        (
            &["get", "k", "--servers", &format!("{dead_address}, localhost")],
            2,
            "the port is missing",
        ),
        (&["--tls", "nowhere", "--servers", dead_address, "get", "k"], 2, "ca.pem"),
    ] {
        let output = kvctl(arguments);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(
            text.contains(message) && output.status.code() == Some(code),
            "{arguments:?}: {text}"
        );
    }
}

/// If an address belongs to the wrong kind of server, `kvctl` reports that at once. The test gives
/// `kvctl` a timeout that is longer than a test may take, so waiting for it would fail the test.
#[test]
fn kvctl_explains_why_a_server_does_not_answer() {
    let host = random_loopback_host();
    let [ours, theirs] = create_two_authorities(&host);
    let (ours, theirs) = (tls_folder(&ours, &host), tls_folder(&theirs, &host));
    let plain = Group::start("kvserver", &host, 7000, &[]);
    let secure = Group::start("kvserver", &host, 7100, &["--tls", &ours]);
    let ask = |servers: &str, arguments: &[&str], message: &str| {
        let target = [&["get", "k", "--timeout", "600", "--servers", servers], arguments].concat();
        let output = kvctl(&target);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(message) && output.status.code() == Some(1), "{target:?}: {text}");
    };
    ask(
        &plain.addresses(),
        &["--cluster", "other"],
        "kv-0 belongs to cluster lab, but this process belongs to other",
    );
    ask(&plain.redis_address(0), &[], "the peer speaks Redis's protocol");
    ask(&plain.addresses(), &["--tls", &ours], "the peer has no certificate");
    ask(&secure.addresses(), &[], "the peer speaks TLS");
    ask(&secure.addresses(), &["--tls", &theirs], "does not trust");
    let apart = plain.addresses().replace(',', " , ");
    assert_eq!(kvctl_output(&["put", "k", "v", "--servers", &apart]), "");
    assert_eq!(kvctl_output(&["get", "k", "--servers", &apart]), "v");
}

/// All ports are in use, so `kvctl cluster` must fail.
#[test]
fn kvctl_fails_if_the_cluster_cannot_start() {
    let host = random_loopback_host();
    let taken =
        [7100, 7101, 7102].map(|port| TcpListener::bind((&*host, port)).expect("it is free"));
    let folder = tempfile::tempdir().expect("a folder");
    let output = kvctl(&["cluster", "--host", &host, "--data", &folder.path().to_string_lossy()]);
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains("all servers have failed") && output.status.code() == Some(1), "{text}");
    drop(taken);
}

/// An oversized value, an unknown command and invalid RESP each fail without affecting the store.
#[test]
fn invalid_redis_input_is_rejected() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let connect = || {
        let client = redis::Client::open(format!("redis://{}", group.redis_address(0)));
        client.and_then(|client| client.get_connection()).expect("the client connects")
    };
    let mut client = connect();
    let () = client.set("k", "v").expect("the write succeeds");
    let refused = client.set::<_, _, ()>("k", vec![b'x'; 40 << 20]).expect_err("too large");
    assert!(refused.to_string().contains("32 MiB"), "{refused}");
    assert_eq!(connect().get("k"), Ok("v".to_owned()));
    let refused = cmd("FLUSHALL").exec(&mut connect()).expect_err("there is no such command");
    assert!(refused.to_string().contains("unknown command"), "{refused}");
    let mut garbage =
        std::net::TcpStream::connect(group.redis_address(0)).expect("the server is listening");
    garbage.write_all(b"*1\r\n:5\r\n").expect("the server is listening");
    assert_eq!(kvctl_output(&["--servers", &group.addresses(), "get", "k"]), "v");
}

/// A full store rejects writes, is reported as full, and keeps its data across a restart.
#[test]
fn a_full_store_rejects_writes_but_can_be_read() {
    let mut group =
        Group::start("kvserver", &random_loopback_host(), 7000, &["--store-bytes-max", "20000"]);
    let client =
        redis::Client::open(format!("redis://{}", group.redis_address(0))).expect("an address");
    let mut connection = client.get_connection().expect("the client connects");
    let value = "v".repeat(1000);
    let refused = (0..100)
        .find_map(|key| connection.set::<_, _, ()>(key, &value).err().map(|error| (key, error)));
    let (count, error) = refused.expect("a store of 20 kB must refuse one of 100 values of 1 kB");
    // The store has room for 19 values. A follower learns of a write slightly after the client
    // does, so it may accept one more write.
    assert!(count >= 19 && error.to_string().contains("OOM"), "{count}: {error}");
    assert!(group.wait_until_healthy().contains("full"));
    group.servers.iter_mut().for_each(Server::kill);
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(
        kvctl_output(&["--servers", &group.addresses(), "get", &(count - 1).to_string()]),
        value
    );
}
