//! The summary table that is printed after many runs, with one row per test.

use std::{collections::BTreeSet, fmt::Write};

use run_protocol::{Clock, RunRecord, Section};

use crate::formats::confidence::{failure_rate_upper_bound, format_percentage};

/// How many failing seeds are listed per test. The smallest are kept, since runs finish in no
/// particular order.
const FAILING_SEEDS_SHOWN_MAX: usize = 5;

/// What is known about all runs of one test.
#[derive(Debug, Default)]
struct TestStatistics {
    part: &'static str,
    name: &'static str,
    passed: u64,
    failed: u64,
    wall_seconds_max: f64,
    clock_seconds_max: f64,
    seeds: BTreeSet<u64>,
    /// Why a run was skipped. Skipped runs are not counted.
    skipped: Option<String>,
}

impl TestStatistics {
    fn add(&mut self, seed: u64, passed: bool, record: &RunRecord) {
        self.wall_seconds_max = self.wall_seconds_max.max(record.wall_seconds);
        self.clock_seconds_max = self.clock_seconds_max.max(record.seconds);
        if passed {
            match record.sections.iter().find_map(Section::why_skipped) {
                Some(why) => self.skipped = Some(why.to_owned()),
                None => self.passed += 1,
            }
            return;
        }
        self.failed += 1;
        self.seeds.insert(seed);
        if self.seeds.len() > FAILING_SEEDS_SHOWN_MAX {
            self.seeds.pop_last();
        }
    }

    /// Formats the smallest failing seeds, followed by the number of further failures.
    fn format_failing_seeds(&self) -> String {
        let mut text = self.seeds.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
        let more = self.failed.saturating_sub(self.seeds.len() as u64);
        if more > 0 {
            write!(text, " … and {more} more").expect("writing to a String cannot fail");
        }
        text
    }

    /// Returns the text of each column of this row.
    fn cells(&self) -> [String; 7] {
        if let Some(reason) = self.skipped.as_ref().filter(|_| self.passed + self.failed == 0) {
            let nothing = || "-".to_owned();
            let reason = format!("skipped: {reason}");
            return [
                self.name.to_owned(),
                nothing(),
                nothing(),
                nothing(),
                nothing(),
                nothing(),
                reason,
            ];
        }
        [
            self.name.to_owned(),
            self.passed.to_string(),
            self.failed.to_string(),
            format_percentage(failure_rate_upper_bound(self.failed, self.passed + self.failed)),
            format!("{:.3}", self.wall_seconds_max),
            format!("{:.3}", self.clock_seconds_max),
            self.format_failing_seeds(),
        ]
    }
}

/// All rows, in the order of the tests.
pub(crate) struct SummaryTable {
    clock: Clock,
    rows: Vec<TestStatistics>,
}

impl SummaryTable {
    /// Creates a table of tests that have not run yet.
    pub(crate) fn new(
        clock: Clock,
        tests: impl Iterator<Item = (&'static str, &'static str)>,
    ) -> Self {
        Self {
            clock,
            rows: tests
                .map(|(part, name)| TestStatistics { part, name, ..TestStatistics::default() })
                .collect(),
        }
    }

    /// Adds a run to the row of its test.
    pub(crate) fn add(&mut self, passed: bool, record: &RunRecord) {
        let names_it =
            |row: &&mut TestStatistics| row.part == record.part && row.name == record.test;
        if let Some(row) = self.rows.iter_mut().find(names_it) {
            row.add(record.seed, passed, record);
        }
    }

    /// Formats the rows of all tests that ran, under a heading. The column `rate below` is the
    /// bound from [`failure_rate_upper_bound`].
    pub(crate) fn text(&self) -> String {
        let clock = if self.clock == Clock::Virtual { "virtual max s" } else { "clock max s" };
        let heading =
            ["test", "passed", "failed", "rate below", "wall max s", clock, "failing seeds"];
        let ran =
            self.rows.iter().filter(|row| row.passed + row.failed > 0 || row.skipped.is_some());
        let cells: Vec<_> = std::iter::once(heading.map(str::to_owned))
            .chain(ran.map(TestStatistics::cells))
            .collect();
        let width =
            |column: usize| cells.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        let widths: [usize; 7] = std::array::from_fn(width);
        cells.iter().map(|row| format_aligned_row(row, &widths)).collect()
    }
}

/// Formats a row, with the name aligned left, the numbers aligned right, and the seeds as a list.
fn format_aligned_row(row: &[String; 7], widths: &[usize; 7]) -> String {
    let mut line = format!("{:1$}", row[0], widths[0]);
    for column in 1..6 {
        write!(line, "  {:>1$}", row[column], widths[column])
            .expect("writing to a String cannot fail");
    }
    format!("{}\n", format!("{line}  {}", row[6]).trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(test: &str, seed: u64, wall_seconds: f64, seconds: f64) -> RunRecord {
        RunRecord {
            part: "2A".into(),
            test: test.into(),
            seed,
            seconds,
            wall_seconds,
            ..RunRecord::default()
        }
    }

    #[test]
    fn the_table_lists_only_the_tests_that_ran() {
        let tests = [
            ("4A", "TestA"),
            ("2A", "TestA"),
            ("2A", "TestLonger"),
            ("2A", "TestNeeds"),
            ("2A", "TestNever"),
        ];
        let mut table = SummaryTable::new(Clock::Virtual, tests.into_iter());
        table.add(true, &record("TestA", 1, 0.012, 3.5));
        table.add(true, &record("TestA", 2, 0.020, 3.1));
        // Add the seeds in reverse, because runs may finish in any order.
        for seed in (10..18).rev() {
            table.add(seed % 8 == 7, &record("TestLonger", seed, 1.5, 120.0));
        }
        let why = "this needs status(), which is not written yet";
        let skipped = Section::skipped("TestNeeds".into(), why, 0.0);
        table.add(
            true,
            &RunRecord { sections: vec![skipped], ..record("TestNeeds", 1, 0.001, 0.0) },
        );
        // If only one run of a test is skipped, the table must still show its other runs.
        let skipped = Section::skipped("TestLonger".into(), why, 0.0);
        table.add(
            true,
            &RunRecord { sections: vec![skipped], ..record("TestLonger", 18, 0.001, 0.0) },
        );
        let expected = "\
test        passed  failed  rate below  wall max s  virtual max s  failing seeds
TestA            2       0        78 %       0.020          3.500
TestLonger       1       7       100 %       1.500        120.000  10 11 12 13 14 … and 2 more
TestNeeds        -       -           -           -              -  skipped: this needs status(), which is not written yet
";
        assert_eq!(table.text(), expected);
    }
}
