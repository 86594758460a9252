//! Shows the messages that led to a failure, with each reply beside its request.
//!
//! One rule chooses them: they are the last exchanges of the server that the failure concerns, or
//! of all servers if it concerns none in particular. Equal exchanges are folded into the latest.

use std::{collections::HashMap, fmt::Write as _};

use referee::RecordedMessage;
use run_protocol::course::lab_of_part;
use runner::output::{TERMINAL_COLUMNS, wrap};
use trace::{Event, EventKind, Fate, Message, Messages, Name, Trace, invariants::suspect::Suspect};

/// The number of different exchanges that a full report lists.
const ROWS_MAX: usize = 30;
/// A request or a reply that takes this long is unusual, even on an unreliable network.
const SLOW_MICROS_MIN: u64 = 100_000;
/// Equal exchanges with several receivers share a row if they end within this time.
const BROADCAST_MICROS_MAX: u64 = 60_000;

/// A request and what became of it.
#[derive(Clone, Copy)]
pub(crate) struct Exchange<'a> {
    pub(crate) message: Message<'a>,
    events: &'a [Event],
}

impl<'a> Exchange<'a> {
    /// Returns the exchanges among `events`, without requests that are still under way.
    pub(crate) fn all(events: &'a [Event]) -> Vec<Self> {
        let messages = Messages::new(events).list.into_iter();
        let ended = messages.filter(|message| message.fate() != Fate::RequestUnderWay);
        ended.map(|message| Self { message, events }).collect()
    }

    pub(crate) fn request(&self) -> RecordedMessage<'a> {
        let sent = &self.events[self.message.sent];
        let [method, text] = [Name::Method.text(), "says"].map(|it| sent.text(it).unwrap_or(""));
        RecordedMessage { method, text }
    }

    fn reply(&self) -> Option<&'a str> {
        Some(self.events[self.message.replied?].text("says").unwrap_or("…"))
    }

    /// Returns the index of the last event at which the request or its reply has moved.
    fn end(&self) -> usize {
        let Message { sent, delivered, replied, returned, .. } = self.message;
        returned.or(replied).max(delivered).unwrap_or(sent)
    }

    fn micros(&self) -> u64 {
        self.events[self.end()].micros()
    }

    /// Returns what was lost or took unusually long, if anything.
    fn remark(&self) -> Option<String> {
        let Message { sent, delivered, replied, returned, .. } = self.message;
        let slow = |what, from: Option<usize>, to: Option<usize>| {
            let micros = self.events[to?].micros().saturating_sub(self.events[from?].micros());
            (micros >= SLOW_MICROS_MIN).then(|| format!("{what} took {:.1}s", micros as f64 / 1e6))
        };
        match self.message.fate() {
            _ if delivered.is_none() => Some("not delivered".to_owned()),
            Fate::ReplyLost => Some("reply lost".to_owned()),
            Fate::Unanswered => Some("no reply yet".to_owned()),
            _ => slow("request", Some(sent), delivered)
                .or_else(|| slow("reply", replied, returned))
                .or_else(|| slow("handler", delivered, replied)),
        }
    }

    /// Describes the request and its reply, with the solution's own names. It leaves out an ID that
    /// only names the sender, and the fields in which the reply repeats the request.
    pub(crate) fn text(&self) -> String {
        let Message { from, method, delivered, .. } = self.message;
        let names_sender = |field: &str| {
            let is_id = |name: &str| name.to_lowercase().ends_with("id");
            field.split_once('=').is_some_and(|(name, value)| is_id(name) && value == from)
        };
        let request = split_outside_brackets(delivered.map_or("", |_| self.request().text));
        let mut text = method.to_owned();
        text.extend(request.iter().filter(|it| !names_sender(it)).map(|it| shortened(it)));
        if let Some(mut reply) = self.reply().map(split_outside_brackets) {
            if reply.iter().any(|field| !request.contains(field)) {
                reply.retain(|field| !request.contains(field));
            }
            text += " ←";
            text.extend(reply.into_iter().map(shortened));
        }
        text.extend(self.remark().map(|remark| format!(" ({remark})")));
        text
    }

    /// Returns a value that an exchange shares with its repetitions.
    fn key(&self) -> (&'a str, &'a str, &'a str, Option<&'a str>, Option<&'a str>, Fate) {
        let Message { from, to, method, delivered, .. } = self.message;
        let request = delivered.map(|_| self.request().text);
        (from, to, method, request, self.reply(), self.message.fate())
    }
}

/// Equal exchanges of one sender.
struct FoldedExchanges<'a> {
    latest: Exchange<'a>,
    receivers: Vec<&'a str>,
    /// How often each receiver has had the exchange.
    count: usize,
}

