//! Tests of a leader's background tasks. The steps are written as in `pull(configuration, shard)`.

use shardkv::{Arrival, TransferId};

use crate::{A, B, fakes::Fakes, shard_3_at, transfer};

// milestone: 4B a-group-serves-only-its-own-shards: follow_configurations
/// The leader keeps asking the controller for the configuration after its current one, and submits
/// each one to the group's log.
#[tokio::test(start_paused = true)]
async fn each_configuration_is_submitted_in_order() {
    println!("input: the group is in configuration 0, and the controller has the numbers up to 3");
    let fakes = Fakes::new(&[1, 2, 3].map(|num| shard_3_at(num, A)));
    fakes.start_tasks().await;
    let expected = ["Reconfigure(1)", "Reconfigure(2)", "Reconfigure(3)"];
    assert_eq!(fakes.steps(3).await, expected, "the new configurations that were submitted");

    println!(
        "input: the controller creates configuration 4 a second after the group has reached 3"
    );
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    fakes.state().configs.push(shard_3_at(4, A));
    assert_eq!(fakes.steps(4).await[3..], ["Reconfigure(4)"], "the configurations submitted since");
}

/// Starts a leader that waits for shard 3 from group 100. Each of `failures` fails once.
async fn await_shard_3(installed: bool, failures: &[&'static str]) -> Fakes {
    let fakes = Fakes::new(&[shard_3_at(1, A), shard_3_at(2, B)]);
    let arrival = Arrival { from: vec!["server-100".into()], installed };
    fakes.state().num = 2;
    fakes.state().arrivals.insert(transfer(2), arrival);
    fakes.state().failures = failures.to_vec();
    fakes.start_tasks().await;
    fakes
}

/// The steps of that transfer, in order.
const STEPS: [&str; 4] = ["pull(2, 3)", "Install(2, 3)", "delete(2, 3)", "Settle(2, 3)"];

/// Returns the first `count` steps that succeed.
async fn first_steps(fakes: &Fakes, count: usize) -> Vec<String> {
    fakes.steps(count).await.into_iter().take(count).collect()
}

// milestone: 4B a-shard-moves-with-its-data: move_shards
/// The leader pulls an arriving shard until the source sends it, and commits that data as an
/// `Install` before anything is deleted.
#[tokio::test(start_paused = true)]
async fn an_arriving_shard_is_pulled_and_installed() {
    for refusals in [0, 3] {
        println!("input: configuration 2 brings shard 3, and the source refuses {refusals} pulls");
        let fakes = await_shard_3(false, &vec![STEPS[0]; refusals]).await;
        assert_eq!(first_steps(&fakes, 2).await, STEPS[..2], "the first steps that succeed");
    }
}

// milestone: 4B no-write-is-lost-or-repeated: move_shards
/// An `Install` that fails is retried, and the source must not delete its copy until the install
/// is committed.
#[tokio::test(start_paused = true)]
async fn a_failed_install_is_retried() {
    println!("input: configuration 2 brings shard 3, and its first Install returns NotLeader");
    let fakes = await_shard_3(false, &[STEPS[1]]).await;
    assert_eq!(first_steps(&fakes, 2).await, STEPS[..2], "the first steps that succeed");
}

// milestone: 4B the-old-owner-deletes-its-copy: move_shards
/// Once a shard is installed, any leader asks the source to delete its copy until it confirms, and
/// only then submits `Settle`.
#[tokio::test(start_paused = true)]
async fn an_installed_shard_is_deleted_and_settled() {
    for failures in [&[][..], &[STEPS[2]; 3], &[STEPS[3]]] {
        println!("input: configuration 2 brings shard 3, and these steps fail: {failures:?}");
        let fakes = await_shard_3(false, failures).await;
        assert_eq!(fakes.steps(4).await, STEPS, "the steps that succeed");
    }
    println!("input: an earlier leader has installed shard 3, and the source refuses all pulls");
    let fakes = await_shard_3(true, &[STEPS[0]; 2000]).await;
    assert_eq!(fakes.steps(2).await, STEPS[2..], "the steps that succeed");
}

// milestone: 4B shards-stay-available-during-a-change: move_shards
/// A source that is down delays only its own shards.
#[tokio::test(start_paused = true)]
async fn a_dead_source_delays_only_its_own_shards() {
    println!("input: shards 1, 3 and 5 are arriving, and the source of 1 and 5 is down");
    let fakes = await_shard_3(false, &[]).await;
    for shard in [1, 5] {
        let arrival = Arrival { from: vec!["nobody".into()], installed: false };
        fakes.state().arrivals.insert(TransferId { shard, num: 2 }, arrival);
    }
    assert_eq!(first_steps(&fakes, 2).await, STEPS[..2], "the first steps that succeed");
}
