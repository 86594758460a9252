//! Builds the traces of small scripted runs.

use std::collections::BTreeMap;

use trace::payload;

use super::*;
use crate::contents::encoded_number;

/// The leader of group 100.
pub(super) const GROUP_100_LEADER: &str = "server-100-0";
/// The leader of group 101.
pub(super) const GROUP_101_LEADER: &str = "server-101-0";
/// The leaders of both groups.
pub(super) const LEADERS: &[&str] = &[GROUP_100_LEADER, GROUP_101_LEADER];
/// The client's ID, which is large enough to be recognized in a payload.
pub(super) const CLIENT_ID: u64 = 7_000_000_000;

/// Builds a trace step by step. Unless a method says otherwise, calls are those of one client on
/// key `0`.
#[derive(Clone, Default)]
pub(super) struct TraceBuilder {
    /// The part of the course, if it is not 4B.
    pub(super) part: Option<&'static str>,
    pub(super) events: Vec<Value>,
    pub(super) millis: u64,
    messages: u64,
    pub(super) sequence: u64,
    /// The current call's operation and value.
    pub(super) call: (&'static str, &'static str),
    /// A random number that the current call's requests and entries have in front of the client's
    /// ID, if the design has one.
    pub(super) tag: Option<u64>,
    /// The last index of each server's log.
    pub(super) indexes: BTreeMap<&'static str, u64>,
}

/// Encodes a string as its length followed by its bytes.
fn encode_string(text: &str) -> Vec<u8> {
    [&encoded_number(text.len() as u64), text.as_bytes()].concat()
}

/// Returns the bytes of a snapshot or a shard in which key `0` has this value. If `has_sessions` is
/// true, they also contain the client's ID, as a session table would.
pub(super) fn encode_state(value: &str, has_sessions: bool) -> Vec<u8> {
    [
        encode_string("0"),
        encode_string(value),
        if has_sessions { encoded_number(CLIENT_ID) } else { Vec::new() },
    ]
    .concat()
}

impl TraceBuilder {
    /// Appends an event, and gives it the next timestamp.
    pub(super) fn add_event(&mut self, mut event: Value) -> &mut Self {
        self.millis += 1;
        event["t"] = json!(self.millis);
        self.events.push(event);
        self
    }

    pub(super) fn add_payload(
        &mut self,
        name: &str,
        stream: &str,
        bytes: &[u8],
        mut event: Value,
    ) -> &mut Self {
        for (field, text) in [
            ("topic", "DATA"),
            ("event", name),
            ("stream", stream),
            ("data", &payload::encode(&[], bytes)),
        ] {
            event[field] = json!(text);
        }
        // A payload belongs to the event before it, so add a dummy event first.
        self.add_event(json!({"topic": "NOTE", "event": "tick"})).add_event(event)
    }

    pub(super) fn begin_call(&mut self, op: &'static str, value: &'static str) -> &mut Self {
        (self.call, self.sequence) = ((op, value), self.sequence + 1);
        self.add_event(call_event(0, "client 0", op, value))
    }

    /// Sends a request and delivers it. Returns its number.
    pub(super) fn send(&mut self, from: &str, to: &str, says: &str) -> u64 {
        self.messages += 1;
        let call = self.messages;
        self.add_event(json!({"topic": "NET", "event": "send", "call": call, "from": from, "to": to, "method": "S.append", "bytes": 30, "says": says}));
        self.add_event(json!({"topic": "NET", "event": "deliver", "call": call}));
        call
    }

    /// Adds the reply to request number `call`, with the text `says`. If `says` is `None`, the
    /// reply is lost.
    pub(super) fn add_reply(&mut self, call: u64, says: Option<&str>) -> &mut Self {
        let Some(says) = says else {
            return self.add_event(
                json!({"topic": "NET", "event": "drop", "call": call, "why": "reply lost"}),
            );
        };
        self.add_event(json!({"topic": "NET", "event": "reply", "call": call, "says": says}));
        self.add_event(json!({"topic": "NET", "event": "return", "call": call, "bytes": 1}))
    }

    /// A round trip from `server` to server 1 of its group.
    pub(super) fn add_heartbeat(&mut self, server: &str) -> &mut Self {
        let call = self.send(server, &format!("{}1", &server[..server.len() - 1]), "");
        self.add_reply(call, Some("true"))
    }

