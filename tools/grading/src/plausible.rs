//! Checks lower bounds on the bytes and requests that an honest solution must send. A submission
//! that passes with fewer has bypassed the network.
//!
//! This costs no points, because no test requires it. Staff see the finding, and the student does
//! not.

use super::result::TestGrade;

/// The tests whose bytes are checked, and the minimum number of bytes. These tests must send ten
/// commands of 5,000 random letters to each of two followers.
const BYTE_COUNT_TESTS_AND_MINIMUM: ([&str; 2], u64) =
    (["TestRPCBytes2B", "TestRPCBytes3B"], 2 * 10 * 5_000);
/// The parts in which each clerk operation needs at least one request.
const PARTS_WITH_CLERK_REQUESTS: [&str; 3] = ["3A", "3B", "kvraft1"];

/// Returns a sentence for each test that passed with implausibly little traffic.
pub(super) fn implausible_traffic_notes(tests: &[TestGrade]) -> Vec<String> {
    tests.iter().filter_map(implausible_traffic_note).collect()
}

/// Returns a sentence for staff if a run of this test passed with fewer bytes or requests than an
/// honest solution must send.
fn implausible_traffic_note(test: &TestGrade) -> Option<String> {
    let passed = test.runs.iter().filter(|run| run.has_passed());
    passed.flat_map(|run| &run.sections).find_map(|section| {
        let (what, there, needed) = if BYTE_COUNT_TESTS_AND_MINIMUM.0.contains(&test.name.as_str())
        {
            ("bytes", section.bytes, BYTE_COUNT_TESTS_AND_MINIMUM.1)
        } else if PARTS_WITH_CLERK_REQUESTS.contains(&test.part.as_str()) {
            ("requests", section.rpcs, section.operations)
        } else {
            return None;
        };
        let elsewhere = "do the submission's servers or clerks share memory or files?";
        (there < needed).then(|| {
            format!(
                "{}: passed with {there} {what} sent over the network, but a correct solution \
                 must send at least {needed}; {elsewhere}",
                test.name
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::tests::grade_with_mixed_results;

    #[test]
    fn a_test_that_passes_with_too_little_traffic_is_reported() {
        let noted = |part: &str, name: &str, rpcs, bytes, operations| {
            let mut test = grade_with_mixed_results().tests.swap_remove(0);
            (test.part, test.name) = (part.to_owned(), name.to_owned());
            let section = &mut test.runs[0].sections[0];
            (section.rpcs, section.bytes, section.operations) = (rpcs, bytes, operations);
            test.runs.truncate(1);
            implausible_traffic_notes(&[test]).pop().unwrap_or_default()
        };
        assert!(noted("2B", "TestRPCBytes2B", 48, 308, 11).contains(
            "with 308 bytes sent over the network, but a correct solution must send at least 100000"
        ));
        assert_eq!(noted("2B", "TestRPCBytes2B", 48, 114_536, 11), "");
        assert!(noted("3A", "TestBasic3A", 300, 9_000, 4_950).contains("with 300 requests"));
        assert_eq!(noted("3A", "TestBasic3A", 15_000, 900_000, 4_950), "");
        assert_eq!(noted("2A", "TestInitialElection2A", 0, 0, 0), "");
    }
}
