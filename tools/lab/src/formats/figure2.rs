//! `lab test --figure2`: lists each rule of Figure 2 of the Raft paper, and whether the runs obeyed
//! it, broke it or never exercised it.

mod page;

use std::{
    fs,
    io::{self, Write},
};

use run_protocol::RuleStatistics;
use runner::bar::Bar;

use crate::{
    explaining::failure::replay_command_for_outcome,
    formats::progress_bar,
    running::{
        plan::{Job, Plan},
        replay,
        report::{JobOutcome, Reporter, Totals},
    },
};

/// Accumulates the results of all runs for each rule.
pub(crate) struct Figure2Reporter<W> {
    out: W,
    bar: Bar,
    rows: Vec<RuleResults>,
    /// The replay command of the first run that failed without a known violation of any rule.
    unexplained: Option<String>,
}

/// One rule of Figure 2, with its results from all runs so far.
struct RuleResults {
    sentence: RuleStatistics,
    /// The first run that broke this rule, if any.
    broken: Option<FailedRun>,
}

/// A failed run.
struct FailedRun {
    message: String,
    /// If true, the test failed for another reason, and a heuristic only suspects this rule.
    is_guess: bool,
    /// The command that replays this run.
    replay: String,
    /// The command that shows the run in the browser, if it can be replayed there.
    stage: Option<String>,
}

/// What all runs together showed about a rule.
enum RuleState<'a> {
    /// The rule was obeyed this many times.
    Obeyed(u32),
    Broken(&'a FailedRun),
    Suspected(&'a FailedRun),
    Untested,
}

impl RuleResults {
    fn state(&self) -> RuleState<'_> {
        match (&self.broken, self.sentence.kept) {
            (Some(run), _) if run.is_guess => RuleState::Suspected(run),
            (Some(run), _) => RuleState::Broken(run),
            (None, 0) => RuleState::Untested,
            (None, times) => RuleState::Obeyed(times),
        }
    }
}

impl<W: Write> Figure2Reporter<W> {
    pub(crate) fn new(out: W, plan: &Plan) -> Self {
        Self { out, bar: progress_bar::new_progress_bar(plan), rows: Vec::new(), unexplained: None }
    }
}

impl<W: Write> Reporter for Figure2Reporter<W> {
    fn start(&mut self, _plan: &Plan) -> io::Result<()> {
        Ok(())
    }

    fn on_run_finished(
        &mut self,
        job: &Job,
        mut outcome: JobOutcome,
        totals: &Totals,
    ) -> io::Result<()> {
        progress_bar::advance(&self.bar, totals);
        let sentences = std::mem::take(&mut outcome.record.sentences);
        if outcome.record.failure.is_some() && !sentences.iter().any(|sentence| sentence.broken) {
            self.unexplained.get_or_insert_with(|| replay_command_for_outcome(job, &outcome));
        }
        if self.rows.is_empty() {
            let unseen = |sentence: &RuleStatistics| RuleResults {
                sentence: RuleStatistics { kept: 0, ..sentence.clone() },
                broken: None,
            };
            self.rows = sentences.iter().map(unseen).collect();
        }
        for (row, sentence) in self.rows.iter_mut().zip(sentences) {
            row.sentence.kept += sentence.kept;
            let Some(failure) = outcome.record.failure.as_ref().filter(|_| sentence.broken) else {
                continue;
            };
            let guess = failure.explanation();
            if row.broken.as_ref().is_none_or(|first| first.is_guess && guess.is_none()) {
                row.broken = Some(FailedRun {
                    message: guess
                        .or(failure.message.lines().next())
                        .unwrap_or_default()
                        .to_owned(),
                    is_guess: guess.is_some(),
                    replay: replay_command_for_outcome(job, &outcome),
                    stage: replay::play_command(job, outcome.record.clock, failure),
                });
            }
        }
        Ok(())
    }

    fn on_run_left_out(&mut self, totals: &Totals) {
        progress_bar::advance(&self.bar, totals);
    }

    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()> {
        self.bar.clear();
        self.out.write_all(format_rule_table(&self.rows).as_bytes())?;
        if let Some(replay) = &self.unexplained {
            writeln!(
                self.out,
                "a run failed for a reason that this list does not show; to replay that run: {replay}"
            )?;
        }
        self.out.write_all(save_page(&self.rows).as_bytes())?;
        self.out.write_all(totals.closing_lines().as_bytes())?;
        self.out.flush()
    }
}

