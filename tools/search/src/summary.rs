//! Builds the event summary, which describes a run in a few lines, using the Raft paper's terms.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap},
};

use run_protocol::schedule::{Decision, Schedule, ScheduleAction};
use trace::{
    Event, EventKind, Importance, Messages, SummarySentence, Trace, format_micros_as_seconds,
    paper_style_server_name,
};

/// The maximum number of lines in a summary.
const LINES_MAX: usize = 25;
/// In a run with shards, the maximum number of lines about the affected key. `FAULT_LINES_MAX`
/// limits the lines about faults.
const AFFECTED_KEY_LINES_MAX: usize = 10;
const FAULT_LINES_MAX: usize = 6;
/// Events within about a millisecond count as simultaneous.
const SIMULTANEOUS_WITHIN_MICROS: u64 = 1_500;
/// How many lines back to look for a series, in which a server does the same thing for one log
/// entry after another. There may be a million lines.
const LOOK_BACK_LINES_MAX: usize = 50;
/// The maximum number of servers that one line names.
const SERVERS_PER_LINE_MAX: usize = 3;

/// One line: an event, and the servers that do the same thing at that time.
struct SummaryLine<'a> {
    event: &'a Event,
    sentence: SummarySentence,
    servers: Vec<String>,
}

/// Summarizes the faults, Raft's decisive events and what clients saw, up to the failure. If there
/// are too many lines, the least important are omitted. In a run with shards, the affected key's
/// history replaces Raft's events.
pub(crate) fn summary(trace: &Trace) -> Vec<String> {
    let mut lines = candidate_lines(trace);
    let (mut texts, most) = match diagnosis::history_before_failure(trace, AFFECTED_KEY_LINES_MAX) {
        None => (Vec::new(), LINES_MAX),
        Some(way) => {
            lines.retain(|line| line.sentence.weight >= Importance::Fault);
            (way.lines.into_iter().map(|line| (line.micros, line.text)).collect(), FAULT_LINES_MAX)
        }
    };
    let mut lines: Vec<_> = merge_related_lines(lines).into_iter().enumerate().collect();
    lines.sort_by_key(|(place, line)| Reverse((line.sentence.weight, *place)));
    lines.truncate(most);
    lines.sort_by_key(|(place, _)| *place);
    texts.extend(lines.into_iter().map(|(_, line)| (line.event.micros(), line.sentence.text)));
    texts.sort_by_key(|(micros, _)| *micros);
    texts
        .into_iter()
        .map(|(micros, text)| format!("{:>10}  {text}", format_micros_as_seconds(micros)))
        .collect()
}

/// Returns the candidate lines of the summary, for all events from the start of the test to its
/// failure.
fn candidate_lines(trace: &Trace) -> Vec<SummaryLine<'_>> {
    // The run that wrote the trace could parse this schedule, so it is valid.
    let schedule = Schedule::parse(&trace.header.schedule.join("\n")).unwrap_or_default();
    let (faults, messages, mut outages) = (
        fault_descriptions_by_message(&schedule),
        Messages::new(&trace.events),
        Outages::default(),
    );
    let begin =
        trace.events.iter().position(|event| matches!(event.kind(), EventKind::Begins { .. }));
    let mut lines = Vec::new();
    for (place, event) in trace.events.iter().enumerate() {
        if outages.apply_event(event)
            && Some(place) > begin
            && let Some(sentence) = describe_message_faults(&faults, &messages, event)
                .or_else(|| event.summary_sentence())
        {
            lines.push(SummaryLine {
                event,
                sentence,
                servers: vec![paper_style_server_name(event.server())],
            });
        }
        if matches!(event.kind(), EventKind::Fails { .. }) {
            break;
        }
    }
    lines
}

/// Merges what several servers do at the same time into one line, and keeps only the last line of a
/// series.
fn merge_related_lines(lines: Vec<SummaryLine<'_>>) -> Vec<SummaryLine<'_>> {
    let mut joined: Vec<SummaryLine<'_>> = Vec::new();
    for line in lines {
        if let Some(place) = find_previous_in_series(&joined, &line) {
            joined.remove(place);
        }
        let is_same = |last: &&mut SummaryLine<'_>| {
            last.event.micros().abs_diff(line.event.micros()) < SIMULTANEOUS_WITHIN_MICROS
                && last.sentence.plural == line.sentence.plural
        };
        let (Some(last), Some(plural)) = (joined.last_mut().filter(is_same), &line.sentence.plural)
        else {
            joined.push(line);
            continue;
        };
        last.servers.extend(line.servers);
        last.sentence.text = match last.servers.len() {
            ..=SERVERS_PER_LINE_MAX => format!("{} {plural}", last.servers.join(", ")),
            count => format!("{count} servers {plural}"),
        };
    }
    joined
}

