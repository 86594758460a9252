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
    /// The call or the fault was refused for this reason, which is not a failure.
    Refused(String),
    /// The call had no answer yet, or the message was still being delayed.
    Waiting,
    /// The temporary fault began, but its time was not up yet.
    Unfinished,
    /// The temporary fault began, but another fault or the test ended or replaced it.
    Interrupted,
    /// The call was not made, because an earlier call of its client had no answer yet.
    Queued,
}
