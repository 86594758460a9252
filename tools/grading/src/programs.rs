//! Builds the programs with the submission, and the tests without it, using Cargo in the [scratch
//! workspace](super::scratch).

use std::{cell::RefCell, collections::HashSet, io, path::Path, time::Duration};

use handout::Lab;
use run_protocol::course::MY_TESTS_SUITE;
use runner::{build, output::print_note};

use super::{
    build::{BuildError, Builder, Profile, describe_denied_access, first_error},
    cargo_settings::{CargoSettings, exposed_configuration_note, user_cargo_home},
    grader::Grader,
    isolation,
    result::BuildOutcome,
    sandbox::{ISOLATION_NOTE_PREFIX, describe_refusal},
    score_sheet::ScoreSheet,
    scratch::{ScratchWorkspace, parse_toml_file},
    submission::{Files, blame_replaced_labs, explain_failed_build, explain_replaced_labs},
};

/// The wall time limit of a build that has no outside deadline. The first build on a machine
/// compiles all of the tests' dependencies, and later builds may have to wait for a CPU.
const LONG_BUILD_LIMIT: Duration = Duration::from_secs(3600);
/// The protection that is missing if [`Builder::loses_landlock`], and how to get it.
const UNCONFINED_BUILD: (&str, &str) = (
    "Landlock does not work on the file system of the build, so the compiler can open your files",
    "keep the cache (--cache) and Rust on a local disk",
);

impl Grader {
    /// Builds the submission and the tests. Returns true if the build succeeded, so that tests can
    /// run.
    pub(super) async fn build(&self, sheet: &RefCell<ScoreSheet>) -> io::Result<bool> {
        self.build_in_cache(sheet).await.or_else(|error| {
            let problem = describe_denied_access(&error, &self.cache).ok_or(error)?;
            sheet.borrow_mut().abort_grading(&problem).map(|()| false)
        })
    }

    async fn build_in_cache(&self, sheet: &RefCell<ScoreSheet>) -> io::Result<bool> {
        // Opening the cache blocks while another process builds there.
        let cache = self.cache.clone();
        let scratch = tokio::task::spawn_blocking(move || ScratchWorkspace::open(&cache))
            .await
            .map_err(io::Error::other)??;
        if sheet.borrow().fails_out_of_time {
            // Waiting for the cache must not cost points.
            self.restart_clock()?;
        }
        let differs = scratch.sync_workspace(&self.files)?;
        if let Some(isolation) = &self.isolation {
            scratch.sync_test_workspace(&isolation.files)?;
        }
        let settings = CargoSettings::read(
            &self.settings_folder,
            &scratch.spare_cargo_home,
            self.capabilities.private_root,
        )?;
        let builder = self.builder(&scratch, &settings, &scratch.workspace);
        if builder.loses_landlock()? {
            let ((missing, fix), mut sheet) = (UNCONFINED_BUILD, sheet.borrow_mut());
            sheet.grade.notes.push(format!("{ISOLATION_NOTE_PREFIX}{missing}; {fix}"));
            if self.requires_sandbox {
                return sheet.abort_grading(&describe_refusal(missing, fix)).map(|()| false);
            }
        }
        if self.has_further_crates
            && let Some(problem) = builder.lock_further_crates().await?
        {
            return sheet.borrow_mut().abort_grading(&problem).map(|()| false);
        }
        let is_new = scratch.is_new();
        if let Some(origin) = self.reused_workspace.as_ref().filter(|_| is_new) {
            scratch.reuse_compiled_crates(origin);
        }
        if is_new {
            print_note("building the tests, which takes a minute or more the first time");
        }
        let mut wanted =
            build::programs_needed_by_suites(self.labs.iter().map(|lab| lab.suite_crate_name()));
        if self.isolation.is_some() {
            wanted.extend(isolation::server_host_programs(&self.labs));
        }
        sheet.borrow_mut().grade.notes.extend(exposed_configuration_note(&user_cargo_home()));
        let mut built = builder.build(&wanted, &self.submission_programs_folder()).await?;
        if built.is_ok() {
            built = self.build_tests(&scratch, &settings).await?;
        }
        if built.is_ok() && sheet.borrow().has_custom_tests() {
            self.build_custom_tests(&builder, sheet).await?;
        }
        let mut sheet = sheet.borrow_mut();
        if let Err(error) = built {
            return self.record_build_error(error, is_new, &mut sheet).map(|()| false);
        }
        if is_new {
            scratch.mark_as_built()?;
            self.restart_clock()?;
        }
        self.is_typical.set(differs && !is_new);
        sheet.grade.build = BuildOutcome::Done;
        sheet.write_reports().map(|()| true)
    }

    /// Completes the grade of a submission that could not be built.
    fn record_build_error(
        &self,
        error: BuildError,
        is_first_build: bool,
        sheet: &mut ScoreSheet,
    ) -> io::Result<()> {
        match error {
            BuildError::Broken(errors) => self.record_compile_errors(&errors, sheet),
            BuildError::Doubtful { errors, cause, .. } => {
                sheet.add_possible_machine_fault("the build failed", cause);
                self.record_compile_errors(&errors, sheet)
            }
            BuildError::OutsideFile(path) => {
                sheet.grade.build = BuildOutcome::Refused(format!(
                    "the code compiles the file {path}, which is outside its own sources; \
                     `include!`, `include_str!` and `#[path]` may name only the files that are \
                     handed in"
                ));
                sheet.finish()
            }
            BuildError::Lacking(need, output) => {
                sheet.abort_grading(&need.describe_shortage(&output, &self.cache))
            }
            BuildError::Machine(problem) => sheet.abort_grading(&problem),
            // If `build_seconds` has stopped the build, the tests stay ungraded.
            BuildError::TimedOut(limit)
                if sheet.fails_out_of_time && limit < self.build_limit && !is_first_build =>
            {
                sheet.add_possible_machine_fault("the build did not finish", "it ran out of time");
                self.finish_at_time_limit(sheet)
            }
            BuildError::TimedOut(limit) => sheet.abort_grading(&format!(
                "the build did not finish within {} s\n\
                 fix: run the same command again; it continues the build",
                limit.as_secs_f64()
            )),
        }
    }

