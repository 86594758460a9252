//! Tests with large values, long commands and a full store.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use redis::{Commands, Connection};
use serde_json::Value;

use crate::harness::{
    Group, Server, in_both_labs, kvctl, kvctl_output, random_loopback_host, wait_until,
};

fn connect(group: &Group, id: usize) -> Connection {
    let client = redis::Client::open(format!("redis://{}", group.redis_address(id as u16)));
    client.and_then(|client| client.get_connection()).expect("the client connects")
}

/// Returns the leader's term.
fn leader_term(group: &Group) -> u64 {
    group.wait_for_leader();
    let lines = kvctl(&["--servers", &group.addresses(), "--json", "status"]).stdout;
    let lines: Vec<Value> = serde_json::from_slice(&lines).expect("valid JSON");
    let leader =
        lines.iter().find(|line| line["role"] == "leader").expect("there is still a leader");
    leader["term"].as_u64().expect("a number")
}

/// Returns the size of the leader's data directory, which must not contain a snapshot yet.
fn log_bytes(group: &Group) -> u64 {
    let leader = group.wait_for_leader();
    assert!(!group.has_snapshot(leader), "the log has already been compacted");
    let files = fs::read_dir(group.folder(leader)).expect("it has data");
    files.map(|file| file.and_then(|file| file.metadata()).expect("a file").len()).sum()
}

/// Writes a large value through each server while other clients are active. The term must not
/// change, and the log must contain each value only once, however often its clerk retried.
#[test]
fn a_large_value_is_appended_to_the_log_once_and_causes_no_election() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let before = leader_term(&group);
    let (value, is_over) = ("v".repeat(4 << 20), AtomicBool::new(false));
    thread::scope(|scope| {
        for id in 0..3 {
            let (mut client, is_over) = (connect(&group, id), &is_over);
            scope.spawn(move || {
                while !is_over.load(Ordering::Relaxed) {
                    let () = client.append(id, "x").expect("the write succeeds");
                }
            });
        }
        for id in 0..3 {
            let () = connect(&group, id).set("large", &value).expect("the write succeeds");
        }
        is_over.store(true, Ordering::Relaxed);
    });
    assert_eq!(leader_term(&group), before);
    let (bytes, once) = (log_bytes(&group), 3 * value.len() as u64);
    assert!(
        (once..once + value.len() as u64).contains(&bytes),
        "the log must contain each large value once, but it has {bytes} bytes for {once} bytes of \
         values"
    );
}

/// A long `MSET` arrives in thousands of small pieces. It must be executed, and another client's
/// `PING` must be answered after each piece.
#[test]
fn a_long_command_may_arrive_in_many_pieces() {
    const KEY_COUNT: usize = 100_000;
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let id = group.wait_for_leader();
    let mut command = redis::cmd("MSET");
    for key in 0..KEY_COUNT {
        command.arg(key).arg("v");
    }
    let mut slow =
        TcpStream::connect(group.redis_address(id as u16)).expect("the server is listening");
    slow.set_nodelay(true).expect("it is a socket");
    let mut other = connect(&group, id);
    for piece in command.get_packed_command().chunks(350) {
        slow.write_all(piece).expect("it reads");
        assert_eq!(other.ping(), Ok("PONG".to_owned()));
    }
    let mut answer = [0; 5];
    slow.read_exact(&mut answer).expect("the server answers");
    assert_eq!(&answer, b"+OK\r\n");
    assert_eq!(redis::cmd("DBSIZE").query(&mut other), Ok(KEY_COUNT));
}

/// Only the current keys and values count towards the size limit. After a deletion, every server
/// must accept a write at once, although followers learn of the deletion after the client does.
#[test]
fn a_full_store_has_room_again_when_something_is_deleted() {
    let mut group =
        Group::start("kvserver", &random_loopback_host(), 7000, &["--store-bytes-max", "2000000"]);
    let mut client = connect(&group, 0);
    let value = "v".repeat(100_000);
    for _ in 0..200 {
        let () = client.set("k", &value).expect("there is room");
    }
    let refused =
        (0..).find_map(|key| client.set::<_, _, ()>(key, &value).err().map(|error| (key, error)));
    let (count, error) = refused.expect("the store fills up");
    assert!(count == 18 && error.to_string().contains("OOM"), "{count}: {error}");
    group.servers.iter_mut().for_each(Server::kill);
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(connect(&group, 0).del("0"), Ok(1));
    for id in 0..3 {
        let mut client = connect(&group, id);
        for _ in 0..10 {
            assert_eq!(client.del("k"), Ok(1));
            let () = client.set("k", &value).expect("there is room again");
        }
    }
}

