//! An index that groups the events of each request and its reply.

use rustc_hash::FxHashMap;
use serde::Serialize;

use crate::{Event, EventKind, Name};

/// One request and its reply. Events are identified by their position in the indexed list.
#[derive(Clone, Copy, Debug, Default)]
pub struct Message<'a> {
    /// The sender; empty if the test has not named it.
    pub from: &'a str,
    /// The receiver.
    pub to: &'a str,
    /// The method, without the name of its service.
    pub method: &'a str,
    /// The request's sequence number, starting at 1, among the requests of this method from this
    /// sender to this receiver.
    pub number: u64,
    /// The event at which the request is sent.
    pub sent: usize,
    /// The event at which its handler starts. For a duplicated request, this is the last delivery.
    pub delivered: Option<usize>,
    /// The delivery for which the caller is still waiting.
    pub delivered_in_time: Option<usize>,
    /// The last delivery for which no caller is waiting.
    pub delivered_late: Option<usize>,
    /// Whether the network has delivered it more than once.
    pub is_duplicated: bool,
    /// The event at which the reply leaves the server.
    pub replied: Option<usize>,
    /// The event at which the reply reaches the caller.
    pub returned: Option<usize>,
    /// The event at which the caller learns that there is no reply.
    pub dropped: Option<usize>,
    /// Whether the receiver could not be reached at all. The caller may not have learned that yet.
    pub is_undeliverable: bool,
    /// The event at which the caller drops the call. It then sees neither a reply nor a failure.
    pub given_up: Option<usize>,
}

/// What had become of a request and its reply when the trace ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    /// The reply reached the caller.
    Returned,
    /// The sender could not reach the receiver, because one of them was down or cut off.
    Undeliverable,
    /// The network lost the request.
    RequestLost,
    /// The request arrived, but the call failed.
    ReplyLost,
    /// Neither an arrival nor a failure is recorded.
    RequestUnderWay,
    /// The request arrived, and its handler has not replied.
    Unanswered,
    /// The reply was sent, and neither its arrival nor a failure is recorded.
    ReplyUnderWay,
}

impl Message<'_> {
    /// Returns what became of the message.
    pub fn fate(&self) -> Fate {
        match (self.delivered_in_time, self.dropped) {
            _ if self.returned.is_some() => Fate::Returned,
            (None, _) if self.is_undeliverable => Fate::Undeliverable,
            (None, Some(_)) => Fate::RequestLost,
            (Some(_), Some(_)) => Fate::ReplyLost,
            _ if self.replied.is_some() => Fate::ReplyUnderWay,
            (Some(_), None) => Fate::Unanswered,
            (None, None) => Fate::RequestUnderWay,
        }
    }

    /// Returns the message's name in a schedule, such as `request_vote 2 from 1 to 2`.
    pub fn name(&self) -> String {
        format!("{} {} from {} to {}", self.method, self.number, self.from, self.to)
    }
}

/// All messages of a run. Those whose `send` is on a damaged line are left out.
pub struct Messages<'a> {
    /// The messages, in the order in which they were sent.
    pub list: Vec<Message<'a>>,
    /// Maps a message's number, which is the `call` field of its events, to its index in `list`.
    places: FxHashMap<u64, usize>,
}

impl<'a> Messages<'a> {
    /// Builds the index of these events.
    pub fn new(events: impl IntoIterator<Item = &'a Event>) -> Self {
        let mut messages = Messages { list: Vec::new(), places: FxHashMap::default() };
        let mut numbers: FxHashMap<_, u64> = FxHashMap::default();
        for (at, event) in
            events.into_iter().enumerate().filter(|(_, event)| event.is_message_step())
        {
            let what = event.kind();
            if let EventKind::Sends { call, from, to, .. } = what {
                let method = event.method();
                let number = *numbers
                    .entry((method, from, to))
                    .and_modify(|number| *number += 1)
                    .or_insert(1);
                messages.places.insert(call, messages.list.len());
                messages.list.push(Message {
                    from,
                    to,
                    method,
                    number,
                    sent: at,
                    ..Message::default()
                });
            } else if let Some(place) = messages.index_of_message(event) {
                let message = &mut messages.list[place];
                match what {
                    EventKind::Delivers { .. } => {
                        message.is_duplicated = message.delivered.replace(at).is_some();
                        if event.name() == "deliver" {
                            message.delivered_in_time = Some(at);
                        } else {
                            message.delivered_late = Some(at);
                        }
                    }
                    EventKind::Replies { .. } => message.replied = Some(at),
                    EventKind::Returns { .. } => message.returned = Some(at),
                    EventKind::Drops { why, .. } => {
                        message.dropped = Some(at);
                        message.is_undeliverable |= why == "undeliverable";
                    }
                    EventKind::IsUndeliverable { .. } => message.is_undeliverable = true,
                    EventKind::GivesUp { .. } => message.given_up = Some(at),
                    _ => {}
                }
            }
        }
        messages
    }

    /// Returns the message to which an event belongs.
    pub fn message_of_event(&self, event: &Event) -> Option<&Message<'a>> {
        Some(&self.list[self.index_of_message(event)?])
    }

    /// Returns the index in `list` of the message to which an event belongs.
    fn index_of_message(&self, event: &Event) -> Option<usize> {
        self.places.get(&event.number(Name::Call).filter(|_| event.topic() == "NET")?).copied()
    }
}
