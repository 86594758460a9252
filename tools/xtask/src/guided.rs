//! Describes a milestone's task. In a guided handout, that includes which functions it needs, which
//! of them are still unwritten, and which unit tests check them.

use std::{
    iter,
    path::{Path, PathBuf},
};

use course::{Lab, Step};
use milestones::{Function, Guide, Milestone, UnitTest, list_by_file, milestones_of};

use crate::{
    files::list_files_to_copy,
    original_files::{HandoutVersions, read_text},
    screen::{Kind, Label, Row, Screen},
    workspace::{first_step_to_write, is_guided},
};

/// Returns the rows that name the functions of a milestone. There are none unless `root` is a guided
/// handout whose lab still has these functions.
pub fn describe_functions(root: &Path, step: &Step, milestone: &Milestone) -> Vec<Row> {
    let lab = step.lab();
    let Some(guide) = Guide::of(step, milestone).filter(|_| is_guided(root)) else {
        return Vec::new();
    };
    let first = first_step_to_write(root, lab);
    let own_steps: Vec<_> = lab.steps().skip_while(|step| Some(*step) != first).collect();
    let revises = guide.revises_in(&own_steps);
    let exists = |function: &Function| {
        text_of(function, &read_text(&root.join(file_of(function, lab)))).is_some()
    };
    if own_steps.iter().all(|own| *own != step) || !guide.writes.iter().chain(&revises).all(exists)
    {
        return Vec::new();
    }
    let mut rows = vec![
        Label::Write.row(list_by_file(guide.writes, "")),
        Label::Review.row(list_by_file(&revises, "")),
        Label::Given.row(guide.given.join(", ")),
    ];
    rows.retain(|row| !row.text.is_empty());
    rows
}

/// Returns the screen of the task with this index in `step`, without anything that a test has shown.
pub fn task_screen(root: &Path, step: &Step, index: usize) -> Screen {
    let milestone = &milestones_of(step)[index];
    let functions = describe_functions(root, step, milestone);
    let guide = Guide::of(step, milestone).filter(|_| !functions.is_empty());
    let task: Vec<_> =
        iter::once(milestone.task).chain(guide.and_then(Guide::task_addition)).collect();
    let statement = iter::once(Label::Task.row(task.join(" "))).chain(functions).collect();
    Screen {
        kind: Kind::Task,
        title: format!("{}.{} {}", step.name, index + 1, milestone.title),
        statement,
        footer: vec![Label::Read.row(format!("{}#{}", step.page, milestone.section))],
        ..Screen::default()
    }
}

/// A function that the learner has yet to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unwritten {
    /// The function's name.
    pub function: String,
    /// Its file, relative to the workspace.
    pub file: String,
    /// The line of its `todo!` or its placeholder.
    pub line: usize,
    /// Whether it has a `todo!`, and not a placeholder.
    pub is_todo: bool,
}

/// Returns the first of these functions whose body is still the one that was handed out.
pub fn first_unwritten(root: &Path, lab: &Lab, functions: &[Function]) -> Option<Unwritten> {
    functions.iter().find_map(|function| {
        let file = file_of(function, lab);
        let line = line_of_stub(function, &read_text(&root.join(&file)))?;
        let is_todo = function.placeholder.is_none();
        Some(Unwritten { function: function.name.to_owned(), file, line, is_todo })
    })
}

/// Returns the file of a function, relative to the workspace, and the line at which it begins.
pub fn location_of(root: &Path, lab: &Lab, function: &Function) -> Option<(String, usize)> {
    let file = file_of(function, lab);
    let (line, _) = text_of(function, &read_text(&root.join(&file)))?;
    Some((file, line))
}

