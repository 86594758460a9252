//! Tests the servers of Lab 3 through Redis clients and `kvctl`.

use std::{fs, path::Path, thread, time::Duration};

use redis::{Commands, Connection, RedisResult, cmd};

use crate::harness::{Group, Server, kvctl, kvctl_output, random_loopback_host};

fn connect(address: &str) -> Connection {
    redis::Client::open(format!("redis://{address}"))
        .and_then(|client| client.get_connection())
        .expect("the client connects")
}

/// The data survives the loss of the leader, and a crash of all servers.
#[test]
fn data_survives_a_leader_change_and_a_restart() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let mut client = connect(&group.redis_address(0));
    let () = client.set("greeting", "hello").expect("the write succeeds");
    assert_eq!(client.append("greeting", " world"), Ok(11));
    let dead = group.kill_leader();
    let mut client = connect(&group.redis_address((dead as u16 + 1) % 3));
    assert_eq!(client.get("greeting"), Ok("hello world".to_owned()));
    assert_eq!(client.append("greeting", "!"), Ok(12));
    group.restart(dead);
    group.servers.iter_mut().for_each(Server::kill);
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(kvctl_output(&["--servers", &group.addresses(), "get", "greeting"]), "hello world!");
}

/// On every server, commands behave as in Redis, accept arbitrary bytes, and keep their order in a
/// pipeline.
#[test]
fn every_server_handles_binary_data_and_pipelines_like_redis() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    for id in 0..3 {
        let mut client = connect(&group.redis_address(id));
        let key: Vec<u8> = (0..=u8::MAX).chain([b'0' + id as u8]).collect();
        assert_eq!(client.get(&key), Ok(None::<Vec<u8>>));
        assert_eq!(client.exists(&key), Ok(false));
        let () = client.set(&key, &key).expect("the write succeeds");
        let () = client.set("bytes", &key).expect("the write succeeds");
        let stdout = kvctl(&["--servers", &group.addresses(), "get", "bytes"]).stdout;
        assert_eq!(stdout, [&key[..], b"\n"].concat());
        assert_eq!((client.exists(&key), client.strlen(&key)), (Ok(true), Ok(257)));
        assert_eq!(client.get(&key), Ok(Some(key.clone())));
        let (mut many, numbers) = (redis::pipe(), (0..100).map(|number| format!("{number},")));
        for number in numbers.clone() {
            many.append("order", number).ignore();
        }
        let answer: RedisResult<(String,)> = many.get("order").query(&mut client);
        assert_eq!(answer, Ok((numbers.collect::<String>().repeat(usize::from(id) + 1),)));
        let refused = cmd("SET")
            .arg("k")
            .arg("v")
            .arg("EX")
            .arg(10)
            .exec(&mut client)
            .expect_err("no such option");
        assert!(refused.to_string().contains("do not expire"), "{refused}");
    }
}

/// With redirects enabled, a cluster-aware client finds the leader, also after a leader change.
#[test]
fn cluster_clients_are_redirected_to_the_leader() {
    let mut group =
        Group::start("kvserver", &random_loopback_host(), 7000, &["--elsewhere", "moved"]);
    let nodes = (0..3).map(|id| format!("redis://{}", group.redis_address(id)));
    // Once this put has succeeded, there is a leader.
    kvctl_output(&["--servers", &group.addresses(), "put", "k", "1"]);
    let client = redis::cluster::ClusterClient::new(nodes.collect::<Vec<_>>()).expect("addresses");
    let connect = || client.get_connection().expect("the servers answer");
    assert_eq!(connect().append("k", "2"), Ok(2));
    group.kill_leader();
    // Connect again, because an existing connection of this client library would keep calling the
    // dead server.
    assert_eq!(connect().get("k"), Ok("12".to_owned()));
}