/// Twelve runs of `kvctl` compete for the room for four values.
#[test]
fn the_limit_of_a_store_holds_for_every_client() {
    in_both_labs(&["--store-bytes-max", "450000"], |group, target| {
        let value = "v".repeat(100_000);
        let write = |key: usize| {
            let command = [["put", "append"][key % 2], &key.to_string(), &value];
            let output = kvctl(&[target, &["--timeout", "60"], &command].concat());
            let message = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success() || message.contains("OOM"), "{message}");
            output.status.success()
        };
        let acknowledged: Vec<bool> = thread::scope(|scope| {
            let writers: Vec<_> = (0..12).map(|key| scope.spawn(move || write(key))).collect();
            writers.into_iter().map(|writer| writer.join().expect("no panic")).collect()
        });
        assert_eq!(acknowledged.iter().filter(|&&is_done| is_done).count(), 4, "{acknowledged:?}");
        let mut client = connect(group, 0);
        let deleted: Vec<bool> = (0..12).map(|key| client.del(key).expect("it fits")).collect();
        assert_eq!(deleted, acknowledged);
        assert!(write(0), "there is room again");
    });
}

/// A short command that requests gigabytes is refused, and a pipeline that requests gigabytes is
/// answered one reply at a time. In both cases the server uses far less memory than the sum of the
/// values.
#[test]
fn short_commands_cannot_ask_for_unlimited_memory() {
    const READ_COUNT: usize = 300;
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let leader = group.wait_for_leader();
    let mut client = connect(&group, leader);
    let value = "v".repeat(1 << 20);
    let () = client.set("k", &value).expect("the write succeeds");
    let refusal = client.mget::<_, ()>(vec!["k"; READ_COUNT]).expect_err("the reply is too large");
    assert!(refusal.to_string().contains("reply would exceed"), "{refusal}");
    let (mut transaction, mut pipeline) = (redis::pipe(), redis::pipe());
    transaction.atomic().set("a", "b");
    for _ in 0..READ_COUNT {
        transaction.get("k");
        pipeline.get("k");
    }
    let refusal =
        transaction.query::<Vec<String>>(&mut client).expect_err("the reply is too large");
    assert!(refusal.to_string().contains("reply would exceed"), "{refusal}");
    let values: Vec<String> =
        pipeline.getset("k", "new").get("k").query(&mut client).expect("each one fits");
    assert!(
        values[..=READ_COUNT].iter().all(|found| *found == value)
            && values[READ_COUNT + 1] == "new"
    );
    if let Ok(status) = fs::read_to_string(format!("/proc/{}/status", group.servers[leader].pid()))
    {
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
        let kilobytes: usize = peak.expect("Linux reports it").trim().parse().expect("a number");
        assert!(kilobytes << 10 < READ_COUNT * value.len(), "{kilobytes} kB");
    }
}

/// Each restart abandons the clerks of a pipeline, together with their stored replies.
#[test]
fn stored_replies_do_not_pile_up_across_restarts() {
    let limits = ["--store-bytes-max", "2000000", "--log-bytes-max", "200000"];
    let (host, value) = (random_loopback_host(), "v".repeat(60_000));
    let controller = Group::start("ctrlerd", &host, 7100, &[]);
    let flags = ["--gid", "1", "--controller", &controller.addresses()];
    let sharded = Group::start("shardserver", &host, 7200, &[limits, flags].concat());
    kvctl_output(&[&flags[2..], &["join", "1", &sharded.addresses()]].concat());
    for mut group in [Group::start("kvserver", &host, 7000, &limits), sharded] {
        for _ in 0..2 {
            let (mut client, mut pipeline) = (connect(&group, 0), redis::pipe());
            for key in 0..16 {
                let () = client.set(key, &value).expect("there is room");
                pipeline.get_del(key);
            }
            assert!(pipeline.query(&mut client) == Ok(vec![value.clone(); 16]));
            group.restart_all();
        }
        let mut client = connect(&group, 0);
        wait_until("a snapshot has only one value and a few replies", || {
            let () = client.set("filler", &value).expect("there is room");
            fs::read_dir(group.folder(0)).expect("it has data").flatten().any(|file| {
                file.file_name().to_string_lossy().starts_with("snapshot-")
                    && file.path().extension().is_none()
                    && file.metadata().is_ok_and(|file| file.len() < 4 * value.len() as u64)
            })
        });
    }
}

/// The client reads no reply, so the server cannot finish sending the first one.
#[test]
fn a_write_with_a_large_reply_is_not_overtaken() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let leader = group.wait_for_leader();
    let mut observer = connect(&group, leader);
    let large = "v".repeat(1 << 20);
    let () = observer.mset(&[("big", &large), ("data", &large)]).expect("the write succeeds");
    let mut client = TcpStream::connect(group.redis_address(leader as u16)).expect("it listens");
    let commands = format!("MGET{}\r\nGETSET data new\r\nSET ready 1\r\n", " big".repeat(16));
    client.write_all(commands.as_bytes()).expect("the server reads");
    wait_until("the last write is executed", || observer.exists("ready") == Ok(true));
    assert_eq!(observer.strlen("data"), Ok(3));
}

/// Together the replies exceed the limit for one reply, but each command's own reply fits.
#[test]
fn pipelined_commands_do_not_share_the_limit_of_a_reply() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let mut client = connect(&group, (group.wait_for_leader() + 1) % 3);
    let (value, mut pipeline) = ("v".repeat(900_000), redis::pipe());
    for key in 0..40 {
        let () = client.set(key, &value).expect("the write succeeds");
        pipeline.get_del(key).incr("count", 1).ignore();
    }
    assert!(pipeline.query(&mut client) == Ok(vec![value; 40]));
    assert_eq!(client.get("count"), Ok(40));
}
