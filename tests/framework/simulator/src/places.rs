//! Extracts source locations in the code under test from a backtrace.
//!
//! Most frames are irrelevant, because they belong to the standard library, tokio or the framework.
//! Only the labs' frames are shown or, if there are none, the tests' frames.

use std::{backtrace::Backtrace, collections::BTreeMap, fmt, fs, path::Path, sync::OnceLock};

/// The maximum number of stack frames that a report shows.
const SHOWN_FRAMES_MAX: usize = 6;

/// A line that is on a stack this often belongs to a recursion that may have overflowed it.
const RECURSION_DEPTH_MIN: usize = 20;

/// The provided crates that the labs build on. Their frames are attributed to the caller.
const PROVIDED_CRATES: [&str; 4] = ["labgob/", "labrpc/", "support/", "tools/"];

/// The folder of the test framework. Its stack frames are never shown, because they do not help to
/// locate a failure.
const FRAMEWORK_FOLDER: &str = "tests/framework/";

/// A stack frame: a function and its current line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SourceLine {
    pub(crate) function: String,
    /// The file's path, relative to the workspace.
    pub(crate) file: String,
    pub(crate) line: u32,
}

impl fmt::Display for SourceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)?;
        if self.function.is_empty() { Ok(()) } else { write!(f, " in {}", self.function) }
    }
}

impl SourceLine {
    /// Returns whether the frame is at this line.
    pub(crate) fn is_at(&self, file: &str, line: u32) -> bool {
        self.file == file && self.line == line
    }

    pub(crate) fn is_in_lab_code(&self) -> bool {
        !self.file.starts_with("tests/")
            && !PROVIDED_CRATES.iter().any(|given| self.file.starts_with(given))
    }

    pub(crate) fn is_in_test_code(&self) -> bool {
        self.file.starts_with("tests/") && !self.file.starts_with(FRAMEWORK_FOLDER)
    }
}

/// The relevant part of a backtrace.
pub(crate) struct RelevantFrames {
    /// The labs' frames or, if there are none, the tests' frames, innermost first. Empty in a build
    /// without line tables.
    pub(crate) places: Vec<SourceLine>,
    /// The outermost frame that belongs to a test, if there is one.
    pub(crate) test: Option<SourceLine>,
}

/// Returns the relevant part of a backtrace.
pub(crate) fn relevant_frames_of(stack: &Backtrace) -> RelevantFrames {
    relevant_frames(all_frames_of(stack))
}

/// Returns all frames of a backtrace that are in the workspace, innermost first.
pub(crate) fn all_frames_of(stack: &Backtrace) -> Vec<SourceLine> {
    parse_backtrace(&stack.to_string(), &std::env::current_dir().unwrap_or_default())
}

/// Selects the relevant frames from a list that is ordered innermost first.
pub(crate) fn relevant_frames(all: Vec<SourceLine>) -> RelevantFrames {
    let test = all.iter().rfind(|place| place.is_in_test_code()).cloned();
    let mut places: Vec<SourceLine> = frames_to_show(&all).cloned().collect();
    // A closure or an inlined function may share its line with its caller, which has the name.
    places.reverse();
    places.dedup_by(|inner, outer| inner.is_at(&outer.file, outer.line));
    places.reverse();
    places.truncate(SHOWN_FRAMES_MAX);
    RelevantFrames { places, test }
}

/// Returns the labs' frames or, if there are none, the tests' frames.
pub(crate) fn frames_to_show(all: &[SourceLine]) -> impl Iterator<Item = &SourceLine> {
    let has_labs = all.iter().any(SourceLine::is_in_lab_code);
    all.iter().filter(move |it| if has_labs { it.is_in_lab_code() } else { it.is_in_test_code() })
}

/// Returns the lines that a deep recursion has passed, each with the number of its frames.
pub(crate) fn recursive_calls(all: &[SourceLine]) -> Vec<(&SourceLine, usize)> {
    let mut counts: Vec<(&SourceLine, usize)> = Vec::new();
    for place in frames_to_show(all) {
        match counts.iter_mut().find(|(known, _)| *known == place) {
            Some((_, count)) => *count += 1,
            None => counts.push((place, 1)),
        }
    }
    counts.retain(|(_, count)| *count >= RECURSION_DEPTH_MIN);
    // A closure or an inlined function may share its line with its caller.
    counts.dedup_by(|(one, _), (other, _)| one.is_at(&other.file, other.line));
    counts.truncate(SHOWN_FRAMES_MAX);
    counts
}

