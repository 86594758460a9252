//! Generates a handout's README and task page, and lists the `make` targets that it lacks.

use std::path::Path;

use super::{
    blank, chapters,
    cut::Stub,
    scope::{Lab, Scope, Service, Style},
};

/// Returns the `make` targets of the omitted labs.
pub(super) fn absent_targets(scope: &Scope) -> impl Iterator<Item = String> {
    let verbs = |name: &str| {
        ["test-NAME", "soak-NAME", "watch-NAME", "explore-NAME", "test-NAME-extra"]
            .map(|target| target.replace("NAME", name))
    };
    scope.absent_names().into_iter().flat_map(verbs)
}

/// The first page of a handout.
pub(super) fn readme(scope: &Scope) -> String {
    let (lab, folder) = (scope.lab().pattern(), scope.lab().folder());
    let (parts, first) = (scope.parts().join(", "), scope.parts()[0]);
    let task = match scope.style() {
        Style::Blank => {
            "Its interface is there, and all the rest is yours to design and to write.".to_owned()
        }
        Style::Guided => {
            format!(
                "Part {parts} is yours to write: types and functions are there, without their bodies."
            )
        }
    };
    format!(
        "# Lab {lab}\n\n{task} What it builds on is finished, and later labs are left out.\n\n\
         You need Linux or macOS (on Windows, use WSL), [Rust](https://rustup.rs) 1.93 or later, a C compiler, GNU make and 6 GB of disk. `make doctor` names what is missing.\n\n\
         ```\nmake test-{first}     # fails, until you have written it\nmake help        # all commands\n```\n\n\
         | page | what is in it |\n| --- | --- |\n\
         | [HANDOUT.md](HANDOUT.md) | how to begin, and the pages to read |\n\
         | [{folder}/README.md]({folder}/README.md) | the task: interface, rules, order of work |\n"
    )
}

/// Replaces a page's paragraphs between `<!-- NAME -->` and `<!-- /NAME -->`, or keeps them if `by`
/// is `None`. The markers are removed in either case.
pub(super) fn replaced(text: &str, name: &str, by: Option<&str>) -> String {
    let (open, close) = (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->\n"));
    let (mut page, mut rest) = (String::new(), text);
    while let Some((before, from)) = rest.split_once(&open) {
        let (inside, after) = from.split_once(&close).unwrap_or((from, ""));
        page.extend([before, by.unwrap_or(inside)]);
        rest = after;
    }
    page + rest
}

/// Removes a page's paragraphs about omitted labs. For a blank handout, also removes those about
/// the reference's functions, and points links to the handout's empty implementations.
pub(super) fn of_scope(text: &str, scope: &Scope) -> String {
    let is_blank = scope.style() == Style::Blank;
    let mut kept = replaced(text, "guided", is_blank.then_some(""));
    for lab in Lab::ALL {
        kept =
            replaced(&kept, &format!("lab {}", lab.pattern()), (lab > scope.lab()).then_some(""));
    }
    if is_blank {
        kept = kept.replace(&format!("{}/", blank::PAGES), "");
    }
    while kept.contains("\n\n\n") {
        kept = kept.replace("\n\n\n", "\n\n");
    }
    kept
}

/// Returns the task page, with the commands and all functions that are left to be written.
pub(super) fn handout(scope: &Scope, stubs: &[(&Path, &Stub)]) -> String {
    let (folder, first) = (scope.lab().folder(), scope.parts()[0]);
    let words = if scope.style() == Style::Blank { BLANK } else { WORDS };
    let words = if scope.service() == Service::Course {
        words.to_owned() + ON_COURSE
    } else {
        words.to_owned()
    };
    let words = format!(
        "{}\n\n{}\n\n{}{}",
        words.trim(),
        COMMON.trim(),
        TO_READ.trim_start(),
        chapters::list(scope)
    );
    let mut page = format!("# Your task: Lab {}\n\n{words}\n\n", scope.lab().pattern());
    page = page.replace("FOLDER", folder).replace("SUITE", scope.lab().course().suite_folder);
    page = page.replace("PART  ", &format!("{first:<4}")).replace("PART", first);
    if scope.style() == Style::Blank {
        return page.trim_end().to_owned() + "\n";
    }
    for part in scope.parts() {
        page +=
            &format!("\n## Part {part}\n\n| file | function | what to do |\n| --- | --- | --- |\n");
        for (file, stub) in stubs.iter().filter(|(_, stub)| stub.part == *part) {
            let text = stub.text.replace('|', "\\|");
            page += &format!("| `{}` | `{}` | {text} |\n", file.display(), stub.function);
        }
    }
    page
}

const WORDS: &str = "
The lab page is [FOLDER/README.md](FOLDER/README.md). Every function below exists, with its arguments and its documentation; its body
is a `todo!` that says what to do. The tests need only the interface in the lab page: if you prefer another design, delete the rest.
";

const BLANK: &str = "
1. Read the lab page, [FOLDER/README.md](FOLDER/README.md): the task, its rules, and the interface, which is all that the tests need.
2. Answer the questions of [FOLDER/STRUCTURE.md](FOLDER/STRUCTURE.md) on paper. They are the harder half of the lab.
3. Write. `FOLDER/src/lib.rs` compiles and does nothing yet; the design is yours. `SUITE/src/interface.rs` shows how the tests call it.
";

const ON_COURSE: &str = "
`kvraft` is a usual solution of Lab 3: keys and values, without layers that another service could use. Copy what you need from it, or from your own.
";

const TO_READ: &str = "
## To read

The lab page says how many hours to expect and in which order to work. The other pages:

";

const COMMON: &str = "
```
make doctor           # what this machine lacks, if anything
make test-labgob      # the codec, which is finished: passes
make test-PART          # fails until you have written it
make watch-PART         # the same at every save, last failures first
make hint TEST=NAME   # what a test checks, and what is usually wrong; no code
make hand-in          # when you are done: the archive to hand in, and its points
```

Do not share a target folder (`CARGO_TARGET_DIR`) with another copy of this workspace, because cargo confuses crates of the same name.
If you have done another lab on this machine, `make reuse FROM=../its-folder` copies the third-party crates that are built there, which saves half of a first build.

A line `unused` in Cargo.toml (`[workspace.lints.rust]`) switches off warnings about code that nothing calls yet. Delete it when you are done.
Courses that use these labs ask their students not to publish solutions: keep yours private.
";
