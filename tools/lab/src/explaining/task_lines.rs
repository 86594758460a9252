//! Chooses the waiting and cancelled tasks that a report shows, and quotes their source lines and
//! that of a panic.

use diagnosis::Diagnosis;
use run_protocol::{
    Failure, FailureKind, RunRecord, Symptom, TaskLocation, TaskState,
    course::{Lab, lab_of_part},
};
use runner::{
    failure::is_todo_panic,
    real_paths::{correct_printed_paths, is_source_of},
    workspace,
};

use crate::explaining::{
    explanation::{Explanation, Part},
    source_functions::is_given_code,
};

/// The maximum number of characters that are quoted of a source line.
const CODE_CHARS_MAX: usize = 70;
/// The maximum number of lines about cancelled tasks. Correct solutions cancel tasks too.
const CANCELLED_LINES_MAX: usize = 1;
/// The maximum number of lines about tasks that nothing connects with a failed check or a
/// diagnosis.
const UNINVOLVED_LINES_MAX: usize = 3;

/// Returns whether a task that waits for too long could have led to this failure. It cannot explain
/// a wrong value, a wrong delivery or a violated invariant, which has no location in a test.
pub(crate) fn may_come_from_waiting(failure: &Failure, symptom: Option<Symptom>) -> bool {
    let is_open = matches!(symptom, None | Some(Symptom::Waiting | Symptom::Other));
    has_stalled(failure)
        || is_open && failure.kind != FailureKind::Apply && !failure.file.is_empty()
}

fn has_stalled(failure: &Failure) -> bool {
    matches!(failure.kind, FailureKind::TimeLimit | FailureKind::Deadlock)
}

/// Returns whether the diagnosis has found a stuck server, one of whose tasks is blocked in the
/// solution by a lock, a semaphore or a full channel.
pub(crate) fn is_stuck_on_lock(record: &RunRecord, diagnosis: Option<&Diagnosis>) -> bool {
    let stuck = diagnosis.map_or(&[][..], |found| &found.blocked);
    record.tasks.iter().any(|tasks| {
        tasks.state == TaskState::Blocked
            && tasks.solution_line.is_some()
            && tasks.owners.iter().any(|owner| stuck.contains(owner))
    })
}

/// Adds the tasks that are involved in a failure to its explanation, and other waiting tasks if
/// `needs_others` is true.
pub(crate) fn add_tasks(
    explanation: &mut Explanation,
    record: &RunRecord,
    diagnosis: Option<&Diagnosis>,
    needs_others: bool,
) {
    let Some(failure) = &record.failure else { return };
    let stuck = diagnosis.map_or(&[][..], |found| &found.blocked);
    let (mut involved, mut others) = partition_tasks(&record.tasks, stuck);
    let has_lock = is_stuck_on_lock(record, diagnosis);
    let is_in_question =
        !has_lock && diagnosis.map_or(has_stalled(failure), Diagnosis::may_be_due_to_raft);
    for list in [&mut involved, &mut others] {
        thin_out_earlier_labs(list, lab_of_part(&record.part), is_in_question);
        list.retain(|tasks| !waits_in_given_code(tasks));
    }
    if !needs_others {
        others.clear();
    } else if !has_stalled(failure) || diagnosis.is_some() {
        others.retain(|tasks| tasks.solution_line.is_some() && tasks.state != TaskState::Crashed);
        // A task that keeps waking up, such as a timer, matters only if something is stuck.
        let is_stuck = has_stalled(failure) || !stuck.is_empty();
        others.retain(|tasks| is_stuck || tasks.is_in_call || tasks.state == TaskState::Idle);
        others.truncate(UNINVOLVED_LINES_MAX);
    }
    if let Some((file, line)) = diagnosis.and_then(|found| found.last_use_of_channel.clone()) {
        explanation.add(Part::InvolvedTasks, &describe_last_use_of_channel(file, line));
    }
    // After a stall, or a diagnosis without a cause, these lines are a better lead than the events.
    let is_lead = diagnosis.is_some() || has_stalled(failure);
    let of_others = if is_lead { Part::InvolvedTasks } else { Part::OtherTasks };
    for (part, lines) in [(Part::InvolvedTasks, involved), (of_others, others)] {
        for tasks in lines {
            let is_first = has_lock && tasks.state == TaskState::Blocked;
            let part = if is_first { Part::LockedTasks } else { part };
            explanation.add(part, &format_with_code(tasks));
        }
    }
}

