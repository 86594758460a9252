//! On a slow network, a request does not time out while its bytes are still being transmitted, and
//! a call succeeds even if its reply takes seconds.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::{Shutdown, TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::{Duration, Instant},
};

use kv_cluster::{Command, KvClerk, ShardClerk, group::Directory, slot, stored_key};
use labrpc::End;
use labrpc_tcp::Party;
use redis::Commands;

use crate::harness::{
    Group, WAIT_MAX, kvctl_output, random_loopback_host, reconfigure_directly, wait_until,
    wait_until_healthy,
};

/// A network link with limited bandwidth, which several connections share.
#[derive(Clone)]
struct SlowLink {
    bytes_per_second: f64,
    /// The time at which all bytes that have been sent so far will have arrived.
    busy_until: Arc<Mutex<Instant>>,
    /// An additional delay for everything that the servers send.
    reply_delay: Duration,
}

impl SlowLink {
    fn new(megabits: u32) -> SlowLink {
        let bytes_per_second = f64::from(megabits) * 1e6 / 8.0;
        let busy_until = Arc::new(Mutex::new(Instant::now()));
        SlowLink { bytes_per_second, busy_until, reply_delay: Duration::ZERO }
    }

    fn with_replies_after_three_seconds() -> SlowLink {
        SlowLink { reply_delay: Duration::from_secs(3), ..SlowLink::new(1000) }
    }

    /// Starts a proxy for each server of a group, and returns the proxies' addresses.
    fn start_proxies_for(&self, group: &Group) -> String {
        let addresses = group.addresses();
        let through = addresses.split(',').map(|address| {
            let (listener, address, link) = (
                TcpListener::bind("127.0.0.1:0").expect("a free port"),
                address.to_owned(),
                self.clone(),
            );
            let outside = listener.local_addr().expect("the socket is bound").to_string();
            thread::spawn(move || {
                for near in listener.incoming().map_while(Result::ok) {
                    let Ok(far) = TcpStream::connect(&address) else { continue };
                    for (from, to, delay) in
                        [(&near, &far, Duration::ZERO), (&far, &near, link.reply_delay)]
                    {
                        let ends = (
                            from.try_clone().expect("the socket can be cloned"),
                            to.try_clone().expect("the socket can be cloned"),
                        );
                        let link = link.clone();
                        thread::spawn(move || link.forward(ends, delay));
                    }
                }
            });
            outside
        });
        through.collect::<Vec<_>>().join(",")
    }