/// Formats the state of every rule as a table for the terminal, followed by a summary line.
fn format_rule_table(rows: &[RuleResults]) -> String {
    let mut text = "    kept  sentence\n".to_owned();
    let details = |run: &FailedRun| format!("{0:10}{1}\n{0:10}{2}\n", "", run.message, run.replay);
    for row in rows {
        let (times, details) = match row.state() {
            RuleState::Obeyed(times) => (times.to_string(), String::new()),
            RuleState::Untested => ("untested".to_owned(), String::new()),
            RuleState::Broken(run) => ("BROKEN".to_owned(), details(run)),
            RuleState::Suspected(run) => ("SUSPECT".to_owned(), details(run)),
        };
        text += &format!("{times:>8}  {} ({})\n{details}", row.sentence.says, row.sentence.place);
    }
    text += &(summary_line(rows) + "\n");
    if rows.iter().all(|row| matches!(row.state(), RuleState::Untested)) {
        text += "no rule was tested, because no request was sent, or no request had the RPC fields of Figure 2: see docs/src/reports.md#the-referee\n";
    }
    text
}

/// Returns the summary line, which counts the rules that were obeyed, broken, suspected and
/// untested.
fn summary_line(rows: &[RuleResults]) -> String {
    let broken = rows.iter().filter(|row| matches!(row.state(), RuleState::Broken(_))).count();
    let kept = rows.iter().filter(|row| matches!(row.state(), RuleState::Obeyed(_))).count();
    let suspected =
        rows.iter().filter(|row| matches!(row.state(), RuleState::Suspected(_))).count();
    let untested = rows.len() - kept - broken - suspected;
    let suspected = if suspected > 0 { format!(", {suspected} suspected") } else { String::new() };
    format!(
        "{kept} of {} sentences kept, {broken} broken{suspected}, {untested} untested",
        rows.len()
    )
}

/// Writes the page next to the traces. Returns a line with its path, or with the reason why it
/// could not be written.
fn save_page(rows: &[RuleResults]) -> String {
    let file = trace::failed_runs_folder().join("figure2.html");
    match fs::create_dir_all(trace::failed_runs_folder())
        .and_then(|()| fs::write(&file, page::render_html_page(rows, &summary_line(rows))))
    {
        Ok(()) => format!("page: {}\n", file.display()),
        Err(error) => format!("no page: {}: {error}\n", file.display()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns three sample rules: one obeyed, one broken and one untested.
    fn sample_rules() -> [RuleResults; 3] {
        let row = |says: &str, place: &str, kept, broken| RuleResults {
            sentence: RuleStatistics {
                place: format!("Figure 2, {place}"),
                says: says.into(),
                kept,
                broken: false,
            },
            broken,
        };
        let (message, replay) = ("server 1 has <one>".into(), "make test-2B".into());
        [
            row("one vote", "RequestVote 2", 12, None),
            row(
                "no gap",
                "Leaders",
                3,
                Some(FailedRun {
                    message,
                    is_guess: false,
                    replay,
                    stage: Some("make play".into()),
                }),
            ),
            row("a snapshot", "Leaders", 0, None),
        ]
    }

    /// The table shows at a glance which rules were obeyed, violated or never exercised.
    #[test]
    fn the_table_shows_the_state_of_each_rule() {
        let expected = "    kept  sentence\n      12  one vote (Figure 2, RequestVote 2)\n  BROKEN  no gap (Figure 2, Leaders)\n          server 1 has <one>\n          \
                        make test-2B\nuntested  a snapshot (Figure 2, Leaders)\n1 of 3 sentences kept, 1 broken, 1 untested\n";
        assert_eq!(format_rule_table(&sample_rules()), expected);
    }

    #[test]
    fn a_suspected_violation_is_not_counted_as_a_broken_rule() {
        let mut rows = sample_rules();
        rows[1].broken.as_mut().expect("this row has a failed run").is_guess = true;
        let table = format_rule_table(&rows);
        assert!(
            table.contains(" SUSPECT  no gap") && table.contains("0 broken, 1 suspected"),
            "{table}"
        );
    }

    /// The HTML page groups the rules by their box in Figure 2, includes the `make play` command,
    /// and escapes HTML in failure messages.
    #[test]
    fn the_page_has_a_colour_for_each_state() {
        let page = page::render_html_page(&sample_rules(), "");
        let parts = [
            "<h2>RequestVote</h2>\n<p class=\"kept\">one vote<small><b>kept 12 ×",
            "<h2>Leaders</h2>\n<p class=\"broken\">no gap",
            "<q>server 1 has &lt;one&gt;</q><code>make play</code></p>\n<p class=\"unmet\">a snapshot",
        ];
        for part in parts {
            assert!(page.contains(part), "{part} is missing in\n{page}");
        }
    }
}
