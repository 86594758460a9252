//! Tests of the HTML report that a student gets.

use super::*;
use crate::{final_score::FinalScore, report::page::PageOwner};

fn render_page(grade: &Grade, owner: PageOwner<'_>, out: &Path) -> String {
    String::from_utf8(page::render(grade, owner, out)).expect("a page is text")
}

/// Returns the result of a student who was two days late, with these final points.
fn late_student_score(points: f64) -> FinalScore {
    FinalScore {
        name: "Zoë <b>".to_owned(),
        file: "lab <1>.zip".to_owned(),
        tests: Some(20.0),
        late: 2,
        granted: 1,
        late_points: 2.0,
        reason: String::new(),
        points: Some(points),
        points_max: Some(10.5),
    }
}

/// For a lost point, the page shows which rule was broken and the command that replays the run.
#[test]
fn the_page_shows_the_failure_and_the_replay_command() {
    let page =
        render_page(&grade_with_mixed_results(), PageOwner::Submitter, Path::new("/nowhere"));
    for part in [
        "<h1>3.83 <small>of 10.5 points</small></h1>",
        "<p class=\"rule\">no &lt;leader&gt; &amp; &quot;term&quot; at seed hidden seed\nsecond line",
        "<code>TestBasicAgree2B</code>: 2 of 3 runs failed; points are proportional to the runs that pass",
        "make test-2B TEST=TestBasicAgree2B SEED=5</code>",
        "Not run yet: TestCount2B.",
        "the original was used</li>",
    ] {
        assert!(page.contains(part), "`{part}` is missing in\n{page}");
    }
}

#[test]
fn tests_with_the_same_failure_are_shown_together() {
    let failed = |name| {
        example_test_grade(
            "2A",
            name,
            0.0,
            1.0,
            vec![example_run(1, Some("not yet implemented: Lab 2A"))],
        )
    };
    let page = render_page(
        &example_grade(vec![failed("TestA"), failed("TestB")]),
        PageOwner::Submitter,
        Path::new("/nowhere"),
    );
    assert_eq!(
        (page.matches("not yet implemented: Lab 2A</p>").count(), page.matches("<h3>").count()),
        (1, 2),
        "{page}"
    );
}

#[test]
fn students_do_not_see_notes_about_missing_sandbox_features() {
    let mut grade = grade_with_mixed_results();
    grade.notes.push("isolation: no Landlock here".to_owned());
    for (name, bytes) in crate::report::render_student_reports(&grade) {
        assert!(!String::from_utf8_lossy(&bytes).contains("Landlock"), "{name}");
    }
    assert!(!render_page(&grade, PageOwner::Submitter, Path::new("/nowhere")).contains("Landlock"));
}

#[test]
fn a_preview_shows_no_versions() {
    for is_preview in [false, true] {
        let mut grade = grade_with_mixed_results();
        grade.version.is_preview = is_preview;
        let reports = crate::report::render_student_reports(&grade).into_iter();
        let reports: Vec<u8> = reports.flat_map(|(_, bytes)| bytes).collect();
        let page = render_page(&grade, PageOwner::Submitter, Path::new("/nowhere"));
        for text in [&*String::from_utf8_lossy(&reports), &page] {
            assert_eq!(text.contains(&grade.version.tests), !is_preview, "{text}");
            assert_eq!(text.contains(&grade.version.policy), !is_preview, "{text}");
        }
    }
}

#[test]
fn late_days_and_corrections_are_explained() {
    let render = |owner| render_page(&grade_with_mixed_results(), owner, Path::new("/nowhere"));
    let late = late_student_score(18.0);
    let page = render(PageOwner::Student(&late));
    assert!(page.contains("<p>Zoë &lt;b&gt;</p><h1>18 <small>"), "{page}");
    let text = "The tests gave 20 points. 2 days late, 1 of them excused: 2 points deducted.";
    assert!(page.contains(text) && !page.contains("ada &amp; bob"), "{page}");
    assert!(page.contains("Your submission: lab &lt;1&gt;.zip"), "{page}");
    let corrected =
        FinalScore { reason: "accepted at home".to_owned(), ..late_student_score(28.0) };
    let page = render(PageOwner::Student(&corrected));
    assert!(page.contains("excused. Corrected by the staff: accepted at home."), "{page}");
    let page = render(PageOwner::Nobody);
    assert!(page.contains("<p>Points from the tests</p><h1>3.83 <small>"), "{page}");
}

#[test]
fn an_unfinished_grading_shows_no_score() {
    let grade = Grade { finished: false, ..grade_with_mixed_results() };
    let page = render_page(&grade, PageOwner::Submitter, Path::new("/nowhere"));
    assert!(page.contains("<h1>Not graded yet</h1>"), "{page}");
}

/// The page is safe to send. The test embeds a diagram with every character that could end its
/// attribute, and checks that the page loads nothing.
#[test]
fn an_embedded_diagram_cannot_escape_its_iframe() {
    let folder = tempfile::tempdir().expect("a folder");
    let drawn = "<!DOCTYPE html><script>\"' & &quot; </iframe></script>";
    std::fs::write(folder.path().join("cause.html"), drawn).expect("written");
    let mut grade = grade_with_mixed_results();
    grade.tests[2].cause = vec!["S0 crashes".to_owned(), "broken: no leader".to_owned()];
    grade.tests[2].picture = "cause.html".to_owned();
    let shown = render_page(&grade, PageOwner::Submitter, folder.path());
    assert!(shown.contains("<pre>S0 crashes\nbroken: no leader</pre>"), "{shown}");
    let (_, frame) = shown.split_once("sandbox=\"allow-scripts\" srcdoc=\"").expect("a frame");
    let (inside, _) = frame.split_once("\"></iframe>").expect("it ends");
    assert_eq!(html_escape::decode_html_entities(inside), drawn);
    assert!(
        !inside.contains('"')
            && !shown.contains("http://")
            && !shown.contains("https://")
            && !shown.contains("src=")
    );
    grade.tests[2].visibility = Visibility::Hidden;
    assert!(
        !render_page(&grade, PageOwner::Submitter, folder.path()).contains("<iframe"),
        "the page must not show the diagram of a hidden test"
    );
}
