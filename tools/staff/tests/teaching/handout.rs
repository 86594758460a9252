//! Checks what each handout contains, and what it must not contain.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ffi::OsStr,
    fs,
    path::Path,
    process::Command,
    sync::OnceLock,
};

use milestones::{Function, Guide, UnitTest, milestones_of};
use regex_lite::Regex;
use run_protocol::course::Edition;
use staff::handout::{
    Handout, HandoutScope, HandoutStyle, KvraftKind, Lab, find_workspace_root, recorded_scope,
};
use toml_edit::{DocumentMut, Item, TableLike};
use xtask::workspace::WorkspaceKind;

/// Lines up to this length, such as `}` and `return;`, reveal nothing about a solution.
const TRIVIAL_LINE_LENGTH_MAX: usize = 20;

/// The files that may be in the top folder of a handout.
const TOP_LEVEL_FILES: [&str; 17] = [
    ".gitattributes",
    ".gitignore",
    ".helix/languages.toml",
    ".ignore",
    ".vscode/launch.json",
    ".vscode/settings.json",
    ".vscode/tasks.json",
    ".zed/settings.json",
    "Cargo.lock",
    "Cargo.toml",
    "HANDOUT.md",
    "LICENSE",
    "Makefile",
    "README.md",
    "clippy.toml",
    "rust-toolchain.toml",
    "rustfmt.toml",
];

/// A handout with its first part and its scope.
pub(super) type GeneratedHandout = (&'static str, HandoutScope, Handout);

/// Returns every possible handout.
pub(super) fn all_handouts() -> impl Iterator<Item = &'static GeneratedHandout> {
    static ALL: OnceLock<Vec<GeneratedHandout>> = OnceLock::new();
    ALL.get_or_init(generate_all_handouts).iter()
}

fn generate_all_handouts() -> Vec<GeneratedHandout> {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    let scopes = Lab::ALL.into_iter().flat_map(|lab| {
        let later =
            lab.parts()[1..].iter().filter_map(move |part| HandoutScope::guided(lab, Some(part)));
        HandoutScope::all_kinds(lab).chain(later)
    });
    let generate = |scope: HandoutScope| match Handout::new(&workspace, &scope) {
        Ok(handout) => (scope.parts()[0], scope, handout),
        Err(error) => panic!("{scope:?}: {error}"),
    };
    scopes.chain(Edition::ALL.map(HandoutScope::course)).map(generate).collect()
}

/// Returns the handout with this scope.
pub(super) fn handout_of(scope: HandoutScope) -> &'static Handout {
    &all_handouts().find(|(_, other, _)| *other == scope).expect("there is such a handout").2
}

/// Returns the guided handouts.
fn guided_handouts() -> impl Iterator<Item = &'static GeneratedHandout> {
    all_handouts().filter(|(_, scope, _)| scope.style() == HandoutStyle::Guided)
}

/// Returns the files of a handout as text.
fn file_texts(handout: &Handout) -> BTreeMap<&Path, String> {
    handout
        .files()
        .map(|(path, bytes)| (path, String::from_utf8_lossy(bytes).into_owned()))
        .collect()
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "rs")
}

/// Returns a line without its indentation, comment markers and quotation marks.
fn strip_indentation_and_markers(line: &str) -> &str {
    line.trim_start_matches([' ', '\t', '/', '!', '*', '>', '`']).trim_end_matches([' ', '`'])
}

/// Counts how often each non-trivial line occurs in these texts.
fn count_lines<'a>(
    texts: impl IntoIterator<Item = &'a String>,
    is_wanted: impl Fn(&str) -> bool,
) -> HashMap<&'a str, usize> {
    let mut counted = HashMap::new();
    let lines = texts
        .into_iter()
        .flat_map(|text| text.lines())
        .filter(|line| is_wanted(line))
        .map(strip_indentation_and_markers);
    let lines = lines.filter(|line| line.chars().count() > TRIVIAL_LINE_LENGTH_MAX);
    lines.for_each(|line| *counted.entry(line).or_default() += 1);
    counted
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

fn is_code(line: &str) -> bool {
    !is_comment(line)
}

