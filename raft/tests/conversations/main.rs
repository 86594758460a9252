//! Transcripts of elections, writes, conflicts, restarts and snapshots. Read these first, and then
//! the tests in `milestones` and `reference/figure2`, which cover the paper's rules.
//!
//! In each script, a line that starts with `>` is an event. The lines below it show the resulting
//! messages and state changes of three servers. The test replays the script, and compares the
//! output exactly. With `UPDATE_CONVERSATIONS=1`, it writes the output into the script instead.

use std::{collections::VecDeque, env, fmt::Write, fs, path::Path, time::Duration};

use raft::{
    ApplyMsg, ServerId, Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::InstallSnapshotSent,
    ready::{Message, Persist, Request},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    state::{Core, Saved},
};

const SERVER_COUNT: usize = 3;
/// Longer than any election timeout or heartbeat interval.
const TIME_STEP: Duration = Duration::from_secs(1);

/// A group of servers that the test drives step by step, and the transcript of their messages.
struct Group {
    servers: Vec<Core>,
    /// What each server has saved.
    disks: [Saved; SERVER_COUNT],
    now: Time,
    /// The servers that are disconnected.
    cut_off: Vec<ServerId>,
    text: String,
}

impl Group {
    fn new() -> Self {
        let server = |me| Core::new(me, SERVER_COUNT, Saved::default(), 1, Time::ZERO);
        let servers = (0..SERVER_COUNT).map(server).collect();
        Group {
            servers,
            disks: Default::default(),
            now: Time::ZERO,
            cut_off: Vec::new(),
            text: String::new(),
        }
    }

    /// Carries out one line of a script.
    fn run_script_line(&mut self, event: &str) {
        writeln!(self.text, "> {event}").unwrap();
        if event == "show the logs" {
            return self.show_logs();
        }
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
            ["restarts"] => self.restart(server()),
            ["takes", "a", "snapshot"] => self.apply_event_and_deliver_messages(server(), |core| {
                core.snapshot(core.status().commit_index, "the service's state".into());
            }),
            _ => panic!("unknown: {event}"),
        }
    }

    /// Replaces a server with one that knows only what it has saved.
    fn restart(&mut self, server: ServerId) {
        let core = Core::new(server, SERVER_COUNT, self.disks[server].clone(), 1, self.now);
        let status = core.status();
        writeln!(self.text, "  {server} is {} in term {}", status.role, status.term).unwrap();
        self.servers[server] = core;
    }

    fn show_logs(&mut self) {
        for (server, log) in self.servers.iter().map(Core::log).enumerate() {
            let start = log.last_included_index();
            let snapshot = (start > 0).then(|| format!("a snapshot up to {start}"));
            let entries = (start + 1..=log.last_index()).filter_map(|index| log.entry(index));
            let entries = entries
                .map(|entry| format!("{} of term {}", command_text(&entry.command), entry.term));
            let contents: Vec<String> = snapshot.into_iter().chain(entries).collect();
            writeln!(self.text, "  {server} has [{}]", contents.join(", ")).unwrap();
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
                Request::InstallSnapshot(args) => {
                    let (term, last_included_index) = (args.term, args.last_included_index);
                    let sent = InstallSnapshotSent { term, last_included_index, seq };
                    let reply =
                        self.step(to, &mut messages, |core| core.install_snapshot(args, now));
                    writeln!(self.text, "{from} ← {to}: it is term {}", reply.term).unwrap();
                    self.step(from, &mut messages, |core| {
                        core.install_snapshot_reply(to, sent, reply, now);
                    });
                }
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
        let ready = core.take_ready(self.now);
        if let Some(change) = ready.persist {
            save(&mut self.disks[server], change);
        }
        messages.extend(ready.messages.into_iter().map(|message| (server, message)));
        let after = core.status();
        if (before.role, before.term) != (after.role, after.term) {
            writeln!(self.text, "  {server} is {} in term {}", after.role, after.term).unwrap();
        }
        for message in core.take_committed(100) {
            let applied = match message {
                ApplyMsg::Command { index, command } => {
                    format!("{index}: {}", command_text(&command))
                }
                ApplyMsg::Snapshot { index, .. } => format!("the snapshot up to {index}"),
            };
            writeln!(self.text, "  {server} applies {applied}").unwrap();
        }
        result
    }
}

/// Applies a change to a server's saved state.
fn save(disk: &mut Saved, Persist { head, from, entries, snapshot }: Persist) {
    let kept = head.last_included_index + 1..from;
    let old = (disk.head.last_included_index + 1..).zip(std::mem::take(&mut disk.entries));
    let old = old.filter(|(index, _)| kept.contains(index)).map(|(_, entry)| entry);
    disk.entries = old.chain(entries).collect();
    disk.head = head;
    if let Some(snapshot) = snapshot {
        disk.snapshot = snapshot;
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
        Request::InstallSnapshot(args) => format!(
            "term {}, a snapshot up to {} of term {}",
            args.term, args.last_included_index, args.last_included_term
        ),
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
fn check_script(file: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conversations").join(file);
    let script = fs::read_to_string(&path).expect("the script exists");
    let mut group = Group::new();
    for line in script.lines() {
        if let Some(event) = line.strip_prefix("> ") {
            group.run_script_line(event);
        } else if line.starts_with('#') || line.is_empty() {
            writeln!(group.text, "{line}").unwrap();
        }
    }
    if env::var_os("UPDATE_CONVERSATIONS").is_some() {
        fs::write(path, group.text).expect("the script can be written");
    } else {
        assert!(
            group.text.lines().eq(script.lines()),
            "the run differs from {file}:\n{}",
            group.text
        );
    }
}

#[test]
fn an_election_matches_its_script() {
    check_script("election.txt");
}

#[test]
fn a_write_matches_its_script() {
    check_script("write.txt");
}

#[test]
fn a_log_conflict_matches_its_script() {
    check_script("conflict.txt");
}

#[test]
fn the_election_restriction_matches_its_script() {
    check_script("election-restriction.txt");
}

#[test]
fn figure_8_matches_its_script() {
    check_script("figure-8.txt");
}

#[test]
fn a_restart_matches_its_script() {
    check_script("restart.txt");
}

#[test]
fn a_snapshot_matches_its_script() {
    check_script("snapshot.txt");
}
