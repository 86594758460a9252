//! Builds the programs with the submission, and the tests without it, using Cargo in the [scratch
//! workspace](super::scratch).

use std::{cell::RefCell, io, path::Path, time::Duration};

use protocol::course::MY_TESTS_SUITE;
use runner::{build, output::print_note};

use super::{
    build::{BuildError, Builder, Profile, first_error},
    grader::Grader,
    isolation,
    result::BuildOutcome,
    score_sheet::ScoreSheet,
    scratch::ScratchWorkspace,
    submission::{REFERENCE_USED_NOTE, explain_failed_build},
};

/// The wall time limit of a build that has no outside deadline. The first build on a machine
/// compiles all of the tests' dependencies, and later builds may have to wait for a CPU.
const LONG_BUILD_LIMIT: Duration = Duration::from_secs(3600);

impl Grader {
    /// Builds the submission and the tests. Returns true if the build succeeded, so that tests can
    /// run.
    pub(super) async fn build(&self, sheet: &RefCell<ScoreSheet>) -> io::Result<bool> {
        // Opening the cache blocks while another process builds there.
        let cache = self.cache.clone();
        let scratch = tokio::task::spawn_blocking(move || ScratchWorkspace::open(&cache))
            .await
            .map_err(io::Error::other)??;
        let differs = scratch.sync_workspace(&self.files)?;
        // Write both workspaces before the first build. They share the compiled framework, and Cargo
        // would compile it again for a workspace with newer files.
        if let Some(isolation) = &self.isolation {
            scratch.sync_test_workspace(&isolation.files)?;
        }
        let builder = self.builder(&scratch, &scratch.workspace);
        if self.has_further_crates
            && let Some(problem) = builder.fetch_further_crates().await?
        {
            return sheet.borrow_mut().abort_grading(&problem).map(|()| false);
        }
        let is_new = scratch.is_new();
        if let Some(student) = self.student_workspace.as_ref().filter(|_| is_new) {
            scratch.reuse_compiled_crates(student);
        }
        if is_new {
            print_note("building the tests, which takes a minute or more the first time");
        }
        let mut wanted =
            build::programs_needed_by_suites(self.labs.iter().map(|lab| lab.suite_crate_name()));
        if self.isolation.is_some() {
            wanted.extend(isolation::server_host_programs(&self.labs));
        }
        sheet.borrow_mut().grade.notes.extend(builder.missing_landlock_note()?);
        let mut built = builder.build(&wanted, &self.submission_programs_folder()).await?;
        if built.is_ok() {
            built = self.build_tests(&scratch).await?;
        }
        if built.is_ok() && sheet.borrow().has_custom_tests() {
            self.build_custom_tests(&scratch, sheet).await?;
        }
        let mut sheet = sheet.borrow_mut();
        let errors = match built {
            Ok(()) => {
                if is_new {
                    scratch.mark_as_built()?;
                    self.restart_clock()?;
                }
                self.is_typical.set(differs && !is_new);
                sheet.grade.build = BuildOutcome::Done;
                return sheet.write_reports().map(|()| true);
            }
            Err(BuildError::Lacking(need, output)) => {
                return sheet
                    .abort_grading(&need.describe_shortage(&output, &scratch))
                    .map(|()| false);
            }
            Err(BuildError::Broken(errors)) => errors,
            Err(BuildError::TimedOut(limit)) => {
                let fault = format!("the build did not finish within {} s", limit.as_secs_f64());
                return sheet
                    .abort_grading(&format!(
                        "{fault}\nfix: run the same command again; it continues the build"
                    ))
                    .map(|()| false);
            }
        };
        let ours = describe_replaced_labs(&sheet.grade.notes);
        sheet.grade.build = explain_failed_build(&self.build_risks, &(ours + &errors));
        sheet.finish().map(|()| false)
    }

    /// Builds the separate program with the staff's own tests. If it does not compile with this
    /// submission, those tests are ungraded.
    async fn build_custom_tests(
        &self,
        scratch: &ScratchWorkspace,
        sheet: &RefCell<ScoreSheet>,
    ) -> io::Result<()> {
        let built = self
            .builder(scratch, &scratch.workspace)
            .build(&[MY_TESTS_SUITE], &self.submission_programs_folder())
            .await?;
        if let Err(BuildError::Broken(errors)) = built {
            let first = first_error(&errors);
            let note = format!(
                "the staff's own tests ({MY_TESTS_SUITE}) do not compile with this submission: {first}"
            );
            sheet.borrow_mut().grade.notes.push(note);
        }
        Ok(())
    }

    fn builder<'a>(&'a self, scratch: &'a ScratchWorkspace, workspace: &'a Path) -> Builder<'a> {
        let cpu_time = self.build_limit;
        let has_no_deadline = self.has_no_deadline || scratch.is_new();
        let wall = if has_no_deadline {
            cpu_time.max(LONG_BUILD_LIMIT)
        } else {
            cpu_time.min(self.total_limit)
        };
        let folder = self.folder.path().join("build");
        let profile = if self.student_workspace.is_some() { Profile::Dev } else { Profile::Grade };
        let capabilities = &self.capabilities;
        Builder { scratch, workspace, capabilities, profile, folder, cpu_time, wall }
    }

    /// Builds the tests without the submission, if isolation needs them. They contain only our
    /// code, so a failure is not the submission's fault.
    async fn build_tests(&self, scratch: &ScratchWorkspace) -> io::Result<Result<(), BuildError>> {
        let tests = isolation::isolated_test_programs(&self.labs);
        if self.isolation.is_none() || tests.is_empty() {
            return Ok(Ok(()));
        }
        match self
            .builder(scratch, &scratch.judge)
            .build(&tests, &self.test_programs_folder())
            .await?
        {
            Err(BuildError::Broken(errors)) => {
                Err(io::Error::other(format!("the tests cannot be built:\n{errors}")))
            }
            built => Ok(built),
        }
    }
}

/// Returns a line for each earlier lab in which our solution has replaced the student's. These lines
/// precede the compiler's errors, because our solution may lack items that the submission uses.
fn describe_replaced_labs(notes: &[String]) -> String {
    let ours = notes.iter().filter(|note| note.ends_with(REFERENCE_USED_NOTE));
    let consequence = "which may lack functions or types that your own solution has";
    ours.map(|note| format!("note: {note}, {consequence}\n")).collect()
}
