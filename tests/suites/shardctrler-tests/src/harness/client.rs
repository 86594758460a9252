//! The tests' wrapper for a clerk. A refusal fails the test, and a call that hangs is named in the
//! report.

use std::{collections::BTreeMap, panic::Location};

use run_protocol::FailureKind;
use simulator::StepGuard;

use super::{
    common::{Config as ShardConfig, ConfigNum, Gid, NEWEST},
    config::Config,
    solution::{Answer, Clerk, adapter},
};

/// A clerk, together with the test harness that created it.
pub struct Client {
    config: Config,
    clerk: Box<dyn Clerk>,
    number: u64,
}

/// Groups and their servers, in the form that Join takes.
pub type Groups = BTreeMap<Gid, Vec<String>>;

impl Config {
    /// Creates a clerk that can reach only the servers in `to`. It knows all servers, in its own
    /// random order.
    pub fn make_client(&self, to: &[usize]) -> Client {
        let (number, ends) = self.allocate_clerk_endpoints(to);
        Client { config: self.clone(), clerk: adapter().new_clerk(&ends), number }
    }
}

impl Client {
    /// Returns the number that identifies this clerk's network endpoints, for
    /// `connect_client` and `disconnect_client` of the harness.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Queries the newest configuration, like the course's `Query(-1)`.
    #[track_caller]
    pub fn query_newest_config(&mut self) -> impl Future<Output = ShardConfig> + Send {
        self.query(NEWEST)
    }

    /// Returns configuration `num`, or the newest one if `num` is too large.
    #[track_caller]
    pub fn query(&mut self, num: ConfigNum) -> impl Future<Output = ShardConfig> + Send {
        let at = Location::caller();
        let step = self.begin_call_step(format!("Query({num})"), at);
        async move {
            let config = self.clerk.query(num).await;
            drop(step);
            config
        }
    }

    /// Adds groups. Unlike the course's Join, it returns the resulting configuration.
    #[track_caller]
    pub fn join(&mut self, groups: Groups) -> impl Future<Output = ShardConfig> + Send {
        let at = Location::caller();
        let step = self.begin_call_step(format!("Join({:?})", groups.keys()), at);
        async move {
            let answer = self.clerk.join(groups).await;
            drop(step);
            self.expect_change_accepted("Join", answer, at).await
        }
    }

    /// Removes groups. Returns the resulting configuration.
    #[track_caller]
    pub fn leave(&mut self, gids: &[Gid]) -> impl Future<Output = ShardConfig> + Send {
        let (at, gids) = (Location::caller(), gids.to_vec());
        let step = self.begin_call_step(format!("Leave({gids:?})"), at);
        async move {
            let answer = self.clerk.leave(&gids).await;
            drop(step);
            self.expect_change_accepted("Leave", answer, at).await
        }
    }

    /// Assigns one shard to one group. Returns the resulting configuration.
    #[track_caller]
    pub fn move_shard(
        &mut self,
        shard: usize,
        gid: Gid,
    ) -> impl Future<Output = ShardConfig> + Send {
        let at = Location::caller();
        let step = self.begin_call_step(format!("Move({shard}, {gid})"), at);
        async move {
            let answer = self.clerk.move_shard(shard, gid).await;
            drop(step);
            self.expect_change_accepted("Move", answer, at).await
        }
    }

    /// Returns the underlying clerk, for calls that are expected to be refused.
    pub fn inner_clerk(&mut self) -> &mut dyn Clerk {
        &mut *self.clerk
    }

    /// Counts a call, and records it as the test's current step, so that the report of a hang names
    /// it.
    fn begin_call_step(&self, what: String, at: &Location<'_>) -> StepGuard {
        self.config.count_operation();
        self.config.sim().begin_step_at(what, at)
    }

    /// Returns the configuration that a change has created, and fails the test if the change was
    /// refused. The tests' requests are valid, so a controller that refuses one has lost track of
    /// its groups. If the reply does not contain the resulting configuration, this queries the
    /// newest one.
    async fn expect_change_accepted(
        &mut self,
        what: &str,
        answer: Answer,
        at: &'static Location<'static>,
    ) -> ShardConfig {
        match answer {
            Ok(Some(made)) => made,
            Ok(None) => self.clerk.query(NEWEST).await,
            Err(refusal) => self.config.sim().fail_at(
                FailureKind::Check,
                format!("{what} was refused: {refusal}"),
                at,
            ),
        }
    }
}

/// Returns one group with these server names.
pub fn group(gid: Gid, servers: &[&str]) -> Groups {
    Groups::from([(gid, servers.iter().map(|&server| server.to_owned()).collect())])
}

/// Returns one group whose server names are its gid followed by each of `endings`.
pub fn group_with_gid_prefixed_servers(gid: Gid, endings: &[&str]) -> Groups {
    Groups::from([(gid, endings.iter().map(|ending| format!("{gid}{ending}")).collect())])
}
