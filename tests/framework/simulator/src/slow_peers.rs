//! Makes a solution's timeouts fire, and uses up its retries, by running a short script with each
//! of its messages slow.
//!
//! Random delays rarely find a bug in the arm of a `timeout`. The next attempt usually meets another
//! fault, whose correct handling hides the bug. So the slowness is the only fault here.
//!
//! Every solution has its own RPCs, so a message is chosen by its link and its position. The script
//! first runs without any fault, which shows how many positions there are. It may demand nothing
//! while a message is held, because a solution without timeouts is correct.

use std::{fmt::Display, panic::Location, pin::pin, sync::Arc, time::Duration};

use futures::future::{BoxFuture, join_all};
use labrpc::{Message, Network};
use rand::seq::SliceRandom;
use run_protocol::{Clock, Symptom};
use tokio::time::{Instant, sleep_until, timeout};

use crate::{Lock, RuleGuard, Sim};

/// How long a message is held.
const HOLD_TIME: Duration = Duration::from_secs(10);
/// The time after a hold within which its messages arrive and take effect.
const SETTLING_TIME: Duration = Duration::from_secs(1);
/// How long a call may take. After the hold, this leaves room for a backoff that has kept growing.
const CALL_TIME_MAX: Duration = Duration::from_secs(40);
/// No round begins after this time, because it might not end within the run's time limit.
const LATEST_ROUND_START: Duration = Duration::from_secs(70);
/// The rounds that take long are divided among this many consecutive seeds.
const VARIANTS: usize = 4;
/// A script that polls can send any number of messages. Only this many are tried.
const POSITIONS_MAX: usize = 48;

/// What is slow once a script reaches the chosen message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Slow {
    /// That message alone.
    Message,
    /// All messages to and from its server's group, on the watched links.
    Group,
    /// The same messages, but they are lost, so that calls keep failing as if the group had
    /// crashed. Only this uses up the retries of a caller without timeouts.
    Outage,
    /// The replies within its server's group, so the group commits nothing. Only requests count as
    /// positions.
    Commits,
}

/// Runs scripts in which one message or one group is slow.
pub struct SlowPeers {
    sim: Sim,
    rounds: Arc<Lock<Vec<SlowRound>>>,
}

/// A test's steps, which begin with [`SlowRound::watch`].
type Script<'a> = dyn Fn(SlowRound) -> BoxFuture<'a, ()> + Sync + 'a;

