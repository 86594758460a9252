use super::*;
use crate::Lab;

/// Removes the students' code from `source` for a handout that starts at `part`. Every module that
/// `source` declares is assumed to contain `calls(may())`.
fn stub_out_from_part(source: &str, part: &str) -> StubbedFile {
    let scope = HandoutScope::guided(Lab::RAFT, Some(part)).expect("a part of Lab 2");
    stub_out_solution(source, &scope, &|_| "fn it() { calls(may()) }".into()).expect("valid Rust")
}

const EXAMPLE_SOURCE: &str = "\
//! Module.

impl Core {
    // lab: 2A
    /// [Votes](x) *{once}* per \"term\" (§5.2).
    ///
    /// More.
    pub fn vote(&mut self) -> bool {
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
    fn append(&mut self) { self.log() }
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
    /// [Votes](x) *{once}* per \"term\" (§5.2).
    ///
    /// More.
    pub fn vote(&mut self) -> bool {
        todo!(\"Lab 2A: Votes {{once}} per \\\"term\\\" (§5.2).\")
    }

    // lab: 2B
    /// Appends.
    fn append(&mut self) {
        todo!(\"Lab 2B: Appends.\")
    }
}
";
    assert_eq!(cut.text, expected);
    assert_eq!(
        cut.stubs.iter().map(|stub| &*stub.function).collect::<Vec<_>>(),
        ["vote", "append"]
    );
    assert!(cut.removed.iter().any(|removed| removed.contains("// The answer.")));
}

#[test]
fn earlier_parts_are_unchanged() {
    let cut = stub_out_from_part(EXAMPLE_SOURCE, "2B");
    assert_eq!(
        cut.text,
        EXAMPLE_SOURCE.replace("{ self.log() }", "{\n        todo!(\"Lab 2B: Appends.\")\n    }")
    );
}

#[test]
fn a_misplaced_or_misspelled_lab_comment_is_an_error() {
    let scope = HandoutScope::guided(Lab::RAFT, None).expect("there is a Lab 2");
    let misplaced = ["// lab: 2A\n", "// lab: 2A\n/// X.\nstruct A;", "/// X.\n// lab: 2A"];
    for mark in misplaced.into_iter().chain(["// lab: 2E", "// lab: 2A, helpr"]) {
        let cut = stub_out_solution(&format!("{mark}\nfn x() {{}}\n"), &scope, &|_| String::new());
        assert!(cut.is_err_and(|error| error.to_string().contains("`// lab: 2")), "{mark}");
    }
}

#[test]
fn unit_tests_are_kept_unless_they_call_a_removed_helper() {
    let other = EXAMPLE_SOURCE.replace("core.may()", "core.vote(), \"may\"");
    assert!(stub_out_from_part(&other, "2A").text.contains("mod tests"));
    let elsewhere = "// lab: 2A, helper\n/// X.\nfn may() {}\n\n#[cfg(test)]\nmod tests;\n";
    let cut = stub_out_from_part(elsewhere, "2A");
    assert_eq!(cut.text, "\n");
    assert_eq!(cut.modules, [Module { name: "tests".into() }]);
    assert!(
        stub_out_from_part(&elsewhere.replace("may", "other"), "2A").text.contains("mod tests")
    );
}

#[test]
fn an_impl_with_only_helpers_is_removed() {
    let source = "struct A;\n\nimpl A {\n    // lab: 2A, helper\n    /// X.\n    fn x() {}\n}\n\nstruct B;\n";
    assert_eq!(stub_out_from_part(source, "2A").text, "struct A;\n\nstruct B;\n");
}