/// Returns the unit tests that the milestones of `lab` require, each with its file. There are none
/// unless `root` is a guided handout. A test that was handed out is required even if it has been
/// deleted.
pub fn unit_tests_of_milestones(root: &Path, lab: &Lab) -> Vec<(PathBuf, UnitTest)> {
    if !is_guided(root) {
        return Vec::new();
    }
    let mut tests = marked_tests(root, lab);
    let handout = HandoutVersions::open(root);
    let mut original = handout.map(|it| marked_tests(&it.original, lab)).unwrap_or_default();
    original.retain(|(_, old)| tests.iter().all(|(_, own)| own.name != old.name));
    tests.extend(original);
    tests
}

fn marked_tests(root: &Path, lab: &Lab) -> Vec<(PathBuf, UnitTest)> {
    let mut tests = Vec::new();
    for name in ["src", "tests"] {
        let folder = Path::new(lab.solution_folder).join(name);
        let files = list_files_to_copy(&root.join(&folder), &folder, &|_| false);
        let files = files.unwrap_or_default().into_keys();
        for file in files.filter(|file| file.extension().is_some_and(|it| it == "rs")) {
            let marked = UnitTest::find_all(&read_text(&root.join(&file)), lab);
            tests.extend(marked.into_iter().flatten().map(|test| (file.clone(), test)));
        }
    }
    tests
}

fn file_of(function: &Function, lab: &Lab) -> String {
    format!("{}/src/{}", lab.solution_folder, function.file)
}

/// Returns the number of a function's first line, and its lines without the closing brace.
fn text_of<'a>(function: &Function, source: &'a str) -> Option<(usize, Vec<&'a str>)> {
    let starts = ['(', '<'].map(|next| format!("fn {}{next}", function.name));
    let is_first = |line: &str| starts.iter().any(|start| line.contains(start));
    let (index, first) = source.lines().enumerate().find(|(_, line)| is_first(line))?;
    let last = format!("{}}}", &first[..first.len() - first.trim_start().len()]);
    let lines = source.lines().skip(index).take_while(|line| !line.starts_with(&last));
    Some((index + 1, lines.take(if first.ends_with('}') { 1 } else { usize::MAX }).collect()))
}

/// Returns the line of a function's `todo!` or placeholder, if it still has that body.
fn line_of_stub(function: &Function, source: &str) -> Option<usize> {
    let (first, lines) = text_of(function, source)?;
    let Some(placeholder) = function.placeholder else {
        return Some(first + lines.iter().position(|it| it.trim().starts_with("todo!(\"Lab "))?);
    };
    // This also leaves out the line that only borrows the parameters, which ends with a comment.
    let is_code = |it: &&str| !it.trim().starts_with("//") && !it.ends_with("this line first.");
    let code: String = lines.into_iter().filter(is_code).flat_map(str::split_whitespace).collect();
    let body: String = iter::once("{").chain(placeholder.split_whitespace()).collect();
    // No function of a lab always returns `true`, so that is a placeholder in any handout.
    (code.ends_with(&body) || code.ends_with("{true")).then_some(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_body_that_was_handed_out_is_a_stub() {
        let todo = Function { file: "rules.rs", name: "vote", placeholder: None };
        let line = |function: Function, body: &str| {
            let source = format!("impl A {{\r\n    fn vote() {{\r\n        {body}\r\n    }}\r\n}}");
            line_of_stub(&function, &source)
        };
        assert_eq!(line(todo, "todo!(\"Lab 2A: write `vote`\")"), Some(3));
        assert_eq!(line(todo, "// todo!(\"Lab 2A: write `vote`\")"), None);
        let borrow = "// Lab 2A.\nlet _ = &to; // Delete this line first.\n";
        assert_eq!(line(todo.until_then("true"), &format!("{borrow}true")), Some(2));
        assert_eq!(line(todo.until_then(""), borrow), Some(2));
        assert_eq!(line(todo.until_then("to > 0"), &format!("{borrow}true")), Some(2));
        assert_eq!(line(todo.until_then("true"), &format!("{borrow}vote(); true")), None);
        assert_eq!(line(todo.until_then(""), "if to > 0 {}"), None);
    }
}
