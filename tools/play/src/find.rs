//! Implements the button *find a fault from here*. It runs the search of `lab explore`, starting in
//! the middle of the run that the page shows.

use std::{fs, io, sync::Arc, time::Duration};

use run_protocol::SearchStartPoint;
use search::{Search, SearchOptions, cpu_core_count};
use serde::Serialize;

use crate::{
    program::{RunRequest, TestProgram, failure_message},
    updates::{UpdateStream, stream_updates},
};

/// The maximum number of faults that the search adds to the schedule.
const FAULTS_MAX: usize = 2;
/// The time limit, which is about as long as a user will wait.
const SEARCH_TIME_LIMIT: Duration = Duration::from_secs(10);

/// A status update for the page, sent as one line.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
enum SearchUpdate {
    /// A description of what has been tried so far.
    Tried(String),
    /// The search found faults that cause a failure. Holds their schedule lines and the failure
    /// message.
    Found { schedule: String, failure: String },
    /// The search found nothing. Holds a description of what was tried.
    Nothing(String),
    /// The search failed with this error message.
    Failed(String),
}

/// Searches from the requested time onward. Dropping the stream stops the search.
pub(crate) fn stream_fault_search(program: Arc<TestProgram>, order: RunRequest) -> UpdateStream {
    stream_updates(|sender| async move {
        let report = |text| sender.send(&SearchUpdate::Tried(text));
        let last = search_for_failing_schedule(&program, &order, report).await;
        sender.send(&last.unwrap_or_else(|error| SearchUpdate::Failed(error.to_string())));
    })
}

/// Searches for faults that make the requested run fail, and returns the final update. Calls `send`
/// with descriptions of what has been tried so far.
async fn search_for_failing_schedule(
    program: &TestProgram,
    order: &RunRequest,
    send: impl Fn(String) + Send,
) -> io::Result<SearchUpdate> {
    let folder = tempfile::tempdir()?;
    let schedule = folder.path().join("schedule");
    fs::write(&schedule, program.full_schedule(order))?;
    let options = SearchOptions {
        faults: FAULTS_MAX,
        seed: order.seed,
        time: SEARCH_TIME_LIMIT,
        unreduced: false,
        jobs: cpu_core_count(),
        start: Some(SearchStartPoint { schedule, at_ms: order.at_ms }),
    };
    let mut search = Search::new(&options, [(program.case, &program.suite)]);
    Ok(match search.search_all_levels(send).await? {
        Some((_, found)) => SearchUpdate::Found {
            schedule: found.schedule,
            failure: failure_message(found.failure),
        },
        None => SearchUpdate::Nothing(search.describe_tried_schedules()),
    })
}