impl FoldedExchanges<'_> {
    fn lines(&self) -> String {
        let Self { latest, receivers, count } = self;
        let mut text = latest.text();
        if *count > 1 && latest.message.delivered.is_some() {
            write!(text, " ({count}×)").expect("writing to a String cannot fail");
        }
        let seconds = latest.micros() as f64 / 1e6;
        let start = format!("{seconds:9.3}  {} → {}  ", latest.message.from, receivers.join(", "));
        wrap(&text, &start, &" ".repeat(11), TERMINAL_COLUMNS).trim_end().to_owned()
    }
}

/// Returns a heading and the last exchanges before a trace's failure. Each may have several lines.
/// The result is empty if no message was sent.
pub(crate) fn before_failure(trace: &Trace) -> Vec<String> {
    let is_failure = |event: &Event| matches!(event.kind(), EventKind::Fails { .. });
    let failure = trace.events.iter().position(is_failure);
    let suspect = failure.and_then(|at| Suspect::of(&trace.events[at]));
    let events = &trace.events[..failure.unwrap_or(trace.events.len())];
    let end = events.partition_point(|it| suspect.is_none_or(|whom| it.micros() <= whom.micros));
    let mut all = Exchange::all(&events[..end]);
    // Raft's messages would bury those of a service.
    let is_accused = suspect.is_some_and(|it| it.accusation.is_some());
    if lab_of_part(&trace.header.part).solution != "raft" && !is_accused {
        let mut is_of_raft = HashMap::new();
        all.retain(|it| {
            let request = it.request();
            !*is_of_raft.entry(request.method).or_insert_with(|| request.meaning("").is_some())
        });
    }
    all.sort_by_key(Exchange::end);
    let server = suspect.map(|it| it.server);
    all.retain(|it| server.is_none_or(|server| [it.message.from, it.message.to].contains(&server)));
    // Requests that cannot be delivered never stop. They matter only if they follow the last
    // delivered request and have the same sender, or if nothing has been delivered at all.
    if let Some(last) = all.iter().copied().rfind(|it| it.message.delivered.is_some()) {
        let is_sequel =
            |it: &Exchange<'_>| it.message.from == last.message.from && it.end() > last.end();
        all.retain(|it| it.message.fate() != Fate::Undeliverable || is_sequel(it));
    }
    let heading = match server {
        _ if all.is_empty() => return Vec::new(),
        Some(name) if name.parse::<u64>().is_ok() => format!("last messages of server {name}:"),
        Some(name) => format!("last messages of {name}:"),
        None => "last messages:".to_owned(),
    };
    let rows = fold(&all);
    [format!("    {heading}")]
        .into_iter()
        .chain(rows.iter().rev().map(FoldedExchanges::lines))
        .collect()
}

/// Returns the last different exchanges, the latest first.
fn fold<'a>(all: &[Exchange<'a>]) -> Vec<FoldedExchanges<'a>> {
    let mut counts = HashMap::new();
    all.iter().for_each(|it| *counts.entry(it.key()).or_insert(0) += 1);
    let mut rows: Vec<FoldedExchanges<'a>> = Vec::new();
    for &latest in all.iter().rev() {
        let Some(times) = counts.remove(&latest.key()) else { continue };
        let is_same_broadcast = |row: &&mut FoldedExchanges<'_>| {
            let is_alike =
                row.count == times && row.latest.micros() <= latest.micros() + BROADCAST_MICROS_MAX;
            (is_alike || latest.message.delivered.is_none())
                && row.latest.message.from == latest.message.from
                && row.latest.text() == latest.text()
        };
        let is_full = rows.len() == ROWS_MAX;
        match rows.iter_mut().find(is_same_broadcast) {
            Some(row) if row.receivers.contains(&latest.message.to) => {}
            Some(row) => {
                row.receivers.push(latest.message.to);
                row.receivers.sort_unstable();
            }
            None if is_full => break,
            None => {
                let receivers = vec![latest.message.to];
                rows.push(FoldedExchanges { latest, receivers, count: times });
            }
        }
    }
    rows
}

/// Returns a field after a space. A list of structs, such as log entries, keeps only its length.
fn shortened(field: &str) -> String {
    let list = field.strip_suffix(']').and_then(|field| field.split_once('['));
    let Some((name, elements)) =
        list.filter(|(name, elements)| !name.contains(['"', '(']) && elements.starts_with('('))
    else {
        return format!(" {field}");
    };
    match split_outside_brackets(elements)[..] {
        [.., "…", count, "in", "all"] => format!(" {name}[{count} items]"),
        [_] => format!(" {name}[1 item]"),
        ref all => format!(" {name}[{} items]", all.len()),
    }
}

