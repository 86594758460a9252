//! Checks that a send on the apply channel completes when its message is taken, and not before.
//! Most tests poll the futures by hand, so that they can assert that one is still pending.

use std::{
    future::Future,
    pin::{Pin, pin},
    sync::mpsc,
    task::{Context, Poll, Waker},
    thread,
    time::Duration,
};

use bytes::Bytes;
use raft_storage::apply::{ApplyMsg, ApplyReceiver, ApplySender, Closed, apply_channel};

fn command(index: u64) -> ApplyMsg {
    ApplyMsg::Command { index, command: Bytes::from(index.to_string()) }
}

/// Polls a future once, and returns `None` if it is pending.
fn poll_once<F: Future>(future: &mut Pin<&mut F>) -> Option<F::Output> {
    match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => Some(output),
        Poll::Pending => None,
    }
}

/// Returns the future's output if it completes on its first poll.
fn output_if_ready<F: Future>(future: F) -> Option<F::Output> {
    poll_once(&mut pin!(future))
}

/// A send completes when its message is taken, and not before.
#[test]
fn a_send_waits_until_its_message_is_taken() {
    let (sender, receiver) = apply_channel();
    let mut send = pin!(sender.send(command(1)));
    for _ in 0..3 {
        assert_eq!(poll_once(&mut send), None);
    }
    assert_eq!(receiver.try_take(), Some(command(1)));
    assert_eq!(poll_once(&mut send), Some(Ok(())));
}

/// A send that was never polled offers nothing: the message is not in the channel yet.
#[test]
fn nothing_is_offered_before_the_send_begins() {
    let (sender, receiver) = apply_channel();
    let send = sender.send(command(1));
    assert_eq!(receiver.try_take(), None);
    drop(send);
}

/// The receiver waits for a message; each is received once.
#[test]
fn a_message_is_received_once() {
    let (sender, receiver) = apply_channel();
    let mut recv = pin!(receiver.recv());
    assert_eq!(poll_once(&mut recv), None);
    let mut send = pin!(sender.send(command(1)));
    assert_eq!(poll_once(&mut send), None);
    assert_eq!(poll_once(&mut recv), Some(Some(command(1))));
    assert_eq!(poll_once(&mut send), Some(Ok(())));
    assert_eq!(output_if_ready(receiver.recv()), None);
}

/// `ready` reports a message without taking it, so the sender keeps waiting.
#[test]
fn ready_does_not_take_the_message() {
    let (sender, receiver) = apply_channel();
    assert_eq!(output_if_ready(receiver.ready()), None);
    let mut send = pin!(sender.send(command(1)));
    assert_eq!(poll_once(&mut send), None);
    for _ in 0..3 {
        assert_eq!(output_if_ready(receiver.ready()), Some(true));
        assert_eq!(poll_once(&mut send), None);
    }
    assert_eq!(receiver.try_take(), Some(command(1)));
    assert_eq!(output_if_ready(receiver.ready()), None);
}

/// `try_take` returns `None` immediately if there is no message.
#[test]
fn try_take_does_not_wait() {
    let (sender, receiver) = apply_channel();
    assert_eq!(receiver.try_take(), None);
    let mut send = pin!(sender.send(command(1)));
    assert_eq!(poll_once(&mut send), None);
    assert_eq!((receiver.try_take(), receiver.try_take()), (Some(command(1)), None));
}

/// Taking one message must not complete the next send.
#[test]
fn each_send_waits_for_its_own_message() {
    let (sender, receiver) = apply_channel();
    for index in 1..=3 {
        let mut send = pin!(sender.send(command(index)));
        assert_eq!(poll_once(&mut send), None);
        assert_eq!(receiver.try_take(), Some(command(index)));
        assert_eq!(poll_once(&mut send), Some(Ok(())));
    }
    let mut send = pin!(sender.send(command(4)));
    assert_eq!(poll_once(&mut send), None);
    assert_eq!(poll_once(&mut send), None, "command 4 was not taken");
}

