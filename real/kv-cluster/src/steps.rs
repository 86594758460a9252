//! Executes Redis commands on the map. Each command consists of basic operations, called steps. All
//! steps of one command or transaction are in one log entry, so they are atomic.

use std::{iter, ops::Range};

use redis_front_end::{
    Batch, Condition, Frame, Step,
    limits::{
        PIPELINED_REPLY_BYTES_MAX, REPLY_BYTES_MAX, REPLY_TOO_LARGE, STORE_FULL, VALUE_BYTES_MAX,
        VALUE_TOO_LARGE,
    },
    text,
};
use serde::{Deserialize, Serialize};

use crate::values::{BUCKETS, PAIR_OVERHEAD_BYTES, Values};

/// The approximate number of keys in one page of a scan.
const KEYS_PER_SCAN_PAGE: usize = 10_000;
const SCAN_PAGES_MAX: usize = 64;
/// The overhead of each key in a list of keys, in bytes.
const LISTED_KEY_OVERHEAD_BYTES: usize = 8;
/// The length of the longest value that [`Step::Add`] can produce.
const INTEGER_TEXT_BYTES_MAX: usize = 20;

const NOT_AN_INTEGER_ERROR: &str = "ERR value is not an integer or out of range";
const OVERFLOW_ERROR: &str = "ERR increment or decrement would overflow";

/// A list of operations from Redis clients that are executed atomically.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Steps {
    /// A key that tells Lab 4 which shard the steps belong to.
    pub(crate) place: String,
    steps: Vec<Step>,
}

impl From<Batch> for Steps {
    fn from(Batch { routing_key, steps }: Batch) -> Steps {
        Steps { place: routing_key, steps }
    }
}

impl Steps {
    /// Returns the steps that set a value, unless the store is full. [`Steps::refusal`] tells
    /// whether the write was refused.
    pub fn put(key: String, value: String) -> Steps {
        let (place, pairs) = (key.clone(), vec![(key, value)]);
        let set = Step::Set { pairs, only: Condition::Always, give_old: false };
        Steps { place, steps: vec![Step::Limits { is_pipelined: false }, set] }
    }

    /// Returns the steps that append to a value, unless the value would grow too large or the store
    /// is full. [`Steps::refusal`] tells whether the append was refused.
    pub fn append(key: String, value: String) -> Steps {
        Steps {
            place: key.clone(),
            steps: vec![Step::Limits { is_pipelined: false }, Step::Append(key, value)],
        }
    }

    /// Returns the steps that a leader logs in place of a write to `place` that does not fit.
    pub(crate) fn refused(place: &str) -> Steps {
        // Lab 4 assigns keys to shards by their first byte.
        let place = place.chars().take(1).collect();
        Steps { place, steps: vec![Step::Refuse] }
    }

    /// Returns the error message if a single write was refused, and `None` otherwise. `output` is
    /// the service's output for that write.
    pub fn refusal(mut output: &str) -> Option<String> {
        match Frame::read(&mut output)? {
            answer if answer == Frame::postponed() => Some(STORE_FULL.into()),
            Frame::Error(message) => Some(message),
            _ => None,
        }
    }

    /// Returns whether the steps leave the map unchanged.
    pub(crate) fn is_read(&self) -> bool {
        self.steps.iter().all(Step::is_read)
    }

    /// Returns how many bytes of keys and values the steps can add to the store.
    pub(crate) fn added_bytes_max(&self) -> usize {
        self.steps.iter().map(Step::added_bytes_max).sum()
    }

    /// Like [`Steps::added_bytes_max`], but includes all that [`Values::bytes`] counts.
    pub(crate) fn stored_bytes_max(&self) -> usize {
        let overhead = |step: &Step| match step {
            Step::Set { pairs, .. } => pairs.len() * PAIR_OVERHEAD_BYTES,
            Step::Append(..) => PAIR_OVERHEAD_BYTES,
            Step::Add(..) => PAIR_OVERHEAD_BYTES + INTEGER_TEXT_BYTES_MAX,
            _ => 0,
        };
        self.added_bytes_max() + self.steps.iter().map(overhead).sum::<usize>()
    }

