//! Small extra tests for the milestones of `make next`. Each needs only the work of its own
//! milestone and the earlier ones.

use std::time::Duration;

use clients::expect_completion;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::sleep;

use crate::{client::Client, config::Config};

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra "TestPutReachesLog3A" put_reaches_log_3a "Test: a Put reaches Raft's log (3A)";
    "3A" Extra "TestReadAfterWrite3A" read_after_write_3a "Test: clients read what they have written (3A)";
    "3A" Extra "TestLostReply3A" lost_reply_3a "Test: a request whose reply is lost is executed once (3A)";
    "3B" Extra "TestRestartFromSnapshot3B" restart_from_snapshot_3b "Test: servers restart from their snapshots (3B)";
    "3B" Extra "TestLeaderFromSnapshot3B" leader_from_snapshot_3b "Test: a server that has received a snapshot becomes the leader (3B)";
    "3B" Extra "TestLostReplyAndRestart3B" lost_reply_and_restart_3b "Test: a request is sent again after a restart from a snapshot (3B)";
};

/// The first milestones cannot handle a leader change, so their tests let the elections end first.
const FIRST_ELECTION_TIME: Duration = Duration::from_secs(5);
/// The labs' `maxraftstate` in the tests with snapshots.
const RAFT_STATE_BYTES_MAX: usize = 1000;
/// How long a test waits before it checks a condition again.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Goal: a clerk finds the leader, and the leader passes the clerk's Put to Raft.
/// Method: three clerks, which know the servers in different orders, each put a long value. The
/// saved Raft state must grow each time.
/// Error: the clerk asks only one server, or the handler does not call Start().
async fn put_reaches_log_3a(sim: Sim) {
    const VALUE_BYTES: usize = 1000;
    let cfg = Config::make_fast(&sim, 3, false, None).begin_with_test_title();
    sleep(FIRST_ELECTION_TIME).await;
    for _ in 0..3 {
        let value: String =
            (0..VALUE_BYTES).map(|_| char::from(b'!' + cfg.random(93) as u8)).collect();
        let (mut client, before) = (cfg.make_client(&cfg.all_server_ids()), cfg.log_size());
        expect_completion(&sim, "a Put without any fault", client.put("k", &value)).await;
        sleep(Duration::from_secs(1)).await;
        let growth = cfg.log_size().saturating_sub(before);
        sim.check(
            growth >= VALUE_BYTES / 2,
            format!(
                "a Put of {VALUE_BYTES} bytes should be in Raft's log after it has returned, but \
                 the saved Raft state has grown by {growth} bytes"
            ),
        );
    }
    cfg.finish();
}

/// Goal: a Get returns the result of all earlier Puts and Appends, and each reply goes to the
/// client that asked.
/// Method: one client writes and reads its key, and then three clients do so at the same time. No
/// server fails, and no message is lost.
/// Error: committed commands are not applied, or a handler replies before its command is applied.
async fn read_after_write_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 3, false, None).begin_with_test_title();
    sleep(FIRST_ELECTION_TIME).await;
    write_and_read(&cfg, "k").await;
    futures::future::join_all(["x", "y", "z"].map(|key| write_and_read(&cfg, key))).await;
    cfg.finish();
}

/// Tries each operation on a key that does not exist yet, with a new client.
async fn write_and_read(cfg: &Config, key: &str) {
    let (sim, mut client) = (cfg.sim(), cfg.make_client(&cfg.all_server_ids()));
    expect_value(sim, &mut client, key, "", "before any write").await;
    for value in [format!("{key}1"), format!("{key}2")] {
        expect_completion(sim, "a Put without any fault", client.put(key, &value)).await;
        expect_value(sim, &mut client, key, &value, "after a Put of that value").await;
        expect_completion(sim, "an Append without any fault", client.append(key, "+")).await;
        let situation = format!("after a Put of {value:?} and an Append of \"+\"");
        expect_value(sim, &mut client, key, &format!("{value}+"), &situation).await;
    }
}

/// Goal: a request that is sent again because its reply was lost takes effect only once.
/// Method: the reply to a Put is held back until another client has overwritten the value, and is
/// then lost. The reply to an Append is lost too.
/// Error: the servers do not detect duplicates, or the retry has a new serial number.
async fn lost_reply_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 3, false, None).begin_with_test_title();
    let mut other = cfg.make_client(&cfg.all_server_ids());
    let put = async |client: &mut Client| client.put("k", "old").await;
    let overwrite = async {
        wait_until_value_is_visible(&sim, &mut other, "old").await;
        other.put("k", "new").await;
    };
    lose_reply_after(&cfg, put, overwrite).await;
    let situation =
        "after a Put of \"old\", whose reply was lost, had been overwritten by another client";
    expect_value(&sim, &mut other, "k", "new", situation).await;

    let append = async |client: &mut Client| client.append("k", "+").await;
    lose_reply_after(&cfg, append, wait_until_value_is_visible(&sim, &mut other, "+")).await;
    let situation = "after one Append of \"+\", whose reply was lost";
    expect_value(&sim, &mut other, "k", "new+", situation).await;
    cfg.finish();
}

