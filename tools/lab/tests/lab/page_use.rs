//! Tests the pages' shortcuts, links, folding, dark mode, printing and narrow layout. If no browser
//! is installed, the tests print a note and pass.
//!
//! `lab` writes the pages of real runs, and a browser loads them. An appended script acts as the
//! reader, and records what it sees in attributes of the body.

use std::{
    fs,
    path::{Path, PathBuf},
};

use test_support::{
    LabRunner, assert_contains_all, load_page_in_browser, output_to_string, run_lab_expecting_code,
};

/// The browser option that grants 3000 ms of virtual time, without which a headless browser
/// produces no animation frames.
const VIRTUAL_TIME_OPTION: &str = "--virtual-time-budget=3000";

/// The browser option that selects dark mode.
const DARK_MODE_OPTION: &str = "--blink-settings=preferredColorScheme=0";

/// JavaScript helpers: `note` records a result in an attribute of the body, `press` presses a key,
/// and `fits` returns whether the page fits the window's width.
const SCRIPT_HELPERS: &str = "
const note = (name, value) => { document.body.dataset[name] = String(value); };
const press = (key, target = window) => target.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }));
const fits = () => document.documentElement.scrollWidth <= window.innerWidth
  && [...document.querySelectorAll('aside, table, nav, header')].every((one) => one.scrollWidth <= one.clientWidth + 1);
";

/// Loads a page at the URL fragment `fragment`, runs `script`, and returns the start tag of the
/// body. Returns `None` if no browser is installed.
fn body_tag_after_script(
    page: &Path,
    fragment: &str,
    script: &str,
    options: &[&str],
) -> Option<String> {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let copy = page.with_extension("read.html");
    let whole =
        fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()));
    let end = format!("<script>{SCRIPT_HELPERS}{script}</script></body>");
    fs::write(&copy, whole.replace("</body>", &end)).expect("a temporary directory");
    let address = PathBuf::from(format!("{}{fragment}", copy.display()));
    let (dom, log) =
        load_page_in_browser(&address, folder.path(), &[&[VIRTUAL_TIME_OPTION], options].concat())?;
    let errors = &dom[dom.find("<pre id=\"errors\"").expect("a place for errors")..];
    assert!(errors.starts_with("<pre id=\"errors\" role=\"alert\"></pre>"), "{}", &errors[..300]);
    assert!(dom.contains("data-state=\"ready\""), "the script did not run to its end: {log}");
    assert!(!log.contains("CONSOLE"), "the page wrote to the browser console: {log}");
    let body = &dom[dom.find("<body").expect("a body")..];
    Some(body[..body.find('>').expect("it ends")].to_owned())
}

/// Runs a fixture that fails, and returns its trace.
fn trace_of_failing_test(lab: &LabRunner, test: &str) -> PathBuf {
    let output = lab.run(&["test", test, "--seed=1"]);
    assert_eq!(
        output.status.code(),
        Some(1),
        "{}{}",
        output_to_string(&output.stdout),
        output_to_string(&output.stderr)
    );
    lab.folder.path().join(format!("lab/3A-{test}-1.jsonl"))
}

/// Runs `lab view` on a trace, and returns the path of the page.
fn run_lab_view(lab: &LabRunner, trace: &Path) -> PathBuf {
    let output = lab.run(&["view", &trace.display().to_string()]);
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    trace.with_extension("html")
}

/// Runs `lab logs` on a trace with the options `more`, and returns its output.
fn run_lab_logs(lab: &LabRunner, trace: &Path, more: &[&str]) -> String {
    let output = lab.run(&[&["logs", &trace.display().to_string()], more].concat());
    output_to_string(&output.stdout)
}

