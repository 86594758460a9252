//! Adds the typed operations of the services with versioned puts to scripted runs.

use trace::{Operation, Outcome};

use super::{builder::*, *};

/// The only server, the first leader, or the server that stores the configurations.
pub(super) const SERVER: &str = "server-0-0";
/// The leader of term 2.
pub(super) const SUCCESSOR: &str = "server-0-1";
pub(super) const CLIENT: &str = "client 0";

/// Returns an empty run of this part.
pub(super) fn versioned_run(part: &'static str) -> TraceBuilder {
    let mut run = TraceBuilder::default();
    run.part = Some(part);
    run.start(SERVER).clone()
}

/// Describes an operation as release c17eba5b did.
fn describe_operation(operation: &Operation<'_>) -> String {
    match operation {
        Operation::Get { key } => format!("get('{key}')"),
        Operation::Put { key, value, version } => format!("put('{key}', '{value}', '{version}')"),
        Operation::Acquire { lock, .. } => format!("acquire('{lock}')"),
        Operation::Release { lock, .. } => format!("release('{lock}')"),
        Operation::Submit { server, in_minority: true } => format!("submit(Dec) on {server}"),
        Operation::Submit { server, .. } => format!("submit(Inc) on {server}"),
        Operation::Query => "query()".to_owned(),
        Operation::InitController => "init_controller()".to_owned(),
        Operation::ChangeConfig { num, shards } => format!("change_config_to({num}, {shards:?})"),
    }
}

/// Describes a result as release c17eba5b did.
fn describe_outcome(outcome: Outcome<'_>) -> String {
    match outcome {
        Outcome::Found(value, version) => format!("('{value}', '{version}', 'OK')"),
        Outcome::Done => "('OK')".to_owned(),
        Outcome::NoKey => "('ErrNoKey')".to_owned(),
        Outcome::WrongVersion => "('ErrVersion')".to_owned(),
        Outcome::Maybe => "('ErrMaybe')".to_owned(),
        Outcome::Number(number) => number.to_string(),
        Outcome::Failed => "an error".to_owned(),
    }
}

impl TraceBuilder {
    /// Begins any client's operation.
    pub(super) fn begin(&mut self, client: &str, operation: &Operation<'_>) -> &mut Self {
        let fields = operation.fields();
        self.add_event(json!({
            "topic": "CLIENT", "event": "call", "client": client, "op": describe_operation(operation), "key": "",
            "operation": fields.operation, "object": fields.object, "written": fields.written, "number": fields.number,
            "user": fields.user, "in_minority": fields.in_minority, "shards": fields.shards
        }))
    }

    /// Completes any client's operation.
    pub(super) fn finish(&mut self, client: &str, outcome: Outcome<'_>) -> &mut Self {
        let (name, value, number) = outcome.fields();
        self.add_event(json!({
            "topic": "CLIENT", "event": "return", "client": client, "op": "", "key": "",
            "output": describe_outcome(outcome), "outcome": name, "value": value, "number": number
        }))
    }

    pub(super) fn begin_put(&mut self, value: &'static str, version: u64) -> &mut Self {
        self.call = ("Put", value);
        self.begin(CLIENT, &Operation::Put { key: "0", value, version })
    }

    pub(super) fn begin_get(&mut self) -> &mut Self {
        self.call = ("Get", "");
        self.begin(CLIENT, &Operation::Get { key: "0" })
    }

    /// Completes the current call with one attempt, which `server` commits.
    pub(super) fn commit(&mut self, server: &'static str, outcome: Outcome<'_>) -> &mut Self {
        self.add_committed_attempt(server, Some(&format!("{outcome:?}"))).finish(CLIENT, outcome)
    }

    /// Adds a successful Put that `server` commits.
    pub(super) fn put(
        &mut self,
        server: &'static str,
        value: &'static str,
        version: u64,
    ) -> &mut Self {
        self.begin_put(value, version).commit(server, Outcome::Done)
    }

    /// Ends the run with a Get that `server` commits, and whose result the test rejects.
    pub(super) fn end_with_get(&mut self, server: &'static str, outcome: Outcome<'_>) -> Self {
        self.begin_get().commit(server, outcome).fail(Symptom::WrongResult)
    }

    /// Turns the last event into the payload of a message that arrives with that event.
    pub(super) fn attach_message(&mut self, from: &str, to: &str, bytes: &[u8]) -> &mut Self {
        let time = self.millis;
        self.add_message(from, to, bytes);
        // Remove the dummy event, so that the payload belongs to the event before it.
        self.events.remove(self.events.len() - 2);
        self.events.last_mut().expect("a payload was added")["t"] = json!(time);
        self
    }
}