    /// `server` sends an entry, and commits it if `is_committed` is true. Server 1 leads term 2,
    /// and all others term 1.
    pub(super) fn send_entry(
        &mut self,
        server: &'static str,
        bytes: &[u8],
        is_committed: bool,
    ) -> &mut Self {
        let index = *self.indexes.entry(server).and_modify(|index| *index += 1).or_insert(1);
        let term = if ["1", "server-0-1"].contains(&server) { 2 } else { 1 };
        self.add_payload(
            "entry",
            server,
            bytes,
            json!({"index": index, "term": term, "prev_term": term}),
        );
        self.add_heartbeat(server).add_leader_log_state(
            server,
            term,
            index - u64::from(!is_committed),
            (index, term),
        )
    }

    /// Adds a payload with the state of a leader's log. `last` is the index and term of its last
    /// entry.
    pub(super) fn add_leader_log_state(
        &mut self,
        server: &str,
        term: u64,
        commit: u64,
        last: (u64, u64),
    ) -> &mut Self {
        self.add_payload(
            "log",
            server,
            &[],
            json!({"term": term, "commit": commit, "last_index": last.0, "last_term": last.1}),
        )
    }

    /// Sends the current call's request to `server`, and returns the number of the message.
    pub(super) fn send_current_request(&mut self, server: &str) -> u64 {
        let tag = self.tag.map_or(String::new(), |tag| format!("tag={tag} "));
        self.send(
            "client 0",
            server,
            &format!("{tag}client={CLIENT_ID} seq={} key=\"0\"", self.sequence),
        )
    }

    /// Returns the bytes of the current call's log entry.
    pub(super) fn current_entry_bytes(&self) -> Vec<u8> {
        [self.tag.map(encoded_number).unwrap_or_default(), encode_state(self.call.1, true)].concat()
    }

    /// Adds an attempt of the current call whose entry `server` commits. If `reply` is `None`, the
    /// reply is lost.
    pub(super) fn add_committed_attempt(
        &mut self,
        server: &'static str,
        reply: Option<&str>,
    ) -> &mut Self {
        let (call, command) = (self.send_current_request(server), self.current_entry_bytes());
        self.send_entry(server, &command, true).add_reply(call, reply)
    }

    /// Completes the current call with this output.
    pub(super) fn complete_call(&mut self, output: &str) -> &mut Self {
        self.add_event(answer_event(0, "client 0", self.call.0, output))
    }

    /// Adds a Put or an Append that `server` commits and answers successfully.
    pub(super) fn add_completed_write(
        &mut self,
        server: &'static str,
        op: &'static str,
        value: &'static str,
    ) -> &mut Self {
        self.begin_call(op, value).add_committed_attempt(server, Some("Ok")).complete_call("")
    }

    pub(super) fn add_snapshot(&mut self, server: &str, index: u64, bytes: &[u8]) -> &mut Self {
        self.add_payload("snapshot", server, bytes, json!({"index": index}))
    }

    /// Adds the event in which a server starts.
    pub(super) fn start(&mut self, server: &str) -> &mut Self {
        self.add_event(json!({"topic": "CRASH", "event": "start", "server": server}))
    }

