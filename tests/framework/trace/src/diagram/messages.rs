//! The messages of a run as columns of numbers.

use serde::Serialize;

use super::{Said, lanes::Lanes};
use crate::{Event, Message, Name};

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
    pub(super) from: Vec<i64>,
    pub(super) to: Vec<i64>,
    pub(super) method: Vec<usize>,
    pub(super) bytes: Vec<u64>,
    /// The fields of the request and of its reply.
    pub(super) says: Vec<usize>,
    pub(super) answer: Vec<usize>,
    /// Why the message was lost.
    pub(super) why: Vec<usize>,
    /// The route, such as `from 0 to 2`, and the message's sequence number among those of its kind
    /// on that route. A schedule identifies the message by these. The number is stored as the
    /// difference from that of the previous message, which compresses better.
    pub(super) way: Vec<usize>,
    pub(super) number: Vec<i128>,
}

impl Messages {
    pub(super) fn new(events: &[&Event], lanes: &Lanes, said: &mut Said) -> Self {
        let Said { strings, fates, .. } = said;
        let (mut columns, mut last, mut last_number) = (Messages::default(), 0, 0);
        for message in crate::Messages::new(events.iter().copied()).list {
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
            columns.abandoned.push(later(message.given_up));
            columns.from.push(lane(from));
            columns.to.push(lane(to));
            columns.method.push(strings.intern(text(Some(sent), Name::Method)));
            columns.way.push(strings.intern(&*format!("from {from} to {to}")));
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
