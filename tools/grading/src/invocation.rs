//! One call of `lab grade`: from its options to its exit code.

use std::{
    cell::RefCell,
    fs, io,
    num::NonZero,
    path::{Path, PathBuf},
    thread,
};

use anyhow::{Context, Result, anyhow, bail};
use handout::Lab;
use run_protocol::shell::quote_path;
use runner::{
    exit::{FAILED, HARNESS_FAULT, PASSED},
    machine::MachineResource,
    output::{print_line, print_note},
    signals::TerminationSignals,
};
use tokio::sync::oneshot;
use xtask::{earlier_results::EarlierResults, results_lock::ResultsLock};

use crate::{
    DEFAULT_BUILD_CACHE, all_test_cases, cpu_core_count, create_runtime, duration, files,
    global_state,
    grader::Grader,
    hidden_seeds_from_env,
    isolation::Isolation,
    options::{IsolationSetting, Options},
    overlay::overlay,
    own_lines,
    policy::{Policy, PolicySource},
    print_warnings,
    private_paths::{exposing_folder, reject_exposed_paths},
    report,
    result::{BuildOutcome, Grade, GradingVersion, Status},
    sandbox::ISOLATION_NOTE_PREFIX,
    score_sheet::ScoreSheet,
    scratch,
    student_files::{StudentFileRules, source_folder},
    submission::{
        self, Files, ReplacedLab, Submission,
        archive::{self, Support, UnpackedArchive},
    },
    text::format_points_with_noun,
};

/// The exit code if the parent process has exited. Shells report the same code for a command that
/// lost its terminal.
const PARENT_GONE_EXIT_CODE: u8 = 129;

/// The environment variable with which our own tests grade as `lab hand-in` does: in the profile of
/// `make test-PART`, starting from the crates that the workspace has compiled.
const REUSE_BUILD_ENV_VAR: &str = "LAB_GRADE_REUSE_BUILD";

/// The warning about a penalty for late days, if nothing says who was late.
pub(super) const LATE_PENALTY_UNUSED: &str = "the policy's penalty for late days is not applied, \
    because only `lab grade-all --class` knows the late days";

/// The validated options of `lab grade`, with the policy, the submission and the folders that they
/// refer to.
pub(super) struct Invocation<'a> {
    options: &'a Options,
    policy: Policy,
    /// The labs to grade.
    labs: Vec<Lab>,
    workspace: PathBuf,
    out: PathBuf,
    cache: PathBuf,
    /// Whether the code comes from the workspace whose tests grade it, so that the user trusts it.
    is_own_code: bool,
    _lock: ResultsLock,
    upload: SubmittedFolderOrArchive,
    student_files: StudentFileRules,
}

/// A submission as it was given: a folder, or an archive.
struct SubmittedFolderOrArchive {
    /// The name of the submission's folder or archive.
    name: String,
    /// The folder that contains the submission's files.
    dir: PathBuf,
    /// The folder into which the archive was unpacked, or the reason why unpacking failed.
    unpacked: Option<Result<UnpackedArchive>>,
}

impl SubmittedFolderOrArchive {
    /// Opens the submission at the path `given`, and unpacks it if it is an archive. A file of
    /// another kind is a wrong argument, unless it `is_in_batch`, where a student has uploaded it.
    fn open(given: &Path, is_in_batch: bool) -> Result<Self> {
        let place = given.canonicalize().unwrap_or_else(|_| given.to_owned());
        let file = place.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let (name, unpacked) = match given.is_file().then(|| archive::support_for(given)) {
            Some(Support::Readable) => {
                let stem = archive::strip_any_archive_extension(&file).unwrap_or(&file);
                (stem, archive::unpack(given).map(Some))
            }
            Some(support) => {
                let why = anyhow!(if support == Support::Unreadable {
                    "this archive format is not supported; a zip or tar.gz archive is needed"
                } else {
                    "neither a folder nor a zip or tar archive"
                });
                if !is_in_batch {
                    return Err(why);
                }
                (&*file, Err(why))
            }
            None => {
                fs::read_dir(given)?;
                // Learning platforms export a folder for each student with the uploaded archives.
                (&*file, submission::unpack_inner_archive(given))
            }
        };
        let Some(unpacked) = unpacked.transpose() else {
            return Ok(Self { name: file, dir: given.to_owned(), unpacked: None });
        };
        // Some students pack the archive from `lab hand-in` into another archive.
        let innermost = |outer: UnpackedArchive| {
            let Some(mut inner) = submission::unpack_inner_archive(outer.path())? else {
                return Ok(outer);
            };
            inner.notes.extend(outer.notes);
            inner.unopened_neighbours.extend(outer.unopened_neighbours);
            anyhow::Ok(inner)
        };
        match unpacked.and_then(innermost) {
            // A problem with the machine is not held against the submission. No report is written,
            // so it will be graded again.
            Err(why) if MachineResource::from_error_message(&why.to_string()).is_some() => Err(why),
            folder => {
                let dir = folder.as_ref().map_or(given, UnpackedArchive::path).to_owned();
                Ok(Self { name: name.to_owned(), dir, unpacked: Some(folder) })
            }
        }
    }
}