/// Taking one message must not complete the next send, even if the first send was cancelled after
/// its message had been taken.
#[test]
fn a_cancelled_send_does_not_complete_the_next() {
    let (sender, receiver) = apply_channel();
    {
        let mut given_up = pin!(sender.send(command(1)));
        assert_eq!(poll_once(&mut given_up), None);
        assert_eq!(receiver.try_take(), Some(command(1)));
    }
    let mut send = pin!(sender.send(command(2)));
    assert_eq!(poll_once(&mut send), None, "command 2 was not taken");
    assert_eq!(receiver.try_take(), Some(command(2)));
    assert_eq!(poll_once(&mut send), Some(Ok(())));
}

/// `send_all` completes when its last message is taken.
#[test]
fn send_all_completes_when_its_last_message_is_taken() {
    let (sender, receiver) = apply_channel();
    let mut send = pin!(sender.send_all((1..=3).map(command)));
    for index in 1..=3 {
        assert_eq!(poll_once(&mut send), None);
        assert_eq!(output_if_ready(receiver.ready()), Some(true));
        assert_eq!(receiver.try_take(), Some(command(index)));
    }
    assert_eq!(output_if_ready(receiver.ready()), None);
    assert_eq!(poll_once(&mut send), Some(Ok(())));
}

/// An offer does not wait; the caller can wait for it later.
#[test]
fn the_channel_is_free_once_all_offered_messages_are_taken() {
    let (sender, receiver) = apply_channel();
    assert!(sender.is_free());
    assert_eq!(sender.offer((1..=2).map(command)), Ok(()));
    assert_eq!((sender.is_free(), output_if_ready(sender.taken())), (false, None));
    assert_eq!((receiver.try_take(), receiver.try_take()), (Some(command(1)), Some(command(2))));
    assert_eq!((sender.is_free(), output_if_ready(sender.taken())), (true, Some(Ok(()))));
    sender.close();
    assert_eq!(sender.offer([command(3)]), Err(Closed));
}

/// Sending an empty batch completes immediately.
#[test]
fn an_empty_batch_completes_immediately() {
    let (sender, receiver) = apply_channel();
    assert_eq!(output_if_ready(sender.send_all([])), Some(Ok(())));
    assert_eq!(receiver.try_take(), None);
}

/// Closing discards all messages that have not been taken.
#[test]
fn closing_discards_all_untaken_messages() {
    let (sender, receiver) = apply_channel();
    let mut send = pin!(sender.send_all((1..=3).map(command)));
    assert_eq!(poll_once(&mut send), None);
    assert_eq!(receiver.try_take(), Some(command(1)));
    sender.close();
    assert_eq!((receiver.try_take(), output_if_ready(receiver.recv())), (None, Some(None)));
    assert_eq!(poll_once(&mut send), Some(Err(Closed)));
}

/// Closing discards a pending message, and its send fails.
#[test]
fn closing_discards_the_pending_message() {
    let (sender, receiver) = apply_channel();
    let mut send = pin!(sender.send(command(1)));
    assert_eq!(poll_once(&mut send), None);
    sender.close();
    assert_eq!(receiver.try_take(), None);
    assert_eq!(output_if_ready(receiver.ready()), Some(false));
    assert_eq!(output_if_ready(receiver.recv()), Some(None));
    assert_eq!(poll_once(&mut send), Some(Err(Closed)));
}

/// A closed channel takes no more messages.
#[test]
fn a_closed_channel_refuses_messages() {
    let (sender, receiver) = apply_channel();
    sender.close();
    assert_eq!(output_if_ready(sender.send(command(1))), Some(Err(Closed)));
    assert_eq!(receiver.try_take(), None);
}

/// Closing wakes a receiver that waits, and every later receive ends at once.
#[test]
fn recv_returns_none_once_the_channel_is_closed() {
    let (sender, receiver) = apply_channel();
    {
        let mut recv = pin!(receiver.recv());
        assert_eq!(poll_once(&mut recv), None);
        sender.close();
        assert_eq!(poll_once(&mut recv), Some(None));
    }
    sender.close();
    assert_eq!(
        (output_if_ready(receiver.recv()), output_if_ready(receiver.ready())),
        (Some(None), Some(false))
    );
}

/// A sender that is dropped has closed the channel.
#[test]
fn dropping_the_sender_closes_the_channel() {
    let (sender, receiver) = apply_channel();
    drop(sender);
    assert_eq!(output_if_ready(receiver.recv()), Some(None));
}

