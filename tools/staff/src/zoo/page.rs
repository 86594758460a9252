//! Formats the results: a progress line per mutant, a summary, and the documentation page.

use std::fmt::Write;

use protocol::TestKind;

use super::{
    patch::{MUTANT_FOLDERS, MutantCategory, MutantDefinition},
    results::{Detection, MutantOutcome, Verdict, Verdicts},
};

/// The text above the tables.
const PREFACE: &str = include_str!("page.md");

type MutantWithOutcome<'a> = (&'a MutantDefinition, MutantOutcome);

/// Formats the result of one mutant, which is printed as soon as it is known.
pub(super) fn format_outcome_line(patch: &MutantDefinition, outcome: &MutantOutcome) -> String {
    let MutantOutcome { mutant, verdicts, seconds, build_seconds, .. } = outcome;
    let Verdicts { all, plain, official } = verdicts;
    let mut result = match all {
        Verdict::Detected(detection @ Detection { message, .. }) => {
            format!("{}, seed {}: {message}", describe_test(detection), detection.seed)
        }
        Verdict::Undetected { seeds } => format!("passed all tests with {seeds} seeds"),
    };
    if let Verdict::Detected(first) = all {
        let was_run = |verdict: &Verdict| !matches!(verdict, Verdict::Undetected { seeds: 0 });
        if !runs_by_default(first) && was_run(plain) {
            write!(result, "; without --extra: {}", describe_verdict(plain))
                .expect(STRING_WRITE_CANNOT_FAIL);
        }
        if first.kind != TestKind::Official && was_run(official) {
            write!(result, "; official tests only: {}", describe_verdict(official))
                .expect(STRING_WRITE_CANNOT_FAIL);
        }
    }
    if !outcome.is_current(patch) {
        result += " (for an earlier version of the mutant)";
    }
    format!("{mutant}: {result} [built in {build_seconds:.0} s, {seconds:.0} s in total]")
}

/// Returns whether the test runs by default, without `--extra`.
fn runs_by_default(detection: &Detection) -> bool {
    detection.early || matches!(detection.kind, TestKind::Official | TestKind::Threaded)
}

fn describe_test(Detection { part, test, kind, early, .. }: &Detection) -> String {
    let kind = match kind {
        TestKind::Official => "official",
        TestKind::Threaded => "multi-threaded",
        _ if *early => "extra, runs by default",
        _ => "extra",
    };
    format!("{part} {test} ({kind})")
}

fn describe_verdict(verdict: &Verdict) -> String {
    match verdict {
        Verdict::Detected(Detection { part, test, seed, .. }) => {
            format!("{part} {test}, seed {seed}")
        }
        Verdict::Undetected { seeds } => format!("undetected after {seeds} seeds"),
    }
}

