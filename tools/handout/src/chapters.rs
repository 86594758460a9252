//! Selects the documentation chapters for a handout: the lab's own, and those common to all labs.

use std::path::{Path, PathBuf};

use course::Edition;

use crate::{Files, HandoutScope, HandoutStyle, Lab, markers::rename_steps, references::is_page};

const CHAPTERS_FOLDER: &str = "docs/src";
pub(crate) const IMAGES_FOLDER: &str = "docs/src/img";

/// A chapter's file name without `.md`, its title, and its description.
type Chapter = (&'static str, &'static str, &'static str);

/// The chapters in every handout.
const COMMON_CHAPTERS: [Chapter; 13] = [
    ("start", "Getting started", "the commands, the effort of each lab, and updates"),
    ("from-go", "From Go to Rust", "Go's idioms in Rust, and where `println!` prints"),
    ("rust-patterns", "Rust patterns", "timers, parallel requests, and waiting"),
    ("hand-in", "Handing in", "what to submit, and how it is graded"),
    ("debugging", "Debugging", "finding the cause of a failed run"),
    ("reports", "Failure reports", "what each line of a report means"),
    ("network", "The network", "lost messages, virtual time, and replays"),
    ("trace", "Traces", "the events that a run records"),
    ("your-own-test", "Your own tests", "how to add a test"),
    ("commands", "Commands", "the targets of `make` and their variables"),
    ("glossary", "Glossary", "the terms that these pages use"),
    ("differences", "Differences", "where these labs differ from the course's"),
    ("macos", "macOS", "the features that need Linux"),
];

/// The chapters that the task page of a guided handout lists. They link to the others.
const CHAPTERS_FOR_GUIDED_LABS: [&str; 5] =
    ["start", "hand-in", "debugging", "commands", "glossary"];

/// The chapter for labs that run in the simulator.
const SEARCH_CHAPTER: Chapter =
    ("search", "Searching", "shrinking a failure, and trying all faults");

/// The chapters for the handouts that contain Raft.
const RAFT_CHAPTERS: [Chapter; 2] = [
    ("play", "Playing", "watching and crashing your servers in a browser"),
    ("statistics", "Statistics", "the numbers after `Passed`"),
];

/// The chapter that comes with Raft's guidance.
const QUESTIONS_CHAPTER: Chapter =
    ("questions", "Questions", "answers to questions of the lectures");
/// The recorded runs of our Raft, which come with its guidance too.
pub(crate) const DEMO_FILE: &str = "docs/demo.html";

/// The schedule files that the documentation's examples replay, each with the lab whose test it is
/// for.
const EXAMPLE_SCHEDULE_FILES: [(Lab, &str); 4] = [
    (Lab::RAFT, "docs/examples/figure-8.schedule"),
    (Lab::RAFT, "docs/pages/2C.schedule"),
    (Lab::KVRAFT, "docs/pages/3A.schedule"),
    (Lab::KVRAFT, "docs/pages/3B.schedule"),
];

/// Returns the handout's chapters that are not about one particular lab.
fn general_chapters(scope: &HandoutScope) -> impl Iterator<Item = Chapter> {
    let lab = scope.lab().course_table_entry();
    COMMON_CHAPTERS
        .into_iter()
        .chain(scope.contains(Lab::RAFT).then_some(RAFT_CHAPTERS).into_iter().flatten())
        .chain(lab.simulated.then_some(SEARCH_CHAPTER))
        .chain(has_guidance_for_raft(scope).then_some(QUESTIONS_CHAPTER))
}

/// Returns whether the handout contains Raft with its guidance.
pub(crate) fn has_guidance_for_raft(scope: &HandoutScope) -> bool {
    scope.contains(Lab::RAFT) && scope.has_guidance(Lab::RAFT)
}

/// Returns the files to be handed out: chapters, the demo, all pictures, and schedules.
pub(crate) fn files(scope: &HandoutScope) -> Vec<PathBuf> {
    let labs = scope.labs().map(Lab::course_table_entry);
    let own = labs.flat_map(|lab| lab.steps().map(|step| step.page).chain([lab.task_page]));
    let general = general_chapters(scope).map(|(name, ..)| format!("{CHAPTERS_FOLDER}/{name}.md"));
    let schedules = EXAMPLE_SCHEDULE_FILES.iter().filter(|(lab, _)| scope.contains(*lab));
    let pages = own.map(str::to_owned).chain(general).map(PathBuf::from);
    let pages = pages.chain(has_guidance_for_raft(scope).then(|| DEMO_FILE.into()));
    pages.chain([IMAGES_FOLDER.into()]).chain(schedules.map(|(_, file)| file.into())).collect()
}

/// Renames the schedules that are named after a step of Raft, as the pages' placeholders do.
pub(crate) fn name_schedules_for_edition(files: &mut Files, edition: Edition) {
    for (_, path) in EXAMPLE_SCHEDULE_FILES {
        let Some(renamed) = rename_steps(path, Lab::RAFT.parts(), edition) else { continue };
        let Some(schedule) = files.remove(Path::new(path)) else { continue };
        files.insert(renamed.into(), schedule);
    }
}

/// Returns the reading list, as Markdown links relative to the root.
pub(crate) fn reading_list(scope: &HandoutScope) -> String {
    let mut list = String::new();
    for step in scope.steps().into_iter().filter(|_| !scope.is_course()) {
        list += &format!("* [Part {}]({}): {}\n", step.name, step.page, step.title);
    }
    let is_listed = |chapter: &Chapter| {
        scope.style() == HandoutStyle::Blank || CHAPTERS_FOR_GUIDED_LABS.contains(&chapter.0)
    };
    for (name, title, description) in general_chapters(scope).filter(is_listed) {
        list += &format!("* [{title}]({CHAPTERS_FOLDER}/{name}.md): {description}\n");
    }
    list
}

/// Removes the pictures that no page shows.
pub(crate) fn remove_unused_images(files: &mut Files) {
    let pages = files.iter().filter(|(path, _)| is_page(path));
    let pages: String = pages.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let is_shown =
        |path: &Path| path.file_name().is_some_and(|name| pages.contains(&*name.to_string_lossy()));
    files.retain(|path, _| !path.starts_with(IMAGES_FOLDER) || is_shown(path));
}
