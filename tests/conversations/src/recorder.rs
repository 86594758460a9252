//! A simulated network that writes down its messages.

use std::{
    collections::BTreeMap,
    env,
    fmt::{Debug, Display},
    fs,
    path::Path,
    pin::{Pin, pin},
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use labgob::fields::Contents;
use labrpc::{End, Latency, Listener, Network};
use tokio::time::{sleep, timeout};

use crate::message::{IdOwners, describe};

/// Long enough for many RPCs, but shorter than any clerk's pause or timeout.
pub(crate) const MOMENT: Duration = Duration::from_millis(15);
/// Long enough for any election or shard move.
pub(crate) const LONG_TIME: Duration = Duration::from_secs(5);
/// Follows a message until it has arrived.
const LOST: &str = " (lost)";

/// Returns the name of the end through which `from` calls `to`.
pub(crate) fn link(from: &str, to: &str) -> String {
    format!("{from} → {to}")
}

/// Runs a call until it waits for the network. Its client then pauses until the script
/// continues the call, so the transcript does not depend on how long the next events take.
pub(crate) async fn run_until_blocked(call: Pin<&mut impl Future<Output: Debug>>) {
    timeout(MOMENT, call).await.expect_err("the call is blocked");
}

#[derive(Default)]
struct Transcript {
    lines: Vec<String>,
    /// For each call, the index of the line with its latest message.
    line_of_call: BTreeMap<u64, usize>,
    /// The index of the line with the script's latest event.
    latest_event: usize,
    id_owners: IdOwners,
}

/// A network and the transcript of its messages. Clones are handles to the same recorder.
#[derive(Clone)]
pub(crate) struct Recorder {
    pub(crate) network: Network,
    transcript: Arc<Mutex<Transcript>>,
}

impl Recorder {
    pub(crate) fn new() -> Self {
        Self { network: Network::new(1, Latency::Quick), transcript: Arc::default() }
    }

    fn transcript(&self) -> MutexGuard<'_, Transcript> {
        self.transcript.lock().expect("no script has panicked")
    }

    /// Creates an end whose messages are left out of the transcript.
    pub(crate) fn silent_end(&self, from: &str, to: &str) -> End {
        let name = link(from, to);
        let end = self.network.make_end(&name);
        self.network.connect(&name, to);
        self.network.enable(&name, true);
        end
    }

    /// Creates an end whose messages are recorded.
    pub(crate) fn end(&self, from: &str, to: &str) -> End {
        let end = self.silent_end(from, to);
        let listener = LinkListener { recorder: self.clone(), from: from.into(), to: to.into() };
        self.network.listen(link(from, to), Arc::new(listener));
        end
    }

    /// Discards the messages of the script's setup, and starts the transcript with a comment.
    pub(crate) fn begin(&self, comment: &str) {
        let mut transcript = self.transcript();
        transcript.lines = comment_lines(comment).collect();
        transcript.line_of_call.clear();
    }

    /// Starts a new paragraph with a comment.
    pub(crate) fn comment(&self, comment: &str) {
        self.transcript().lines.extend([String::new()].into_iter().chain(comment_lines(comment)));
    }

    /// Records something that the script does.
    pub(crate) fn event(&self, event: impl Display) {
        let mut transcript = self.transcript();
        transcript.latest_event = transcript.lines.len();
        transcript.lines.push(format!("> {event}"));
    }

    /// Records a result or a state that the script has observed.
    pub(crate) fn observe(&self, fact: impl Display) {
        self.transcript().lines.push(format!("  {fact}"));
    }

    /// Records an event, runs a call to its end, and records the call's result.
    pub(crate) async fn call(&self, event: &str, call: impl Future<Output: Debug>) {
        self.event(event);
        let result = format!("{:?}", timeout(LONG_TIME, call).await.expect("the call returns"));
        self.observe(format!("the call returns {result}").trim_end_matches(" ()"));
    }

    /// Starts a call, and loses its first reply on `link`. The client has not noticed that yet.
    pub(crate) async fn lose_reply(&self, link: &str, call: Pin<&mut impl Future<Output: Debug>>) {
        self.network.hold_replies(link);
        run_until_blocked(call).await;
        self.network.lose_held(link);
    }

    /// Works like `call`, but the first reply on `link` is lost.
    pub(crate) async fn call_with_lost_reply(
        &self,
        event: &str,
        link: &str,
        call: impl Future<Output: Debug>,
    ) {
        let mut call = pin!(call);
        self.call(event, async {
            self.lose_reply(link, call.as_mut()).await;
            call.await
        })
        .await;
    }

    /// Lets `passing` requests on `link` through, and keeps the next one in the network until
    /// `deliver_delayed`. The client pauses as soon as it has sent that request.
    pub(crate) async fn delay_request(
        &self,
        link: &str,
        passing: u64,
        mut call: Pin<&mut impl Future<Output: Debug>>,
    ) {
        self.network.keep_requests(link, passing);
        while self.network.kept(link) == 0 {
            timeout(Duration::from_millis(1), call.as_mut()).await.expect_err("the call goes on");
        }
        self.network.keep_no_requests(link);
    }

    /// Delivers the request that `delay_request` has kept. Nobody waits for its reply any more.
    pub(crate) async fn deliver_delayed(&self, link: &str) {
        self.event("the delayed request arrives");
        self.network.deliver_kept(link, 1);
        sleep(MOMENT).await;
    }

    /// Compares the transcript with a file, or writes the file if `UPDATE_CONVERSATIONS` is set.
    pub(crate) fn check(&self, file: &str) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
        let actual = self.transcript().lines.join("\n") + "\n";
        if env::var_os("UPDATE_CONVERSATIONS").is_some() {
            fs::write(&path, &actual).expect("the transcript can be written");
        }
        let expected = fs::read_to_string(&path).unwrap_or_default();
        assert!(actual.lines().eq(expected.lines()), "the run differs from {file}:\n{actual}");
    }
}

fn comment_lines(comment: &str) -> impl Iterator<Item = String> {
    comment.lines().map(|line| format!("# {}", line.trim()))
}

/// Records the messages of one end.
struct LinkListener {
    recorder: Recorder,
    from: String,
    to: String,
}

impl LinkListener {
    fn record_message(&self, call: u64, arrow: char, message: &dyn Contents) {
        let Transcript { lines, line_of_call, id_owners, .. } = &mut *self.recorder.transcript();
        let text = describe(message, &self.from, id_owners);
        line_of_call.insert(call, lines.len());
        lines.push(format!("{} {arrow} {}: {text}{LOST}", self.from, self.to));
    }

    fn record_arrival(&self, call: u64) {
        let Transcript { lines, line_of_call, latest_event, .. } = &mut *self.recorder.transcript();
        let index = line_of_call[&call];
        let remark = if index < *latest_event { " (delayed)" } else { "" };
        lines[index] = lines[index].replace(LOST, remark);
    }
}

impl Listener for LinkListener {
    fn asks(&self, call: u64, request: &dyn Contents) {
        self.record_message(call, '→', request);
    }

    fn arrives(&self, call: u64) {
        self.record_arrival(call);
    }

    fn answers(&self, call: u64, reply: &dyn Contents, _is_heard: bool) {
        self.record_message(call, '←', reply);
    }

    fn returns(&self, call: u64) {
        self.record_arrival(call);
    }
}