/// During an election, `CLUSTER NODES` still reports the previous master, as Redis does. The
/// election never ends here, because only one server is left.
#[test]
fn the_previous_master_is_reported_during_an_election() {
    let mut group = Group::start_with_default_write_timeout(
        "kvserver",
        &random_loopback_host(),
        7000,
        &["--elsewhere", "moved"],
    );
    let leader = group.wait_for_leader();
    let (address, left) = (group.redis_address(leader as u16), (leader + 1) % 3);
    let mut client = connect(&group.redis_address(left as u16));
    let mut masters = || {
        let nodes: String =
            cmd("CLUSTER").arg("NODES").query(&mut client).expect("CLUSTER NODES succeeds");
        let masters =
            nodes.lines().filter(|line| line.contains("master") && line.ends_with(" 0-16383"));
        masters
            .map(|line| line.split([' ', '@']).nth(1).expect("an address").to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(masters(), [address.as_str()]);
    for id in [(leader + 2) % 3, leader] {
        group.servers[id].kill();
    }
    assert_eq!(masters(), [address.as_str()]);
}

/// Two of three servers are paused. A write must fail before any common client would retry it, and
/// the next successful reply must show whether it took effect.
#[test]
fn a_write_fails_before_the_client_times_out_if_there_is_no_majority() {
    let group =
        Group::start_with_default_write_timeout("kvserver", &random_loopback_host(), 7000, &[]);
    kvctl_output(&["--servers", &group.addresses(), "put", "other", "1"]);
    let leader = group.wait_for_leader();
    let mut client = connect(&group.redis_address(leader as u16));
    // The timeout of redis-rb, which is the shortest among the common clients. It is not set on the
    // socket, because a read with a timeout can be interrupted by the signal that reports a stopped
    // child process.
    let timeout = Duration::from_secs(1);
    let followers = || (0..3).filter(|id| *id != leader).map(|id| &group.servers[id]);
    followers().for_each(|server| server.signal("STOP"));
    for (value, code) in [("x", "UNCERTAIN"), ("y", "UNAVAILABLE")] {
        let start = std::time::Instant::now();
        let refusal = client.append::<_, _, ()>("k", value).expect_err("there is no majority");
        assert!(start.elapsed() < timeout, "{code} came after {:?}", start.elapsed());
        assert_eq!(refusal.code(), Some(code), "{refusal}");
    }
    followers().for_each(|server| server.signal("CONT"));
    let found: usize = client.strlen("k").expect("there is a majority again");
    assert!(found <= 1, "the rejected write was executed");
    assert_eq!(
        client.append("k", "z"),
        Ok(found + 1),
        "the write that was answered with UNCERTAIN took effect after a later read"
    );
}

/// Tries three transactions over several slots, which Lab 3 allows: a valid one, one with an
/// unknown command, and one in which a command fails at run time. As in Redis, that failure does
/// not undo the other commands.
#[test]
fn transactions_behave_as_in_redis() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let mut client = connect(&group.redis_address(1));
    let answer = redis::pipe()
        .atomic()
        .set("a", "x")
        .ignore()
        .append("b", "12")
        .incr("b", 1)
        .mget(&["a", "b"])
        .query(&mut client);
    assert_eq!(answer, Ok((2, 13, ["x".to_owned(), "13".to_owned()])));
    let refused =
        redis::pipe().atomic().set("a", "y").cmd("LPUSH").arg("b").arg("1").exec(&mut client);
    assert!(refused.is_err_and(|error| error.to_string().contains("unknown command")));
    assert_eq!(client.get("a"), Ok("x".to_owned()));
    let failed = redis::pipe().atomic().incr("a", 1).set("b", "z").exec(&mut client);
    assert!(failed.is_err_and(|error| error.to_string().contains("not an integer")));
    assert_eq!(client.get("b"), Ok("z".to_owned()));
}

/// A server is shut down while a client appends. The command that got no reply must not have been
/// executed, so that the client can safely retry it.
#[test]
fn a_shutdown_answers_every_command_that_has_started() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    for id in 0..3 {
        let (mut client, mut other) =
            (connect(&group.redis_address(id)), connect(&group.redis_address((id + 1) % 3)));
        let mut append =
            move |number| client.append::<_, _, ()>("k", format!("{number},")).is_err();
        let appends = thread::spawn(move || (0..).find(|number| append(*number)));
        while other.strlen("k").is_ok_and(|length: usize| length < 100) {}
        group.servers[usize::from(id)].signal("TERM");
        let failed = appends.join().expect("the thread does not panic").expect("an append fails");
        let expected: String = (0..failed).map(|number| format!("{number},")).collect();
        assert_eq!(other.get_del("k"), Ok(Some(expected)));
        group.servers[usize::from(id)].kill();
        group.restart(usize::from(id));
    }
}

/// The manual lists every command that `COMMAND` reports.
#[test]
fn the_manual_lists_every_supported_redis_command() {
    let server = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let commands: Vec<Vec<redis::Value>> =
        cmd("COMMAND").query(&mut connect(&server.redis_address(0))).expect("a list");
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/real-cluster.md");
    let page = fs::read_to_string(page).expect("the manual is in the repository");
    for command in commands {
        let name: String = redis::from_redis_value(command[0].clone()).expect("a name");
        assert!(page.contains(&format!("`{}", name.to_uppercase())), "{name} is missing");
    }
}
