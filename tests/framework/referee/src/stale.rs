//! Requests from a leader of an older term, which a server must ignore.
//!
//! The referee assumes that such a request has no effect. If the server's log later contradicts
//! what the referee believes, that assumption may be what is wrong, so the finding mentions the
//! request.

use std::time::Duration;

use crate::{Rule, Violation, group::Group};

/// An outdated request that must not change the server's log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StaleRequest {
    /// The rule that requires the server to ignore the request.
    pub(crate) rule: Rule,
    pub(crate) leader: usize,
    pub(crate) term: u64,
    /// The last log index that the request's entries or snapshot cover.
    pub(crate) last: i64,
    pub(crate) at: Duration,
}

impl StaleRequest {
    /// Describes the request, for example "a snapshot up to index 39 that server 1 sent in term
    /// 12".
    pub(crate) fn describe(&self, group: &Group) -> String {
        let what = if self.rule == Rule::OldSnapshot { "a snapshot" } else { "entries" };
        format!(
            "{what} up to index {} that server {} sent in term {}",
            self.last,
            group.name(self.leader),
            self.term
        )
    }
}

/// Adds the server's last stale request, if any, to a finding about its log.
pub(crate) fn mention_stale_request(group: &Group, server: usize, broken: Violation) -> Violation {
    let Some(request) = group.servers[server].stale else { return broken };
    let why = format!(
        "{}; at {:.3} s this server had received {}, and was required to ignore that request \
         because the request's term was outdated",
        broken.why,
        request.at.as_secs_f64(),
        request.describe(group)
    );
    Violation { why, ..broken }.with_alternative_rule(Some(request.rule))
}
