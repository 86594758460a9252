//! Lets a directed test choose a group's leader, and lead a client straight to it.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, trace_link_change};

/// The interval at which these functions look at the servers.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A time in which a connected follower catches up.
const CATCH_UP_TIME: Duration = Duration::from_millis(300);
/// A time in which even slow election timers expire twice.
const ELECTION_TIME: Duration = Duration::from_secs(5);
/// How often a server gets the chance to be elected.
const PROMOTION_ATTEMPTS_MAX: usize = 4;

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Keeps these endpoints connected to the leader, and never returns. A clerk then meets no
    /// follower, whose refusal could hide how the clerk has handled an earlier attempt.
    pub async fn route_to_leader(&self, ends: &[String]) {
        loop {
            if let Some(leader) = self.leader() {
                ends.iter().for_each(|end| self.net.connect(end, self.name(leader)));
            }
            sleep(2 * POLL_INTERVAL).await;
        }
    }

    /// Waits until all servers are in the term of a leader, and have had time to catch up. Returns
    /// that leader, or `None` if there is none within a few seconds.
    pub async fn settled_leader(&self) -> Option<usize> {
        self.wait_for_common_leader(|_| true).await?;
        sleep(CATCH_UP_TIME).await;
        self.wait_for_common_leader(|_| true).await
    }

    /// Cuts off a follower that has caught up, and returns it.
    pub async fn cut_off_follower(&self) -> usize {
        let follower = self.settled_leader().await.map_or(0, |leader| (leader + 1) % self.len());
        self.disconnect(follower);
        follower
    }

    /// Like [`Cluster::cut_off_follower`], but clerks and other groups cannot reach the follower
    /// either, until [`Cluster::catch_up_and_promote`]. A follower of a sharded service may refuse a
    /// request from its outdated state, and no lab requires the caller to ask another server then.
    pub async fn isolate_follower(&self) -> usize {
        let follower = self.cut_off_follower().await;
        let resume = self.net.suspend_server(self.name(follower));
        trace_link_change(format_args!("no client or group reaches {}", self.name(follower)));
        if let Some(server) = &mut self.slots.lock().list[follower].living {
            server.resume = Some(Box::new(resume));
        }
        follower
    }

    /// Connects all servers, lets server `i` catch up, and makes it the leader, so that clients see
    /// its state. Skips the test if it is not elected.
    pub async fn catch_up_and_promote(&self, i: usize) {
        let resume = self.slots.lock().list[i].living.as_mut().and_then(|it| it.resume.take());
        if let Some(resume) = resume {
            resume();
            trace_link_change(format_args!("clients and groups reach {} again", self.name(i)));
        }
        for attempt in 0..=PROMOTION_ATTEMPTS_MAX {
            self.connect_all();
            if self.settled_leader().await == Some(i) {
                return;
            }
            if attempt < PROMOTION_ATTEMPTS_MAX {
                self.force_election_of(i).await;
            }
        }
        self.sim.skip("the server that had lagged was not elected");
    }

    /// Cuts links so that server `i` is the only candidate that reaches its peers.
    async fn force_election_of(&self, i: usize) {
        let others = || (0..self.len()).filter(move |&other| other != i);
        self.sim.narrate(format!("the test cuts links so that {} is elected", self.name(i)));
        // The other followers still hear from the leader, so even faster timers start no election.
        others().for_each(|from| self.set_link_enabled(from, i, false));
        let elected = || self.wait_for_common_leader(|leader| leader == i);
        if timeout(ELECTION_TIME / 2, elected()).await.is_err() {
            // With pre-vote, a follower supports no candidate while it hears from a leader.
            others()
                .for_each(|from| others().for_each(|to| self.set_link_enabled(from, to, false)));
            elected().await;
        }
    }

    async fn wait_for_common_leader(&self, is_wanted: impl Fn(usize) -> bool) -> Option<usize> {
        let deadline = Instant::now() + ELECTION_TIME;
        while Instant::now() < deadline {
            let is_common = |leader| {
                (0..self.len()).all(|i| self.current_term_of(i) == self.current_term_of(leader))
            };
            if let Some(leader) = self.leader().filter(|&it| is_wanted(it) && is_common(it)) {
                return Some(leader);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }
}
