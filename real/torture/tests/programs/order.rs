//! Pipelined commands keep their order.

use std::thread;

use redis::{Commands, Connection};

use crate::harness::{Group, in_both_labs, random_loopback_host};

fn connect(group: &Group, server: usize) -> Connection {
    let client = redis::Client::open(format!("redis://{}", group.redis_address(server as u16)));
    client.and_then(|client| client.get_connection()).expect("the client connects")
}

/// Each pipeline writes its number to twenty keys, so a reader must never find a higher number in
/// a later key. The leader is killed halfway. In Lab 4, all keys have the same slot.
#[test]
fn writes_through_a_follower_become_visible_in_order() {
    in_both_labs(&[], |group, target| {
        let tag = if target[0] == "--controller" { "{tag}" } else { "" };
        let keys: Vec<String> = (0..20).map(|key| format!("{tag}{key}")).collect();
        let leader = group.wait_for_leader();
        let [mut writer, mut reader] = [1, 2].map(|step| connect(group, (leader + step) % 3));
        thread::scope(|scope| {
            let writing = scope.spawn(|| {
                for round in 1..=40 {
                    let mut commands = redis::pipe();
                    keys.iter().for_each(|key| _ = commands.set(key, round));
                    commands.exec(&mut writer).expect("all are done");
                }
            });
            let mut doomed = Some(&mut group.servers[leader]);
            while !writing.is_finished() {
                let rounds: Vec<Option<u32>> = reader.mget(&keys).expect("the read succeeds");
                assert!(rounds.iter().rev().is_sorted(), "{target:?}: {rounds:?}");
                if let Some(leader) = doomed.take_if(|_| rounds[0] >= Some(20)) {
                    leader.kill();
                }
            }
        });
    });
}

/// The leader is paused until a new leader has been elected, and a hundred commands arrive at the
/// old leader in the meantime. When the old leader resumes, it appends them to its log, loses those
/// entries, and must retry the commands in order.
#[test]
fn commands_keep_their_order_when_the_leader_changes() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let numbers: Vec<String> = (0..100).map(|number| format!("{number},")).collect();
    for key in 0..3 {
        let leader = group.wait_for_leader();
        let [mut client, mut other] = [leader, (leader + 1) % 3].map(|id| connect(&group, id));
        group.servers[leader].signal("STOP");
        let list: String = thread::scope(|scope| {
            let client = scope.spawn(|| {
                let mut commands = redis::pipe();
                numbers.iter().for_each(|number| _ = commands.append(key, number).ignore());
                commands.exec(&mut client).expect("all are done");
                client.get(key).expect("it exists")
            });
            let () = other.set("is led", key).expect("the next leader answers");
            group.servers[leader].signal("CONT");
            client.join().expect("the thread does not panic")
        });
        assert_eq!(list, numbers.concat());
    }
}
