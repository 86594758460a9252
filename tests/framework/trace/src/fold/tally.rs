//! What is said of events that are left out.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Event, Name};

/// Fewer repetitions than this are shown.
const REPEATED_MIN: usize = 3;

/// So are those that take less than this, in microseconds.
const MICROS_MIN: u64 = 200_000;

/// How often what happened, and for how long.
#[derive(Default)]
pub(super) struct Tally {
    events: usize,
    micros: Option<(u64, u64)>,
    /// Elections begun, by candidate; and the lowest and the highest of their terms: a candidate that is alone may be behind.
    candidates: BTreeMap<String, usize>,
    terms: Option<(u64, u64)>,
    /// Messages sent, by method: how many, and the senders.
    sent: BTreeMap<String, (usize, BTreeSet<String>)>,
    /// Entries appended by who leads.
    appended: BTreeMap<String, usize>,
    /// All others.
    others: BTreeMap<String, usize>,
}

impl Tally {
    pub(super) fn new<'a>(events: impl Iterator<Item = &'a Event>) -> Self {
        let mut tally = Tally::default();
        events.for_each(|event| tally.add(event));
        tally
    }

    fn add(&mut self, event: &Event) {
        self.events += 1;
        self.micros = Some((self.micros.map_or(event.micros(), |(first, _)| first), event.micros()));
        let text = |field| event.text(field).unwrap_or_default().to_owned();
        match (event.topic(), event.name()) {
            ("VOTE", "candidate") => {
                *self.candidates.entry(text(Name::Server)).or_default() += 1;
                let term = event.number(Name::Term).unwrap_or(0);
                let (lowest, highest) = self.terms.unwrap_or((term, term));
                self.terms = Some((lowest.min(term), highest.max(term)));
            }
            ("NET", "send") => {
                // Without its service: there is little room for it.
                let method = text(Name::Method).rsplit('.').next().unwrap_or_default().to_owned();
                let (count, senders) = self.sent.entry(method).or_default();
                *count += 1;
                senders.insert(text(Name::From));
            }
            ("LOG", "appended as leader") => *self.appended.entry(text(Name::Server)).or_default() += 1,
            (topic, name) => {
                *self.others.entry(format!("{topic} {name} {}", text(Name::Server))).or_default() += 1;
            }
        }
    }

    /// Whether it is worth a line: something repeated, for a time that a reader would have to scroll through.
    pub(super) fn is_worth_it(&self) -> bool {
        let sent = self.sent.values().map(|(count, _)| count);
        let counts =
            self.candidates.values().chain(sent).chain(self.appended.values()).chain(self.others.values());
        let (first, last) = self.micros.unwrap_or_default();
        counts.max().is_some_and(|&most| most >= REPEATED_MIN) && last - first >= MICROS_MIN
    }

    /// One line.
    pub(super) fn told(&self) -> String {
        let (first, last) = self.micros.unwrap_or_default();
        let parts: Vec<String> =
            self.elections().into_iter().chain(self.entries()).chain(self.messages()).collect();
        let what = if parts.is_empty() { String::new() } else { format!(": {}", parts.join("; ")) };
        format!("{:.3} s, {} events that repeat earlier ones{what}", (last - first) as f64 / 1e6, self.events)
    }

    fn elections(&self) -> Option<String> {
        let (first, last) = self.terms?;
        let count: usize = self.candidates.values().sum();
        let names: Vec<&str> = self.candidates.keys().map(String::as_str).collect();
        let [candidates, elections] = [plural(names.len(), "candidate"), plural(count, "election")];
        let terms = if first == last { format!("term {first}") } else { format!("terms {first} to {last}") };
        Some(format!("{count} {elections} without a winner ({candidates} {}; {terms})", names.join(", ")))
    }

    /// A commit would have ended this.
    fn entries(&self) -> impl Iterator<Item = String> {
        let told = |(server, count): (&String, &usize)| {
            format!(
                "{count} {} appended by {server}, none committed",
                if *count == 1 { "entry" } else { "entries" }
            )
        };
        self.appended.iter().map(told)
    }

    fn messages(&self) -> impl Iterator<Item = String> {
        self.sent.iter().map(|(method, (count, senders))| {
            let senders: Vec<&str> =
                senders.iter().map(|name| if name.is_empty() { "?" } else { name.as_str() }).collect();
            format!("{count} × {method} from {}", senders.join(", "))
        })
    }
}

/// The start of all servers, in one line.
pub(super) fn boot<'a>(events: impl Iterator<Item = &'a Event>) -> String {
    let (mut started, mut connected, mut count) = (Vec::new(), BTreeMap::new(), 0);
    for event in events {
        count += 1;
        let server = event.text(Name::Server).unwrap_or("?");
        if !started.contains(&server) {
            started.push(server);
        }
        if let "connect" | "disconnect" = event.name() {
            connected.insert(server, event.name() == "connect");
        }
    }
    let cut_off: Vec<&str> = connected.iter().filter(|(_, is)| !**is).map(|(server, _)| *server).collect();
    let cut_off =
        if cut_off.is_empty() { String::new() } else { format!(", {} not connected", cut_off.join(", ")) };
    format!(
        "{count} events: {} {}{cut_off}",
        started.join(", "),
        if started.len() == 1 { "starts" } else { "start" }
    )
}

fn plural(count: usize, word: &str) -> String {
    format!("{word}{}", if count == 1 { "" } else { "s" })
}
