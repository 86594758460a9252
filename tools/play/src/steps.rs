//! A schedule that is played step by step, with a choice after each step.
//!
//! ```text
//! #> Figure 8. A leader has given its entry to one other server.
//! servers: 5
//! #>> It crashes. Another one is elected.
//! 0 at 900 ms: crash
//! #>> It goes on. A majority has the entry.
//! ```
//!
//! The number of `>` signs gives a step's depth. The following steps with one more sign are the
//! choices after it. A run that plays the whole file treats these lines as comments.

use run_protocol::schedule::Schedule;
use serde::Serialize;

/// One step of a schedule file (a description and the schedule lines that it adds), together with
/// the steps that can follow it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Step {
    /// The step's description. Its first sentence is the title.
    pub(crate) text: String,
    /// The lines that this step adds to the schedule.
    pub(crate) schedule: String,
    /// The time of the step's earliest line, in milliseconds on the run's clock.
    pub(crate) start_ms: u64,
    pub(crate) next: Vec<Step>,
}

/// Returns the time of a schedule's earliest line in milliseconds, or 0 if no line has a time.
fn start_time_ms(schedule: &str) -> u64 {
    let schedule = Schedule::parse(schedule).unwrap_or_default();
    let moments = schedule
        .decisions()
        .iter()
        .filter_map(|decision| Some(decision.subject_and_time()?.1.as_millis()));
    moments.min().and_then(|moment| u64::try_from(moment).ok()).unwrap_or(0)
}

/// Returns whether a line is a comment, other than a line of a schedule that is switched off.
fn is_remark(line: &str) -> bool {
    line.trim_start().strip_prefix('#').is_some_and(|rest| {
        Schedule::parse(rest).map_or(true, |schedule| schedule.to_string().is_empty())
    })
}

/// Parses a file, and drops its remarks. A file without step markers is a single step.
pub(crate) fn parse_schedule_steps(file: &str) -> Step {
    let mut steps = vec![(0, Step::default())];
    for line in file.split_inclusive('\n') {
        let marked = line.strip_prefix('#').filter(|marked| marked.starts_with('>'));
        let text = marked.map(|marked| marked.trim_start_matches('>'));
        let depth = marked.zip(text).map(|(marked, text)| marked.len() - text.len());
        let (last_depth, last) = steps.last_mut().expect("it begins with one");
        match (depth, text) {
            (Some(depth), Some(text)) if depth == *last_depth && last.schedule.is_empty() => {
                last.text.extend([" ", text.trim()]);
            }
            (Some(depth), Some(text)) => {
                steps.push((depth, Step { text: text.trim().to_owned(), ..Step::default() }));
            }
            _ if is_remark(line) => {}
            // The last line of a file may lack its line ending, and further lines may follow it.
            _ => last.schedule.extend([line.trim_end(), "\n"]),
        }
    }
    // Work backwards, so that the choices after a step are complete before the step is reached.
    let mut open: Vec<(usize, Step)> = Vec::new();
    for (depth, mut step) in steps.into_iter().rev() {
        while open.last().is_some_and(|(other, _)| *other > depth) {
            step.next.extend(open.pop().map(|(_, next)| next));
        }
        open.push((depth, Step { start_ms: start_time_ms(&step.schedule), ..step }));
    }
    let (_, mut whole) = open.pop().expect("it begins with one");
    // If there are no schedule lines before the only top-level step, that step is the root.
    if whole.next.len() == 1 && whole.schedule.trim().is_empty() {
        whole.next.remove(0)
    } else {
        whole
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(text: &str, schedule: &str, next: Vec<Step>) -> Step {
        Step { text: text.to_owned(), schedule: schedule.to_owned(), start_ms: 0, next }
    }

    #[test]
    fn deeper_steps_become_the_choices_of_the_preceding_step() {
        let file = "#> a. Of\n#> two lines.\nx: lost\n#>> b\ny: lost\n#>>> c\n#>> d\n# a remark: none\n#\n# w: lost\nz: lost";
        let (c, d) = (step("c", "", vec![]), step("d", "# w: lost\nz: lost\n", vec![]));
        let b = step("b", "y: lost\n", vec![c]);
        assert_eq!(parse_schedule_steps(file), step("a. Of two lines.", "x: lost\n", vec![b, d]));
    }

    #[test]
    fn a_file_without_markers_is_a_single_step() {
        for file in ["", "# y: lost\nx: lost\n"] {
            assert_eq!(parse_schedule_steps(file), step("", file, vec![]));
        }
    }
}
