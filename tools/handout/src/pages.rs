//! Generates a handout's README and task page, and adapts the other pages to its scope.

use std::path::Path;

use protocol::course::Edition;

use crate::{
    HandoutScope, HandoutStyle, KvraftKind, Lab, Stub, blank, chapters, renumber::renumber_text,
};

/// Returns the `make` targets of the omitted labs, other than those that end in a part's name.
pub(crate) fn omitted_course_targets(scope: &HandoutScope) -> impl Iterator<Item = &'static str> {
    scope.omitted_labs().flat_map(|lab| lab.course_table_entry().course_targets).copied()
}

/// Returns the handout's README.
pub(crate) fn readme(scope: &HandoutScope) -> String {
    let (lab, page) = (scope.lab(), scope.lab().task_page());
    let (title, parts, first) =
        (lab.course_table_entry().title, scope.parts().join(", "), scope.steps()[0].name);
    let task = match scope.style() {
        HandoutStyle::Blank => {
            "The lab's interface is provided. You design and write the rest.".into()
        }
        HandoutStyle::Guided => format!(
            "You write part {parts}. Its types and functions are provided, without their bodies."
        ),
    };
    let folder = lab.folder();
    let earlier = match lab.prerequisites().next() {
        Some(_) => " The labs that it builds on are already solved.",
        None => "",
    };
    format!(
        "# {lab}: {title}\n\n{task}{earlier} Your files are in `{folder}/src`.\n\n\
         {REQUIREMENTS}\n\n\
         ```\nmake test-{first:<8} # fails until you have written this part\n\
         make help          # lists all commands\n```\n\n\
         | page | contents |\n| --- | --- |\n\
         | [HANDOUT.md](HANDOUT.md) | how to start, and which pages to read |\n\
         | [{page}]({page}) | the task, the interface and the rules |\n"
    )
}

