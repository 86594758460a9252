//! Selects the documentation chapters for a handout: the lab's own, and those common to all labs.

use std::path::{Path, PathBuf};

use super::{Lab, scope::Scope, workspace::Files};

const FOLDER: &str = "docs/src";
const IMAGES: &str = "docs/src/img";

/// The chapters in every handout, each with a description.
const COMMON: [(&str, &str); 7] = [
    ("from-go", "the course's Go idioms in Rust, and where `println!` goes"),
    ("hand-in", "what to hand in, by which rules it is graded, and how to see its points before"),
    ("debugging", "how to get from a failed run to its cause"),
    ("network", "what may happen to a message, and the two clocks"),
    ("determinism", "why a seed repeats a run, and what breaks that"),
    ("trace", "the events that a failed run has left, field by field"),
    ("your-own-test", "how to ask a question that no test asks"),
];

/// Additional chapters for the labs that have a network.
const OF_SERVERS: [(&str, &str); 2] = [
    ("play", "how to watch your servers in the browser, crash one, and lose a message"),
    (
        "search",
        "how to find the smallest cause of a failure, and errors that need only a few faults",
    ),
];

/// The schedules that these chapters replay, each with the first lab that has its test.
const SCHEDULES: [(Lab, &str); 3] = [
    (Lab::Two, "docs/examples/figure-8.schedule"),
    (Lab::Two, "docs/pages/2C.schedule"),
    (Lab::Three, "docs/pages/3A.schedule"),
];

fn ground(scope: &Scope) -> impl Iterator<Item = (&'static str, &'static str)> {
    COMMON.into_iter().chain(OF_SERVERS.into_iter().filter(move |_| scope.lab() != Lab::One))
}

/// The files to be handed out: chapters, all pictures, and schedules.
pub(super) fn pages(scope: &Scope) -> Vec<PathBuf> {
    let ground = ground(scope).map(|(name, _)| name.to_owned());
    let names = scope.lab().parts().iter().map(|part| chapter(part)).chain(ground);
    let schedules =
        SCHEDULES.iter().filter(|(lab, _)| *lab <= scope.lab()).map(|(_, file)| file.into());
    names
        .map(|name| format!("{FOLDER}/{name}.md").into())
        .chain([IMAGES.into()])
        .chain(schedules)
        .collect()
}

fn chapter(part: &str) -> String {
    format!("lab-{}", part.to_lowercase())
}

/// Returns the reading list, as Markdown links relative to the root.
pub(super) fn list(scope: &Scope) -> String {
    let parts = scope
        .parts()
        .iter()
        .map(|part| (chapter(part), format!("part {part}: idea, pitfalls, and what its tests do")));
    let ground = ground(scope).map(|(name, what)| (name.to_owned(), what.to_owned()));
    parts
        .chain(ground)
        .map(|(name, what)| format!("* [{}]({FOLDER}/{name}.md): {what}\n", name.replace('-', " ")))
        .collect()
}

/// Removes the pictures that no page shows.
pub(super) fn leave_out_images(files: &mut Files) {
    let pages = files
        .iter()
        .filter(|(path, _)| path.extension().is_some_and(|extension| extension == "md"));
    let pages: String = pages.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let is_shown =
        |path: &Path| path.file_name().is_some_and(|name| pages.contains(&*name.to_string_lossy()));
    files.retain(|path, _| !path.starts_with(IMAGES) || is_shown(path));
}
