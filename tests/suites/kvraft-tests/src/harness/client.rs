//! The tests' wrapper for a clerk. It counts operations, and can record them in a history.

use std::{fmt::Debug, panic::Location};

use clients::{CallRecorder, OperationLog};
use linearizability::kv::Op;
use simulator::Symptom;

use super::{
    config::Config,
    solution::{Clerk, adapter},
};

/// A clerk, together with the test harness that created it.
pub struct Client {
    config: Config,
    clerk: Box<dyn Clerk>,
    number: u64,
    caller: CallRecorder,
}

impl Config {
    /// Creates a clerk of the key/value service that can reach only the servers in `to`. It knows
    /// all servers, in its own random order.
    pub fn make_client(&self, to: &[usize]) -> Client {
        let (number, ends) = self.allocate_clerk_endpoints(to);
        let caller = CallRecorder::new(format!("client {number}"));
        Client { config: self.clone(), clerk: adapter().new_clerk(&ends), number, caller }
    }

    /// Awaits `answer`, which is a call by a clerk of a service other than the key/value service.
    /// The call is counted and traced, and is named in the report if it hangs.
    #[track_caller]
    pub fn call<T: Debug>(
        &self,
        clerk: u64,
        command: &impl Debug,
        answer: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let (name, text) = (format!("client {clerk}"), format!("{command:?}"));
        let step = self.sim().begin_step(text.clone());
        async move {
            let _step = step;
            clients::trace_command_call(&name, &text);
            let output = answer.await;
            clients::trace_command_return(&name, &text, &output);
            self.count_operation();
            output
        }
    }
}

impl Client {
    /// Returns the number that identifies this clerk's network endpoints, for
    /// [`Config::connect_client`] and [`Config::disconnect_client`].
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the underlying clerk, for calls that should be neither counted nor recorded.
    pub fn inner_clerk(&mut self) -> &mut dyn Clerk {
        &mut *self.clerk
    }

    /// Sets the number by which reports and events refer to this client. It should be the number in
    /// the texts that the client appends; see [`text_to_append`].
    #[must_use]
    pub fn with_client_number(mut self, client: usize) -> Self {
        self.caller.name = format!("client {client}");
        self.config.name_clerk(self.number, &self.caller.name);
        self
    }

    /// Like `with_client_number`, but also records the operations in `log` as those of `client`.
    pub fn with_operation_log(mut self, log: &OperationLog, client: usize) -> Self {
        self.caller.log = Some((log.clone(), client));
        self.with_client_number(client)
    }

    /// Returns the value of a key, which is empty if the key does not exist.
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
        let output =
            self.caller.await_and_record(self.config.sim(), op, [key, value], answer).await;
        self.config.count_operation();
        output
    }

    /// Reads a key, and fails unless it has this value.
    #[track_caller]
    pub fn check_value(&mut self, key: &str, wanted: &str) -> impl Future<Output = ()> + Send {
        let at = Location::caller();
        let (key, wanted) = (key.to_owned(), wanted.to_owned());
        async move {
            let got = self.get(&key).await;
            if got != wanted {
                let (client, parting) =
                    (&self.caller.name, clients::describe_first_difference(&wanted, &got));
                let message = format!(
                    "Get({key}): expected:\n{wanted}\nreceived:\n{got}\n{parting}asked by {client}"
                );
                self.config.sim().fail_with_symptom_at(Symptom::WrongResult, message, at);
            }
        }
    }
}

/// Returns the text that a client appends, which contains its number and a sequence number.
pub fn text_to_append(client: usize, j: usize) -> String {
    format!("x {client} {j} y")
}

/// Checks that `value` contains the first `count` elements of `client` exactly once and in order.
/// Other text is tolerated.
///
/// # Errors
/// Describes the problem with the course's error message.
pub fn check_appends(client: usize, value: &str, count: usize) -> Result<(), String> {
    if has_client_elements_in_order(client, value, count) {
        return Ok(());
    }
    let mut last = 0;
    for j in 0..count {
        let wanted = text_to_append(client, j);
        let Some(at) = value.find(&wanted) else {
            let near = excerpt_around(value, last);
            return Err(format!(
                "{client} missing element {wanted} in Append result {near}\n\
                 client {client} has appended this element and got a reply, but a later Get does not find it"
            ));
        };
        if value.rfind(&wanted) != Some(at) {
            let near = excerpt_around(value, at);
            return Err(format!(
                "duplicate element {wanted} in Append result\n\
                 client {client} has appended it once, but it was applied more than once; the first copy: {near}"
            ));
        }
        if at < last {
            let (before, near) = (text_to_append(client, j - 1), excerpt_around(value, at));
            return Err(format!(
                "wrong order for element {wanted} in Append result\n\
                 client {client} has appended {wanted} after its append of {before} was answered, \
                 but the value has them in the opposite order: {near}"
            ));
        }
        last = at;
    }
    Ok(())
}

/// Returns whether `value` contains exactly the expected elements of the client, in order. This
/// fast path scans a long value only once. If it fails, the caller searches for each element to
/// find the problem.
fn has_client_elements_in_order(client: usize, value: &str, count: usize) -> bool {
    let (begin, mut found) = (format!("x {client} "), 0);
    for (at, _) in value.match_indices(&begin) {
        if !value[at..].starts_with(&text_to_append(client, found)) {
            return false;
        }
        found += 1;
    }
    found == count
}

/// Returns an excerpt of `text` around the byte offset `at`.
fn excerpt_around(text: &str, at: usize) -> String {
    const EXCERPT_CHARACTERS: usize = 60;
    let before: Vec<char> = text[..at].chars().rev().take(EXCERPT_CHARACTERS).collect();
    let after: String = text[at..].chars().take(EXCERPT_CHARACTERS).collect();
    let dots = |is_cut: bool| if is_cut { "…" } else { "" };
    let (left, right) = (
        text[..at].chars().count() > EXCERPT_CHARACTERS,
        text[at..].chars().count() > EXCERPT_CHARACTERS,
    );
    format!("{}{}{after}{}", dots(left), before.into_iter().rev().collect::<String>(), dots(right))
}

#[cfg(test)]
mod tests {
    use super::{check_appends, text_to_append};

    /// Returns the value that client 3 produces by appending the elements with these sequence
    /// numbers.
    fn value_after_appends(order: &[usize]) -> String {
        order.iter().map(|&j| text_to_append(3, j)).collect()
    }

    #[test]
    fn errors_quote_an_excerpt_instead_of_the_whole_value() {
        assert_eq!(check_appends(3, &value_after_appends(&[0, 1, 2]), 3), Ok(()));
        let long: Vec<usize> = (0..500).filter(|&j| j != 250).collect();
        let cases = [
            (
                value_after_appends(&long),
                "3 missing element x 3 250 y in Append result …",
                "…\nclient 3 has appended this element",
            ),
            (
                value_after_appends(&[0, 1, 0]),
                "duplicate element x 3 0 y in Append result\n",
                "applied more than once",
            ),
            (
                value_after_appends(&[1, 0]),
                "wrong order for element x 3 1 y in Append result\n",
                "after its append of x 3 0 y was answered",
            ),
        ];
        for (value, first, also) in cases {
            let count = if value.len() > 100 { 500 } else { 2 };
            let error = check_appends(3, &value, count).expect_err("something is wrong");
            assert!(
                error.starts_with(first) && error.contains(also) && error.len() < 400,
                "{error}"
            );
        }
    }
}
