//! Formats the results: a progress line per mutant, a summary, and a Markdown table.

use std::fmt::Write;

use run_protocol::TestKind;

use super::{
    patch::{MutantCategory, MutantDefinition},
    results::{Detection, MutantOutcome, Verdict, Verdicts},
};

type MutantWithOutcome<'a> = (&'a MutantDefinition, MutantOutcome);

/// Formats the result of one mutant, which is printed as soon as it is known.
pub(super) fn format_outcome_line(outcome: &MutantOutcome) -> String {
    let MutantOutcome { mutant, verdicts, seconds, build_seconds, .. } = outcome;
    let Verdicts { all, plain, official } = verdicts;
    let mut result = match all {
        Verdict::Detected(detection @ Detection { message, .. }) => {
            format!("{}, seed {}: {message}", describe_test(detection), detection.seed)
        }
        Verdict::Undetected { seeds } => format!("passed all tests with {seeds} seeds"),
    };
    if let Verdict::Detected(first) = all {
        if !runs_by_default(first) && was_run(plain) {
            write!(result, "; without --extra: {}", describe_verdict(plain))
                .expect(STRING_WRITE_CANNOT_FAIL);
        }
        if first.kind != TestKind::Official && was_run(official) {
            write!(result, "; official tests only: {}", describe_verdict(official))
                .expect(STRING_WRITE_CANNOT_FAIL);
        }
    }
    format!("{mutant}: {result} [built in {build_seconds:.0} s, {seconds:.0} s in total]")
}

/// Returns whether any test has run for this verdict.
fn was_run(verdict: &Verdict) -> bool {
    !matches!(verdict, Verdict::Undetected { seeds: 0 })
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

/// Lists the results that are unexpected, followed by the totals.
pub(super) fn summary(rows: &[MutantWithOutcome<'_>]) -> String {
    let mut lines = Vec::new();
    for (patch, outcome) in rows {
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

/// Counts the detected bugs and the harmless changes that passed. There is no total for the official
/// tests, because the mutants omit most common bugs, which the rules' violations cover.
fn format_totals(rows: &[MutantWithOutcome<'_>]) -> String {
    let (harmless, mutants): (Vec<_>, Vec<_>) =
        rows.iter().partition(|(patch, _)| patch.group == MutantCategory::Harmless);
    let count_detected = |rows: &[&MutantWithOutcome<'_>]| {
        let verdicts = rows.iter().map(|(_, outcome)| &outcome.verdicts.all);
        verdicts.filter(|verdict| matches!(verdict, Verdict::Detected(_))).count()
    };
    format!(
        "{} of {} mutants detected. {} of {} harmless changes passed",
        count_detected(&mutants),
        mutants.len(),
        harmless.len() - count_detected(&harmless),
        harmless.len()
    )
}

const TABLE_HEADER: &str = "\
| mutant | change | rule | all tests | official tests alone |
| --- | --- | --- | --- | --- |
";

/// Formats the results as a Markdown table, with one row per mutant.
pub(super) fn markdown_table(rows: &[MutantWithOutcome<'_>]) -> String {
    let mut text = TABLE_HEADER.to_owned();
    for (patch, MutantOutcome { verdicts, .. }) in rows {
        let MutantDefinition { name, title, rule, section, .. } = patch;
        let [all, official] = [&verdicts.all, &verdicts.official].map(|verdict| {
            if was_run(verdict) { describe_verdict(verdict) } else { String::new() }
        });
        writeln!(text, "| `{name}` | {title} | {rule} ({section}) | {all} | {official} |")
            .expect(STRING_WRITE_CANNOT_FAIL);
    }
    text
}
