//! Tests of what `index.html` reports about the whole class.

use super::{
    super::{page::Overview, row::SubmissionRow},
    *,
};
use crate::result::Status;

/// Returns the page for 13 students who pass all tests but one, after applying `change` to each
/// student's index and grade.
fn render_example_class_page(change: impl Fn(usize, &mut Grade)) -> String {
    let row = |number| {
        let mut grade = report::tests::grade_with_mixed_results();
        (grade.submission, grade.notes, grade.look_at) =
            (format!("student {number}"), Vec::new(), Vec::new());
        grade.tests[..4]
            .iter_mut()
            .for_each(|test| (test.status, test.points) = (Status::Passed, test.points_max));
        change(number, &mut grade);
        SubmissionRow::new(grade.submission.clone(), Some(grade))
    };
    Overview { rows: &(0..13).map(row).collect::<Vec<_>>(), ..Overview::default() }.render()
}

/// A note that every submission has does not mark any of them for review.
#[test]
fn identical_results_have_no_outliers() {
    let page = render_example_class_page(|number, grade| {
        grade.notes.push(format!("raft/src/f{number}.rs: edited, but the original is used"));
    });
    let page = page.replace(" class=\"number\"", "");
    assert!(!page.contains("Submissions to review"), "{page}");
    for part in [
        // Every submission has 6.5 of 10.5 points, so all 13 are in one bar of the histogram.
        "60 to 70 %</span><span class=\"bar\" style=\"width: 300px\"></span>13</li>",
        "<td>TestCount2B</td><td>2B</td><td>0</td><td>0</td><td>13</td><td>0</td><td>52.00</td>",
    ] {
        assert!(page.contains(part), "`{part}` is missing in\n{page}");
    }
}

#[test]
fn the_median_of_an_even_number_of_scores_is_between_the_middle_ones() {
    let quartiles = outliers::quartiles(vec![0.0, 100.0, 33.0, 67.0, 0.0, 100.0]);
    assert_eq!(quartiles, Some([8.25, 50.0, 91.75]));
}

#[test]
fn a_failed_build_is_called_so() {
    let page = render_example_class_page(|_, grade| {
        grade.build = BuildOutcome::Failed("error: no".to_owned());
    });
    assert!(page.contains("<td>graded: does not compile: error: no</td>"), "{page}");
}

/// An outlier is listed with the reasons, and names and notes cannot inject markup.
#[test]
fn an_outlier_is_listed_with_the_reasons() {
    let page = render_example_class_page(|number, grade| {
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
                    <li>far fewer points than the other submissions</li>\
        <li>grading took 500 s of CPU time, far more than for the other submissions</li>\
                    <li>fails TestInitialElection2A, which 12 of 13 submissions pass</li></ul></li></ul>";
    assert!(page.contains(expected) && !page.contains('\u{202e}'), "{page}");
}
