//! Fits the explanation of a failure into the rows that are left of a terminal of 80 × 24.

use std::io::{self, IsTerminal};

use run_protocol::shell::variables_for_make_command;
use runner::{
    output::{TERMINAL_COLUMNS, wrap},
    screen::Screen,
};

/// The rows that are visible above the shell's prompt, without the row in which `make` reports the
/// exit status.
const SCREEN_ROWS: usize = 22;

/// Returns how many rows of the terminal `text` takes. A long line takes several.
pub(crate) fn rows_of(text: &str) -> usize {
    text.lines().map(rows_of_line).sum()
}

/// Returns how many rows one line takes. Characters such as `語` take two columns, and move to the
/// next row if only one column is left. A tab advances to the next multiple of eight columns.
fn rows_of_line(line: &str) -> usize {
    let (mut rows, mut column) = (1, 0);
    for character in line.chars() {
        let width = match character {
            '\t' => 8 - column % 8,
            _ if character.is_ascii() => 1,
            _ => console::measure_text_width(character.encode_utf8(&mut [0; 4])),
        };
        if column + width > TERMINAL_COLUMNS {
            (rows, column) = (rows + 1, 0);
        }
        column += width;
    }
    rows
}

/// Returns how many rows are left for the evidence of a screen, if `others` must be visible with it.
///
/// The variables that replace crates do not count if they are longer than a row. Every command
/// repeats them, so they would otherwise leave no room for the explanation itself.
pub(crate) fn rows_left(screen: &Screen, others: &str) -> usize {
    let variables = variables_for_make_command();
    let ignored = if rows_of(&variables) > 1 { &*variables } else { "" };
    // One line of evidence keeps the blank line above the footer.
    let frame = Screen { overview: String::new(), evidence: "\n".into(), ..screen.clone() };
    (SCREEN_ROWS + 1).saturating_sub(rows_of(&(frame.draw(false) + others).replace(ignored, "")))
}

/// Returns a line of prose with its line break. On a terminal, which would break a long line inside
/// a word, the line is wrapped. Other output keeps it whole, so that scripts can search it.
pub(crate) fn printed_line(line: &str) -> String {
    let is_terminal = io::stdout().is_terminal() && !cfg!(test);
    if is_terminal { wrapped_at_words(line) } else { format!("{line}\n") }
}

/// Breaks a line that is too long for one row between words, and indents the later rows further.
fn wrapped_at_words(line: &str) -> String {
    if rows_of_line(line) == 1 {
        return format!("{line}\n");
    }
    let indentation = &line[..line.len() - line.trim_start().len()];
    wrap(line, indentation, &format!("{indentation}  "), TERMINAL_COLUMNS)
}

/// A part of an explanation. The parts are printed in this order.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    /// The failure's location and message.
    Message,
    /// The lines that the code was executing when it panicked, hung or died.
    Stack,
    /// The tasks that wait for a lock, if one of them belongs to a stuck server.
    LockedTasks,
    /// That a function is not written yet, or that the code is not at fault.
    Kind,
    /// The step of the test that was in progress.
    Step,
    /// The sender of a storm of messages, habits that do not work in a run, and the callers of a
    /// line of the solution that has panicked.
    Places,
    /// The state of each server or process.
    Servers,
    /// Remarks about the run and its trace, the first event that violates an invariant, and the
    /// compiler's warnings.
    Notes,
    /// The first line of the diagnosis.
    Summary,
    /// The events on which the diagnosis rests.
    Evidence,
    /// A heading, and the last messages. Each counts as one line, even if it has several.
    Messages,
    /// The lines at which blocked tasks, and the other tasks of the servers involved, wait.
    InvolvedTasks,
    /// The lines of other tasks.
    OtherTasks,
    /// A heading, and the last lines that the run has printed.
    Prints,
    /// A heading, and the last events of a timeline of processes.
    LastEvents,
}

const ALL: usize = usize::MAX;

/// The order in which the parts get room. Each step lets a part grow to this many lines.
const PRIORITIES: &[(Part, usize)] = &[
    (Part::Stack, 1),
    (Part::LockedTasks, 1),
    (Part::Message, 2),
    (Part::Stack, 3),
    (Part::LockedTasks, 2),
    (Part::InvolvedTasks, 1),
    (Part::LockedTasks, 4),
    (Part::Notes, 1),
    (Part::Message, 4),
    (Part::Notes, ALL),
    (Part::Prints, 3),
    (Part::InvolvedTasks, 2),
    (Part::Summary, 1),
    (Part::Kind, 1),
    (Part::Evidence, 5),
    (Part::Places, 3),
    (Part::OtherTasks, 1),
    (Part::Servers, 1),
    (Part::Messages, 4),
    (Part::InvolvedTasks, 4),
    (Part::Evidence, ALL),
    (Part::Message, ALL),
    (Part::Messages, 5),
    (Part::Servers, 5),
    (Part::Prints, ALL),
    (Part::OtherTasks, 4),
    (Part::Step, 1),
    (Part::Stack, ALL),
    (Part::Places, ALL),
    (Part::LockedTasks, ALL),
    (Part::InvolvedTasks, ALL),
    (Part::Messages, ALL),
    (Part::LastEvents, 5),
    (Part::Servers, ALL),
    (Part::OtherTasks, ALL),
    (Part::LastEvents, ALL),
];

