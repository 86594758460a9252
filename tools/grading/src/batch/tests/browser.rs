//! Uses `index.html` in a real browser.

use itertools::Itertools;
use test_support::BrowserPage;

use super::*;

/// A team with a late member and an override, a second upload, a student without a submission,
/// and one whose grading fails.
const CLASS_LIST_CSV: &str = "name,submission,late days (2),points (2),reason (2)\n\
    Ada,team #1?,3,,\nZoë,team #1?,,18,was ill\nBob,bob_2_6_new,,,\nCyd,,,,\nDi,refused,,,\n";

/// Returns the names in the visible rows of the main table.
fn visible_names(page: &mut BrowserPage) -> serde_json::Value {
    page.evaluate(
        "[...document.querySelectorAll('#students tbody tr')]
            .filter(row => row.offsetHeight > 0).map(row => row.cells[0].innerText).join(' ')",
    )
}

/// Leaves the page and loads its address again, as the Back button does for a local file.
fn leave_and_return(page: &mut BrowserPage) {
    let address = page.evaluate("location.href");
    page.navigate_to("about:blank");
    page.navigate_to(address.as_str().expect("an address"));
}

/// Grades the class, and opens its overview. Also returns the overview's address.
fn open_overview(stage: &Fixture) -> Option<(BrowserPage, String)> {
    for (name, points) in [("team #1?", 20.0), ("bob_2_5_old", 20.0), ("bob_2_6_new", 9.0)] {
        stage.add_submission(name, points);
    }
    let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
    let code = grade_all_with_command(&stage.options_with_class(CLASS_LIST_CSV), &command, None);
    assert_eq!(code.expect("it can be written"), FAILED);
    let address = format!("file://{}", stage.path("out/index.html").display());
    Some((BrowserPage::open(&address, (1280, 800))?, address))
}

#[test]
fn the_overview_can_be_filtered_and_sorted_and_all_its_links_work() {
    let stage = Fixture::new(&["refused"]);
    let Some((mut page, address)) = open_overview(&stage) else { return };
    assert_eq!(page.evaluate("document.title"), "Grades for 2");
    assert_eq!(visible_names(&mut page), "Ada Zoë Bob Cyd Di");
    page.click("#students th:nth-child(2)");
    assert_eq!(visible_names(&mut page), "Bob Ada Zoë Cyd Di");

    // With only the keyboard: pass the link to the workbook, filter, and sort by the points.
    leave_and_return(&mut page);
    assert_eq!(visible_names(&mut page), "Bob Ada Zoë Cyd Di", "the order must be kept");
    ["Tab", "Tab"].into_iter().for_each(|key| page.press_key(key));
    page.type_text("TEAM");
    assert_eq!(visible_names(&mut page), "Ada Zoë");
    ["Tab", "Tab", "Enter"].into_iter().for_each(|key| page.press_key(key));
    assert_eq!(visible_names(&mut page), "Zoë Ada");
    page.click("#filter");
    page.type_text(" zoe");
    assert_eq!(visible_names(&mut page), "Zoë");

    leave_and_return(&mut page);
    assert_eq!(visible_names(&mut page), "Zoë", "the filter must be kept");

    let links = page.evaluate("[...document.links].map(link => link.href)");
    let links = links.as_array().expect("a list").iter().filter_map(|link| link.as_str());
    let (workbooks, others): (Vec<_>, Vec<_>) = links.partition(|link| link.ends_with(".xlsx"));
    // The browser would download the workbook instead of showing it.
    assert_eq!(workbooks, [address.replace("index.html", "grades.xlsx")]);
    assert!(stage.path("out/grades.xlsx").is_file());
    let headings = others.iter().map(|link| {
        page.navigate_to(link);
        page.evaluate("(document.querySelector('h1') ?? document.body).innerText.trim()")
    });
    let students =
        ["18 of 20 points", "14 of 20 points", "9 of 20 points", "Not graded", "Not graded"];
    let submissions =
        ["20 of 20 points", "9 of 20 points", "error: no such lab", "20 of 20 points"];
    assert_eq!(headings.collect_vec(), [&students[..], &submissions].concat());
}

#[test]
fn the_filter_finds_identifiers_and_names_without_their_special_letters() {
    let stage = Fixture::new(&["Bo"]);
    let list =
        "name,number,e-mail,username\nŁukasz,50123,,\nSøren,,s19@x.edu,\nYıldız,,,owl7\nBo\n";
    class::run_grade_all(&stage, &stage.options_with_class(list));
    let address = format!("file://{}", stage.path("out/index.html").display());
    let Some(mut page) = BrowserPage::open(&address, (1280, 800)) else { return };
    for (name, filters) in [
        ("Łukasz", ["lukasz", "50123"]),
        ("Søren", ["søren", "s19@x.edu"]),
        ("Yıldız", ["yildiz", "owl7"]),
    ] {
        for filter in filters {
            page.evaluate(&format!("filter.value = '{filter}'; filter.oninput()"));
            assert_eq!(visible_names(&mut page), name, "{filter}");
        }
    }
}
