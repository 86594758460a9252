//! What a Redis client asks, in steps of the state machine. What that does not do exactly once is refused, and named.

use bytes::Bytes;

use super::{glob, map, survey, table};
use crate::real_server::{
    answer::Answer,
    steps::{Only, Step},
    text,
};

/// Where the commands are described.
const PAGE: &str = "docs/src/real-cluster.md has the table of commands";

/// All servers must agree on when a key is gone, and the log has no time in it.
const NO_EXPIRY: &str = "keys do not expire here: delete them";

/// One command.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Asked {
    /// For the state machine; and how its answer is worded.
    Data(Step, Wording),
    /// Nothing has to be done or known for this answer.
    Said(Answer),
    /// About the connection: its name, and what stands behind it.
    Talk(&'static str, Vec<String>),
    /// About servers, or about all keys.
    Survey(Survey),
}

/// What takes more than the keeper of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Survey {
    /// `INFO`, and the sections that are wanted.
    Info(Vec<String>),
    /// `CLUSTER`, and a part of it that asks servers.
    Cluster(String),
    /// `DBSIZE`
    Size,
    /// `KEYS`, and the pattern.
    Keys(Bytes),
    /// `SCAN`: where to go on, and the pattern.
    Scan(u64, Bytes),
}

/// What the client hears of the machine's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wording {
    /// All of it.
    Whole,
    /// Whether it was done, as a number.
    Flag,
    /// How long a key will live: for ever, if there is one.
    Expiry,
    /// What kind of value a key has.
    Kind,
    /// That no key will expire earlier: 0.
    Zero,
}

impl Wording {
    pub(super) fn of(self, answer: Answer) -> Answer {
        let found = !matches!(answer, Answer::Nothing | Answer::Number(0));
        match self {
            Wording::Whole => answer,
            Wording::Flag => Answer::Number(found.into()),
            Wording::Expiry => Answer::Number(if found { -1 } else { -2 }),
            Wording::Kind => Answer::Word(if found { "string" } else { "none" }),
            Wording::Zero => Answer::Number(0),
        }
    }
}

/// Reads a command.
///
/// # Errors
/// What is wrong with it, as Redis would begin: `ERR …`.
pub(super) fn understood(words: &[Bytes]) -> Result<Asked, String> {
    let Some((name, arguments)) = words.split_first() else {
        return Err("ERR an empty command".into());
    };
    let name = text::from_bytes(name).to_ascii_lowercase();
    let known = table::find(&name).ok_or_else(|| unknown(&name))?;
    if !known.takes(words.len()) {
        return Err(wrong_number(&name));
    }
    let text = |word: &Bytes| text::from_bytes(word);
    match (known.name, arguments) {
        (
            "client" | "discard" | "exec" | "hello" | "multi" | "quit" | "readonly" | "readwrite",
            _,
        ) => Ok(Asked::Talk(known.name, arguments.iter().map(text).collect())),
        ("command", _) => table::asked(arguments).map(Asked::Said),
        ("config", [get, patterns @ ..]) if get.eq_ignore_ascii_case(b"get") => {
            Ok(Asked::Said(config(patterns)))
        }
        ("config", _) => {
            Err("ERR of CONFIG there is only GET here: a server gets its settings when it starts"
                .into())
        }
        ("echo", [word]) | ("ping", [word]) => Ok(Asked::Said(Answer::Text(text(word)))),
        ("ping", []) => Ok(Asked::Said(Answer::Word("PONG"))),
        ("select", [number]) if number == "0" => Ok(Asked::Said(Answer::OK)),
        ("select", _) => Err("ERR DB index is out of range: there is only database 0".into()),
        ("unwatch", _) => Ok(Asked::Said(Answer::OK)),
        ("info", sections) => Ok(Asked::Survey(Survey::Info(
            sections.iter().map(|word| text(word).to_ascii_lowercase()).collect(),
        ))),
        ("dbsize", _) => Ok(Asked::Survey(Survey::Size)),
        ("keys", [pattern]) => Ok(Asked::Survey(Survey::Keys(pattern.clone()))),
        ("scan", [cursor, options @ ..]) => scan(cursor, options),
        ("cluster", [part, key]) if part.eq_ignore_ascii_case(b"keyslot") => {
            Ok(Asked::Said(Answer::Number(map::slot(&text(key)).into())))
        }
        ("cluster", [part, ..]) => {
            Ok(Asked::Survey(Survey::Cluster(text(part).to_ascii_lowercase())))
        }
        (name, _) => data(name, arguments).map(|(step, wording)| Asked::Data(step, wording)),
    }
}

fn wrong_number(name: &str) -> String {
    format!("ERR wrong number of arguments for '{name}' command")
}

fn unknown(name: &str) -> String {
    let reason = match name {
        "watch" => "use SET with NX, XX or GET, or INCR",
        "expire" | "pexpire" | "expireat" | "pexpireat" | "setex" | "psetex" | "getex" => NO_EXPIRY,
        _ => "there is none of this name here",
    };
    format!("ERR unknown command '{}': {reason}; {PAGE}", name.escape_debug())
}

