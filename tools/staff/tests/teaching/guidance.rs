//! A workspace without guidance has no answer to a design question, until staff release one.

use std::{collections::BTreeSet, fs, path::Path};

use milestones::milestones_of;
use regex_lite::Regex;
use run_protocol::{
    TestKind,
    course::{Edition, is_my_test},
};
use staff::handout::{
    Handout, HandoutScope, Lab, ORIGINAL_FILES_ARCHIVE, anchors, find_workspace_root,
};
use test_support::{
    all_test_cases, assert_contains_all, output_to_string, run_lab_expecting_code,
    run_lab_expecting_refusal,
};

use super::{hand_in::run_lab, update_handout::shell};

/// Shorter clauses can be equal by chance.
const CLAUSE_LENGTH_MIN: usize = 50;

fn generate(scope: HandoutScope) -> Handout {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    Handout::new(&workspace, &scope).expect("a handout")
}

fn text_of(handout: &Handout, path: &str) -> String {
    let file = handout.files().find(|(other, _)| *other == Path::new(path));
    output_to_string(file.unwrap_or_else(|| panic!("{path} is missing")).1)
}

/// Returns the long clauses of a text, in a form that is the same in a page, a comment and a string.
fn clauses(text: &str) -> BTreeSet<String> {
    let words = |clause: &str| {
        let words = clause.split(|letter: char| !letter.is_alphanumeric());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").to_lowercase()
    };
    let all = text.split("\n\n").flat_map(|it| it.split(['.', '"', '|', ':', ';', '?']));
    let long = all.filter(|clause| clause.len() >= CLAUSE_LENGTH_MIN).map(words);
    long.filter(|clause| clause.len() >= CLAUSE_LENGTH_MIN).collect()
}

/// Returns the guidance of a lab, from the repository's pages, milestones and hints. A clause belongs to
/// the task instead if a page also has it outside its markers, or if the interface has it.
fn guidance_of(lab: Lab) -> BTreeSet<String> {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    let read = |path: &str| fs::read_to_string(workspace.join(path)).expect("it can be read");
    let regex = |pattern| Regex::new(pattern).expect("a valid expression");
    let (section, code) =
        (regex(r"(?s)<!-- guidance -->.*?<!-- /guidance -->"), regex(r"(?s)```.*?```"));
    let (row, mut guidance, mut task) = (lab.course_table_entry(), Vec::new(), Vec::new());
    for page in row.pages.iter().chain([&row.task_page]) {
        let page = code.replace_all(&read(page), "").into_owned();
        guidance.extend(section.find_iter(&page).map(|found| found.as_str().to_owned()));
        task.push(section.replace_all(&page, "").into_owned());
    }
    for milestone in row.steps().flat_map(milestones_of) {
        guidance.push(milestone.task.to_owned());
        guidance.extend(milestone.rules.iter().map(|rule| rule.statement.to_owned()));
    }
    let name = lab.solution_crate_name();
    task.push(shell(&workspace, &format!("cat tools/handout/blank-solutions/{name}/src/*.rs")));
    let hints = shell(&workspace, &format!("cat $(find tools/lab -path '*/labs/{name}.txt')"));
    for hint in hints.split("\n# ") {
        guidance.extend(hint.split("\n\n").skip(2).map(str::to_owned));
    }
    let answers = shell(&workspace, "grep -rh ' answer: \"' tools/lab/src");
    guidance.extend((lab == Lab::KVRAFT).then_some(answers));
    &clauses(&guidance.join("\n\n")) - &clauses(&task.join("\n\n"))
}

/// Returns the remedies in the messages of all suites.
fn remedies_of_suites() -> BTreeSet<String> {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    let sources = shell(&workspace, "cat $(grep -rl 'remedy: ' tests/suites)");
    let fields = sources.split("remedy: \"").skip(1).filter_map(|rest| rest.split('"').next());
    fields.flat_map(clauses).collect()
}

