//! Selects the documentation chapters for a handout: the lab's own, and those common to all labs.

use std::path::{Path, PathBuf};

use crate::{Files, HandoutScope, Lab};

const CHAPTERS_FOLDER: &str = "docs/src";
pub(crate) const IMAGES_FOLDER: &str = "docs/src/img";

/// A chapter's file name without `.md`, its title, and its description.
type Chapter = (&'static str, &'static str, &'static str);

/// The chapters in every handout.
const COMMON_CHAPTERS: [Chapter; 7] = [
    ("from-go", "From Go to Rust", "the course's Go idioms in Rust, and where `println!` prints"),
    ("hand-in", "Handing in", "what to submit, how it is graded, and how to preview your points"),
    ("debugging", "Debugging", "how to find the cause of a failed run"),
    ("network", "The network", "what can happen to a message, and virtual and real time"),
    ("determinism", "Determinism", "why a seed replays a run, and what code breaks replays"),
    ("trace", "Traces", "the events that a failed run records, and their fields"),
    ("your-own-test", "Your own tests", "how to add a test"),
];

/// The chapter for labs that run in the simulator.
const SEARCH_CHAPTER: Chapter =
    ("search", "Searching", "how to shrink a failure, and find bugs that need only a few faults");

/// The chapter for labs that `make play-PART` can show.
const PLAY_CHAPTER: Chapter =
    ("play", "Playing", "how to watch your servers in a browser, crash them and drop messages");

/// The schedule files that the documentation's examples replay, each with the lab whose test it is
/// for.
const EXAMPLE_SCHEDULE_FILES: [(Lab, &str); 3] = [
    (Lab::RAFT, "docs/examples/figure-8.schedule"),
    (Lab::RAFT, "docs/pages/2C.schedule"),
    (Lab::KVRAFT, "docs/pages/3A.schedule"),
];

/// Returns the handout's chapters that are not about one particular lab.
fn general_chapters(scope: &HandoutScope) -> impl Iterator<Item = Chapter> {
    let lab = scope.lab().first_lab_with_same_solution().course_table_entry();
    COMMON_CHAPTERS
        .into_iter()
        .chain(scope.contains(Lab::RAFT).then_some(PLAY_CHAPTER))
        .chain(lab.simulated.then_some(SEARCH_CHAPTER))
}

/// Returns the files to be handed out: chapters, all pictures, and schedules.
pub(crate) fn files(scope: &HandoutScope) -> Vec<PathBuf> {
    let lab = scope.lab();
    // The crates of Spring 2026 have no READMEs, so include the task pages of the earlier labs
    // instead.
    let earlier = lab.prerequisites().map(Lab::task_page);
    let own = scope.students_labs().flat_map(|lab| [lab, lab.first_lab_with_same_solution()]);
    let own = own.flat_map(|lab| lab.course_table_entry().pages).map(ToString::to_string);
    let general = general_chapters(scope).map(|(name, ..)| format!("{CHAPTERS_FOLDER}/{name}.md"));
    let schedules = EXAMPLE_SCHEDULE_FILES.iter().filter(|(lab, _)| scope.contains(*lab));
    let pages = own.chain(earlier).chain(general).map(PathBuf::from);
    pages.chain([IMAGES_FOLDER.into()]).chain(schedules.map(|(_, file)| file.into())).collect()
}

/// Returns the reading list, as Markdown links relative to the root.
pub(crate) fn reading_list(scope: &HandoutScope) -> String {
    let mut list = String::new();
    let original = scope.lab().first_lab_with_same_solution();
    if original.has_guided_style() && !scope.is_course() {
        // In Spring 2022 each part has a chapter.
        let chapters = original.parts().iter().zip(original.course_table_entry().pages);
        let is_wanted = |part: &&str| original != scope.lab() || scope.parts().contains(part);
        for (part, page) in chapters.filter(|(part, _)| is_wanted(part)) {
            list += &format!("* [Lab {part}]({page}): the idea, pitfalls and tests\n");
        }
    }
    for (name, title, description) in general_chapters(scope) {
        list += &format!("* [{title}]({CHAPTERS_FOLDER}/{name}.md): {description}\n");
    }
    list
}

/// Removes the pictures that no page shows.
pub(crate) fn remove_unused_images(files: &mut Files) {
    let pages = files
        .iter()
        .filter(|(path, _)| path.extension().is_some_and(|extension| extension == "md"));
    let pages: String = pages.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let is_shown =
        |path: &Path| path.file_name().is_some_and(|name| pages.contains(&*name.to_string_lossy()));
    files.retain(|path, _| !path.starts_with(IMAGES_FOLDER) || is_shown(path));
}
