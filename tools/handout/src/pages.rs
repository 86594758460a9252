//! Generates a handout's README and task page.

use milestones::{Guide, list_by_file, milestones_of};

use crate::{HandoutScope, HandoutStyle, KvraftKind, Lab, chapters};

/// Returns the handout's README.
pub(crate) fn readme(scope: &HandoutScope) -> String {
    let (lab, page) = (scope.lab(), scope.lab().task_page());
    let (title, parts) = (lab.course_table_entry().title, scope.parts().join(", "));
    let task = match scope.style() {
        HandoutStyle::Blank => {
            "The lab's interface is provided. You design and write the rest.".into()
        }
        HandoutStyle::Guided => format!(
            "You write part {parts}. The types and functions are provided, without their bodies."
        ),
    };
    let (folder, demo) = (lab.folder(), demo_paragraph(scope));
    let earlier = match lab.prerequisites().next() {
        Some(_) => " The labs that it builds on are already solved.",
        None => "",
    };
    format!(
        "# {lab}: {title}\n\n{task}{earlier} Your files are in `{folder}/src`.\n\n\
         {REQUIREMENTS}\n\n\
         ```\nmake next\nmake watch\n```\n\n\
         The first command checks your code, and says what to do next. Leave the second running \
         beside your editor: it does the same whenever you save, and Enter shows a hint. `make help` \
         lists the other commands.{demo}\n\n\
         | page | contents |\n| --- | --- |\n\
         | [HANDOUT.md](HANDOUT.md) | how to start, and which pages to read |\n\
         | [{page}]({page}) | the task, the interface and the rules |\n"
    )
}

/// Returns `HANDOUT.md`, with the commands and all functions that are left to be written.
pub(crate) fn render_task_page(scope: &HandoutScope) -> String {
    let (lab, first) = (scope.lab(), scope.steps()[0].name);
    let mut steps = if scope.style() == HandoutStyle::Blank {
        BLANK_HANDOUT_INSTRUCTIONS
    } else {
        GUIDED_INSTRUCTIONS
    }
    .to_owned();
    if scope.style() == HandoutStyle::Blank && lab.first_lab_with_same_solution().has_guided_style()
    {
        steps += INTERFACE_FILE_PARAGRAPH;
    }
    if scope.kvraft_kind() == KvraftKind::Course {
        steps += PLAIN_KVRAFT_PARAGRAPH;
    }
    steps += &withheld_guidance_paragraph(scope);
    let mut page =
        format!("# Your task: {lab}\n{steps}\n| command | what it does |\n| --- | --- |\n");
    let mut command = |command: &str, effect: &str| {
        page += &format!("| `make {command}` | {effect} |\n");
    };
    command("next", "checks your code, and says what to do next");
    command("watch", "does that whenever you save, so leave it running; Enter shows a hint");
    command("progress", "shows the milestones, and which of them you have reached");
    command("test-labgob", "tests the provided serialization library; this passes already");
    for step in scope.steps() {
        command(&format!("test-{}", step.name), "fails until you have written this part");
    }
    command(&format!("watch-{first}"), "runs the tests whenever you save, the failed ones first");
    command("hint TEST=NAME", "explains a test");
    command("hand-in", "creates the archive to submit, and shows its points");
    if lab.prerequisites().next().is_some() {
        let variable = |lab: Lab| format!(" {}=folder", lab.solution_crate_name().to_uppercase());
        let variables: String = lab.prerequisites().map(variable).collect();
        page += &format!(
            "\nTo test on your own earlier labs instead of ours, run `make test-{first}{variables}`.\n"
        );
    }
    if scope.style() == HandoutStyle::Guided {
        page += &tables_of_functions(scope);
    }
    (page + &general_advice(scope))
        .replace("TASK_PAGE", &lab.task_page())
        .replace("FOLDER", lab.folder())
        .replace("SUITE", lab.course_table_entry().interface_folder())
}

/// Returns a table for each part, with the functions of its milestones.
fn tables_of_functions(scope: &HandoutScope) -> String {
    let (mut text, steps) = (String::new(), scope.steps());
    for step in &steps {
        text += &format!(
            "\n## Part {}\n\n| milestone | write | review |\n| --- | --- | --- |\n",
            step.name
        );
        for (number, guide) in Guide::all_of(step) {
            let (title, page) = (milestones_of(step)[number - 1].title, step.page);
            let [write, revise] =
                [guide.writes, &guide.revises_in(&steps)].map(|it| list_by_file(it, "`"));
            text += &format!(
                "| {number}. [{title}]({page}#{}) | {write} | {revise} |\n",
                guide.section
            );
        }
    }
    text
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
        .replace("EDITION", scope.lab().edition().properties().name)
        .replace("REQUIREMENTS", REQUIREMENTS)
        .replace("ROWS\n", &rows)
        .replace("PROVIDED", &provided.join(", "))
        .replace("DEMO", &demo_paragraph(scope))
}

