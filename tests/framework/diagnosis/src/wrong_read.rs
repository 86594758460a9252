//! Finds the write that a read has lost or repeated, from the clients' calls alone.
//!
//! A value is the text of one Put followed by appended texts. The value is split into those texts,
//! and each text's count is compared with the calls that must be in it and that may be in it.

use std::collections::{BTreeMap, BTreeSet};

use crate::calls::Call;

/// How many of the latest Puts are tried as the beginning of the value.
const CANDIDATE_PUTS_MAX: usize = 50;

/// What is wrong with the value that a Get returned.
pub(super) enum ReadFault<'a> {
    /// The value lacks a write that had returned before the Get began.
    Lost {
        write: &'a Call<'a>,
        /// The Put that the value begins with, if any.
        base: Option<&'a Call<'a>>,
    },
    /// The value has a write more often than clients made it.
    Doubled(&'a Call<'a>),
    /// The value has text that was written only to another key, by this call.
    Foreign(&'a Call<'a>),
}

/// Returns what is wrong with the result of `read`, if the calls prove it.
pub(super) fn find_read_fault<'a>(calls: &'a [Call<'a>], read: &Call<'_>) -> Option<ReadFault<'a>> {
    let answer = read.answer.as_ref()?;
    let earlier = || calls.iter().filter(|call| call.is_write() && call.at.event < answer.at.event);
    let writes: Vec<&Call<'_>> = earlier().filter(|call| call.key == read.key).collect();
    if !read.is_whole || writes.iter().any(|write| !write.is_whole) {
        return None;
    }
    let value = &*answer.output;
    let appends = writes.iter().filter(|write| write.op == "Append" && !write.value.is_empty());
    let texts: BTreeSet<&str> = appends.map(|write| &*write.value).collect();
    let splits = piece_lengths_by_offset(value, &texts);
    let puts = writes.iter().rev().filter(|put| put.op == "Put" && value.starts_with(&*put.value));
    let bases = puts.take(CANDIDATE_PUTS_MAX).map(|put| Some(*put)).chain([None]);
    // The value may begin with the text of several Puts, so choose the Put that explains the value
    // with the fewest faults.
    let explanations = bases.filter_map(|base| {
        let mut at = base.map_or(0, |put| put.value.len());
        let mut pieces = Vec::new();
        while at < value.len() {
            let end = at + splits[at]?;
            pieces.push(&value[at..end]);
            at = end;
        }
        Some(find_faults_in_pieces(&writes, read, base, &pieces))
    });
    match explanations.min_by_key(Vec::len) {
        Some(faults) => faults.into_iter().next(),
        None => {
            let is_own = |text: &str| writes.iter().any(|write| write.value.contains(text));
            let mut foreign = earlier().filter(|write| write.value.len() >= 5);
            foreign
                .rfind(|write| value.contains(&*write.value) && !is_own(&write.value))
                .map(ReadFault::Foreign)
        }
    }
}

/// Works out how to split `value` into the appended `texts`. For each byte offset, returns the
/// length of the text that starts there, or `None` if the rest of `value` cannot be split into
/// `texts`.
fn piece_lengths_by_offset(value: &str, texts: &BTreeSet<&str>) -> Vec<Option<usize>> {
    let lengths: BTreeSet<usize> = texts.iter().map(|text| text.len()).collect();
    let mut splits = vec![None; value.len()];
    for at in (0..value.len()).rev() {
        splits[at] = lengths.iter().rev().copied().find(|length| {
            splits.get(at + length).is_none_or(Option::is_some)
                && value.get(at..at + length).is_some_and(|piece| texts.contains(piece))
        });
    }
    splits
}

/// Returns the faults of a value that consists of `base` and `pieces`, the earliest first.
fn find_faults_in_pieces<'a>(
    writes: &[&'a Call<'a>],
    read: &Call<'_>,
    base: Option<&'a Call<'a>>,
    pieces: &[&str],
) -> Vec<ReadFault<'a>> {
    let is_due = |write: &Call<'_>| {
        write.has_returned_before(read.at.event)
            && base.is_none_or(|base| base.has_returned_before(write.at.event))
    };
    let mut faults = Vec::new();
    let last_put = writes.iter().rfind(|write| write.op == "Put" && is_due(write));
    faults.extend(last_put.map(|write| (0, ReadFault::Lost { write, base })));
    let possible = writes.iter().copied().filter(|write| {
        write.op == "Append"
            && !write.value.is_empty()
            && base.is_none_or(|base| !write.has_returned_before(base.at.event))
    });
    let possible: Vec<&Call<'_>> = possible.collect();
    let mut by_text: BTreeMap<&str, (usize, Vec<usize>)> = BTreeMap::new();
    pieces.iter().for_each(|piece| by_text.entry(piece).or_default().0 += 1);
    for (position, write) in possible.iter().enumerate() {
        by_text.entry(&write.value).or_default().1.push(position);
    }
    // If several writes have the same text, blame the one nearest to the point where the value
    // first differs from the order of the calls.
    let same =
        possible.iter().zip(pieces).take_while(|(write, piece)| write.value == **piece).count();
    for (text, (count, positions)) in by_text {
        let due: Vec<usize> =
            positions.iter().copied().filter(|at| is_due(possible[*at])).collect();
        if count < due.len() {
            let at = due.iter().copied().find(|at| *at >= same).unwrap_or(due[due.len() - 1]);
            let lost = || (at + 1, ReadFault::Lost { write: possible[at], base });
            faults.extend((count..due.len()).map(|_| lost()));
        } else if count > positions.len() {
            let at =
                positions.iter().copied().rfind(|at| *at < same).or(positions.first().copied());
            // If no append of this text can have come after the Put, an append from before the Put
            // has been applied again.
            let older = || {
                writes.iter().copied().rfind(|write| write.op == "Append" && write.value == text)
            };
            let write = at.map(|at| possible[at]).or_else(older);
            faults.extend(
                write.map(|write| (at.map_or(usize::MAX, |at| at + 1), ReadFault::Doubled(write))),
            );
        }
    }
    faults.sort_by_key(|(position, _)| *position);
    faults.into_iter().map(|(_, fault)| fault).collect()
}
