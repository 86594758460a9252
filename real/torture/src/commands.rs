//! Random Redis requests, and a model of Redis for the linearizability checker. Each request uses
//! two keys with the same hash tag, so they have the same slot.

use std::collections::BTreeMap;

use linearizability::Model;
use rand::{RngExt, rngs::SmallRng, seq::IndexedRandom};
use redis_protocol::resp2::types::{BytesFrame, Resp2Frame};

/// Templates for commands. `K` and `L` stand for the two keys in either order, and `N` for a
/// number.
const COMMAND_TEMPLATES: [&str; 15] = [
    "GET K",
    "MGET K L",
    "SET K N",
    "SET K N NX",
    "SET K N XX",
    "SET K N GET",
    "SETNX K N",
    "GETSET K N",
    "GETDEL K",
    "DEL K L",
    "MSET K N L N",
    "APPEND K N",
    "APPEND K N",
    "INCR K",
    "DECRBY K N",
];
/// The number of commands in a transaction.
const TRANSACTION_LENGTH: usize = 3;

/// One command, or a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The hash tag of its keys.
    pub hash_tag: String,
    /// Its commands, in inline syntax.
    pub lines: Vec<String>,
}

impl Request {
    /// Returns a random request that uses `number` as its value. If every request gets a different
    /// number, a value in a reply identifies the write that stored it.
    pub fn random(rng: &mut SmallRng, hash_tag: String, number: u64) -> Request {
        let count = if rng.random_ratio(1, 4) { TRANSACTION_LENGTH } else { 1 };
        let lines = (0..count).map(|_| {
            let (line, keys) =
                (COMMAND_TEMPLATES.choose(rng).expect("there are lines"), ["a", "b"]);
            fill_in_template(
                line,
                &hash_tag,
                if rng.random() { keys } else { [keys[1], keys[0]] },
                number,
            )
        });
        Request { lines: lines.collect(), hash_tag }
    }

    /// Returns a request that reads both keys.
    pub fn read_both_keys(hash_tag: String) -> Request {
        Request { lines: vec![fill_in_template("MGET K L", &hash_tag, ["a", "b"], 0)], hash_tag }
    }

    /// Returns whether the request leaves the keys unchanged.
    pub fn is_read(&self) -> bool {
        self.lines.iter().all(|line| line.starts_with("GET ") || line.starts_with("MGET "))
    }
}

/// Returns the command for a template, with `K`, `L` and `N` replaced by the two keys and the
/// number.
fn fill_in_template(line: &str, hash_tag: &str, [key, other]: [&str; 2], number: u64) -> String {
    let words = line.split(' ').map(|word| match word {
        "K" => format!("{{{hash_tag}}}{key}"),
        "L" => format!("{{{hash_tag}}}{other}"),
        "N" => number.to_string(),
        word => word.into(),
    });
    words.collect::<Vec<_>>().join(" ")
}

/// A model of the Redis commands that the requests use.
#[derive(Clone, Copy, Debug)]
pub struct RedisModel;

type ValuesByKey = BTreeMap<String, String>;

impl Model for RedisModel {
    type State = ValuesByKey;
    type Input = Request;
    /// The server's reply, or `None` if the outcome of the request is unknown.
    type Output = Option<BytesFrame>;

    fn init(&self) -> ValuesByKey {
        ValuesByKey::new()
    }

    fn step(
        &self,
        keys: &ValuesByKey,
        request: &Request,
        answer: &Option<BytesFrame>,
    ) -> Option<ValuesByKey> {
        let mut keys = keys.clone();
        if answer.as_ref().is_some_and(is_refusal) {
            return Some(keys);
        }
        let mut answers: Vec<_> =
            request.lines.iter().map(|line| execute(&mut keys, line)).collect();
        let expected =
            if answers.len() == 1 { answers.remove(0) } else { BytesFrame::Array(answers) };
        answer.as_ref().is_none_or(|answer| *answer == expected).then_some(keys)
    }

    fn partition<'a>(&self, request: &'a Request) -> Option<&'a str> {
        Some(&request.hash_tag)
    }

    fn only_reads(&self, request: &Request, answer: &Option<BytesFrame>) -> bool {
        request.is_read() || answer.as_ref().is_some_and(is_refusal)
    }

    fn describe_operation(&self, request: &Request, answer: &Option<BytesFrame>) -> String {
        format!(
            "{} -> {}",
            request.lines.join("; "),
            answer.as_ref().map_or("unknown".into(), describe_reply)
        )
    }

    fn describe_state(&self, keys: &ValuesByKey) -> String {
        format!("{keys:?}")
    }
}

/// Returns whether the server reports that it has not executed the request.
pub fn is_refusal(answer: &BytesFrame) -> bool {
    matches!(answer, BytesFrame::Error(text) if text.starts_with("UNAVAILABLE "))
}

fn describe_reply(answer: &BytesFrame) -> String {
    match answer {
        BytesFrame::Array(answers) => {
            format!("[{}]", answers.iter().map(describe_reply).collect::<Vec<_>>().join(", "))
        }
        BytesFrame::Null => "nothing".into(),
        answer => answer.as_str().map_or_else(|| format!("{answer:?}"), Into::into),
    }
}

