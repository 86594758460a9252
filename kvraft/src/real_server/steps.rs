//! What Redis clients ask of the map, beyond the three commands of the labs. All steps of one command are in one
//! entry of the log: nobody sees some of them done and others not.

use std::{iter, ops::Range};

use serde::{Deserialize, Serialize};

use super::{
    SLOTS,
    answer::Answer,
    limits::{
        PIPELINED_REPLY_BYTES_MAX, REPLY_BYTES_MAX, REPLY_TOO_LARGE, VALUE_BYTES_MAX,
        VALUE_TOO_LARGE,
    },
    slot, text,
};
use crate::values::Values;

/// About so many keys make a part of a scan.
const SCAN_KEYS: usize = 10_000;
const SCAN_PARTS_MAX: usize = 64;
/// What each name in a list of keys counts in addition to its length.
const NAME_BYTES: usize = 8;
/// The longest value that [`Step::Add`] can make.
const NUMBER_BYTES: usize = 20;

const NO_INTEGER: &str = "ERR value is not an integer or out of range";
const OVERFLOW: &str = "ERR increment or decrement would overflow";

/// Steps that are carried out together. They are stored in logs: new kinds of steps go to the end of the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Steps {
    /// Tells Lab 4 which shard they are about: one of their keys, or another key of that shard.
    pub(crate) place: String,
    pub(super) steps: Vec<Step>,
}

/// One step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Step {
    /// The value of a key.
    Get(String),
    /// The values of several keys.
    GetAll(Vec<String>),
    /// Replaces values: all of them, or none if the condition does not hold.
    Set { pairs: Vec<(String, String)>, only: Only, give_old: bool },
    /// Appends to a value, and tells its new length.
    Append(String, String),
    /// Adds to a number.
    Add(String, i64),
    /// Deletes keys, and tells how many there were.
    Delete(Vec<String>),
    /// Deletes a key, and gives its value.
    Take(String),
    /// A part of a value, from one byte to another; those below 0 count from the end.
    Part(String, i64, i64),
    /// How many bytes a value has.
    Length(String),
    /// How many of these keys there are.
    Count(Vec<String>),
    /// How many keys there are in all.
    Size,
    /// All keys, in their order.
    Keys,
    /// Some of the keys, those of the slots from this one on; and before them the slot to go on with, 0 at the end.
    Scan(u16),
    /// How many bytes all keys and values have.
    Bytes,
    /// Comes first and has no answer. A later write that would exceed a limit is refused.
    ///
    /// Logs of data format 2 lack this step. Their writes may have been acknowledged, so they take
    /// effect whatever their size, and only the reply is limited.
    Limits {
        /// If true and the reply could exceed [`PIPELINED_REPLY_BYTES_MAX`], no step is carried out
        /// and the only answer is [`Answer::postponed`].
        is_pipelined: bool,
    },
}

/// On what condition values are replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Only {
    /// None.
    Always,
    /// None of the keys has a value.
    New,
    /// All of them have.
    Present,
}

impl Steps {
    /// Changes nothing, and is in the log all the same.
    pub(super) fn nothing(place: &str) -> Steps {
        Steps { place: place.into(), steps: vec![Step::Delete(Vec::new())] }
    }

    /// Appends to a value, unless it would grow too large. See [`Steps::refusal`].
    pub fn append(key: String, value: String) -> Steps {
        Steps {
            place: key.clone(),
            steps: vec![Step::Limits { is_pipelined: false }, Step::Append(key, value)],
        }
    }

    /// Returns the error message in the service's output for a single step, if it was refused.
    pub fn refusal(mut output: &str) -> Option<String> {
        let Answer::Error(message) = Answer::read(&mut output)? else { return None };
        Some(message)
    }

    /// Whether the map stays as it is.
    pub(crate) fn is_read(&self) -> bool {
        self.steps.iter().all(Step::is_read)
    }

    /// How many bytes of keys and values they bring along.
    pub(crate) fn new_bytes(&self) -> usize {
        self.steps.iter().map(Step::new_bytes).sum()
    }