/// Creates and locks the folder for the reports, and checks that they can be written.
fn claim_output_folder(out: &Path, with_fingerprints: bool) -> Result<ResultsLock> {
    if out.is_file() {
        bail!("this is a file, but a folder is needed");
    }
    fs::create_dir_all(out)?;
    let lock = ResultsLock::acquire(out)?;
    if let Some(file) = report::foreign_file_in_the_way(out, with_fingerprints) {
        let file = file.strip_prefix(out).unwrap_or(&file).display();
        bail!("it contains a {file} that `lab grade` did not write; choose another folder");
    }
    tempfile::tempfile_in(out)?;
    Ok(lock)
}

impl<'a> Invocation<'a> {
    /// Validates the options. An error says what is wrong with them.
    pub(super) fn new(options: &'a Options) -> Result<Self> {
        let workspace = options.workspace.clone().or_else(handout::find_workspace_root).context(
            "the workspace has moved since `lab` was built; give the workspace's folder with --workspace DIR",
        )?;
        if !workspace.join("labrpc/Cargo.toml").is_file() {
            bail!("--workspace {}: this is not a workspace of the labs", workspace.display());
        }
        let (given, mut student_files) =
            (options.submission.as_ref().unwrap_or(&workspace), StudentFileRules::load());
        let upload = SubmittedFolderOrArchive::open(given, options.tied)
            .map_err(|why| anyhow!("--submission {}: {why}", given.display()))?;
        let found = Submission::find(&upload.dir).default_labs();
        let source = PolicySource::read(options.policy.as_deref(), hidden_seeds_from_env()?)?;
        let labs = source.scope(&options.lab, &found)?.labs();
        // A student's later labs may not compile, so `lab hand-in` does not need their suites.
        let needed = if options.student_workspace.is_some() { &labs[..] } else { &Lab::ALL };
        let policy = source.plan(&all_test_cases(&workspace, needed)?, &options.lab, &found)?;
        student_files.crates = policy.crates.clone();
        let out = options.out.clone().unwrap_or_default();
        let cache = options.cache.clone().unwrap_or_else(|| workspace.join(DEFAULT_BUILD_CACHE));
        let is_workspace = |folder: PathBuf| upload.dir.canonicalize().ok() == Some(folder);
        let is_own_code =
            options.student_workspace.is_some() || workspace.canonicalize().is_ok_and(is_workspace);
        if !options.allow_missing_sandbox && !is_own_code {
            reject_exposed_paths([
                ("--submission", &**given),
                ("--out", &out),
                ("--cache", &cache),
            ])?;
        }
        let _lock = claim_output_folder(&out, options.fingerprint)
            .map_err(|why| anyhow!("--out {}: {why}", out.display()))?;
        Ok(Self {
            options,
            policy,
            labs,
            workspace,
            out,
            cache,
            is_own_code,
            _lock,
            upload,
            student_files,
        })
    }