/// A history page names its run and replay command, uses the trace's times, and links to the same
/// time in the diagram and back.
#[test]
fn the_history_page_and_the_diagram_link_to_each_other() {
    let lab = LabRunner::new();
    let trace = trace_of_failing_test(&lab, "TestFixtureStale3A");
    let history = trace.with_file_name("3A-TestFixtureStale3A-1-history.html");
    let script = "
        note('run', element('run').textContent);
        note('replay', element('replay').querySelector('code').textContent);
        note('link', element('bad-in-view').firstElementChild.getAttribute('href'));
        const bad = data.operations[data.first_bad];
        note('called', data.micros[bad.from]);
        note('words', describeOperation(data.first_bad).join(' '));
        press('s');
        note('suspect', view.chosen === data.first_bad && !element('chosen').hidden);
        press('/');
        element('search').value = 'newer';
        press('Enter', element('search'));
        note('found', data.operations[view.chosen].text);";
    let Some(body) = body_tag_after_script(&history, "", script, &[]) else { return };
    assert_contains_all(
        &body,
        &["data-run=\"TestFixtureStale3A (3A) · seed 1 · virtual clock\"", "data-suspect=\"true\""],
    );
    assert_contains_all(
        &body,
        &["data-replay=\"make test-3A TEST=3A/TestFixtureStale3A SEED=1\"", "put('k', 'newer')"],
    );
    run_lab_expecting_code(1, &["test", "3A/TestFixtureStale3A", "--seed=1"]);
    // The page shows the same times as the trace.
    let called = body_data_attribute(&body, "called");
    let shown = run_lab_logs(&lab, &trace, &["--list", "--topic=TEST"]);
    assert_contains_all(
        &shown,
        &[&format!("since={called}"), "not linearizable", "get('k') -> 'old'"],
    );
    assert_contains_all(
        &body,
        &[&format!("from {:.3} s to ", called.parse::<f64>().expect("microseconds") / 1e6)],
    );
    // The link must open an existing diagram at the same time in the run.
    let link = body_data_attribute(&body, "link");
    let (name, fragment) = link.split_at(link.find('#').expect("a moment"));
    assert_eq!(name, "3A-TestFixtureStale3A-1.html");
    let script = "
        note('moment', element('moment').textContent);
        note('back', element('history').hidden ? '' : element('history').getAttribute('href'));
        press('Escape');
        press('s');
        note('suspect', element('what').textContent);";
    let fragment = fragment.replace("&amp;", "&");
    let Some(body) = body_tag_after_script(&trace.with_file_name(name), &fragment, script, &[])
    else {
        return;
    };
    let moment: f64 =
        fragment["#t=".len()..].split('&').next().expect("a number").parse().expect("seconds");
    assert_contains_all(
        &body,
        &[
            &format!("data-moment=\"At {moment:.3} s\""),
            "not linearizable: client 1, get('k') -&gt; 'old'",
        ],
    );
    let back = body_data_attribute(&body, "back");
    assert_eq!(back, format!("3A-TestFixtureStale3A-1-history.html#t={moment:.6}"));
    let script = "note('cursor', formatTime(view.cursor));";
    let Some(body) =
        body_tag_after_script(&history, &back[back.find('#').expect("a moment")..], script, &[])
    else {
        return;
    };
    let cursor: f64 =
        body_data_attribute(&body, "cursor").trim_end_matches(" s").parse().expect("seconds");
    assert!((cursor - moment).abs() < 0.01, "{cursor} is not {moment}");
}

/// Returns the value of the attribute `data-NAME` in the body's start tag.
fn body_data_attribute(body: &str, name: &str) -> String {
    let begin = format!("data-{name}=\"");
    let at =
        body.find(&begin).unwrap_or_else(|| panic!("the script did not record {name}: {body}"))
            + begin.len();
    body[at..at + body[at..].find('"').expect("an end")].to_owned()
}

