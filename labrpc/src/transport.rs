//! Lets another crate take the place of the simulated network. The labs' code calls through an
//! [`End`](crate::End), so it then runs unchanged between real machines.

use std::{any::Any, cell::Cell, future::poll_fn, pin::Pin, task::Poll, time::Duration};

use futures::future::BoxFuture;
use labgob::Tag;
use serde::de::DeserializeOwned;
use tarpc::context::Context;
use tokio::time::{AnySleep, Instant};

/// Delivers the calls of an end that [`End::over`](crate::End::over) has created. In its methods,
/// `is_strict` is true if the caller has asked for [`strict`](crate::ClientEnd::strict).
pub trait Transport: Any + Send + Sync {
    /// Sends an encoded request at most once. The future returns the encoded reply, or `None` if
    /// the call fails.
    fn call(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
        is_strict: bool,
    ) -> BoxFuture<'_, Option<Vec<u8>>>;

    /// Reports that a reply is unreadable. Unless this panics, the reply counts as lost.
    fn report_unreadable_reply(&self, problem: &str, is_strict: bool);

    /// Returns the name of the server that receives the calls, if that is known.
    fn server_name(&self) -> Option<String>;
}

/// Decodes a reply from `transport`. Its tag is ignored, because the type may have another path in
/// the program that has sent it.
pub(crate) fn decode_reply<Resp: DeserializeOwned>(
    transport: &dyn Transport,
    mut reply: Vec<u8>,
    is_strict: bool,
) -> Option<Resp> {
    Tag::of::<Resp>().replace(&mut reply);
    let report = |error| {
        transport.report_unreadable_reply(&format!("cannot decode a reply: {error}"), is_strict);
    };
    labgob::decode(&reply).map_err(report).ok()
}

thread_local! {
    /// The last time at which any call that is being polled made progress.
    static LAST_PROGRESS: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Reports when a call last transferred a part of a large message, which extends the timeouts
/// around it. A transport calls this while that call is being polled.
pub fn report_progress(at: Option<Instant>) {
    LAST_PROGRESS.set(LAST_PROGRESS.get().max(at));
}

/// Runs `attempt`, and returns its result. Returns `None` once `idle_max` has passed in which none
/// of its calls has [made progress](report_progress). On the simulated network the size of a
/// message costs no time, so there this is an ordinary timeout. It resets the caller's `timer`,
/// which is cheaper than creating one for each attempt.
///
/// # Cancel safety
/// The timer can be used again after this future has been dropped.
pub async fn idle_timeout_with<T>(
    mut timer: Pin<&mut impl AnySleep>,
    idle_max: Duration,
    mut attempt: Pin<&mut impl Future<Output = T>>,
) -> Option<T> {
    let mut end = Instant::now() + idle_max;
    timer.as_mut().reset(end);
    poll_fn(|context| {
        // Pass any progress on to an enclosing timeout, so that it is extended too.
        let outer = LAST_PROGRESS.take();
        let done = attempt.as_mut().poll(context);
        let progress = LAST_PROGRESS.get();
        LAST_PROGRESS.set(progress.max(outer));
        if let Poll::Ready(done) = done {
            return Poll::Ready(Some(done));
        }
        end = end.max(progress.map_or(end, |at| at + idle_max));
        while timer.as_mut().poll(context).is_ready() {
            if timer.deadline() >= end {
                return Poll::Ready(None);
            }
            timer.as_mut().reset(end);
        }
        Poll::Pending
    })
    .await
}
