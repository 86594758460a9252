//! Compares the log with a simple model, using random logs and random changes. Each failure message
//! includes its seed.

use bytes::Bytes;
use raft::{
    Index, Term,
    log::{Entry, Log},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};

/// A simple model of the log: a list of all entries, of which the first `dropped` are in a
/// snapshot.
#[derive(Debug)]
struct LogModel {
    all: Vec<Entry>,
    dropped: usize,
}

impl LogModel {
    fn last_index(&self) -> Index {
        self.all.len() as Index
    }

    /// Returns the term at `index`, or `None` if the index is before the snapshot's last entry or
    /// after the end of the log.
    fn known_term(&self, index: Index) -> Option<Term> {
        match index {
            _ if index < self.dropped as Index => None,
            0 => Some(0),
            _ => self.all.get(index as usize - 1).map(|entry| entry.term),
        }
    }

    fn entry(&self, index: Index) -> Option<&Entry> {
        if index <= self.dropped as Index { None } else { self.all.get(index as usize - 1) }
    }

    /// Asserts that `log` has the same entries and terms as this model.
    fn assert_matches_log(&self, log: &Log) {
        assert_eq!(log.last_included_index(), self.dropped as Index);
        assert_eq!(Some(log.last_included_term()), self.known_term(self.dropped as Index));
        assert_eq!(log.last_index(), self.last_index());
        assert_eq!(Some(log.last_term()), self.known_term(self.last_index()));
        for index in 0..self.last_index() + 3 {
            assert_eq!(log.term(index), self.known_term(index), "term of {index}");
            assert_eq!(log.entry(index), self.entry(index), "entry {index}");
        }
    }
}

fn entry(rng: &mut SmallRng, term: Term) -> Entry {
    let length = if rng.random_ratio(1, 8) { 0 } else { rng.random_range(0..20) };
    Entry { term, command: Bytes::from((0..length).map(|_| rng.random()).collect::<Vec<u8>>()) }
}

/// Returns a log of up to 30 entries, often after a snapshot. Terms vary in length, and some are
/// skipped.
fn random_log(rng: &mut SmallRng) -> (LogModel, Log) {
    let mut all = Vec::new();
    let mut term = rng.random_range(1..4);
    for _ in 0..rng.random_range(0..=30) {
        all.push(entry(rng, term));
        if rng.random_ratio(1, 3) {
            term += rng.random_range(1..4);
        }
    }
    let dropped = if rng.random() { 0 } else { rng.random_range(0..=all.len()) };
    let model = LogModel { all, dropped };
    let last_included_term = model.known_term(dropped as Index).unwrap();
    let log = Log::restore(dropped as Index, last_included_term, model.all[dropped..].to_vec());
    (model, log)
}

fn for_random_logs(check: impl Fn(&mut SmallRng, LogModel, Log)) {
    for seed in 0..500 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let (model, log) = random_log(&mut rng);
        println!("seed {seed}: {model:?}");
        check(&mut rng, model, log);
    }
}

/// Returns a log whose entries have these terms.
fn log_with_terms(terms: &[Term]) -> Log {
    let entry = |&term| Entry { term, command: Bytes::new() };
    Log::restore(0, 0, terms.iter().map(entry).collect())
}

// --- Reading ---

/// An empty log ends at index 0, whose term is 0.
#[test]
fn an_empty_log_ends_before_the_first_index() {
    let log = Log::default();
    assert_eq!(
        (log.last_index(), log.last_term(), log.term(0), log.term(1)),
        (0, 0, Some(0), None)
    );
    assert_eq!(log.slice(1, 10, 10), []);
}

/// Terms and entries are found by index; those in the snapshot are gone, except for the last one's
/// term.
#[test]
fn entries_are_found_by_index() {
    for_random_logs(|_, model, log| model.assert_matches_log(&log));
}

/// A slice has the entries from its first index on, without a gap, and no more than were asked for.
#[test]
fn a_slice_holds_consecutive_entries() {
    for_random_logs(|rng, model, log| {
        for from in model.dropped as Index + 1..model.last_index() + 3 {
            let (count_max, bytes_max) = (rng.random_range(0..10), rng.random_range(0..100));
            let slice = log.slice(from, count_max, bytes_max);
            let expected = (from..).map_while(|index| model.entry(index)).take(slice.len());
            assert!(slice.iter().eq(expected), "from {from}");
            assert!(slice.len() <= count_max);
            let bytes: usize = slice.iter().map(|entry| entry.command.len()).sum();
            assert!(
                slice.len() <= 1 || bytes <= bytes_max,
                "{bytes} bytes are more than {bytes_max}"
            );
        }
    });
}

/// A slice ends only at the end of the log, or where the next entry would exceed a limit. Empty
/// commands count towards the size too, and the first entry always fits.
#[test]
fn a_slice_ends_only_at_a_limit_or_at_the_end_of_the_log() {
    for_random_logs(|rng, model, log| {
        for from in model.dropped as Index + 1..=model.last_index() {
            let (count_max, bytes_max) = (rng.random_range(1..10), rng.random_range(0..100));
            let slice = log.slice(from, count_max, bytes_max);
            assert!(!slice.is_empty());
            if let Some(next) =
                model.entry(from + slice.len() as Index).filter(|_| slice.len() < count_max)
            {
                let with_next =
                    slice.iter().chain([next]).map(|entry| entry.command.len() + 1).sum::<usize>();
                assert!(
                    with_next > bytes_max,
                    "the slice omits an entry that would fit: {with_next} of {bytes_max} bytes"
                );
            }
            assert_eq!(log.slice(from, usize::MAX, usize::MAX).last(), model.all.last());
        }
    });
}