/// What is about keys.
fn data(name: &str, arguments: &[Bytes]) -> Result<(Step, Wording), String> {
    let text = |word: &Bytes| text::from_bytes(word);
    let all = || arguments.iter().map(text).collect();
    let step = match (name, arguments) {
        ("get", [key]) => Step::Get(text(key)),
        ("mget", _) => Step::GetAll(all()),
        ("set", [key, value, options @ ..]) => return set(text(key), text(value), options),
        ("getset", [key, value]) => replace(vec![(text(key), text(value))], Only::Always, true),
        ("setnx", [key, value]) => {
            return Ok((replace(vec![(text(key), text(value))], Only::New, false), Wording::Flag));
        }
        ("mset", _) => {
            let (pairs, []) = arguments.as_chunks() else { return Err(wrong_number(name)) };
            replace(
                pairs.iter().map(|[key, value]| (text(key), text(value))).collect(),
                Only::Always,
                false,
            )
        }
        ("append", [key, value]) => Step::Append(text(key), text(value)),
        ("incr", [key]) => Step::Add(text(key), 1),
        ("decr", [key]) => Step::Add(text(key), -1),
        ("incrby", [key, by]) => Step::Add(text(key), number(by)?),
        ("decrby", [key, by]) => {
            Step::Add(text(key), number(by)?.checked_neg().ok_or("ERR decrement would overflow")?)
        }
        ("del" | "unlink", _) => Step::Delete(all()),
        ("getdel", [key]) => Step::Take(text(key)),
        ("getrange", [key, first, last]) => Step::Part(text(key), number(first)?, number(last)?),
        ("strlen", [key]) => Step::Length(text(key)),
        ("exists", _) => Step::Count(all()),
        ("persist", _) => return Ok((Step::Count(all()), Wording::Zero)),
        ("ttl" | "pttl", _) => return Ok((Step::Count(all()), Wording::Expiry)),
        ("type", _) => return Ok((Step::Count(all()), Wording::Kind)),
        _ => return Err(wrong_number(name)),
    };
    Ok((step, Wording::Whole))
}

fn replace(pairs: Vec<(String, String)>, only: Only, give_old: bool) -> Step {
    Step::Set { pairs, only, give_old }
}

fn set(key: String, value: String, options: &[Bytes]) -> Result<(Step, Wording), String> {
    let (mut only, mut give_old) = (Only::Always, false);
    for option in options {
        match (option.to_ascii_uppercase().as_slice(), only) {
            (b"NX", Only::Always | Only::New) => only = Only::New,
            (b"XX", Only::Always | Only::Present) => only = Only::Present,
            (b"GET", _) => give_old = true,
            (b"KEEPTTL", _) => {}
            (b"EX" | b"PX" | b"EXAT" | b"PXAT", _) => {
                return Err(format!("ERR {NO_EXPIRY}; {PAGE}"));
            }
            _ => return Err("ERR syntax error: SET takes NX or XX, and GET".into()),
        }
    }
    Ok((replace(vec![(key, value)], only, give_old), Wording::Whole))
}

fn number(word: &Bytes) -> Result<i64, String> {
    text::number(word).ok_or_else(|| "ERR value is not an integer or out of range".into())
}

/// `SCAN`: each call gives as many keys as it likes, so `COUNT` need not be heeded.
fn scan(cursor: &Bytes, options: &[Bytes]) -> Result<Asked, String> {
    let cursor = str::from_utf8(cursor)
        .ok()
        .and_then(|word| word.parse().ok())
        .ok_or("ERR invalid cursor")?;
    let (options, []) = options.as_chunks() else { return Err("ERR syntax error".into()) };
    let (mut pattern, mut are_there) = (Bytes::from_static(b"*"), true);
    for [name, value] in options {
        match name.to_ascii_uppercase().as_slice() {
            b"MATCH" => pattern = value.clone(),
            b"COUNT" if number(value)? > 0 => {}
            // All values are strings here.
            b"TYPE" => are_there = value.eq_ignore_ascii_case(b"string"),
            _ => return Err("ERR syntax error: SCAN takes MATCH, COUNT and TYPE".into()),
        }
    }
    Ok(if are_there {
        Asked::Survey(Survey::Scan(cursor, pattern))
    } else {
        Asked::Said(survey::page(0, Vec::new()))
    })
}