/// Two minutes of failed elections are folded into a few lines with a count, in the logs and on the
/// page. The test also covers the shortcuts and a narrow window.
#[test]
fn two_minutes_of_failed_elections_are_folded_into_a_few_lines() {
    let lab = LabRunner::new();
    let trace = trace_of_failing_test(&lab, "TestFixtureNoMajority3A");
    for more in [&["--list"][..], &["--list", "--messages"], &["--list", "--first-bad"]] {
        let shown = run_lab_logs(&lab, &trace, more);
        assert!(shown.lines().count() < 500, "{} lines: {shown}", shown.lines().count());
        assert_contains_all(
            &shown,
            &[
                "elections without a winner (candidates 0, 1, 4; terms ",
                "entries appended by 3, none committed",
            ],
        );
        assert_contains_all(&shown, &["test took longer than 120 seconds"]);
    }
    assert!(
        run_lab_logs(&lab, &trace, &["--list", "--messages", "--unfolded"]).lines().count()
            > 40_000
    );
    let script = "
        note('fold', view.fold);
        showWholeRun();
        draw();
        note('folds', foldsDrawn.length);
        note('visible', document.body.dataset.marksVisible);
        const seen = [];
        for (let more = 0; more < 6; more++) { press('j'); seen.push(view.lane === null ? '-' : data.lanes[view.lane].name); }
        note('servers', seen.join(' '));
        press('k');
        press('p');
        note('server', data.lanes[ev.lane[view.selected]].name);
        press('p');
        note('stays', data.lanes[ev.lane[view.selected]].name);
        press('Escape');
        press('/');
        note('focus', document.activeElement.id);
        element('search').value = 'votes for 1';
        press('Enter', element('search'));
        note('found', strings[ev.label[view.selected]]);
        const first = view.selected;
        press('Enter', element('search'));
        note('further', view.selected > first);
        element('search').value = 'line 7';
        press('Enter', element('search'));
        note('line', ev.line[view.selected]);
        element('search').value = 'no such words';
        press('Enter', element('search'));
        note('missing', element('search').classList.contains('missing'));
        press('s');
        note('suspect', view.selected === data.failure);
        note('fits', fits());";
    let Some(body) =
        body_tag_after_script(&run_lab_view(&lab, &trace), "", script, &["--window-size=1000,900"])
    else {
        return;
    };
    for shown in ["fold", "further", "missing", "suspect", "fits"] {
        assert_contains_all(&body, &[&format!("data-{shown}=\"true\"")]);
    }
    assert_contains_all(
        &body,
        &[
            "data-servers=\"0 1 2 3 4 -\"",
            "data-server=\"4\"",
            "data-stays=\"4\"",
            "data-focus=\"search\"",
        ],
    );
    assert_contains_all(&body, &["data-found=\"votes for 1\"", "data-line=\"7\""]);
    let visible: u64 = body_data_attribute(&body, "visible").parse().expect("a number");
    assert!(visible < 200 && body_data_attribute(&body, "folds") != "0", "{body}");
}

/// The pages follow the system's dark mode, but print on one white sheet.
#[test]
fn pages_support_dark_mode_and_have_a_white_background_when_printed() {
    let lab = LabRunner::new();
    let trace = trace_of_failing_test(&lab, "TestFixtureStale3A");
    let script = "
        const ground = () => getComputedStyle(document.body).backgroundColor;
        note('scheme', `${ground()} ${colours.panel}`);
        window.dispatchEvent(new Event('beforeprint'));
        note('paper', colours.panel);
        window.dispatchEvent(new Event('afterprint'));
        note('after', colours.panel);
        note('fits', fits());";
    for page in
        [run_lab_view(&lab, &trace), trace.with_file_name("3A-TestFixtureStale3A-1-history.html")]
    {
        for (scheme, shown) in [
            (DARK_MODE_OPTION, "rgb(21, 24, 28) #1d2127"),
            ("--hide-scrollbars", "rgb(247, 247, 244) #ffffff"),
        ] {
            let Some(body) =
                body_tag_after_script(&page, "", script, &[scheme, "--window-size=1000,900"])
            else {
                return;
            };
            assert_contains_all(
                &body,
                &[
                    &format!("data-scheme=\"{shown}\""),
                    "data-paper=\"#ffffff\"",
                    "data-fits=\"true\"",
                ],
            );
            assert!(shown.ends_with(&body_data_attribute(&body, "after")), "{body}");
        }
        let sheet = page.with_extension("pdf");
        let option = format!("--print-to-pdf={}", sheet.display());
        let folder = tempfile::tempdir().expect("a temporary directory");
        if load_page_in_browser(
            &page,
            folder.path(),
            &[VIRTUAL_TIME_OPTION, DARK_MODE_OPTION, &option],
        )
        .is_none()
        {
            return;
        }
        let paper = fs::read(&sheet).expect("what was printed");
        assert!(output_to_string(&paper).contains("/Count 1\n"), "{} sheets", page.display());
    }
}
