//! Tests of the clerk and of the RPC handlers.

use std::time::Duration;

use kvraft::NotLeader;
use shardkv::{
    Clerk, Command, Output, SHARD, Shard, ShardKvError, ShardKvServer, ShardKvService,
    answer_of_group, reply_from_output,
};
use tarpc::context;
use tokio::time::timeout;

use crate::{A, B, KEYS, append, fakes::Fakes, get, shard_3_at, transfer, value_in};

/// Returns the result of a call, or `None` if it takes 20 s on the paused clock.
async fn in_time<T>(call: impl Future<Output = T>) -> Option<T> {
    timeout(Duration::from_secs(20), call).await.ok()
}

// milestone: 4B one-group-serves-all-shards: answer_of_group
/// A value and `WrongGroup` hold for the whole group, but `WrongLeader` only for one server.
#[test]
fn a_reply_holds_for_the_group_or_for_one_server() {
    for (reply, expected) in [
        (Ok("x".to_owned()), Some(Ok("x".to_owned()))),
        (Ok(String::new()), Some(Ok(String::new()))),
        (Err(ShardKvError::WrongGroup), Some(Err("WrongGroup"))),
        (Err(ShardKvError::WrongLeader), None),
    ] {
        println!("input: {reply:?}");
        let answer = answer_of_group(reply).map(|it| it.map_err(|_| "WrongGroup"));
        assert_eq!(answer, expected, "the result");
    }
}

// milestone: 4B one-group-serves-all-shards: reply_from_output
/// The reply is the request's answer, or else the reason why the clerk must try elsewhere.
#[test]
fn an_output_becomes_a_reply() {
    for (output, expected) in [
        (Ok(Output::Answer(Some("x".into()))), Ok("x".to_owned())),
        (Ok(Output::WrongGroup), Err(ShardKvError::WrongGroup)),
        (Err(NotLeader), Err(ShardKvError::WrongLeader)),
    ] {
        println!("input: {output:?}");
        assert_eq!(reply_from_output(output), expected, "the reply");
    }
}

// milestone: 4B one-group-serves-all-shards: send_until_answered, answer_of_group
/// The clerk retries until the owner answers, with the same serial number so that no write is
/// executed more than once.
#[tokio::test(start_paused = true)]
async fn every_attempt_sends_the_same_request() {
    println!(
        "input: a Get, which the owner's server answers with WrongLeader 3 times, then with x"
    );
    let fakes = Fakes::new(&[shard_3_at(1, A)]);
    fakes.state().failures = vec!["submit"; 3];
    let mut clerk = Clerk::new(&[fakes.end("controller")], fakes.make_end());
    assert_eq!(in_time(clerk.get(KEYS[3])).await.as_deref(), Some("x"), "the value within 20 s");
    let serials: Vec<_> = fakes.state().requests.iter().map(|it| it.serial).collect();
    let first = serials.first().copied().unwrap_or(1);
    assert_eq!(serials, vec![first; serials.len()], "the serial numbers of the attempts");
}

// milestone: 4B groups-recover-from-crashes: send_until_answered, answer_of_group
/// If no server of a group replies, the clerk asks the controller for a newer configuration.
#[tokio::test(start_paused = true)]
async fn the_clerk_leaves_a_silent_group() {
    println!("input: a Get for a group that is down; after 1 s, its shard moves to one that has x");
    let fakes = Fakes::new(&[shard_3_at(1, B)]);
    let mut clerk = Clerk::new(&[fakes.end("controller")], fakes.make_end());
    let mut call = std::pin::pin!(clerk.get(KEYS[3]));
    assert_eq!(timeout(Duration::from_secs(1), &mut call).await.ok(), None, "the value within 1 s");
    fakes.state().configs.push(shard_3_at(2, A));
    assert_eq!(in_time(call).await.as_deref(), Some("x"), "the value within 20 s");
}

/// Starts group 100 with the value "x" in shard 3, and returns its servers with the leader first.
/// If `is_frozen`, configuration 2 has then assigned that shard to group 101.
async fn start_source(is_frozen: bool) -> Vec<ShardKvServer> {
    let servers = Fakes::new(&[shard_3_at(1, A)]).start_group("controller").await;
    servers[0].rsm().submit(Command::Client(append(1, 3, "x"))).await.ok();
    if is_frozen {
        servers[0].rsm().submit(Command::Reconfigure(shard_3_at(2, B))).await.ok();
    }
    servers
}

/// Returns the value in the shard with which a server answers `pull(2, 3)`, if it sends one.
async fn pulled_value(server: &ShardKvServer) -> Option<String> {
    let bytes = in_time(server.clone().pull(context::current(), transfer(2))).await?.ok()?;
    Some(SHARD.decode::<Shard>(&bytes).map_or("not a shard".into(), |data| value_in(&data, 3)))
}

// milestone: 4B one-group-serves-all-shards: submit, reply_from_output, serve, reconfigure
/// The leader sends a clerk's request through the log, and replies with its output.
#[tokio::test(start_paused = true)]
async fn the_leader_answers_a_request() {
    println!("input: a Get at the leader, for a key that has the value x");
    let leader = start_source(false).await.remove(0);
    let reply = in_time(leader.submit(context::current(), get(3))).await;
    assert_eq!(reply, Some(Ok("x".into())), "the reply within 20 s");
}

// milestone: 4B a-shard-moves-with-its-data: pull, reconfigure
/// The source answers a pull with the frozen data, encoded by `SHARD`, and keeps that data.
#[tokio::test(start_paused = true)]
async fn a_frozen_shard_can_be_pulled() {
    let servers = start_source(true).await;
    for count in ["first", "second"] {
        println!(
            "input: the {count} pull of shard 3, which configuration 2 has frozen with value x"
        );
        assert_eq!(pulled_value(&servers[0]).await.as_deref(), Some("x"), "the value in the reply");
    }
}

// milestone: 4B no-write-is-lost-or-repeated: pull, reconfigure
/// The source sends a shard only after it has applied the configuration that freezes it.
#[tokio::test(start_paused = true)]
async fn a_served_shard_cannot_be_pulled() {
    println!("input: a pull for configuration 2, while the source serves the shard in number 1");
    assert_eq!(pulled_value(&start_source(false).await[0]).await, None, "the value in the reply");
}

// milestone: 4B the-old-owner-deletes-its-copy: delete, reconfigure
/// A server deletes a departed shard through the log, and confirms only a committed deletion.
#[tokio::test(start_paused = true)]
async fn a_deletion_is_confirmed_once_it_is_committed() {
    let servers = start_source(true).await;
    let is_kept = || servers[0].rsm().inspect(|it| it.departures.contains_key(&transfer(2)));
    let delete = |at: usize| in_time(servers[at].clone().delete(context::current(), transfer(2)));
    println!("input: a follower is asked to delete a frozen shard");
    let is_confirmed = delete(1).await == Some(Ok(()));
    assert_eq!(
        is_confirmed && is_kept(),
        false,
        "whether it confirms a deletion that has not happened"
    );
    for count in ["first", "second"] {
        println!("input: the leader is asked to delete a frozen shard for the {count} time");
        assert_eq!(delete(0).await, Some(Ok(())), "the reply within 20 s");
        assert_eq!(is_kept(), false, "whether the shard is still in `departures`");
    }
}
