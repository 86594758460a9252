//! What each handout has, and what it must not have.

use std::{
    collections::{BTreeMap, HashMap},
    ffi::OsStr,
    fs,
    path::Path,
    process::Command,
    sync::OnceLock,
};

use regex_lite::Regex;
use staff::handout::{Handout, Lab, Scope, Service, Style, find, resolved, targets};

/// Shorter lines say nothing: `}`, `return;`, `let mut bytes = 0;`.
const TELLING: usize = 20;

/// What may stand at the top of a handout.
const TOP: [&str; 11] = [
    ".gitignore",
    ".vscode/settings.json",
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

type Made = (&'static str, Scope, Handout);

/// Every handout there is, by the part it begins with.
fn all() -> impl Iterator<Item = &'static Made> {
    static ALL: OnceLock<Vec<Made>> = OnceLock::new();
    ALL.get_or_init(make_all).iter()
}

fn make_all() -> Vec<Made> {
    let workspace = find().expect("the tests run in the workspace");
    let parts =
        Lab::ALL.into_iter().flat_map(|lab| lab.parts().iter().map(move |part| (lab, *part)));
    let guided =
        parts.map(|(lab, part)| (part, Scope::guided(lab, Some(part)).expect("a part of the lab")));
    let blank = Lab::ALL.into_iter().map(|lab| (lab.name(), Scope::blank(lab)));
    let course = Lab::ALL.into_iter().filter_map(|lab| Scope::blank(lab).with_plain_kvraft());
    let course = course.map(|scope| ("course", scope));
    let made = guided.chain(blank).chain(course).map(|(part, scope)| {
        let handout =
            Handout::new(&workspace, &scope).unwrap_or_else(|refusal| panic!("{part}: {refusal}"));
        (part, scope, handout)
    });
    made.collect()
}

/// One of them.
pub(super) fn made(scope: Scope) -> &'static Handout {
    &all().find(|(_, made, _)| *made == scope).expect("there is such a handout").2
}

/// Those made by cutting.
fn guided() -> impl Iterator<Item = &'static Made> {
    all().filter(|(_, scope, _)| scope.style() == Style::Guided)
}

/// The files of a handout as text.
fn texts(handout: &Handout) -> BTreeMap<&Path, String> {
    handout
        .files()
        .map(|(path, bytes)| (path, String::from_utf8_lossy(bytes).into_owned()))
        .collect()
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "rs")
}

/// A line without its indentation, and without what makes it a comment or a quotation.
fn bare(line: &str) -> &str {
    line.trim_start_matches([' ', '\t', '/', '!', '*', '>', '`']).trim_end_matches([' ', '`'])
}

/// Lines of texts that would give something away, and how often each is there.
fn telling<'a>(
    texts: impl IntoIterator<Item = &'a String>,
    is_wanted: impl Fn(&str) -> bool,
) -> HashMap<&'a str, usize> {
    let mut counted = HashMap::new();
    let lines =
        texts.into_iter().flat_map(|text| text.lines()).filter(|line| is_wanted(line)).map(bare);
    let telling = lines.filter(|line| line.chars().count() > TELLING);
    telling.for_each(|line| *counted.entry(line).or_default() += 1);
    counted
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

fn is_code(line: &str) -> bool {
    !is_comment(line)
}

/// Goal: no line of a body that was cut is left, as code, comment or prose, in any file. Method: count each in what is handed out as it
/// stands in the reference, in what was cut, and in the handout. A line of code may be left only where code outside of all cut bodies
/// has it too, and a comment where other comments do; and a page may not even have it inside of a line.
#[test]
fn nothing_of_the_solution_is_left() {
    let workspace = find().expect("the tests run in the workspace");
    for (part, _, handout) in guided() {
        let texts = texts(handout);
        let (code, pages): (Vec<_>, Vec<_>) = texts.iter().partition(|(path, _)| is_rust(path));
        let originals: Vec<String> = code
            .iter()
            .filter_map(|(path, _)| fs::read_to_string(workspace.join(path)).ok())
            .collect();
        let code: Vec<&String> = code.into_iter().map(|(_, text)| text).collect();
        let lines = telling(handout.removed(), is_code);
        assert!(lines.len() > 10, "{part}: only {} lines were cut", lines.len());
        let (original, left) =
            (telling(&originals, is_code), telling(code.iter().copied(), |_| true));
        for (line, times) in &lines {
            let elsewhere = original[line] - times;
            let left = left.get(line).copied().unwrap_or(0);
            assert!(left <= elsewhere, "{part}: {line:?} is left {left} times, not {elsewhere}");
            let named = pages.iter().find(|(_, text)| elsewhere == 0 && text.contains(line));
            assert_eq!(named.map(|(path, _)| path), None, "{part}: {line:?} is in a page");
        }
        let (original, left) = (telling(&originals, is_comment), telling(code, is_comment));
        for (line, times) in telling(handout.removed(), is_comment) {
            let left = left.get(line).copied().unwrap_or(0);
            assert!(
                left <= original[line] - times,
                "{part}: the comment {line:?} is left {left} times"
            );
        }
    }
}

