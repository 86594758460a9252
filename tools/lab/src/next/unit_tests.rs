//! Checks the unit tests of a guided lab's milestones, and chooses the failure to show.

use std::{
    io,
    path::{Path, PathBuf},
};

use milestones::{Function, UnitTest};
use run_protocol::{course::Lab, shell::variables_for_make_command};
use runner::{
    build::command_for_tests_of_lab,
    workspace::{self, Unwritten},
};

use super::{
    requirements::Place,
    status_line::StatusLine,
    unit_runs::{NoResult, Panic, Results, UnitTestProgram},
};
use crate::explaining::source_functions::function_at;

/// The name with which the learner skips all unit tests of a lab.
pub(super) const UNIT_TESTS_ID: &str = "unit-tests";

/// The words in the message of a test whose set-up has failed. Its own function is not to blame.
const SET_UP_WORDS: &str = "sets up this test";

/// The unit tests that the milestones of one lab require.
pub(super) struct UnitTests {
    root: PathBuf,
    lab: &'static Lab,
    /// The tests that have not run yet, each with its file.
    waiting: Vec<(PathBuf, UnitTest)>,
    /// The option with which cargo selects the tests, such as `--lib`.
    target: String,
    /// `None` until a test is needed, and `Some(None)` if the tests do not compile.
    program: Option<Option<UnitTestProgram>>,
    failures: Vec<UnitFailure>,
    /// The tests that keep their milestones from being fully checked.
    pub(super) undecided: Vec<Undecided>,
}

/// A unit test that has neither passed nor failed.
pub(super) struct Undecided {
    pub(super) place: Place,
    pub(super) file: PathBuf,
    pub(super) name: String,
    pub(super) reason: NoResult,
}

/// A unit test that has failed.
#[derive(Clone)]
pub(super) struct UnitFailure {
    pub(super) place: Place,
    pub(super) file: PathBuf,
    pub(super) test: UnitTest,
    pub(super) panic: Panic,
    /// A function that the test needs, and that the learner has not written yet.
    pub(super) unwritten: Option<Unwritten>,
}

impl UnitFailure {
    fn needs(&self, function: &Function) -> bool {
        self.test.functions.iter().any(|own| own.is(function))
    }

    /// Returns whether the panic comes from the tests' own code, and not from code that they call.
    pub(super) fn is_assertion_of_test(&self) -> bool {
        let Ok(in_lab) =
            Path::new(&self.panic.file).strip_prefix(self.place.step.lab().solution_folder)
        else {
            return false;
        };
        in_lab.with_extension("").iter().any(|part| part == "tests")
    }
}

impl UnitTests {
    /// Returns the tests of `lab`, or `None` if it has none or is replaced by another folder.
    pub(super) fn find(lab: &'static Lab) -> Option<Self> {
        let variable = format!(" {}=", lab.solution.to_uppercase());
        let root = workspace::find_root()?;
        let waiting = workspace::unit_tests_of_milestones(&root, lab);
        let mut folders = waiting.first()?.0.strip_prefix(lab.solution_folder).ok()?.iter();
        let target = match (folders.next()?, folders.next()?.to_str()?) {
            (folder, name) if folder == "tests" => {
                format!("--test={}", name.trim_end_matches(".rs"))
            }
            _ => "--lib".to_owned(),
        };
        let (failures, undecided) = (Vec::new(), Vec::new());
        let tests = Self { root, lab, waiting, target, program: None, failures, undecided };
        (!variables_for_make_command().contains(&variable)).then_some(tests)
    }

    /// Returns the command with which the learner can run the tests.
    pub(super) fn command(&self) -> String {
        command_for_tests_of_lab(&self.root, self.lab, &self.target)
    }

