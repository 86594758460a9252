//! A student's final points. The overview, the spreadsheets and the student's page all show this
//! record, and none of them computes points itself.

use itertools::Itertools;

use crate::text::{format_days, format_points_with_noun, strip_control_characters};

/// A student's points from the tests, the late penalty or manual correction, and the final points.
/// All points are [rounded as they are shown](round_to_hundredths).
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct FinalScore {
    /// The student's name, with a second identifier if a classmate has the same name.
    pub(crate) name: String,
    /// The name of the graded file or folder. Empty if there is none.
    pub(crate) file: String,
    /// The points from the tests, or `None` if nothing was graded.
    pub(crate) tests: Option<f64>,
    /// The number of late days. `granted` is how many of them staff have excused.
    pub(crate) late: u32,
    pub(crate) granted: u32,
    /// The points deducted for unexcused late days.
    pub(crate) late_points: f64,
    /// Why staff overrode the points from the tests. Empty if they did not.
    pub(crate) reason: String,
    /// The final points.
    pub(crate) points: Option<f64>,
    /// The maximum points of the assignment, or `None` if nothing has been graded that shows them.
    pub(crate) points_max: Option<f64>,
}

impl FinalScore {
    /// Describes the late days and the correction. Returns an empty text if there are none.
    pub(crate) fn describe_adjustments(&self) -> String {
        let late = (self.late > 0).then(|| {
            let excused = match self.granted {
                0 => String::new(),
                days => format!(", {days} of them excused"),
            };
            let deducted = match self.points {
                Some(_) if self.reason.is_empty() => {
                    format!(": {} deducted", format_points_with_noun(self.late_points))
                }
                _ => String::new(),
            };
            format!("{} late{excused}{deducted}.", format_days(self.late))
        });
        let reason = strip_control_characters(self.reason.trim_end_matches('.'));
        let corrected =
            (!self.reason.is_empty()).then(|| format!("Corrected by the staff: {reason}."));
        late.into_iter().chain(corrected).join(" ")
    }
}

/// Rounds points to the two decimals that pages show.
pub(crate) fn round_to_hundredths(points: f64) -> f64 {
    // Arithmetic would round some ties differently from formatting.
    format!("{points:.2}").parse().unwrap_or(points)
}