/// A call of the standard library that blocks its thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockingCall {
    Sleep,
    Lock,
    Receive,
    Condvar,
    Join,
}

/// Returns the blocking call that the backtrace is inside, if it is a well-known one.
pub(crate) fn blocking_call_in(stack: &Backtrace) -> Option<BlockingCall> {
    innermost_blocking_call(&stack.to_string())
}

/// Finds a blocking call in a printed backtrace. Functions and files are matched loosely, because
/// the standard library moves them between its modules.
fn innermost_blocking_call(stack: &str) -> Option<BlockingCall> {
    const FILES: [(&str, BlockingCall); 4] = [
        ("/sync/condvar", BlockingCall::Condvar),
        ("/sync/mutex", BlockingCall::Lock),
        ("/sync/rwlock", BlockingCall::Lock),
        ("/sync/mpmc", BlockingCall::Receive),
    ];
    const THREAD_FUNCTIONS: [(&str, BlockingCall); 2] =
        [("::sleep", BlockingCall::Sleep), ("::join", BlockingCall::Join)];
    stack.lines().find_map(|line| {
        let found = if let Some((_, file)) = line.split_once("/library/std/src/") {
            FILES.iter().find(|(folder, _)| format!("/{file}").contains(folder))
        } else {
            let is_of_threads = line.contains("std::") && line.contains("::thread::");
            THREAD_FUNCTIONS.iter().find(|(name, _)| is_of_threads && line.ends_with(name))
        };
        found.map(|(_, call)| *call)
    })
}

/// Returns what a task is blocked by, if the backtrace shows that it waits for a tokio lock, a
/// semaphore, or room in a channel.
pub(crate) fn obstacle_in(stack: &Backtrace) -> Option<&'static str> {
    // All of these wait in `batch_semaphore`. An inlined function is recognised by its file.
    let stack = stack.to_string().replace('/', "::");
    let (_, callers) = stack.split_once("sync::batch_semaphore")?;
    let obstacles = [
        ("sync::mutex", "a lock"),
        ("sync::rwlock", "a lock"),
        ("sync::mpsc", "room in a full channel"),
        ("sync::semaphore", "a semaphore"),
    ];
    let found = obstacles.iter().filter_map(|(module, name)| Some((callers.find(module)?, *name)));
    found.min().map(|(_, name)| name)
}

/// Captures the whole backtrace if `RUST_BACKTRACE=full` is set. `RUST_BACKTRACE=1` does not enable
/// this, because many people always set it, and a hundred frames would bury the report.
pub(crate) fn full_backtrace_if_requested() -> Option<Backtrace> {
    std::env::var_os("RUST_BACKTRACE")
        .filter(|value| value == "full")
        .map(|_| Backtrace::force_capture())
}

/// Parses a backtrace as the standard library prints it, with a function's name on one line and its
/// location on the next. Frames outside the workspace are omitted.
fn parse_backtrace(stack: &str, working_folder: &Path) -> Vec<SourceLine> {
    let (mut places, mut function) = (Vec::new(), "");
    // Parsing a frame reads files, and a recursion repeats the same frame many thousand times.
    let mut known = BTreeMap::new();
    for line in stack.lines().map(str::trim_start) {
        let Some(at) = line.strip_prefix("at ") else {
            function =
                line.split_once(": ").filter(|(n, _)| is_number(n)).map_or(line, |(_, name)| name);
            continue;
        };
        let place = known.entry((function, at));
        places.extend(place.or_insert_with(|| parse_frame(function, at, working_folder)).clone());
    }
    places
}

/// Parses the location of one frame. Returns `None` if it is outside the workspace.
fn parse_frame(function: &str, at: &str, working_folder: &Path) -> Option<SourceLine> {
    let (file, line) = parse_file_and_line(at)?;
    // The standard library prints paths below the working folder in relative form.
    let path = working_folder.join(file.strip_prefix("./").unwrap_or(file));
    let file = workspace_relative_path(&path).filter(|_| !is_macro_generated_line(&path, line))?;
    Some(SourceLine { function: short_function_name(function), file, line })
}

