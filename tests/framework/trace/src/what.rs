//! What an event says, as a type. Here alone it is written down which fields belong to which event.

use super::{
    names::Name::{self, *},
    read::Event,
};

/// What can be asked of an event, whether its run goes on or is recorded.
pub trait Fields {
    /// A field that is text, which may be empty.
    fn any_text(&self, field: Name) -> Option<&str>;
    /// A field that is a number.
    fn number(&self, field: Name) -> Option<u64>;
    /// A field that is true or false.
    fn flag(&self, field: Name) -> Option<bool>;

    /// A field that is text; empty text counts as missing.
    fn text(&self, field: Name) -> Option<&str> {
        self.any_text(field).filter(|text| !text.is_empty())
    }
}

impl Fields for Event {
    fn any_text(&self, field: Name) -> Option<&str> {
        self.fields.get(field.text())?.as_str()
    }

    fn number(&self, field: Name) -> Option<u64> {
        self.fields.get(field.text())?.as_u64()
    }

    fn flag(&self, field: Name) -> Option<bool> {
        self.fields.get(field.text())?.as_bool()
    }
}

/// What has happened.
#[derive(Clone, Debug, PartialEq)]
#[expect(missing_docs, reason = "fields are called as in the trace")]
pub enum What<'a> {
    /// `TERM`: a server has started, from its storage or with nothing.
    ComesUp,
    /// `TERM`: it follows, in a later term.
    SeesNewerTerm,
    /// `TIMER`: it has not heard from a leader for too long.
    TimesOut,
    /// `VOTE`: it begins an election.
    StandsForElection,
    /// `VOTE`: it has been asked for its vote.
    Votes(Vote<'a>),
    /// `LEADER`: it leads its term, with a log up to there.
    Leads { last_log_index: u64 },
    /// `LOG`: a command has come in.
    Appends { index: u64 },
    /// `LOG`: a follower's log has changed from `from` on.
    Stores { from: u64, last_log_index: u64 },
    /// `LOG`: the entry before the new ones does not match; at `at` the logs may still agree.
    RefusesEntries { prev: u64, at: u64 },
    /// `COMMIT`: at the leader (`by_majority`) or at a follower.
    Commits { index: u64, entry_term: u64, by_majority: bool },
    /// `APPLY`: these entries go to the service.
    Applies { from: u64, to: u64 },
    /// `APPLY`: the leader's snapshot goes to the service.
    AppliesSnapshot { index: u64 },
    /// `PERSIST`: term, vote and so many entries go to storage.
    Saves { from: u64, entries: u64, last_log_index: u64 },
    /// `SNAP`: the log is discarded up to there.
    TakesSnapshot { index: u64 },
    /// `SNAP`: the state is replaced by the leader's.
    InstallsSnapshot { index: u64 },
    /// `NET`: a request leaves. Its number is that of all further events of this message.
    Sends { call: u64, from: &'a str, to: &'a str, method: &'a str, bytes: u64 },
    /// `NET`: its handler begins; `late`: nobody waits for the answer.
    Delivers { call: u64, late: bool },
    /// `NET`: the answer leaves the server.
    Replies { call: u64 },
    /// `NET`: the answer has reached the caller.
    Returns { call: u64, bytes: u64 },
    /// `NET`: there is no answer.
    Drops { call: u64, why: &'a str },
    /// `NET`: one server sends more than can be meant.
    Storm { from: &'a str, method: &'a str, requests: u64 },
    /// `NET`: the test connects a server.
    Connects,
    /// `NET`: the test cuts a server off.
    Disconnects,
    /// `NET`: what one server asks of another, and the answers, gets lost (`is_cut`), or arrives again.
    Link { from: &'a str, to: &'a str, is_cut: bool },
    /// `NET`: the test splits the servers.
    Partition { one: &'a str, other: &'a str },
    /// `CRASH`: by the test or a schedule.
    Crashes,
    /// `CRASH`: the server starts, from its storage.
    Starts,
    /// `CRASH`: nothing is left of what the server had saved.
    NewDisk,
    /// `CLIENT`: an operation begins.
    Calls { client: &'a str, op: &'a str, key: &'a str, value: &'a str },
    /// `CLIENT`: it ends.
    IsAnswered { client: &'a str, op: &'a str, key: &'a str, output: &'a str },
    /// `SHARD`: the controller has made this configuration (`gid` is none), or a group's leader puts it into its log.
    Configuration { num: u64, gid: Option<u64>, owners: Vec<u64> },
    /// `SHARD`: a server of a group has heard of this configuration.
    Hears { num: u64 },
    /// `SHARD`: a message from this server has brought `to` what clients have written to `keys`, which are in this shard.
    Carries { to: &'a str, shard: u64, keys: &'a str, bytes: u64 },
    /// `SHARD`: a group carries out a client's request; configuration `num` gives the shard to `owner`.
    Serves { gid: u64, num: u64, shard: u64, owner: u64 },
    /// `SHARD`: a step of a shard transfer, by its name.
    Moves { step: &'a str, gid: u64, num: u64, shard: u64 },
    /// `TEST`: a section begins.
    Begins { title: &'a str },
    /// `TEST`: a scenario says what it plays.
    Scene { text: &'a str },
    /// `TEST`: this operation fits into no order. Times are in microseconds.
    NotLinearizable { client: u64, op: &'a str, since: u64, until: u64 },
    /// `TEST`: the run has failed.
    Fails { why: &'a str, file: &'a str, line: u64 },
    /// Anything else, such as an event that a solution adds: its fields are its own.
    Other,
}

/// A vote that was asked for, at the voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote<'a> {
    /// Who asks.
    pub candidate: u64,
    /// For which term.
    pub candidate_term: u64,
    /// Index and term of the candidate's last entry.
    pub theirs: (u64, u64),
    /// Index and term of the voter's last entry.
    pub ours: (u64, u64),
    /// Whether it gets the vote.
    pub is_granted: bool,
    /// Why not.
    pub why: Option<&'a str>,
}

impl<'a> What<'a> {
    /// What an event says. One that lacks a field which belongs to it is [`What::Other`].
    pub fn of(event: &'a dyn Fields) -> What<'a> {
        let (topic, name) = (event.text(Topic).unwrap_or(""), event.text(Name::Event).unwrap_or(""));
        let known = match topic {
            "NET" => net(event, name),
            "CRASH" => crash(event, name),
            "CLIENT" => client(event, name),
            "SHARD" => shard(event, name),
            "TEST" => test(event, name),
            _ => raft(event, topic, name),
        };
        known.unwrap_or(What::Other)
    }
}

impl Event {
    /// What has happened, see [`What::of`].
    pub fn what(&self) -> What<'_> {
        What::of(self)
    }
}

fn raft<'a>(event: &'a dyn Fields, topic: &str, name: &str) -> Option<What<'a>> {
    let number = |field: Name| event.number(field);
    Some(match (topic, name) {
        ("TERM", "comes up") => What::ComesUp,
        ("TERM", "newer term seen") => What::SeesNewerTerm,
        ("TIMER", "election timeout") => What::TimesOut,
        ("VOTE", "candidate") => What::StandsForElection,
        ("VOTE", "asked for a vote") => What::Votes(vote(event)?),
        ("LEADER", "elected") => What::Leads { last_log_index: number(LastLogIndex)? },
        ("LOG", "appended as leader") => What::Appends { index: number(Index)? },
        ("LOG", "stored") => What::Stores { from: number(From)?, last_log_index: number(LastLogIndex)? },
        ("LOG", "append refused") => What::RefusesEntries { prev: number(Prev)?, at: number(At)? },
        ("COMMIT", name @ ("by majority" | "by leader")) => What::Commits {
            index: number(Index)?,
            entry_term: number(EntryTerm)?,
            by_majority: name == "by majority",
        },
        ("APPLY", "commands") => What::Applies { from: number(From)?, to: number(To)? },
        ("APPLY", "snapshot") => What::AppliesSnapshot { index: number(Index)? },
        ("PERSIST", "saved") => What::Saves {
            from: number(From)?,
            entries: number(Entries)?,
            last_log_index: number(LastLogIndex)?,
        },
        ("SNAP", "taken by the service") => What::TakesSnapshot { index: number(Index)? },
        ("SNAP", "installed from the leader") => What::InstallsSnapshot { index: number(Index)? },
        _ => return None,
    })
}

fn vote(event: &dyn Fields) -> Option<Vote<'_>> {
    let number = |field: Name| event.number(field);
    Some(Vote {
        candidate: number(Candidate)?,
        candidate_term: number(CandidateTerm)?,
        theirs: (number(CandidateLastIndex)?, number(CandidateLastTerm)?),
        ours: (number(LastIndex)?, number(LastTerm)?),
        is_granted: event.flag(VoteGranted)?,
        why: event.text(Why),
    })
}

fn net<'a>(event: &'a dyn Fields, name: &str) -> Option<What<'a>> {
    let (text, number) = (|field: Name| event.any_text(field), |field: Name| event.number(field));
    Some(match name {
        "send" => What::Sends {
            call: number(Call)?,
            from: text(From)?,
            to: text(To)?,
            method: text(Method)?,
            bytes: number(Bytes)?,
        },
        "deliver" => What::Delivers { call: number(Call)?, late: false },
        "deliver late" => What::Delivers { call: number(Call)?, late: true },
        "reply" => What::Replies { call: number(Call)? },
        "return" => What::Returns { call: number(Call)?, bytes: number(Bytes)? },
        "drop" => What::Drops { call: number(Call)?, why: text(Why)? },
        "storm" => What::Storm { from: text(From)?, method: text(Request)?, requests: number(Requests)? },
        "connect" if event.text(Server).is_some() => What::Connects,
        "disconnect" if event.text(Server).is_some() => What::Disconnects,
        name @ ("link cut" | "link restored") => {
            What::Link { from: text(From)?, to: text(To)?, is_cut: name == "link cut" }
        }
        "partition" => What::Partition { one: text(One)?, other: text(Other)? },
        _ => return None,
    })
}