    /// Grades, writes the reports, and returns the exit code.
    pub(super) fn run(&self) -> io::Result<u8> {
        let Self { options, labs, workspace, student_files, .. } = self;
        EarlierResults::find(None, &self.out).withdraw()?;
        // `lab grade-all` prints the warnings itself, and a student cannot act on them.
        if !options.tied && options.student_workspace.is_none() {
            let has_penalty = self.policy.late_percent > Some(0.0);
            print_warnings(&self.policy.warnings);
            print_warnings(&Vec::from_iter(has_penalty.then(|| LATE_PENALTY_UNUSED.to_owned())));
        }
        let pristine = scratch::read_original_files(workspace)?;
        let mut submission = Submission::find(&self.upload.dir);
        let mut sheet = self.new_score_sheet(&pristine);
        let taken = match &self.upload.unpacked {
            Some(Err(reason)) => Err(anyhow!("{reason:#}")),
            _ => submission.read_graded_files(labs, student_files, &pristine, workspace),
        };
        let grade = &mut sheet.grade;
        grade.has_sources = Some(submission.has_sources);
        self.add_notes_about_files(&submission, grade);
        // Check for unreadable files before refusing the submission, because files that seem
        // missing may only be unreadable.
        if let Some(unreadable) = submission.unreadable.first() {
            let (file, folder) = (unreadable.display(), quote_path(&self.upload.dir));
            let why =
                format!("{file}: there is no permission to read it; fix: chmod -R u+rX {folder}");
            return Err(io::Error::other(why));
        }
        if let Err(reason) = taken {
            grade.build = BuildOutcome::Refused(format!("{reason:#}"));
            return sheet.finish().and_then(|()| self.print_result(&sheet.grade));
        }
        // The lines of earlier labs would hide that the graded lab is a copy.
        let mut graded = submission.files.clone();
        graded.retain(|path, _| labs.iter().any(|lab| path.starts_with(lab.folder())));
        grade.own_lines = own_lines::student_line_hashes(&graded, &pristine);
        // Skip the check for copied work if staff grade this workspace itself, or if a student runs
        // `lab hand-in`.
        if options.submission.is_some() && options.workspace.is_none() {
            let copied = |lab: &Lab| {
                own_lines::copied_solution_note(&submission.files, *lab, &pristine, workspace)
            };
            grade.findings.extend(labs.iter().filter_map(copied));
        }
        if options.fingerprint {
            files::write_fingerprints(&graded, &self.out)?;
        }
        let (there, missing): (Vec<Lab>, Vec<Lab>) =
            labs.iter().partition(|lab| submission.present.contains(lab));
        let absent = "missing from the submission, so our solution is used, and this lab's tests give no points";
        grade.notes.extend(
            missing.iter().map(|&lab| format!("{}: {absent}", source_folder(lab).display())),
        );
        let missing = submission.replaced_labs.iter().filter(|one| one.is_missing);
        grade.notes.extend(missing.map(ReplacedLab::note));
        sheet.write_reports()?;
        let grader = self.create_grader(there, &submission, &pristine, &mut sheet.grade)?;
        let sheet = RefCell::new(sheet);
        if let Some(code) = grade_until_interrupted(&grader, &sheet, options.tied)? {
            return sheet.borrow_mut().write_reports().map(|()| code);
        }
        let grade = sheet.into_inner().grade;
        // Record no times in a handout's workspace, which belongs to the student.
        if grader.is_typical.get() && options.workspace.is_none() {
            duration::record_grading_time(workspace, &grader.labs, grader.jobs, &grade);
        }
        self.print_result(&grade)
    }

    /// Adds the notes about the submission's files, and about ours if the submission can read them.
    fn add_notes_about_files(&self, submission: &Submission, grade: &mut Grade) {
        grade.unopened_archives.clone_from(&submission.unopened_archives);
        if let Some(Ok(archive)) = &self.upload.unpacked {
            grade.notes.extend_from_slice(&archive.notes);
            grade.unopened_archives.extend_from_slice(&archive.unopened_neighbours);
        }
        grade.notes.extend(grade.unopened_archives.iter().chain(&submission.notes).cloned());
        if let Some(folder) = exposing_folder(&self.workspace).filter(|_| !self.is_own_code) {
            grade.notes.push(format!(
                "{ISOLATION_NOTE_PREFIX}submissions can read our solutions; move the workspace out \
                 of {}",
                folder.display()
            ));
        }
    }

    /// Creates the score sheet, with the policy's tests, none of which has run yet.
    fn new_score_sheet(&self, pristine: &Files) -> ScoreSheet {
        let isolate = format!("{:?}", self.options.isolate);
        let version = GradingVersion {
            tests: self.student_files.version_of_tests(pristine),
            policy: files::version_hash([
                ("policy.toml", &self.policy.text),
                ("--isolate", &isolate),
            ]),
            is_preview: self.options.student_workspace.is_some(),
        };
        ScoreSheet::new(self.upload.name.clone(), version, &self.policy, &self.out)
    }

