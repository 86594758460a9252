//! A clerk as the tests use it: counts its operations, and writes them down if asked to.

use std::{fmt::Debug, panic::Location};

use clients::{Caller, Log};
use kvraft::KvClerk;
use linearizability::kv::Op;
use protocol::FailureKind;

use super::{
    config::{Config, Harness},
    interface::{Clerk, Server},
};

/// A clerk and its harness.
pub struct Client {
    config: Config,
    clerk: KvClerk,
    number: u64,
    caller: Caller,
}

impl Config {
    /// A new clerk, which reaches the servers in `to` only. It has all of them in an order of its own.
    pub fn make_client(&self, to: &[usize]) -> Client {
        let (number, ends) = self.next_clerk(to);
        let caller = Caller::new(format!("client {number}"));
        Client { config: self.clone(), clerk: Clerk::new(&ends), number, caller }
    }
}

impl<S: Server> Harness<S> {
    /// Waits for the answer to a call of a clerk of another service. The call is counted, is in the trace, and has a name if it hangs.
    #[track_caller]
    pub fn call<T: Debug>(
        &self,
        clerk: u64,
        command: &impl Debug,
        answer: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let (name, text) = (format!("client {clerk}"), format!("{command:?}"));
        let step = self.sim().step(text.clone());
        async move {
            let _step = step;
            clients::client_submits(&name, &text);
            let output = answer.await;
            clients::client_is_answered(&name, &text, &output);
            self.op();
            output
        }
    }
}

impl Client {
    /// Names its ends in the network: what [`Harness::connect_client`] and [`Harness::disconnect_client`] want to know.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// The clerk itself, for calls that are neither counted nor written down.
    pub fn bare(&mut self) -> &mut KvClerk {
        &mut self.clerk
    }

    /// From here on, reports and events call it by this number: the one in the [`element`]s that it appends.
    #[must_use]
    pub fn called(mut self, client: usize) -> Self {
        self.caller.name = format!("client {client}");
        self.config.name_clerk(self.number, &self.caller.name);
        self
    }

    /// The same, and its operations are written down as those of `client`.
    pub fn logged(mut self, log: &Log, client: usize) -> Self {
        self.caller.log = Some((log.clone(), client));
        self.called(client)
    }

    /// The value of a key, empty if there is none.
    pub async fn get(&mut self, key: &str) -> String {
        self.call(Op::Get, key, "").await
    }

    /// Replaces the value of a key.
    pub async fn put(&mut self, key: &str, value: &str) {
        self.call(Op::Put, key, value).await;
    }

    /// Appends to the value of a key.
    pub async fn append(&mut self, key: &str, value: &str) {
        self.call(Op::Append, key, value).await;
    }

    async fn call(&mut self, op: Op, key: &str, value: &str) -> String {
        let answer = async {
            match op {
                Op::Get => return self.clerk.get(key).await,
                Op::Put => self.clerk.put(key, value).await,
                Op::Append => self.clerk.append(key, value).await,
            }
            String::new()
        };
        let output = self.caller.call(self.config.sim(), op, [key, value], answer).await;
        self.config.op();
        output
    }

    /// Reads a key, and fails unless it has this value.
    #[track_caller]
    pub fn check(&mut self, key: &str, wanted: &str) -> impl Future<Output = ()> + Send {
        let at = Location::caller();
        let (key, wanted) = (key.to_owned(), wanted.to_owned());
        async move {
            let got = self.get(&key).await;
            if got != wanted {
                let (client, parting) = (&self.caller.name, clients::difference(&wanted, &got));
                let message =
                    format!("Get({key}): expected:\n{wanted}\nreceived:\n{got}\n{parting}asked by {client}");
                self.config.sim().fail_at(FailureKind::Check, message, at);
            }
        }
    }
}

/// The text a client appends: its number and a running number.
pub fn element(client: usize, j: usize) -> String {
    format!("x {client} {j} y")
}

/// All elements of `client` up to `count` are in `value`, once, in their order. Other text is tolerated.
///
/// # Errors
/// Says what is wrong, in the course's words.
pub fn check_appends(client: usize, value: &str, count: usize) -> Result<(), String> {
    if are_in_order(client, value, count) {
        return Ok(());
    }
    let mut last = 0;
    for j in 0..count {
        let wanted = element(client, j);
        let Some(at) = value.find(&wanted) else {
            let near = around(value, last);
            return Err(format!(
                "{client} missing element {wanted} in Append result {near}\n\
                 client {client} has appended it, its clerk has been answered, and a later Get does not find it"
            ));
        };
        if value.rfind(&wanted) != Some(at) {
            let near = around(value, at);
            return Err(format!(
                "duplicate element {wanted} in Append result\n\
                 client {client} has appended it once, and it was carried out more often; the first: {near}"
            ));
        }
        if at < last {
            let (before, near) = (element(client, j - 1), around(value, at));
            return Err(format!(
                "wrong order for element {wanted} in Append result\n\
                 client {client} has appended it after {before} was answered, and it stands before it: {near}"
            ));
        }
        last = at;
    }
    Ok(())
}

/// Whether the client's elements in `value` are those wanted, one after the other, and no others. Reads a long value once; what is wrong with it, the
/// search for each element finds.
fn are_in_order(client: usize, value: &str, count: usize) -> bool {
    let (begin, mut found) = (format!("x {client} "), 0);
    for (at, _) in value.match_indices(&begin) {
        if !value[at..].starts_with(&element(client, found)) {
            return false;
        }
        found += 1;
    }
    found == count
}

/// What is in a long text around this place.
fn around(text: &str, at: usize) -> String {
    const CHARACTERS: usize = 60;
    let before: Vec<char> = text[..at].chars().rev().take(CHARACTERS).collect();
    let after: String = text[at..].chars().take(CHARACTERS).collect();
    let dots = |is_cut: bool| if is_cut { "…" } else { "" };
    let (left, right) = (text[..at].chars().count() > CHARACTERS, text[at..].chars().count() > CHARACTERS);
    format!("{}{}{after}{}", dots(left), before.into_iter().rev().collect::<String>(), dots(right))
}

#[cfg(test)]
mod tests {
    use super::{check_appends, element};

    fn appended(order: &[usize]) -> String {
        order.iter().map(|&j| element(3, j)).collect()
    }

    #[test]
    fn each_error_is_reported_with_its_place_and_not_with_all_the_text() {
        assert_eq!(check_appends(3, &appended(&[0, 1, 2]), 3), Ok(()));
        let long: Vec<usize> = (0..500).filter(|&j| j != 250).collect();
        let cases = [
            (
                appended(&long),
                "3 missing element x 3 250 y in Append result …",
                "…\nclient 3 has appended it",
            ),
            (appended(&[0, 1, 0]), "duplicate element x 3 0 y in Append result\n", "carried out more often"),
            (
                appended(&[1, 0]),
                "wrong order for element x 3 1 y in Append result\n",
                "after x 3 0 y was answered",
            ),
        ];
        for (value, first, also) in cases {
            let count = if value.len() > 100 { 500 } else { 2 };
            let error = check_appends(3, &value, count).expect_err("something is wrong");
            assert!(error.starts_with(first) && error.contains(also) && error.len() < 400, "{error}");
        }
    }
}
