//! A pool of the service's clerks. A clerk runs one command at a time, so the pool grows to the
//! largest number of concurrent commands. Clerks are reused because the service keeps the session
//! of each one forever.
//!
//! A client whose write has timed out must be able to find out what happened to it. The pool
//! therefore *settles* that write before it starts another command on the same shard: the write's
//! clerk submits a no-op as its next call. Once the no-op is in the log, the write either precedes
//! it there, or is outdated and will be ignored whenever it arrives.

use std::{
    collections::BTreeMap,
    iter,
    sync::{Arc, Mutex, PoisonError},
};

use large_data::block_if_large;
use tokio::sync::{Semaphore, watch};

use crate::{
    Batch, Frame, Step, Store, deadline::Deadline, limits::PIPELINED_REPLY_BYTES_MAX,
    retry_order::RetryOrder,
};

/// The reply when it is unknown whether a write was executed. Unlike `TRYAGAIN`, this code does not
/// make any client retry automatically.
const OUTCOME_UNKNOWN_ERROR: &str = "UNCERTAIN no majority answered in time; the write may or \
     may not take effect, and the next successful read of its key from this server shows whether it \
     did";
/// The maximum number of timed-out writes whose no-ops are submitted concurrently. Without a
/// majority, each no-op is retried indefinitely.
const CONCURRENT_NO_OPS_MAX: usize = 16;

/// The idle clerks, and the number of timed-out writes that may still be executed.
pub(crate) struct ClerkPool<C> {
    idle: Mutex<Vec<C>>,
    /// For each shard, the number of timed-out writes that may still be executed.
    unsettled: watch::Sender<BTreeMap<usize, usize>>,
    settling: Semaphore,
}

impl<C> Default for ClerkPool<C> {
    fn default() -> Self {
        ClerkPool {
            idle: Mutex::default(),
            unsettled: watch::Sender::default(),
            settling: Semaphore::new(CONCURRENT_NO_OPS_MAX),
        }
    }
}