    /// Carries them out, and tells the answer to each.
    pub(crate) fn carry_out(self, values: &mut Values) -> String {
        let mut answers = String::new();
        let limits = self.steps.first().filter(|step| matches!(step, Step::Limits { .. }));
        if limits == Some(&Step::Limits { is_pipelined: true })
            && self.reply_bound(values) > PIPELINED_REPLY_BYTES_MAX
        {
            Answer::postponed().write(&mut answers);
            return answers;
        }
        let (refuses_writes, mut replied) = (limits.is_some(), 0);
        for step in self.steps.into_iter().skip(usize::from(refuses_writes)) {
            let bytes = step.reply_bytes(values);
            // A larger value from an older log can still be read by itself.
            let is_only_value = replied == 0 && step.values_returned() == 1;
            let answer = if replied + bytes > REPLY_BYTES_MAX && bytes > 0 && !is_only_value {
                if !refuses_writes && !step.is_read() {
                    step.carry_out(values);
                }
                Answer::Error(REPLY_TOO_LARGE.into())
            } else if refuses_writes && step.outgrows_value(values) {
                Answer::Error(VALUE_TOO_LARGE.into())
            } else {
                replied += bytes;
                step.carry_out(values)
            };
            answer.write(&mut answers);
        }
        answers
    }

    /// An upper bound for the bytes of values in the reply. Earlier steps may grow each of them.
    fn reply_bound(&self, values: &Values) -> usize {
        let growth = self.new_bytes() + NUMBER_BYTES;
        let bound = |step: &Step| {
            step.values_returned().saturating_mul(growth).saturating_add(step.reply_bytes(values))
        };
        self.steps.iter().map(bound).fold(0, usize::saturating_add)
    }
}

impl Step {
    pub(super) fn is_read(&self) -> bool {
        match self {
            Step::Get(_) | Step::GetAll(_) | Step::Part(..) | Step::Length(_) => true,
            Step::Count(_) | Step::Size | Step::Keys | Step::Scan(_) | Step::Bytes => true,
            Step::Limits { .. } => true,
            Step::Set { .. }
            | Step::Append(..)
            | Step::Add(..)
            | Step::Delete(_)
            | Step::Take(_) => false,
        }
    }

    /// The keys that it is about.
    pub(super) fn keys(&mut self) -> Vec<&mut String> {
        match self {
            Step::Get(key) | Step::Append(key, _) | Step::Add(key, _) => vec![key],
            Step::Take(key) | Step::Part(key, ..) | Step::Length(key) => vec![key],
            Step::GetAll(keys) | Step::Delete(keys) | Step::Count(keys) => {
                keys.iter_mut().collect()
            }
            Step::Set { pairs, .. } => pairs.iter_mut().map(|(key, _)| key).collect(),
            Step::Size | Step::Keys | Step::Scan(_) | Step::Bytes | Step::Limits { .. } => {
                Vec::new()
            }
        }
    }

    /// How many bytes of values it brings along.
    pub(super) fn new_bytes(&self) -> usize {
        match self {
            Step::Set { pairs, .. } => {
                pairs.iter().map(|(key, value)| key.len() + value.len()).sum()
            }
            Step::Append(key, value) => key.len() + value.len(),
            Step::Add(key, _) => key.len(),
            _ => 0,
        }
    }

    /// How many bytes the client has sent for its keys and values.
    pub(super) fn argument_bytes(&mut self) -> usize {
        let bytes = |text: &String| text.chars().count();
        let values = match self {
            Step::Set { pairs, .. } => pairs.iter().map(|(_, value)| bytes(value)).sum(),
            Step::Append(_, value) => bytes(value),
            _ => 0,
        };
        values + self.keys().into_iter().map(|key| bytes(key)).sum::<usize>()
    }

    /// How many stored values its answer contains.
    pub(super) fn values_returned(&self) -> usize {
        match self {
            Step::Get(_) | Step::Take(_) | Step::Part(..) | Step::Set { give_old: true, .. } => 1,
            Step::GetAll(keys) => keys.len(),
            _ => 0,
        }
    }

    /// How many bytes of keys and values its answer would contain. A scan limits itself.
    fn reply_bytes(&self, values: &Values) -> usize {
        match self {
            Step::Get(key) | Step::Take(key) => values.length(key),
            Step::GetAll(keys) => keys.iter().map(|key| values.length(key)).sum(),
            Step::Set { pairs, give_old: true, .. } => {
                pairs.first().map_or(0, |(key, _)| values.length(key))
            }
            Step::Part(key, first, last) => part(values.length(key), *first, *last).len(),
            Step::Keys => values.keys().map(name_bytes).sum(),
            _ => 0,
        }
    }