/// Sends messages until the channel is closed, and returns how many were taken.
async fn send_each(sender: &ApplySender, messages: impl Iterator<Item = ApplyMsg>) -> usize {
    let mut sent = 0;
    for message in messages {
        if sender.send(message).await.is_err() {
            break;
        }
        sent += 1;
    }
    sent
}

/// Panics if the future hangs, which indicates a lost wake-up.
async fn with_timeout<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(20), future)
        .await
        .expect("the future hung, so a wake-up was probably lost")
}

/// A send succeeds if its message was taken before the channel was closed.
#[test]
fn a_send_succeeds_if_its_message_is_taken_before_the_channel_closes() {
    let (sender, receiver) = apply_channel();
    let mut sending = pin!(sender.send(command(1)));
    assert_eq!(poll_once(&mut sending), None);
    assert_eq!(receiver.try_take(), Some(command(1)));
    sender.close();
    assert_eq!(poll_once(&mut sending), Some(Ok(())));
}

/// Cancelling a send withdraws its message, so a killed server delivers nothing more.
#[test]
fn a_send_that_is_dropped_withdraws_its_message() {
    let (sender, receiver) = apply_channel();
    {
        let mut sending = pin!(sender.send(command(1)));
        assert_eq!(poll_once(&mut sending), None);
    }
    assert_eq!(receiver.try_take(), None);
    let mut sending = pin!(sender.send(command(2)));
    assert_eq!(poll_once(&mut sending), None);
    assert_eq!(receiver.try_take(), Some(command(2)));
}

/// Across two threads, no message is lost, duplicated or reordered, and no wake-up is lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_arrive_in_order_across_threads() {
    let (sender, receiver) = apply_channel();
    let sending = tokio::spawn(async move { send_each(&sender, (1..=5000).map(command)).await });
    with_timeout(async {
        for index in 1..=5000 {
            let message = if index % 2 == 0 {
                receiver.recv().await
            } else {
                assert!(receiver.ready().await);
                receiver.try_take()
            };
            assert_eq!(message, Some(command(index)));
        }
        assert_eq!(sending.await.unwrap(), 5000);
        assert_eq!(receiver.recv().await, None);
    })
    .await;
}

/// Closing wakes a waiting sender. The message of every successful send was taken, and the message
/// of the final, failed send may have been taken too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closing_the_channel_wakes_a_waiting_sender() {
    for taken in 0..50 {
        let (sender, receiver) = apply_channel();
        let sender = std::sync::Arc::new(sender);
        let sending = tokio::spawn({
            let sender = sender.clone();
            async move { send_each(&sender, (1..).map(command)).await }
        });
        for index in 1..=taken {
            assert_eq!(with_timeout(receiver.recv()).await, Some(command(index)));
        }
        sender.close();
        assert_eq!(with_timeout(receiver.recv()).await, None);
        let sent = with_timeout(sending).await.unwrap() as u64;
        assert!(sent == taken || sent + 1 == taken, "{sent} of {taken}");
    }
}

/// A proxy for a receiver in another process can see the offered messages, and count the sender's
/// changes. Taking a message does not count as a change.
#[test]
fn a_proxy_can_observe_each_change_to_the_offered_messages() {
    let (sender, receiver) = apply_channel();
    let seen = || (receiver.turns(), receiver.offered());
    assert_eq!(seen(), (0, Some(vec![])));
    sender.offer((1..=2).map(command)).expect("the channel is open");
    assert_eq!(seen(), (1, Some(vec![command(1), command(2)])));
    assert_eq!(receiver.try_take(), Some(command(1)));
    assert_eq!(seen(), (1, Some(vec![command(2)])));
    sender.withdraw();
    sender.withdraw();
    assert_eq!(seen(), (2, Some(vec![])));
    sender.close();
    assert_eq!(seen(), (3, None));
}

/// Each send completes when its own message is taken, whatever has been queued after it.
#[test]
fn concurrent_senders_are_served_in_order() {
    let (sender, receiver) = apply_channel();
    let mut sends = [1, 2, 3].map(|index| Box::pin(sender.send(command(index))));
    for (first_waiting, index) in (0..3).zip(1..) {
        for send in &mut sends[first_waiting..] {
            assert_eq!(poll_once(&mut send.as_mut()), None);
        }
        assert_eq!(receiver.try_take(), Some(command(index)));
        assert_eq!(poll_once(&mut sends[first_waiting].as_mut()), Some(Ok(())));
    }
}