fn crash<'a>(event: &'a dyn Fields, name: &str) -> Option<What<'a>> {
    event.text(Server)?;
    match name {
        "crash" => Some(What::Crashes),
        "start" => Some(What::Starts),
        "new disk" => Some(What::NewDisk),
        _ => None,
    }
}

fn client<'a>(event: &'a dyn Fields, name: &str) -> Option<What<'a>> {
    let text = |field: Name| event.any_text(field);
    let (client, op, key) = (text(Client)?, text(Op)?, text(Key)?);
    match name {
        "call" => Some(What::Calls { client, op, key, value: text(Value).unwrap_or_default() }),
        "return" => Some(What::IsAnswered { client, op, key, output: text(Output).unwrap_or_default() }),
        _ => None,
    }
}

fn shard<'a>(event: &'a dyn Fields, name: &'a str) -> Option<What<'a>> {
    let number = |field: Name| event.number(field);
    Some(match name {
        "configuration" => What::Configuration {
            num: number(Num)?,
            gid: number(Gid),
            owners: serde_json::from_str(event.text(Shards)?).ok()?,
        },
        "hears" if event.text(Server).is_some() => What::Hears { num: number(Num)? },
        "carried" if event.text(Server).is_some() => What::Carries {
            to: event.text(To)?,
            shard: number(Shard)?,
            keys: event.text(Keys)?,
            bytes: number(Bytes)?,
        },
        "served" => What::Serves {
            gid: number(Gid)?,
            num: number(Num)?,
            shard: number(Shard)?,
            owner: number(Owner)?,
        },
        step @ ("pulled" | "installed" | "deleted" | "settled") => {
            What::Moves { step, gid: number(Gid)?, num: number(Num)?, shard: number(Shard)? }
        }
        _ => return None,
    })
}