/// `CONFIG GET`: what clients ask for at the start.
fn config(patterns: &[Bytes]) -> Answer {
    let settings = [("appendonly", "yes"), ("databases", "1"), ("maxmemory", "0"), ("save", "")];
    let asked = settings.into_iter().filter(|(name, _)| {
        patterns.iter().any(|pattern| glob::fits(&pattern.to_ascii_lowercase(), name.as_bytes()))
    });
    Answer::Map(asked.map(|(name, value)| (Answer::text(name), Answer::text(value))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{real_server::steps::Steps, values::Values};

    fn asked(line: &str) -> Result<Asked, String> {
        understood(
            &line
                .split(' ')
                .map(|word| Bytes::copy_from_slice(word.as_bytes()))
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn what_the_machine_can_do_is_understood() {
        let step = |step| Ok(Asked::Data(step, Wording::Whole));
        assert_eq!(asked("get k"), step(Step::Get("k".into())));
        assert_eq!(asked("DECRBY k 5"), step(Step::Add("k".into(), -5)));
        let set = |only, give_old| step(replace(vec![("k".into(), "v".into())], only, give_old));
        assert_eq!(asked("SET k v"), set(Only::Always, false));
        assert_eq!(asked("SET k v get nx keepttl"), set(Only::New, true));
        for (line, answer) in [
            ("PING", Answer::Word("PONG")),
            ("PING a", Answer::text("a")),
            ("SELECT 0", Answer::OK),
        ] {
            assert_eq!(asked(line), Ok(Asked::Said(answer)));
        }
        assert_eq!(asked("cluster KEYSLOT {a}b"), asked("CLUSTER keyslot a"));
        assert_eq!(
            asked("scan 7 COUNT 3 match a* TYPE string"),
            Ok(Asked::Survey(Survey::Scan(7, "a*".into())))
        );
    }

    /// Goal: people who know Redis are not surprised. Method: one conversation, with the answers of Redis 7.
    #[test]
    fn commands_do_what_those_of_redis_do() {
        let values = &mut Values::default();
        let mut answer = |line: &str| {
            let Ok(Asked::Data(step, wording)) = asked(line) else {
                panic!("{line} is about data")
            };
            let answer = Steps { place: String::new(), steps: vec![step] }.carry_out(values);
            wording.of(Answer::read(&mut answer.as_str()).expect("an answer"))
        };
        let (number, text) = (Answer::Number, |text: &str| Answer::text(text));
        let list = |answers: &[Option<&str>]| {
            Answer::List(
                answers.iter().map(|answer| Answer::maybe(answer.map(str::to_owned))).collect(),
            )
        };
        for (line, expected) in [
            ("SET n 10", Answer::OK),
            ("INCR n", number(11)),
            ("DECR n", number(10)),
            ("INCRBY n 5", number(15)),
            ("DECRBY n 20", number(-5)),
            ("APPEND n 0", number(3)),
            ("STRLEN n", number(3)),
            ("GETRANGE n -2 -1", text("50")),
            ("GETRANGE n 1 99", text("50")),
            ("GETRANGE n 3 5", text("")),
            ("GETSET n x", text("-50")),
            ("SETNX n y", number(0)),
            ("SETNX m y", number(1)),
            ("SET n z XX GET", text("x")),
            ("TTL n", number(-1)),
            ("TYPE gone", Answer::Word("none")),
            ("GETDEL n", text("z")),
            ("GET n", Answer::Nothing),
            ("MSET a 1 b 2", Answer::OK),
            ("MGET a gone b", list(&[Some("1"), None, Some("2")])),
            ("EXISTS a b gone a", number(3)),
            ("DEL a b gone", number(2)),
            ("UNLINK m", number(1)),
        ] {
            assert_eq!(answer(line), expected, "{line}");
        }
    }

    #[test]
    fn what_it_cannot_is_refused_by_name() {
        for (line, words) in [
            ("SET k v EX 10", "keys do not expire here"),
            ("SET k v NX XX", "syntax error"),
            ("EXPIRE k 10", "keys do not expire here"),
            ("SET k", "wrong number of arguments for 'set'"),
            ("MSET a 1 b", "wrong number of arguments for 'mset'"),
            ("DECRBY k -9223372036854775808", "overflow"),
            ("INCRBY k 1.5", "not an integer"),
            ("LPUSH k v", "unknown command 'lpush'"),
            ("LPUSH k v", "docs/src/real-cluster.md"),
            ("WATCH k", "SET with NX"),
            ("SELECT 1", "only database 0"),
            ("SCAN x", "invalid cursor"),
            ("SCAN 0 COUNT x", "not an integer"),
            ("SCAN 0 COUNT 0", "syntax error"),
            ("INCRBY k +5", "not an integer"),
            ("CONFIG SET a b", "only GET"),
        ] {
            let refusal = asked(line).expect_err(line);
            assert!(refusal.contains(words), "{line}: {refusal}");
        }
    }

    #[test]
    fn answers_are_worded_as_redis_words_them() {
        for (wording, none, some) in [
            (Wording::Expiry, Answer::Number(-2), Answer::Number(-1)),
            (Wording::Kind, Answer::Word("none"), Answer::Word("string")),
            (Wording::Zero, Answer::Number(0), Answer::Number(0)),
        ] {
            assert_eq!(
                (wording.of(Answer::Number(0)), wording.of(Answer::Number(1))),
                (none, some)
            );
        }
        assert_eq!(Wording::Flag.of(Answer::OK), Answer::Number(1));
        assert_eq!(Wording::Flag.of(Answer::Nothing), Answer::Number(0));
    }
}
