//! Reports where a run's tasks are waiting once the run has stopped making progress.

use std::{
    backtrace::Backtrace, cmp::Reverse, collections::BTreeMap, future::Future, iter, time::Duration,
};

use labrpc::tasks::{self, CancelledTasks, Waiting};
use run_protocol::{Failure, TaskLocation, TaskState, course::lab_of_part};

use crate::{
    Sim,
    places::{self, RelevantFrames, SourceLine},
};

/// Printed instead of a location for a task that nothing can wake.
const NO_WAKER_TEXT: &str = "for a future that will never wake its task";

/// The maximum number of servers or other task owners that one line of the report names.
const OWNERS_PER_LINE_MAX: usize = 3;

/// A task that has not been woken for this long counts as idle. Heartbeats and election timers
/// wake their tasks more often.
const IDLE_TIME_MIN: Duration = Duration::from_secs(1);

/// A description of a run that makes no progress.
#[derive(Default)]
pub(crate) struct StallReport {
    /// The test's own current line, if it is known.
    pub(crate) test: Option<SourceLine>,
    /// A sentence for each relevant source line.
    pub(crate) places: Vec<String>,
    /// The tasks that wait or were cancelled, with the most suspicious first.
    pub(crate) tasks: Vec<TaskLocation>,
}

/// Where and how a task waits. Tasks that agree in this share a line of the report.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Wait {
    state: TaskState,
    /// The end of the sentence, such as `at raft/src/node.rs:7 for a lock`.
    text: String,
    solution_line: Option<(String, u32)>,
    /// Whether the task runs only the solution's code, and none of a test.
    is_solution_task: bool,
}

/// For each owner, the number of its tasks that share a [`Wait`], and their longest idle time.
type Waiters = BTreeMap<Option<String>, (usize, Duration)>;

/// Asks all tracked tasks where they are waiting. `body`, the test itself, must be polled so that
/// it can answer.
pub(crate) async fn locate_waiting_tasks(sim: &Sim, body: impl Future) -> StallReport {
    let lab_folder = format!("{}/", lab_of_part(sim.part()).solution_folder);
    let cancelled = describe_cancelled_tasks(sim, &lab_folder);
    let waiting = tokio::select! {
        biased;
        waiting = tasks::waits() => waiting,
        _ = body => tasks::waits().await,
    };
    // The first task without an owner is the test body, because it began to wait before all other
    // tasks.
    let test = waiting
        .iter()
        .find(|task| task.owner.is_none() && !task.nested)
        .and_then(|task| task.stacks.first());
    let test = test.and_then(|stack| places::relevant_frames_of(stack).test);
    let mut tasks = describe_wait_locations(&waiting, &lab_folder);
    let places = tasks.iter().map(|tasks| tasks.sentence.clone()).collect();
    tasks.extend(cancelled);
    StallReport { test, places, tasks }
}

/// Describes where the test's thread is running or blocked, given several samples of its stack.
pub(crate) fn describe_test_thread_location(samples: &[Backtrace]) -> StallReport {
    let mut samples: Vec<_> = samples.iter().map(places::all_frames_of).collect();
    samples.retain(|frames| places::frames_to_show(frames).next().is_some());
    let is_in_lab = |frames: &Vec<SourceLine>| frames.iter().any(SourceLine::is_in_lab_code);
    if samples.iter().any(is_in_lab) {
        // The test's line would only distract from that of the solution.
        samples.retain(is_in_lab);
        samples.iter_mut().for_each(|frames| frames.retain(SourceLine::is_in_lab_code));
    }
    let RelevantFrames { places, test } = places::relevant_frames(frames_from_loop(samples));
    StallReport { test, places: describe_frames(&places), tasks: Vec::new() }
}

/// Returns the most frequent sample without the calls that return between samples, so that it
/// begins in the function that has the loop. That is the outermost function whose line differs
/// between samples. A single sample is not enough, because the compiler attributes some of a loop's
/// instructions to lines outside it.
fn frames_from_loop(samples: Vec<Vec<SourceLine>>) -> Vec<SourceLine> {
    let Some(first) = samples.first() else { return Vec::new() };
    let shared = |other: &Vec<SourceLine>| {
        first.iter().rev().zip(other.iter().rev()).take_while(|(one, other)| one == other).count()
    };
    let kept = samples.iter().map(shared).min().unwrap_or_default() + 1;
    let outer: Vec<_> = samples.iter().map(|it| &it[it.len().saturating_sub(kept)..]).collect();
    let count = |sample: &&[SourceLine]| outer.iter().filter(|other| *other == sample).count();
    outer.iter().copied().rev().max_by_key(count).unwrap_or_default().to_vec()
}

/// Returns a sentence for each frame of a running thread, innermost first.
pub(crate) fn describe_frames(places: &[SourceLine]) -> Vec<String> {
    let is_in_lab = places.first().is_some_and(SourceLine::is_in_lab_code);
    let first = if is_in_lab { "the code was at" } else { "the test's thread was at" };
    let verbs = iter::once(first).chain(iter::repeat(Failure::CALLER_PREFIX));
    places.iter().zip(verbs).map(|(place, verb)| format!("{verb} {place}")).collect()
}