fn test<'a>(event: &'a dyn Fields, name: &str) -> Option<What<'a>> {
    let (text, number) = (|field: Name| event.any_text(field), |field: Name| event.number(field));
    Some(match name {
        "begin" => What::Begins { title: text(Title)? },
        "scene" => What::Scene { text: text(Text)? },
        "not linearizable" => What::NotLinearizable {
            client: number(Client)?,
            op: text(Op)?,
            since: number(Since)?,
            until: number(Until)?,
        },
        "failure" => What::Fails {
            why: text(Why)?,
            file: text(File).unwrap_or_default(),
            line: number(Line).unwrap_or(0),
        },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn event(fields: &Value) -> Event {
        Event { line: 1, fields: fields.as_object().expect("an object").clone().into() }
    }

    /// Goal: students write events of their own, under any topic and with any fields.
    #[test]
    fn what_is_not_known_is_no_error() {
        let own = [
            json!({"topic": "SHARD", "event": "configuration", "num": "seven"}),
            json!({"topic": "SHARD", "event": "frozen", "shard": 3}),
            json!({"topic": "LOG", "event": "stored"}),
            json!({"topic": "MINE", "event": ["a", "b"]}),
            json!({"topic": "NET", "event": "connect"}),
            json!({"topic": "NET", "event": "disconnect"}),
            json!({}),
        ];
        for fields in own {
            assert_eq!(event(&fields).what(), What::Other, "{fields}");
        }
    }

    /// Goal: events that differ in a word are told apart. Method: each pair as it stands in a trace.
    #[test]
    fn what_differs_in_a_word_is_told_apart() {
        let what =
            |fields: Value, expected: What<'_>| assert_eq!(event(&fields).what(), expected, "{fields}");
        let net = |name: &str| json!({"topic": "NET", "event": name, "call": 3, "server": "0", "from": "0", "to": "1"});
        what(net("deliver"), What::Delivers { call: 3, late: false });
        what(net("deliver late"), What::Delivers { call: 3, late: true });
        what(net("link cut"), What::Link { from: "0", to: "1", is_cut: true });
        what(net("link restored"), What::Link { from: "0", to: "1", is_cut: false });
        what(net("connect"), What::Connects);
        what(net("disconnect"), What::Disconnects);
        let crash = |name: &str| json!({"topic": "CRASH", "event": name, "server": "0"});
        what(crash("crash"), What::Crashes);
        what(crash("start"), What::Starts);
        what(crash("new disk"), What::NewDisk);
    }

    #[test]
    fn whose_configuration_it_is_is_told() {
        let shards = "[100, 101]";
        let of = |gid: Option<u64>| {
            let event = event(
                &json!({"topic": "SHARD", "event": "configuration", "num": 2, "gid": gid, "shards": shards}),
            );
            event.what() == What::Configuration { num: 2, gid, owners: vec![100, 101] }
        };
        assert!(of(None) && of(Some(101)));
    }
}