impl<C: Send + 'static> ClerkPool<C> {
    fn lock_idle_clerks(&self) -> std::sync::MutexGuard<'_, Vec<C>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns true if no timed-out write can still be executed. In that case a new command does
    /// not have to wait, and starts as soon as its future is first polled.
    pub(crate) fn has_no_uncertain_writes(&self) -> bool {
        self.unsettled.borrow().is_empty()
    }

    /// Waits until the client's earlier commands have completed, if there is a `retry_order`, and
    /// then until no timed-out write on `shard` can still be executed. An earlier command that has
    /// timed out counts as completed, but could otherwise take effect after this one.
    pub(crate) async fn wait_for_turn(&self, shard: usize, retry_order: Option<&RetryOrder>) {
        if let Some(retry_order) = retry_order {
            retry_order.wait_for_turn().await;
        }
        let mut unsettled = self.unsettled.subscribe();
        let settled = unsettled.wait_for(|shards| !shards.contains_key(&shard));
        settled.await.expect("the pool has the sender");
    }

    /// Executes a batch on one shard, and returns the result of each step. With the client's
    /// `retry_order`, the batch is first tried at this server, which leads that shard. Without it,
    /// the client must have no other command in flight for the batch's slots.
    ///
    /// # Errors
    /// Returns the error reply for the client if the store refuses the shard, or the service does
    /// not answer by `deadline`.
    pub(crate) async fn execute<S: Store<Clerk = C>>(
        self: &Arc<Self>,
        store: &S,
        (shard, retry_order): (usize, Option<&RetryOrder>),
        batch: Batch,
        deadline: Deadline<'_>,
    ) -> Result<Vec<Frame>, Frame> {
        if let Some(reason) =
            deadline.timeout(store.refusal(shard)).await.ok_or_else(Frame::not_executed)?
        {
            return Err(Frame::unavailable(&reason));
        }
        let turn = || self.wait_for_turn(shard, retry_order);
        let is_unsettled = self.unsettled.borrow().contains_key(&shard);
        if is_unsettled && deadline.timeout(turn()).await.is_none() {
            return Err(Frame::not_executed());
        }
        let reused = self.lock_idle_clerks().pop();
        let mut clerk = reused.unwrap_or_else(|| store.clerk());
        let is_read = batch.steps.iter().all(Step::is_read);
        let no_op = (!is_read).then(|| Batch::no_op(&batch.routing_key));
        let submitted = match retry_order {
            Some(retry_order) => {
                retry_order.count_local_attempt();
                deadline.timeout(S::submit_in_turn(&mut clerk, batch, turn())).await
            }
            None => deadline.timeout(S::submit(&mut clerk, batch)).await,
        };
        let Some(output) = submitted else {
            let Some(no_op) = no_op else {
                self.lock_idle_clerks().push(clerk);
                return Err(Frame::not_executed());
            };
            self.unsettled.send_modify(|shards| *shards.entry(shard).or_default() += 1);
            tokio::spawn(self.clone().resolve_uncertain_write::<S>(shard, clerk, no_op));
            return Err(Frame::Error(OUTCOME_UNKNOWN_ERROR.into()));
        };
        if let Some(no_op) = no_op.filter(|_| output.len() > PIPELINED_REPLY_BYTES_MAX) {
            // Every server keeps the reply to a clerk's last write, so follow a large reply with a
            // no-op, whose reply is short.
            let clerks = self.clone();
            tokio::spawn(async move {
                S::submit(&mut clerk, no_op).await;
                clerks.lock_idle_clerks().push(clerk);
            });
        } else {
            self.lock_idle_clerks().push(clerk);
        }
        let mut rest = output.as_str();
        Ok(block_if_large(output.len(), || iter::from_fn(|| Frame::read(&mut rest)).collect()))
    }

    /// Submits `no_op` through the clerk of a timed-out write, after which that write can no longer
    /// be executed. Then returns the clerk to the pool, and stops counting the write for `shard`.
    async fn resolve_uncertain_write<S: Store<Clerk = C>>(
        self: Arc<Self>,
        shard: usize,
        mut clerk: C,
        no_op: Batch,
    ) {
        let turn = self.settling.acquire().await;
        S::submit(&mut clerk, no_op).await;
        drop(turn);
        self.lock_idle_clerks().push(clerk);
        self.unsettled.send_modify(|shards| {
            let count = shards.get_mut(&shard).expect("the write was counted");
            *count -= 1;
            if *count == 0 {
                shards.remove(&shard);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicI64, Ordering},
        time::Duration,
    };

    use tokio::{sync::Notify, time::Instant};

    use super::*;
    use crate::{
        Group, Term,
        deadline::{Arrival, ConnectionClock},
    };

    /// A store whose clerks reply with their own number. A batch for the key `wait` blocks until
    /// the test releases it.
    #[derive(Default)]
    struct StoreWithNumberedClerks {
        clerks: AtomicI64,
        release: Arc<Notify>,
        /// The executed batches, each with the number of its clerk.
        executed: ExecutedBatches,
    }

    /// The batches that the test's store has executed, each with the number of the clerk that
    /// submitted it.
    type ExecutedBatches = Arc<Mutex<Vec<(i64, Batch)>>>;

    impl Store for StoreWithNumberedClerks {
        type Clerk = (i64, Arc<Notify>, ExecutedBatches);
        const TRIES_LOCAL_FIRST: bool = true;

        fn clerk(&self) -> Self::Clerk {
            (
                self.clerks.fetch_add(1, Ordering::Relaxed),
                self.release.clone(),
                self.executed.clone(),
            )
        }

        async fn submit((number, release, executed): &mut Self::Clerk, batch: Batch) -> String {
            if batch.routing_key == "wait" {
                release.notified().await;
            }
            executed.lock().expect("not poisoned").push((*number, batch));
            let mut answer = String::new();
            Frame::Integer(*number).write(&mut answer);
            answer
        }

        fn leader_term(&self, _: u16) -> Option<Term> {
            None
        }

        async fn groups(&self) -> Vec<Group> {
            Vec::new()
        }
    }

    fn batch_with_one_write(key: &str) -> Batch {
        Batch { routing_key: key.into(), steps: vec![Step::Take(key.into())] }
    }

    async fn execute(
        store: &StoreWithNumberedClerks,
        clerks: &Arc<ClerkPool<<StoreWithNumberedClerks as Store>::Clerk>>,
        route: (usize, Option<&RetryOrder>),
        batch: Batch,
    ) -> Result<i64, Frame> {
        let clock = &ConnectionClock::default();
        let deadline = Arrival { clock, time: Instant::now() }.deadline(Duration::from_secs(1));
        match clerks
            .execute(store, route, batch, deadline)
            .await
            .map(|mut answers| answers.remove(0))
        {
            Ok(Frame::Integer(number)) => Ok(number),
            Err(error_reply) => Err(error_reply),
            other => panic!("{other:?}"),
        }
    }

    /// After a write has timed out, its clerk submits a no-op, which makes the write outdated.
    /// Until then no command starts on that shard, while other shards continue.
    #[tokio::test(start_paused = true)]
    async fn a_timed_out_write_blocks_its_shard_until_a_no_op_is_executed() {
        let (store, clerks) = (StoreWithNumberedClerks::default(), Arc::default());
        let execute_write =
            |shard, key| execute(&store, &clerks, (shard, None), batch_with_one_write(key));
        assert_eq!(execute_write(0, "wait").await, Err(Frame::Error(OUTCOME_UNKNOWN_ERROR.into())));
        assert_eq!(execute_write(0, "k").await, Err(Frame::not_executed()));
        assert_eq!(execute_write(1, "k").await, Ok(1));
        store.release.notify_one();
        assert_eq!(execute_write(0, "k").await, Ok(0), "clerk 0 must be reused after its no-op");
        let no_op = Batch::no_op("wait");
        assert_eq!(
            *store.executed.lock().expect("not poisoned"),
            [(1, batch_with_one_write("k")), (0, no_op), (0, batch_with_one_write("k"))]
        );
    }

    /// A read changes nothing, so its outcome is never uncertain.
    #[tokio::test(start_paused = true)]
    async fn a_timed_out_read_does_not_block_later_commands() {
        let (store, clerks) = (StoreWithNumberedClerks::default(), Arc::default());
        let read = Batch { routing_key: "wait".into(), steps: vec![Step::Get("wait".into())] };
        assert_eq!(execute(&store, &clerks, (0, None), read).await, Err(Frame::not_executed()));
        assert_eq!(execute(&store, &clerks, (0, None), batch_with_one_write("k")).await, Ok(0));
    }
}