    /// Whether it would make a value too large. All other values fit into one command.
    fn outgrows_value(&self, values: &Values) -> bool {
        matches!(self, Step::Append(key, more) if values.length(key) + text::to_bytes(more).len() > VALUE_BYTES_MAX)
    }

    fn carry_out(self, values: &mut Values) -> Answer {
        let count = |count: usize| Answer::Number(count as i64);
        match self {
            Step::Get(key) => Answer::maybe(values.get(&key).map(str::to_owned)),
            Step::GetAll(keys) => Answer::List(
                keys.iter().map(|key| Answer::maybe(values.get(key).map(str::to_owned))).collect(),
            ),
            Step::Set { pairs, only, give_old } => set(values, pairs, only, give_old),
            Step::Append(key, value) => {
                values.append(&key, &value);
                count(values.length(&key))
            }
            Step::Add(key, number) => add(values, key, number),
            Step::Delete(keys) => {
                count(keys.iter().filter(|key| values.remove(key).is_some()).count())
            }
            Step::Take(key) => Answer::maybe(values.remove(&key)),
            Step::Part(key, first, last) => {
                let value = values.get(&key).map_or_else(Default::default, text::to_bytes);
                Answer::Text(text::from_bytes(
                    value.get(part(value.len(), first, last)).unwrap_or_default(),
                ))
            }
            Step::Length(key) => count(values.length(&key)),
            Step::Count(keys) => count(keys.iter().filter(|key| values.contains_key(key)).count()),
            Step::Size => count(values.len()),
            Step::Keys => {
                let mut keys: Vec<&str> = values.keys().collect();
                keys.sort_unstable();
                Answer::List(keys.into_iter().map(Answer::text).collect())
            }
            Step::Scan(first) => scan(values, first),
            Step::Bytes => count(values.bytes()),
            Step::Limits { .. } => Answer::OK,
        }
    }
}

fn set(values: &mut Values, pairs: Vec<(String, String)>, only: Only, give_old: bool) -> Answer {
    let is_there = |(key, _): &(String, String)| values.contains_key(key);
    let holds = match only {
        Only::Always => true,
        Only::New => !pairs.iter().any(is_there),
        Only::Present => pairs.iter().all(is_there),
    };
    let old =
        pairs.first().filter(|_| give_old).and_then(|(key, _)| values.get(key).map(str::to_owned));
    if holds {
        pairs.iter().for_each(|(key, value)| values.insert(key, value));
    }
    if give_old || !holds { Answer::maybe(old) } else { Answer::OK }
}

fn add(values: &mut Values, key: String, number: i64) -> Answer {
    let value = values.get(&key).unwrap_or("0");
    let Some(old) = text::number(value.as_bytes()) else {
        return Answer::Error(NO_INTEGER.into());
    };
    let Some(sum) = old.checked_add(number) else { return Answer::Error(OVERFLOW.into()) };
    values.insert(&key, &sum.to_string());
    Answer::Number(sum)
}

/// The bytes from `first` to `last` in a value of this length. Negative ones count from the end.
fn part(length: usize, first: i64, last: i64) -> Range<usize> {
    let length = length as i64;
    let place = |place: i64| {
        if place < 0 { length.saturating_add(place).max(0) } else { place.min(length) }
    };
    let end = place(last).saturating_add(1).min(length);
    if first < 0 && last < 0 && first > last {
        return 0..0;
    }
    place(first) as usize..end as usize
}

fn name_bytes(key: &str) -> usize {
    key.len() + NAME_BYTES
}

