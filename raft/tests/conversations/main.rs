//! Transcripts of an election, a write and a log conflict. Read these first, and then the tests in
//! `figure2`, which cover each sentence of the paper's rules.
//!
//! In each script, a line that starts with `>` is an event. The lines below it show the resulting
//! messages and state changes of three servers. The test replays the script, and compares the
//! output exactly.

use std::{collections::VecDeque, fmt::Write, time::Duration};

use raft::{
    ApplyMsg, ServerId, Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    ready::{Message, Request},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    state::{Core, Saved},
};

const SERVER_COUNT: usize = 3;
/// Longer than any election timeout or heartbeat interval.
const TIME_STEP: Duration = Duration::from_secs(1);

/// A group of servers that the test drives step by step, and the transcript of their messages.
struct Group {
    servers: Vec<Core>,
    now: Time,
    /// The servers that are disconnected.
    cut_off: Vec<ServerId>,
    text: String,
}

impl Group {
    fn new() -> Self {
        let server = |me| Core::new(me, SERVER_COUNT, Saved::default(), 1, Time::ZERO);
        let servers = (0..SERVER_COUNT).map(server).collect();
        Group { servers, now: Time::ZERO, cut_off: Vec::new(), text: String::new() }
    }

    /// Carries out one line of a script.
    fn run_script_line(&mut self, event: &str) {
        writeln!(self.text, "> {event}").unwrap();
        let words: Vec<&str> = event.split(' ').collect();
        let server = || words[1].parse::<ServerId>().expect("the number of a server");
        match words[2..] {
            ["hears", "of", "no", "leader"] => {
                self.now += TIME_STEP;
                let now = self.now;
                self.apply_event_and_deliver_messages(server(), |core| core.tick(now));
            }
            ["sends", "heartbeats"] => {
                self.now += TIME_STEP;
                self.apply_event_and_deliver_messages(server(), |_| ());
            }
            ["is", "given", command] => self.apply_event_and_deliver_messages(server(), |core| {
                core.start(command.to_owned().into()).expect("the server is the leader");
            }),
            ["is", "cut", "off"] => self.cut_off.push(server()),
            ["is", "back"] => self.cut_off.retain(|&cut_off| cut_off != server()),
            _ => panic!("unknown: {event}"),
        }
    }

    /// Applies an event to one server, and delivers messages until none are left.
    fn apply_event_and_deliver_messages(&mut self, first: ServerId, event: impl FnOnce(&mut Core)) {
        let mut messages = VecDeque::new();
        self.step(first, &mut messages, event);
        while let Some((from, Message { to, seq, request })) = messages.pop_front() {
            let is_lost = self.cut_off.contains(&from) || self.cut_off.contains(&to);
            writeln!(
                self.text,
                "{from} → {to}: {}{}",
                describe_request(&request),
                if is_lost { " (lost)" } else { "" }
            )
            .unwrap();
            if is_lost {
                // The request is lost, so the sender retries with its next heartbeat.
                continue;
            }
            let now = self.now;
            match request {
                Request::RequestVote(args) => {
                    let reply = self.step(to, &mut messages, |core| core.request_vote(args, now));
                    writeln!(self.text, "{from} ← {to}: {}", describe_vote(reply)).unwrap();
                    self.step(from, &mut messages, |core| {
                        core.request_vote_reply(to, args.term, reply, now);
                    });
                }
                Request::AppendEntries(args) => {
                    let sent = args.sent(seq);
                    let reply = self.step(to, &mut messages, |core| core.append_entries(args, now));
                    writeln!(self.text, "{from} ← {to}: {}", describe_append_reply(reply)).unwrap();
                    self.step(from, &mut messages, |core| {
                        core.append_entries_reply(to, sent, reply, now);
                    });
                }
                Request::InstallSnapshot(_) => panic!("the scripts never take a snapshot"),
            }
        }
    }

    /// Passes one input to a server, and records the resulting changes.
    fn step<T>(
        &mut self,
        server: ServerId,
        messages: &mut VecDeque<(ServerId, Message)>,
        event: impl FnOnce(&mut Core) -> T,
    ) -> T {
        let core = &mut self.servers[server];
        let before = core.status();
        let result = event(core);
        messages.extend(
            core.take_ready(self.now).messages.into_iter().map(|message| (server, message)),
        );
        let after = core.status();
        if (before.role, before.term) != (after.role, after.term) {
            writeln!(self.text, "  {server} is {} in term {}", after.role, after.term).unwrap();
        }
        for message in core.take_committed(100) {
            if let ApplyMsg::Command { index, command } = message {
                writeln!(self.text, "  {server} applies {index}: {}", command_text(&command))
                    .unwrap();
            }
        }
        result
    }
}

fn command_text(command: &[u8]) -> String {
    String::from_utf8_lossy(command).into_owned()
}

fn describe_request(request: &Request) -> String {
    match request {
        Request::RequestVote(RequestVoteArgs { term, last_log_index, last_log_term, .. }) => {
            format!(
                "vote for me in term {term}, my log ends with {last_log_index} of term {last_log_term}"
            )
        }
        Request::AppendEntries(args) => {
            let AppendEntriesArgs {
                term,
                prev_log_index,
                prev_log_term,
                entries,
                leader_commit,
                ..
            } = args;
            let new: Vec<String> =
                entries.iter().map(|entry| command_text(&entry.command)).collect();
            let new = if new.is_empty() { "nothing new".into() } else { new.join(", ") };
            format!(
                "term {term}, after {prev_log_index} of term {prev_log_term}: {new}; committed: {leader_commit}"
            )
        }
        Request::InstallSnapshot(_) => "a snapshot".into(),
    }
}

fn describe_vote(RequestVoteReply { term, vote_granted }: RequestVoteReply) -> String {
    format!("{} in term {term}", if vote_granted { "you have my vote" } else { "no vote" })
}

fn describe_append_reply(reply: AppendEntriesReply) -> String {
    match reply.conflict {
        Some(at) => {
            format!("no, we agree up to {} of term {} at most", at.conflict_index, at.conflict_term)
        }
        None if reply.success => "yes".into(),
        None => format!("no, it is term {}", reply.term),
    }
}

/// Replays a script, and compares the output with its text.
fn check_script(script: &str) {
    let mut group = Group::new();
    for line in script.lines() {
        if let Some(event) = line.strip_prefix("> ") {
            group.run_script_line(event);
        } else if line.starts_with('#') || line.is_empty() {
            writeln!(group.text, "{line}").unwrap();
        }
    }
    assert!(group.text == script, "the actual transcript differs:\n{}", group.text);
}

#[test]
fn an_election_matches_its_script() {
    check_script(include_str!("election.txt"));
}

#[test]
fn a_write_matches_its_script() {
    check_script(include_str!("write.txt"));
}

#[test]
fn a_log_conflict_matches_its_script() {
    check_script(include_str!("conflict.txt"));
}