/// Splits a message's text at the spaces that are neither in brackets nor in a string.
fn split_outside_brackets(text: &str) -> Vec<&str> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0_usize, false, false);
    let parts = text.split(|character| {
        match character {
            '"' if !is_escaped => is_quoted = !is_quoted,
            '(' | '[' | '<' if !is_quoted => depth += 1,
            ')' | ']' | '>' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_escaped = character == '\\' && !is_escaped;
        character == ' ' && depth == 0 && !is_quoted
    });
    parts.filter(|part| !part.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// The events of a request that is sent at `ms`, and whose reply takes `delay` milliseconds. A
    /// request without a reply cannot be delivered.
    fn call(
        (ms, delay): (u64, u64),
        (from, to): (&str, &str),
        request: &str,
        reply: Option<&str>,
    ) -> Vec<Value> {
        let (method, says) = request.split_once(' ').expect("a method and its fields");
        let call: u64 = format!("{ms}{from}{to}").parse().expect("the names are numbers");
        let step = |ms: u64, event: &str, says: Option<&str>| {
            json!({"t": ms * 1000, "topic": "NET", "event": event, "call": call, "says": says,
                   "from": from, "to": to, "method": format!("Raft.{method}")})
        };
        let mut events = vec![step(ms, "send", Some(says))];
        events.extend(match reply {
            Some(_) => vec![
                step(ms, "deliver", None),
                step(ms, "reply", reply),
                step(ms + delay, "return", None),
            ],
            None => vec![step(ms, "undeliverable", None)],
        });
        events
    }

    fn trace_of(part: &str, mut events: Vec<Value>) -> Trace {
        events.sort_by_key(|event| event["t"].as_u64());
        let header = json!({"trace": 1, "part": part, "test": "T", "seed": 1, "clock": "virtual"});
        let text: String = [header].iter().chain(&events).map(|it| format!("{it}\n")).collect();
        Trace::from_reader(text.as_bytes()).expect("it has a header")
    }

    const VOTE: &str = "request_vote term=1 candidate_id=1";
    const GRANTED: Option<&str> = Some("term=1 vote_granted=true");

    fn shown(part: &str, events: &[Vec<Value>]) -> Vec<String> {
        let rows = before_failure(&trace_of(part, events.concat()));
        rows.iter().map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
    }

    #[test]
    fn repetitions_are_folded_and_a_slow_reply_comes_when_it_arrives() {
        let mut events = vec![call((100, 2000), ("1", "0"), VOTE, GRANTED)];
        for ms in [200, 300, 400] {
            let beat = |to, reply| call((ms, 0), ("2", to), "beat term=2", reply);
            events.extend([beat("3", Some("ok=true")), beat("4", Some("ok=true"))]);
            events.push(call((ms + 1, 0), ("1", "5"), VOTE, None));
        }
        events.extend(["1", "7"].map(|from| call((2200, 0), (from, "6"), VOTE, None)));
        let expected = [
            "last messages:",
            "0.400 2 → 3, 4 beat term=2 ← ok=true (3×)",
            "2.100 1 → 0 request_vote term=1 ← vote_granted=true (reply took 2.0s)",
            "2.200 1 → 6 request_vote (not delivered)",
        ];
        assert_eq!(shown("2A", &events), expected);
    }

    #[test]
    fn an_accusation_selects_its_server_and_its_time_even_in_the_lab_of_a_service() {
        let mut events = vec![
            call((100, 0), ("1", "0"), VOTE, GRANTED),
            call((150, 0), ("1", "2"), VOTE, Some("term=1 vote_granted=false")),
            call((900, 0), ("9", "0"), "get key=\"k\"", Some("value=\"v\"")),
        ];
        assert_eq!(shown("3A", &events)[1..], ["0.900 9 → 0 get key=\"k\" ← value=\"v\""]);
        events.push(vec![json!({
            "t": 5_000_000, "topic": "TEST", "event": "failure", "why": "in other words",
            "suspect": "0", "accusation": "it has voted", "accused_at": 200_000
        })]);
        let vote = "0.100 1 → 0 request_vote term=1 ← vote_granted=true";
        assert_eq!(shown("3A", &events), ["last messages of server 0:", vote]);
    }

    #[test]
    fn only_lists_of_structs_are_shortened() {
        for (text, expected) in [
            ("e[(t=1 c=<6 bytes>) (t=\") (\")] n=1", " e[2 items] n=1"),
            ("e[(t=1) … 9 in all] f[] g[1 2]", " e[9 items] f[] g[1 2]"),
            ("key=\"a[(\\\" b\" e[(t=1)]", " key=\"a[(\\\" b\" e[1 item]"),
        ] {
            assert_eq!(
                String::from_iter(split_outside_brackets(text).into_iter().map(shortened)),
                expected
            );
        }
    }
}
