//! The messages of a run as columns of numbers.

use serde::Serialize;

use super::{Said, lanes::Lanes};
use crate::{Event, Message, Name, Trace};

/// Marks a sender or receiver that has no lane.
const NO_LANE: i64 = -1;

/// The messages of a run as columns, each with one element per message. Events are identified by
/// their index in time order. `send` is the offset from the previous message's `send`. `deliver`,
/// `late`, `reply`, `back`, `lost` and `abandoned` are offsets from the message's own `send`, where
/// 0 means that there is no such event.
#[derive(Default, Serialize)]
pub(super) struct Messages {
    pub(super) send: Vec<usize>,
    pub(super) deliver: Vec<usize>,
    /// The last delivery for which no caller waits, such as that of a duplicate.
    pub(super) late: Vec<usize>,
    pub(super) reply: Vec<usize>,
    pub(super) back: Vec<usize>,
    pub(super) lost: Vec<usize>,
    pub(super) abandoned: Vec<usize>,
    /// An index into [`Said::fates`](super::Said).
    pub(super) fate: Vec<usize>,
    /// An index into [`Said::routes`](super::Said).
    pub(super) route: Vec<usize>,
    pub(super) bytes: Vec<u64>,
    /// The fields of the request and of its reply.
    pub(super) says: Vec<usize>,
    pub(super) answer: Vec<usize>,
    /// Why the message was lost.
    pub(super) why: Vec<usize>,
    /// The message's sequence number among those of its route, by which a schedule identifies it.
    /// It is stored as the difference from that of the previous message, which compresses better.
    pub(super) number: Vec<i128>,
}

/// What all requests of one method from one sender to one receiver have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub(super) struct Route {
    /// The lanes of the sender and the receiver.
    from: i64,
    to: i64,
    /// String indexes of the method, and of a text such as `from 0 to 2`.
    method: usize,
    way: usize,
}

impl Messages {
    pub(super) fn new(trace: &Trace, events: &[&Event], lanes: &Lanes, said: &mut Said) -> Self {
        let Said { strings, fates, routes, .. } = said;
        let (mut columns, mut last, mut last_number) = (Messages::default(), 0, 0);
        // These come last, so that the other events keep their indexes.
        let notices = trace.events.iter().filter(|event| event.is_undeliverable_notice());
        for message in crate::Messages::new(events.iter().copied().chain(notices)).list {
            let Message { from, to, sent, .. } = message;
            let later = |at: Option<usize>| at.map_or(0, |at| at - sent);
            let lane = |name| {
                lanes
                    .lane_of_endpoint(name)
                    .and_then(|lane| lane.try_into().ok())
                    .unwrap_or(NO_LANE)
            };
            let text =
                |at: Option<usize>, field| at.and_then(|at| events[at].text(field)).unwrap_or("");
            columns.send.push(sent - std::mem::replace(&mut last, sent));
            columns.deliver.push(later(message.delivered_in_time));
            columns.late.push(later(message.delivered_late));
            columns.fate.push(fates.intern(&message.fate()));
            columns.reply.push(later(message.replied));
            columns.back.push(later(message.returned));
            columns.lost.push(later(message.dropped));
            // No reply to an undeliverable request exists that its caller could have missed.
            columns.abandoned.push(later(message.given_up.filter(|_| !message.is_undeliverable)));
            columns.route.push(routes.intern(&Route {
                from: lane(from),
                to: lane(to),
                method: strings.intern(text(Some(sent), Name::Method)),
                way: strings.intern(&*format!("from {from} to {to}")),
            }));
            let number = i128::from(message.number);
            columns.number.push(number - std::mem::replace(&mut last_number, number));
            columns.bytes.push(events[sent].number(Name::Bytes).unwrap_or(0));
            columns.says.push(strings.intern(text(Some(sent), Name::Says)));
            columns.answer.push(strings.intern(text(message.replied, Name::Says)));
            columns.why.push(strings.intern(text(message.dropped, Name::Why)));
        }
        columns
    }
}
