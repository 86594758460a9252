//! A clerk whose calls are counted, traced, recorded and checked.

use std::{panic::Location, sync::Arc};

use clients::{
    CallsPerInstantCounter, Operation, Outcome, opaque_call, trace_operation_call,
    trace_operation_return,
};
use linearizability::versioned::{Input, Output};
use serde::{Serialize, de::DeserializeOwned};
use simulator::{Lock, Symptom};

use super::api::{Error, KvClerk, Version};
use crate::{Endpoints, Tester};

/// A clerk under test.
///
/// The methods of [`KvClerk`] make *plain* calls. All other methods *record* their calls in the
/// history that is checked for linearizability. As in the course, every call counts as one
/// operation in the statistics, and most recorded calls count as two.
pub struct Client<C> {
    /// The solution's clerk.
    pub clerk: C,
    /// The clerk's connections to the servers.
    pub endpoints: Endpoints,
    pub(crate) tester: Tester,
    pace: Arc<Lock<CallsPerInstantCounter>>,
}

impl<C: KvClerk> KvClerk for Client<C> {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        let traced = self.trace_call(|| model_input_for_get(key));
        let get = opaque_call(self.clerk.get(key));
        let result = self.tester.sim().throttle_costly_call(get).await;
        self.count_and_trace_returned_call(traced, || model_output_for_get(&result));
        result
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let traced = self.trace_call(|| model_input_for_put(key, value, version));
        let put = opaque_call(self.clerk.put(key, value, version));
        let result = self.tester.sim().throttle_costly_call(put).await;
        self.count_and_trace_returned_call(traced, || model_output_for_put(result));
        result
    }
}

impl<C> Client<C> {
    /// Creates a client that can reach every server. `make_clerk` creates its clerk.
    pub fn new(tester: &Tester, make_clerk: impl FnOnce(&Endpoints) -> C) -> Self {
        let endpoints = tester.create_client_endpoints("client");
        let clerk = labrpc::tasks::on_behalf_of(endpoints.name(), || make_clerk(&endpoints));
        Client { clerk, endpoints, tester: tester.clone(), pace: Arc::default() }
    }
}

impl<C: KvClerk> Client<C> {
    /// Writes a call to the trace and returns its description, if this run is traced.
    fn trace_call(&self, input: impl FnOnce() -> Input) -> Option<String> {
        // The network's events are enabled only in a traced run.
        let is_traced = tracing::event_enabled!(target: "labrpc", tracing::Level::TRACE);
        let input = is_traced.then(input)?;
        let operation = match &input {
            Input::Get { key } => Operation::Get { key },
            Input::Put { key, value, version } => Operation::Put { key, value, version: *version },
        };
        let call = input.to_string();
        trace_operation_call(self.endpoints.name(), &call, &operation);
        Some(call)
    }

    /// Counts a call that has returned, and writes its output to the trace if the call is traced.
    fn count_and_trace_returned_call(
        &mut self,
        traced: Option<String>,
        output: impl FnOnce() -> Output,
    ) {
        if let Some(call) = traced {
            let output = output();
            let outcome = match &output {
                Output::Found(value, version) => Outcome::Found(value, *version),
                Output::Written => Outcome::Done,
                Output::NoKey => Outcome::NoKey,
                Output::WrongVersion => Outcome::WrongVersion,
                Output::Maybe => Outcome::Maybe,
            };
            trace_operation_return(self.endpoints.name(), &call, &output.to_string(), outcome);
        }
        self.tester.count_operation();
        self.pace.lock().count_returned_call(self.tester.sim());
    }

    /// Makes a Get, and records it in the history that is checked for linearizability.
    pub async fn get_and_record(&mut self, key: &str) -> Result<(String, Version), Error> {
        let start = self.tester.history().next_timestamp();
        let result = self.get(key).await;
        self.record(start, model_input_for_get(key), model_output_for_get(&result));
        self.tester.count_operation();
        result
    }