    /// Runs the tests of these milestones, up to the first with a function that is not written, and
    /// returns the most useful failure. `was_reached` says whether a milestone has passed before.
    pub(super) async fn best_failure(
        &mut self,
        places: &[Place],
        was_reached: impl Fn(Place) -> bool,
    ) -> io::Result<Option<UnitFailure>> {
        let mut failures = Vec::new();
        for &place in places {
            self.run(place).await?;
            let own = || self.failures.iter().filter(|it| it.place == place);
            if own().all(|it| it.unwritten.is_none()) {
                failures.extend(own().cloned());
                continue;
            }
            // The learner has the rest of the task to do, so earlier functions may lack its rules.
            let is_new = |it: &UnitFailure| place.is_new_function(&it.test.functions[0]);
            failures.extend(own().filter(|it| it.unwritten.is_some() || is_new(it)).cloned());
            break;
        }
        Ok(choose(&failures, was_reached).cloned())
    }

    /// Runs the tests of a milestone, unless they have run before.
    async fn run(&mut self, place: Place) -> io::Result<()> {
        let is_own = |(_, test): &mut (_, UnitTest)| {
            (test.step, test.milestone) == (place.step, place.milestone)
        };
        let tests: Vec<_> = self.waiting.extract_if(.., is_own).collect();
        if self.program.is_none() && !tests.is_empty() {
            let status = StatusLine::new();
            status.show("building the unit tests");
            self.program = Some(UnitTestProgram::build(&self.root, self.lab, &self.target).await?);
        }
        let names: Vec<_> = tests.iter().map(|(_, test)| test.name.as_str()).collect();
        let Results { failed, without_result } = match &mut self.program {
            Some(Some(program)) => program.run(&names).await?,
            _ => Results::none_of(&names, NoResult::CompileError),
        };
        for (name, reason) in without_result {
            let file = tests.iter().find(|it| it.1.name == name).map(|it| it.0.clone());
            self.undecided.push(Undecided { place, file: file.unwrap_or_default(), name, reason });
        }
        for (file, test) in tests {
            let Some((_, panic)) = failed.iter().find(|(name, _)| *name == test.name) else {
                continue;
            };
            // The placeholder of a later milestone's function is good enough for this one.
            let mut new = test.functions.clone();
            new.retain(|function| place.is_new_function(function));
            let unwritten = place.first_unwritten(&new).or_else(|| reached_todo(panic));
            self.failures.push(UnitFailure { place, file, test, panic: panic.clone(), unwritten });
        }
        Ok(())
    }
}

/// Returns the failed test that calls the fewest of the learner's functions.
///
/// A later milestone's tests also call the earlier functions to set their scene, so the earliest
/// failure comes first. However, its function may call a later one, whose own test is then better.
fn choose(failures: &[UnitFailure], was_reached: impl Fn(Place) -> bool) -> Option<&UnitFailure> {
    let is_unspecific =
        |it: &UnitFailure| (it.unwritten.is_some(), it.panic.message.contains(SET_UP_WORDS));
    let rank = |it: &&UnitFailure| {
        (is_unspecific(it), it.place.order(), it.test.count_written_functions())
    };
    let first = failures.iter().min_by_key(rank)?;
    let is_called_by_first = |later: &&UnitFailure| {
        let (own, others) = later.test.functions.split_first().expect("a mark has a function");
        // If the tests share more functions, any may be wrong. Suspect one that has never passed.
        let is_suspect = !others.iter().any(|it| first.needs(it)) || !was_reached(later.place);
        first.needs(own) && later.place.is_new_function(own) && is_suspect
    };
    let later =
        failures.iter().filter(|it| it.place != first.place && is_unspecific(it) == (false, false));
    later
        .filter(is_called_by_first)
        .min_by_key(|it| it.test.count_written_functions())
        .or(Some(first))
}

/// Returns the function whose `todo!` has caused the panic, if one has.
fn reached_todo(Panic { file, line, message, .. }: &Panic) -> Option<Unwritten> {
    if !message.starts_with("not yet implemented") {
        return None;
    }
    let function = function_at(&workspace::read_source(file), *line)?.to_owned();
    Some(Unwritten { function, file: file.clone(), line: *line as usize, is_todo: true })
}