/// A slice that starts inside the snapshot must be empty, rather than contain the wrong entries.
#[test]
fn a_slice_from_within_the_snapshot_is_empty() {
    for_random_logs(|_, model, log| {
        for from in 0..=model.dropped as Index {
            assert_eq!(log.slice(from, usize::MAX, usize::MAX), []);
        }
    });
}

// --- The last index of a term (end of §5.3) ---

/// Compares `last_index_of_term_at_most` with a linear search that moves back while the term is
/// known and too high. That search can stop just before the snapshot's last entry. An index that is
/// even lower to begin with is returned unchanged.
#[test]
fn the_last_index_of_a_term_matches_a_linear_search() {
    for_random_logs(|_, model, log| {
        for index in 0..model.last_index() + 3 {
            for term in 0..=log.last_term() + 1 {
                let mut expected = index.min(model.last_index());
                while model.known_term(expected).is_some_and(|known| known > term) {
                    expected -= 1;
                }
                assert_eq!(
                    log.last_index_of_term_at_most(index, term),
                    expected,
                    "up to {index}, term {term}"
                );
            }
        }
    });
}

// --- Changing ---

/// Truncation removes the entry at the index and all later ones.
#[test]
fn truncation_removes_the_tail() {
    for_random_logs(|rng, mut model, mut log| {
        let index = rng.random_range(model.dropped as Index + 1..=model.last_index() + 1);
        log.truncate_from(index);
        model.all.truncate(index as usize - 1);
        model.assert_matches_log(&log);
    });
}

/// What is in a snapshot is committed, and never truncated.
#[test]
#[should_panic(expected = "inside a snapshot")]
fn truncation_within_the_snapshot_panics() {
    Log::restore(5, 2, Vec::new()).truncate_from(5);
}

/// Compaction at an entry of the log keeps what follows it.
#[test]
fn compaction_keeps_only_the_entries_after_the_snapshot() {
    for_random_logs(|rng, mut model, mut log| {
        if model.dropped < model.all.len() {
            model.dropped = rng.random_range(model.dropped + 1..=model.all.len());
            let index = model.dropped as Index;
            log.compact(index, model.known_term(index).unwrap());
            model.assert_matches_log(&log);
        }
    });
}

/// If the entry at the snapshot's index has a different term, the whole log is dropped (Figure 13,
/// step 7).
#[test]
fn compaction_at_a_conflicting_entry_drops_the_log() {
    for_random_logs(|rng, model, mut log| {
        let index = rng.random_range(model.dropped as Index + 1..model.last_index() + 5);
        let term = model.known_term(index).unwrap_or(log.last_term()) + 1;
        log.compact(index, term);
        assert_eq!(log, Log::restore(index, term, Vec::new()));
        assert_eq!((log.last_index(), log.last_term()), (index, term));
    });
}

/// A long random sequence: appends, truncations, compactions.
#[test]
fn a_log_matches_the_model_through_many_changes() {
    for seed in 0..50 {
        println!("seed {seed}");
        let mut rng = SmallRng::seed_from_u64(seed);
        let (mut model, mut log) = random_log(&mut rng);
        for _ in 0..100 {
            let first = model.dropped as Index + 1;
            match rng.random_range(0..10) {
                0 if model.dropped < model.all.len() => {
                    model.dropped = rng.random_range(model.dropped + 1..=model.all.len());
                    let index = model.dropped as Index;
                    log.compact(index, model.known_term(index).unwrap());
                }
                1 => {
                    let index = rng.random_range(first..=model.last_index() + 1);
                    log.truncate_from(index);
                    model.all.truncate(index as usize - 1);
                }
                _ => {
                    let term = log.last_term() + rng.random_range(0..2);
                    let entry = entry(&mut rng, term);
                    model.all.push(entry.clone());
                    assert_eq!(log.append(entry), model.last_index());
                }
            }
            model.assert_matches_log(&log);
        }
    }
}

/// A restored log is the same as the one that was built by appending.
#[test]
fn restoring_is_the_same_as_appending() {
    for_random_logs(|_, model, log| {
        let last_included_term = model.known_term(model.dropped as Index).unwrap();
        let mut built = Log::restore(model.dropped as Index, last_included_term, Vec::new());
        for entry in &model.all[model.dropped..] {
            built.append(entry.clone());
        }
        assert_eq!(built, log);
    });
}

/// Terms never decrease: a leader's entries cannot come after those of a later leader.
#[test]
#[should_panic(expected = "older term")]
fn an_entry_of_an_older_term_cannot_follow_a_newer_one() {
    log_with_terms(&[3]).append(Entry { term: 2, command: Bytes::new() });
}

/// Decreasing terms are also refused when a log is restored.
#[test]
#[should_panic(expected = "terms decrease")]
fn a_saved_log_with_decreasing_terms_is_not_accepted() {
    log_with_terms(&[3, 2]);
}

/// The first entry must not have a lower term than the snapshot.
#[test]
#[should_panic(expected = "terms decrease")]
#[cfg(debug_assertions)]
fn a_saved_entry_with_a_lower_term_than_the_snapshot_is_refused() {
    Log::restore(5, 9, vec![Entry { term: 3, command: Bytes::new() }]);
}
