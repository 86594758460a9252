//! The screen with which `make next` and a failed test end, and the code that draws it.
//!
//! It is in the build driver's library because the driver shows the first task before `lab` is
//! built.

use std::{
    env, fmt,
    io::{self, IsTerminal},
};

use crate::text::{TERMINAL_COLUMNS, wrap};

/// The number of rows in a footer.
const FOOTER_ROWS_MAX: usize = 4;
/// The number of columns that a label takes, unless it is longer.
const LABEL_COLUMNS: usize = 8;

/// A task, a failure or the end of a lab. The fields are drawn in this order, and may be empty.
#[derive(Clone, Debug, Default)]
pub struct Screen {
    /// What the screen is about, which decides the colour of its title.
    pub kind: Kind,
    /// The lines that may scroll off, such as the checklist of milestones.
    pub overview: String,
    /// What the learner has just achieved.
    pub news: Vec<Row>,
    /// One line, which usually names the learner's milestone.
    pub title: String,
    /// The task, or what has failed.
    pub statement: Vec<Row>,
    /// Indented lines that show what happened.
    pub evidence: String,
    /// The cause, and other remarks on the evidence.
    pub remarks: Vec<Row>,
    /// What to read and run, with the most useful first. Only the first four rows are drawn, in the
    /// order of their labels.
    pub footer: Vec<Row>,
}

/// What a screen is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    /// A milestone that the learner has yet to write.
    Task,
    /// A check that has failed.
    #[default]
    Failure,
    /// The end of a lab.
    End,
}

/// A text after a label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// What kind of text it is.
    pub label: Label,
    /// The text, which is wrapped unless the row belongs in the footer.
    pub text: String,
}

/// The colours of cargo and rustc, as the parameters of a terminal's escape sequence. They are
/// all bold, and the terminal's theme chooses their shades.
const PLAIN: &str = "1";
const RED: &str = "1;31";
const GREEN: &str = "1;32";
const YELLOW: &str = "1;33";
const CYAN: &str = "1;36";

macro_rules! labels {
    ($($(#[$doc:meta])* $label:ident = $text:literal, $colour:ident;)*) => {
        /// The word with which a row begins. Those from [`Label::Read`] on belong in the footer.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Label {
            $($(#[$doc])* $label,)*
        }

        impl Label {
            fn text_and_colour(self) -> (&'static str, &'static str) {
                match self { $(Self::$label => ($text, $colour),)* }
            }
        }
    };
}

labels! {
    /// A milestone that has just been reached.
    New = "new:", GREEN;
    /// The questions about a part that has just been finished.
    Think = "think:", GREEN;
    /// What a milestone asks for.
    Task = "task:", PLAIN;
    /// The functions that are new in a milestone.
    Write = "write:", PLAIN;
    /// The earlier functions to which a milestone adds a rule.
    Review = "review:", PLAIN;
    /// The given items that these functions use.
    Given = "given:", PLAIN;
    /// The place in the code at which a task begins.
    Begin = "begin:", PLAIN;
    /// A test that fails because the task is not done yet.
    SoFar = "so far:", YELLOW;
    /// The rule that a check has proved broken.
    Broken = "broken:", RED;
    /// Advice that is not followed.
    Advice = "advice:", YELLOW;
    /// A test that has failed without proving a rule broken.
    Failed = "failed:", RED;
    /// The cause that the evidence proves. It concludes the evidence, so it is indented too.
    Cause = "    cause:", RED;
    /// A likely mistake that has failed no check.
    Warning = "warning:", YELLOW;
    /// Any other remark.
    Note = "note:", PLAIN;
    /// A section of the manual.
    Read = "read:", CYAN;
    /// The command that repeats a run exactly.
    Replay = "replay:", CYAN;
    /// The command that runs a test in real time again.
    RunAgain = "run again:", CYAN;
    /// The command that draws a run.
    Draw = "draw:", CYAN;
    /// The tool that helps most with a failure.
    Try = "try:", CYAN;
    /// The command that explains a test.
    Hint = "hint:", CYAN;
    /// The command that goes on without a check.
    Skip = "skip:", CYAN;
    /// The file with the full report.
    More = "more:", CYAN;
    /// The command that looks for rare failures.
    Soak = "soak:", CYAN;
    /// The command that packs a lab.
    Submit = "submit:", CYAN;
    /// What follows a lab.
    Next = "next:", CYAN;
}

impl Label {
    /// Returns a row with this label.
    pub fn row(self, text: impl Into<String>) -> Row {
        Row { label: self, text: text.into() }
    }
}

impl Row {
    /// Adds a remark in parentheses to a row of the footer, if that takes no further row.
    #[must_use]
    pub fn with_remark(self, remark: &str) -> Self {
        let longer = self.label.row(format!("{}  ({remark})", self.text));
        let fits = longer.to_string().trim_end().chars().count() <= TERMINAL_COLUMNS;
        if fits { longer } else { self }
    }

    fn draw(&self, has_colour: bool) -> String {
        let (label, colour) = self.label.text_and_colour();
        let start = format!("{label:0$} ", LABEL_COLUMNS - 1);
        // A command stays in one line, so that it can be copied.
        let text = if self.label >= Label::Read {
            format!("{start}{}\n", self.text)
        } else {
            wrap(&self.text, &start, &" ".repeat(LABEL_COLUMNS), TERMINAL_COLUMNS)
        };
        paint(label, colour, has_colour) + &text[label.len()..]
    }
}

/// Writes the row without colour, and with its line break.
impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.draw(false))
    }
}

