//! Redacts a grade for students by removing hidden seeds and any text that could reveal them.

use std::collections::HashSet;

use run_protocol::{Failure, Section};

use crate::{
    result::{BuildOutcome, Grade, RunGrade, TestGrade, Visibility},
    sandbox::ISOLATION_NOTE_PREFIX,
    text::{self, PartToKeep, shorten},
};

/// The text that replaces a seed that must not be shown.
pub(super) const HIDDEN_SEED_PLACEHOLDER: &str = "hidden seed";
/// The maximum number of lines of compiler output shown.
const COMPILER_LINES_MAX: usize = 200;
/// The smallest seed that is redacted wherever it occurs. Smaller numbers are common in text, so
/// they are redacted only if they follow the word "seed".
const ALWAYS_REDACTED_SEED_MIN: u64 = 1000;

/// Returns a copy without hidden seeds, escape sequences and control characters, so that report
/// writers need not handle them.
pub(super) fn without_hidden_seeds(grade: &Grade) -> Grade {
    let hidden = hidden_seeds(grade);
    let clean = |text: &str| redact_seeds_in_text(&text::strip_control_characters(text), &hidden);
    let mut shown = grade.clone();
    shown.submission = clean(&grade.submission);
    shown.look_at.clear();
    shown.findings.clear();
    shown.possible_machine_faults.clear();
    shown.unopened_archives.clear();
    shown.policy_warnings.clear();
    shown.own_lines.clear();
    // Remove the notes about gaps in the sandbox, because they would invite students to exploit
    // those gaps.
    shown.notes = grade
        .notes
        .iter()
        .filter(|note| !note.starts_with(ISOLATION_NOTE_PREFIX))
        .map(|note| clean(note))
        .collect();
    shown.build = match &grade.build {
        BuildOutcome::Refused(reason) => BuildOutcome::Refused(clean(reason)),
        BuildOutcome::Failed(errors) => {
            BuildOutcome::Failed(shorten(&clean(errors), PartToKeep::Lines(COMPILER_LINES_MAX)))
        }
        other => other.clone(),
    };
    for test in &mut shown.tests {
        test.runs.iter_mut().for_each(|run| redact_run(run, &clean));
        test.cause.iter_mut().chain(&mut test.diagnosis).for_each(|line| *line = clean(line));
    }
    shown
}

/// Returns `text` without the hidden seeds of this grade.
pub(crate) fn hide_seeds_in_text(grade: &Grade, text: &str) -> String {
    redact_seeds_in_text(text, &hidden_seeds(grade))
}

fn hidden_seeds(grade: &Grade) -> HashSet<u64> {
    grade.runs().filter(|run| run.hidden).map(|run| run.seed).collect()
}

fn redact_run(run: &mut RunGrade, clean: &impl Fn(&str) -> String) {
    if run.hidden {
        run.seed = 0;
        // The code under test controls this output, and could encode the seed in it.
        run.output.clear();
    }
    run.output = clean(&run.output);
    if let Some(failure) = &mut run.failure {
        let Failure { message, file, step, servers, places, .. } = failure;
        for text in [message, file, step].into_iter().chain(servers).chain(places) {
            *text = clean(text);
        }
    }
    for section in &mut run.sections {
        for text in [&mut section.title, &mut section.warning, &mut section.line] {
            *text = clean(text);
        }
    }
}

/// Returns `text` with every hidden seed replaced.
fn redact_seeds_in_text(text: &str, hidden: &HashSet<u64>) -> String {
    let mut kept = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(|letter: char| letter.is_ascii_digit()) {
        let (before, from) = rest.split_at(start);
        let end = from.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(from.len());
        let (digits, after) = from.split_at(end);
        kept.push_str(before);
        let seed = digits.parse().ok().filter(|number| hidden.contains(number));
        let is_seed = seed
            .is_some_and(|seed| seed >= ALWAYS_REDACTED_SEED_MIN || ends_with_the_word_seed(&kept));
        kept.push_str(if is_seed { HIDDEN_SEED_PLACEHOLDER } else { digits });
        rest = after;
    }
    kept + rest
}

/// Returns whether the text before a number ends with the word "seed".
fn ends_with_the_word_seed(before: &str) -> bool {
    let word = before.trim_end_matches(|letter: char| !letter.is_alphanumeric());
    word.get(word.len().saturating_sub(4)..).is_some_and(|end| end.eq_ignore_ascii_case("seed"))
}

/// Returns a copy of the grade for reports that cannot hide anything from students by themselves.
/// Tests and build output that the policy hides lose their text, but the tests keep their points,
/// so that all reports agree.
pub(super) fn without_restricted_output(shown: &Grade) -> Grade {
    let mut public = shown.clone();
    if public.visibility != Visibility::Visible {
        public.notes.clear();
        if let BuildOutcome::Refused(text) | BuildOutcome::Failed(text) = &mut public.build {
            *text = "not shown\n".to_owned();
        }
    }
    public
        .tests
        .iter_mut()
        .filter(|test| test.visibility != Visibility::Visible)
        .for_each(redact_hidden_test);
    public
}

/// Removes the seeds, output and failure details from a test that the policy hides from students.
fn redact_hidden_test(test: &mut TestGrade) {
    test.diagnosis.clear();
    test.cause.clear();
    test.picture.clear();
    for run in &mut test.runs {
        run.hidden = true;
        run.seed = 0;
        run.output.clear();
        let skip = run.skip_reason().map(|_| Section::skipped(test.name.clone(), "not shown", 0.0));
        run.sections = Vec::from_iter(skip);
        if let Some(failure) = &mut run.failure {
            failure.message = "not shown".to_owned();
            failure.file.clear();
            failure.step.clear();
            failure.servers.clear();
            failure.places.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_seed_is_redacted_only_where_it_is_a_complete_number() {
        let hidden = HashSet::from([4711, 7]);
        let cleaned = redact_seeds_in_text(
            "SEED=4711, 2A-TestX-4711.jsonl, 14711, 47110, seed 7, index 7",
            &hidden,
        );
        let expected =
            "SEED=hidden seed, 2A-TestX-hidden seed.jsonl, 14711, 47110, seed hidden seed, index 7";
        assert_eq!(cleaned, expected);
        assert_eq!(
            redact_seeds_in_text("é7 and 99999999999999999999", &hidden),
            "é7 and 99999999999999999999"
        );
    }
}