/// Returns the location that occurs most often among the successful samples.
pub(crate) fn most_sampled_line(looks: impl Iterator<Item = SourceLine>) -> StallReport {
    let (mut by_place, mut count) = (BTreeMap::<String, usize>::new(), 0);
    for place in looks {
        *by_place.entry(place.to_string()).or_default() += 1;
        count += 1;
    }
    let most = by_place.iter().max_by_key(|(_, times)| **times);
    let sentence = most.map(|(place, times)| {
        format!("the test's thread was most often at {place} ({times} of {count} stack samples showed this line)")
    });
    StallReport { places: sentence.into_iter().collect(), ..StallReport::default() }
}

/// Describes the cancelled tasks that the tested lab has spawned, with the latest first.
fn describe_cancelled_tasks(sim: &Sim, lab_folder: &str) -> Vec<TaskLocation> {
    let mut all = tasks::cancelled_tasks();
    all.retain(|tasks| tasks.spawned_at.file().starts_with(lab_folder));
    all.sort_by_key(|tasks| Reverse(tasks.latest));
    let describe = |CancelledTasks { spawned_at, count, latest }| {
        let (file, line) = (places::normalize_path(spawned_at.file()), spawned_at.line());
        let seconds = sim.now().saturating_sub(latest.elapsed()).as_secs_f64();
        let sentence = match count {
            1 => format!("a task was aborted at {seconds:.3} s; it was spawned at {file}:{line}"),
            _ => format!(
                "{count} tasks were aborted, the last at {seconds:.3} s; they were spawned at {file}:{line}"
            ),
        };
        let (state, solution_line) = (TaskState::Cancelled, Some((file, line)));
        TaskLocation { state, owners: Vec::new(), solution_line, is_in_call: false, sentence }
    };
    all.into_iter().map(describe).collect()
}

/// Groups the tasks by where and how they wait. Among equal states, the tested lab comes before the
/// labs below it, and a line that few servers share comes before the idle loops of all servers.
fn describe_wait_locations(waiting: &[Waiting], lab_folder: &str) -> Vec<TaskLocation> {
    let mut groups: BTreeMap<Wait, Waiters> = BTreeMap::new();
    for task in waiting.iter().filter(|task| !task.nested) {
        for wait in waits_of_task(task) {
            let owner = task.owner.as_deref().map(str::to_owned);
            let (count, idle) = groups.entry(wait).or_default().entry(owner).or_default();
            (*count, *idle) = (*count + 1, task.idle.max(*idle));
        }
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(Wait { state, solution_line, .. }, waiters)| {
        let is_in_lab =
            solution_line.as_ref().is_some_and(|(file, _)| file.starts_with(lab_folder));
        (solution_line.is_none(), *state, !is_in_lab, waiters.len())
    });
    let describe = |(wait, waiters): (Wait, Waiters)| TaskLocation {
        sentence: format_sentence(&wait, &waiters),
        state: wait.state,
        owners: waiters.into_keys().flatten().collect(),
        is_in_call: wait.solution_line.is_some() && !wait.is_solution_task,
        solution_line: wait.solution_line,
    };
    groups.into_iter().map(describe).collect()
}

/// Returns one entry for each source line at which the task waits.
fn waits_of_task(task: &Waiting) -> Vec<Wait> {
    let state = |is_blocked| match task {
        Waiting { has_crashed: true, .. } => TaskState::Crashed,
        _ if is_blocked => TaskState::Blocked,
        Waiting { idle, .. } if *idle >= IDLE_TIME_MIN => TaskState::Idle,
        _ => TaskState::Active,
    };
    if task.stacks.is_empty() {
        // Nothing has cloned the task's waker, so nothing can wake it.
        let text = NO_WAKER_TEXT.into();
        return vec![Wait {
            state: state(false),
            text,
            solution_line: None,
            is_solution_task: false,
        }];
    }
    let mut waits: Vec<Wait> =
        task.stacks.iter().filter_map(|stack| wait_in_stack(stack, state)).collect();
    // A `select!` that also waits for something else is not blocked, so keep its other entry.
    waits.sort_by_key(|wait| (wait.solution_line.clone(), Reverse(wait.state), wait.text.clone()));
    waits.dedup_by(|one, other| {
        one == other || one.solution_line.is_some() && one.solution_line == other.solution_line
    });
    waits
}

