//! Decides whether two failures are the same.

use run_protocol::Failure;

/// Returns what failures with the same cause have in common: the kind, and the first line without
/// the details that vary between runs.
///
/// A violated invariant is identified by its name alone, because the servers and the term vary
/// between runs.
pub(crate) fn failure_signature(failure: &Failure) -> String {
    let first = failure.message.lines().next().unwrap_or_default();
    let invariant = first
        .split_once("): ")
        .filter(|(invariant, _)| invariant.contains('§'))
        .map(|(invariant, _)| invariant);
    format!("{:?} {}", failure.kind, mask_numbers(invariant.unwrap_or(first)))
}

/// Returns `text` with each sequence of digits replaced by one `#`.
fn mask_numbers(text: &str) -> String {
    let mut shape = String::new();
    for c in text.chars() {
        let c = if c.is_ascii_digit() { '#' } else { c };
        if c != '#' || !shape.ends_with('#') {
            shape.push(c);
        }
    }
    shape
}

#[cfg(test)]
mod tests {
    use run_protocol::FailureKind;

    use super::*;

    fn failure(message: &str) -> Failure {
        Failure::new(FailureKind::Check, message.to_owned(), 1.5)
    }

    #[test]
    fn failures_that_differ_only_in_numbers_are_the_same() {
        let same = |one: &str, other: &str| {
            failure_signature(&failure(one)) == failure_signature(&failure(other))
        };
        assert!(same(
            "one(17) failed to reach agreement\nthe command was accepted once",
            "one(4) failed to reach agreement"
        ));
        assert!(same(
            "Election Safety (Figure 3, §5.2): servers 0 and 1 have both led term 2",
            "Election Safety (Figure 3, §5.2): 2 has voted twice"
        ));
        assert!(!same("Election Safety (Figure 3, §5.2): x", "Log Matching (Figure 3, §5.3): x"));
        assert!(!same("expected one leader, got none", "one(4) failed to reach agreement"));
    }
}
