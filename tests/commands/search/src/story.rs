//! What happened in a run, in a few lines and in the paper's words.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap},
};

use protocol::schedule::{Decision, Schedule, Verb};
use trace::{Event, Name, Trace, Vote, What};

/// A story has no more lines than this.
const LINES_MAX: usize = 25;
/// Where shards move, so many of them are about the key in question, and so many about what goes wrong.
const OF_A_KEY: usize = 10;
const OF_FAULTS: usize = 6;

/// What goes wrong, and the failure, weigh this much or more.
const FAULT: u8 = 5;

/// One line, and how much would be missing without it.
struct Line {
    micros: u64,
    weight: u8,
    text: String,
}

/// What the schedule has done, what decides in Raft, and what clients saw, up to the failure. Where that is too much, what matters least is left out. Where
/// shards move, Raft is left out, and the key in question has its history there.
pub(crate) fn story(trace: &Trace) -> Vec<String> {
    let mut teller = Teller::new(trace);
    let is_begin = |event: &Event| (event.topic(), event.name()) == ("TEST", "begin");
    let begin = trace.events.iter().position(is_begin).map_or(0, |begin| begin + 1);
    trace.events[..begin].iter().for_each(|event| drop(teller.tell(event)));
    let mut lines: Vec<Line> = Vec::new();
    for event in &trace.events[begin..] {
        if let Some((weight, text)) = teller.tell(event) {
            lines.push(Line { micros: event.micros(), weight, text });
        }
        if (event.topic(), event.name()) == ("TEST", "failure") {
            break;
        }
    }
    let lines = match trace::history::way(trace, OF_A_KEY) {
        None => shorten(joined(lines), LINES_MAX),
        Some(way) => {
            lines.retain(|line| line.weight >= FAULT);
            let of_key =
                way.lines.into_iter().map(|line| Line { micros: line.micros, weight: 0, text: line.text });
            let mut lines: Vec<Line> = of_key.chain(shorten(joined(lines), OF_FAULTS)).collect();
            lines.sort_by_key(|line| line.micros);
            lines
        }
    };
    lines.iter().map(|line| format!("{:8.3} s  {}", line.micros as f64 / 1e6, line.text)).collect()
}

/// Tells once what several do at the same time, and of what one does again and again, the last.
fn joined(lines: Vec<Line>) -> Vec<Line> {
    let mut told: Vec<Line> = Vec::new();
    for line in lines {
        if let Some(place) = repeated(&told, &line) {
            told.remove(place);
        }
        match told.last_mut().filter(|last| last.micros.abs_diff(line.micros) < SAME_MICROS) {
            Some(last) if together(&last.text, &line.text).is_some() => {
                last.text = together(&last.text, &line.text).unwrap_or_default();
            }
            _ => told.push(line),
        }
    }
    told
}

/// Lines of this weight and below do not interrupt what somebody does again and again.
const BY_THE_WAY: u8 = 2;
/// So far back one looks for the last time. There may be a million lines.
const LOOK_BACK: usize = 50;

/// Where the same server has just done the same, with another entry.
fn repeated(told: &[Line], line: &Line) -> Option<usize> {
    for (place, earlier) in told.iter().enumerate().rev().take(LOOK_BACK) {
        if is_repeated(&earlier.text, &line.text) {
            return Some(place);
        }
        if earlier.weight > BY_THE_WAY && !is_series(&earlier.text) {
            return None;
        }
    }
    None
}

/// What happens within a millisecond happens at the same time.
const SAME_MICROS: u64 = 1_500;

/// Whether a server does this with one entry after the other.
fn is_series(text: &str) -> bool {
    [" commits entry ", " takes a command "].iter().any(|what| text.contains(what))
}

/// Whether the same server does the same as before, with another entry.
fn is_repeated(earlier: &str, later: &str) -> bool {
    is_series(later) && earlier.split(' ').take(3).eq(later.split(' ').take(3))
}

/// So many servers are named that do the same.
const NAMED_MAX: usize = 3;

/// What one does, and several do.
const TOGETHER: [[&str; 2]; 5] = [
    [" votes for ", " vote for "],
    [" crashes", " crash"],
    [" starts again from its", " start again from their"],
    [" is cut off", " are cut off"],
    [" is connected again", " are connected again"],
];

/// `S1 votes for S0 in term 2` and the same of S2 as one sentence.
fn together(one: &str, other: &str) -> Option<String> {
    TOGETHER.iter().find_map(|[alone, several]| {
        let (who, what) = other.split_once(alone)?;
        let (others, same) = one.split_once(alone).or_else(|| one.split_once(several))?;
        let counted = others.strip_suffix(" servers").and_then(|count| count.parse().ok());
        let count: usize = 1 + counted.unwrap_or_else(|| others.split(", ").count());
        let whoever = if count > NAMED_MAX { format!("{count} servers") } else { format!("{others}, {who}") };
        (what == same).then(|| format!("{whoever}{several}{what}"))
    })
}