/// Executes one command on `keys`, and returns the reply that Redis would give.
fn execute(keys: &mut ValuesByKey, line: &str) -> BytesFrame {
    let ok = || BytesFrame::SimpleString("OK".into());
    let maybe = |value: Option<String>| {
        value.map_or(BytesFrame::Null, |value| BytesFrame::BulkString(value.into()))
    };
    let words: Vec<&str> = line.split(' ').collect();
    match words[..] {
        ["GET", key] => maybe(keys.get(key).cloned()),
        ["MGET", key, other] => {
            BytesFrame::Array([key, other].map(|key| maybe(keys.get(key).cloned())).into())
        }
        ["SET", key, _, "NX"] if keys.contains_key(key) => BytesFrame::Null,
        ["SET", key, _, "XX"] if !keys.contains_key(key) => BytesFrame::Null,
        ["SETNX", key, _] if keys.contains_key(key) => BytesFrame::Integer(0),
        ["SETNX", key, value] => {
            keys.insert(key.into(), value.into());
            BytesFrame::Integer(1)
        }
        ["SET", key, value, "GET"] | ["GETSET", key, value] => {
            maybe(keys.insert(key.into(), value.into()))
        }
        ["SET", key, value, ..] => {
            keys.insert(key.into(), value.into());
            ok()
        }
        ["MSET", key, value, other, another] => {
            keys.extend([(key.into(), value.into()), (other.into(), another.into())]);
            ok()
        }
        ["GETDEL", key] => maybe(keys.remove(key)),
        ["DEL", key, other] => BytesFrame::Integer(
            [key, other].into_iter().filter_map(|key| keys.remove(key)).count() as i64,
        ),
        ["APPEND", key, value] => {
            let all = keys.entry(key.into()).or_default();
            all.push_str(value);
            BytesFrame::Integer(all.len() as i64)
        }
        ["INCR", key] => increment_by(keys, key, 1),
        ["DECRBY", key, number] => {
            increment_by(keys, key, -number.parse::<i64>().expect("a number"))
        }
        _ => panic!("the model does not support {line:?}"),
    }
}

/// Adds `number` to the integer value of `key`, and returns the reply that Redis would give.
fn increment_by(keys: &mut ValuesByKey, key: &str, number: i64) -> BytesFrame {
    let value = keys.get(key).map_or("0", String::as_str);
    let Some(old) = value.parse::<i64>().ok().filter(|number| number.to_string() == value) else {
        return BytesFrame::Error("ERR value is not an integer or out of range".into());
    };
    let Some(sum) = old.checked_add(number) else {
        return BytesFrame::Error("ERR increment or decrement would overflow".into());
    };
    keys.insert(key.into(), sum.to_string());
    BytesFrame::Integer(sum)
}

#[cfg(test)]
mod tests {
    use linearizability::{Budget, Operation, Verdict, check};
    use rand::SeedableRng;

    use super::*;

    /// Checks a history with a single request, which consists of `lines` and was answered with
    /// `answer`.
    fn check_single_request(lines: &[&str], answer: BytesFrame) -> Verdict {
        let lines = lines.iter().map(|line| fill_in_template(line, "x", ["a", "b"], 7)).collect();
        let (input, output) = (Request { hash_tag: "x".into(), lines }, Some(answer));
        check(
            &RedisModel,
            &[Operation { client: 0, input, output, call: 1, ret: 2 }],
            &Budget::default(),
        )
        .verdict
    }

    /// The model accepts Redis's replies, and rejects those of a command that was executed twice.
    #[test]
    fn the_model_accepts_only_replies_that_redis_would_give() {
        let (two, three) = (BytesFrame::Integer(2), BytesFrame::Integer(3));
        let list =
            |answers: &[&BytesFrame]| BytesFrame::Array(answers.iter().copied().cloned().collect());
        let seven = BytesFrame::BulkString("7".into());
        assert_eq!(
            check_single_request(
                &["MSET K N L N", "DEL K L"],
                list(&[&BytesFrame::SimpleString("OK".into()), &two])
            ),
            Verdict::Ok
        );
        assert_eq!(
            check_single_request(
                &["SETNX K N", "GETDEL K"],
                list(&[&BytesFrame::Integer(1), &seven])
            ),
            Verdict::Ok
        );
        assert_eq!(check_single_request(&["APPEND K N"], BytesFrame::Integer(1)), Verdict::Ok);
        assert_eq!(check_single_request(&["APPEND K N"], two), Verdict::Illegal);
        assert_eq!(check_single_request(&["INCR K"], three), Verdict::Illegal);
    }

    /// If a server replies that it has not executed a write, a later read must not return that
    /// write's value.
    #[test]
    fn a_refused_command_has_changed_nothing() {
        let refused = BytesFrame::Error(
            "UNAVAILABLE the group of this key has no leader; the command was not executed".into(),
        );
        let history = |found: BytesFrame| {
            let answers = [("SET K N", refused.clone()), ("GET K", found)];
            let operations =
                answers.into_iter().zip(0..).map(|((line, answer), index)| Operation {
                    client: 0,
                    input: Request {
                        hash_tag: "x".into(),
                        lines: vec![fill_in_template(line, "x", ["a", "b"], 7)],
                    },
                    output: Some(answer),
                    call: 2 * index,
                    ret: 2 * index + 1,
                });
            check(&RedisModel, &operations.collect::<Vec<_>>(), &Budget::default()).verdict
        };
        assert_eq!(history(BytesFrame::Null), Verdict::Ok);
        assert_eq!(history(BytesFrame::BulkString("7".into())), Verdict::Illegal);
    }

    /// `only_reads` tells the checker that a read changes no key, so `is_read` must never be true
    /// for a write. The test also fails if the model does not support a generated command.
    #[test]
    fn a_generated_request_that_counts_as_a_read_changes_no_key() {
        let (mut rng, mut keys) = (SmallRng::seed_from_u64(1), ValuesByKey::new());
        for number in 0..1000 {
            let request = Request::random(&mut rng, "x".into(), number);
            let after = RedisModel.step(&keys, &request, &None).expect("any reply is possible");
            assert!(!request.is_read() || after == keys, "{request:?} changed {keys:?}");
            keys = after;
        }
    }
}
