//! The tests' wrapper for a clerk. It reports its current call, and can record calls in a history.

use std::panic::Location;

use clients::CallRecorder;
use linearizability::kv::Op;
use simulator::Symptom;

use super::{config::Config, solution::Clerk};

/// A clerk, together with the test harness that created it.
pub struct Client {
    config: Config,
    number: u64,
    clerk: Box<dyn Clerk>,
    caller: CallRecorder,
}

/// Returns a client's name in the network, the trace and reports.
pub(crate) fn client_name(number: u64) -> String {
    format!("client {number}")
}

impl Config {
    /// Creates a client.
    pub fn make_client(&self) -> Client {
        self.make_client_for_controller(self.controller_name_prefix())
    }

    /// Creates a client of the controller whose server names start with `controller`.
    pub(crate) fn make_client_for_controller(&self, controller: &str) -> Client {
        let (number, clerk) = self.create_numbered_clerk(controller);
        Client::new(self.clone(), number, clerk)
    }
}

impl Client {
    pub(crate) fn new(config: Config, number: u64, clerk: Box<dyn Clerk>) -> Self {
        Client { config, number, clerk, caller: CallRecorder::new(client_name(number)) }
    }

    /// Returns this client's name in the network, for [`Config::disconnect_client`] and
    /// [`Config::connect_client`].
    pub fn name(&self) -> &str {
        &self.caller.name
    }

    /// Records this client's further operations in the harness's log.
    pub fn with_operation_log(mut self) -> Self {
        self.caller.log = Some((self.config.operation_log().clone(), self.number as usize));
        self
    }

    /// Returns the value of a key, which is empty if the key does not exist.
    #[track_caller]
    pub fn get(&mut self, key: &str) -> impl Future<Output = String> + Send {
        self.perform_operation(Op::Get, key, "", Location::caller())
    }

    /// Replaces the value of a key.
    #[track_caller]
    pub fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        let call = self.perform_operation(Op::Put, key, value, Location::caller());
        async { drop(call.await) }
    }

    /// Appends to the value of a key.
    #[track_caller]
    pub fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        let call = self.perform_operation(Op::Append, key, value, Location::caller());
        async { drop(call.await) }
    }

    /// Performs one Get, Put or Append as a step of the test. Returns the value for a Get, and an
    /// empty string otherwise.
    fn perform_operation(
        &mut self,
        op: Op,
        key: &str,
        value: &str,
        at: &Location<'_>,
    ) -> impl Future<Output = String> + Send + use<'_> {
        let step = self.config.sim().begin_step_at(format!("{op:?}({key})"), at);
        let (key, value) = (key.to_owned(), value.to_owned());
        async move {
            let _step = step;
            self.config.shared.sight.record_write(op, &key, &value);
            let answer = async {
                match op {
                    Op::Get => return self.clerk.get(&key).await,
                    Op::Put => self.clerk.put(&key, &value).await,
                    Op::Append => self.clerk.append(&key, &value).await,
                }
                String::new()
            };
            self.caller.await_and_record(self.config.sim(), op, [&key, &value], answer).await
        }
    }

    /// Reads a key, and fails unless it has this value.
    #[track_caller]
    pub fn check_value(&mut self, key: &str, wanted: &str) -> impl Future<Output = ()> + Send {
        self.check_at(key, wanted, Location::caller())
    }

    /// Like `check_value`, but reports a failure at the source location `at`.
    fn check_at(
        &mut self,
        key: &str,
        wanted: &str,
        at: &'static Location<'static>,
    ) -> impl Future<Output = ()> + Send {
        let (key, wanted) = (key.to_owned(), wanted.to_owned());
        async move {
            let got = self.perform_operation(Op::Get, &key, "", at).await;
            if got != wanted {
                let (parting, details) = (
                    clients::describe_first_difference(&wanted, &got),
                    self.config.describe_key(self.name(), &key),
                );
                let message = format!(
                    "Get({key}): expected:\n{wanted}\nreceived:\n{got}\n{parting}{details}"
                );
                self.config.sim().fail_with_symptom_at(Symptom::WrongResult, message, at);
            }
        }
    }
}

/// Joins group 0, and has a new client put a random string under each of ten keys. Returns the
/// client and the values.
pub async fn join_first_group_and_put_ten_keys(config: &Config) -> (Client, ExpectedValues) {
    let mut client = config.make_client();
    config.join(&[0]).await;
    let values = ExpectedValues::put_random_values(config, &mut client, 10, 5).await;
    (client, values)
}

/// The expected value of each key of a test. The keys are `0`, `1`, `2` and so on.
#[derive(Clone, Debug)]
pub struct ExpectedValues(pub Vec<String>);

impl ExpectedValues {
    /// Puts a random string of this length under each of the first `keys` keys.
    pub async fn put_random_values(
        config: &Config,
        client: &mut Client,
        keys: usize,
        length: usize,
    ) -> ExpectedValues {
        let values = ExpectedValues((0..keys).map(|_| config.random_string(length)).collect());
        for (key, value) in values.0.iter().enumerate() {
            client.put(&key.to_string(), value).await;
        }
        values
    }

    /// Reads every key, and fails unless it has its expected value.
    #[track_caller]
    pub fn verify_all_keys(&self, client: &mut Client) -> impl Future<Output = ()> + Send {
        let at = Location::caller();
        async move {
            for key in 0..self.0.len() {
                self.verify_one_at(client, key, at).await;
            }
        }
    }

    /// Reads one key, and fails unless it has its expected value.
    #[track_caller]
    pub fn verify_key(&self, client: &mut Client, key: usize) -> impl Future<Output = ()> + Send {
        self.verify_one_at(client, key, Location::caller())
    }

    async fn verify_one_at(&self, client: &mut Client, key: usize, at: &'static Location<'static>) {
        client.check_at(&key.to_string(), &self.0[key], at).await;
    }

    /// Appends a random text of this length to one key.
    pub async fn append(
        &mut self,
        config: &Config,
        client: &mut Client,
        key: usize,
        length: usize,
    ) {
        let text = config.random_string(length);
        client.append(&key.to_string(), &text).await;
        self.0[key] += &text;
    }

    /// Checks every key, and appends a random text of this length to it.
    pub async fn verify_and_append(&mut self, config: &Config, client: &mut Client, length: usize) {
        for key in 0..self.0.len() {
            self.verify_key(client, key).await;
            self.append(config, client, key, length).await;
        }
    }
}