impl SlowPeers {
    /// Takes over the delays and the chosen losses of `net`. Skips the test on the real clock.
    pub fn new(sim: &Sim, net: &Network) -> Self {
        if sim.clock() == Clock::Real {
            sim.skip("this test holds messages for ten seconds, so it needs the virtual clock");
        }
        let rounds = Arc::<Lock<Vec<SlowRound>>>::default();
        let watching = Arc::downgrade(&rounds);
        // Each round counts the messages, so only one of the two callbacks may ask it.
        let longest_delay = move |message: Message<'_>, is_outage: bool| {
            let delay = |round: &SlowRound| {
                let mut state = round.state.lock();
                ((state.slow == Slow::Outage) == is_outage).then(|| state.delay_of(message))?
            };
            watching.upgrade()?.lock().iter().filter_map(delay).max()
        };
        let outage = longest_delay.clone();
        net.lose_if(move |message| outage(message, true).is_some());
        net.delay_by(move |message| longest_delay(message, false));
        SlowPeers { sim: sim.clone(), rounds }
    }

    /// Runs `script` once for each of its messages, and holds that message. In further rounds, the
    /// message's group falls silent instead, or has an outage; four consecutive seeds try every
    /// message for that. All rounds run at once, so each needs its own client and its own data.
    pub async fn run_at_once(&self, script: &Script<'_>) {
        let count = self.count_positions(Slow::Message, script).await;
        let messages = (0..count).map(|position| (Slow::Message, position));
        let share = self.share_of_seed(count).into_iter();
        let groups = share.flat_map(|position| [(Slow::Group, position), (Slow::Outage, position)]);
        let run = |(slow, position)| self.run_round(slow, Some(position), script);
        join_all(messages.chain(groups).map(run)).await;
    }

    /// Runs `script` for one position after the other. Four consecutive seeds try all positions,
    /// unless there are more than about two dozen.
    pub async fn run_in_turn(&self, slow: Slow, script: &Script<'_>) {
        self.run_sample(slow, usize::MAX, script).await;
    }

    /// Like [`SlowPeers::run_in_turn`], for a random sample of at most `rounds` positions.
    pub async fn run_sample(&self, slow: Slow, rounds: usize, script: &Script<'_>) {
        let count = self.count_positions(slow, script).await;
        for position in self.share_of_seed(count).into_iter().take(rounds) {
            if self.sim.now() < LATEST_ROUND_START {
                self.run_round(slow, Some(position), script).await;
            }
        }
    }

    /// Runs `script` once, and lets the slowness begin with its first message.
    pub async fn run_at_first_message(&self, slow: Slow, script: &Script<'_>) {
        self.run_round(slow, Some(0), script).await;
    }

    async fn count_positions(&self, slow: Slow, script: &Script<'_>) -> usize {
        let count = self.run_round(slow, None, script).await;
        if count == 0 {
            self.sim.skip("the test saw no message that it could hold");
        }
        count.min(POSITIONS_MAX)
    }

    /// Returns the positions that this run tries, in random order. There is at least one.
    fn share_of_seed(&self, count: usize) -> Vec<usize> {
        let first = self.sim.variant(VARIANTS.min(count));
        let mut positions: Vec<_> = (first..count).step_by(VARIANTS).collect();
        positions.shuffle(&mut self.sim.rng("slow peers"));
        positions
    }

    /// Runs the script once, and returns how many of its messages could have been chosen.
    async fn run_round(&self, slow: Slow, position: Option<usize>, script: &Script<'_>) -> usize {
        let state = RoundState { slow, position, links: None, count: 0, hold: None };
        let number = self.rounds.lock().len();
        let round = SlowRound { sim: self.sim.clone(), number, state: Arc::new(Lock::new(state)) };
        self.rounds.lock().push(round.clone());
        script(round.clone()).await;
        round.settle().await;
        round.state.lock().count
    }
}

/// One run of a script.
#[derive(Clone)]
pub struct SlowRound {
    sim: Sim,
    number: usize,
    state: Arc<Lock<RoundState>>,
}

/// Decides from the names of a caller and a server whether their link is watched.
type Links = Box<dyn Fn(&str, &str) -> bool + Send>;

struct RoundState {
    slow: Slow,
    /// `None` in the round without a fault.
    position: Option<usize>,
    links: Option<Links>,
    /// The number of watched messages so far. With [`Slow::Commits`], only requests count.
    count: usize,
    hold: Option<Hold>,
}

/// A slowness that has begun.
struct Hold {
    start: Instant,
    group: String,
    story: String,
}

/// Returns the part of a name that all servers of a group share, such as `server-1-`.
pub(crate) fn group_of(name: &str) -> &str {
    name.trim_end_matches(|character: char| character.is_ascii_digit())
}

impl RoundState {
    /// Counts a message, and returns how long this round holds it.
    fn delay_of(&mut self, Message { from, to, is_reply, .. }: Message<'_>) -> Option<Duration> {
        let (caller, server) = if is_reply { (to, from) } else { (from, to) };
        let is_watched = self.links.as_ref()?(caller, server);
        let is_position = is_watched && !(is_reply && self.slow == Slow::Commits);
        let is_chosen = is_position && self.position == Some(self.count);
        self.count += usize::from(is_position);
        if is_chosen {
            let (group, story) = (group_of(server).to_owned(), self.describe(from, to, is_reply));
            self.hold = Some(Hold { start: Instant::now(), group, story });
        }
        let Hold { start, group, .. } = self.hold.as_ref()?;
        let in_group = [caller, server].map(|name| group_of(name) == group);
        let is_held = match self.slow {
            Slow::Message => is_chosen,
            Slow::Group | Slow::Outage => is_watched && in_group.contains(&true),
            Slow::Commits => is_reply && in_group == [true; 2],
        };
        // The messages arrive over half a second, because a burst would be a fault of its own.
        let elapsed = start.elapsed();
        (is_held && elapsed < HOLD_TIME).then(|| HOLD_TIME - elapsed + elapsed / 20)
    }

