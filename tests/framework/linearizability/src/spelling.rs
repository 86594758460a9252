//! Works out which Put and which Appends produced the value that a Get read.
//!
//! After any change here, run `cargo test -p linearizability inference`, which compares the
//! verdicts on many small histories with brute force.
//!
//! If all written values differ, there is almost always just one decomposition, and a read then
//! reveals the order of all the changes it saw. Decompositions are found by scanning the value. A
//! *cut* is a position up to which written values can be concatenated to produce it, and each cut
//! records whether there is one way to do so or several. Every Put and Append counts separately,
//! whether it returned or not. So if there is one way, then in every legal order that explains the
//! read, exactly these changes precede it, starting with the last Put.
//!
//! A value usually shares a prefix with the value read before it. The cuts in the shared prefix are
//! kept, so that their inferences are not repeated.
use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use super::cache::FastHasher;
use super::history::Operation;
use super::inference::{Contradiction, End, Inferred, Place, START};
use super::kv::{Input, KvModel, Op};
use super::part::Part;

/// Infers which Put and which Appends produced each Get's value. Examines the Gets in return order,
/// and stops at the first answer that is ambiguous or impossible.
pub(super) fn infer_order_from_reads(part: &Part<'_, KvModel>) -> Inferred {
    let mut inferred = Inferred::new(part.operations.len());
    let mut reader = ValueSplitter::new(part);
    let adds_nothing = |operation: &&Operation<Input, String>| {
        operation.input.op == Op::Append && operation.input.value.is_empty()
    };
    let nothing_is_clear = part.operations.iter().any(adds_nothing);
    for &number in &part.by_return {
        let operation = part.operations[number as usize];
        if operation.input.op != Op::Get {
            continue;
        }
        let since = part.ret[number as usize];
        if nothing_is_clear {
            inferred.ends(End::Unclear(number));
            break;
        }
        match reader.infer_writes_of_value(&operation.output, &mut inferred, since) {
            Ok(Some(last)) => inferred.saw(number, last, since),
            Ok(None) => {
                inferred.ends(End::Unclear(number));
                break;
            }
            Err(Contradiction) => {
                inferred.ends(End::Impossible(number));
                break;
            }
        }
    }
    inferred
}

/// The values written by operations of one kind.
#[derive(Default)]
struct WrittenValues<'a> {
    writers: HashMap<&'a [u8], ValueWriter, BuildHasherDefault<FastHasher>>,
    /// The distinct lengths of the values, in ascending order.
    lengths: Vec<usize>,
}

/// The operation that wrote a value, or `Several` if more than one operation wrote it.
#[derive(Clone, Copy)]
enum ValueWriter {
    One(u32),
    Several,
}

impl<'a> WrittenValues<'a> {
    fn new(words: impl Iterator<Item = (&'a str, u32)>) -> Self {
        let mut all = Self::default();
        for (word, number) in words {
            let writer = all.writers.entry(word.as_bytes());
            writer
                .and_modify(|writer| *writer = ValueWriter::Several)
                .or_insert(ValueWriter::One(number));
        }
        all.lengths = all.writers.keys().map(|word| word.len()).collect();
        all.lengths.sort_unstable();
        all.lengths.dedup();
        all
    }

    /// Returns the length and the writer of each written value that is a prefix of `text` and
    /// longer than `known` bytes.
    fn values_at_start_of(
        &self,
        text: &[u8],
        known: usize,
    ) -> impl Iterator<Item = (usize, ValueWriter)> {
        let first = self.lengths.partition_point(|&length| length <= known);
        let lengths = self.lengths[first..].iter().take_while(|&&length| length <= text.len());
        lengths.filter_map(|&length| Some((length, *self.writers.get(&text[..length])?)))
    }
}

/// A position in a Get's value such that the text before it is a concatenation of written values.
#[derive(Clone, Copy)]
struct ValueBoundary {
    /// The length of the text before the cut.
    at: usize,
    /// Whether more than one sequence of writes produces the text before this position.
    is_unclear: bool,
    /// The operation whose value ends here, preceded by the position at which that value starts
    /// (`None` for a Put). The whole field is `None` if nothing was written before this position.
    by: Option<(Option<usize>, u32)>,
    /// The inferred position in the order of the write whose value ends here.
    place: Option<Place>,
}

/// Splits the values of successive Gets into the written values that they consist of.
struct ValueSplitter<'a> {
    puts: WrittenValues<'a>,
    appends: WrittenValues<'a>,
    /// The most recently read value. `cuts` holds the positions in it at which a written value
    /// ends, in ascending order.
    text: &'a [u8],
    cuts: Vec<ValueBoundary>,
}