/// No line of a removed body remains in any file, whether as code, as a comment or as prose. Each
/// line is counted in the reference, in the removed code and in the handout. It may remain only as
/// often as it also occurs outside the removed code, and never in a page. The exception is a line
/// that a placeholder needs too.
#[test]
fn no_line_of_the_solution_remains() {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    for (part, scope, handout) in guided_handouts() {
        let texts = file_texts(handout);
        let (code, pages): (Vec<_>, Vec<_>) = texts.iter().partition(|(path, _)| is_rust(path));
        let originals: Vec<String> = code
            .iter()
            .filter_map(|(path, _)| fs::read_to_string(workspace.join(path)).ok())
            .collect();
        let code: Vec<&String> = code.into_iter().map(|(_, text)| text).collect();
        let mut lines = count_lines(handout.removed_code(), is_code);
        let placeholders =
            guides_of(scope).flat_map(|it| it.writes).filter_map(|it| it.placeholder);
        for line in placeholders.flat_map(str::lines) {
            lines.remove(line.trim());
        }
        assert!(lines.len() > 10, "{part}: only {} lines were cut", lines.len());
        let (original, left) =
            (count_lines(&originals, is_code), count_lines(code.iter().copied(), |_| true));
        for (line, times) in &lines {
            let elsewhere = original[line] - times;
            let left = left.get(line).copied().unwrap_or(0);
            assert!(left <= elsewhere, "{part}: {line:?} is left {left} times, not {elsewhere}");
            let named = pages.iter().find(|(_, text)| elsewhere == 0 && text.contains(line));
            assert_eq!(named.map(|(path, _)| path), None, "{part}: {line:?} is in a page");
        }
        let (original, left) = (count_lines(&originals, is_comment), count_lines(code, is_comment));
        for (line, times) in count_lines(handout.removed_code(), is_comment) {
            let left = left.get(line).copied().unwrap_or(0);
            assert!(
                left <= original[line] - times,
                "{part}: the comment {line:?} is left {left} times"
            );
        }
    }
}

/// Every test in a guided lab belongs to a milestone that lists its function, and is in one target.
#[test]
fn a_guided_lab_has_only_the_unit_tests_of_its_milestones() {
    for scope in Lab::ALL.into_iter().filter_map(|lab| HandoutScope::guided(lab, None)) {
        let (lab, mut names, mut folders) = (scope.lab(), BTreeSet::new(), BTreeSet::new());
        for (path, text) in file_texts(handout_of(scope)) {
            let Ok(inner) = path.strip_prefix(lab.folder()) else { continue };
            if !is_rust(path) || inner == Path::new("tests/lab.rs") {
                continue;
            }
            let marked = UnitTest::find_all(&text, lab.course_table_entry());
            let count = text.matches("#[test]").count() + text.matches("#[tokio::test").count();
            assert_eq!(marked.len(), count, "the marks and the tests in {}", path.display());
            for test in marked {
                let test =
                    test.unwrap_or_else(|line| panic!("{}:{line}: wrong mark", path.display()));
                let guide = Guide::of(test.step, test.milestone).expect("the lab is guided");
                let is_listed =
                    guide.writes.iter().chain(guide.revises).any(|it| it.is(&test.functions[0]));
                assert!(is_listed && test.sentence.ends_with('.'), "{test:?}");
                assert!(names.insert(test.name), "{}: a name is used twice", path.display());
                folders.insert(inner.iter().next());
            }
        }
        assert_eq!(folders.len(), 1, "{lab}");
    }
}

/// Every function with a `// lab:` comment becomes a stub, and no helper remains. The comments are
/// counted as text, so that the test does not rely on the parser that removes the bodies.
#[test]
fn every_marked_function_is_stubbed_out_or_removed() {
    let marker = Regex::new(r"(?m)^ *// lab: (\w+)").expect("a valid expression");
    let todo =
        Regex::new(r#"(?:todo!\("|// )Lab \w+: (?:write|replace) "#).expect("a valid expression");
    for (part, scope, handout) in guided_handouts() {
        let (mut marked, mut stubs) = (0, 0);
        for (path, text) in
            file_texts(handout).iter().filter(|(path, _)| path.starts_with(scope.lab().folder()))
        {
            let own = marker.captures_iter(text).filter(|found| scope.parts().contains(&&found[1]));
            marked += own.count();
            stubs += todo.find_iter(text).count();
            for part in scope.parts() {
                let helper = format!("// lab: {part}, helper");
                assert!(!text.contains(&helper), "{part}: a helper is left in {}", path.display());
            }
        }
        assert!(
            marked > 0 && marked == stubs,
            "{part}: {marked} functions are marked, {stubs} are cut"
        );
        let named: usize = guides_of(scope).map(|guide| guide.writes.len()).sum();
        assert_eq!(named, stubs, "{part}: the milestones name others");
    }
}

fn guides_of(scope: &HandoutScope) -> impl Iterator<Item = &'static Guide> {
    scope.steps().into_iter().flat_map(Guide::all_of).map(|(_, guide)| guide)
}