/// Lists the current results that are unexpected, followed by the totals.
pub(super) fn summary(rows: &[MutantWithOutcome<'_>]) -> String {
    let mut lines = Vec::new();
    for (patch, outcome) in rows.iter().filter(|(patch, outcome)| outcome.is_current(patch)) {
        let (name, is_harmless) = (&patch.name, patch.group == MutantCategory::Harmless);
        let detection = match &outcome.verdicts.all {
            Verdict::Detected(detection) => detection,
            Verdict::Undetected { seeds } => {
                let remark = if patch.uncaught.is_some() { ", as expected" } else { "" };
                lines.extend(
                    (!is_harmless)
                        .then(|| format!("{name} is undetected after {seeds} seeds{remark}")),
                );
                continue;
            }
        };
        let test = &detection.test;
        if is_harmless {
            lines.push(format!("{name} is harmless, but {test} fails"));
        } else if patch.script.is_none() && !patch.expect.contains(test) {
            lines.push(format!("{name} was detected by {test}, which is not in its `expect` list"));
        }
        if !patch.is_expected_first_bad_event(detection) {
            let expected = patch.first_bad.as_deref().unwrap_or("any event");
            let reported = detection.first_bad.as_deref().unwrap_or_default();
            lines.push(format!(
                "{name}: `lab logs --first-bad` should report `{expected}`, but reports `{reported}`"
            ));
        }
    }
    lines.push(format_totals(rows));
    lines.join("\n")
}

const STRING_WRITE_CANNOT_FAIL: &str = "writing to a String cannot fail";

fn format_totals(rows: &[MutantWithOutcome<'_>]) -> String {
    let (harmless, mutants): (Vec<&MutantWithOutcome<'_>>, Vec<&MutantWithOutcome<'_>>) = rows
        .iter()
        .filter(|(patch, outcome)| outcome.is_current(patch))
        .partition(|(patch, _)| patch.group == MutantCategory::Harmless);
    let DetectionCounts { seeds, plain, official } =
        DetectionCounts::from_outcomes(mutants.iter().copied());
    let passed = harmless
        .iter()
        .filter(|(_, outcome)| seed_count_until_detection(&outcome.verdicts.all).is_none())
        .count();
    let mut text = format!("{} of {} mutants detected", seeds.len(), mutants.len());
    if let Some(median) = median(seeds) {
        let seeds = if median == 1 { "seed" } else { "seeds" };
        write!(text, ", median {median} {seeds} to the first failure")
            .expect(STRING_WRITE_CANNOT_FAIL);
    }
    let in_labs =
        mutants.iter().filter(|(patch, _)| patch.group != MutantCategory::Provided).count();
    if in_labs > 0 {
        write!(text, ". Of the {in_labs} mutants in the labs, `make test-…` detects {plain}")
            .expect(STRING_WRITE_CANNOT_FAIL);
        write!(text, ", and the official tests alone detect {official}")
            .expect(STRING_WRITE_CANNOT_FAIL);
    }
    write!(text, ". {passed} of {} harmless changes passed", harmless.len())
        .expect(STRING_WRITE_CANNOT_FAIL);
    let outdated = rows.iter().filter(|(patch, outcome)| !outcome.is_current(patch)).count();
    if outdated > 0 {
        write!(
            text,
            ". Not counted, because the result is for an earlier version of the mutant: {outdated}"
        )
        .expect(STRING_WRITE_CANNOT_FAIL);
    }
    text
}

/// How many mutants each set of tests detected.
struct DetectionCounts {
    /// The number of seeds needed for each mutant that any test detected.
    seeds: Vec<u64>,
    /// The number of mutants detected by the tests that run by default.
    plain: usize,
    /// The number of mutants detected by the official tests alone.
    official: usize,
}

impl DetectionCounts {
    fn from_outcomes<'a>(rows: impl Iterator<Item = &'a MutantWithOutcome<'a>> + Clone) -> Self {
        let count = |verdict: fn(&Verdicts) -> &Verdict| {
            rows.clone().filter_map(move |(_, outcome)| {
                seed_count_until_detection(verdict(&outcome.verdicts))
            })
        };
        DetectionCounts {
            seeds: count(|verdicts| &verdicts.all).collect(),
            plain: count(|verdicts| &verdicts.plain).count(),
            official: count(|verdicts| &verdicts.official).count(),
        }
    }
}

/// Returns the number of seeds that were tried until a test failed, or `None` if no test failed.
fn seed_count_until_detection(verdict: &Verdict) -> Option<u64> {
    match verdict {
        Verdict::Detected(detection) => Some(detection.seeds),
        Verdict::Undetected { .. } => None,
    }
}

/// Returns the median. For an even count, it is the lower of the two middle values.
fn median(mut numbers: Vec<u64>) -> Option<u64> {
    numbers.sort_unstable();
    numbers.get(numbers.len().checked_sub(1)? / 2).copied()
}

/// The mutants offered as exercises, in which the reader guesses the effect.
pub(super) const EXERCISE_MUTANTS: [&str; 20] = [
    "raft/figure8-rule-missing",
    "raft/half-is-a-majority",
    "raft/two-votes-in-a-term",
    "raft/late-votes-counted",
    "raft/previous-term-not-compared",
    "raft/log-truncated-by-every-append",
    "raft/term-not-persisted",
    "raft/election-timeout-not-random",
    "timers/one-timer-for-all-heartbeats",
    "snapshots/saved-after-its-log",
    "snapshots/overtakes-commands",
    "mapreduce/reduces-before-all-maps",
    "mapreduce/never-given-out-again",
    "lab-3/get-from-own-map",
    "lab-3/fresh-serial-on-retry",
    "lab-3/memory-not-in-snapshot",
    "lab-4/configurations-skipped",
    "lab-4/served-before-it-arrives",
    "lab-4/memory-stays-behind",
    "moves/delete-by-shard",
];

/// Renders the documentation page from the current results.
pub(super) fn render_markdown_page(
    rows: &[MutantWithOutcome<'_>],
    all: &[MutantDefinition],
) -> String {
    let without_result = all.len() - rows.len();
    let mut text = PREFACE.to_owned();
    let others = if without_result == 0 {
        String::new()
    } else {
        format!(" {without_result} more mutants have no current result, and are not counted.")
    };
    writeln!(text, "\n{}.{others}\n\n{TABLE_HEADER}", format_totals(rows))
        .expect(STRING_WRITE_CANNOT_FAIL);
    for (folder, group, title) in
        MUTANT_FOLDERS.into_iter().filter(|(_, group, _)| *group != MutantCategory::Harmless)
    {
        let is_in_folder =
            |(patch, _): &&MutantWithOutcome<'_>| patch.name.split('/').next() == Some(folder);
        let rows: Vec<&MutantWithOutcome<'_>> = rows.iter().filter(is_in_folder).collect();
        let total = all.iter().filter(|patch| patch.name.split('/').next() == Some(folder)).count();
        if rows.len() * 2 > total {
            text += &format_category_row(group, title, &rows);
        }
    }
    writeln!(text, "\n{EXERCISES_HEADER}").expect(STRING_WRITE_CANNOT_FAIL);
    for name in EXERCISE_MUTANTS {
        let patch =
            all.iter().find(|patch| patch.name == name).expect("every exercise is a mutant");
        let MutantDefinition { title, rule, section, .. } = patch;
        writeln!(text, "| `{name}` | {title} | {rule} ({section}) |")
            .expect(STRING_WRITE_CANNOT_FAIL);
    }
    text
}

const EXERCISES_HEADER: &str = "\
## Exercises

Guess which test fails first, and what its report says. Then run `make zoo ARGS=NAME` to check your guess.

| name | bug | rule that it breaks |
| --- | --- | --- |";

const TABLE_HEADER: &str = "| kind | mutants | detected by official tests alone | detected by `make test-…` | detected with `--extra` | median seeds until detection | maximum seeds until detection |\n\
                     | --- | --- | --- | --- | --- | --- | --- |";

fn format_category_row(
    group: MutantCategory,
    title: &str,
    rows: &[&MutantWithOutcome<'_>],
) -> String {
    let DetectionCounts { seeds, plain, official } =
        DetectionCounts::from_outcomes(rows.iter().copied());
    let (mutants, all) = (rows.len(), seeds.len());
    let maximum = seeds.iter().max().map(u64::to_string).unwrap_or_default();
    let median = median(seeds).map(|median| median.to_string()).unwrap_or_default();
    if group == MutantCategory::Provided {
        return format!("| {title} | {mutants} | | | {all} | {median} | {maximum} |\n");
    }
    format!("| {title} | {mutants} | {official} | {plain} | {all} | {median} | {maximum} |\n")
}
