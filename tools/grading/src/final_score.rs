//! A student's final points, which the class list determines and the student's page shows.

/// A student's points from the tests, the late penalty or manual correction, and the final points.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FinalScore {
    pub(crate) name: String,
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
}
