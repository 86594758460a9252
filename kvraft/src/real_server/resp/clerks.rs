//! The clerks behind the door. Each has one command at a time, so there are as many as there ever were commands at a
//! time: the service remembers every one of them for ever.
//!
//! A client that has had no answer in time must be able to find out what became of its command. So that is settled
//! before anything else is begun: its clerk has nothing carried out, by its next call. Once that is in the log, the
//! command before stands there as well, or is outdated wherever it may be on its way.

use std::{
    collections::BTreeMap,
    iter,
    sync::{Arc, Mutex, PoisonError},
};

use raft::Term;
use tokio::{
    sync::{Semaphore, watch},
    time::{Instant, timeout_at},
};

use super::{Store, turns::Turns, work};
use crate::{
    kv::Command,
    real_server::{answer::Answer, limits::PIPELINED_REPLY_BYTES_MAX, steps::Steps},
};

/// Nobody knows whether a command was carried out. No client takes this code for a reason to repeat it by itself, as
/// many do for `TRYAGAIN`.
const UNCERTAIN: &str = "UNCERTAIN no majority has answered in time: this is done now or never, and the next answer here shows which";
/// It was not. Many clients repeat it for this code, and may.
pub(super) const NOT_DONE: &str = "CLUSTERDOWN no majority has answered in time: nothing was done";
/// So many clerks settle at a time: without a majority, they ask without end.
const SETTLING_MAX: usize = 16;

/// Clerks, and what they have to settle.
pub(super) struct Clerks<C> {
    /// These have nothing to do, and have never got an answer from another server.
    here: Mutex<Vec<C>>,
    elsewhere: Mutex<Vec<C>>,
    /// For each part of the keys: how many commands there may be carried out though their clients have been answered.
    unsettled: watch::Sender<BTreeMap<usize, usize>>,
    settling: Semaphore,
}

impl<C> Default for Clerks<C> {
    fn default() -> Self {
        Clerks {
            here: Mutex::default(),
            elsewhere: Mutex::default(),
            unsettled: watch::Sender::default(),
            settling: Semaphore::new(SETTLING_MAX),
        }
    }
}