    /// Executes the steps, and returns their results in the compact encoding of [`Frame`].
    pub(crate) fn execute(self, values: &mut Values) -> String {
        let mut answers = String::new();
        let limits = self.steps.first().filter(|step| matches!(step, Step::Limits { .. }));
        if limits == Some(&Step::Limits { is_pipelined: true })
            && self.reply_bytes_upper_bound(values) > PIPELINED_REPLY_BYTES_MAX
        {
            Frame::postponed().write(&mut answers);
            return answers;
        }
        let (refuses_writes, mut replied) = (limits.is_some(), 0);
        for step in self.steps.into_iter().skip(usize::from(refuses_writes)) {
            let bytes = reply_bytes(&step, values);
            // An older log may contain a value that exceeds the reply limit. Such a value can still
            // be read if it is the only one in the reply.
            let is_only_value = replied == 0 && step.returned_value_count() == 1;
            let answer = if replied + bytes > REPLY_BYTES_MAX && bytes > 0 && !is_only_value {
                if !refuses_writes && !step.is_read() {
                    execute_step(step, values);
                }
                Frame::Error(REPLY_TOO_LARGE.into())
            } else if refuses_writes && exceeds_value_size_limit(&step, values) {
                Frame::Error(VALUE_TOO_LARGE.into())
            } else {
                replied += bytes;
                execute_step(step, values)
            };
            answer.write(&mut answers);
        }
        answers
    }

    /// Returns an upper bound for the size of the values in the reply. The bound allows for earlier
    /// steps enlarging each value before it is read.
    fn reply_bytes_upper_bound(&self, values: &Values) -> usize {
        let growth = self.added_bytes_max() + INTEGER_TEXT_BYTES_MAX;
        let bound = |step: &Step| {
            step.returned_value_count()
                .saturating_mul(growth)
                .saturating_add(reply_bytes(step, values))
        };
        self.steps.iter().map(bound).fold(0, usize::saturating_add)
    }
}

/// Returns the size of the keys and values in a step's result. A scan enforces its own limit.
fn reply_bytes(step: &Step, values: &Values) -> usize {
    match step {
        Step::Get(key) | Step::Take(key) => values.value_length(key),
        Step::GetAll(keys) => keys.iter().map(|key| values.value_length(key)).sum(),
        Step::Set { pairs, give_old: true, .. } => {
            pairs.first().map_or(0, |(key, _)| values.value_length(key))
        }
        Step::Part(key, first, last) => byte_range(values.value_length(key), *first, *last).len(),
        Step::Keys => values.keys().map(listed_key_bytes).sum(),
        _ => 0,
    }
}

/// Returns whether a step would make a value too large. Only an append can do that, because the
/// size of a command is limited.
fn exceeds_value_size_limit(step: &Step, values: &Values) -> bool {
    matches!(step, Step::Append(key, more) if values.value_length(key) + text::to_bytes(more).len() > VALUE_BYTES_MAX)
}

fn execute_step(step: Step, values: &mut Values) -> Frame {
    let count = |count: usize| Frame::Integer(count as i64);
    match step {
        Step::Get(key) => Frame::bulk_or_null(values.get(&key).map(str::to_owned)),
        Step::GetAll(keys) => Frame::Array(
            keys.iter()
                .map(|key| Frame::bulk_or_null(values.get(key).map(str::to_owned)))
                .collect(),
        ),
        Step::Set { pairs, only, give_old } => set(values, pairs, only, give_old),
        Step::Append(key, value) => {
            values.append(&key, &value);
            count(values.value_length(&key))
        }
        Step::Add(key, number) => add_to_stored_integer(values, key, number),
        Step::Delete(keys) => count(keys.iter().filter(|key| values.remove(key).is_some()).count()),
        Step::Take(key) => Frame::bulk_or_null(values.remove(&key)),
        Step::Part(key, first, last) => {
            let value = values.get(&key).map_or_else(Default::default, text::to_bytes);
            Frame::Bulk(text::from_bytes(
                value.get(byte_range(value.len(), first, last)).unwrap_or_default(),
            ))
        }
        Step::Length(key) => count(values.value_length(&key)),
        Step::Count(keys) => count(keys.iter().filter(|key| values.contains_key(key)).count()),
        Step::Size => count(values.len()),
        Step::Keys => {
            let mut keys: Vec<&str> = values.keys().collect();
            keys.sort_unstable();
            Frame::Array(keys.into_iter().map(Frame::bulk).collect())
        }
        Step::Scan(first) => scan_one_page(values, first),
        Step::Bytes => count(values.bytes()),
        Step::Limits { .. } => Frame::OK,
        Step::Refuse => Frame::postponed(),
    }
}

