//! Figure 2 as a map of what is done: each sentence, and what the runs have shown of it.

use std::io::{self, Write};

use protocol::Sentence;
use runner::bar::Bar;

use super::{
    failure::replay_line,
    plan::{Job, Plan},
    progress,
    report::{Outcome, Reporter, Totals},
};

/// Adds up what all runs have shown.
pub(super) struct Figure2<W> {
    out: W,
    bar: Bar,
    rows: Vec<Row>,
}

/// A sentence of the figure.
struct Row {
    sentence: Sentence,
    /// The first run that broke it: what it said, and how to repeat it.
    broken: Option<[String; 2]>,
}

impl<W: Write> Figure2<W> {
    pub(super) fn new(out: W, plan: &Plan) -> Self {
        Self { out, bar: progress::bar(plan), rows: Vec::new() }
    }
}

impl<W: Write> Reporter for Figure2<W> {
    fn start(&mut self, _plan: &Plan) -> io::Result<()> {
        Ok(())
    }

    fn finished(&mut self, job: &Job, mut outcome: Outcome, totals: &Totals) -> io::Result<()> {
        progress::advance(&self.bar, totals);
        let sentences = std::mem::take(&mut outcome.record.sentences);
        if self.rows.is_empty() {
            let unseen = |sentence: &Sentence| Row {
                sentence: Sentence { kept: 0, ..sentence.clone() },
                broken: None,
            };
            self.rows = sentences.iter().map(unseen).collect();
        }
        for (row, sentence) in self.rows.iter_mut().zip(sentences) {
            row.sentence.kept += sentence.kept;
            if let Some(failure) = outcome.record.failure.as_ref().filter(|_| sentence.broken) {
                let said = failure.message.lines().next().unwrap_or_default().to_owned();
                row.broken.get_or_insert_with(|| [said, replay_line(job, &outcome)]);
            }
        }
        Ok(())
    }

    fn left_out(&mut self, totals: &Totals) {
        progress::advance(&self.bar, totals);
    }

    fn close(&mut self, totals: &Totals) -> io::Result<()> {
        self.bar.clear();
        self.out.write_all(table(&self.rows).as_bytes())?;
        self.out.write_all(totals.closing().as_bytes())?;
        self.out.flush()
    }
}

fn table(rows: &[Row]) -> String {
    let mut text = "    kept  sentence\n".to_owned();
    for Row { sentence: Sentence { place, says, kept, .. }, broken } in rows {
        let times = match (broken, kept) {
            (Some(_), _) => "BROKEN".to_owned(),
            (None, 0) => "not met".to_owned(),
            (None, kept) => kept.to_string(),
        };
        text += &format!("{times:>8}  {says} ({place})\n");
        text.extend(broken.iter().flatten().map(|line| format!("{:10}{line}\n", "")));
    }
    let count = |is_it: fn(&&Row) -> bool| rows.iter().filter(is_it).count();
    let broken = count(|row| row.broken.is_some());
    let kept = count(|row| row.broken.is_none() && row.sentence.kept > 0);
    text + &format!(
        "{kept} of {} sentences kept, {broken} broken, {} not met\n",
        rows.len(),
        rows.len() - kept - broken
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a glance says what is done, what is wrong, and what no run has asked for.
    #[test]
    fn each_sentence_has_its_state() {
        let row = |says: &str, kept, broken: Option<[&str; 2]>| Row {
            sentence: Sentence { place: "Figure 2, Leaders".into(), says: says.into(), kept, broken: false },
            broken: broken.map(|lines| lines.map(str::to_owned)),
        };
        let rows = [
            row("one vote", 12, None),
            row("no gap", 3, Some(["server 1 has one", "make test-2B"])),
            row("a snapshot", 0, None),
        ];
        let expected = "    kept  sentence\n      12  one vote (Figure 2, Leaders)\n  BROKEN  no gap (Figure 2, Leaders)\n          server 1 has one\n          \
                        make test-2B\n not met  a snapshot (Figure 2, Leaders)\n1 of 3 sentences kept, 1 broken, 1 not met\n";
        assert_eq!(table(&rows), expected);
    }
}