    /// Creates the grader for a submission. Adds a note to `grade` if its code may keep
    /// global state.
    fn create_grader(
        &self,
        labs: Vec<Lab>,
        submission: &Submission,
        pristine: &Files,
        grade: &mut Grade,
    ) -> io::Result<Grader> {
        let (options, theirs) = (self.options, &submission.files);
        let files = overlay(pristine, &submission.built_labs(&labs), theirs, &self.student_files)?;
        let can_isolate = labs.iter().any(|lab| lab.supports_isolation());
        let mut grader = Grader::new(
            self.cache.clone(),
            files,
            labs,
            options.jobs.map_or_else(cpu_core_count, NonZero::get),
        )?;
        (grader.build_limit, grader.total_limit) = (self.policy.build, self.policy.time_limit());
        grader.is_only_attempt =
            self.policy.total.is_some() && (!options.tied || self.policy.fails_out_of_time);
        grader.submitted = theirs.keys().cloned().collect();
        grader.requires_sandbox = !options.allow_missing_sandbox && !self.is_own_code;
        grader.replaced_labs.clone_from(&submission.replaced_labs);
        grader
            .settings_folder
            .clone_from(options.student_workspace.as_ref().unwrap_or(&self.workspace));
        grader.has_further_crates = !self.policy.crates.is_empty();
        grader.build_risks.clone_from(&submission.build_risks);
        grader.has_no_deadline = options.tied;
        grader.reused_workspace = options
            .student_workspace
            .clone()
            .or_else(|| std::env::var_os(REUSE_BUILD_ENV_VAR).map(|_| self.workspace.clone()));
        if options.isolate != IsolationSetting::Never && can_isolate {
            let isolation = grader.isolation.insert(Isolation::new(
                &self.workspace,
                pristine,
                options.isolate,
            )?);
            isolation.global_state = global_state::find_global_state(theirs, pristine);
            let consequence = "so each server runs in its own process unless it starts threads";
            let places = isolation.global_state.iter();
            grade.notes.extend(places.map(|place| format!("{place}, {consequence}")));
        }
        Ok(grader)
    }

    /// Prints the points and any problems with the grading, and returns the exit code.
    fn print_result(&self, grade: &Grade) -> io::Result<u8> {
        if self.options.student_workspace.is_none() {
            grade
                .notes
                .iter()
                .filter(|text| text.starts_with(ISOLATION_NOTE_PREFIX))
                .for_each(|gap| print_note(gap));
        }
        match &grade.build {
            BuildOutcome::Refused(reason) => print_note(&format!("refused: {reason}")),
            BuildOutcome::Failed(_) if grade.lacks_sources() => {
                print_note(
                    "the submission does not compile with our solutions of the earlier labs",
                );
            }
            BuildOutcome::Failed(_) => print_note("the submission does not compile"),
            BuildOutcome::Unfinished | BuildOutcome::Done => {}
        }
        grade.describe_missing_runs().iter().for_each(|note| print_note(note));
        print_warnings(&grade.possible_machine_faults);
        let totals = grade.totals();
        let (points, most, percent) =
            (totals.points, totals.points_max, totals.share_of_points() * 100.0);
        let has_verdict = grade.tests.iter().any(|test| test.status != Status::Ungraded);
        let score = if has_verdict || grade.finished {
            format!("points: {points} of {most} ({percent:.1} %)")
        } else {
            "error: no test could be graded, so there is no score".to_owned()
        };
        print_line(&format!("{score}; reports: {}", self.out.display()))?;
        if let Some((lost, fault)) = grade.ungraded_points_and_reason() {
            // `lab grade-all` keeps this line in a log that every user may read.
            let why = report::hide_seeds_in_text(grade, fault).replace('\n', "; ");
            let lost = format_points_with_noun(lost);
            print_note(&format!("ungraded: tests worth {lost} must be run again: {why}"));
            return Ok(HARNESS_FAULT);
        }
        Ok(if self.options.fail_under.is_some_and(|least| percent < least) {
            FAILED
        } else {
            PASSED
        })
    }
}

/// Grades the submission, and returns `None` when that is done. Returns an exit code instead if a
/// signal interrupts grading, or if `tied` is set and standard input is closed.
fn grade_until_interrupted(
    grader: &Grader,
    sheet: &RefCell<ScoreSheet>,
    tied: bool,
) -> io::Result<Option<u8>> {
    let runtime = create_runtime()?;
    let code = runtime.block_on(async {
        let mut signals = TerminationSignals::new()?;
        tokio::select! {
            code = signals.next() => Ok(Some(code)),
            () = wait_for_end_of_input(), if tied => Ok(Some(PARENT_GONE_EXIT_CODE)),
            result = grader.grade(sheet) => result.map(|()| None),
        }
    });
    // Do not wait for a build that is blocked on the cache's lock.
    runtime.shutdown_background();
    code
}

/// Waits until the other end of our standard input is closed.
async fn wait_for_end_of_input() {
    // Use a separate thread, because the read may block forever.
    let (ended, end) = oneshot::channel();
    thread::spawn(move || {
        io::copy(&mut io::stdin(), &mut io::sink()).ok();
        ended.send(()).ok();
    });
    end.await.ok();
}
