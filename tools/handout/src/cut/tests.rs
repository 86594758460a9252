use super::*;
use crate::scope::Lab;

/// Cuts a file whose modules all contain `calls(may())`.
fn solve(source: &str, part: &str) -> CutFile {
    let scope = Scope::new(Lab::Two, Some(part)).expect("a part of Lab 2");
    solution(source, &scope, &|_| "fn it() { calls(may()) }".into()).expect("valid Rust")
}

const SOURCE: &str = "\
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
fn bodies_go_and_the_rest_stays() {
    let cut = solve(SOURCE, "2A");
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
fn earlier_parts_stay_as_they_are() {
    let cut = solve(SOURCE, "2B");
    assert_eq!(
        cut.text,
        SOURCE.replace("{ self.log() }", "{\n        todo!(\"Lab 2B: Appends.\")\n    }")
    );
}

#[test]
fn a_mark_that_cuts_nothing_is_refused() {
    let scope = Scope::new(Lab::Two, None).expect("there is a Lab 2");
    let misplaced = ["// lab: 2A\n", "// lab: 2A\n/// X.\nstruct A;", "/// X.\n// lab: 2A"];
    for mark in misplaced.into_iter().chain(["// lab: 2E", "// lab: 2A, helpr"]) {
        let cut = solution(&format!("{mark}\nfn x() {{}}\n"), &scope, &|_| String::new());
        assert!(cut.is_err_and(|error| error.to_string().contains("`// lab: 2")), "{mark}");
    }
}

#[test]
fn unit_tests_stay_unless_they_call_a_helper() {
    let other = SOURCE.replace("core.may()", "core.vote(), \"may\"");
    assert!(solve(&other, "2A").text.contains("mod tests"));
    let elsewhere =
        "// lab: 2A, helper\n/// X.\nfn may() {}\n\n#[cfg(test)]\n#[path = \"x.rs\"]\nmod tests;\n";
    let cut = solve(elsewhere, "2A");
    assert_eq!(cut.text, "\n");
    assert_eq!(cut.modules, [Module { name: "tests".into(), path: Some("x.rs".into()) }]);
    assert!(solve(&elsewhere.replace("may", "other"), "2A").text.contains("mod tests"));
}

#[test]
fn an_impl_of_helpers_goes_as_a_whole() {
    let source = "struct A;\n\nimpl A {\n    // lab: 2A, helper\n    /// X.\n    fn x() {}\n}\n\nstruct B;\n";
    assert_eq!(solve(source, "2A").text, "struct A;\n\nstruct B;\n");
}