fn is_number(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Extracts the file and the line from `file:line:column`.
fn parse_file_and_line(at: &str) -> Option<(&str, u32)> {
    let (rest, _column) = at.rsplit_once(':')?;
    let (file, line) = rest.rsplit_once(':')?;
    Some((file, line.parse().ok()?))
}

/// Returns the file's path relative to the root of its workspace, if it is one of our own sources.
///
/// One program may have crates from several roots, because a workspace and its copies for
/// `RAFT=folder` share the crates that they have in common.
fn workspace_relative_path(path: &Path) -> Option<String> {
    let nearest = path.ancestors().find(|folder| folder.join("labrpc/Cargo.toml").is_file());
    let below = path.strip_prefix(nearest.or(workspace_root())?).ok()?.to_str()?;
    // Third-party crates may be inside the workspace, in cargo's own folder or vendored. So may a
    // deleted copy of the workspace. The C library's files also appear to be inside it.
    let is_ours = below.ends_with(".rs")
        && !below.contains("registry/src/")
        && !["vendor/", "target/"].iter().any(|folder| below.starts_with(folder));
    is_ours.then(|| normalize_path(below))
}

/// Returns whether an attribute macro generated the code at this line, as for a tarpc client.
fn is_macro_generated_line(path: &Path, line: u32) -> bool {
    let source = fs::read_to_string(path).unwrap_or_default();
    let text = line.checked_sub(1).and_then(|index| source.lines().nth(index as usize));
    text.is_some_and(|text| text.trim_start().starts_with("#["))
}

/// Resolves `..` in the path of a module that is in a folder next to `src`, such as
/// `raft/src/../given/apply.rs`.
pub(crate) fn normalize_path(path: &str) -> String {
    let mut folders: Vec<&str> = Vec::new();
    for folder in path.split('/') {
        if folder == ".." && folders.last().is_some_and(|last| *last != "..") {
            folders.pop();
        } else {
            folders.push(folder);
        }
    }
    folders.join("/")
}

/// Returns the root of the workspace in which this crate was built.
fn workspace_root() -> Option<&'static Path> {
    static ROOT: OnceLock<Option<&Path>> = OnceLock::new();
    *ROOT.get_or_init(|| Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3))
}