impl<'a> ValueSplitter<'a> {
    fn new(part: &Part<'a, KvModel>) -> Self {
        let words = |op: Op| {
            let operations =
                (0..).zip(&part.operations).filter(move |(_, operation)| operation.input.op == op);
            WrittenValues::new(
                operations.map(|(number, operation)| (operation.input.value.as_str(), number)),
            )
        };
        let puts = words(Op::Put);
        // An empty value may be the initial value or the value of a Put, so it is ambiguous if such
        // a Put exists.
        let start = ValueBoundary {
            at: 0,
            is_unclear: puts.lengths.first() == Some(&0),
            by: None,
            place: Some(START),
        };
        Self { puts, appends: words(Op::Append), text: &[], cuts: vec![start] }
    }

    /// Splits `text` into written values, records the order that this implies, and returns the
    /// position of the last write. Returns `None` if `text` can be split in several ways, and an
    /// error if it cannot be split or contradicts an earlier answer.
    fn infer_writes_of_value(
        &mut self,
        text: &'a str,
        inferred: &mut Inferred,
        since: u32,
    ) -> Result<Option<Place>, Contradiction> {
        self.find_boundaries(text.as_bytes());
        let last = self.cuts.len() - 1;
        if self.cuts[last].at < text.len() {
            return Err(Contradiction);
        }
        if self.cuts[last].is_unclear {
            return Ok(None);
        }
        self.record_write_order(last, inferred, since).map(Some)
    }

    /// Finds every position in `text` up to which it is a concatenation of written values, and
    /// stores these positions in `cuts`.
    fn find_boundaries(&mut self, text: &'a [u8]) {
        let shared = common_prefix_length(self.text, text);
        self.text = text;
        self.cuts.truncate(self.cuts.partition_point(|cut| cut.at <= shared));
        for (length, writer) in self.puts.values_at_start_of(text, shared) {
            add_boundary(&mut self.cuts, length, None, false, writer);
        }
        let longest = self.appends.lengths.last().copied().unwrap_or(0);
        let mut next = self.cuts.partition_point(|cut| cut.at + longest <= shared);
        // The loop only adds positions after the current one, so all ways to reach a position are
        // known before the loop visits it.
        while let Some(&ValueBoundary { at, is_unclear, .. }) = self.cuts.get(next) {
            for (length, writer) in
                self.appends.values_at_start_of(&text[at..], shared.saturating_sub(at))
            {
                add_boundary(&mut self.cuts, at + length, Some(at), is_unclear, writer);
            }
            next += 1;
        }
    }

    /// Records the order of the writes that produced the text before `self.cuts[cut]`, unless it is
    /// already recorded. Returns the position of the last of these writes.
    fn record_write_order(
        &mut self,
        cut: usize,
        inferred: &mut Inferred,
        since: u32,
    ) -> Result<Place, Contradiction> {
        let mut unplaced = Vec::new();
        let mut at = cut;
        let mut place = loop {
            let ValueBoundary { by, place, .. } = self.cuts[at];
            if place.is_some() {
                break place;
            }
            let Some((before, _)) = by else { unreachable!("the first boundary has a position") };
            unplaced.push(at);
            let Some(before) = before else { break None };
            at = self.cuts.partition_point(|cut| cut.at < before);
        };
        for at in unplaced.into_iter().rev() {
            let Some((_, change)) = self.cuts[at].by else {
                unreachable!("every boundary without a position has a writer")
            };
            place = Some(match place {
                None => inferred.begins(change, since)?,
                Some(before) => inferred.follows(before, change, since)?,
            });
            self.cuts[at].place = place;
        }
        Ok(place.unwrap_or(START))
    }
}

/// Records that the text up to position `at` can end with the value of `writer`. If another way to
/// reach that position is already known, marks the position as ambiguous.
fn add_boundary(
    cuts: &mut Vec<ValueBoundary>,
    at: usize,
    before: Option<usize>,
    is_unclear: bool,
    writer: ValueWriter,
) {
    let place = cuts.partition_point(|cut| cut.at < at);
    if let Some(known) = cuts.get_mut(place).filter(|cut| cut.at == at) {
        known.is_unclear = true;
        return;
    }
    let (is_unclear, by) = match writer {
        ValueWriter::One(number) => (is_unclear, number),
        // The operation number 0 is a placeholder, because the writer of an ambiguous text is never
        // used.
        ValueWriter::Several => (true, 0),
    };
    cuts.insert(place, ValueBoundary { at, is_unclear, by: Some((before, by)), place: None });
}

/// Returns the length of the common prefix of `a` and `b`.
fn common_prefix_length(a: &[u8], b: &[u8]) -> usize {
    const CHUNK_BYTES: usize = 64;
    let chunks = a
        .chunks_exact(CHUNK_BYTES)
        .zip(b.chunks_exact(CHUNK_BYTES))
        .take_while(|(a, b)| a == b)
        .count();
    let (a, b) = (&a[chunks * CHUNK_BYTES..], &b[chunks * CHUNK_BYTES..]);
    chunks * CHUNK_BYTES + a.iter().zip(b).take_while(|(a, b)| a == b).count()
}
