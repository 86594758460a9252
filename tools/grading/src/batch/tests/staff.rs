//! Does what staff do: reads the open questions in the overview, and edits the class list.

use std::process::Command;

use clap::{Args, FromArgMatches};
use itertools::Itertools;

use super::*;

/// A question, as the overview shows it.
#[derive(Debug)]
pub(super) struct ShownQuestion {
    pub(super) heading: String,
    /// The student's name, and the details.
    pub(super) text: String,
    /// The HTML of each step.
    pub(super) steps: Vec<String>,
}

/// Returns each text that is between `start` and the next `end`, without HTML's escapes.
pub(super) fn texts_between(html: &str, start: &str, end: &str) -> Vec<String> {
    let texts = html.split(start).skip(1).filter_map(|rest| rest.split(end).next());
    texts.map(|text| html_escape::decode_html_entities(text).into_owned()).collect()
}

impl Fixture {
    pub(super) fn shown_questions(&self) -> Vec<ShownQuestion> {
        let page = self.read("out/index.html").replace("<summary>", "<h3>");
        let notices = page.split("<h3>").filter(|notice| notice.contains("\">Fix: "));
        let items = notices.flat_map(|notice| {
            let (list, _) = notice.split_once("</li></ul>").expect("a list");
            list.split("<li>").skip(1).map(|item| ShownQuestion {
                heading: notice.split(": ").next().unwrap_or_default().to_owned(),
                text: texts_between(&format!(">{item}"), ">", "<").remove(0),
                steps: item.split("<div class=\"step\">").skip(1).map(str::to_owned).collect(),
            })
        });
        items.collect()
    }

    /// Takes a step for the student in this row. The shell splits each command into its arguments.
    pub(super) fn take_step(&self, row: usize, step: &str) {
        for line in texts_between(step, "<pre>", "</pre>") {
            let script = format!("printf '%s\\n' {line}");
            let output = Command::new("sh").args(["-c", &script]).output().expect("a shell");
            let words = String::from_utf8_lossy(&output.stdout);
            let parser = AcceptOptions::augment_args(clap::Command::new("grade-accept"));
            let matches = parser.try_get_matches_from(words.lines().skip(1)).expect(&line);
            let options = AcceptOptions::from_arg_matches(&matches).expect(&line);
            assert_eq!(record_decision(&options).ok(), Some(PASSED), "{line}");
        }
        for (text, heading) in texts_between(step, "<code>", "</code>").iter().tuples() {
            self.set_cell(row, heading, text);
        }
    }

    /// Runs the command that confirms each question, if it has one.
    pub(super) fn confirm_questions(&self) {
        let steps = self.shown_questions().into_iter().flat_map(|question| question.steps);
        steps.filter(|step| is_confirmation(step)).for_each(|step| self.take_step(0, &step));
    }

    /// Sets a cell of the class list, and adds its column if necessary. Row 0 is the first
    /// student's.
    pub(super) fn set_cell(&self, row: usize, heading: &str, text: &str) {
        let list = self.read("list.csv");
        let mut rows = list.lines().map(|line| line.split(',').collect_vec()).collect_vec();
        let column = rows[0].iter().position(|one| *one == heading).unwrap_or(rows[0].len());
        rows.iter_mut().for_each(|cells| cells.resize(cells.len().max(column + 1), ""));
        (rows[0][column], rows[row + 1][column]) = (heading, text);
        let list = rows.iter().map(|cells| cells.join(",")).join("\n");
        fs::write(self.path("list.csv"), list).expect("written");
    }
}

pub(super) fn is_confirmation(step: &str) -> bool {
    step.contains("to leave it as it is")
}