#[test]
fn cancelling_a_send_leaves_the_messages_of_other_senders() {
    let (sender, receiver) = apply_channel();
    let mut sends = Vec::from([1, 2, 3].map(|index| Box::pin(sender.send(command(index)))));
    sends.iter_mut().for_each(|send| assert_eq!(poll_once(&mut send.as_mut()), None));
    drop(sends.remove(1));
    assert_eq!(receiver.offered(), Some(vec![command(1), command(3)]));
    assert_eq!(receiver.try_take(), Some(command(1)));
    sender.close();
    let results: Vec<_> = sends.into_iter().map(output_if_ready).collect();
    assert_eq!(results, [Some(Ok(())), Some(Err(Closed))]);
}

/// No wake-up is lost, and the channel stays open until its last sender is dropped.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_senders_and_receivers_share_a_channel() {
    let (sender, receiver) = apply_channel();
    for sender in vec![sender; 4] {
        tokio::spawn(async move { send_each(&sender, (1..=500).map(command)).await });
    }
    let [one, other] = [receiver.clone(), receiver].map(|receiver| {
        tokio::spawn(async move {
            let mut count = 0;
            while receiver.recv().await.is_some() {
                count += 1;
            }
            count
        })
    });
    assert_eq!(with_timeout(one).await.unwrap() + with_timeout(other).await.unwrap(), 2000);
}

#[test]
fn a_send_waits_only_if_the_buffer_is_full() {
    let (sender, receiver) = ApplySender::buffered_channel(2);
    assert_eq!(output_if_ready(sender.send_all([1, 2].map(command))), Some(Ok(())));
    let mut third = pin!(sender.send(command(3)));
    assert_eq!(poll_once(&mut third), None);
    assert_eq!(receiver.try_take(), Some(command(1)));
    assert_eq!(poll_once(&mut third), Some(Ok(())));
    sender.close();
    for expected in [Some(command(2)), Some(command(3)), None] {
        assert_eq!(output_if_ready(receiver.recv()), Some(expected));
    }
}

#[test]
fn the_receiver_gets_the_term_if_the_sender_gives_it() {
    let (sender, receiver) = ApplySender::buffered_channel(3);
    assert_eq!(output_if_ready(sender.send_with_term(command(1), 7)), Some(Ok(())));
    assert_eq!(sender.offer_with_terms([command(2)], |index| Some(index + 6)), Ok(()));
    assert_eq!(output_if_ready(sender.send(command(3))), Some(Ok(())));
    for (index, term) in [(1, Some(7)), (2, Some(8)), (3, None)] {
        assert_eq!(output_if_ready(receiver.recv_with_term()), Some(Some((command(index), term))));
    }
}

/// Other tests of this process create channels too, so only this thread's are observed.
#[test]
fn a_message_is_reported_once_if_no_receiver_is_left_and_its_send_still_waits() {
    let (thread, (reporter, reports)) = (thread::current().id(), mpsc::channel());
    ApplyReceiver::observe_unread_channels(move || {
        let reporter = (thread::current().id() == thread).then(|| reporter.clone())?;
        Some(Box::new(move |index, last_use| reporter.send((index, last_use.line())).unwrap()))
    });

    let ((sender, receiver), created_at) = (apply_channel(), line!());
    drop(receiver);
    assert_eq!(output_if_ready(sender.send(command(1))), None);
    assert_eq!(output_if_ready(sender.send(command(2))), None);
    assert_eq!(Vec::from_iter(reports.try_iter()), [(1, created_at)]);

    let (sender, receiver) = apply_channel();
    sender.offer([command(1), command(2)]).unwrap();
    let clone = receiver.clone();
    drop(receiver);
    let (_, read_at) = (output_if_ready(clone.recv()), line!());
    assert_eq!(reports.try_recv().ok(), None);
    drop(clone);
    assert_eq!(reports.try_recv(), Ok((2, read_at)));

    let (sender, receiver) = ApplySender::buffered_channel(1);
    sender.offer([command(1)]).unwrap();
    sender.close();
    drop(receiver);
    assert_eq!(reports.try_recv().ok(), None);
}
