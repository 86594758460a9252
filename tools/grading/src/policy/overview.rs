//! Summarizes a policy for `lab grade --check-policy FILE`.

use super::{PlannedTest, Policy};
use crate::{
    result::Visibility,
    summary::{Totals, steps},
};

impl Policy {
    /// Returns a table of the points, tests, runs, hidden runs and hidden tests, by part and in
    /// total.
    pub(crate) fn overview(&self) -> String {
        let mut text =
            format_table_line("part", ["points", "tests", "runs", "hidden runs", "hidden tests"]);
        text.extend(
            steps(&self.tests)
                .map(|step| format_totals_row(step.name, &step.tests))
                .chain([format_totals_row("all", &Vec::from_iter(&self.tests))]),
        );
        if let Some(percent) = self.late_percent.filter(|percent| *percent > 0.0) {
            text += &format!("each unexcused late day costs {percent} % of the points\n");
        }
        text
    }
}

/// Formats the table row that sums up these tests.
fn format_totals_row(name: &str, tests: &[&PlannedTest]) -> String {
    let seeds = || tests.iter().flat_map(|test| &test.seeds);
    let hidden_runs = seeds().filter(|seed| seed.hidden).count();
    let hidden_tests = tests.iter().filter(|test| test.visibility != Visibility::Visible).count();
    let [count, runs, hidden_runs, hidden_tests] =
        [tests.len(), seeds().count(), hidden_runs, hidden_tests].map(|n| n as f64);
    format_table_line(
        name,
        [
            Totals::sum_tests(tests.iter().copied()).points_max,
            count,
            runs,
            hidden_runs,
            hidden_tests,
        ],
    )
}

fn format_table_line(name: &str, cells: [impl std::fmt::Display; 5]) -> String {
    format!("{name:<8}{}\n", cells.map(|cell| format!("  {cell:>12}")).concat())
}