impl Screen {
    /// Returns the screen's lines, each with its line break.
    pub fn draw(&self, has_colour: bool) -> String {
        let rows = |rows: &[Row]| rows.iter().map(|row| row.draw(has_colour)).collect::<String>();
        let colour = match self.kind {
            Kind::Task => CYAN,
            Kind::Failure => PLAIN,
            Kind::End => GREEN,
        };
        let title = self.title.lines().map(|line| paint(line, colour, has_colour) + "\n");
        let mut footer = self.footer[..self.footer.len().min(FOOTER_ROWS_MAX)].to_vec();
        footer.sort_by_key(|row| row.label);
        let body =
            [title.collect(), rows(&self.statement), self.evidence.clone(), rows(&self.remarks)];
        let mut blocks =
            vec![self.overview.clone(), rows(&self.news), body.concat(), rows(&footer)];
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n")
    }
}

/// Returns whether standard output should have colours, by the same conventions as cargo's.
pub fn stdout_has_colour() -> bool {
    let is_set = |name| env::var_os(name).is_some_and(|value| !value.is_empty());
    let is_capable = io::stdout().is_terminal() && env::var("TERM").is_ok_and(|it| it != "dumb");
    !is_set("NO_COLOR") && (is_capable || is_set("CLICOLOR_FORCE"))
}

fn paint(text: &str, colour: &str, has_colour: bool) -> String {
    if has_colour { format!("\x1b[{colour}m{text}\x1b[0m") } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_footer_has_its_four_most_useful_rows_in_a_fixed_order() {
        let footer = [Label::Replay, Label::More, Label::Read, Label::Skip, Label::Hint];
        let screen = Screen {
            title: "2A.1 A title".into(),
            statement: vec![Label::Broken.row("word ".repeat(15))],
            evidence: "    It happened.\n".into(),
            footer: footer.map(|label| label.row("x")).into(),
            ..Screen::default()
        };
        let expected = format!(
            "2A.1 A title\nbroken:{}\n        word\n    It happened.\n\n\
             read:   x\nreplay: x\nskip:   x\nmore:   x\n",
            " word".repeat(14)
        );
        assert_eq!(screen.draw(false), expected);
    }

    #[test]
    fn a_command_is_never_wrapped_and_loses_a_remark_that_does_not_fit() {
        let long = Label::Replay.row("make ".repeat(20));
        assert_eq!(long.clone().with_remark("why"), long);
        assert_eq!(long.to_string().lines().count(), 1);
        assert_eq!(Label::More.row("a").with_remark("why").to_string(), "more:   a  (why)\n");
    }
}