/// Replaces a page's paragraphs between `<!-- NAME -->` and `<!-- /NAME -->`, or keeps them if
/// `replacement` is `None`. The markers are removed in either case.
pub(crate) fn replace_section(text: &str, name: &str, replacement: Option<&str>) -> String {
    let (open, close) = (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->\n"));
    let (mut page, mut rest) = (String::new(), text);
    while let Some((before, from)) = rest.split_once(&open) {
        let (section, after) = from.split_once(&close).unwrap_or((from, ""));
        page.extend([before, replacement.unwrap_or(section)]);
        rest = after;
    }
    page + rest
}

/// Removes a page's sections about omitted labs. For a blank handout, also removes those about the
/// reference's functions, and points links to the handout's empty implementation.
pub(crate) fn adapt_page_to_scope(text: &str, scope: &HandoutScope) -> String {
    let is_blank = scope.style() == HandoutStyle::Blank;
    let mut text = replace_section(text, "guided", is_blank.then_some(""));
    for lab in Lab::ALL {
        let replacement = (!scope.contains(lab)).then_some("");
        text = replace_section(&text, &format!("lab {}", lab.name()), replacement);
    }
    if !scope.contains(Lab::RAFT) && scope.lab().course_table_entry().simulated {
        // The steps of debugging use Raft as their example, and would otherwise be removed.
        text = text.replace("TEST=TestFigure82C", "TEST=TestName");
        text = text.replace("-2C TEST=TestName", &format!("-{} TEST=TestName", scope.parts()[0]));
    }
    for lab in scope.students_labs().filter(|_| is_blank) {
        text = text.replace(&format!("{}/", blank::folder(lab)), &format!("{}/", lab.folder()));
    }
    while text.contains("\n\n\n") {
        text = text.replace("\n\n\n", "\n\n");
    }
    text
}

/// Returns `HANDOUT.md`, with the commands and all functions that are left to be written.
pub(crate) fn render_task_page(scope: &HandoutScope, stubs: &[(&Path, &Stub)]) -> String {
    let (lab, first) = (scope.lab(), scope.steps()[0].name);
    let mut steps = if scope.style() == HandoutStyle::Blank {
        BLANK_HANDOUT_INSTRUCTIONS
    } else {
        GUIDED_INSTRUCTIONS
    }
    .to_owned();
    if lab.has_guided_style() || lab.first_lab_with_same_solution() != lab {
        steps += if scope.style() == HandoutStyle::Blank { INTERFACE_FILE_PARAGRAPH } else { "" };
    }
    if scope.kvraft_kind() == KvraftKind::Course {
        steps += PLAIN_KVRAFT_PARAGRAPH;
    }
    let mut page = format!("# Your task: {lab}\n{steps}\n```\n");
    let mut command = |command: &str, comment: &str| {
        page += &format!("make {command:<16} # {comment}\n");
    };
    command("doctor", "checks that this machine has everything you need");
    command("test-labgob", "tests the provided serialization library; this passes already");
    for step in scope.steps() {
        command(&format!("test-{}", step.name), "fails until you have written this part");
    }
    command(&format!("watch-{first}"), "runs the tests whenever you save, the failed ones first");
    command("hint TEST=NAME", "explains what a test checks and why it usually fails");
    command("progress", "shows which parts pass, and what to do next");
    command("hand-in", "creates the archive to submit, and shows its points");
    page += "```\n";
    if lab.prerequisites().next().is_some() {
        let variable = |lab: Lab| format!(" {}=folder", lab.solution_crate_name().to_uppercase());
        let variables: String = lab.prerequisites().map(variable).collect();
        page += &format!(
            "\nTo test on your own earlier labs instead of ours, run `make test-{first}{variables}`.\n"
        );
    }
    page += &general_advice(scope);
    let mut page = page
        .replace("TASK_PAGE", &lab.task_page())
        .replace("FOLDER", lab.folder())
        .replace("SUITE", lab.course_table_entry().suite_folder);
    for part in scope.parts().iter().filter(|_| scope.style() == HandoutStyle::Guided) {
        page +=
            &format!("\n## Part {part}\n\n| file | function | what to do |\n| --- | --- | --- |\n");
        for (file, stub) in stubs.iter().filter(|(_, stub)| stub.part == *part) {
            let text = stub.text.replace('|', "\\|");
            page += &format!("| `{}` | `{}` | {text} |\n", file.display(), stub.function);
        }
    }
    page
}

/// Returns the README of a whole course, which lists the student's files.
pub(crate) fn course_readme(scope: &HandoutScope) -> String {
    let (mut rows, mut provided) = (String::new(), Vec::new());
    for lab in scope.students_labs() {
        let (row, page, folder) = (lab.course_table_entry(), lab.task_page(), lab.folder());
        let steps = row.steps().map(|step| format!("[{}]({})", step.name, step.page));
        let (label, title, steps) = (row.label(), row.title, steps.collect::<Vec<_>>().join(", "));
        rows += &format!(
            "| [Lab {label}: {title}]({page}) | `{folder}/src` | {steps} | [questions]({folder}/STRUCTURE.md) |\n"
        );
        let in_src = row.provided.iter().filter(|path| path.starts_with("src"));
        provided.extend(in_src.map(|path| format!("`{folder}/{path}`")));
    }
    include_str!("course-readme.txt")
        .replace("YEAR", scope.lab().edition().year())
        .replace("REQUIREMENTS", REQUIREMENTS)
        .replace("ROWS\n", &rows)
        .replace("PROVIDED", &provided.join(", "))
}

/// Returns `HANDOUT.md` of a whole course.
pub(crate) fn course_task_page(scope: &HandoutScope) -> String {
    let page = include_str!("course-task.txt")
        .replace("YEAR", scope.lab().edition().year())
        .replace("FIRST", &format!("{:5}", scope.steps()[0].name));
    in_own_edition(page, scope) + &general_advice(scope)
}

/// Returns the end of every task page.
fn general_advice(scope: &HandoutScope) -> String {
    in_own_edition(GENERAL_ADVICE.to_owned() + &chapters::reading_list(scope), scope)
}

fn in_own_edition(text: String, scope: &HandoutScope) -> String {
    if scope.lab().edition() == Edition::default() { text } else { renumber_text(&text) }
}

const REQUIREMENTS: &str = "You need Linux or macOS (on Windows, use WSL), \
    [Rust](https://rustup.rs) 1.93 or later, a C compiler, GNU make and 6 GB of disk space. \
    `make doctor` tells you what is missing.";

/// The instructions on the task page of a guided handout, in which the student fills in function
/// bodies.
const GUIDED_INSTRUCTIONS: &str = "
Read the lab page, [TASK_PAGE](TASK_PAGE), and then write the functions that are listed below. Each
of them already has its signature and documentation, and a `todo!` that says what it must do. The
tests use only the interface on the lab page, so you may delete the rest if you prefer another design.
";

/// The instructions on the task page of a blank handout, in which the student designs the solution.
const BLANK_HANDOUT_INSTRUCTIONS: &str = "
1. Read the lab page, [TASK_PAGE](TASK_PAGE). It describes the task, its rules, and the interface that the tests use.
2. Answer the questions in [FOLDER/STRUCTURE.md](FOLDER/STRUCTURE.md) on paper. The design is the harder half of the lab.
3. Write your solution in `FOLDER/src`. The code there compiles, but does nothing yet.
";

const INTERFACE_FILE_PARAGRAPH: &str = "
`SUITE/src/interface.rs` shows how the tests call your code.
";

const PLAIN_KVRAFT_PARAGRAPH: &str = "
The crate `kvraft` is a typical solution of Lab 3. It stores keys and values, and has no layers that
another service could reuse. You may copy code from it, or from your own solution of Lab 3.
";

const GENERAL_ADVICE: &str = "
To get newer tests, commit your work. If you cloned this workspace from your course, run `git pull`.
Otherwise pull the repository that it was made from, and run `make -C that-folder update OUT=\"$PWD\"`
here. Your code stays as it is.

The line `unused` in your lab's `Cargo.toml`, under `[lints.rust]`, turns off warnings about code that
nothing calls yet. Delete it when you are done.

Keep your solution private. Courses that use these labs ask students not to publish solutions.

## Further reading

";
