//! Tests of what `index.html` reports about the whole class.

use super::{
    super::{page::page, row::Row},
    *,
};
use crate::result::Status;

/// Returns the page for 13 students who pass all tests but one, after applying `change` to each
/// student's index and grade.
fn class(change: impl Fn(usize, &mut Grade)) -> String {
    let row = |number| {
        let mut grade = report::tests::mixed();
        (grade.submission, grade.notes, grade.look_at) =
            (format!("student {number}"), Vec::new(), Vec::new());
        grade.tests[..4]
            .iter_mut()
            .for_each(|test| (test.status, test.points) = (Status::Passed, test.points_max));
        change(number, &mut grade);
        Row::new(grade.submission.clone(), Some(grade))
    };
    page(&(0..13).map(row).collect::<Vec<_>>(), None)
}

/// A note that every submission has does not mark any of them for review. The page also warns if
/// the submissions were graded by different versions of the tests.
#[test]
fn a_class_that_is_alike_has_no_outliers() {
    let page = class(|number, grade| {
        grade.notes.push(format!("raft/src/f{number}.rs: edited, but the original is used"));
        grade.version.tests = (number / 12).to_string();
    });
    assert!(!page.contains("Submissions to review"), "{page}");
    for part in [
        // Every submission has 6.5 of 10.5 points, so all 13 are in one bar of the histogram.
        "<li>60 to 70 %<span style=\"width: 300px\"></span>13</li>",
        "<td>TestCount2B</td><td>2B</td><td>0</td><td>0</td><td>13</td><td>52.00</td>",
        "2 versions of the tests were used (12 by 0, 1 by 1)",
    ] {
        assert!(page.contains(part), "`{part}` is missing in\n{page}");
    }
}

/// An outlier is listed with the reasons, and names and notes cannot inject markup.
#[test]
fn an_outlier_is_named() {
    let page = class(|number, grade| {
        if number == 7 {
            grade.submission = "<i>eve</i>\u{202e}".to_owned();
            grade.notes.push("edited <script>".to_owned());
            grade.look_at.push("passed with 3 messages".to_owned());
            grade.processor_seconds = 500.0;
            (grade.tests[0].status, grade.tests[0].points) = (Status::Failed, 0.0);
        }
    });
    let expected = "<h2>Submissions to review</h2><ul><li>&lt;i&gt;eve&lt;/i&gt;<ul>\
                    <li>passed with 3 messages</li><li>edited &lt;script&gt;</li>\
                    <li>far fewer points than the others</li><li>it took 500 s of CPU time, far more than the others</li>\
                    <li>fails TestInitialElection2A, which 12 of 13 pass</li></ul></li></ul>";
    assert!(
        page.contains(expected) && !page.contains('\u{202e}') && !page.contains("versions"),
        "{page}"
    );
}
