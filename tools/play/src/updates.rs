//! Streams the progress of a slow request to the page, as one line of JSON for each update.

use std::convert::Infallible;

use bytes::Bytes;
use futures::{
    FutureExt, StreamExt,
    channel::mpsc::{self, UnboundedSender},
    future,
    stream::{self, BoxStream},
};
use hyper::body::Frame;
use serde::Serialize;

/// The body of a response that consists of updates.
pub(crate) type UpdateStream = BoxStream<'static, Result<Frame<Bytes>, Infallible>>;

/// Adds updates to an [`UpdateStream`].
pub(crate) struct UpdateSender(UnboundedSender<String>);

impl UpdateSender {
    /// Sends one update.
    pub(crate) fn send(&self, update: &impl Serialize) {
        let line = serde_json::to_string(update).expect("plain data always encodes") + "\n";
        // This fails only if the receiver is gone, and the work is then dropped too.
        self.0.unbounded_send(line).ok();
    }
}

/// Returns the updates that `work` sends. Dropping the stream stops the work.
pub(crate) fn stream_updates<F>(work: impl FnOnce(UpdateSender) -> F) -> UpdateStream
where
    F: Future<Output = ()> + Send + 'static,
{
    let (sender, receiver) = mpsc::unbounded();
    // The future yields no items itself, so all updates arrive through the channel, in order.
    let work = work(UpdateSender(sender)).into_stream().filter_map(|()| future::ready(None));
    stream::select(receiver, work).map(|line| Ok(Frame::data(line.into()))).boxed()
}
