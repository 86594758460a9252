//! Checks that the pages word each rule as `make next` does. They may leave out obvious ones.

use std::collections::BTreeSet;

use milestones::milestones_of;
use protocol::course::STEPS;
use staff::handout::anchors;

use super::pages::{captures, read, regex};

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

#[test]
fn the_bold_text_of_each_milestones_section_is_among_its_rules() {
    let mut faults = BTreeSet::new();
    for step in &STEPS {
        let page = read(step.page);
        for milestone in milestones_of(step) {
            let bold = captures(r"\*\*(.+?)\*\*", &section(&page, milestone.section));
            let rules: BTreeSet<_> = milestone.rules.iter().map(|it| it.statement.into()).collect();
            let place = format!("{}#{}", step.page, milestone.section);
            faults.extend(bold.difference(&rules).map(|it| format!("{place}: not a rule: {it}")));
        }
    }
    assert!(faults.is_empty(), "{}", Vec::from_iter(faults).join("\n"));
}
