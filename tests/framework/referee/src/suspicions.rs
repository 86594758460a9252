//! Heuristics that notice suspicious behaviour, such as unusual timing, unexplained refusals and
//! servers that send nothing. A suspicion never fails a test, but the report of a failed test
//! mentions the suspicion that is its most likely cause.

use std::{cmp::Reverse, time::Duration};

use crate::Rule;

/// A suspicion counts only if it was last observed at most this long before the failure.
const SUSPICION_AGE_MAX: Duration = Duration::from_secs(5);

/// The rules that a suspicion can concern, starting with the one that best explains a failure. Each
/// comes with the number of times that the behaviour must be observed before it is reported.
const RANKED_RULES_WITH_MIN_OCCURRENCES: [(Rule, usize); 12] = [
    (Rule::EntryBefore, 1),
    (Rule::DiscardLog, 1),
    (Rule::FreeVote, 2),
    (Rule::AdoptTerm, 1),
    (Rule::AnswerTerm, 1),
    (Rule::StepDown, 1),
    (Rule::AskAll, 1),
    (Rule::BackUp, 2),
    (Rule::Apply, 1),
    (Rule::Timeout, 1),
    (Rule::PutOff, 1),
    (Rule::Random, 1),
];

/// All suspicions of a run.
#[derive(Default)]
pub(crate) struct Suspicions(Vec<Suspicion>);

/// One kind of suspicious behaviour that a server has shown at least once.
pub(crate) struct Suspicion {
    pub(crate) rule: Rule,
    pub(crate) server: usize,
    times: usize,
    pub(crate) first: Duration,
    last: Duration,
    /// The description of the first occurrence.
    pub(crate) why: String,
}

impl Suspicions {
    /// Records suspicious behaviour of a server.
    pub(crate) fn record(
        &mut self,
        server: usize,
        at: Duration,
        rule: Rule,
        why: impl FnOnce() -> String,
    ) {
        match self.0.iter_mut().find(|known| (known.rule, known.server) == (rule, server)) {
            Some(known) => (known.times, known.last) = (known.times + 1, at),
            None => {
                self.0.push(Suspicion { rule, server, times: 1, first: at, last: at, why: why() });
            }
        }
    }

    /// Returns the suspicion that best explains a failure at time `at`.
    pub(crate) fn most_likely_cause(&self, at: Duration) -> Option<&Suspicion> {
        let rank = |known: &&Suspicion| {
            let place = RANKED_RULES_WITH_MIN_OCCURRENCES
                .iter()
                .position(|(rule, _)| *rule == known.rule)?;
            (known.times >= RANKED_RULES_WITH_MIN_OCCURRENCES[place].1
                && known.last + SUSPICION_AGE_MAX >= at)
                .then_some(place)
        };
        let all = self.0.iter().filter_map(|known| Some((rank(&known)?, known)));
        all.min_by_key(|(rank, known)| (*rank, Reverse(known.times))).map(|(_, known)| known)
    }
}
