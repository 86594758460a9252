use super::*;

/// Returns the plan for a handout in which the student writes these parts.
fn plan<'a>(parts: &'a [&'a str]) -> CutPlan<'a> {
    let task = |part, name, placeholder| {
        let function = Function { file: "rules.rs", name, placeholder };
        Task { function, part, milestone: 3, is_written: false }
    };
    let mut tasks = vec![task("2A", "vote", None), task("2B", "append", Some("\nlet n = to;\nn"))];
    tasks.retain(|task| parts.contains(&task.part));
    CutPlan { parts, tasks, keeps_helpers: false }
}

/// Removes the students' code from `source` for a handout that starts at `part`. Every module that
/// `source` declares is assumed to contain the unit test of a milestone.
fn stub_out_from_part(source: &str, part: &str) -> StubbedFile {
    let parts = if part == "2A" { &["2A", "2B"][..] } else { &["2B"] };
    stub_out_solution(source, &plan(parts), &|_| format!("{UNIT_TEST_MARK} 2A …"))
        .expect("valid Rust")
}

const EXAMPLE_SOURCE: &str = "\
//! Module.

impl Core {
    // lab: 2A
    /// Votes.
    ///
    /// More.
    pub fn vote(&mut self, (a, b): Pair) -> bool {
        // The answer.
        self.may()
    }

    // lab: 2A, helper
    /// Whether it may.
    fn may(&self) -> bool {
        true
    }

    // lab: 2B
    /// Appends.
    fn append(&mut self, from: u8, to: u8) { self.log() }
}

#[cfg(test)]
mod tests {
    fn calls() {
        assert!(core.may());
    }
}
";

#[test]
fn bodies_are_removed_and_the_rest_is_kept() {
    let cut = stub_out_from_part(EXAMPLE_SOURCE, "2A");
    let expected = "\
//! Module.

impl Core {
    // lab: 2A
    /// Votes.
    ///
    /// More.
    pub fn vote(&mut self, (a, b): Pair) -> bool {
        let _ = (&a, &b); // Delete this line first.
        todo!(\"Lab 2A: write `vote` for milestone 3\")
    }

    // lab: 2B
    /// Appends.
    fn append(&mut self, from: u8, to: u8) {
        // Lab 2B: replace this placeholder for milestone 3.
        let _ = &from; // Delete this line first.
        let n = to;
        n
    }
}
";
    assert_eq!(cut.text, expected);
    assert!(cut.removed.iter().any(|removed| removed.contains("// The answer.")));
}

#[test]
fn earlier_parts_are_unchanged() {
    let cut = stub_out_from_part(EXAMPLE_SOURCE, "2B");
    let [(before, _), (after, _)] =
        [EXAMPLE_SOURCE, &cut.text].map(|it| it.split_once("fn append").expect("it stays"));
    assert_eq!(before, after);
    assert!(cut.text.contains("fn may") && !cut.text.contains("self.log()"), "{}", cut.text);
}

#[test]
fn a_misplaced_misspelled_or_unplanned_lab_comment_is_an_error() {
    let misplaced = ["// lab: 2A\n", "// lab: 2A\n/// X.\nstruct A;", "/// X.\n// lab: 2A"];
    for mark in misplaced.into_iter().chain(["// lab: 2E", "// lab: 2A, helpr", "// lab: 2A"]) {
        let cut = stub_out_solution(&format!("{mark}\nfn x() {{}}\n"), &plan(&["2A"]), &|_| {
            String::new()
        });
        assert!(cut.is_err_and(|error| error.to_string().contains("`// lab: 2")), "{mark}");
    }
}

#[test]
fn only_the_unit_tests_of_milestones_are_kept() {
    let marked =
        EXAMPLE_SOURCE.replace("fn calls", &format!("{UNIT_TEST_MARK} 2A …\n    fn calls"));
    assert!(stub_out_from_part(&marked, "2A").text.contains("mod tests"));
    let elsewhere = "#[cfg(test)]\nmod tests;\n";
    assert_eq!(stub_out_from_part(elsewhere, "2A").text, elsewhere);
    let cut = stub_out_solution(elsewhere, &plan(&["2A"]), &|_| String::new()).expect("valid Rust");
    assert_eq!((cut.text.trim(), cut.modules), ("", vec![Module { name: "tests".into() }]));
}

#[test]
fn an_impl_with_only_helpers_is_removed() {
    let source = "struct A;\n\nimpl A {\n    // lab: 2A, helper\n    /// X.\n    fn x() {}\n}\n\nstruct B;\n";
    assert_eq!(stub_out_from_part(source, "2A").text, "struct A;\n\nstruct B;\n");
}
