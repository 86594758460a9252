//! Reads the marks that assign a guided lab's unit tests to its milestones.

use course::{Lab, Step};

use crate::{Function, Guide, Milestone, milestones_of};

/// The start of the comment above the documentation of a milestone's unit test, as in
/// `// milestone: 2B accept-a-command: rules::start, replicate`.
pub const UNIT_TEST_MARK: &str = "// milestone:";

/// A unit test that a milestone of a guided lab requires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitTest {
    /// The name of the test's function.
    pub name: String,
    /// The line of that function, counted from 1.
    pub line: usize,
    /// The milestone's step.
    pub step: &'static Step,
    /// The milestone that requires the test.
    pub milestone: &'static Milestone,
    /// The function that the test checks, followed by the learner's other functions that it needs.
    pub functions: Vec<Function>,
    /// The test's documentation, which says what the first function must do.
    pub sentence: String,
}

impl UnitTest {
    /// Returns the marked tests in a source file of `lab`. A mark that is not above a function, or
    /// names an unknown milestone or function, yields its line number instead.
    pub fn find_all(source: &str, lab: &Lab) -> Vec<Result<Self, usize>> {
        let lines: Vec<&str> = source.lines().map(str::trim).collect();
        let marks = (0..lines.len()).filter(|index| lines[*index].starts_with(UNIT_TEST_MARK));
        marks.map(|index| Self::parse(&lines[index..], index + 1, lab).ok_or(index + 1)).collect()
    }

    /// Returns how many of the test's functions the learner has written by the end of its milestone.
    pub fn count_written_functions(&self) -> usize {
        let own = Guide::of(self.step, self.milestone);
        let guides = self.step.lab().steps().flat_map(Guide::all_of).map(|(_, guide)| guide);
        let later = guides.skip_while(|guide| Some(*guide) != own).skip(1).flat_map(|it| it.writes);
        self.functions.len() - later.filter(|it| self.functions.contains(it)).count()
    }

    /// Parses the test whose mark is the first of `lines`, and has the line number `first_line`.
    fn parse(lines: &[&str], first_line: usize, lab: &Lab) -> Option<Self> {
        let (place, names) = lines[0].strip_prefix(UNIT_TEST_MARK)?.split_once(':')?;
        let (step, section) = place.trim().split_once(' ')?;
        let step = lab.steps().find(|it| it.name == step)?;
        let milestone = milestones_of(step).iter().find(|it| it.section == section)?;
        let functions = names.split(',').map(|name| function_named(name.trim(), lab));
        let offset = lines.iter().position(|line| !line.starts_with(['/', '#']))?;
        let (_, signature) = lines[offset].split_once("fn ")?;
        let documentation = lines[..offset].iter().filter_map(|line| line.strip_prefix("/// "));
        Some(Self {
            name: signature.split_once('(')?.0.to_owned(),
            line: first_line + offset,
            step,
            milestone,
            functions: functions.collect::<Option<_>>()?,
            sentence: documentation.collect::<Vec<_>>().join(" "),
        })
    }
}

/// Returns the only function of a guided lab that has this name, or this module and name.
fn function_named(path: &str, lab: &Lab) -> Option<Function> {
    let (module, name) = path.split_once("::").map_or((None, path), |(it, name)| (Some(it), name));
    let all = lab.steps().flat_map(Guide::all_of).flat_map(|(_, guide)| guide.writes);
    let mut matches = all.filter(|it| {
        it.name == name && module.is_none_or(|module| it.file.strip_suffix(".rs") == Some(module))
    });
    matches.next().copied().filter(|_| matches.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(mark: &str) -> Vec<Result<UnitTest, usize>> {
        let source = format!("\n  {mark}\n  /// One,\n  /// two.\n  #[test]\n  async fn it() {{}}");
        UnitTest::find_all(&source, course::lab_named("2").expect("there is a Lab 2"))
    }

    #[test]
    fn a_mark_names_a_milestone_and_its_functions() {
        let test = find("// milestone: 2B accept-a-command: node::start, tick").remove(0).unwrap();
        assert_eq!((&*test.name, test.line, &*test.sentence), ("it", 6, "One, two."));
        assert_eq!((test.step.name, test.milestone.section), ("2B", "accept-a-command"));
        let functions: Vec<_> = test.functions.iter().map(|it| (it.file, it.name)).collect();
        assert_eq!(functions, [("node.rs", "start"), ("rules.rs", "tick")]);
    }

    #[test]
    fn an_unknown_or_ambiguous_name_is_an_error() {
        for names in ["2A catch-up: tick", "2B catch-up: tock", "2B catch-up: start", "2B catch-up"]
        {
            assert_eq!(find(&format!("// milestone: {names}")), [Err(2)], "{names}");
        }
    }
}
