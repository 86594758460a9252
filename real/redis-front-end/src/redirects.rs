//! Decides which commands of a pipeline are redirected with `MOVED`.
//!
//! Some cluster clients repeat a whole pipeline for one slot if any of its replies is `MOVED`. So
//! when the leader of a shard changes during a pipeline, the pipeline's writes to that shard are
//! still either all redirected or all executed. A server can always execute a command, by
//! forwarding it.

use std::collections::BTreeMap;

use tokio::time::Instant;

/// How the current pipeline of a client has been routed, for each shard.
#[derive(Default)]
pub(crate) struct Redirects(BTreeMap<usize, Routing>);

enum Routing {
    /// A write has been accepted for execution.
    Executed,
    /// A command has been redirected.
    Redirected {
        /// When this server has since been found to be the leader. Commands that arrive later are
        /// executed, because a busy client would otherwise be sent back to this server forever.
        leads_since: Option<Instant>,
    },
}

impl Redirects {
    /// Returns whether a command for `shard` must be redirected, and records the decision.
    pub(crate) fn decide(
        &mut self,
        shard: usize,
        is_leader: bool,
        is_write: bool,
        arrival: Instant,
    ) -> bool {
        let is_redirected = match self.0.get_mut(&shard) {
            Some(Routing::Executed) => false,
            Some(Routing::Redirected { leads_since }) if is_leader => {
                arrival <= *leads_since.get_or_insert_with(Instant::now)
            }
            _ => !is_leader,
        };
        if is_redirected && !is_leader {
            self.0.insert(shard, Routing::Redirected { leads_since: None });
        } else if !is_redirected && is_write {
            self.0.insert(shard, Routing::Executed);
        }
        is_redirected
    }

    /// Ends the pipeline, once all commands have been answered and no further one has begun to
    /// arrive.
    pub(crate) fn end_pipeline(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_new_leader_redirects_only_commands_that_had_already_arrived() {
        let (mut redirects, earlier) = (Redirects::default(), Instant::now());
        assert!(redirects.decide(0, false, true, earlier));
        assert!(!redirects.decide(1, true, true, earlier), "another shard is not affected");
        assert!(redirects.decide(0, true, true, earlier));
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert!(!redirects.decide(0, true, true, Instant::now()));
    }
}
