//! Reports where a run's tasks are waiting once the run has stopped making progress.

use std::{backtrace::Backtrace, collections::BTreeMap, future::Future, iter};

use labrpc::tasks::{self, Waiting};

use crate::{
    places::{self, RelevantFrames, SourceLine},
    system::stuck,
};

/// Printed instead of a location for a task that nothing can wake.
const NO_WAKER_TEXT: &str = "a future that will never wake its task";

/// The hint that a report prints below the backtrace of a thread that was in `std::thread::sleep`.
const THREAD_SLEEP_HINT: &str = "the thread sleeps in std::thread::sleep: that blocks all other tasks and stops virtual time; \
                     use tokio::time::sleep(…).await instead";

/// The maximum number of servers or other task owners that one line of the report names.
const OWNERS_PER_LINE_MAX: usize = 5;

/// The maximum number of lines in the report of where tasks wait.
const REPORT_LINES_MAX: usize = 16;

/// A description of a run that makes no progress.
#[derive(Default)]
pub(crate) struct StallReport {
    /// The test's own current line, if it is known.
    pub(crate) test: Option<SourceLine>,
    /// A sentence for each relevant source line.
    pub(crate) places: Vec<String>,
}

/// Asks all tracked tasks where they are waiting. `body`, the test itself, must be polled so that
/// it can answer.
pub(crate) async fn locate_waiting_tasks(body: impl Future) -> StallReport {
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
    StallReport {
        test: test.and_then(|stack| places::relevant_frames_of(stack).test),
        places: describe_wait_locations(&waiting),
    }
}

/// Returns where the test's thread is running or blocked.
pub(crate) fn describe_test_thread_location() -> StallReport {
    let Some(stack) = stuck::test_thread_backtrace() else { return StallReport::default() };
    let RelevantFrames { places, test } = places::relevant_frames_of(&stack);
    let verbs = iter::once("the test's thread was at").chain(iter::repeat("called from"));
    let mut places: Vec<String> =
        places.iter().zip(verbs).map(|(place, verb)| format!("{verb} {place}")).collect();
    if places::is_in_thread_sleep(&stack) {
        places.push(THREAD_SLEEP_HINT.to_owned());
    }
    StallReport { test, places }
}

/// Returns the innermost line of a lab or a test that the test's thread is executing.
pub(crate) fn current_source_line() -> Option<SourceLine> {
    places::relevant_frames_of(&stuck::test_thread_backtrace()?).places.into_iter().next()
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
    StallReport { test: None, places: sentence.into_iter().collect() }
}

/// Returns a sentence for each location, listing the tasks that wait there.
fn describe_wait_locations(waiting: &[Waiting]) -> Vec<String> {
    let mut by_place: BTreeMap<String, BTreeMap<String, usize>> = BTreeMap::new();
    for task in waiting.iter().filter(|task| !task.nested) {
        let owner = task.owner.as_deref().map_or_else(|| "the test".to_owned(), owner_display_name);
        let mut seen: Vec<String> = task.stacks.iter().filter_map(format_wait_location).collect();
        if task.stacks.is_empty() {
            // Nothing has cloned the task's waker, so nothing can wake it.
            seen.push(NO_WAKER_TEXT.to_owned());
        }
        seen.sort_unstable();
        seen.dedup();
        for place in seen {
            *by_place.entry(place).or_default().entry(owner.clone()).or_default() += 1;
        }
    }
    let hidden = by_place.len().saturating_sub(REPORT_LINES_MAX);
    let mut lines: Vec<String> =
        by_place.into_iter().take(REPORT_LINES_MAX).map(format_report_line).collect();
    // Move the test's lines to the front. The lines are sorted by source path so far, which does
    // not put the test first.
    lines.sort_by_key(|line| !line.starts_with("the test"));
    if hidden > 0 {
        lines.push(format!("{hidden} more source lines with waiting tasks are not shown"));
    }
    lines
}

/// Returns the display name of a task's owner. An owner that is just a number is a server, so `0`
/// becomes `server 0`.
fn owner_display_name(owner: &str) -> String {
    let is_number = owner.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { format!("server {owner}") } else { owner.to_owned() }
}

/// Formats the innermost relevant source line of a backtrace, followed by the test's line if that
/// is different.
fn format_wait_location(stack: &Backtrace) -> Option<String> {
    let RelevantFrames { places, test } = places::relevant_frames_of(stack);
    let innermost = places.into_iter().next()?;
    let test = test.filter(|test| *test != innermost);
    Some(
        test.map_or_else(
            || innermost.to_string(),
            |test| format!("{innermost}, called from {test}"),
        ),
    )
}

/// Formats one line of the report, such as `server 0 waits at raft/src/node.rs:7`. `owners` maps
/// each owner to the number of its tasks that wait there.
fn format_report_line((place, owners): (String, BTreeMap<String, usize>)) -> String {
    let several = |(owner, tasks): (&String, &usize)| match tasks {
        1 => owner.clone(),
        tasks => format!("{owner} ({tasks} tasks)"),
    };
    let verb = if owners.len() == 1 { "waits" } else { "wait" };
    let named: Vec<String> = owners.iter().take(OWNERS_PER_LINE_MAX).map(several).collect();
    let more = match owners.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let at = if place == NO_WAKER_TEXT { "for" } else { "at" };
    format!("{}{more} {verb} {at} {place}", named.join(", "))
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

    #[test]
    fn a_long_list_of_waiting_servers_is_truncated() {
        let line = |owners: &[&str]| {
            let owners = owners.iter().map(|owner| (owner_display_name(owner), 1)).collect();
            format_report_line(("raft/src/node.rs:7".into(), owners))
        };
        assert_eq!(line(&["0"]), "server 0 waits at raft/src/node.rs:7");
        assert_eq!(
            line(&["ctrler0", "server-100-1"]),
            "ctrler0, server-100-1 wait at raft/src/node.rs:7"
        );
        let twelve: Vec<String> = (10..22).map(|number| number.to_string()).collect();
        let twelve: Vec<&str> = twelve.iter().map(String::as_str).collect();
        let expected = "server 10, server 11, server 12, server 13, server 14 and 7 more wait at raft/src/node.rs:7";
        assert_eq!(line(&twelve), expected);
    }
}