/// Goal: every function that is marked is a stub, and no helper is left. Method: count marks as text, past the parser that cuts.
#[test]
fn every_marked_function_is_cut() {
    let marker = Regex::new(r"(?m)^ *// lab: (\w+)").expect("a valid expression");
    let todo =
        Regex::new(r#"(?:todo!\(\s*"|// Yours in )Lab \w+[:.] "#).expect("a valid expression");
    for (part, scope, handout) in guided() {
        let (mut marked, mut stubs) = (0, 0);
        for (path, text) in
            texts(handout).iter().filter(|(path, _)| path.starts_with(scope.lab().folder()))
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
        assert_eq!(handout.stubs().count(), stubs, "{part}: the page lists others");
    }
}

/// Goal: what a lab is built on is finished. Method: all crates below it are the reference's, byte for byte, or the alternative Lab 3 where a course
/// wants one of which nothing can be used again. The controller then has another manifest.
#[test]
fn lower_labs_are_finished() {
    let workspace = find().expect("the tests run in the workspace");
    for (part, scope, handout) in all() {
        let lower = Lab::ALL.into_iter().filter(|lab| *lab < scope.lab()).map(Lab::folder);
        for folder in lower.chain(["labgob", "labrpc"]) {
            let files =
                handout.files().filter(|(path, _)| path.starts_with(folder) && !is_page(path));
            let files: Vec<_> = files.collect();
            assert!(files.len() > 2, "{part}: {folder} is missing");
            let is_course = scope.service() == Service::Course;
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
                let is_same = original == bytes || is_without_servers(&original, bytes);
                assert!(is_same, "{part}: {} is another", path.display());
            }
        }
    }
}

