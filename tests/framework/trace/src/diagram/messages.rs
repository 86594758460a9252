//! Messages: the events of one call, put together.

use std::collections::HashMap;

use serde::Serialize;

use super::{lanes::Lanes, once::Strings};
use crate::{Event, Name};

/// Nobody.
const NONE: i64 = -1;

/// One entry per message in every column. Events are given by their places in the order of time: `send` by how far it is from the one before, the others by
/// how far they are from their `send`; 0: there is no such event.
#[derive(Default, Serialize)]
pub(super) struct Messages {
    pub(super) send: Vec<usize>,
    pub(super) deliver: Vec<usize>,
    pub(super) reply: Vec<usize>,
    pub(super) back: Vec<usize>,
    pub(super) lost: Vec<usize>,
    pub(super) from: Vec<i64>,
    pub(super) to: Vec<i64>,
    pub(super) method: Vec<usize>,
    pub(super) bytes: Vec<u64>,
    /// Its fields, and those of its answer.
    pub(super) says: Vec<usize>,
    pub(super) answer: Vec<usize>,
    /// Why it was lost.
    pub(super) why: Vec<usize>,
    /// `from 0 to 2`, and how many-th message of its kind it is there: so a schedule names it.
    pub(super) way: Vec<usize>,
    pub(super) number: Vec<u64>,
}

impl Messages {
    /// Calls whose `send` is missing (their line was broken) are left out: nobody knows between whom they went.
    pub(super) fn new<'a>(
        events: impl Iterator<Item = &'a Event>,
        lanes: &Lanes,
        strings: &mut Strings,
    ) -> Self {
        let (mut messages, mut places) = (Messages::default(), HashMap::new());
        let (mut numbers, mut last): (HashMap<(usize, usize), u64>, _) = (HashMap::new(), 0);
        for (at, event) in events.enumerate() {
            let Some(call) = event.number(Name::Call).filter(|_| event.topic() == "NET") else { continue };
            if event.name() == "send" {
                places.insert(call, (messages.send.len(), at));
                messages.send.push(at - last);
                last = at;
                let kind = messages.push(event, lanes, strings);
                let number = numbers.entry(kind).or_default();
                *number += 1;
                messages.number.push(*number);
            } else if let Some(&(place, sent)) = places.get(&call) {
                messages.note(place, at - sent, event, strings);
            }
        }
        messages
    }

    /// Returns its kind, and which way it goes.
    fn push(&mut self, event: &Event, lanes: &Lanes, strings: &mut Strings) -> (usize, usize) {
        let lane = |field| {
            lanes
                .end(event.text(field))
                .map_or(NONE, |lane| i64::try_from(lane).expect("fewer lanes than that"))
        };
        self.from.push(lane(Name::From));
        self.to.push(lane(Name::To));
        let end = |field| event.text(field).unwrap_or("");
        let (method, way) = (
            strings.of(end(Name::Method)),
            strings.of(&*format!("from {} to {}", end(Name::From), end(Name::To))),
        );
        self.method.push(method);
        self.way.push(way);
        self.bytes.push(event.number(Name::Bytes).unwrap_or(0));
        for column in [&mut self.deliver, &mut self.reply, &mut self.back, &mut self.lost] {
            column.push(0);
        }
        self.says.push(strings.of(end(Name::Says)));
        self.answer.push(strings.of(""));
        self.why.push(strings.of(""));
        (method, way)
    }

    fn note(&mut self, place: usize, later: usize, event: &Event, strings: &mut Strings) {
        match event.name() {
            "deliver" | "deliver late" => self.deliver[place] = later,
            "reply" => {
                self.reply[place] = later;
                self.answer[place] = strings.of(event.text(Name::Says).unwrap_or(""));
            }
            "return" => self.back[place] = later,
            "drop" => {
                self.lost[place] = later;
                self.why[place] = strings.of(event.text(Name::Why).unwrap_or("no reason given"));
            }
            _ => {}
        }
    }
}
