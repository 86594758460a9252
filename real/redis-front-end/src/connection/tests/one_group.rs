//! Tests of pipelining in a store that is not sharded. The value of each key is its name.

use super::*;
use crate::{Step, limits::REPLY_TOO_LARGE};

/// A store in which each batch takes less time than the one before, so that it would overtake it.
#[derive(Clone, Default)]
struct OneGroup {
    term: Option<Term>,
    /// The keys of each batch that has been executed.
    executed: Arc<Mutex<Vec<Vec<String>>>>,
    submitted: Arc<Mutex<u32>>,
}

impl Store for OneGroup {
    type Clerk = Self;
    const TRIES_LOCAL_FIRST: bool = true;

    fn clerk(&self) -> Self {
        self.clone()
    }

    /// The key `stuck` is never answered, and the store has no room for the key `full`. The key
    /// `large` fits only into the reply of a batch that begins with it.
    async fn submit(clerk: &mut Self, Batch { mut steps, .. }: Batch) -> String {
        let is_pipelined = steps[0] == Step::Limits { is_pipelined: true };
        let keys: Vec<String> =
            steps.iter_mut().flat_map(Step::keys_mut).map(|key| key.clone()).collect();
        let has = |name: &str| keys.iter().any(|key| key == name);
        let number = {
            let mut submitted = clerk.submitted.lock().expect("not poisoned");
            *submitted += 1;
            *submitted
        };
        tokio::time::sleep(if has("stuck") { 100 * SECOND } else { SECOND / 10 / number }).await;
        let mut output = String::new();
        if matches!(steps[0], Step::Length(_)) {
            let length = |key| Frame::Integer(if key == "large" { 20 << 20 } else { 1 });
            keys.iter().for_each(|key| length(key).write(&mut output));
            return output;
        }
        if has("full") || is_pipelined && has("large") {
            Frame::postponed().write(&mut output);
            return output;
        }
        for (position, key) in keys.iter().enumerate() {
            let fits = position == 0 || key != "large";
            if fits { Frame::bulk(key) } else { Frame::Error(REPLY_TOO_LARGE.into()) }
                .write(&mut output);
        }
        clerk.executed.lock().expect("not poisoned").push(keys);
        output
    }

    fn leader_term(&self, _: u16) -> Option<Term> {
        self.term
    }

    async fn groups(&self) -> Vec<Group> {
        Vec::new()
    }
}

/// Sends a pipeline to a follower and to the leader, which must behave alike. Returns the first word
/// of each line of the replies, without the lengths of strings, and the keys of each executed batch.
async fn run(commands: &[&str]) -> (String, Vec<String>) {
    let mut results = Vec::new();
    for term in [None, Some(1)] {
        let store = OneGroup { term, ..OneGroup::default() };
        let options = ClientOptions { redirect: false, write_timeout: WRITE_TIMEOUT };
        let dispatcher = Dispatcher::new(
            store.clone(),
            FixedServer::default(),
            options,
            ShutdownLock::default(),
        );
        let lines = pipeline_replies_from(Arc::new(dispatcher), commands).await;
        let words = lines.iter().filter_map(|line| line.split(' ').next());
        let words: Vec<&str> = words.filter(|word| !word.starts_with('$')).collect();
        let executed = store.executed.lock().expect("not poisoned");
        results.push((words.join(" "), executed.iter().map(|keys| keys.join(" ")).collect()));
    }
    assert_eq!(results[0], results[1]);
    results.remove(0)
}

#[tokio::test(start_paused = true)]
async fn reads_writes_and_transactions_of_a_pipeline_form_one_batch() {
    let commands = ["SET a 1", "GET b", "PING", "MULTI", "DEL c", "GET d", "EXEC", "GETDEL e"];
    let (replies, batches) = run(&commands).await;
    assert_eq!(replies, "a b +PONG +OK +QUEUED +QUEUED *2 c d e +OK");
    assert_eq!(batches, ["a b c d e"]);
}

#[tokio::test(start_paused = true)]
async fn commands_that_cannot_be_merged_keep_their_order() {
    let value = "v".repeat(1 << 20);
    let large_write = format!("*3\r\n$3\r\nSET\r\n$1\r\nb\r\n${}\r\n{value}", value.len());
    let (replies, batches) = run(&["SET a 1", &large_write, "SET c 1", "DBSIZE", "GET d"]).await;
    assert_eq!(replies, "a b c :0 d +OK");
    assert_eq!(batches, ["a", "b", "c", "", "d"]);
}

#[tokio::test(start_paused = true)]
async fn only_the_write_that_does_not_fit_is_refused() {
    let (replies, batches) = run(&["DEL a", "SET b 1", "SET full 1", "GET c", "DEL d"]).await;
    assert_eq!((&*replies, &*batches.join(" ")), ("a b -OOM c d +OK", "a b c d"));
}

#[tokio::test(start_paused = true)]
async fn a_large_value_is_returned_as_if_its_command_were_alone() {
    let (replies, batches) = run(&["SET a 1", "GET b", "GETDEL large", "GET c", "DEL d"]).await;
    assert_eq!(replies, "a b large c d +OK");
    assert_eq!(batches, ["a b", "large", "c d"]);
    let (replies, batches) = run(&["GET a", "GET large", "GET b"]).await;
    assert_eq!(replies, "a large b +OK");
    assert_eq!(batches, ["a large b", "large b"], "the last read must be repeated too");
}

/// The reply seems large, so the values are measured first.
#[tokio::test(start_paused = true)]
async fn a_key_that_is_read_repeatedly_does_not_split_a_pipeline() {
    let write = format!("SET a {}", "v".repeat(2000));
    let (_, batches) = run(&["GET b", &write].repeat(100)).await;
    assert_eq!(batches.len(), 2, "one for what the first read returns, and one for all the rest");
}

#[tokio::test(start_paused = true)]
async fn after_a_timeout_only_the_writes_of_that_batch_are_uncertain() {
    let (replies, batches) = run(&["SET stuck 1", "GET a", "SET b 1", "INFO x", "SET c 1"]).await;
    assert_eq!(replies, "-UNCERTAIN -UNAVAILABLE -UNCERTAIN  -UNAVAILABLE +OK");
    assert!(batches.iter().all(String::is_empty), "{batches:?}");
}