/// Leaves out what matters least, and of that what is oldest.
fn shorten(lines: Vec<Line>, most: usize) -> Vec<Line> {
    let mut places: Vec<usize> = (0..lines.len()).collect();
    places.sort_by_key(|&place| Reverse((lines[place].weight, place)));
    let kept: BTreeSet<usize> = places.into_iter().take(most).collect();
    let is_kept = |(place, line): (usize, Line)| kept.contains(&place).then_some(line);
    lines.into_iter().enumerate().filter_map(is_kept).collect()
}

/// Makes sentences of events.
struct Teller {
    schedule: Schedule,
    /// How many messages of a kind there have been, as a schedule counts them.
    numbers: HashMap<String, u64>,
    /// What a schedule says of the reply to a call.
    replies: HashMap<u64, String>,
    dead: BTreeSet<String>,
    cut: BTreeSet<String>,
}

impl Teller {
    fn new(trace: &Trace) -> Self {
        // A trace has it from a run that could read it.
        let schedule = Schedule::read(&trace.header.schedule.join("\n")).unwrap_or_default();
        let (numbers, replies) = (HashMap::new(), HashMap::new());
        Teller { schedule, numbers, replies, dead: BTreeSet::new(), cut: BTreeSet::new() }
    }

    fn tell(&mut self, event: &Event) -> Option<(u8, String)> {
        match event.what() {
            What::Replies { call } => self.replies.remove(&call).map(|text| (FAULT, text)),
            What::Sends { call, from, to, method, .. } => self.message(call, [from, to], method),
            What::Crashes | What::NewDisk | What::Starts | What::Connects | What::Disconnects => {
                self.accident(event)
            }
            What::Calls { client, op, key, value } => {
                let value = if value.is_empty() { String::new() } else { format!(", {value}") };
                Some((2, format!("{client} calls {op}({key}{value})")))
            }
            What::IsAnswered { client, op, key, output } => {
                Some((3, format!("{client} is answered: {op}({key}) -> \"{output}\"")))
            }
            What::Fails { why, .. } => Some((9, format!("broken: {}", whole(why.lines().next()?)))),
            What::Configuration { num, gid: None, .. } => Some((3, format!("there is configuration {num}"))),
            What::Carries { to, shard, .. } => {
                Some((3, format!("the contents of shard {shard} come from {} to {to}", server(event)?)))
            }
            What::Hears { num } => Some((1, format!("{} hears of configuration {num}", server(event)?))),
            what => of_raft(event, &what),
        }
    }

    /// Messages are told only if the schedule has done something to them.
    fn message(&mut self, call: u64, [from, to]: [&str; 2], method: &str) -> Option<(u8, String)> {
        let method = method.rsplit('.').next().unwrap_or(method);
        let number = self.numbers.entry(format!("{method} from {from} to {to}")).or_default();
        *number += 1;
        let name = format!("{method} {number} from {from} to {to}");
        let what = format!("{} from {} to {}", camel(method), called(from), called(to));
        if let Some(told) = self.done_to(&format!("reply to {name}"), &format!("the answer to {what}")) {
            self.replies.insert(call, told);
        }
        self.done_to(&name, &what).map(|text| (FAULT, text))
    }

    fn done_to(&self, about: &str, what: &str) -> Option<String> {
        let about = self.schedule.decisions().iter().filter(|decision| decision.about == about);
        let done: Vec<String> = about.filter_map(done).collect();
        (!done.is_empty()).then(|| format!("{what} {}", done.join(" and ")))
    }

    fn accident(&mut self, event: &Event) -> Option<(u8, String)> {
        let (name, who) = (event.text(Name::Server)?.to_owned(), server(event)?);
        match event.name() {
            "crash" => {
                self.dead.insert(name);
                Some((FAULT, format!("{who} crashes")))
            }
            "new disk" => Some((FAULT, format!("{who} gets a new disk"))),
            "start" => self.dead.remove(&name).then(|| {
                self.cut.remove(&name);
                (FAULT, format!("{who} starts again from its storage"))
            }),
            "disconnect" if !self.dead.contains(&name) => {
                self.cut.insert(name).then(|| (FAULT, format!("{who} is cut off")))
            }
            "connect" => self.cut.remove(&name).then(|| (FAULT, format!("{who} is connected again"))),
            _ => None,
        }
    }
}

fn done(decision: &Decision) -> Option<String> {
    let ms = decision.time.as_millis();
    match decision.verb {
        Verb::Lost => Some("is lost".to_owned()),
        Verb::Waits if ms > 0 => Some(format!("is held up for {ms} ms")),
        Verb::Again => Some(format!("arrives once more, {ms} ms later")),
        _ => None,
    }
}

/// A first line without the words that only announce the next one.
fn whole(line: &str) -> &str {
    line.strip_suffix(':').and_then(|line| line.rsplit_once(": ")).map_or(line, |(whole, _)| whole)
}