/// Removes the tasks that wait in the labs below `tested`, whose loops always wait. A lab with a
/// blocked task keeps its tasks. If those labs are in question, their idle tasks come last instead.
fn thin_out_earlier_labs(all: &mut Vec<&TaskLocation>, tested: &Lab, are_in_question: bool) {
    for lab in tested.prerequisites() {
        let is_in_lab = |tasks: &TaskLocation| {
            tasks.solution_line.as_ref().is_some_and(|(file, _)| is_source_of(lab, file))
        };
        if all.iter().any(|tasks| tasks.state == TaskState::Blocked && is_in_lab(tasks)) {
            continue;
        }
        all.retain(|tasks| !is_in_lab(tasks) || are_in_question && tasks.state == TaskState::Idle);
        all.sort_by_key(|tasks| is_in_lab(tasks));
    }
}

/// Returns whether these tasks wait, without being blocked, at a line that a guided handout came
/// with. The given loops wait there in every correct run too.
fn waits_in_given_code(tasks: &TaskLocation) -> bool {
    let Some((file, line)) = &tasks.solution_line else { return false };
    matches!(tasks.state, TaskState::Idle | TaskState::Active) && is_given_code(file, *line)
}

/// Returns a line for all tasks that the failure itself does not list, for the full report.
pub(crate) fn tasks_missing_from_places(record: &RunRecord, failure: &Failure) -> String {
    let missing = record.tasks.iter().filter(|tasks| !failure.places.contains(&tasks.sentence));
    missing.map(|tasks| format_with_code(tasks) + "\n").collect()
}

/// Returns the solution's tasks that may have to do with the failure, and all other waiting tasks.
/// The former are blocked, were cancelled, or belong to a server that is `stuck` or has a blocked
/// task, because one of those may hold what the blocked task waits for. In both lists, a call that
/// has not returned comes before the servers' loops.
fn partition_tasks<'a>(
    all: &'a [TaskLocation],
    stuck: &[String],
) -> (Vec<&'a TaskLocation>, Vec<&'a TaskLocation>) {
    let in_state = |state| {
        all.iter().filter(move |tasks| tasks.state == state && tasks.solution_line.is_some())
    };
    let blocked_owners = in_state(TaskState::Blocked).flat_map(|tasks| &tasks.owners);
    let owners: Vec<&String> = blocked_owners.chain(stuck).collect();
    let mut involved: Vec<_> = in_state(TaskState::Blocked).collect();
    // The test's calls only queue up behind the servers.
    involved.sort_by_key(|tasks| tasks.owners.is_empty());
    involved.extend(in_state(TaskState::Cancelled).take(CANCELLED_LINES_MAX));
    let waiting = [TaskState::Idle, TaskState::Active, TaskState::Crashed].into_iter();
    let is_involved = |tasks: &&TaskLocation| {
        // The test's own task, in which a controller runs, has no name.
        let is_stuck_call = tasks.is_in_call && tasks.owners.is_empty() && !stuck.is_empty();
        is_stuck_call || tasks.owners.iter().any(|name| owners.contains(&name))
    };
    let mut waiting: Vec<_> = waiting.flat_map(in_state).filter(is_involved).collect();
    waiting.sort_by_key(|tasks| !tasks.is_in_call);
    involved.extend(waiting);
    let is_other =
        |tasks: &&TaskLocation| tasks.state != TaskState::Cancelled && !involved.contains(tasks);
    let mut others: Vec<_> = all.iter().filter(is_other).collect();
    others.sort_by_key(|tasks| !tasks.is_in_call);
    (involved, others)
}

/// Returns a report's line with the code that has last used an apply channel that nobody reads.
fn describe_last_use_of_channel(mut file: String, line: u32) -> String {
    correct_printed_paths(&mut file);
    let code = quote_line(&file, line).map(|code| format!(": {code}")).unwrap_or_default();
    format!("    the service last used the channel at {file}:{line}{code}")
}

/// Returns the indented sentence about the tasks, followed by their line of the solution.
fn format_with_code(tasks: &TaskLocation) -> String {
    let code = tasks.solution_line.as_ref().and_then(|(file, line)| quote_line(file, *line));
    format!("    {}{}", tasks.sentence, code.map(|code| format!(": {code}")).unwrap_or_default())
}

