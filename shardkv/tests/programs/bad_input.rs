//! What Redis clients say wrong: a sentence, and nothing lost.

use std::{io::Write, net::TcpListener};

use redis::{Commands, cmd};

use crate::rig::{Group, Server, certificates, host, kvctl, of, printed};

/// Goal: `kvctl` says what it lacks. Method: ask nobody, and somebody who is not there.
#[test]
fn a_missing_address_is_named() {
    let nobody = &*format!("{}:1", host());
    for (arguments, code, words) in [
        (&["get", "k"][..], 2, "--servers"),
        (&["query"], 2, "--controller"),
        (&["--servers", nobody, "--timeout", "1", "get", "k"], 1, "no answer within 1 s"),
        (&["--servers", nobody, "--timeout", "1", "get", "k"], 1, "refused"),
        (&["--controller", nobody, "--timeout", "1", "status"], 1, "nobody leads"),
        (&["get", "k", "--servers", &format!("{nobody}, localhost")], 2, "it has no port"),
        (&["--tls", "nowhere", "--servers", nobody, "get", "k"], 2, "ca.pem"),
    ] {
        let output = kvctl(arguments);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(
            text.contains(words) && output.status.code() == Some(code),
            "{arguments:?}: {text}"
        );
    }
}

/// Goal: `kvctl` says why nobody answers, at once. Method: all kinds of wrong servers, and more time than a test has.
#[test]
fn the_reason_for_no_answer_is_named() {
    let host = host();
    let [ours, theirs] = certificates(&host);
    let (ours, theirs) = (of(&ours, &host), of(&theirs, &host));
    let plain = Group::start("kvserver", &host, 7000, &[]);
    let secure = Group::start("kvserver", &host, 7100, &["--tls", &ours]);
    let ask = |servers: &str, arguments: &[&str], words: &str| {
        let asked = [&["get", "k", "--timeout", "600", "--servers", servers], arguments].concat();
        let output = kvctl(&asked);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(words) && output.status.code() == Some(1), "{asked:?}: {text}");
    };
    ask(
        &plain.addresses(),
        &["--cluster", "other"],
        "kv-0 belongs to cluster lab, and this is other",
    );
    ask(&plain.redis(0), &[], "it speaks Redis's protocol");
    ask(&plain.addresses(), &["--tls", &ours], "it has no certificate");
    ask(&secure.addresses(), &[], "it speaks TLS");
    ask(&secure.addresses(), &["--tls", &theirs], "not trusted");
    let apart = plain.addresses().replace(',', " , ");
    assert_eq!(printed(&["put", "k", "v", "--servers", &apart]), "");
    assert_eq!(printed(&["get", "k", "--servers", &apart]), "v");
}

/// Goal: who has a cluster started learns that there is none. Method: ports that somebody else has.
#[test]
fn a_cluster_that_cannot_start_is_a_failure() {
    let host = host();
    let taken =
        [7100, 7101, 7102].map(|port| TcpListener::bind((&*host, port)).expect("it is free"));
    let folder = tempfile::tempdir().expect("a folder");
    let output = kvctl(&["cluster", "--host", &host, "--data", &folder.path().to_string_lossy()]);
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains("all servers have failed") && output.status.code() == Some(1), "{text}");
    drop(taken);
}

/// Goal: what Redis clients say wrong costs them an error, or their connection. Method: garbage, and a value that is
/// too large.
#[test]
fn a_value_that_is_too_large_is_refused_in_words() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    let connect = || {
        let client = redis::Client::open(format!("redis://{}", group.redis(0)));
        client.and_then(|client| client.get_connection()).expect("it is there")
    };
    let mut client = connect();
    let () = client.set("k", "v").expect("it is kept");
    let refused = client.set::<_, _, ()>("k", vec![b'x'; 40 << 20]).expect_err("too large");
    assert!(refused.to_string().contains("32 MiB"), "{refused}");
    assert_eq!(connect().get("k"), Ok("v".to_owned()));
    let refused = cmd("FLUSHALL").exec(&mut connect()).expect_err("there is no such command");
    assert!(refused.to_string().contains("unknown command"), "{refused}");
    let mut garbage = std::net::TcpStream::connect(group.redis(0)).expect("it listens");
    garbage.write_all(b"*1\r\n:5\r\n").expect("it listens");
    assert_eq!(printed(&["--servers", &group.addresses(), "get", "k"]), "v");
}

/// Goal: a store that has no room says so, and loses nothing. Method: a small one, filled; it is read, and started
/// again.
#[test]
fn a_store_that_is_full_says_so_and_can_be_read() {
    let mut group = Group::start("kvserver", &host(), 7000, &["--store-bytes-max", "20000"]);
    let client = redis::Client::open(format!("redis://{}", group.redis(0))).expect("an address");
    let mut connection = client.get_connection().expect("it is there");
    let value = "v".repeat(1000);
    let refused = (0..100)
        .find_map(|key| connection.set::<_, _, ()>(key, &value).err().map(|error| (key, error)));
    let (count, error) = refused.expect("a store of 20 kB has no room for 100");
    // 19 fit. A follower hears of the last writes a moment later than their client, and may let one more pass.
    assert!(count >= 19 && error.to_string().contains("OOM"), "{count}: {error}");
    group.wait_until_healthy();
    assert!(printed(&["--servers", &group.addresses(), "status"]).contains("full"));
    group.servers.iter_mut().for_each(Server::kill);
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(printed(&["--servers", &group.addresses(), "get", &(count - 1).to_string()]), value);
}