/// A milestone has at most five new functions, revises only earlier ones, and names only given
/// items that the handout has.
#[test]
fn every_guided_milestone_names_its_functions() {
    for scope in Lab::ALL.into_iter().filter_map(|lab| HandoutScope::guided(lab, None)) {
        let count: usize = scope.steps().iter().map(|step| milestones_of(step).len()).sum();
        assert_eq!(guides_of(&scope).count(), count, "{}", scope.lab());
        let (texts, mut written) = (file_texts(handout_of(scope)), Vec::<&Function>::new());
        let sources = texts.iter().filter(|(path, _)| is_rust(path) && !path.starts_with("tools"));
        let code: String =
            sources.flat_map(|(_, text)| text.lines().filter(|it| is_code(it))).collect();
        for guide in guides_of(&scope) {
            assert!(guide.writes.len() <= 5, "{guide:?}");
            assert!(!guide.writes.is_empty() || !guide.revises.is_empty(), "{guide:?}");
            assert!(
                guide.revises.iter().all(|it| written.iter().any(|old| old.is(it))),
                "{guide:?}"
            );
            written.extend(guide.writes);
            for word in guide.given.iter().flat_map(|item| item.split("::")) {
                assert!(code.contains(word), "{}: there is no {word}", guide.step);
            }
        }
    }
}