    /// Creates a configuration that gives all shards to `owner`, and lets these groups commit it.
    pub(super) fn add_configuration(
        &mut self,
        num: u64,
        owner: u64,
        leaders: &[&'static str],
    ) -> &mut Self {
        self.add_event(configuration_event(0, num, owner));
        let bytes: Vec<u8> =
            [num].into_iter().chain([owner; 10]).flat_map(encoded_number).collect();
        for leader in leaders {
            self.add_event(configuration_received_event(0, leader, num))
                .send_entry(leader, &bytes, true);
        }
        self
    }

    /// Sends a shard with these bytes from group 100 to group 101, which commits it.
    pub(super) fn transfer_shard(&mut self, bytes: &[u8]) -> &mut Self {
        self.add_payload("message", GROUP_100_LEADER, bytes, json!({"to": GROUP_101_LEADER}))
            .send_entry(GROUP_101_LEADER, bytes, true)
    }

    /// Lets 100 s pass.
    pub(super) fn wait(&mut self) -> &mut Self {
        self.millis += 100_000;
        self
    }

    /// Ends the run with this symptom, and returns the finished run.
    pub(super) fn fail(&mut self, symptom: Symptom) -> Self {
        self.events.push(json!({"t": self.millis, "topic": "TEST", "event": "failure", "why": "", "symptom": symptom.name()}));
        self.clone()
    }

    /// Returns the trace of the run so far.
    pub(super) fn trace(&self) -> Trace {
        let mut trace = build_trace(&self.events);
        trace.header.part = self.part.unwrap_or("4B").to_owned();
        trace
    }

    /// Adds an attempt of the current call that `server` answers at once, without its log.
    pub(super) fn add_local_attempt(&mut self, server: &str, reply: Option<&str>) -> &mut Self {
        let call = self.send_current_request(server);
        self.millis -= 1;
        self.add_reply(call, reply)
    }

    /// Adds an attempt of the current call whose entry on `server` is replaced by one of
    /// `successor`.
    pub(super) fn add_replaced_attempt(
        &mut self,
        server: &'static str,
        successor: &'static str,
        reply: &str,
    ) -> &mut Self {
        let (call, command) = (self.send_current_request(server), self.current_entry_bytes());
        self.send_entry(server, &command, false)
            .replace_last_entry(server, successor)
            .add_reply(call, Some(reply))
    }

    /// `successor` leads term 2, and commits another command in place of the last entry of
    /// `server`.
    pub(super) fn replace_last_entry(
        &mut self,
        server: &str,
        successor: &'static str,
    ) -> &mut Self {
        let index = self.indexes[server];
        self.indexes.insert(successor, index);
        self.add_payload(
            "entry",
            successor,
            b"other",
            json!({"index": index, "term": 2, "prev_term": 1}),
        );
        self.add_leader_log_state(successor, 2, index, (index, 2))
    }

    /// Adds a request that gets this reply.
    pub(super) fn exchange(&mut self, from: &str, to: &str, reply: &str) -> &mut Self {
        let call = self.send(from, to, "request");
        self.add_reply(call, Some(reply))
    }

    /// Adds a message between groups, which its receiver does not log.
    pub(super) fn add_message(&mut self, from: &str, to: &str, bytes: &[u8]) -> &mut Self {
        self.add_payload("message", from, bytes, json!({"to": to}))
    }

    /// `server` gets the leader's snapshot up to `index`, and saves it.
    pub(super) fn install_snapshot(
        &mut self,
        leader: &str,
        server: &str,
        index: u64,
        bytes: &[u8],
    ) -> &mut Self {
        let call = self.add_snapshot(leader, index, bytes).send(leader, server, "Snapshot(data)");
        self.add_snapshot(server, index, bytes).add_reply(call, Some("true"))
    }

    /// Ends the run with a Get that returns a wrong value.
    pub(super) fn end_with_wrong_read(&mut self, server: &'static str, output: &str) -> Self {
        self.begin_call("Get", "")
            .add_committed_attempt(server, Some("Ok"))
            .complete_call(output)
            .fail(Symptom::WrongResult)
    }

    /// Ends the run after 100 s in which `server` rejects a Get and both leaders send heartbeats.
    pub(super) fn end_with_hang(&mut self, server: &str) -> Self {
        self.begin_call("Get", "").wait().end_with_rejection(server)
    }

    /// Ends the run after `server` has rejected the current call, while both leaders send
    /// heartbeats.
    pub(super) fn end_with_rejection(&mut self, server: &str) -> Self {
        self.add_local_attempt(server, Some("WrongGroup"))
            .add_heartbeat(GROUP_100_LEADER)
            .add_heartbeat(GROUP_101_LEADER)
            .fail(Symptom::Waiting)
    }
}

/// Returns a run of Lab 3 that has written `first`.
pub(super) fn lab_3_run() -> TraceBuilder {
    let mut script = TraceBuilder::default();
    script.add_completed_write("0", "Put", "first");
    script
}

/// Returns a run of Lab 4B in which group 100 owns all shards, and nothing has been written.
pub(super) fn empty_lab_4b_run() -> TraceBuilder {
    let mut script = TraceBuilder::default();
    script.start(GROUP_100_LEADER).start(GROUP_101_LEADER).add_configuration(1, 100, LEADERS);
    script
}

/// Returns a run of Lab 4B in which group 100 has written `first`.
pub(super) fn lab_4b_run() -> TraceBuilder {
    empty_lab_4b_run().add_completed_write(GROUP_100_LEADER, "Put", "first").clone()
}

/// Returns [`lab_4b_run`] after these leaders have committed a move of all shards to group 101.
pub(super) fn moving_run(leaders: &[&'static str]) -> TraceBuilder {
    lab_4b_run().add_configuration(2, 101, leaders).clone()
}
