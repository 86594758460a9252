//! Fits the explanation of a failure into a given number of lines.

/// A part of an explanation. The parts are printed in this order.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    /// The failure's location and message.
    Message,
    /// The lines that the code was executing when it panicked, hung or died.
    Stack,
    /// The tasks that wait for a lock, if one of them belongs to a stuck server.
    LockedTasks,
    /// The kind of failure, unless it is a failed check.
    Kind,
    /// The step of the test that was in progress.
    Step,
    /// The sender of a storm of messages, and habits that do not work in a run.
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
    /// The cause, or the statement that it is not known.
    Cause,
    /// The lines at which blocked tasks, and the other tasks of the servers involved, wait.
    InvolvedTasks,
    /// The lines of other tasks.
    OtherTasks,
    /// A heading, and the last events of a timeline of processes.
    LastEvents,
}

const ALL: usize = usize::MAX;

/// The order in which the parts get room. Each step lets a part grow to this many lines.
const PRIORITIES: [(Part, usize); 24] = [
    (Part::Message, 2),
    (Part::Stack, 3),
    (Part::LockedTasks, 4),
    (Part::Cause, ALL),
    (Part::Notes, ALL),
    (Part::Summary, 1),
    (Part::Kind, 1),
    (Part::Message, 4),
    (Part::InvolvedTasks, 2),
    (Part::Evidence, 5),
    (Part::Places, 3),
    (Part::InvolvedTasks, 4),
    (Part::Evidence, ALL),
    (Part::Servers, 5),
    (Part::OtherTasks, 4),
    (Part::Message, ALL),
    (Part::Step, 1),
    (Part::Stack, ALL),
    (Part::Places, ALL),
    (Part::LockedTasks, ALL),
    (Part::InvolvedTasks, ALL),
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

    /// Returns the most important lines, but at most `room` of them.
    pub(crate) fn fit(&self, mut room: usize) -> String {
        let mut counts = [0; PART_COUNT];
        for (part, most) in PRIORITIES {
            let count = &mut counts[part as usize];
            let added = (most.min(self.0[part as usize].len()) - *count).min(room);
            *count += added;
            room -= added;
        }
        if counts[Part::LastEvents as usize] == 1 {
            // There is room only for the heading.
            counts[Part::LastEvents as usize] = 0;
        }
        let mut text = String::new();
        for (index, (lines, count)) in self.0.iter().zip(counts).enumerate() {
            // The first line is the client's call or a heading, and the last ones are closest to
            // the fault.
            let has_events =
                [Part::Evidence, Part::LastEvents].map(|it| it as usize).contains(&index);
            let from_end = if has_events { count.saturating_sub(1) } else { 0 };
            for line in lines[..count - from_end].iter().chain(&lines[lines.len() - from_end..]) {
                text += line;
                text.push('\n');
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_explanation_keeps_its_cause_its_tasks_and_both_ends_of_its_evidence() {
        let mut explanation = Explanation::default();
        for (part, name, count) in [
            (Part::Message, "message", 7),
            (Part::Servers, "server", 12),
            (Part::Evidence, "event", 11),
            (Part::Cause, "cause", 2),
            (Part::InvolvedTasks, "task", 6),
        ] {
            (1..=count).for_each(|number| explanation.add(part, &format!("{name}{number}")));
        }
        assert_eq!(
            explanation.fit(12).replace('\n', " "),
            "message1 message2 message3 message4 event1 event9 event10 event11 cause1 cause2 task1 task2 "
        );
        assert_eq!([0, 20, 99].map(|room| explanation.fit(room).lines().count()), [0, 20, 38]);
    }
}
