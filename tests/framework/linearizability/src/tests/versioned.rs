//! The model for versioned puts.
use rand::{RngExt, SeedableRng, rngs::SmallRng};

use crate::versioned::{Input, Output, State, VersionedModel};
use crate::{Budget, Model, Operation, Verdict, check};

type VersionedOperation = Operation<Input, Output>;

fn put(value: &str, version: u64, output: Output, (call, ret): (u64, u64)) -> VersionedOperation {
    let input = Input::Put { key: "k".into(), value: value.into(), version };
    Operation { client: 0, input, output, call, ret }
}

fn get(output: Output, (call, ret): (u64, u64)) -> VersionedOperation {
    Operation { client: 0, input: Input::Get { key: "k".into() }, output, call, ret }
}

/// Builds the output of a Get that found this value and version.
fn found_output(value: &str, version: u64) -> Output {
    Output::Found(value.into(), version)
}

fn is_legal(history: &[VersionedOperation]) -> bool {
    let verdict = check(&VersionedModel, history, &Budget::default()).verdict;
    assert_ne!(verdict, Verdict::Unknown);
    verdict == Verdict::Ok
}

#[test]
fn each_request_has_exactly_the_specified_answers() {
    use Output::{Maybe, NoKey, Written, WrongVersion};
    let answers = [
        found_output("a", 1),
        found_output("a", 2),
        found_output("b", 1),
        found_output("", 0),
        Written,
        NoKey,
        WrongVersion,
        Maybe,
    ];
    let legal = |before: &[VersionedOperation],
                 request: &dyn Fn(Output) -> VersionedOperation|
     -> Vec<Output> {
        let fits = |&answer: &&Output| is_legal(&[before, &[request(answer.clone())]].concat());
        answers.iter().filter(fits).cloned().collect()
    };
    let created = [put("a", 0, Written, (1, 2))];
    let put_at = |version| move |answer| put("b", version, answer, (3, 4));
    let read = |answer| get(answer, (3, 4));
    assert_eq!(legal(&[], &read), [NoKey]);
    assert_eq!(legal(&[], &put_at(0)), [Written, Maybe]);
    assert_eq!(legal(&[], &put_at(1)), [NoKey, Maybe]);
    assert_eq!(legal(&created, &read), [found_output("a", 1)]);
    assert_eq!(legal(&created, &put_at(1)), [Written, Maybe]);
    assert_eq!(legal(&created, &put_at(0)), [WrongVersion, Maybe]);
    assert_eq!(legal(&created, &put_at(2)), [WrongVersion, Maybe]);
}

#[test]
fn only_one_put_succeeds_per_version() {
    let race = |second| [put("a", 0, Output::Written, (1, 4)), put("b", 0, second, (2, 3))];
    assert!(!is_legal(&race(Output::Written)));
    assert!(is_legal(&race(Output::WrongVersion)));
}

#[test]
fn either_of_two_uncertain_puts_may_have_won() {
    let race = |read| {
        [put("a", 0, Output::Maybe, (1, 4)), put("b", 0, Output::Maybe, (2, 3)), get(read, (5, 6))]
    };
    assert!(is_legal(&race(found_output("a", 1))));
    assert!(is_legal(&race(found_output("b", 1))));
    assert!(!is_legal(&race(found_output("b", 2))));
}

#[test]
fn an_uncertain_put_has_taken_effect_if_no_other_put_competes() {
    let then = |read| [put("a", 0, Output::Maybe, (1, 2)), get(read, (3, 4))];
    assert!(is_legal(&then(found_output("a", 1))));
    assert!(!is_legal(&then(Output::NoKey)));
}

/// A Put that was reported as refused must not be visible to a read. A clerk produces such a
/// history if it returns `ErrVersion` for a retry after the reply to its first attempt was lost.
#[test]
fn a_refused_put_is_never_read() {
    assert!(!is_legal(&[
        put("a", 0, Output::WrongVersion, (1, 2)),
        get(found_output("a", 1), (3, 4))
    ]));
}

/// In each of 500 rounds, twenty overlapping puts race for one version and the last one wins.
#[test]
fn many_refused_puts_keep_the_search_small() {
    let round = |version: u64| {
        (0..20).map(move |client| {
            let output = if client == 19 { Output::Written } else { Output::WrongVersion };
            let call = version * 100 + client;
            put("v", version, output, (call, call + 50))
        })
    };
    let history: Vec<VersionedOperation> = (0..500).flat_map(round).collect();
    let budget = Budget { states: 2 * history.len() as u64, ..Budget::default() };
    assert_eq!(check(&VersionedModel, &history, &budget).verdict, Verdict::Ok);
}

/// Thirty overlapping puts for one version all return `ErrMaybe`, and a later read shows which of
/// them took effect.
#[test]
fn many_uncertain_puts_keep_the_search_small() {
    let verdict = |winner: &str| {
        let race = (0..30).map(|i| put(&i.to_string(), 0, Output::Maybe, (i, 50 + i)));
        let history: Vec<VersionedOperation> =
            race.chain([get(found_output(winner, 1), (100, 101))]).collect();
        check(&VersionedModel, &history, &Budget { states: 2_000, ..Budget::default() }).verdict
    };
    assert_eq!([verdict("29"), verdict("nobody")], [Verdict::Ok, Verdict::Illegal]);
}

/// The pruning must not change any verdict. This compares it with trying every order.
#[test]
fn the_checker_agrees_with_brute_force_on_random_histories() {
    /// Returns whether the operations in `rest` have a legal order that starts in `state`, by
    /// trying every order.
    fn has_legal_order(state: &State, rest: &[VersionedOperation]) -> bool {
        let works_first = |(i, first): (usize, &VersionedOperation)| {
            let others = [&rest[..i], &rest[i + 1..]].concat();
            others.iter().all(|other| other.ret >= first.call)
                && VersionedModel
                    .step(state, &first.input, &first.output)
                    .is_some_and(|next| has_legal_order(&next, &others))
        };
        rest.is_empty() || rest.iter().enumerate().any(works_first)
    }
    let mut rng = SmallRng::seed_from_u64(5840);
    let mut random_call = || {
        let (value, version) = (["a", "b"][rng.random_range(0..2)], rng.random_range(0..3));
        let call = rng.random_range(0..10);
        let time = (call, call + rng.random_range(0..8));
        match rng.random_range(0..6) {
            0 => get(found_output(value, version + 1), time),
            1 => put(value, version, Output::Written, time),
            2 => put(value, version, Output::WrongVersion, time),
            _ => put(value, version, Output::Maybe, time),
        }
    };
    let mut legal = 0;
    for _ in 0..1_000 {
        let history: Vec<VersionedOperation> = (0..6).map(|_| random_call()).collect();
        assert_eq!(is_legal(&history), has_legal_order(&State::default(), &history), "{history:?}");
        legal += usize::from(is_legal(&history));
    }
    assert!((100..900).contains(&legal), "both verdicts must be common, but {legal} are legal");
}