/// Returns the index of the recent line in which the same server did the same thing for another
/// entry. Minor events and other series do not interrupt a series.
fn find_previous_in_series(earlier: &[SummaryLine<'_>], line: &SummaryLine<'_>) -> Option<usize> {
    let recent = earlier.iter().enumerate().rev().take(if line.sentence.is_series {
        LOOK_BACK_LINES_MAX
    } else {
        0
    });
    let mut recent = recent.take_while(|(_, other)| {
        other.sentence.is_series || other.sentence.weight <= Importance::Minor
    });
    let (place, _) = recent.find(|(_, other)| {
        other.servers == line.servers && other.event.name() == line.event.name()
    })?;
    Some(place)
}

/// The servers that are down or cut off.
#[derive(Default)]
struct Outages<'a> {
    down: BTreeSet<&'a str>,
    cut: BTreeSet<&'a str>,
}

impl<'a> Outages<'a> {
    /// Updates the sets of crashed and disconnected servers, and returns false if the event changes
    /// nothing. That happens because tests also connect servers that are already connected, and
    /// disconnect servers that they crash.
    fn apply_event(&mut self, event: &'a Event) -> bool {
        let server = event.server();
        match event.kind() {
            EventKind::Crashes => _ = self.down.insert(server),
            EventKind::Starts if self.down.remove(server) => _ = self.cut.remove(server),
            EventKind::Starts => return false,
            EventKind::Disconnects => {
                return !self.down.contains(server) && self.cut.insert(server);
            }
            EventKind::Connects => return self.cut.remove(server),
            _ => {}
        }
        true
    }
}

/// Descriptions of a schedule's faults, by the name of the request or reply.
type FaultsByMessage<'a> = HashMap<&'a str, Vec<String>>;

/// Collects the descriptions of a schedule's message faults, by the name of the request or reply.
fn fault_descriptions_by_message(schedule: &Schedule) -> FaultsByMessage<'_> {
    let mut faults = FaultsByMessage::new();
    for decision in schedule.decisions() {
        if let Some(description) = describe_fault(decision) {
            faults.entry(&decision.about).or_default().push(description);
        }
    }
    faults
}

/// Describes the faults that hit the request or reply that this event sends.
fn describe_message_faults(
    faults: &FaultsByMessage<'_>,
    messages: &Messages<'_>,
    event: &Event,
) -> Option<SummarySentence> {
    let message = messages.message_of_event(event)?;
    let (about, answer) = match event.kind() {
        EventKind::Sends { .. } => (message.name(), ""),
        EventKind::Replies { .. } => (format!("reply to {}", message.name()), "the answer to "),
        _ => return None,
    };
    let mut description = faults.get(&*about)?.clone();
    // A delay in reporting a loss to the caller is not a second fault.
    if description.iter().any(|fault| fault == LOST_PHRASE) {
        description.retain(|fault| !fault.starts_with(DELAYED_PHRASE));
    }
    let (method, [from, to]) =
        (camel_case(message.method), [message.from, message.to].map(paper_style_server_name));
    let text = format!("{answer}{method} from {from} to {to} {}", description.join(" and "));
    Some(SummarySentence { text, plural: None, weight: Importance::Fault, is_series: false })
}

/// Describes a lost, delayed or duplicated message. Returns `None` for any other decision.
fn describe_fault(decision: &Decision) -> Option<String> {
    let ms = decision.time.as_millis();
    match decision.verb {
        ScheduleAction::Lost => Some(LOST_PHRASE.to_owned()),
        ScheduleAction::Waits if ms > 0 => Some(format!("{DELAYED_PHRASE} for {ms} ms")),
        ScheduleAction::Again => Some(format!("arrives once more, {ms} ms later")),
        _ => None,
    }
}

const LOST_PHRASE: &str = "is lost";
const DELAYED_PHRASE: &str = "is held up";

/// Converts a method's name to camel case, as the paper writes its RPCs.
fn camel_case(method: &str) -> String {
    let word = |word: &str| {
        let mut letters = word.chars();
        letters
            .next()
            .map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
    };
    method.split('_').map(word).collect()
}

#[cfg(test)]
mod tests {
    use run_protocol::Clock;
    use serde_json::{Value, json};
    use trace::{Header, VERSION};

    use super::*;