    /// Records that the submission does not compile. It gets no score, rather than zero points, if
    /// our choice of its earlier labs may be the reason.
    fn record_compile_errors(&self, errors: &str, sheet: &mut ScoreSheet) -> io::Result<()> {
        let explained = explain_replaced_labs(&self.replaced_labs) + errors;
        sheet.grade.build = explain_failed_build(&self.build_risks, &explained);
        if let Some(finding) = blame_replaced_labs(&self.replaced_labs, errors) {
            sheet.grade.has_sources = Some(false);
            sheet.grade.findings.push(finding);
        }
        sheet.finish()
    }

    /// Builds the separate program with the staff's own tests. If it does not compile with this
    /// submission, those tests are ungraded.
    async fn build_custom_tests(
        &self,
        builder: &Builder<'_>,
        sheet: &RefCell<ScoreSheet>,
    ) -> io::Result<()> {
        let built = builder.build(&[MY_TESTS_SUITE], &self.submission_programs_folder()).await?;
        if let Err(BuildError::Broken(errors) | BuildError::Doubtful { errors, .. }) = built {
            let first = first_error(&errors);
            let note = format!(
                "the staff's own tests ({MY_TESTS_SUITE}) do not compile with this submission: {first}"
            );
            sheet.borrow_mut().grade.notes.push(note);
        }
        Ok(())
    }

    fn builder<'a>(
        &'a self,
        scratch: &'a ScratchWorkspace,
        settings: &'a CargoSettings,
        workspace: &'a Path,
    ) -> Builder<'a> {
        let cpu_time = self.build_limit;
        let has_no_deadline = self.has_no_deadline || scratch.is_new();
        let wall = if has_no_deadline {
            cpu_time.max(LONG_BUILD_LIMIT)
        } else {
            cpu_time.min(self.total_limit)
        };
        let folder = self.folder.path().join("build");
        let profile = if self.reused_workspace.is_some() { Profile::Dev } else { Profile::Grade };
        let capabilities = &self.capabilities;
        let affected_crates = if workspace == scratch.judge {
            HashSet::new()
        } else {
            crates_that_use_labs(&self.files)
        };
        Builder {
            scratch,
            workspace,
            capabilities,
            profile,
            settings,
            has_further_crates: self.has_further_crates,
            affected_crates,
            submitted: &self.submitted,
            folder,
            cpu_time,
            wall,
        }
    }

    /// Builds the tests without the submission, if isolation needs them. They contain only our
    /// code, so a failure is not the submission's fault.
    async fn build_tests(
        &self,
        scratch: &ScratchWorkspace,
        settings: &CargoSettings,
    ) -> io::Result<Result<(), BuildError>> {
        let tests = isolation::isolated_test_programs(&self.labs);
        if self.isolation.is_none() || tests.is_empty() {
            return Ok(Ok(()));
        }
        match self
            .builder(scratch, settings, &scratch.judge)
            .build(&tests, &self.test_programs_folder())
            .await?
        {
            Err(BuildError::Broken(errors) | BuildError::Doubtful { errors, .. }) => {
                Err(io::Error::other(format!("the tests cannot be built:\n{errors}")))
            }
            built => Ok(built),
        }
    }
}

/// Returns the labs' crates, and all crates that depend on them according to the lock file.
fn crates_that_use_labs(files: &Files) -> HashSet<String> {
    let mut found = HashSet::from(Lab::ALL.map(|lab| lab.solution_crate_name().to_owned()));
    let lock = parse_toml_file(files, Path::new("Cargo.lock")).unwrap_or_default();
    let packages = lock.get("package").and_then(|all| all.as_array_of_tables());
    loop {
        let count = found.len();
        for package in packages.into_iter().flatten() {
            let needed = package.get("dependencies").and_then(|all| all.as_array());
            // An entry is a name, which may be followed by a version.
            let mut names =
                needed.into_iter().flatten().filter_map(|one| one.as_str()?.split(' ').next());
            if names.any(|name| found.contains(name)) {
                found.extend(package.get("name").and_then(|name| name.as_str()).map(str::to_owned));
            }
        }
        if found.len() == count {
            return found;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_submission_can_break_the_suites_but_not_the_third_party_crates() {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let files = crate::scratch::read_original_files(&root).expect("it is readable");
        let affected = crates_that_use_labs(&files);
        for lab in Lab::ALL.map(Lab::course_table_entry) {
            let mut programs = lab.server_programs.iter().chain([&lab.suite, &MY_TESTS_SUITE]);
            assert!(programs.all(|name| affected.contains(*name)), "{}: {affected:?}", lab.name);
        }
        assert!(!affected.contains("tokio") && !affected.contains("course"), "{affected:?}");
    }
}