/// Stores all `pairs` if the condition `only` holds for every key. With `give_old`, the reply is
/// the previous value of the first key.
fn set(
    values: &mut Values,
    pairs: Vec<(String, String)>,
    only: Condition,
    give_old: bool,
) -> Frame {
    let exists = |(key, _): &(String, String)| values.contains_key(key);
    let holds = match only {
        Condition::Always => true,
        Condition::New => !pairs.iter().any(exists),
        Condition::Present => pairs.iter().all(exists),
    };
    let old =
        pairs.first().filter(|_| give_old).and_then(|(key, _)| values.get(key).map(str::to_owned));
    if holds {
        pairs.iter().for_each(|(key, value)| values.insert(key, value));
    }
    if give_old || !holds { Frame::bulk_or_null(old) } else { Frame::OK }
}

/// Adds `number` to the integer that is stored under `key`, and replies with the sum.
fn add_to_stored_integer(values: &mut Values, key: String, number: i64) -> Frame {
    let value = values.get(&key).unwrap_or("0");
    let Some(old) = text::number(value.as_bytes()) else {
        return Frame::Error(NOT_AN_INTEGER_ERROR.into());
    };
    let Some(sum) = old.checked_add(number) else { return Frame::Error(OVERFLOW_ERROR.into()) };
    values.insert(&key, &sum.to_string());
    Frame::Integer(sum)
}

/// Returns the range from `first` to `last` in a value of this length. Negative offsets count from
/// the end.
fn byte_range(length: usize, first: i64, last: i64) -> Range<usize> {
    let length = length as i64;
    let resolve = |offset: i64| {
        if offset < 0 { length.saturating_add(offset).max(0) } else { offset.min(length) }
    };
    let end = resolve(last).saturating_add(1).min(length);
    if first < 0 && last < 0 && first > last {
        return 0..0;
    }
    resolve(first) as usize..end as usize
}

/// Returns the number of bytes that a key takes in a list of keys.
fn listed_key_bytes(key: &str) -> usize {
    key.len() + LISTED_KEY_OVERHEAD_BYTES
}