/// Returns `HANDOUT.md` of a whole course.
pub(crate) fn course_task_page(scope: &HandoutScope) -> String {
    let after_first = scope.students_labs().nth(1).map(|lab| lab.course_table_entry().label());
    let page = include_str!("course-task.txt")
        .replace("SECOND_LAB", &after_first.unwrap_or_default())
        .replace("EDITION", scope.lab().edition().properties().name)
        .replace("WITHHELD\n", &(withheld_guidance_paragraph(scope) + "\n"))
        .replace("FIRST", scope.steps()[0].name);
    page + &general_advice(scope)
}

/// Returns the invitation to the recorded demo, if the handout has it.
fn demo_paragraph(scope: &HandoutScope) -> String {
    if !chapters::has_guidance_for_raft(scope) {
        return String::new();
    }
    let file = chapters::DEMO_FILE;
    format!(" During the first build, open [{file}]({file}) in a browser, and crash a Raft leader.")
}

/// Returns a paragraph that names the student's parts without guidance, if there are any.
fn withheld_guidance_paragraph(scope: &HandoutScope) -> String {
    let withheld = scope.steps().into_iter().filter(|step| !scope.has_guidance_for_step(step));
    let labels: Vec<_> = withheld.map(|step| step.name).collect();
    if labels.is_empty() {
        return String::new();
    }
    format!(
        "\nYour course has left out the guidance for part{} {}. There, the pages describe the task \
         but no design, and the only milestone is to pass the official tests. The general advice on \
         Rust remains, and failed tests still report what happened.\n",
        if labels.len() > 1 { "s" } else { "" },
        labels.join(", ")
    )
}

/// Returns the end of every task page.
fn general_advice(scope: &HandoutScope) -> String {
    let lab = if scope.is_course() { Lab::RAFT } else { scope.lab() };
    GENERAL_ADVICE.replace("CRATE", lab.solution_crate_name()) + &chapters::reading_list(scope)
}

const REQUIREMENTS: &str = "You need Linux or macOS (on Windows, use WSL), \
    [Rust](https://rustup.rs) 1.93 or later, a C compiler, GNU make and 6 GB of disk space. \
    `make doctor` tells you what is missing.";

/// The instructions on the task page of a guided handout, in which the student fills in function
/// bodies.
const GUIDED_INSTRUCTIONS: &str = "
Read the lab page, [TASK_PAGE](TASK_PAGE), and then write the functions in `FOLDER/src`, one milestone
at a time. The documentation of each function says what it must do. Its body is a `todo!`, or a
placeholder that is enough for the earlier milestones. A task describes its whole milestone, but you
write only the functions that it lists, and the rest is provided. A function to review may already
obey the new rules. You may add functions of your own. `make next` first checks each function with
[unit tests](docs/src/start.md#unit-tests). All other tests use only the interface on the lab page, so
you may skip the unit tests, and delete the rest, if you prefer another design.
";

/// The instructions on the task page of a blank handout, in which the student designs the solution.
const BLANK_HANDOUT_INSTRUCTIONS: &str = "
1. Read the lab page, [TASK_PAGE](TASK_PAGE). It describes the task, its rules, and the interface that the tests use.
2. Answer the questions in [FOLDER/STRUCTURE.md](FOLDER/STRUCTURE.md) on paper. The design is the harder half of the lab.
3. Write your solution in `FOLDER/src`. The code there compiles, but has no part of the algorithm. `make next` leads you through the work, one milestone at a time.
";

const INTERFACE_FILE_PARAGRAPH: &str = "
`SUITE/src/interface.rs` shows how the tests call your code.
";

const PLAIN_KVRAFT_PARAGRAPH: &str = "
The crate `kvraft` is a typical solution of Lab 3. It stores keys and values, and has no layers that
another service could reuse. You may copy code from it, or from your own solution of Lab 3.
";

const GENERAL_ADVICE: &str = "
## Your tools

Set up [your editor](docs/src/start.md#your-editor) first. `cargo test -p CRATE` also runs that lab's
official tests, and with `--lib` only the unit tests in `src`. In a script, use `make`, because cargo
succeeds when a name matches no test.

To get newer tests in a workspace that you have cloned, commit your work and run
`git pull --no-rebase --ff --no-edit`. If you made it yourself,
[update the workspace](docs/src/start.md#update-a-workspace).

Your lab's `Cargo.toml`, under `[lints.rust]`, turns off warnings about code that nothing uses yet.
When you are done, delete the line `dead_code`, and any lines that begin with `unused`.

Keep your solution private, because courses ask their students not to publish solutions.

## For later

Each lab's page says what to read first. Look up the rest when you need it.

";