    fn forward(&self, (mut from, mut to): (TcpStream, TcpStream), delay: Duration) {
        let sleep_until =
            |time: Instant| thread::sleep(time.saturating_duration_since(Instant::now()));
        let (sender, in_flight) = mpsc::channel::<(Instant, Vec<u8>)>();
        thread::spawn(move || {
            for (arrival, bytes) in in_flight {
                sleep_until(arrival);
                if to.write_all(&bytes).is_err() {
                    break;
                }
            }
            // Either side may already have disconnected.
            to.shutdown(Shutdown::Write).ok();
        });
        let mut buffer = [0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let time = Duration::from_secs_f64(length as f64 / self.bytes_per_second);
            let sent = {
                let mut busy_until = self.busy_until.lock().expect("not poisoned");
                *busy_until = (*busy_until).max(Instant::now()) + time;
                *busy_until
            };
            sleep_until(sent);
            if sender.send((sent + delay, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    }
}

const MEGABYTE: usize = 1 << 20;

/// A controller and two groups. The first group is reached through a slow link.
struct ShardedCluster {
    controller: Group,
    first: Group,
    second: Group,
    first_proxies: String,
}

impl ShardedCluster {
    fn start(link: &SlowLink) -> ShardedCluster {
        let host = random_loopback_host();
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
        let first_proxies = link.start_proxies_for(&first);
        ShardedCluster { controller, first, second, first_proxies }
    }

    /// Runs `kvctl` against the controller, and returns its output.
    fn run_kvctl(&self, args: &[&str]) -> String {
        kvctl_output(
            &[&["--controller", &self.controller.addresses(), "--timeout", "60"], args].concat(),
        )
    }

    /// Writes ten keys of one shard, with a megabyte each.
    fn put_ten_megabytes(&self) {
        let node = format!("redis://{}", self.first.redis_address(0));
        let client = redis::Client::open(node).and_then(|client| client.get_connection());
        let mut client = client.expect("it exists");
        for number in 0..10 {
            let () = client
                .set(format!("{{one}}{number}"), "v".repeat(MEGABYTE))
                .expect("the write succeeds");
        }
    }

    /// Asserts that each key from `put_ten_megabytes` still has a value of one megabyte.
    #[track_caller]
    fn assert_ten_megabytes_are_stored(&self) {
        for number in 0..10 {
            assert_eq!(self.run_kvctl(&["get", &format!("{{one}}{number}")]).len(), MEGABYTE);
        }
    }
}

/// Moves ten megabytes over a link of 100 Mbit/s, which takes longer than the timeout of one RPC.
#[test]
fn a_large_shard_moves_over_a_slow_network() {
    let lab = ShardedCluster::start(&SlowLink::new(100));
    lab.run_kvctl(&["join", "1", &lab.first_proxies]);
    lab.put_ten_megabytes();
    lab.run_kvctl(&["join", "2", &lab.second.addresses()]);
    lab.run_kvctl(&["leave", "1"]);
    lab.assert_ten_megabytes_are_stored();
    let target = ["--controller", &lab.controller.addresses()];
    wait_until("all transfers are complete", || !wait_until_healthy(&target).contains("shard "));
}

/// All shards are assigned to a group that does not exist, and `kvctl` recovers them over the slow
/// link.
#[test]
fn a_large_shard_is_recovered_over_a_slow_network() {
    let lab = ShardedCluster::start(&SlowLink::new(100));
    lab.run_kvctl(&["join", "1", &lab.first_proxies]);
    lab.put_ten_megabytes();
    reconfigure_directly(&lab.controller.addresses(), async |clerk| {
        clerk.join(BTreeMap::from([(3, vec!["nowhere:1".to_owned()])])).await?;
        clerk.leave(&[1]).await
    });
    lab.run_kvctl(&["join", "2", &lab.second.addresses()]);
    lab.run_kvctl(&["leave", "3", "--abandon"]);
    lab.assert_ten_megabytes_are_stored();
}

/// A clerk writes and reads a value that takes seconds to transmit in each direction.
#[test]
fn a_large_value_does_not_time_out_on_a_slow_network() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = SlowLink::new(16).start_proxies_for(&group);
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let party = Party::new("lab", "test").expect("the names are valid");
        let ends: Vec<End> = addresses.split(',').map(|address| party.end(address)).collect();
        let (mut clerk, value) = (KvClerk::new(&ends), "v".repeat(4 * MEGABYTE));
        let put = Command::Put { key: "k".into(), value: value.clone() };
        let both = async {
            clerk.submit(put).await;
            clerk.submit(Command::Get { key: "k".into() }).await
        };
        let found = tokio::time::timeout(Duration::from_secs(60), both).await;
        assert!(found.expect("the transfer makes steady progress") == value);
    });
}

/// Group 2 reaches group 1 only through the slow link, and so does a clerk with a large write. The
/// greeting on each new connection is delayed too.
#[test]
fn clerks_and_transfers_finish_if_replies_take_three_seconds() {
    let lab = ShardedCluster::start(&SlowLink::with_replies_after_three_seconds());
    let join = |gid, addresses: &str| {
        let group = BTreeMap::from([(gid, addresses.split(',').map(String::from).collect())]);
        reconfigure_directly(&lab.controller.addresses(), async |clerk| clerk.join(group).await);
    };
    join(1, &lab.first_proxies);
    let value = "v".repeat(2 * MEGABYTE);
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let directory = Directory::new(Party::new("lab", "test").expect("the names are valid"));
        let addresses = lab.controller.addresses();
        let controller: Vec<End> = addresses.split(',').map(|one| directory.end(one)).collect();
        let mut clerk = ShardClerk::new(&controller, directory.make_end());
        let put = Command::Put { key: stored_key("k", slot("k")), value: value.clone() };
        let put = tokio::time::timeout(WAIT_MAX, clerk.submit(put));
        put.await.expect("the clerk gets its reply");
    });
    join(2, &lab.second.addresses());
    reconfigure_directly(&lab.controller.addresses(), async |clerk| clerk.leave(&[1]).await);
    assert!(lab.run_kvctl(&["get", "k"]) == value);
}
