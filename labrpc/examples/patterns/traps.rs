//! Code that compiles and looks right. Each test shows the mistake first, and then a correction.

use std::time::Duration;

use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// Takes the last job from the queue, and needs two seconds to print it.
async fn print_next(queue: &mut Vec<&'static str>, printed: &mut Vec<&'static str>) {
    let job = queue.pop();
    sleep(seconds(2)).await;
    printed.extend(job);
}

#[tokio::test(start_paused = true)]
async fn select_cancels_the_losing_branch() {
    let (mut queue, mut printed) = (vec!["poster"], vec![]);
    tokio::select! {
        () = print_next(&mut queue, &mut printed) => {}
        () = sleep(seconds(1)) => {}
    }
    assert!(queue.is_empty() && printed.is_empty(), "the poster is lost");

    // Work in a task of its own goes on when the wait for it is cancelled.
    let (mut queue, mut printed) = (vec!["poster"], vec![]);
    let mut task = tokio::spawn(async move {
        print_next(&mut queue, &mut printed).await;
        printed
    });
    assert!(timeout(seconds(1), &mut task).await.is_err());
    assert_eq!(task.await.unwrap(), ["poster"]);
}

/// Returns a channel on which a message arrives every second, for a minute.
fn busy_inbox() -> mpsc::UnboundedReceiver<()> {
    let (sender, inbox) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        for _ in 0..60 {
            sleep(seconds(1)).await;
            sender.send(()).ok();
        }
    });
    inbox
}

#[tokio::test(start_paused = true)]
async fn a_sleep_in_select_starts_again_with_every_message() {
    let (mut inbox, began) = (busy_inbox(), Instant::now());
    loop {
        tokio::select! {
            Some(()) = inbox.recv() => {}
            () = sleep(seconds(3)) => break,
        }
    }
    assert_eq!(began.elapsed().as_secs(), 63, "a minute late");

    let (mut inbox, began) = (busy_inbox(), Instant::now());
    let deadline = began + seconds(3);
    loop {
        tokio::select! {
            Some(()) = inbox.recv() => {}
            () = sleep_until(deadline) => break,
        }
    }
    assert_eq!(began.elapsed().as_secs(), 3);
}

/// Starts three calls that take 1, 2 and 3 seconds. The channel gets a message for each reply.
fn start_three_calls() -> (JoinSet<()>, mpsc::UnboundedReceiver<u64>) {
    let (mut calls, (sender, replies)) = (JoinSet::new(), mpsc::unbounded_channel());
    for delay in 1..=3 {
        let sender = sender.clone();
        calls.spawn(async move {
            sleep(seconds(delay)).await;
            sender.send(delay).ok();
        });
    }
    (calls, replies)
}

#[tokio::test(start_paused = true)]
async fn dropping_a_join_set_aborts_its_tasks() {
    let (mut calls, replies) = start_three_calls();
    calls.join_next().await;
    calls.join_next().await;
    drop(calls); // Returning from a function does the same.
    sleep(seconds(60)).await;
    assert_eq!(replies.len(), 2, "the third reply is never handled");

    let (mut calls, replies) = start_three_calls();
    calls.join_next().await;
    calls.join_next().await;
    calls.detach_all();
    drop(calls);
    sleep(seconds(60)).await;
    assert_eq!(replies.len(), 3);
}

/// Sends ten jobs to a printer that returns a receipt for each, and then reads the receipts.
async fn print_ten_jobs(capacity_for_receipts: usize) {
    let (to_printer, mut jobs) = mpsc::channel(1);
    let (to_shop, mut receipts) = mpsc::channel(capacity_for_receipts);
    tokio::spawn(async move {
        while let Some(job) = jobs.recv().await {
            to_shop.send(job).await.ok(); // Waits until the shop reads a receipt.
        }
    });
    for job in 0..10 {
        to_printer.send(job).await.ok(); // Waits until the printer reads a job.
    }
    for job in 0..10 {
        assert_eq!(receipts.recv().await, Some(job));
    }
}

#[tokio::test(start_paused = true)]
async fn a_cycle_of_bounded_channels_deadlocks() {
    assert!(timeout(seconds(3600), print_ten_jobs(4)).await.is_err(), "deadlock");
    assert!(timeout(seconds(3600), print_ten_jobs(10)).await.is_ok());
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "Cannot block the current thread from within a runtime")]
async fn blocking_lock_panics_in_a_task() {
    let last_number = tokio::sync::Mutex::new(0);
    *last_number.blocking_lock() += 1;
}
