//! A slow network: nothing is given up while its bytes are on their way.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::{Shutdown, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use kvraft::{KvClerk, kv::Command};
use labrpc::{End, tcp::Party};
use redis::Commands;

use crate::rig::{Group, host, printed, unasked};

/// A wire that several connections share.
#[derive(Clone)]
struct Wire {
    bytes_per_second: f64,
    /// When what has been sent so far will have come.
    busy_until: Arc<Mutex<Instant>>,
}

impl Wire {
    fn new(megabits: u32) -> Wire {
        let bytes_per_second = f64::from(megabits) * 1e6 / 8.0;
        Wire { bytes_per_second, busy_until: Arc::new(Mutex::new(Instant::now())) }
    }

    /// Addresses by which the servers of a group are reached through this wire.
    fn to(&self, group: &Group) -> String {
        let addresses = group.addresses();
        let through = addresses.split(',').map(|address| {
            let (door, address, wire) = (
                TcpListener::bind("127.0.0.1:0").expect("any port"),
                address.to_owned(),
                self.clone(),
            );
            let outside = door.local_addr().expect("it is bound").to_string();
            thread::spawn(move || {
                for near in door.incoming().map_while(Result::ok) {
                    let Ok(far) = TcpStream::connect(&address) else { continue };
                    for (from, to) in [(&near, &far), (&far, &near)] {
                        let ends = (
                            from.try_clone().expect("a file more"),
                            to.try_clone().expect("a file more"),
                        );
                        let wire = wire.clone();
                        thread::spawn(move || wire.carry(ends));
                    }
                }
            });
            outside
        });
        through.collect::<Vec<_>>().join(",")
    }

    fn carry(&self, (mut from, mut to): (TcpStream, TcpStream)) {
        let mut buffer = [0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let time = Duration::from_secs_f64(length as f64 / self.bytes_per_second);
            let there = {
                let mut busy_until = self.busy_until.lock().expect("no panic");
                *busy_until = (*busy_until).max(Instant::now()) + time;
                *busy_until
            };
            thread::sleep(there.saturating_duration_since(Instant::now()));
            if to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        // Either side may be gone.
        to.shutdown(Shutdown::Write).ok();
    }
}

const MEGABYTE: usize = 1 << 20;

/// A controller, and two groups; others reach the first one by a wire.
struct Lab4 {
    controller: Group,
    first: Group,
    second: Group,
    to_first: String,
}

impl Lab4 {
    fn start(wire: &Wire) -> Lab4 {
        let host = host();
        let controller = Group::start("ctrlerd", &host, 7000, &[]);
        let start = |gid: &str, port| {
            Group::start(
                "shardserver",
                &host,
                port,
                &["--gid", gid, "--controller", &controller.addresses()],
            )
        };
        let [first, second] = [start("1", 7100), start("2", 7200)];
        let to_first = wire.to(&first);
        Lab4 { controller, first, second, to_first }
    }

    fn ask(&self, words: &[&str]) -> String {
        printed(
            &[&["--controller", &self.controller.addresses(), "--timeout", "60"], words].concat(),
        )
    }

    /// Ten keys of one shard, with a megabyte each.
    fn put_ten_megabytes(&self) {
        let node = format!("redis://{}", self.first.redis(0));
        let client = redis::Client::open(node).and_then(|client| client.get_connection());
        let mut client = client.expect("it is there");
        for number in 0..10 {
            let () =
                client.set(format!("{{one}}{number}"), "v".repeat(MEGABYTE)).expect("it is kept");
        }
    }

    #[track_caller]
    fn has_ten_megabytes(&self) {
        for number in 0..10 {
            assert_eq!(self.ask(&["get", &format!("{{one}}{number}")]).len(), MEGABYTE);
        }
    }
}

/// Goal: a shard moves however long that takes. Method: ten megabytes by a wire of 100 megabits, which takes longer
/// than any server may take for an answer.
#[test]
fn a_large_shard_moves_over_a_slow_network() {
    let lab = Lab4::start(&Wire::new(100));
    lab.ask(&["join", "1", &lab.to_first]);
    lab.put_ten_megabytes();
    lab.ask(&["join", "2", &lab.second.addresses()]);
    lab.ask(&["leave", "1"]);
    lab.has_ten_megabytes();
    assert!(!lab.ask(&["status"]).contains("shard "));
}

/// Goal: a large shard comes back from a group that is gone, by the same slow way. Method: one that never was gets
/// all shards; `kvctl` and the first group share the wire.
#[test]
fn a_large_shard_comes_back_over_a_slow_network() {
    let lab = Lab4::start(&Wire::new(100));
    lab.ask(&["join", "1", &lab.to_first]);
    lab.put_ten_megabytes();
    unasked(&lab.controller.addresses(), async |clerk| {
        clerk.join(BTreeMap::from([(3, vec!["nowhere:1".to_owned()])])).await?;
        clerk.leave(&[1]).await
    });
    lab.ask(&["join", "2", &lab.second.addresses()]);
    lab.ask(&["leave", "3", "--abandon"]);
    lab.has_ten_megabytes();
}

/// Goal: a large value is put and read, however slow the way. Method: a clerk behind a wire on which it takes seconds
/// each way.
#[test]
fn a_large_value_takes_its_time() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    let addresses = Wire::new(16).to(&group);
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let party = Party::new("lab", "test").expect("names");
        let ends: Vec<End> = addresses.split(',').map(|address| party.end(address)).collect();
        let (mut clerk, value) = (KvClerk::new(&ends), "v".repeat(4 * MEGABYTE));
        let put = Command::Put { key: "k".into(), value: value.clone() };
        let both = async {
            clerk.carry_out(put).await;
            clerk.get("k").await
        };
        let found = tokio::time::timeout(Duration::from_secs(60), both).await;
        assert!(found.expect("it moves all the time") == value);
    });
}
