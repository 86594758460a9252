//! Chooses the lab and the step that come next.

use std::{fs, io, path::Path, time::SystemTime};

use course::{Lab, Step};

use crate::{StepProgress, folder};

/// Returns the lab among `labs` whose tests ran most recently.
pub fn lab_tested_last(root: &Path, labs: &[&'static Lab]) -> Option<&'static Lab> {
    let tested = |step: &Step| -> Option<(SystemTime, &'static Lab)> {
        Some((fs::metadata(folder::of_step(root, step)).ok()?.modified().ok()?, step.lab()))
    };
    let times = labs.iter().flat_map(|lab| lab.steps()).filter_map(tested);
    times.max_by_key(|(time, _)| *time).map(|(_, lab)| lab)
}

/// Makes the lab of `step` the one that was tested last, even if no result changes.
///
/// # Errors
/// Fails if the workspace cannot be written.
pub fn mark_as_tested_last(root: &Path, step: &Step) -> io::Result<()> {
    folder::write(&folder::of_step(root, step).join("tested"), "")
}

/// Returns the first of `steps` that is not done. The search starts at the `current` lab, and
/// passes over the labs that the learner has skipped.
pub fn next_step<'a>(
    steps: &'a [StepProgress],
    current: &Lab,
    is_done: impl Fn(&StepProgress) -> bool,
) -> Option<&'a StepProgress> {
    let from_current = steps.iter().skip_while(|it| it.step.lab() != current);
    let is_wanted = |lab: &Lab| lab == current || !is_skipped(steps, lab);
    let next = from_current.chain(steps).find(|it| !is_done(it) && is_wanted(it.step.lab()))?;
    // Every edit outdates a lab's finished steps, so repeat those only when the others pass.
    let mut of_lab = steps.iter().filter(|it| it.step.lab() == next.step.lab());
    of_lab.find(|it| !is_done(it) && !it.had_passed()).or(Some(next))
}

/// Returns whether `lab` is unfinished, although the learner has finished a later one. A lab on
/// which such a later one builds is never skipped.
fn is_skipped(steps: &[StepProgress], lab: &Lab) -> bool {
    let is_finished =
        |lab: &Lab| steps.iter().filter(|it| it.step.lab() == lab).all(StepProgress::had_passed);
    let later = steps.iter().map(|it| it.step.lab()).skip_while(|other| *other != lab);
    let finished: Vec<_> = later.filter(|other| is_finished(other)).collect();
    let is_needed = finished.iter().any(|other| other.prerequisites().any(|it| it == lab));
    !is_finished(lab) && !finished.is_empty() && !is_needed
}

#[cfg(test)]
mod tests {
    use course::Edition;

    use super::*;
    use crate::{CodeVersion, TestRecord};

    /// Returns the step of 2022 that comes next, if the labs in `passing` pass with the present
    /// code, and those in `outdated` have passed with earlier code.
    fn next(current: &str, passing: &[&str], outdated: &[&str]) -> Option<&'static str> {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let (root, present) = (folder.path(), Some(CodeVersion(2)));
        let mut steps = Vec::new();
        for step in Edition::default().labs().flat_map(Lab::steps) {
            let mut record = TestRecord::read(root, step, step.name, "Test");
            record.official_count = Some(1);
            record.passed_with = match step.lab().name {
                name if passing.contains(&name) => present,
                name => outdated.contains(&name).then_some(CodeVersion(1)),
            };
            record.save(root, step).expect("it can be saved");
            steps.push(StepProgress::read(root, step, present));
        }
        let current = course::lab_named(current).expect("the lab exists");
        next_step(&steps, current, |it| it.status().passes()).map(|it| it.step.name)
    }

    #[test]
    fn a_lab_that_the_learner_has_skipped_does_not_come_next() {
        assert_eq!(next("1", &["1"], &[]), Some("2A"));
        assert_eq!(next("2", &["2"], &[]), Some("3A"));
        assert_eq!(next("4B", &["2", "3", "4A", "4B"], &[]), None);
        assert_eq!(next("2", &["2", "3", "4A", "4B"], &[]), None);
        // The learner may return to it.
        assert_eq!(next("1", &["2", "3", "4A", "4B"], &[]), Some("1"));
        // A lab that was finished, or that a finished lab needs, is not skipped.
        assert_eq!(next("4B", &["2", "4A", "4B"], &["3"]), Some("3A"));
        assert_eq!(next("4B", &["3", "4A", "4B"], &[]), Some("2A"));
    }
}