/// No comment or page of a guided lab mentions a function or a folder that was left out.
#[test]
fn a_guided_lab_mentions_no_absent_code() {
    let mut found = BTreeSet::new();
    for (_, scope, handout) in guided_handouts() {
        let helpers = handout.removed_code().iter().filter_map(|code| code.split_once("fn "));
        let helpers = helpers.filter_map(|(_, rest)| rest.split(['(', '<']).next());
        let absent: Vec<_> = helpers
            .map(|name| format!("{name}`"))
            .chain(["`helper`", "real/", "benches"].map(str::to_owned))
            .collect();
        let pages: Vec<_> = scope.steps().iter().map(|step| Path::new(step.page)).collect();
        for (path, text) in file_texts(handout) {
            let folder = Path::new(scope.lab().folder());
            if path.starts_with(folder.join("src"))
                || path == folder.join("README.md")
                || pages.contains(&path)
            {
                let mentioned = absent.iter().filter(|name| text.contains(*name));
                found.extend(mentioned.map(|name| format!("{}: {name}", path.display())));
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

/// The crates that a lab builds on are the reference's, apart from the real servers. With
/// `--kvraft=course`, Lab 3 is the plain solution instead, and the controller's manifest differs.
#[test]
fn a_handout_includes_solutions_of_earlier_labs() {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    for (part, scope, handout) in all_handouts() {
        if scope.is_course() {
            continue;
        }
        let lower = scope.lab().prerequisites().map(Lab::folder);
        for folder in lower.chain(["labgob", "labrpc"]) {
            let files = handout
                .files()
                .filter(|(path, _)| path.starts_with(folder) && !is_markdown_file(path));
            let files: Vec<_> = files.collect();
            assert!(files.len() > 2, "{part}: {folder} is missing");
            let is_course = scope.kvraft_kind() == KvraftKind::Course;
            let original = |path: &Path| match path.strip_prefix("shardctrler/layers") {
                Ok(inside) => workspace.join("kvraft").join(inside),
                Err(_) if is_course && folder == "kvraft" => {
                    workspace.join("tests/solutions").join(format!("classic-{}", path.display()))
                }
                Err(_) => workspace.join(path),
            };
            let is_manifest =
                |path: &Path| path.starts_with("shardctrler") && path.ends_with("Cargo.toml");
            for (path, bytes) in
                files.into_iter().filter(|(path, _)| !is_course || !is_manifest(path))
            {
                let original = fs::read(original(path)).expect("the file can be read");
                let (original, bytes) =
                    (without_lints(path, &original), without_lints(path, bytes));
                let is_same = original == bytes || lacks_only_feature_gated_code(&original, &bytes);
                assert!(is_same, "{part}: {} differs from the reference", path.display());
            }
        }
    }
}

/// Returns a file's content, without the table `lints` if the file is a manifest. A handout has more
/// lenient lints than the reference.
fn without_lints(path: &Path, bytes: &[u8]) -> Vec<u8> {
    if !path.ends_with("Cargo.toml") {
        return bytes.to_vec();
    }
    let manifest = String::from_utf8_lossy(bytes).parse::<toml_edit::DocumentMut>();
    let mut manifest = manifest.expect("the manifest is valid");
    manifest.remove("lints");
    manifest.to_string().into_bytes()
}

/// Returns whether `handed_out` is `original` without its feature-gated code. The check is
/// approximate: the original must mention a feature, and `handed_out` may only lack lines.
fn lacks_only_feature_gated_code(original: &[u8], handed_out: &[u8]) -> bool {
    let (original, handed_out) =
        (String::from_utf8_lossy(original), String::from_utf8_lossy(handed_out));
    let mut lines = original.lines();
    // A block that has become empty is closed on the line that opens it.
    let is_there = |line: &str| {
        let opened = line.strip_suffix("{}").map(|opened| format!("{opened}{{"));
        lines.any(|one| one == line || Some(one) == opened.as_deref())
    };
    original.contains("feature") && handed_out.lines().all(is_there)
}

fn is_markdown_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

/// The crates other than labs and suites that a handout may contain.
const FRAMEWORK_CRATES: &[&str] = &[
    "labgob",
    "labrpc",
    "support/known-tokio",
    "support/labgob-layout",
    "support/plain-text",
    "support/raft-storage",
    "tests/framework/clients",
    "tests/framework/cluster",
    "tests/framework/cluster-core",
    "tests/framework/diagnosis",
    "tests/framework/linearizability",
    "tests/framework/run-protocol",
    "tests/framework/referee",
    "tests/framework/simulator",
    "tests/framework/trace",
    "tests/isolation/isolation-host",
    "tests/isolation/kvraft-host",
    "tests/isolation/kvraft1-host",
    "tests/isolation/kvsrv1-host",
    "tests/isolation/isolation-protocol",
    "tests/isolation/isolation-proxy",
    "tests/isolation/raft-host",
    "tests/isolation/shardctrler-host",
    "tests/isolation/shardkv-host",
    "tests/isolation/shardkv1-host",
    "tests/suites/ground-suite",
    "tools/course",
    "tools/milestones",
    "tools/progress",
    "tools/runner",
];

/// The other crates that a handout may contain, but without their tests.
const TOOL_CRATES: &[&str] = &[
    "tests/suites/my-tests",
    "tools/check",
    "tools/grading",
    "tools/handout",
    "tools/lab",
    "tools/play",
    "tools/search",
    "tools/watch",
    "tools/xtask",
];

/// Returns the folders of the solutions that each handout may contain. This list is independent of
/// the table of labs, so that a mistake in the table cannot publish a solution.
fn allowed_solution_folders(scope: &HandoutScope) -> &'static [&'static str] {
    const KVSRV1_FOLDER: &str = "spring-2026/kvsrv1";
    const KVRAFT1_FOLDER: &str = "spring-2026/kvraft1";
    match scope.lab().name() {
        // `blank.rs` checks that the labs of a whole course are blank.
        "4B" if scope.is_course() => &["mapreduce", "raft", "kvraft", "shardctrler", "shardkv"],
        "shardkv1" if scope.is_course() => {
            &["mapreduce", KVSRV1_FOLDER, "raft", KVRAFT1_FOLDER, "spring-2026/shardkv1"]
        }
        "1" | "mr" => &["mapreduce"],
        "2" | "raft1" => &["raft"],
        "3" => &["raft", "kvraft"],
        "4A" => &["raft", "kvraft", "shardctrler"],
        "4B" => &["raft", "kvraft", "shardctrler", "shardkv"],
        "kvsrv1" => &[KVSRV1_FOLDER],
        "kvraft1" => &[KVSRV1_FOLDER, "raft", KVRAFT1_FOLDER],
        "shardkv1" => &[KVSRV1_FOLDER, "raft", "kvraft", KVRAFT1_FOLDER, "spring-2026/shardkv1"],
        other => panic!("list the solutions that a handout of {other} may contain"),
    }
}

/// Files that concern only the reference are omitted. The test lists what is allowed, so it also
/// covers files that are added later.
#[test]
fn only_known_files_are_handed_out() {
    for (part, scope, handout) in all_handouts() {
        let solutions = allowed_solution_folders(scope);
        let labs = || Lab::ALL.into_iter().filter(|lab| solutions.contains(&lab.folder()));
        let suites = labs()
            .map(Lab::course_table_entry)
            .flat_map(run_protocol::course::Lab::folders_with_tests);
        let crates: Vec<&str> =
            suites.chain([solutions, FRAMEWORK_CRATES, TOOL_CRATES].concat()).collect();
        let mut others =
            ["docs/src", "docs/demo.html", "tools/grading/policy"].map(str::to_owned).to_vec();
        others.extend(
            labs().map(|lab| format!("tests/isolation/forwarders/{}", lab.solution_crate_name())),
        );
        others.extend(scope.builds_on(Lab::RAFT).then(|| "tests/stand-in-raft".into()));
        others.extend(TOP_LEVEL_FILES.into_iter().chain(["tools/xtask/run"]).map(str::to_owned));
        for (path, _) in handout.files() {
            let in_crate = |folder: &&str| {
                let entry = path.strip_prefix(folder).ok().and_then(|path| path.iter().next());
                match entry.and_then(OsStr::to_str) {
                    Some("Cargo.toml" | "README.md" | "benches" | "examples" | "src") => true,
                    Some("STRUCTURE.md") => solutions.contains(folder),
                    Some("layers") => scope.kvraft_kind() == KvraftKind::Course,
                    Some("tests") => !TOOL_CRATES.contains(folder),
                    _ => false,
                }
            };
            let is_known = crates.iter().any(in_crate)
                || others.iter().any(|other| path.starts_with(other))
                || path.starts_with("docs") && path.extension() == Some(OsStr::new("schedule"));
            assert!(is_known, "{part}: {} is handed out", path.display());
        }
        let texts = file_texts(handout);
        let command = &texts[Path::new("tools/lab/src/main.rs")];
        assert!(!command.contains("handout"), "{part}: lab itself can make handouts");
        let is_for_a_class = |path: &&&Path| path.starts_with("tools/grading/src/batch");
        assert_eq!(texts.keys().find(is_for_a_class), None, "{part}");
    }
}

/// Returns whether a file is in `src` of a crate that a handout should not compile again.
fn is_source_of_reusable_crate(path: &Path) -> bool {
    let src = path.ancestors().find(|folder| folder.ends_with("src"));
    let folder = src.and_then(Path::parent);
    folder.is_some_and(xtask::copy::is_framework_crate)
        && !path.starts_with("tests/framework/cluster")
}

/// A single changed line would make a new workspace compile that crate and all crates above it.
#[test]
fn the_framework_has_the_sources_of_the_reference() {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    for (part, _, handout) in all_handouts() {
        let sources = handout.files().filter(|(path, _)| is_source_of_reusable_crate(path));
        let sources: Vec<_> = sources.collect();
        assert!(sources.len() > 100, "{part}: the framework is missing");
        for (path, bytes) in sources {
            let original = fs::read(workspace.join(path)).expect("the file can be read");
            assert!(original == bytes, "{part}: {} differs from the reference", path.display());
        }
    }
}

#[test]
fn the_programs_for_real_machines_are_omitted() {
    for (part, _, handout) in all_handouts() {
        let real = handout.files().map(|(path, _)| path).find(|path| path.starts_with("real"));
        assert_eq!(real, None, "{part}");
    }
}

/// Returns the names of the workspace dependencies in one table of a manifest, except for optional
/// ones.
fn dependencies(manifest: &str, table: &str) -> Vec<String> {
    let manifest: DocumentMut = manifest.parse().expect("a valid manifest");
    let all = manifest.get(table).and_then(Item::as_table_like).into_iter();
    let all = all.flat_map(TableLike::iter).filter(|(_, item)| item.get("optional").is_none());
    let inherited = all.filter(|(_, item)| item.get("workspace").is_some());
    inherited.map(|(name, _)| name.to_owned()).collect()
}

/// No crate of a handout depends on an omitted crate.
#[test]
fn every_dependency_is_present() {
    for (part, scope, handout) in all_handouts() {
        let texts = file_texts(handout);
        let root: DocumentMut = texts[Path::new("Cargo.toml")].parse().expect("a valid manifest");
        for folder in scope.folders() {
            let manifest = &texts[&*Path::new(folder).join("Cargo.toml")];
            for name in
                ["dependencies", "dev-dependencies"].map(|t| dependencies(manifest, t)).concat()
            {
                let is_listed = root["workspace"]["dependencies"].get(&name).is_some();
                assert!(is_listed, "{part}: {folder} depends on {name}");
            }
        }
    }
}

/// A handout's members stay below their own comments, and no other comment remains.
#[test]
fn the_members_keep_their_groups() {
    let groups = |manifest: &str| -> Vec<(String, Vec<String>)> {
        let (_, rest) = manifest.split_once("\nmembers = [").expect("the workspace has members");
        let (list, _) = rest.split_once("\n]").expect("the list ends");
        let group = |text: &str| {
            let folders = text.split('"').skip(1).step_by(2).map(str::to_owned).collect();
            (text.lines().next().unwrap_or_default().to_owned(), folders)
        };
        list.split('#').skip(1).map(group).collect()
    };
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    let reference = fs::read_to_string(workspace.join("Cargo.toml")).expect("the manifest exists");
    for (part, scope, handout) in all_handouts() {
        let (mut expected, present) = (groups(&reference), scope.folders());
        expected.retain_mut(|(_, folders)| {
            folders.retain(|folder| present.contains(&folder.as_str()));
            !folders.is_empty()
        });
        assert_eq!(groups(&file_texts(handout)[Path::new("Cargo.toml")]), expected, "{part}");
    }
}

/// Staff build a submission with the reference's manifest, so it must offer every crate that the
/// blank handout offers.
#[test]
fn the_reference_has_the_dependencies_of_the_blank_handout() {
    let workspace = find_workspace_root().expect("the tests run in the workspace");
    for lab in Lab::ALL {
        let path = Path::new(lab.folder()).join("Cargo.toml");
        let reference = fs::read_to_string(workspace.join(&path)).expect("the manifest exists");
        let offered = dependencies(&reference, "dependencies");
        let blank = &file_texts(handout_of(HandoutScope::blank(lab)))[&*path];
        for name in dependencies(blank, "dependencies") {
            assert!(offered.contains(&name), "{} lacks {name}", path.display());
        }
    }
}

/// Every marker is valid, and no page mentions anything that its handout lacks.
#[test]
fn the_pages_fit_every_handout() {
    let mut wrong = BTreeMap::<String, Vec<&str>>::new();
    for (part, _, handout) in all_handouts() {
        let Err(error) = handout.check_pages() else { continue };
        for line in error.to_string().lines().skip(1) {
            wrong.entry(line.to_owned()).or_default().push(part);
        }
    }
    assert!(wrong.is_empty(), "these lines do not fit the handouts of these parts: {wrong:#?}");
}

/// The task page leads to the design questions, and every handout to the milestones.
#[test]
fn the_first_pages_lead_to_the_design_questions_and_to_make_next() {
    for (part, scope, handout) in all_handouts() {
        let texts = file_texts(handout);
        let [readme, task] = ["README.md", "HANDOUT.md"].map(|name| &texts[Path::new(name)]);
        assert!(readme.contains("make next") && task.contains("make next"), "{part}");
        for lab in scope.students_labs().filter(|_| scope.style() == HandoutStyle::Blank) {
            let link = format!("({}/STRUCTURE.md)", lab.folder());
            assert!(readme.contains(&link) || task.contains(&link), "{part}: {link}");
        }
    }
}

/// The generator and the build driver both read back what a handout was made for.
#[test]
fn a_handout_records_its_scope() {
    for (_, scope, handout) in all_handouts() {
        let manifest = &file_texts(handout)[Path::new("Cargo.toml")];
        assert_eq!(recorded_scope(manifest.as_bytes()), Some(*scope));
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        fs::write(folder.path().join("Cargo.toml"), manifest).expect("it can be written");
        let labs: Vec<_> = scope.students_labs().map(Lab::course_table_entry).collect();
        assert_eq!(WorkspaceKind::of(folder.path()).learners_labs(), labs);
    }
}

/// Later labs are missing from every list of files, crates and targets.
#[test]
fn later_labs_are_omitted() {
    let handout = handout_of(HandoutScope::guided(Lab::RAFT, None).expect("Lab 2"));
    let texts = file_texts(handout);
    let text = |name: &str| &texts[Path::new(name)];
    for name in ["Cargo.toml", "Cargo.lock", "tests/framework/simulator/src/lib.rs", "README.md"] {
        for absent in ["kvraft", "shardctrler", "shardkv", "lab3", "lab4a", "test-3A", "soak-4B"] {
            let may = name == "README.md" && absent.starts_with("lab");
            assert!(may || !text(name).contains(absent), "{name}: {absent}");
        }
    }
    let is_later = |path: &&Path| {
        path.starts_with("kvraft") || path.starts_with("tests/suites/shardkv-suite/src")
    };
    assert_eq!(texts.keys().copied().find(is_later), None);
    assert!(text("HANDOUT.md").contains("`become_candidate`"), "HANDOUT.md must list the stubs");
}

/// In a handout, `make help` offers only the available targets, and cargo accepts the manifests.
#[test]
fn make_and_cargo_work_in_a_handout() {
    let handout = handout_of(HandoutScope::guided(Lab::RAFT, None).expect("Lab 2"));
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    handout.write(folder.path()).expect("it is empty");
    let mut make = Command::new("make");
    let output = make.arg("help").env_remove("MAKEFLAGS").current_dir(folder.path()).output();
    let output = output.expect("make can be run");
    let help = String::from_utf8(output.stdout).expect("it is text");
    assert!(help.contains("2A 2B 2C 2D"), "{help}");
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["metadata", "--format-version=1"]).current_dir(folder.path()).output();
    let output = output.expect("cargo can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        !help.contains("  wc ")
            && !help.contains("3A")
            && !help.contains("  grade")
            && !help.contains("  cluster"),
        "{help}"
    );
}

/// A course's workspace has the page of every step, and a build does not change its lock file.
#[test]
fn a_course_is_ready_to_be_published() {
    for scope in Edition::ALL.map(HandoutScope::course) {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        handout_of(scope).write(folder.path()).expect("it is empty");
        for step in scope.steps() {
            assert!(folder.path().join(step.page).is_file(), "{step:?}");
        }
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["tree", "--workspace", "--locked", "--offline"]).current_dir(folder.path());
        let output = cargo.output().expect("cargo can be started");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

/// A passage that compares the editions names the year 2022.
#[test]
fn raft_is_lab_3_in_the_handouts_of_2026() {
    let old_name = r"Lab 2: Raft|Raft \(Lab 2\)|Lab 2 \(Raft\)|2[A-D]\b";
    let (old_name, mut found) =
        (Regex::new(old_name).expect("a valid expression"), BTreeSet::new());
    for (_, scope, handout) in all_handouts() {
        if scope.lab().edition() != Edition::Spring2026 {
            continue;
        }
        let is_blank_raft = |path: &Path| {
            path.starts_with("raft") && scope.students_labs().any(|it| it.folder() == "raft")
        };
        for (path, text) in file_texts(handout) {
            if is_markdown_file(path) || is_blank_raft(path) {
                let passages = text.split("\n\n").filter(|passage| !passage.contains("2022"));
                let lines = passages.flat_map(str::lines).filter(|line| old_name.is_match(line));
                found.extend(lines.map(|line| format!("{}: {line}", path.display())));
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}
