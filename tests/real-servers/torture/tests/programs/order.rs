//! Pipelined commands keep their order.

use std::thread;

use redis::Commands;

use crate::harness::{Group, random_loopback_host};

/// The leader is paused until a new leader has been elected, and a hundred commands arrive at the
/// old leader in the meantime. When the old leader resumes, it appends them to its log, loses those
/// entries, and must retry the commands in order.
#[test]
fn commands_keep_their_order_when_the_leader_changes() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let numbers: Vec<String> = (0..100).map(|number| format!("{number},")).collect();
    for key in 0..3 {
        let leader = group.wait_for_leader();
        let [mut client, mut other] = [leader, (leader + 1) % 3].map(|server| {
            let client =
                redis::Client::open(format!("redis://{}", group.redis_address(server as u16)));
            client.and_then(|client| client.get_connection()).expect("the client connects")
        });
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