/// Whether nothing but lines is missing, in a file that has something for real servers.
fn is_without_servers(original: &[u8], handed_out: &[u8]) -> bool {
    let (original, handed_out) =
        (String::from_utf8_lossy(original), String::from_utf8_lossy(handed_out));
    let mut lines = original.lines();
    // A function without a line is closed where it began.
    let is_there = |line: &str| {
        let opened = line.strip_suffix("{}").map(|opened| format!("{opened}{{"));
        lines.any(|one| one == line || Some(one) == opened.as_deref())
    };
    original.contains("feature") && handed_out.lines().all(is_there)
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

/// What every handout has of the bench, or a part of it.
const BENCH: &[&str] = &[
    "support/plain-text",
    "tools/course",
    "tests/isolation/messages",
    "tests/isolation/host",
    "tests/isolation/kvraft-host",
    "tests/isolation/shardctrler-host",
    "tests/isolation/shardkv-host",
    "labgob",
    "support/known-tokio",
    "labrpc",
    "tests/framework/protocol",
    "tests/framework/trace",
    "tests/framework/simulator",
    "tools/runner",
    "tests/suites/ground-suite",
    "tests/suites/my-tests",
    "tools/lab",
    "tools/play",
    "tools/watch",
    "tools/search",
    "tests/framework/cluster",
    "tests/framework/referee",
    "tests/framework/linearizability",
    "tools/check",
    "tests/framework/clients",
    "tools/grading",
    "tools/handout",
];

/// Goal: what is about the reference stays out, also what nobody has thought of yet. Method: a list of what may be there.
#[test]
fn what_is_about_the_reference_stays_out() {
    for (part, scope, handout) in all() {
        let labs = Lab::ALL.into_iter().filter(|lab| *lab <= scope.lab());
        let suites = labs.clone().map(|lab| lab.row().suite_folder.to_owned());
        let crates: Vec<String> = suites
            .chain(labs.map(|lab| lab.folder().to_owned()))
            .chain(BENCH.iter().map(|name| (*name).to_owned()))
            .collect();
        let labs = Lab::ALL.into_iter().filter(|lab| *lab != Lab::MAPREDUCE && *lab <= scope.lab());
        let isolated: Vec<String> =
            labs.map(|lab| format!("tests/isolation/stand-ins/{}", lab.folder())).collect();
        for (path, _) in handout.files() {
            let inside =
                crates.iter().find_map(|folder| Some((folder, path.strip_prefix(folder).ok()?)));
            let is_known = match inside {
                None => {
                    path.starts_with("tools/xtask") && !path.starts_with("tools/xtask/tests")
                        || (scope.lab() > Lab::RAFT
                            && path.starts_with("tests/solutions/stand-in-raft"))
                        || path.starts_with("tools/grading/policy")
                        || isolated.iter().any(|folder| path.starts_with(folder))
                        || path.to_str().is_some_and(|path| TOP.contains(&path))
                        || path.starts_with("docs/src")
                        || path.starts_with("docs")
                            && path.extension() == Some(OsStr::new("schedule"))
                }
                Some((folder, inside)) => match inside.iter().next().and_then(|name| name.to_str())
                {
                    Some("STRUCTURE.md") => scope.style() == Style::Blank,
                    // In Lab 1, real processes are the lab.
                    Some("server") => folder == "mapreduce",
                    // What MapReduce shares with the real servers.
                    Some("wire") => folder == "labrpc",
                    Some("layers") => folder == "shardctrler" && scope.service() == Service::Course,
                    Some(
                        "Cargo.toml" | "README.md" | "benches" | "examples" | "given" | "programs"
                        | "src",
                    ) => true,
                    Some("tests") => ![
                        "tools/lab",
                        "tools/watch",
                        "tools/play",
                        "tools/search",
                        "tools/check",
                        "tests/suites/my-tests",
                        "tools/grading",
                        "tools/handout",
                    ]
                    .contains(&folder.as_str()),
                    _ => false,
                },
            };
            assert!(is_known, "{part}: {} is handed out", path.display());
        }
        let texts = texts(handout);
        let command = &texts[Path::new("tools/lab/src/main.rs")];
        assert!(!command.contains("handout"), "{part}: lab itself can make handouts");
        assert!(
            !texts[Path::new("tools/lab/Cargo.toml")].contains("test-support"),
            "{part}: crates that nobody needs"
        );
    }
}

/// Goal: no link is dead, and no page names a file that is not there.
#[test]
fn pages_speak_of_what_is_there() {
    let workspace = find().expect("the tests run in the workspace");
    let word = Regex::new(r"[`=' ]((?:\.\./|tests/|docs/)[^`'\s]+)").expect("a valid expression");
    let target =
        Regex::new(r"make .*-([1-4][A-D]?)\b|Test\w+([1-4][A-D])\b").expect("a valid expression");
    for (part, scope, handout) in all() {
        let texts = texts(handout);
        let is_there = |named: &Path| texts.keys().any(|path| path.starts_with(named));
        let mut links = 0;
        for (path, text) in texts.iter().filter(|(path, _)| is_page(path)) {
            let folder = path.parent().expect("a file has a folder");
            for target in targets(text) {
                links += 1;
                assert!(
                    is_there(&resolved(folder, target)),
                    "{part}: {} links to {target}",
                    path.display()
                );
            }
            for found in word.captures_iter(text) {
                let name = &found[1];
                let places = [resolved(folder, name), resolved(Path::new(""), name)];
                let is_file = places.iter().any(|place| workspace.join(place).exists());
                assert!(!is_file || places.iter().any(|place| is_there(place)), "{part}: {name}");
            }
            let absent = scope.absent_names();
            for found in target.captures_iter(text) {
                let name = found.get(1).or(found.get(2)).map_or("", |name| name.as_str());
                assert!(!absent.contains(&name), "{part}: {} says `{}`", path.display(), &found[0]);
            }
        }
        assert!(links > 3, "{part}: there must be links, if only to the lab page");
    }
}

/// Goal: a student who designs a lab meets its questions before our answers. Method: the chapter on each lab's first part, and what its link leads to.
#[test]
fn questions_come_before_our_ideas() {
    for (part, scope, handout) in all() {
        let chapter = format!("docs/src/lab-{}.md", scope.lab().parts()[0].to_lowercase());
        let questions = format!("../../{}/STRUCTURE.md", scope.lab().folder());
        let texts = texts(handout);
        let before = texts[Path::new(&chapter)].split("## Idea").next().unwrap_or_default();
        assert_eq!(before.contains(&questions), scope.style() == Style::Blank, "{part}: {before}");
    }
}

/// Goal: upper labs are absent, from everything that names files, crates or targets.
#[test]
fn upper_labs_are_left_out() {
    let handout = made(Scope::guided(Lab::RAFT, None).expect("Lab 2"));
    let texts = texts(handout);
    let text = |name: &str| &texts[Path::new(name)];
    for name in ["Cargo.toml", "Cargo.lock", "tests/framework/simulator/src/lib.rs", "README.md"] {
        for absent in ["kvraft", "shardctrler", "shardkv", "lab3", "lab4a", "test-3A", "soak-4B"] {
            let may = name == "README.md" && absent.starts_with("lab");
            assert!(may || !text(name).contains(absent), "{name}: {absent}");
        }
    }
    let is_upper = |path: &&Path| {
        path.starts_with("kvraft") || path.starts_with("tests/suites/shardkv-suite/src")
    };
    assert_eq!(texts.keys().copied().find(is_upper), None);
    assert!(text("HANDOUT.md").contains("`become_candidate`"), "the page lists what is to be done");
}

/// Goal: `make` offers what a handout has, and nothing else, and cargo understands it. Method: ask both, there.
#[test]
fn make_and_cargo_know_what_is_there() {
    let handout = made(Scope::guided(Lab::RAFT, None).expect("Lab 2"));
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    handout.write(folder.path()).expect("it is empty");
    let mut make = Command::new("make");
    let output = make.arg("help").env_remove("MAKEFLAGS").current_dir(folder.path()).output();
    let output = output.expect("make can be run");
    let help = String::from_utf8(output.stdout).expect("it is text");
    assert!(help.contains("PART is one of: 1 2A 2B 2C 2D 2 labrpc labgob sim\n"), "{help}");
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["metadata", "--format-version=1"]).current_dir(folder.path()).output();
    let output = output.expect("cargo can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        help.contains("  wc ") && !help.contains("  grade") && !help.contains("  cluster"),
        "{help}"
    );
}