const PART_COUNT: usize = Part::LastEvents as usize + 1;

/// The lines of each part of an explanation, with the most important first.
#[derive(Clone, Default)]
pub(crate) struct Explanation([Vec<String>; PART_COUNT]);

impl Explanation {
    /// Appends the lines of `text` to a part.
    pub(crate) fn add(&mut self, part: Part, text: &str) {
        self.0[part as usize].extend(text.lines().map(str::to_owned));
    }

    /// Returns the lines of a part.
    pub(crate) fn lines_mut(&mut self, part: Part) -> &mut Vec<String> {
        &mut self.0[part as usize]
    }

    /// Removes the lines of all other parts.
    pub(crate) fn keep_only(&mut self, parts: &[Part]) {
        for (index, lines) in self.0.iter_mut().enumerate() {
            lines.retain(|_| parts.iter().any(|part| *part as usize == index));
        }
    }

    /// Returns the most important lines that fit into `room` rows. The first line of the message is
    /// returned even if it does not fit.
    pub(crate) fn fit(&self, room: usize) -> String {
        let mut counts = [0; PART_COUNT];
        counts[Part::Message as usize] = self.0[Part::Message as usize].len().min(1);
        for &(part, most) in PRIORITIES {
            let index = part as usize;
            while counts[index] < most.min(self.0[index].len()) {
                let mut more = counts;
                more[index] += 1;
                if rows_of(&self.text(more)) > room {
                    break;
                }
                counts = more;
            }
        }
        self.text(counts)
    }

    /// Returns this many lines of each part.
    fn text(&self, counts: [usize; PART_COUNT]) -> String {
        let mut text = String::new();
        for (index, (lines, count)) in self.0.iter().zip(counts).enumerate() {
            let is = |part: Part| part as usize == index;
            let has_heading = is(Part::Messages) || is(Part::Prints) || is(Part::LastEvents);
            if has_heading && count == 1 {
                continue;
            }
            // The first line is the client's call or a heading, and the last ones are closest to
            // the fault.
            let from_end =
                if has_heading || is(Part::Evidence) { count.saturating_sub(1) } else { 0 };
            for line in lines[..count - from_end].iter().chain(&lines[lines.len() - from_end..]) {
                text.extend(line.split('\n').map(printed_line));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_counted_by_columns_and_not_by_characters() {
        assert_eq!(rows_of(&"語".repeat(40)), 1);
        assert_eq!(rows_of(&"語".repeat(41)), 2);
        // The last column of the first row stays empty.
        assert_eq!(rows_of(&format!("a{}b", "語".repeat(79))), 3);
        assert_eq!(rows_of(&"e\u{301}".repeat(80)), 1);
        assert_eq!(rows_of(&"\ta".repeat(10)), 2);
    }

    #[test]
    fn a_long_explanation_keeps_its_tasks_and_both_ends_of_its_evidence() {
        let mut explanation = Explanation::default();
        for (part, name, count) in [
            (Part::Message, "message", 7),
            (Part::Servers, "server", 12),
            (Part::Evidence, "event", 11),
            (Part::InvolvedTasks, "task", 6),
        ] {
            (1..=count).for_each(|number| explanation.add(part, &format!("{name}{number}")));
        }
        assert_eq!(
            explanation.fit(10).replace('\n', " "),
            "message1 message2 message3 message4 event1 event9 event10 event11 task1 task2 "
        );
        assert_eq!([0, 20, 99].map(|room| explanation.fit(room).lines().count()), [1, 20, 36]);
    }

    #[test]
    fn a_long_line_is_broken_between_words() {
        let words = "lost ".repeat(15);
        assert_eq!(
            wrapped_at_words(&format!("    {words}write")),
            format!("    {}\n      write\n", words.trim_end())
        );
        assert_eq!(wrapped_at_words("  a   b"), "  a   b\n");
    }

    #[test]
    fn a_long_line_takes_several_rows() {
        let mut explanation = Explanation::default();
        explanation.add(Part::Message, &"ä".repeat(TERMINAL_COLUMNS + 1));
        explanation.add(Part::Stack, &"s".repeat(TERMINAL_COLUMNS));
        explanation.add(Part::OtherTasks, &"t".repeat(2 * TERMINAL_COLUMNS + 1));
        assert_eq!([2, 3, 5, 6].map(|room| explanation.fit(room).lines().count()), [1, 2, 2, 3]);
    }
}
