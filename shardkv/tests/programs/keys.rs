//! Lab 3: keys and values, for people's tools.

use std::{fs, path::Path, thread, time::Duration};

use redis::{Commands, Connection, RedisResult, cmd};

use crate::rig::{Group, Server, host, kvctl, printed};

fn connect(address: &str) -> Connection {
    redis::Client::open(format!("redis://{address}"))
        .and_then(|client| client.get_connection())
        .expect("it is there")
}

/// Goal: a cluster goes on without its leader, and forgets nothing. Method: write by one server's door, kill the
/// leader, read and write by another's, have all die and come back.
#[test]
fn a_cluster_goes_on_without_its_leader_and_forgets_nothing() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let mut client = connect(&group.redis(0));
    let () = client.set("greeting", "hello").expect("it is kept");
    assert_eq!(client.append("greeting", " world"), Ok(11));
    let dead = group.kill_leader();
    let mut client = connect(&group.redis((dead as u16 + 1) % 3));
    assert_eq!(client.get("greeting"), Ok("hello world".to_owned()));
    assert_eq!(client.append("greeting", "!"), Ok(12));
    group.restart(dead);
    group.servers.iter_mut().for_each(Server::kill);
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(printed(&["--servers", &group.addresses(), "get", "greeting"]), "hello world!");
}

/// Goal: the commands that there are do what Redis does, with any bytes, and many at a time in their order. Method:
/// ask each server.
#[test]
fn redis_clients_get_what_they_expect() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    for id in 0..3 {
        let mut client = connect(&group.redis(id));
        let key: Vec<u8> = (0..=u8::MAX).chain([b'0' + id as u8]).collect();
        assert_eq!(client.get(&key), Ok(None::<Vec<u8>>));
        assert_eq!(client.exists(&key), Ok(false));
        let () = client.set(&key, &key).expect("it is kept");
        let () = client.set("bytes", &key).expect("it is kept");
        let printed = kvctl(&["--servers", &group.addresses(), "get", "bytes"]).stdout;
        assert_eq!(printed, [&key[..], b"\n"].concat());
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

/// Goal: who understands Redis Cluster is led to the leader. Method: the client of that name; and a plain one at a
/// server that passes nothing on.
#[test]
fn clients_of_redis_cluster_are_led_to_the_leader() {
    let mut group = Group::start("kvserver", &host(), 7000, &["--elsewhere", "moved"]);
    let nodes = (0..3).map(|id| format!("redis://{}", group.redis(id)));
    // There is a leader when this answers.
    printed(&["--servers", &group.addresses(), "put", "k", "1"]);
    let client = redis::cluster::ClusterClient::new(nodes.collect::<Vec<_>>()).expect("addresses");
    let connect = || client.get_connection().expect("they answer");
    assert_eq!(connect().append("k", "2"), Ok(2));
    group.kill_leader();
    // A connection of this client would go on asking the dead one.
    assert_eq!(connect().get("k"), Ok("12".to_owned()));
}

/// Goal: a client that reads the map during an election finds the last master in it, as in Redis. Method: an election
/// without end, of the only server that is left.
#[test]
fn the_last_master_stays_named_until_there_is_another_one() {
    let mut group = Group::in_time("kvserver", &host(), 7000, &["--elsewhere", "moved"]);
    let leader = group.leader();
    let (address, left) = (group.redis(leader as u16), (leader + 1) % 3);
    let mut client = connect(&group.redis(left as u16));
    let mut masters = || {
        let nodes: String = cmd("CLUSTER").arg("NODES").query(&mut client).expect("it has a map");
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

/// Goal: no usual client repeats a command that may be carried out yet, and a client that hears that one is uncertain
/// can find out what became of it. Method: two of three servers stand still for longer than clients wait, and then go
/// on.
#[test]
fn a_command_without_a_majority_is_answered_before_its_client_repeats_it() {
    let group = Group::in_time("kvserver", &host(), 7000, &[]);
    printed(&["--servers", &group.addresses(), "put", "other", "1"]);
    let leader = group.leader();
    let mut client = connect(&group.redis(leader as u16));
    // The timeout of redis-rb, which is the shortest. It is not set on the socket, because a read
    // with a timeout can be interrupted by the signal that reports a stopped child process.
    let timeout = Duration::from_secs(1);
    let followers = || (0..3).filter(|id| *id != leader).map(|id| &group.servers[id]);
    followers().for_each(|server| server.signal("STOP"));
    for (value, code) in [("x", "UNCERTAIN"), ("y", "CLUSTERDOWN")] {
        let start = std::time::Instant::now();
        let refusal = client.append::<_, _, ()>("k", value).expect_err("there is no majority");
        assert!(start.elapsed() < timeout, "{code} came after {:?}", start.elapsed());
        assert_eq!(refusal.code(), Some(code), "{refusal}");
    }
    followers().for_each(|server| server.signal("CONT"));
    let found: usize = client.strlen("k").expect("there is a majority again");
    assert!(found <= 1, "what was refused was done");
    assert_eq!(client.append("k", "z"), Ok(found + 1), "what was uncertain has come later");
}

/// Goal: a transaction is one command: all of it is done, or nothing. Method: one that is right, one with a command
/// that does not exist, one that fails half-way as Redis has it; keys of several slots in Lab 3.
#[test]
fn a_transaction_is_done_whole_or_not_at_all() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    let mut client = connect(&group.redis(1));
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

/// Goal: a client that repeats a command when its connection is lost does no harm if its server was stopped. Method:
/// end one while a client appends; the command that it got no answer to was never begun.
#[test]
fn a_server_that_is_asked_to_end_answers_what_it_has_begun() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    for id in 0..3 {
        let (mut client, mut other) =
            (connect(&group.redis(id)), connect(&group.redis((id + 1) % 3)));
        let mut append =
            move |number| client.append::<_, _, ()>("k", format!("{number},")).is_err();
        let appends = thread::spawn(move || (0..).find(|number| append(*number)));
        while other.strlen("k").is_ok_and(|length: usize| length < 100) {}
        group.servers[usize::from(id)].signal("TERM");
        let failed = appends.join().expect("no panic").expect("it ends");
        let expected: String = (0..failed).map(|number| format!("{number},")).collect();
        assert_eq!(other.get_del("k"), Ok(Some(expected)));
        group.servers[usize::from(id)].kill();
        group.restart(usize::from(id));
    }
}

/// Goal: people find every command in the manual. Method: ask a server for them.
#[test]
fn the_manual_has_all_commands() {
    let server = Group::start("kvserver", &host(), 7000, &[]);
    let commands: Vec<Vec<redis::Value>> =
        cmd("COMMAND").query(&mut connect(&server.redis(0))).expect("a list");
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/src/real-cluster.md");
    let page = fs::read_to_string(page).expect("it is in the repository");
    for command in commands {
        let name: String = redis::from_redis_value(command[0].clone()).expect("a name");
        assert!(page.contains(&format!("`{}", name.to_uppercase())), "{name} is missing");
    }
}