    fn describe(&self, from: &str, to: &str, is_reply: bool) -> String {
        let [from, to] = [from, to].map(|name| match group_of(name) {
            "" => format!("server {name}"),
            _ => name.to_owned(),
        });
        let message = format!("{} from {from} to {to}", if is_reply { "reply" } else { "request" });
        let fault = match self.slow {
            Slow::Message => format!("One {message} took {HOLD_TIME:?}"),
            Slow::Group => format!(
                "A {message} was held for {HOLD_TIME:?}, and further attempts were held until then"
            ),
            Slow::Outage => {
                format!("A {message} was lost, and so were further attempts for {HOLD_TIME:?}")
            }
            Slow::Commits => format!(
                "After a {message}, the servers' replies to each other were held for {HOLD_TIME:?}"
            ),
        };
        format!("{fault}. There was no other fault.")
    }
}

impl SlowRound {
    /// Returns a number that no other round of the test has.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Begins to count the messages on the links for which `links(caller, server)` is true.
    pub fn watch(&self, links: impl Fn(&str, &str) -> bool + Send + 'static) {
        self.state.lock().links = Some(Box::new(links));
    }

    /// Begins to count the requests of the client with this name, and their replies.
    pub fn watch_client(&self, name: &str) {
        let name = name.to_owned();
        self.watch(move |caller, _| caller == name);
    }

    /// Waits until the held messages have arrived and taken effect. No further message is held.
    pub async fn settle(&self) {
        let start = self.state.lock().hold.as_ref().map(|hold| hold.start);
        if let Some(start) = start {
            sleep_until(start + HOLD_TIME + SETTLING_TIME).await;
        }
        self.state.lock().links = None;
    }

    /// Says in whole sentences what has been slow so far.
    pub fn story(&self) -> String {
        let state = self.state.lock();
        state.hold.as_ref().map_or("Nothing had been held yet.", |hold| &hold.story).to_owned()
    }

    /// Judges the test's rule while the result lives, provided that something has been slow.
    #[must_use]
    pub fn judge_rule(&self) -> Option<RuleGuard> {
        let has_begun = self.state.lock().hold.is_some();
        has_begun.then(|| self.sim.judge_rule())
    }

    /// Fails unless a result is right, which decides the test's rule. `outcome` ends the story.
    #[track_caller]
    pub fn check(&self, holds: bool, outcome: impl Display) {
        let _judging = self.judge_rule();
        if !holds {
            self.sim.fail_with_symptom(Symptom::WrongResult, format!("{} {outcome}", self.story()));
        }
    }

    /// Awaits `call`, and fails if it is still stuck long after the slowness. `subject` names the
    /// call, as in `The Put`.
    #[track_caller]
    pub fn complete<T>(
        &self,
        subject: &str,
        call: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let at = Location::caller();
        async move {
            // The call stays alive during the failure, so that the report can show where it waits.
            let mut call = pin!(call);
            let result = timeout(CALL_TIME_MAX, &mut call).await;
            result.unwrap_or_else(|_| self.fail_as_stuck(subject, at))
        }
    }

    fn fail_as_stuck(&self, subject: &str, at: &Location<'_>) -> ! {
        let story = self.story();
        let message = format!("{story} {subject} did not return within {CALL_TIME_MAX:?}.");
        self.sim.fail_with_symptom_at(Symptom::Waiting, message, at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns which messages of a short conversation are held. Only `client 0` is watched.
    fn held(slow: Slow, position: usize) -> Vec<usize> {
        let links: Option<Links> = Some(Box::new(|caller, _| caller == "client 0"));
        let mut round = RoundState { slow, position: Some(position), links, count: 0, hold: None };
        let messages = [
            ("client 0", "a-0", false),
            ("a-0", "a-1", false),
            ("a-1", "a-0", true),
            ("a-0", "client 0", true),
            ("client 1", "a-0", false),
            ("client 0", "b-0", false),
            ("b-1", "b-0", true),
            ("client 0", "a-1", false),
        ];
        let is_held = |&at: &usize| {
            let (from, to, is_reply) = messages[at];
            round.delay_of(Message { from, to, is_reply, bytes: &[] }).is_some()
        };
        (0..messages.len()).filter(is_held).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_chosen_messages_are_held() {
        assert_eq!([0, 1, 2].map(|position| held(Slow::Message, position)), [[0], [3], [5]]);
        assert_eq!(held(Slow::Group, 1), [3, 7]);
        assert_eq!([0, 1].map(|position| held(Slow::Commits, position)), [[2], [6]]);
    }
}
