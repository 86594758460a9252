//! Parses versioned Gets and Puts, and finds the first result that contradicts earlier ones.

use std::collections::BTreeMap;

use crate::{Moment, calls::Call};

/// Splits `get('k')` or `put('k', 'v', '3')` into the operation, the key, the value and the
/// version. A Get has no value, and version 0.
pub(crate) fn parse_operation(text: &str) -> Option<(&'static str, &str, &str, u64)> {
    match text.strip_suffix("')")?.split_once("('")? {
        ("get", key) => Some(("Get", key, "", 0)),
        ("put", arguments) => {
            let (key, rest) = arguments.split_once("', '")?;
            let (value, version) = rest.rsplit_once("', '")?;
            Some(("Put", key, value, version.parse().ok()?))
        }
        _ => None,
    }
}

/// The result of a Get or a Put.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// A Get has found this version.
    Found(u64),
    Written,
    NoKey,
    WrongVersion,
    Maybe,
}

impl Call<'_> {
    /// Returns the result of a Get or a Put that has returned.
    pub(super) fn outcome(&self) -> Option<Outcome> {
        self.version?;
        Some(match &*self.answer.as_ref()?.output {
            "('OK')" => Outcome::Written,
            "('ErrNoKey')" => Outcome::NoKey,
            "('ErrVersion')" => Outcome::WrongVersion,
            "('ErrMaybe')" => Outcome::Maybe,
            _ => Outcome::Found(self.found()?.1),
        })
    }

    /// Returns the end of the value that a Get has found, with its opening quote if the trace has
    /// the whole value, and the version.
    fn found(&self) -> Option<(&str, u64)> {
        let output = self.answer.as_ref()?.output.strip_suffix("', 'OK')")?;
        let (value, version) = output.rsplit_once("', '")?;
        Some((value, version.parse().ok()?))
    }

    /// Returns whether this is a Get that has found the value of `put`.
    pub(super) fn has_read_value_of(&self, put: &Call<'_>) -> bool {
        self.key == put.key
            && self.found().is_some_and(|(end, _)| format!("('{}", put.value).ends_with(end))
    }

    /// Returns the version that a Put gives its key if it takes effect.
    pub(super) fn next_version(&self) -> Option<u64> {
        self.version.filter(|_| self.is_write()).map(|version| version.saturating_add(1))
    }

    /// Returns the version that the key had when the call was executed, if the result shows it.
    pub(super) fn observed_version(&self) -> Option<u64> {
        match self.outcome()? {
            Outcome::Found(version) => Some(version),
            Outcome::Written => self.version,
            Outcome::NoKey => Some(0),
            Outcome::WrongVersion | Outcome::Maybe => None,
        }
    }

    /// Returns the version that the key had at least when the call returned.
    pub(super) fn resulting_version(&self) -> u64 {
        let is_written = self.outcome() == Some(Outcome::Written);
        self.observed_version().unwrap_or(0).saturating_add(is_written.into())
    }

    /// Returns whether the result promises that the call has had no effect.
    pub(super) fn is_rejected(&self) -> bool {
        matches!(self.outcome(), Some(Outcome::NoKey | Outcome::WrongVersion))
    }

    /// Describes the result, such as `ErrMaybe`.
    pub(crate) fn describe_outcome(&self) -> String {
        match (self.found(), &self.answer) {
            (Some((end, version)), _) => {
                let value = end.strip_prefix("('").map_or(format!("…{end}"), str::to_owned);
                format!("'{value}' with version {version}")
            }
            (None, Some(answer)) => answer.output.trim_matches(['(', '\'', ')']).to_owned(),
            (None, None) => "nothing yet".to_owned(),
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
        let has_value = matches!(call.outcome(), Some(Outcome::Found(_)));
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
        let shown = if call.outcome()? == Outcome::Written { call } else { writer? };
        let rival = puts(call.resulting_version()).find(|put| {
            put.outcome() == Some(Outcome::Written)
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
