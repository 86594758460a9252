//! Whether the referee understands a solution at all. If it does not, silence proves nothing, and neither does what it has half understood.

use std::collections::BTreeSet;

use labgob::fields::Contents;

use crate::messages::{self, Request};

/// How a report says that a solution is not understood.
pub const NOT_CHECKED: &str = "the rules of Figure 2 were not checked";

/// Which requests a group has sent.
#[derive(Default)]
pub(crate) struct Understood {
    has_votes: bool,
    has_appends: bool,
    /// The methods of requests that the paper does not know.
    unknown: BTreeSet<&'static str>,
}

impl Understood {
    /// Notes a request, and what it was read as.
    pub(crate) fn note(&mut self, read: Option<&Request>, contents: &dyn Contents) {
        match read {
            Some(Request::Vote { .. }) => self.has_votes = true,
            Some(Request::Append { .. }) => self.has_appends = true,
            Some(Request::Install { .. } | Request::Question) => {}
            None => _ = self.unknown.insert(messages::method(contents)),
        }
    }

    /// Whether an unknown request may be one of Figure 2's two. Once both are known, it is a further one.
    pub(crate) fn is_lacking(&self) -> bool {
        !(self.unknown.is_empty() || (self.has_votes && self.has_appends))
    }

    /// What is lacking, and what the student can do about it.
    pub(crate) fn advice(&self) -> Option<String> {
        let unknown = || self.unknown.iter().copied().collect::<Vec<_>>().join(", ");
        self.is_lacking().then(|| {
            format!(
                "{NOT_CHECKED}, because these requests are not recognised: {}. Name their fields as the figure does, if only by #[serde(rename = \"prev_log_index\")]",
                unknown()
            )
        })
    }
}
