//! Finds the first result of a versioned Get or Put that contradicts earlier ones.

use std::collections::BTreeMap;

use trace::{Operation, Outcome};

use crate::{Moment, calls::Call};

impl<'a> Call<'a> {
    /// Returns the result of a call that has returned.
    pub(super) fn outcome(&self) -> Option<Outcome<'a>> {
        self.answer.as_ref()?.outcome
    }

    /// Returns whether this is a Get that has found the value of `put`.
    pub(super) fn has_read_value_of(&self, put: &Call<'_>) -> bool {
        let Some(Outcome::Found(end, _)) = self.outcome() else { return false };
        self.key == put.key
            && if self.is_whole { put.value == end } else { put.value.ends_with(end) }
    }

    /// Returns the version that a Put gives its key if it takes effect.
    pub(super) fn next_version(&self) -> Option<u64> {
        self.version.filter(|_| self.is_write()).map(|version| version.saturating_add(1))
    }

    /// Returns the version that the key had when the call was executed, if the result shows it.
    pub(super) fn observed_version(&self) -> Option<u64> {
        match self.outcome()? {
            Outcome::Found(_, version) => Some(version),
            Outcome::Done => self.version,
            Outcome::NoKey => Some(0),
            _ => None,
        }
    }

    /// Returns the version that the key had at least when the call returned.
    pub(super) fn resulting_version(&self) -> u64 {
        let is_written = self.is_write() && self.outcome() == Some(Outcome::Done);
        self.observed_version().unwrap_or(0).saturating_add(is_written.into())
    }

    /// Returns whether the result promises that the call has had no effect.
    pub(super) fn is_rejected(&self) -> bool {
        matches!(self.outcome(), Some(Outcome::NoKey | Outcome::WrongVersion))
    }

    /// Describes the result, such as `ErrMaybe`.
    pub(crate) fn describe_outcome(&self) -> String {
        let Some(outcome) = self.outcome() else { return "nothing yet".to_owned() };
        match outcome {
            Outcome::Found(end, version) if self.is_whole => {
                format!("'{end}' with version {version}")
            }
            Outcome::Found(end, version) => format!("'…{end}' with version {version}"),
            Outcome::Done => "OK".to_owned(),
            Outcome::NoKey => "ErrNoKey".to_owned(),
            Outcome::WrongVersion => "ErrVersion".to_owned(),
            Outcome::Maybe => "ErrMaybe".to_owned(),
            Outcome::Number(num) if self.operation == Some(Operation::Query) => {
                format!("configuration {num}")
            }
            Outcome::Number(value) => value.to_string(),
            Outcome::Failed => "an error".to_owned(),
        }
    }

    /// Describes the call and its result in one line.
    pub(super) fn describe(&self) -> String {
        format!("{}'s {} returns {}", self.client, self.format_operation(), self.describe_outcome())
    }
}

/// Why the result of a call cannot be right.
#[derive(Clone, Copy)]
pub(super) enum Contradiction<'a> {
    /// It shows the effect of this Put, which returned an error.
    RejectedPutApplied(&'a Call<'a>),
    /// It has the value of this Put, but not the version.
    WrongVersion(&'a Call<'a>),
    /// It ignores the effect of this Put.
    LostPut(&'a Call<'a>),
    /// It shows a value or a version that no Put has created.
    NeverWritten,
}

/// The calls on one key.
#[derive(Default)]
struct KeyHistory<'a> {
    /// The Puts, by the version that they create.
    puts: BTreeMap<u64, Vec<&'a Call<'a>>>,
    /// The Puts that are known to have taken effect, by rising version, each with the moment since
    /// which that is known.
    known: Vec<(Moment, &'a Call<'a>)>,
}

impl<'a> KeyHistory<'a> {
    /// Checks a call that has observed `version` and returns at `end`, and records what it shows.
    fn check(
        &mut self,
        call: &'a Call<'a>,
        version: u64,
        end: Moment,
    ) -> Option<Contradiction<'a>> {
        let puts = |version| {
            self.puts.get(&version).into_iter().flatten().copied().filter(|put| put.at < end)
        };
        let has_value = matches!(call.outcome(), Some(Outcome::Found(..)));
        let writers: Vec<_> =
            puts(version).filter(|put| !has_value || call.has_read_value_of(put)).collect();
        let known = self.known.iter().rfind(|(since, _)| *since < call.at).map(|(_, put)| *put);
        if has_value && writers.is_empty() {
            let all = self.puts.values().flatten().copied().filter(|put| put.at < end);
            return Some(
                match all.filter(|put| call.has_read_value_of(put)).max_by_key(|put| put.at) {
                    Some(put) => Contradiction::WrongVersion(put),
                    None => Contradiction::NeverWritten,
                },
            );
        }
        if let Some(put) = known.filter(|put| put.next_version() > Some(version)) {
            return Some(Contradiction::LostPut(put));
        }
        let writer = writers.iter().copied().find(|put| !put.is_rejected());
        if version > 0 && writer.is_none() {
            let retried = writers.iter().copied().max_by_key(|put| put.attempts.len());
            return Some(
                retried.map_or(Contradiction::NeverWritten, Contradiction::RejectedPutApplied),
            );
        }
        let shown = if call.outcome()? == Outcome::Done { call } else { writer? };
        let rival = puts(call.resulting_version()).find(|put| {
            put.outcome() == Some(Outcome::Done)
                && put.has_returned_before(end.event)
                && !call.has_read_value_of(put)
        });
        if self.known.last().is_none_or(|(_, put)| put.next_version() < shown.next_version()) {
            self.known.push((end, shown));
        }
        rival.map(Contradiction::LostPut)
    }
}

/// Returns the first call whose result contradicts the other calls on its key.
pub(super) fn first_contradiction<'a>(
    calls: &'a [Call<'a>],
) -> Option<(&'a Call<'a>, Contradiction<'a>)> {
    let mut keys = BTreeMap::<&str, KeyHistory<'_>>::new();
    for (put, version) in calls.iter().filter_map(|call| Some((call, call.next_version()?))) {
        keys.entry(put.key).or_default().puts.entry(version).or_default().push(put);
    }
    let mut by_return: Vec<&Call<'_>> = calls.iter().collect();
    by_return.sort_by_key(|call| call.returned_at());
    by_return.into_iter().find_map(|call| {
        let (version, end) = (call.observed_version()?, call.returned_at()?);
        Some((call, keys.entry(call.key).or_default().check(call, version, end)?))
    })
}
