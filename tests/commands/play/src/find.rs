//! *Find a fault from here*: the search of `lab explore`, begun in the middle of the run that is on the stage.

use std::{convert::Infallible, fs, io, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt, channel::mpsc, future, stream};
use hyper::body::Frame;
use protocol::Start;
use search::{Search, Wanted, cores};
use serde::Serialize;

use crate::program::{Order, Program, message_of};

/// So many faults more than the schedule has.
const FAULTS_MAX: usize = 2;
/// As long as somebody looks on.
const TIME: Duration = Duration::from_secs(10);

/// What the page gets, a line for each.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
enum News {
    /// What has been tried so far, in words.
    Tried(String),
    /// Some faults break something: their lines, and what that is.
    Found { schedule: String, failure: String },
    /// Nothing was found; what was tried, in words.
    Nothing(String),
    /// The search could not be done.
    Failed(String),
}

/// Searches from the moment on that is asked for. Ends when the stream is dropped.
pub(crate) fn from_here(
    program: Arc<Program>,
    order: Order,
) -> impl Stream<Item = Result<Frame<Bytes>, Infallible>> + Send {
    let (sender, receiver) = mpsc::unbounded();
    let work = async move {
        // A page that does not listen any more has dropped this, too.
        let send = |news| drop(sender.unbounded_send(news));
        let last = search(&program, &order, |text| send(News::Tried(text))).await;
        send(last.unwrap_or_else(|error| News::Failed(error.to_string())));
    };
    // The work says nothing but what it sends, and so in that order.
    let work = work.into_stream().filter_map(|()| future::ready(None));
    stream::select(receiver, work).map(|news| {
        let line = serde_json::to_string(&news).expect("plain data always encodes") + "\n";
        Ok(Frame::data(line.into()))
    })
}

async fn search(program: &Program, order: &Order, send: impl Fn(String) + Send) -> io::Result<News> {
    let folder = tempfile::tempdir()?;
    let schedule = folder.path().join("schedule");
    fs::write(&schedule, program.whole(order))?;
    let wanted = Wanted {
        faults: FAULTS_MAX,
        seed: order.seed,
        time: TIME,
        unreduced: false,
        jobs: cores(),
        start: Some(Start { schedule, at_ms: order.at_ms }),
    };
    let mut search = Search::new(&wanted, [(program.case, &program.suite)]);
    Ok(match search.all_levels(send).await? {
        Some((_, found)) => News::Found { schedule: found.schedule, failure: message_of(found.failure) },
        None => News::Nothing(search.sentence()),
    })
}
