//! What a run proves about the rules of the milestones.

use serde::{Deserialize, Serialize};

/// The rule that a test is judging.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JudgedRule {
    /// The rule that names this test in the table of milestones.
    Own,
    /// Another rule of the same lab, by its ID.
    Other(String),
}

/// How a run has ended as the check of a rule. It has no effect on the test's verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Judgement {
    /// The situation of the test's rule came about, and the run passed.
    Kept,
    /// The situation of this rule came about, and the run's failure shows that it was broken.
    Broken(JudgedRule),
    /// Nothing failed, but the situation did not come about, for this reason.
    NotArranged(String),
    /// The test cannot check this design, for a reason that no other seed would change.
    Inapplicable(String),
    /// Nothing wrong has happened, but something has not happened in time. The code may only be slow.
    MissedDeadline,
    /// Something else failed, such as the set-up or an invariant, or the code panicked or hung.
    #[default]
    OtherFailure,
}
