//! What programs ask of Redis, and what it answers: a model for the checker. A request is about two keys of one place, which have the same slot.

use std::collections::BTreeMap;

use linearizability::Model;
use rand::{RngExt, rngs::SmallRng, seq::IndexedRandom};
use redis_protocol::resp2::types::{BytesFrame, Resp2Frame};

/// What is asked, with `K` and `L` for the keys in either order, and `N` for a number.
const LINES: [&str; 15] = [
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
/// So many commands make a transaction.
const TOGETHER: usize = 3;

/// One command, or a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// What its keys have in braces.
    pub place: String,
    /// Its commands, as one types them.
    pub lines: Vec<String>,
}

impl Request {
    /// Any, about this place. If every `number` is used once, answers tell what they have seen.
    pub fn random(rng: &mut SmallRng, place: String, number: u64) -> Request {
        let count = if rng.random_ratio(1, 4) { TOGETHER } else { 1 };
        let lines = (0..count).map(|_| {
            let (line, keys) = (LINES.choose(rng).expect("there are lines"), ["a", "b"]);
            written(line, &place, if rng.random() { keys } else { [keys[1], keys[0]] }, number)
        });
        Request { lines: lines.collect(), place }
    }

    /// What both keys have.
    pub fn look(place: String) -> Request {
        Request { lines: vec![written("MGET K L", &place, ["a", "b"], 0)], place }
    }

    /// Whether everything stays as it is.
    pub fn is_read(&self) -> bool {
        self.lines.iter().all(|line| line.starts_with("GET ") || line.starts_with("MGET "))
    }
}

fn written(line: &str, place: &str, [key, other]: [&str; 2], number: u64) -> String {
    let words = line.split(' ').map(|word| match word {
        "K" => format!("{{{place}}}{key}"),
        "L" => format!("{{{place}}}{other}"),
        "N" => number.to_string(),
        word => word.into(),
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Redis, as far as it is asked here.
#[derive(Clone, Copy, Debug)]
pub struct Redis;

type Keys = BTreeMap<String, String>;

impl Model for Redis {
    type State = Keys;
    type Input = Request;
    /// `None`: nobody knows.
    type Output = Option<BytesFrame>;

    fn init(&self) -> Keys {
        Keys::new()
    }

    fn step(&self, keys: &Keys, request: &Request, answer: &Option<BytesFrame>) -> Option<Keys> {
        let mut keys = keys.clone();
        if answer.as_ref().is_some_and(is_refused) {
            return Some(keys);
        }
        let mut answers: Vec<_> =
            request.lines.iter().map(|line| carry_out(&mut keys, line)).collect();
        let expected =
            if answers.len() == 1 { answers.remove(0) } else { BytesFrame::Array(answers) };
        answer.as_ref().is_none_or(|answer| *answer == expected).then_some(keys)
    }

    fn partition<'a>(&self, request: &'a Request) -> Option<&'a str> {
        Some(&request.place)
    }

    fn only_reads(&self, request: &Request, answer: &Option<BytesFrame>) -> bool {
        request.is_read() || answer.as_ref().is_some_and(is_refused)
    }

    fn describe_operation(&self, request: &Request, answer: &Option<BytesFrame>) -> String {
        format!(
            "{} -> {}",
            request.lines.join("; "),
            answer.as_ref().map_or("unknown".into(), shown)
        )
    }

    fn describe_state(&self, keys: &Keys) -> String {
        format!("{keys:?}")
    }
}

/// Whether a server says that it has done nothing: it had no majority, or its group does not have the keys.
pub fn is_refused(answer: &BytesFrame) -> bool {
    matches!(answer, BytesFrame::Error(text) if text.starts_with("CLUSTERDOWN "))
}

fn shown(answer: &BytesFrame) -> String {
    match answer {
        BytesFrame::Array(answers) => {
            format!("[{}]", answers.iter().map(shown).collect::<Vec<_>>().join(", "))
        }
        BytesFrame::Null => "nothing".into(),
        answer => answer.as_str().map_or_else(|| format!("{answer:?}"), Into::into),
    }
}

fn carry_out(keys: &mut Keys, line: &str) -> BytesFrame {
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
        ["INCR", key] => add(keys, key, 1),
        ["DECRBY", key, number] => add(keys, key, -number.parse::<i64>().expect("a number")),
        _ => panic!("nobody asks for {line:?}"),
    }
}

fn add(keys: &mut Keys, key: &str, number: i64) -> BytesFrame {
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

    fn verdict(lines: &[&str], answer: BytesFrame) -> Verdict {
        let lines = lines.iter().map(|line| written(line, "x", ["a", "b"], 7)).collect();
        let (input, output) = (Request { place: "x".into(), lines }, Some(answer));
        check(
            &Redis,
            &[Operation { client: 0, input, output, call: 1, ret: 2 }],
            &Budget::default(),
        )
        .verdict
    }

    /// Goal: what is done twice or by halves is seen. Method: transactions, and answers of which only one is Redis's.
    #[test]
    fn only_the_answers_of_redis_are_possible() {
        let (two, three) = (BytesFrame::Integer(2), BytesFrame::Integer(3));
        let list =
            |answers: &[&BytesFrame]| BytesFrame::Array(answers.iter().copied().cloned().collect());
        let seven = BytesFrame::BulkString("7".into());
        assert_eq!(
            verdict(
                &["MSET K N L N", "DEL K L"],
                list(&[&BytesFrame::SimpleString("OK".into()), &two])
            ),
            Verdict::Ok
        );
        assert_eq!(
            verdict(&["SETNX K N", "GETDEL K"], list(&[&BytesFrame::Integer(1), &seven])),
            Verdict::Ok
        );
        assert_eq!(verdict(&["APPEND K N"], BytesFrame::Integer(1)), Verdict::Ok);
        assert_eq!(verdict(&["APPEND K N"], two), Verdict::Illegal);
        assert_eq!(verdict(&["INCR K"], three), Verdict::Illegal);
    }

    /// Goal: "nothing was done" is checked like any other answer. Method: a write that was refused, and a read that finds its value or does not.
    #[test]
    fn a_refused_command_has_changed_nothing() {
        let refused = BytesFrame::Error(
            "CLUSTERDOWN nobody leads the servers of this key: nothing was done".into(),
        );
        let history = |found: BytesFrame| {
            let answers = [("SET K N", refused.clone()), ("GET K", found)];
            let operations =
                answers.into_iter().zip(0..).map(|((line, answer), index)| Operation {
                    client: 0,
                    input: Request {
                        place: "x".into(),
                        lines: vec![written(line, "x", ["a", "b"], 7)],
                    },
                    output: Some(answer),
                    call: 2 * index,
                    ret: 2 * index + 1,
                });
            check(&Redis, &operations.collect::<Vec<_>>(), &Budget::default()).verdict
        };
        assert_eq!(history(BytesFrame::Null), Verdict::Ok);
        assert_eq!(history(BytesFrame::BulkString("7".into())), Verdict::Illegal);
    }

    #[test]
    fn all_that_is_asked_is_in_the_model() {
        let (mut rng, mut keys) = (SmallRng::seed_from_u64(1), Keys::new());
        for number in 0..1000 {
            let request = Request::random(&mut rng, "x".into(), number);
            request.lines.iter().for_each(|line| drop(carry_out(&mut keys, line)));
        }
    }
}