/// Goal: a server that restarts has the values whose log entries a snapshot has replaced.
/// Method: a client writes a key, and then enough other data to fill the log several times. All
/// servers restart.
/// Error: the server starts with an empty map instead of the saved snapshot.
async fn restart_from_snapshot_3b(sim: Sim) {
    let cfg = Config::make_fast(&sim, 3, false, Some(RAFT_STATE_BYTES_MAX)).begin_with_test_title();
    put_and_fill_log(&cfg, &cfg.all_server_ids()).await;
    restart_all_servers(&cfg);
    let mut client = cfg.make_client(&cfg.all_server_ids());
    expect_value(&sim, &mut client, "k", "early", "after all servers have restarted").await;
    cfg.finish();
}

/// Goal: a server that receives the leader's snapshot replaces its own state with it.
/// Method: server 2 is cut off while the others write and trim their logs. It catches up, and is
/// then the only server of its partition that can win an election.
/// Error: the service ignores a snapshot that arrives on the apply channel.
async fn leader_from_snapshot_3b(sim: Sim) {
    let cfg = Config::make_fast(&sim, 3, false, Some(RAFT_STATE_BYTES_MAX)).begin_with_test_title();
    // With DISK=1, a server whose disk is empty takes part only after all others have answered it.
    sleep(FIRST_ELECTION_TIME).await;
    cfg.partition(&[0, 1], &[2]);
    put_and_fill_log(&cfg, &[0, 1]).await;
    cfg.partition(&[0, 2], &[1]);
    // Server 1 misses this entry, so server 2 will not vote for it.
    let mut client = cfg.make_client(&[0, 2]);
    expect_completion(&sim, "a Put that needs the lagging server 2", client.put("late", "x")).await;
    cfg.partition(&[1, 2], &[0]);
    let situation = "from server 2, which had missed that Put and has caught up since";
    expect_value(&sim, &mut cfg.make_client(&[1, 2]), "k", "early", situation).await;
    cfg.finish();
}

/// Goal: a server recognises a duplicate even if a snapshot has replaced the original's log entry.
/// Method: the reply to an Append is held back until the logs are trimmed and all servers have
/// restarted, and is then lost.
/// Error: the snapshot contains the map, but not the table that detects duplicates.
async fn lost_reply_and_restart_3b(sim: Sim) {
    let cfg = Config::make_fast(&sim, 3, false, Some(RAFT_STATE_BYTES_MAX)).begin_with_test_title();
    let mut other = cfg.make_client(&cfg.all_server_ids());
    let append = async |client: &mut Client| client.append("k", "+").await;
    let trim_and_restart = async {
        wait_until_value_is_visible(&sim, &mut other, "+").await;
        fill_log(&cfg, &mut other).await;
        restart_all_servers(&cfg);
    };
    lose_reply_after(&cfg, append, trim_and_restart).await;
    let situation = "after one Append of \"+\", whose reply was lost before all servers restarted";
    expect_value(&sim, &mut other, "k", "+", situation).await;
    cfg.finish();
}

/// Reads `key`, and fails unless it has the value `wanted`. `situation` completes the sentence
/// "Get(k) should return this value …".
async fn expect_value(sim: &Sim, client: &mut Client, key: &str, wanted: &str, situation: &str) {
    let got = expect_completion(sim, &format!("Get({key})"), client.get(key)).await;
    sim.check_with_symptom(
        Symptom::WrongResult,
        got == wanted,
        format!("Get({key}) should return {wanted:?} {situation}, but it returned {got:?}"),
    );
}

/// Lets a new client make one call. The leader's replies to that client are held back until
/// `meanwhile` has finished, and are then lost.
async fn lose_reply_after(
    cfg: &Config,
    call: impl AsyncFnOnce(&mut Client),
    meanwhile: impl Future<Output = ()>,
) {
    let mut client = cfg.make_client(&cfg.all_server_ids());
    expect_completion(cfg.sim(), "a Put without any fault", client.put("other key", "x")).await;
    let end = cfg.name_of_clerk_endpoint(client.number(), cfg.leader().unwrap_or(0));
    cfg.net().hold_replies(&end);
    let lose_reply = async {
        meanwhile.await;
        cfg.net().lose_held(&end);
    };
    let both = futures::future::join(call(&mut client), lose_reply);
    expect_completion(cfg.sim(), "a write whose reply was lost", both).await;
}

/// Reads the key `k` until its value ends with `text`, which another client is writing.
async fn wait_until_value_is_visible(sim: &Sim, client: &mut Client, text: &str) {
    const ATTEMPTS: usize = 100;
    for _ in 0..ATTEMPTS {
        if client.get("k").await.ends_with(text) {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
    sim.fail(format!("another client is writing {text:?}, but {ATTEMPTS} Gets have not seen it"));
}

/// Sets the key `k` to `early` on these servers, and makes them discard that Put's log entry.
async fn put_and_fill_log(cfg: &Config, servers: &[usize]) {
    let mut client = cfg.make_client(servers);
    expect_completion(cfg.sim(), "the first Put", client.put("k", "early")).await;
    fill_log(cfg, &mut client).await;
}

/// Writes more than the log may hold, and fails unless the servers trim their logs.
async fn fill_log(cfg: &Config, client: &mut Client) {
    let value = "x".repeat(RAFT_STATE_BYTES_MAX / 2);
    for _ in 0..20 {
        expect_completion(cfg.sim(), "a Put that fills the log", client.put("filler", &value))
            .await;
    }
    // A server may check the size of its log only from time to time.
    sleep(Duration::from_secs(1)).await;
    cfg.check_log_and_snapshot_sizes();
}

fn restart_all_servers(cfg: &Config) {
    cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
    cfg.connect_all();
}