    /// Makes a Put, and records it in the history that is checked for linearizability.
    async fn put_and_record(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> Result<(), Error> {
        let start = self.tester.history().next_timestamp();
        let result = self.put(key, value, version).await;
        self.record(start, model_input_for_put(key, value, version), model_output_for_put(result));
        result
    }

    fn record(&self, start: u64, input: Input, output: Output) {
        self.tester.history().record_completed_operation(
            self.endpoints.number(),
            start,
            input,
            output,
        );
    }

    /// Writes a value under a key, encoded as JSON.
    pub(crate) async fn put_json(
        &mut self,
        key: &str,
        value: impl Serialize,
        version: Version,
    ) -> Result<(), Error> {
        let text = serde_json::to_string(&value).expect("the tests write only plain data");
        let result = self.put_and_record(key, &text, version).await;
        self.tester.count_operation();
        result
    }

    /// Gets a key that [`Client::put_json`] has written, and fails the test if that is impossible.
    pub(crate) async fn get_json<T: DeserializeOwned>(&mut self, key: &str) -> (T, Version) {
        let result = self.get_and_record(key).await;
        let (sim, me) = (self.tester.sim(), self.endpoints.number());
        let (text, version) = result.unwrap_or_else(|error| {
            sim.fail_with_symptom(
                Symptom::WrongResult,
                format!(
                    "{me}: Get {key:?} err {error}\n\
                     client {me} expected a value for the key {key:?}, but its Get returned an \
                     error"
                ),
            )
        });
        match serde_json::from_str(&text) {
            Ok(value) => (value, version),
            Err(_) => sim.fail_with_symptom(
                Symptom::WrongResult,
                format!(
                    "Unmarshal err {version}\n\
                     Get returned the value {text:?} with version {version}, but no client has \
                     written this value"
                ),
            ),
        }
    }

    /// Fails the test unless a Get returns this value and version.
    #[track_caller]
    pub fn check_get(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> impl Future<Output = ()> + Send {
        let caller = Location::caller();
        async move {
            let _step = self.tester.sim().begin_step_at(format_args!("Get({key})"), caller);
            let message = match self.get_and_record(key).await {
                Ok((v, n)) if v == value && n == version => return,
                Ok((v, n)) => format!(
                    "Get({key}) returns ({v}, {n}) != ({value}, {version})\n\
                     expected the value {value:?} with version {version}, but got {v:?} with \
                     version {n}"
                ),
                Err(error) => format!("Get({key}) returns error = {error}"),
            };
            self.tester.sim().fail_with_symptom_at(Symptom::WrongResult, message, caller);
        }
    }

    /// Repeats a Put with increasing versions, starting at `version`, until it certainly succeeds.
    /// Returns the key's new version.
    #[track_caller]
    pub fn put_at_least_once(
        &mut self,
        key: &str,
        value: &str,
        mut version: Version,
    ) -> impl Future<Output = Version> + Send {
        let caller = Location::caller();
        async move {
            let _step = self.tester.sim().begin_step_at(format_args!("Put({key})"), caller);
            loop {
                match self.put_and_record(key, value, version).await {
                    Ok(()) => return version + 1,
                    Err(Error::Maybe | Error::Version) => version += 1,
                    Err(Error::NoKey) if version == 0 => {}
                    Err(error) => {
                        let message = format!(
                            "Put {key} ver {version} err {error}\n\
                             a Put to the key {key} with version {version} returned an unexpected error"
                        );
                        self.tester.sim().fail_with_symptom_at(
                            Symptom::WrongResult,
                            message,
                            caller,
                        );
                    }
                }
            }
        }
    }
}

/// Returns the course's name for the result of a call, such as `OK` or `ErrNoKey`.
pub(crate) fn result_name<T>(result: &Result<T, Error>) -> String {
    result.as_ref().map_or_else(Error::to_string, |_| "OK".to_owned())
}

fn model_input_for_get(key: &str) -> Input {
    Input::Get { key: key.into() }
}

fn model_input_for_put(key: &str, value: &str, version: Version) -> Input {
    Input::Put { key: key.into(), value: value.into(), version }
}

fn model_output_for_get(result: &Result<(String, Version), Error>) -> Output {
    match result {
        Ok((value, version)) => Output::Found(value.clone(), *version),
        Err(error) => model_output_for_error(*error),
    }
}

fn model_output_for_put(result: Result<(), Error>) -> Output {
    result.map_or_else(model_output_for_error, |()| Output::Written)
}

fn model_output_for_error(error: Error) -> Output {
    match error {
        Error::NoKey => Output::NoKey,
        Error::Version => Output::WrongVersion,
        Error::Maybe => Output::Maybe,
    }
}