/// Returns a function's name without the closures and type arguments that the compiler added.
/// Returns an empty string for an inlined function that has no name.
fn short_function_name(function: &str) -> String {
    if function.starts_with('{') {
        return String::new();
    }
    let (mut name, mut depth, mut before) = (String::new(), 0, ' ');
    // Keep a leading qualified type, as in `<Raft as RaftService>::request_vote`.
    let mut shown = i32::from(function.starts_with('<'));
    for c in function.chars() {
        depth += i32::from(c == '<');
        if depth <= shown {
            name.push(c);
        }
        // Ignore the `->` in a function type.
        if c == '>' && before != '-' {
            depth -= 1;
            shown = shown.min(depth);
        }
        before = c;
    }
    name.replace("::::", "::").trim_end_matches("::").replace("::{{closure}}", "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_frames_in_lab_code_are_shown() {
        let root = workspace_root().expect("a workspace");
        let stack = format!(
            "   0: std::panicking::begin\n             at /rustc/0123/library/std/src/panicking.rs:80:14\n   \
             1: labgob::encode\n             at ./labgob/src/lib.rs:3:4\n      \
             {{closure#0}}<T>\n             at ./raft/src/log.rs:1:1\n   \
             2: raft::node::Shared::send::{{{{closure}}}}\n             at {}/raft/src/node.rs:7:9\n      \
             <raft::node::Raft as raft::rpc::RaftService>::request_vote\n             at ./raft/src/node.rs:12:1\n   \
             3: tokio::poll\n             at /home/ada/.cargo/registry/src/index/tokio-1/src/lib.rs:1:1\n   \
             4: start_thread\n             at ./nptl/pthread_create.c:442:8\n   \
             5: tokio::poll\n             at ./vendor/tokio/src/lib.rs:1:1\n   \
             6: tokio::poll\n             at ./.cargo/registry/src/index/tokio-1/src/lib.rs:1:1\n",
            root.display()
        );
        let all = parse_backtrace(&stack, root);
        let shown: Vec<String> =
            all.iter().filter(|place| place.is_in_lab_code()).map(SourceLine::to_string).collect();
        assert_eq!(
            shown,
            [
                "raft/src/log.rs:1",
                "raft/src/node.rs:7 in raft::node::Shared::send",
                "raft/src/node.rs:12 in <raft::node::Raft as raft::rpc::RaftService>::request_vote"
            ]
        );
        assert_eq!(all.len(), 4, "{all:?}");
    }

    /// A report shows the line in the test itself, and not a line in its helper. The test checks a
    /// helper's frame both with and without a lab's frame inside it.
    #[test]
    fn a_report_shows_the_line_in_the_test_and_not_in_its_helper() {
        let [lab, helper] = ["raft/src/a.rs", "tests/suites/raft-suite/src/a_helper.rs"];
        let [test, framework] =
            ["tests/suites/raft-suite/src/a_test.rs", "tests/framework/simulator/src/a.rs"];
        for (files, shown) in
            [(&[lab, helper, test, framework][..], &[lab][..]), (&[helper, test], &[helper, test])]
        {
            let place = |file: &&str| SourceLine {
                function: String::new(),
                file: (*file).to_owned(),
                line: 1,
            };
            let seen = relevant_frames(files.iter().map(place).collect());
            assert_eq!(seen.test, Some(place(&test)));
            assert_eq!(seen.places, shown.iter().map(place).collect::<Vec<_>>());
        }
    }

    /// A hang in a client's call is reported at the test's line. The stack has a frame from each of
    /// the framework's crates above the test's frame.
    #[test]
    fn no_line_of_the_framework_is_shown() {
        let place = |file: String| SourceLine { function: String::new(), file, line: 1 };
        let test = place("tests/suites/kvraft-suite/src/a_test.rs".into());
        let framework = workspace_root().expect("a workspace").join("tests/framework");
        let crates =
            fs::read_dir(framework).expect("it is there").map(|entry| entry.expect("a folder"));
        let inner = crates.map(|entry| {
            place(format!("tests/framework/{}/src/a.rs", entry.file_name().display()))
        });
        assert_eq!(relevant_frames(inner.chain([test.clone()]).collect()).places, [test]);
    }

    #[test]
    fn a_path_is_relative_to_the_workspace_or_copy_that_contains_it() {
        let original = tempfile::tempdir().expect("a temporary folder can be made");
        let copy = original.path().join("target/with-labs/mine/workspace");
        for root in [original.path(), &copy] {
            fs::create_dir_all(root.join("labrpc")).expect("the folder can be made");
            fs::write(root.join("labrpc/Cargo.toml"), "").expect("the file can be written");
            let relative = workspace_relative_path(&root.join("raft/src/node.rs"));
            assert_eq!(relative.as_deref(), Some("raft/src/node.rs"));
        }
        fs::remove_dir_all(&copy).expect("the copy can be removed");
        assert_eq!(workspace_relative_path(&copy.join("labrpc/src/lib.rs")), None);
    }

    #[test]
    fn parent_folders_in_a_path_are_resolved() {
        assert_eq!(normalize_path("raft/src/../given/apply.rs"), "raft/given/apply.rs");
        assert_eq!(
            normalize_path("raft/src/../given/../server/disk/mod.rs"),
            "raft/server/disk/mod.rs"
        );
        assert_eq!(normalize_path("../raft/src/lib.rs"), "../raft/src/lib.rs");
    }

    #[test]
    fn function_names_omit_closures_and_type_arguments() {
        assert_eq!(
            short_function_name("take_command<kvraft::session::ExactlyOnce<kvraft::kv::Kv>>"),
            "take_command"
        );
        assert_eq!(
            short_function_name("kvraft::rsm::Shared<S>::take::{{closure}}"),
            "kvraft::rsm::Shared::take"
        );
        assert_eq!(short_function_name("answer::<(), fn() -> u64>"), "answer");
        assert_eq!(
            short_function_name("<raft::Raft as raft::RaftService>::request_vote"),
            "<raft::Raft as raft::RaftService>::request_vote"
        );
        assert_eq!(short_function_name("{async_fn#0}"), "");
    }

    #[test]
    fn the_standard_backtrace_format_is_still_parsed() {
        let places = parse_backtrace(
            &Backtrace::force_capture().to_string(),
            &std::env::current_dir().unwrap_or_default(),
        );
        assert_eq!(places.first().map(|place| place.file.as_str()), Some(file!()), "{places:?}");
    }
}
