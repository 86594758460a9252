//! The test's handle to a clerk, a lock or a controller of Spring 2026.
//!
//! The course runs all of them in the tester's process, so a solution may take their IDs from a
//! global counter. They therefore share one process here too.

use std::{
    collections::BTreeMap,
    marker::PhantomData,
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use isolation_protocol::{Action, Event, spring_2026::ClientOperation};
use labrpc::End;
use run_protocol::FailureKind;
use serde::{Serialize, de::DeserializeOwned};
use simulator::processes;

use crate::{MakeEnd, Process, Setup, decode};

/// The process of each program's clients, by the program's name.
static PROCESSES: Mutex<BTreeMap<&str, Process>> = Mutex::new(BTreeMap::new());

/// A client. `New` lists the constructors of its lab's clients, and `Call` their methods.
#[derive(Debug)]
pub struct Client<New: Serialize, Call: Serialize> {
    process: Process,
    number: u64,
    operations: PhantomData<fn(New, Call)>,
}

impl<New: Serialize, Call: Serialize> Client<New, Call> {
    /// Creates a client in the executable `program`. Its endpoints come from `make_end`.
    pub fn new(program: &'static str, new: New, make_end: MakeEnd) -> Self {
        let start = || Process::start(program, Setup::default());
        let mut processes = PROCESSES.lock().unwrap_or_else(PoisonError::into_inner);
        let process = processes.entry(program).or_insert_with(start).clone();
        let number = process.add_client(make_end);
        process.ask(Event::DoAtOnce(Self::encode(&ClientOperation::New(number, new))));
        Client { process, number, operations: PhantomData }
    }

    /// Returns the number that identifies the client in its process.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Calls an async method.
    pub async fn call<Output: DeserializeOwned>(&self, call: Call) -> Output {
        let operation = Self::encode(&ClientOperation::Call(self.number, call));
        decode(&self.process.operate(operation).await)
    }

    /// Calls the async method `name`, which stores something on a server if `is_success` accepts its
    /// result. Fails the test if it succeeds although no client has sent a request meanwhile.
    pub async fn write<Output: DeserializeOwned>(
        &self,
        name: &str,
        call: Call,
        is_success: fn(&Output) -> bool,
    ) -> Output {
        let sent_before = self.process.sent_requests();
        let output = self.call(call).await;
        if is_success(&output) && self.process.sent_requests() == sent_before {
            let message = format!(
                "{name} succeeded without sending a request, so a client on another machine could \
                 not see its effect"
            );
            processes::fail(FailureKind::Check, message, "", 0);
        }
        output
    }

    /// Calls a method that is not async. If the process dies, the test has failed, and the result is
    /// the default value.
    pub fn call_at_once<Output: DeserializeOwned + Default>(&self, call: Call) -> Output {
        let operation = Self::encode(&ClientOperation::Call(self.number, call));
        match self.process.ask(Event::DoAtOnce(operation)) {
            Some(Action::Output(output)) => decode(&output),
            _ => Output::default(),
        }
    }

    fn encode(operation: &ClientOperation<New, Call>) -> Bytes {
        isolation_protocol::encode(operation)
    }
}

impl<New: Serialize, Call: Serialize> Drop for Client<New, Call> {
    fn drop(&mut self) {
        // This operation takes effect when it arrives, so there is no need to wait for it.
        drop(self.process.operate(Self::encode(&ClientOperation::Drop(self.number))));
    }
}

/// Returns the names of the servers that `ends` lead to, and a function that finds each endpoint by
/// that name.
pub fn named_ends(ends: &[End]) -> (Vec<String>, MakeEnd) {
    let name = |end: &End| end.client::<(), ()>().server_name().unwrap_or_default();
    let names: Vec<String> = ends.iter().map(name).collect();
    let by_name: BTreeMap<_, _> = names.iter().cloned().zip(ends.iter().cloned()).collect();
    (names, Arc::new(move |server| by_name[server].clone()))
}