/// A map has no place at which one could go on after it has changed. So each part goes through all of it, and takes
/// the keys of some slots: of more if there are many keys, or the parts would be too many.
fn scan(values: &Values, first: u16) -> Answer {
    let parts = (values.len() / SCAN_KEYS).clamp(1, SCAN_PARTS_MAX) as u16;
    let mut end = first.saturating_add(SLOTS / parts);
    let in_slots = |slots: Range<u16>| values.keys().filter(move |key| slots.contains(&slot(key)));
    let is_small_store = values.bytes() <= REPLY_BYTES_MAX;
    while !is_small_store && in_slots(first..end).map(name_bytes).sum::<usize>() > REPLY_BYTES_MAX {
        if end == first + 1 {
            return Answer::Error(REPLY_TOO_LARGE.into());
        }
        end = first + (end - first) / 2;
    }
    let next = if end < SLOTS { end } else { 0 };
    let keys = in_slots(first..end);
    Answer::List(iter::once(Answer::Number(next.into())).chain(keys.map(Answer::text)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Kv, StateMachine, kv::Command};

    fn one(values: &mut Values, step: Step) -> Answer {
        let text = Steps { place: String::new(), steps: vec![step] }.carry_out(values);
        Answer::read(&mut text.as_str()).expect("an answer")
    }

    fn set(key: &str, value: &str, only: Only, give_old: bool) -> Step {
        Step::Set { pairs: vec![(key.into(), value.into())], only, give_old }
    }

    /// Goal: what changes something goes through the log, or the other servers never hear of it. Method: each step,
    /// where it finds what it needs.
    #[test]
    fn a_read_changes_nothing_and_all_else_does() {
        let (k, keys) = (|| "k".to_owned(), || vec!["k".to_owned()]);
        let steps = [
            Step::Get(k()),
            Step::GetAll(keys()),
            set("k", "2", Only::Always, true),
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
            one(&mut values, step);
            assert_eq!(values == before, is_read, "{answer}");
        }
        let steps = vec![Step::Get(k()), set("k", "2", Only::Always, false)];
        assert!(!Steps { place: k(), steps }.is_read(), "one of them changes something");
    }

    fn all(values: &mut Values, steps: Vec<Step>) -> Vec<Answer> {
        let text = Steps { place: String::new(), steps }.carry_out(values);
        let mut rest = text.as_str();
        iter::from_fn(|| Answer::read(&mut rest)).collect()
    }

    /// A map in which `k` has just over half of what a value or a reply may have.
    fn half_full() -> (Values, String) {
        let (mut values, half) = (Values::default(), "x".repeat(REPLY_BYTES_MAX / 2 + 1));
        values.insert("k", &half);
        (values, half)
    }

    #[test]
    fn a_step_that_would_exceed_a_limit_is_refused_and_changes_nothing() {
        let ((mut values, half), k) = (half_full(), || "k".to_owned());
        let refused = [
            Step::Get(k()),
            Step::GetAll(vec![k(); 300]),
            Step::Part(k(), 0, -1),
            Step::Take(k()),
            set("k", "new", Only::Always, true),
        ];
        let before = [Step::Limits { is_pipelined: false }, Step::Get(k())];
        let after = [Step::Append(k(), half.clone()), Step::Part(k(), 0, 0), Step::Length(k())];
        let answers = all(&mut values, [&before[..], &refused, &after].concat());
        let expected = [
            vec![Answer::text(&half)],
            vec![Answer::Error(REPLY_TOO_LARGE.into()); refused.len()],
            vec![
                Answer::Error(VALUE_TOO_LARGE.into()),
                Answer::text("x"),
                Answer::Number(half.len() as i64),
            ],
        ];
        assert!(
            answers == expected.concat(),
            "{:?}",
            answers.iter().map(Answer::size).collect::<Vec<_>>()
        );
    }

    /// An entry of data format 2 that asks for gigabytes must not stop a server from starting.
    #[test]
    fn an_entry_without_limits_keeps_its_effects_and_has_a_limited_reply() {
        let ((mut values, half), k) = (half_full(), || "k".to_owned());
        let steps = [
            vec![Step::Append(k(), half.clone())],
            vec![Step::Get(k()); 20],
            vec![Step::Take(k())],
        ];
        let answers = all(&mut values, steps.concat());
        assert!(answers[1] == Answer::Text(half.repeat(2)), "a value beyond the limit can be read");
        assert!(answers[2..].iter().all(|answer| *answer == Answer::Error(REPLY_TOO_LARGE.into())));
        assert_eq!(values.len(), 0);
    }

    #[test]
    fn pipelined_steps_are_postponed_as_a_whole_if_their_own_writes_enlarge_the_reply() {
        let values = &mut Values::default();
        let steps = |reads| {
            let write = [
                Step::Limits { is_pipelined: true },
                set("k", &"x".repeat(1000), Only::Always, false),
            ];
            [write.to_vec(), vec![Step::Get("k".into()); reads]].concat()
        };
        assert_eq!((all(values, steps(100)), values.len()), (vec![Answer::postponed()], 0));
        assert_eq!((all(values, steps(10)).len(), values.len()), (11, 1));
    }

    #[test]
    fn long_keys_are_scanned_in_more_parts() {
        let values = &mut Values::default();
        for tag in ["{a}", "{b}"] {
            values.insert(&(tag.to_owned() + &"k".repeat(REPLY_BYTES_MAX / 2)), "");
        }
        assert!(one(values, Step::Keys) == Answer::Error(REPLY_TOO_LARGE.into()));
        let Answer::List(page) = one(values, Step::Scan(0)) else { panic!("no list") };
        assert!(page.len() == 2 && page[0] == Answer::Number((SLOTS / 2).into()));
    }

    #[test]
    fn an_empty_value_is_a_value_until_it_is_deleted() {
        let values = &mut Values::default();
        assert_eq!(one(values, Step::Get("k".into())), Answer::Nothing);
        assert_eq!(one(values, set("k", "", Only::Always, false)), Answer::OK);
        assert_eq!(one(values, Step::Get("k".into())), Answer::text(""));
        assert_eq!(
            one(values, Step::Count(vec!["k".into(), "k".into(), "j".into()])),
            Answer::Number(2)
        );
        assert_eq!(one(values, Step::Delete(vec!["k".into(), "k".into()])), Answer::Number(1));
        assert_eq!(one(values, Step::Size), Answer::Number(0));
    }

    #[test]
    fn a_condition_concerns_all_pairs_and_the_old_value_is_returned_either_way() {
        let values = &mut Values::default();
        assert_eq!(one(values, set("k", "1", Only::Present, false)), Answer::Nothing);
        assert_eq!(one(values, set("k", "1", Only::New, true)), Answer::Nothing);
        assert_eq!(one(values, set("k", "2", Only::New, true)), Answer::text("1"));
        assert_eq!(one(values, set("k", "3", Only::Present, true)), Answer::text("1"));
        let pairs = vec![("j".into(), "9".into()), ("k".into(), "9".into())];
        assert_eq!(
            one(values, Step::Set { pairs, only: Only::New, give_old: false }),
            Answer::Nothing
        );
        assert_eq!(one(values, Step::Keys), Answer::List(vec![Answer::text("k")]));
        assert_eq!(one(values, Step::Take("k".into())), Answer::text("3"));
    }

    #[test]
    fn numbers_are_what_redis_takes_for_numbers() {
        let values = &mut Values::default();
        assert_eq!(one(values, Step::Add("n".into(), -3)), Answer::Number(-3));
        assert_eq!(one(values, Step::Add("n".into(), i64::MIN)), Answer::Error(OVERFLOW.into()));
        for wrong in ["", "01", "+1", " 1", "1.0", "9223372036854775808"] {
            one(values, set("n", wrong, Only::Always, false));
            assert_eq!(
                one(values, Step::Add("n".into(), 1)),
                Answer::Error(NO_INTEGER.into()),
                "{wrong:?}"
            );
        }
    }

    #[test]
    fn a_scan_finds_every_key_once() {
        let values = &mut Values::default();
        for number in 0..3 * SCAN_KEYS {
            values.insert(&number.to_string(), "");
        }
        let (mut next, mut found, mut parts) = (0, 0, 0);
        loop {
            let Answer::List(part) = one(values, Step::Scan(next)) else { panic!("no list") };
            let [Answer::Number(place), keys @ ..] = &part[..] else {
                panic!("no place to go on with")
            };
            (found, parts) = (found + keys.len(), parts + 1);
            next = u16::try_from(*place).expect("a slot");
            if next == 0 {
                break;
            }
        }
        assert_eq!((found, parts), (values.len(), 4));
    }

    #[test]
    fn a_value_has_as_many_bytes_as_were_appended() {
        let values = &mut Values::default();
        let mut bytes = 0;
        // Short ones, and long ones.
        for step in 0..3000 {
            let more = ["é", "x", "日", "\0"][step % 4].as_bytes();
            bytes += more.len();
            let appended = one(values, Step::Append("k".into(), text::from_bytes(more)));
            assert_eq!(appended, Answer::Number(bytes as i64));
        }
        assert_eq!(one(values, Step::Length("k".into())), Answer::Number(bytes as i64));
    }

    #[test]
    fn parts_are_counted_in_bytes_from_either_end() {
        let values = &mut Values::default();
        one(values, set("k", &text::from_bytes("Grüße".as_bytes()), Only::Always, false));
        assert_eq!(one(values, Step::Length("k".into())), Answer::Number(7));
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
            let answer = one(values, Step::Part("k".into(), first, last));
            assert_eq!(
                answer,
                Answer::Text(text::from_bytes(expected.as_bytes())),
                "{first} {last}"
            );
        }
    }
}