impl<C: Send + 'static> Clerks<C> {
    fn free(&self, is_here: bool) -> std::sync::MutexGuard<'_, Vec<C>> {
        let free = if is_here { &self.here } else { &self.elsewhere };
        free.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a command is begun as soon as its future is polled.
    pub(super) fn are_settled(&self) -> bool {
        self.unsettled.borrow().is_empty()
    }

    /// Has a command carried out that is about one part of the keys, and gives the answer to each of its steps.
    /// `here`: one of its slots, the term in which this server leads those who keep it, and the turns of its client.
    ///
    /// # Errors
    /// What the client hears if nobody has answered until `end`.
    pub(super) async fn carry_out<S: Store<Clerk = C>>(
        self: &Arc<Self>,
        store: &S,
        (part, here): (usize, Option<(u16, Term, &Turns)>),
        command: Command,
        end: Instant,
    ) -> Result<Vec<Answer>, Answer> {
        if !self.are_settled() {
            let mut unsettled = self.unsettled.subscribe();
            let settled = unsettled.wait_for(|parts| !parts.contains_key(&part));
            if timeout_at(end, settled).await.is_err() {
                return Err(Answer::Error(NOT_DONE.into()));
            }
        }
        let free = self.free(here.is_some()).pop();
        let mut clerk = free.unwrap_or_else(|| store.clerk());
        let nothing = match &command {
            Command::Steps(steps) if !steps.is_read() => Some(Steps::nothing(&steps.place)),
            _ => None,
        };
        let turn = async {
            if let Some((.., turns)) = here {
                turns.come().await;
            }
        };
        let Ok(output) = timeout_at(end, S::submit_in_turn(&mut clerk, command, turn)).await else {
            let Some(nothing) = nothing else {
                self.free(false).push(clerk);
                return Err(Answer::Error(NOT_DONE.into()));
            };
            self.unsettled.send_modify(|parts| *parts.entry(part).or_default() += 1);
            tokio::spawn(self.clone().settle::<S>(part, clerk, nothing));
            return Err(Answer::Error(UNCERTAIN.into()));
        };
        if let Some(nothing) = nothing.filter(|_| output.len() > PIPELINED_REPLY_BYTES_MAX) {
            // Every server keeps the reply to a clerk's last write, so make that a short one.
            let clerks = self.clone();
            tokio::spawn(async move {
                S::submit(&mut clerk, Command::Steps(nothing)).await;
                clerks.free(false).push(clerk);
            });
        } else {
            self.free(here.is_some_and(|(slot, since, _)| store.keeps(slot) == Some(since)))
                .push(clerk);
        }
        let mut rest = output.as_str();
        Ok(work(output.len(), || iter::from_fn(|| Answer::read(&mut rest)).collect()))
    }

    async fn settle<S: Store<Clerk = C>>(
        self: Arc<Self>,
        part: usize,
        mut clerk: C,
        nothing: Steps,
    ) {
        let turn = self.settling.acquire().await;
        S::submit(&mut clerk, Command::Steps(nothing)).await;
        drop(turn);
        self.free(false).push(clerk);
        self.unsettled.send_modify(|parts| {
            let count = parts.get_mut(&part).expect("it was counted");
            *count -= 1;
            if *count == 0 {
                parts.remove(&part);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicI64, AtomicU64, Ordering},
        time::Duration,
    };

    use tokio::sync::Notify;

    use super::{super::Part, *};
    use crate::real_server::steps::Step;

    /// Its clerks answer with their own number. One that has to wait does so until the test lets it go on.
    #[derive(Default)]
    struct Numbers {
        clerks: AtomicI64,
        go_on: Arc<Notify>,
        /// What was carried out, by which clerk.
        done: Done,
        term: AtomicU64,
    }

    type Done = Arc<Mutex<Vec<(i64, Command)>>>;

    impl Store for Numbers {
        type Clerk = (i64, Arc<Notify>, Done);
        const ASKS_HERE_FIRST: bool = true;

        fn clerk(&self) -> Self::Clerk {
            (self.clerks.fetch_add(1, Ordering::Relaxed), self.go_on.clone(), self.done.clone())
        }

        async fn submit((number, go_on, done): &mut Self::Clerk, command: Command) -> String {
            if command.key() == "wait" {
                go_on.notified().await;
            }
            done.lock().expect("no panic").push((*number, command));
            let mut answer = String::new();
            Answer::Number(*number).write(&mut answer);
            answer
        }

        fn keeps(&self, _: u16) -> Option<Term> {
            Some(self.term.load(Ordering::Relaxed))
        }

        async fn parts(&self) -> Vec<Part> {
            Vec::new()
        }
    }

    fn write(key: &str) -> Command {
        Command::Steps(Steps { place: key.into(), steps: vec![Step::Take(key.into())] })
    }

    async fn carry_out(
        store: &Numbers,
        clerks: &Arc<Clerks<<Numbers as Store>::Clerk>>,
        way: (usize, Option<(u16, Term, &Turns)>),
        command: Command,
    ) -> Result<i64, String> {
        let end = Instant::now() + Duration::from_secs(1);
        match clerks.carry_out(store, way, command, end).await.map(|mut answers| answers.remove(0))
        {
            Ok(Answer::Number(number)) => Ok(number),
            Err(Answer::Error(refusal)) => Err(refusal),
            other => panic!("{other:?}"),
        }
    }

    /// Goal: a client that has heard that a command is uncertain can find out: it is carried out before the next
    /// answer, or never. Method: one that has no answer in time. Its own clerk has something else carried out, which
    /// makes it outdated; until then nothing is begun in that part, but in others.
    #[tokio::test(start_paused = true)]
    async fn an_uncertain_command_is_settled_before_the_next_one() {
        let (store, clerks) = (Numbers::default(), Arc::default());
        let ask = |part, key| carry_out(&store, &clerks, (part, None), write(key));
        assert_eq!(ask(0, "wait").await, Err(UNCERTAIN.into()));
        assert_eq!(ask(0, "k").await, Err(NOT_DONE.into()));
        assert_eq!(ask(1, "k").await, Ok(1));
        store.go_on.notify_one();
        assert_eq!(ask(0, "k").await, Ok(0), "its clerk is free again");
        let nothing = Command::Steps(Steps::nothing("wait"));
        assert_eq!(
            *store.done.lock().expect("no panic"),
            [(1, write("k")), (0, nothing), (0, write("k"))]
        );
    }

    /// Goal: what changes nothing is never uncertain.
    #[tokio::test(start_paused = true)]
    async fn a_read_without_an_answer_is_over() {
        let (store, clerks) = (Numbers::default(), Arc::default());
        let read =
            Command::Steps(Steps { place: "wait".into(), steps: vec![Step::Get("wait".into())] });
        assert_eq!(carry_out(&store, &clerks, (0, None), read).await, Err(NOT_DONE.into()));
        assert_eq!(carry_out(&store, &clerks, (0, None), write("k")).await, Ok(0));
    }

    /// Goal: commands for this server keep their order, so they have clerks that ask here first: none that may have
    /// found another leader.
    #[tokio::test(start_paused = true)]
    async fn a_clerk_that_may_have_asked_elsewhere_is_kept_apart() {
        let (store, clerks) = (Numbers::default(), Arc::default());
        let turns = Turns::default();
        let ask = |since: Option<Term>| {
            carry_out(&store, &clerks, (0, since.map(|since| (0, since, &turns))), write("k"))
        };
        // The term is over when the answer comes.
        store.term.store(2, Ordering::Relaxed);
        assert_eq!(ask(Some(1)).await, Ok(0));
        assert_eq!(ask(Some(2)).await, Ok(1), "clerk 0 may ask elsewhere");
        for _ in 0..2 {
            assert_eq!(ask(None).await, Ok(0), "each new one is remembered for ever");
        }
        assert_eq!(ask(Some(2)).await, Ok(1));
    }
}