/// Returns a report's line with the code of the solution that has panicked. Returns an empty string
/// for other failures, and if the message shows the code already, as that of a `todo!` does.
pub(crate) fn quote_panicking_line(record: &RunRecord, failure: &Failure) -> String {
    if failure.kind != FailureKind::Panic || is_todo_panic(failure) {
        return String::new();
    }
    let lab = lab_of_part(&record.part);
    let is_own = lab.prerequisites().chain([lab]).any(|lab| is_source_of(lab, &failure.file));
    let code = is_own.then(|| quote_line(&failure.file, failure.line)).flatten();
    code.map(|code| format!("    line {} is {code}\n", failure.line)).unwrap_or_default()
}

/// Returns a line of a source file in backquotes, or `None` if it cannot be read.
fn quote_line(file: &str, line: u32) -> Option<String> {
    let source = workspace::read_source(file);
    let code = source.lines().nth(usize::try_from(line).ok()?.checked_sub(1)?)?;
    Some(format!("`{}`", trace::truncate_with_ellipsis(code.trim(), CODE_CHARS_MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_tasks_do_not_explain_a_wrong_result() {
        let may_explain = |kind, symptom| {
            let file = "generic.rs".to_owned();
            may_come_from_waiting(
                &Failure { file, ..Failure::new(kind, String::new(), 1.0) },
                symptom,
            )
        };
        assert!(may_explain(FailureKind::Check, Some(Symptom::Other)));
        assert!(may_explain(FailureKind::TimeLimit, None));
        assert!(!may_explain(FailureKind::Check, Some(Symptom::WrongResult)));
        assert!(!may_explain(FailureKind::Apply, Some(Symptom::Other)));
    }

    #[test]
    fn an_earlier_lab_is_shown_only_if_it_is_blocked_or_in_question() {
        let tasks = |sentence: &str, state, folder: &str| TaskLocation {
            state,
            owners: Vec::new(),
            solution_line: Some((format!("{folder}/src/lib.rs"), 1)),
            is_in_call: sentence == "call",
            sentence: sentence.to_owned(),
        };
        let all = [
            tasks("lock", TaskState::Blocked, "raft"),
            tasks("applier", TaskState::Idle, "raft"),
            tasks("handler", TaskState::Active, "kvraft"),
            tasks("timer", TaskState::Active, "raft"),
        ];
        let shown = |all: &[TaskLocation], is_in_question| {
            let mut list = all.iter().collect();
            thin_out_earlier_labs(&mut list, lab_of_part("3A"), is_in_question);
            list.iter().map(|tasks| tasks.sentence.clone()).collect::<Vec<_>>()
        };
        assert_eq!(shown(&all[1..], false), ["handler"]);
        assert_eq!(shown(&all[1..], true), ["handler", "applier"]);
        assert_eq!(shown(&all, false), ["lock", "applier", "handler", "timer"]);
    }

    #[test]
    fn blocked_tasks_come_first_and_involve_the_other_tasks_of_their_servers() {
        let tasks = |sentence: &str, state, owner: &str| TaskLocation {
            state,
            owners: vec![owner.to_owned()],
            solution_line: (sentence != "test").then(|| ("kvraft/src/lib.rs".to_owned(), 1)),
            is_in_call: sentence == "call",
            sentence: sentence.to_owned(),
        };
        let all = [
            tasks("lock", TaskState::Blocked, "0"),
            tasks("stuck", TaskState::Idle, "1"),
            tasks("healthy", TaskState::Idle, "2"),
            tasks("holder", TaskState::Active, "0"),
            tasks("test", TaskState::Blocked, "2"),
            tasks("call", TaskState::Active, "1"),
            tasks("call", TaskState::Active, "client 7"),
            tasks("aborted", TaskState::Cancelled, ""),
            tasks("aborted earlier", TaskState::Cancelled, ""),
        ];
        let (involved, others) = partition_tasks(&all, &["1".to_owned()]);
        let [involved, others] = [involved, others]
            .map(|list| list.iter().map(|tasks| tasks.sentence.as_str()).collect::<Vec<_>>());
        assert_eq!(involved, ["lock", "aborted", "call", "stuck", "holder"]);
        assert_eq!(others, ["call", "healthy", "test"]);
    }
}
