//! The extra tests under the names of Spring 2026.

use run_protocol::course::{Step, edition_of, lab_of_part};
use simulator::{Case, TestCase, TestKind};

use crate::official::spring_2026::{CASES, PART};

/// Returns the extra tests and bounded scenarios of 2022 as tests of this lab, in which parts 2A to
/// 2D are called 3A to 3D. It omits the tests that have become official.
pub(crate) fn renamed_extra_tests(all: &[Case]) -> Vec<Case> {
    // Every run lists the tests, so each step is looked up only once.
    let with_new_name = |step: &Step| {
        let new = step.in_edition(edition_of(PART)).expect("both editions have every step of Raft");
        (step.name, new.name)
    };
    let steps: Vec<_> = lab_of_part("2A").steps().map(with_new_name).collect();
    let extra = all.iter().filter(|case| {
        matches!(
            case.about.kind,
            TestKind::Extra | TestKind::Alias | TestKind::Threaded | TestKind::World
        )
    });
    let renamed = extra.map(|case| {
        let TestCase { part, name, title, kind, .. } = case.about;
        // Only the course's own tests count towards the result in 2026.
        let kind = if kind == TestKind::Threaded { TestKind::Extra } else { kind };
        let (_, new) = steps.iter().find(|(old, _)| *old == part).expect("each part is a step");
        // A suite lists its tests once, and needs their names until it exits.
        let rename = |text: &str| &*text.replace(part, new).leak();
        let about =
            TestCase { part: PART, name: rename(name), title: rename(title), kind, ..case.about };
        Case { about, ..*case }
    });
    renamed
        .filter(|case| CASES.iter().all(|official| official.about.name != case.about.name))
        .collect()
}