/// The paper's S1 is called 1.
fn called(name: &str) -> String {
    if !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_digit()) {
        format!("S{name}")
    } else {
        name.to_owned()
    }
}

fn server(event: &Event) -> Option<String> {
    event.text(Name::Server).map(called)
}

/// As the paper writes the names of its RPCs.
fn camel(method: &str) -> String {
    let word = |word: &str| {
        let mut letters = word.chars();
        letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
    };
    method.split('_').map(word).collect()
}

/// What decides in Raft, and what solutions tell of shards.
fn of_raft(event: &Event, what: &What<'_>) -> Option<(u8, String)> {
    let (who, term) = (server(event)?, event.number(Name::Term).unwrap_or(0));
    Some(match what {
        What::StandsForElection => (3, format!("{who} stands for election in term {term}")),
        What::Votes(Vote { candidate, why, .. }) => {
            let candidate = called(&candidate.to_string());
            match why {
                None => (3, format!("{who} votes for {candidate} in term {term}")),
                Some(why) => (2, format!("{who} does not vote for {candidate}: {why}")),
            }
        }
        What::Leads { .. } => (4, format!("{who} leads term {term}")),
        What::Appends { index } => (2, format!("{who} takes a command as entry {index} of term {term}")),
        What::Stores { from, last_log_index: to } if from == to => (1, format!("{who} stores entry {to}")),
        What::Stores { from, last_log_index: to } => (1, format!("{who} stores entries {from} to {to}")),
        What::Commits { index, entry_term, by_majority: true } => {
            (3, format!("{who} commits entry {index}, which is of term {entry_term}"))
        }
        What::Commits { index, .. } => (1, format!("{who} learns that entry {index} is committed")),
        What::InstallsSnapshot { index } => (2, format!("{who} installs a snapshot up to entry {index}")),
        _ if event.topic() == "SHARD" => (1, format!("{who}: {}", event.name())),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use protocol::Clock;
    use serde_json::{Value, json};
    use trace::{Header, VERSION};

    use super::*;

    fn trace(schedule: &[&str], events: &[Value]) -> Trace {
        let schedule = schedule.iter().map(|&line| line.to_owned()).collect();
        let (part, test) = ("2A".into(), "TestX".into());
        let header = Header { trace: VERSION, part, test, seed: 1, clock: Clock::Virtual, schedule };
        let event =
            |fields: &Value| Event { line: 0, fields: fields.as_object().expect("an object").clone().into() };
        Trace { header, events: events.iter().map(event).collect(), broken: Vec::new() }
    }

    #[test]
    fn what_the_schedule_does_is_told_when_it_happens() {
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
        let schedule =
            ["reply to request_vote 1 from 1 to 2: lost", "request_vote 2 from 1 to 2: waits 40 ms"];
        let expected = [
            "   0.002 s  RequestVote from S1 to S2 is held up for 40 ms",
            "   0.003 s  the answer to RequestVote from S1 to S2 is lost",
            "   0.004 s  S2 votes for S1 in term 3",
        ];
        assert_eq!(story(&trace(&schedule, &events)), expected);
    }

    #[test]
    fn what_repeats_is_told_once() {
        let line = |micros, text: &str| Line { micros, weight: 1, text: text.to_owned() };
        let lines = [
            line(1_000, "S1 votes for S0 in term 2"),
            line(1_000, "S2 votes for S0 in term 2"),
            line(2_000, "S3 votes for S0 in term 2"),
            line(9_000, "S0 commits entry 1, which is of term 1"),
            line(19_000, "S0 commits entry 2, which is of term 1"),
        ];
        let told: Vec<String> = joined(lines.into()).into_iter().map(|line| line.text).collect();
        assert_eq!(told, ["S1, S2, S3 vote for S0 in term 2", "S0 commits entry 2, which is of term 1"]);
    }

    #[test]
    fn a_long_story_keeps_what_matters_most() {
        let stored = |t: u64| json!({"t": t, "topic": "LOG", "server": "2", "from": 1, "last_log_index": 1, "event": "stored"});
        let mut events: Vec<Value> = (0..100).map(stored).collect();
        events.insert(3, json!({"t": 3, "topic": "CRASH", "server": "2", "event": "crash"}));
        let lines = story(&trace(&[], &events));
        assert_eq!(lines.len(), LINES_MAX);
        assert!(lines[0].ends_with("S2 crashes"), "{lines:?}");
    }

    /// Goal: where shards move, one reads what has happened to the key, and not who has led. Method: a key whose shard moves, while all servers of a group crash.
    #[test]
    fn where_shards_move_the_story_is_about_the_key() {
        let crash = |server: &str| json!({"t": 30, "topic": "CRASH", "server": server, "event": "crash"});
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
        assert_eq!(story(&trace(&[], &events)), expected);
    }
}
