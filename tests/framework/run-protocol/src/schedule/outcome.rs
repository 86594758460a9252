//! What became of a decision in a run that followed its schedule.

use serde::{Deserialize, Serialize};

/// What had become of a decision when its run ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DecisionOutcome {
    /// The run never reached the decision's subject.
    #[default]
    Unreached,
    /// The fault changed nothing, for example because the server had already crashed.
    Redundant,
    /// The decision took effect. The text is a call's answer, and may be empty.
    Done(String),
    /// The solution refused the call for this reason, which is not a failure.
    Refused(String),
    /// The call had no answer yet, or the message was still being delayed.
    Waiting,
    /// The call was not made, because an earlier call of its client had no answer yet.
    Queued,
}