/// Returns one page of a scan, which consists of the keys in a range of buckets. Redis slots would
/// not do, because all keys with one hash tag share a slot. A large map has more keys per page, to
/// limit the number of pages.
fn scan_one_page(values: &Values, first: u16) -> Frame {
    let pages = (values.len() / KEYS_PER_SCAN_PAGE).clamp(1, SCAN_PAGES_MAX) as u16;
    let mut end = first.saturating_add(BUCKETS as u16 / pages);
    let in_buckets =
        |buckets: Range<u16>| values.keys_in_buckets(buckets.start.into()..buckets.end.into());
    let is_small_store = values.bytes() <= REPLY_BYTES_MAX;
    while !is_small_store
        && in_buckets(first..end).map(listed_key_bytes).sum::<usize>() > REPLY_BYTES_MAX
    {
        if end == first + 1 {
            return Frame::Error(REPLY_TOO_LARGE.into());
        }
        end = first + (end - first) / 2;
    }
    let next = if u64::from(end) < BUCKETS { end } else { 0 };
    let keys = in_buckets(first..end);
    Frame::Array(iter::once(Frame::Integer(next.into())).chain(keys.map(Frame::bulk)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Command, Kv};
    use kvraft::StateMachine;

    fn execute_single_step(values: &mut Values, step: Step) -> Frame {
        let text = Steps { place: String::new(), steps: vec![step] }.execute(values);
        Frame::read(&mut text.as_str()).expect("an answer")
    }

    fn set(key: &str, value: &str, only: Condition, give_old: bool) -> Step {
        Step::Set { pairs: vec![(key.into(), value.into())], only, give_old }
    }

    /// A step that changes the map must not count as a read, or it would bypass the log and never
    /// reach the other servers.
    #[test]
    fn reads_leave_the_map_unchanged_and_all_other_steps_change_it() {
        let (k, keys) = (|| "k".to_owned(), || vec!["k".to_owned()]);
        let steps = [
            Step::Get(k()),
            Step::GetAll(keys()),
            set("k", "2", Condition::Always, true),
            Step::Append(k(), "2".into()),
            Step::Add(k(), 1),
            Step::Delete(keys()),
            Step::Take(k()),
            Step::Part(k(), 0, 0),
            Step::Length(k()),
            Step::Count(keys()),
            Step::Size,
            Step::Keys,
            Step::Scan(0),
            Step::Bytes,
        ];
        for step in steps {
            let mut values = Values::default();
            values.insert("k", "1");
            let before = values.clone();
            let command = Command::Steps(Steps { place: k(), steps: vec![step.clone()] });
            let (is_read, answer) = (Kv::is_read(&command), format!("{step:?}"));
            execute_single_step(&mut values, step);
            assert_eq!(values == before, is_read, "{answer}");
        }
        let steps = vec![Step::Get(k()), set("k", "2", Condition::Always, false)];
        assert!(!Steps { place: k(), steps }.is_read(), "one of the steps is a write");
    }

    fn execute_steps_and_decode(values: &mut Values, steps: Vec<Step>) -> Vec<Frame> {
        let text = Steps { place: String::new(), steps }.execute(values);
        let mut rest = text.as_str();
        iter::from_fn(|| Frame::read(&mut rest)).collect()
    }

    /// Returns a map in which the value of `k` is just over half the size limit, and that value.
    fn map_with_half_limit_value() -> (Values, String) {
        let (mut values, half) = (Values::default(), "x".repeat(REPLY_BYTES_MAX / 2 + 1));
        values.insert("k", &half);
        (values, half)
    }

    #[test]
    fn a_step_that_would_exceed_a_limit_is_refused_and_changes_nothing() {
        let ((mut values, half), k) = (map_with_half_limit_value(), || "k".to_owned());
        let refused = [
            Step::Get(k()),
            Step::GetAll(vec![k(); 300]),
            Step::Part(k(), 0, -1),
            Step::Take(k()),
            set("k", "new", Condition::Always, true),
        ];
        let before = [Step::Limits { is_pipelined: false }, Step::Get(k())];
        let after = [Step::Append(k(), half.clone()), Step::Part(k(), 0, 0), Step::Length(k())];
        let answers =
            execute_steps_and_decode(&mut values, [&before[..], &refused, &after].concat());
        let expected = [
            vec![Frame::bulk(&half)],
            vec![Frame::Error(REPLY_TOO_LARGE.into()); refused.len()],
            vec![
                Frame::Error(VALUE_TOO_LARGE.into()),
                Frame::bulk("x"),
                Frame::Integer(half.len() as i64),
            ],
        ];
        assert!(
            answers == expected.concat(),
            "{:?}",
            answers.iter().map(Frame::size).collect::<Vec<_>>()
        );
    }

    /// A log entry that was written in data format 2 has no size limits, and may read gigabytes.
    /// Replaying it must not stop a server from starting.
    #[test]
    fn an_old_format_entry_is_fully_applied_but_its_reply_is_limited() {
        let ((mut values, half), k) = (map_with_half_limit_value(), || "k".to_owned());
        let steps = [
            vec![Step::Append(k(), half.clone())],
            vec![Step::Get(k()); 20],
            vec![Step::Take(k())],
        ];
        let answers = execute_steps_and_decode(&mut values, steps.concat());
        assert!(
            answers[1] == Frame::Bulk(half.repeat(2)),
            "a single value must be readable even if it exceeds the reply limit"
        );
        assert!(answers[2..].iter().all(|answer| *answer == Frame::Error(REPLY_TOO_LARGE.into())));
        assert_eq!(values.len(), 0);
    }

    #[test]
    fn a_pipeline_is_postponed_if_its_writes_would_make_its_reply_too_large() {
        let values = &mut Values::default();
        let steps = |reads| {
            let write = [
                Step::Limits { is_pipelined: true },
                set("k", &"x".repeat(1000), Condition::Always, false),
            ];
            [write.to_vec(), vec![Step::Get("k".into()); reads]].concat()
        };
        assert_eq!(
            (execute_steps_and_decode(values, steps(100)), values.len()),
            (vec![Frame::postponed()], 0)
        );
        assert_eq!((execute_steps_and_decode(values, steps(10)).len(), values.len()), (11, 1));
    }

    #[test]
    fn a_scan_uses_more_pages_if_the_keys_are_long() {
        let values = &mut Values::default();
        for tag in ["{tag}a", "{tag}b"] {
            values.insert(&(tag.to_owned() + &"k".repeat(REPLY_BYTES_MAX / 2)), "");
        }
        assert!(execute_single_step(values, Step::Keys) == Frame::Error(REPLY_TOO_LARGE.into()));
        let (found, pages) = scan_all(values);
        assert!(found == 2 && pages > 1, "{found} keys in {pages} pages");
    }

    #[test]
    fn a_key_with_an_empty_value_exists_until_it_is_deleted() {
        let values = &mut Values::default();
        assert_eq!(execute_single_step(values, Step::Get("k".into())), Frame::Null);
        assert_eq!(execute_single_step(values, set("k", "", Condition::Always, false)), Frame::OK);
        assert_eq!(execute_single_step(values, Step::Get("k".into())), Frame::bulk(""));
        assert_eq!(
            execute_single_step(values, Step::Count(vec!["k".into(), "k".into(), "j".into()])),
            Frame::Integer(2)
        );
        assert_eq!(
            execute_single_step(values, Step::Delete(vec!["k".into(), "k".into()])),
            Frame::Integer(1)
        );
        assert_eq!(execute_single_step(values, Step::Size), Frame::Integer(0));
    }

    #[test]
    fn a_conditional_set_checks_all_keys_and_returns_the_old_value_even_if_it_fails() {
        let values = &mut Values::default();
        assert_eq!(
            execute_single_step(values, set("k", "1", Condition::Present, false)),
            Frame::Null
        );
        assert_eq!(execute_single_step(values, set("k", "1", Condition::New, true)), Frame::Null);
        assert_eq!(
            execute_single_step(values, set("k", "2", Condition::New, true)),
            Frame::bulk("1")
        );
        assert_eq!(
            execute_single_step(values, set("k", "3", Condition::Present, true)),
            Frame::bulk("1")
        );
        let pairs = vec![("j".into(), "9".into()), ("k".into(), "9".into())];
        assert_eq!(
            execute_single_step(values, Step::Set { pairs, only: Condition::New, give_old: false }),
            Frame::Null
        );
        assert_eq!(execute_single_step(values, Step::Keys), Frame::Array(vec![Frame::bulk("k")]));
        assert_eq!(execute_single_step(values, Step::Take("k".into())), Frame::bulk("3"));
    }

    #[test]
    fn integers_are_parsed_as_in_redis() {
        let values = &mut Values::default();
        assert_eq!(execute_single_step(values, Step::Add("n".into(), -3)), Frame::Integer(-3));
        assert_eq!(
            execute_single_step(values, Step::Add("n".into(), i64::MIN)),
            Frame::Error(OVERFLOW_ERROR.into())
        );
        for wrong in ["", "01", "+1", " 1", "1.0", "9223372036854775808"] {
            execute_single_step(values, set("n", wrong, Condition::Always, false));
            assert_eq!(
                execute_single_step(values, Step::Add("n".into(), 1)),
                Frame::Error(NOT_AN_INTEGER_ERROR.into()),
                "{wrong:?}"
            );
        }
    }

    /// The expected replies are those of Redis 7.
    #[test]
    fn commands_behave_as_in_redis() {
        let values = &mut Values::default();
        let mut answer = |line: &str| {
            let args: Vec<_> = line.split(' ').map(|arg| arg.to_owned().into()).collect();
            let Ok(redis_front_end::Command::Data(step, format)) = redis_front_end::parse(&args)
            else {
                panic!("{line} is not a data command")
            };
            let answer = Steps { place: String::new(), steps: vec![step] }.execute(values);
            format.apply(Frame::read(&mut answer.as_str()).expect("an answer"))
        };
        let (number, text) = (Frame::Integer, |text: &str| Frame::bulk(text));
        let list = |answers: &[Option<&str>]| {
            Frame::Array(
                answers
                    .iter()
                    .map(|answer| Frame::bulk_or_null(answer.map(str::to_owned)))
                    .collect(),
            )
        };
        for (line, expected) in [
            ("SET n 10", Frame::OK),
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
            ("TYPE gone", Frame::Simple("none")),
            ("GETDEL n", text("z")),
            ("GET n", Frame::Null),
            ("MSET a 1 b 2", Frame::OK),
            ("MGET a gone b", list(&[Some("1"), None, Some("2")])),
            ("EXISTS a b gone a", number(3)),
            ("DEL a b gone", number(2)),
            ("UNLINK m", number(1)),
        ] {
            assert_eq!(answer(line), expected, "{line}");
        }
    }

    #[test]
    fn a_scan_finds_every_key_once() {
        let values = &mut Values::default();
        for number in 0..3 * KEYS_PER_SCAN_PAGE {
            values.insert(&number.to_string(), "");
        }
        assert_eq!(scan_all(values), (3 * KEYS_PER_SCAN_PAGE, 4));
    }

    /// Scans the whole map, and returns the numbers of keys and pages.
    fn scan_all(values: &mut Values) -> (usize, usize) {
        let (mut next, mut found, mut pages) = (0, 0, 0);
        loop {
            let Frame::Array(page) = execute_single_step(values, Step::Scan(next)) else {
                panic!("no list")
            };
            let [Frame::Integer(cursor), keys @ ..] = &page[..] else {
                panic!("the page has no cursor")
            };
            (found, pages) = (found + keys.len(), pages + 1);
            next = u16::try_from(*cursor).expect("a bucket");
            if next == 0 {
                break;
            }
        }
        (found, pages)
    }

    #[test]
    fn a_value_has_as_many_bytes_as_were_appended() {
        let values = &mut Values::default();
        let mut bytes = 0;
        // The value starts inline and is later stored separately.
        for step in 0..3000 {
            let more = ["é", "x", "日", "\0"][step % 4].as_bytes();
            bytes += more.len();
            let appended =
                execute_single_step(values, Step::Append("k".into(), text::from_bytes(more)));
            assert_eq!(appended, Frame::Integer(bytes as i64));
        }
        assert_eq!(
            execute_single_step(values, Step::Length("k".into())),
            Frame::Integer(bytes as i64)
        );
    }

    #[test]
    fn ranges_are_counted_in_bytes_from_either_end() {
        let values = &mut Values::default();
        execute_single_step(
            values,
            set("k", &text::from_bytes("Grüße".as_bytes()), Condition::Always, false),
        );
        assert_eq!(execute_single_step(values, Step::Length("k".into())), Frame::Integer(7));
        for (first, last, expected) in [
            (0, -1, "Grüße"),
            (0, 1, "Gr"),
            (-1, -1, "e"),
            (-100, 0, "G"),
            (2, 3, "ü"),
            (5, 2, ""),
            (9, 20, ""),
            (-1, -2, ""),
            (-8, -9, ""),
            (6, i64::MAX, "e"),
            (i64::MIN, i64::MIN, "G"),
        ] {
            let answer = execute_single_step(values, Step::Part("k".into(), first, last));
            assert_eq!(
                answer,
                Frame::Bulk(text::from_bytes(expected.as_bytes())),
                "{first} {last}"
            );
        }
    }
}