/// Returns the titles of the extra tests, which say what a solution must do.
fn titles_of_extra_tests() -> Vec<String> {
    let extra = all_test_cases().into_iter().filter(|case| case.kind == TestKind::Extra);
    let of_labs = extra.filter(|case| Lab::of_part(case.part).is_some() && !is_my_test(case.name));
    of_labs
        .filter(|case| case.title.contains(':'))
        .map(|case| format!("{:?}", case.title))
        .collect()
}

/// Returns a message that goes on after its finding to say what must be done, which belongs into
/// the field `remedy`.
fn unmarked_remedy(source: &str) -> Option<&str> {
    let goes_on =
        |text: &&str| text.split_once(". ").is_some_and(|(_, rest)| rest.contains(" must"));
    let is_finding = |text: &&str| text.starts_with(char::is_lowercase) && !text.contains("//");
    source.split('"').filter(is_finding).find(goes_on)
}

/// This includes the guidance of the other edition, whose labs are similar.
#[test]
fn no_file_has_any_of_the_guidance() {
    let mut guidance = remedies_of_suites();
    assert!(guidance.len() > 20, "only {} remedies were found", guidance.len());
    guidance.extend(Lab::ALL.into_iter().flat_map(guidance_of));
    assert!(guidance.len() > 300, "only {} clauses were found", guidance.len());
    let titles = titles_of_extra_tests();
    assert!(titles.len() > 100, "only {} titles were found", titles.len());
    let (mut leaks, mut searched) = (BTreeSet::new(), BTreeSet::new());
    for scope in Edition::ALL.map(|edition| HandoutScope::course(edition).without_guidance()) {
        let (handout, folder) = (generate(scope), tempfile::tempdir().expect("a folder"));
        handout.write(folder.path()).expect("it is empty");
        handout.check_pages().unwrap_or_else(|error| panic!("{error}"));
        // The packed files equal the others, so they need no search of their own.
        let compare = format!(
            "mkdir packed; tar -xzf {ORIGINAL_FILES_ARCHIVE} -C packed
            diff -rq packed . | grep -v '^Only in [.]' || true"
        );
        assert_eq!(shell(folder.path(), &compare), "");
        for (path, bytes) in handout.files().filter(|(_, it)| searched.insert(it.to_vec())) {
            let text = output_to_string(bytes);
            let mut found = &clauses(&text) & &guidance;
            if path.starts_with("tests/suites") && path.extension().is_some_and(|it| it == "rs") {
                found.extend(unmarked_remedy(&text).map(str::to_owned));
                found.extend(titles.iter().filter(|title| text.contains(*title)).cloned());
            }
            leaks.extend(found.iter().map(|clause| format!("{}: {clause}", path.display())));
            let names_a_bug = path.starts_with("tests/suites") && text.contains("/// Error:");
            let is_answer = path.ends_with("questions.md") || path.ends_with("demo.html");
            assert!(!names_a_bug && !is_answer, "{}", path.display());
        }
        let causes = text_of(&handout, "tests/framework/diagnosis/src/causes.rs");
        assert_eq!(causes.lines().find(|line| line.contains(" must ")), None);
        for step in scope.steps() {
            let section = milestones_of(step).last().expect("it has milestones").section;
            let table = format!("tools/milestones/src/{}.rs", step.lab().solution);
            assert_contains_all(&text_of(&handout, &table), &[&format!("section: {section:?}")]);
            assert!(anchors(&text_of(&handout, step.page)).contains(&section.into()), "{step:?}");
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}

/// Staff may release any lab, so no page may depend on the guidance of a lab that it does not
/// build on.
#[test]
fn the_pages_fit_whichever_lab_is_released() {
    let mut scopes = Vec::new();
    for edition in Edition::ALL {
        let course = HandoutScope::course(edition).without_guidance();
        let released = course.labs().map(|lab| course.with_guidance(lab.name()).expect("a lab"));
        scopes.extend(released);
        let parts = course.steps().into_iter().filter(|step| step.lab().solution == "raft");
        scopes.extend(parts.map(|step| course.with_guidance(step.name).expect("a part")));
        scopes.push(HandoutScope::blank(course.lab()).without_guidance());
    }
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    let mut wrong = BTreeSet::new();
    for scope in scopes {
        let error = Handout::check_pages_quickly(&workspace, &scope)
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default();
        wrong.extend(error.lines().map(str::to_owned));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_release_adds_the_guidance_of_one_lab_and_keeps_the_work() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let (folder, out) = (folder.path(), folder.path().to_str().expect("the path is UTF-8"));
    run_lab_expecting_code(0, &["handout", "--lab=2026", "--guidance=none", out]);
    let own = "raft/src/lib.rs raft/src/log.rs spring-2026/kvraft1/src/rsm.rs raft/STRUCTURE.md";
    shell(folder, &format!("echo '// mine' | tee -a {own}"));
    let work = || shell(folder, &format!("cat {own} raft/Cargo.toml"));
    let before = work();
    let hand_in = || {
        let output = run_lab(folder, &["hand-in", "--only-archive", "--lab=3"]);
        let printed = output_to_string(&[output.stdout, output.stderr].concat());
        // The only edit to a provided file is the answer in `STRUCTURE.md`.
        assert!(output.status.success() && printed.matches("edited").count() == 1, "{printed}");
    };
    hand_in();

    let refusal = run_lab_expecting_refusal(2, &["handout", "--update", "--guidance=4A", out]);
    assert_contains_all(&refusal, &["some of 1,2,3,3A,3B,3C,3D,4,5, but not `4A`"]);
    run_lab_expecting_code(0, &["handout", "--update", "--guidance=3B", out]);
    assert_contains_all(&run_lab_expecting_code(0, &["handout", "--update", out]), &["up to date"]);
    for (step, is_released) in
        Lab::RAFT.course_table_entry().steps().zip([true, true, false, false])
    {
        let first = &milestones_of(step)[0];
        let text = shell(folder, &format!("cat {} tools/milestones/src/raft.rs", step.page));
        let found =
            [anchors(&text).contains(&first.section.into()), text.contains(first.rules[0].id)];
        assert_eq!(found, [is_released; 2], "{step:?}");
    }
    let patterns = shell(folder, "cat docs/src/rust-patterns.md labrpc/examples/patterns/*");
    assert!(patterns.contains("fn deliver(") && !patterns.contains("waiters.insert("));
    let printed = run_lab_expecting_code(0, &["handout", "--update", "--guidance=3", out]);
    assert_contains_all(&printed, &["kept your work in raft"]);
    assert_eq!(work(), before);
    assert!(!folder.join("before-update").exists());
    hand_in();
    let all = "cat docs/src/*.md raft/*.md $(find tools -name '*.txt') tools/milestones/src/*";
    let present = clauses(&shell(folder, all));
    let [raft, shards] =
        ["raft1", "shardkv1"].map(|it| guidance_of(Lab::named(it).expect("a lab")));
    assert!((&raft & &present).len() * 10 > raft.len() * 9, "Raft's guidance is missing");
    assert_eq!(&(&shards - &raft) & &present, BTreeSet::new());
    assert!(folder.join("docs/demo.html").exists());

    // A later update remembers the release, and the last one leaves an ordinary workspace.
    assert_contains_all(&run_lab_expecting_code(0, &["handout", "--update", out]), &["up to date"]);
    run_lab_expecting_code(0, &["handout", "--update", "--guidance=full", out]);
    assert_eq!(work(), before);
    for (path, bytes) in generate(HandoutScope::course(Edition::Spring2026)).files() {
        let is_exempt = own.split(' ').chain(["Cargo.lock"]).any(|name| path == Path::new(name));
        let is_ours = fs::read(folder.join(path)).is_ok_and(|local| local == bytes);
        assert!(is_exempt || is_ours, "{}", path.display());
    }
}