    fn trace(schedule: &[&str], events: &[Value]) -> Trace {
        let schedule = schedule.iter().map(|&line| line.to_owned()).collect();
        let (part, test) = ("2A".into(), "TestX".into());
        let header =
            Header { trace: VERSION, part, test, seed: 1, clock: Clock::Virtual, schedule };
        let event = |fields: &Value| Event {
            line: 0,
            fields: fields.as_object().expect("an object").clone().into(),
        };
        Trace {
            header,
            events: events.iter().map(event).collect(),
            payloads: Vec::new(),
            created_servers: Vec::new(),
            broken: Vec::new(),
        }
    }

    #[test]
    fn each_fault_is_listed_at_the_time_when_it_occurs() {
        let send = |t: u64, call: u64| json!({"t": t, "topic": "NET", "call": call, "from": "1", "to": "2", "method": "RaftService.request_vote", "bytes": 9, "event": "send"});
        let events = [
            send(1, 0),
            send(2_000, 1),
            json!({"t": 3_000, "topic": "NET", "call": 0, "event": "reply"}),
            json!({
                "t": 4_000, "topic": "VOTE", "server": "2", "term": 3, "event": "asked for a vote", "vote_granted": true,
                "candidate": 1, "candidate_term": 3, "candidate_last_index": 0, "candidate_last_term": 0, "last_index": 0, "last_term": 0
            }),
        ];
        let schedule = [
            "reply to request_vote 1 from 1 to 2: lost",
            "reply to request_vote 1 from 1 to 2: waits 9 ms",
            "request_vote 2 from 1 to 2: waits 40 ms",
        ];
        let expected = [
            "   0.002 s  RequestVote from S1 to S2 is held up for 40 ms",
            "   0.003 s  the answer to RequestVote from S1 to S2 is lost",
            "   0.004 s  S2 votes for S1 in term 3",
        ];
        assert_eq!(summary(&trace(&schedule, &events)), expected);
    }

    #[test]
    fn repeated_events_are_merged() {
        let vote = |t: u64, server: &str| json!({"t": t, "topic": "VOTE", "event": "asked for a vote", "server": server, "term": 2, "candidate": 0, "vote_granted": true});
        let commit = |t: u64, index: u64| json!({"t": t, "topic": "COMMIT", "event": "by majority", "server": "0", "index": index, "entry_term": 1});
        let events = [
            vote(1_000, "1"),
            vote(1_000, "2"),
            vote(2_000, "3"),
            commit(9_000, 1),
            commit(19_000, 2),
        ];
        let expected = [
            "   0.001 s  S1, S2, S3 vote for S0 in term 2",
            "   0.019 s  S0 commits entry 2, which is of term 1",
        ];
        assert_eq!(summary(&trace(&[], &events)), expected);
    }

    #[test]
    fn a_long_summary_keeps_the_most_important_events() {
        let stored = |t: u64| json!({"t": t, "topic": "LOG", "server": "2", "from": 1, "last_log_index": 1, "event": "stored"});
        let mut events: Vec<Value> = (0..100).map(stored).collect();
        events.insert(3, json!({"t": 3, "topic": "CRASH", "server": "2", "event": "crash"}));
        let lines = summary(&trace(&[], &events));
        assert_eq!(lines.len(), LINES_MAX);
        assert!(lines[0].ends_with("S2 crashes"), "{lines:?}");
    }

    /// In a run with shards, the summary shows what happened to the key, and not who was leader.
    /// Here a key's shard moves while all servers of a group crash.
    #[test]
    fn the_summary_of_a_sharded_run_shows_the_history_of_the_affected_key() {
        let crash =
            |server: &str| json!({"t": 30, "topic": "CRASH", "server": server, "event": "crash"});
        let events = [
            json!({"t": 1, "topic": "SHARD", "event": "configuration", "num": 1, "shards": format!("{:?}", [100; 10])}),
            json!({"t": 2, "topic": "LEADER", "event": "leads", "server": "server-100-0", "term": 1}),
            crash("server-101-0"),
            crash("server-101-1"),
            json!({"t": 40, "topic": "CLIENT", "event": "call", "client": "client 0", "op": "Get", "key": "0", "value": ""}),
            json!({"t": 50, "topic": "TEST", "event": "failure", "why": "Get(0): expected:\na\nreceived:\n", "file": "a.rs", "line": 1}),
        ];
        let expected = [
            "   0.000 s  configuration 1 gives shard 8 to group 100",
            "   0.000 s  server-101-0, server-101-1 crash",
            "   0.000 s  client 0 calls get('0'), its call 1",
            "   0.000 s  broken: Get(0)",
        ];
        assert_eq!(summary(&trace(&[], &events)), expected);
    }
}