/// Returns where a backtrace waits. `state` gets whether a lock or a full channel blocks it.
fn wait_in_stack(stack: &Backtrace, state: impl Fn(bool) -> TaskState) -> Option<Wait> {
    let RelevantFrames { places, test } = places::relevant_frames_of(stack);
    let innermost = places.first()?;
    let obstacle = places::obstacle_in(stack);
    // The caller of a blocked function may be the one that holds the lock.
    let caller = places.get(1).filter(|_| obstacle.is_some()).or(test.as_ref());
    let caller = caller.filter(|caller| !caller.is_at(&innermost.file, innermost.line));
    let text = format!(
        "at {}:{}{}{}",
        innermost.file,
        innermost.line,
        obstacle.map(|obstacle| format!(" for {obstacle}")).unwrap_or_default(),
        caller.map(|at| format!(", called from {}:{}", at.file, at.line)).unwrap_or_default()
    );
    let solution_line =
        innermost.is_in_lab_code().then(|| (innermost.file.clone(), innermost.line));
    let is_solution_task = test.is_none();
    Some(Wait { state: state(obstacle.is_some()), text, solution_line, is_solution_task })
}

/// Returns the display name of a task's owner. An owner that is just a number is a server, so `0`
/// becomes `server 0`. A task has no owner if the test has spawned it, or if the solution has done
/// so in a call from the test, as a controller may.
fn owner_display_name(owner: Option<&str>, wait: &Wait) -> String {
    match owner {
        None if wait.is_solution_task => "your code".to_owned(),
        None => "the test".to_owned(),
        Some(owner) if owner.bytes().all(|byte| byte.is_ascii_digit()) => format!("server {owner}"),
        Some(owner) => owner.to_owned(),
    }
}

/// Formats one line of the report, such as `server 0 waits at raft/src/node.rs:7`.
fn format_sentence(wait: &Wait, waiters: &Waiters) -> String {
    let name = |(owner, (count, _)): (&Option<String>, &(usize, Duration))| match count {
        1 => owner_display_name(owner.as_deref(), wait),
        _ => format!("{} ({count} tasks)", owner_display_name(owner.as_deref(), wait)),
    };
    let verb = if waiters.len() == 1 { "waits" } else { "wait" };
    let named: Vec<String> = waiters.iter().take(OWNERS_PER_LINE_MAX).map(name).collect();
    let more = match waiters.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let idle = waiters.values().map(|(_, idle)| *idle).min().unwrap_or_default();
    let remark = if wait.state == TaskState::Crashed {
        " (left over from before a crash)".to_owned()
    } else if wait.solution_line.is_some() && idle >= IDLE_TIME_MIN {
        format!(" (not woken for {} s)", idle.as_secs())
    } else {
        String::new()
    };
    format!("{}{more} {verb} {}{remark}", named.join(", "), wait.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The report on slow code shows the line at which it spends most of its time.
    #[test]
    fn the_most_often_sampled_line_is_reported() {
        let looks = [1, 2, 2].map(|line| SourceLine {
            function: String::new(),
            file: "raft/src/log.rs".into(),
            line,
        });
        let places = most_sampled_line(looks.into_iter()).places;
        assert_eq!(
            places,
            [
                "the test's thread was most often at raft/src/log.rs:2 (2 of 3 stack samples showed this line)"
            ]
        );
    }

    /// A loop in line 20 calls two functions, one of which calls a third.
    #[test]
    fn a_loop_is_shown_before_the_functions_that_it_calls() {
        let lines_shown = |samples: &[&[u32]]| {
            let frame = |line: &u32| SourceLine {
                function: String::new(),
                file: "raft/src/lib.rs".into(),
                line: *line,
            };
            let samples = samples.iter().map(|lines| lines.iter().map(frame).collect()).collect();
            frames_from_loop(samples).iter().map(|place| place.line).collect::<Vec<_>>()
        };
        assert_eq!(lines_shown(&[&[1, 10, 21, 30], &[11, 21, 30], &[5, 22, 30]]), [21, 30]);
        assert_eq!(lines_shown(&[&[1, 10, 30], &[1, 10, 30]]), [1, 10, 30]);
        assert_eq!(lines_shown(&[&[20, 30], &[10, 22, 30], &[22, 30]]), [22, 30]);
    }

    #[test]
    fn a_long_list_of_waiting_servers_is_truncated() {
        let line = |owners: &[&str]| {
            let waiter = |owner: &&str| (Some((*owner).to_owned()), (1, Duration::ZERO));
            let text = "at raft/src/node.rs:7".into();
            let wait = Wait {
                state: TaskState::Active,
                text,
                solution_line: None,
                is_solution_task: true,
            };
            format_sentence(&wait, &owners.iter().map(waiter).collect())
        };
        assert_eq!(line(&["0"]), "server 0 waits at raft/src/node.rs:7");
        assert_eq!(
            line(&["ctrler0", "server-100-1"]),
            "ctrler0, server-100-1 wait at raft/src/node.rs:7"
        );
        let twelve: Vec<String> = (10..22).map(|number| number.to_string()).collect();
        let twelve: Vec<&str> = twelve.iter().map(String::as_str).collect();
        let expected = "server 10, server 11, server 12 and 9 more wait at raft/src/node.rs:7";
        assert_eq!(line(&twelve), expected);
    }
}
