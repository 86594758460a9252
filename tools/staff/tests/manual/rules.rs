//! Checks that each milestone leads to a section that explains it.

use milestones::milestones_of;
use run_protocol::course::STEPS;
use staff::handout::anchors;

use super::pages::{read, regex};

/// Returns the text between the heading with this anchor and the next heading, without code blocks.
fn section(page: &str, anchor: &str) -> String {
    let prose = regex(r"(?ms)^```.*?^```$").replace_all(page, "");
    let (mut text, mut is_inside) = (String::new(), false);
    for line in prose.split_inclusive('\n') {
        if line.starts_with('#') {
            is_inside = anchors(line) == [anchor];
        } else if is_inside {
            text += line;
        }
    }
    text
}

/// `make next` links to this section when a rule is broken, so it must exist and have some text.
#[test]
fn every_milestone_has_a_section_on_its_page() {
    let mut faults = Vec::new();
    for step in &STEPS {
        let page = read(step.page);
        for milestone in milestones_of(step) {
            let text = section(&page, milestone.section);
            if regex(r"<!--.*?-->").replace_all(&text, "").trim().is_empty() {
                faults.push(format!("{}#{} is missing or empty", step.page, milestone.section));
            }
        }
    }
    assert!(
        faults.is_empty(),
        "{}",
        faults.join(
            "
"
        )
    );
}
