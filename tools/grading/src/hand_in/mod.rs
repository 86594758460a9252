//! `lab hand-in`: creates the archive to submit, and shows the points that it will get.
//!
//! The archive contains only the files that count. It is then graded as the course will grade it:
//! unpacked, and built in the workspace as it was handed out ([`original`]). Later changes to tests
//! and manifests therefore have no effect.

mod original;
mod output;

use std::{
    fs,
    io::{self, Cursor, Write},
    num::NonZeroUsize,
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow, bail};
use clap::Args;
use runner::{
    exit::{FAILED, PASSED},
    output::{print_line, print_note},
    suites,
};
use xtask::{
    assignment::Assignment,
    earlier_results::{
        EarlierResults, HAND_IN_FOLDER, REPORTS_FOLDER, archive_name, foreign_file_in_way_of,
    },
    grading_warnings,
    original_files::HandoutVersions,
    results_lock::ResultsLock,
    workspace::WorkspaceKind,
};
use zip::{ZipWriter, write::SimpleFileOptions};

use super::{
    files::{read_report, replace},
    invocation::Invocation,
    options,
    policy::{AllowedCrates, PolicySource, Scope},
    report::{self, GRADE_JSON, STUDENT_PAGE_PATH},
    report_usage_error, scratch,
    student_files::StudentFileRules,
    submission::{Files, Submission, course},
};
use original::OriginalWorkspace;

/// The folder in which the archive is built, relative to the workspace.
const BUILD_CACHE: &str = "target/hand-in";

/// The note for somebody who hands in from the full repository.
const REFERENCE_SOLUTION_NOTE: &str = "note: this folder came with our solutions, and courses do not \
    accept them as your work. To write a lab yourself, run `make handout`";

/// Help text shown below the options.
pub const HELP: &str = "\
  lab hand-in                    create the archive, list its files, and grade it
  lab hand-in --lab 3A           the same for one part of a lab
  lab hand-in --only-archive     create the archive without running any test

Grading uses the handout's original tests and manifests, even if you have changed them. It follows
the course's rules if the handout has a policy.toml, with additional public seeds in place of the
hidden ones.

Exit codes:
  0    the archive gets all points; with --only-archive, the course would accept it
  1    the archive loses points, or the course would refuse it; with --only-archive, also if your
       code may need changes to Cargo.toml, which grading ignores
  2    usage error: the lab is not in this workspace, the policy is invalid, another command is
       using the folder, or a file of your own is in the way
  5    the machine lacks something, or a file cannot be written; this is not your code's fault
  130  interrupted by Ctrl-C; the archive has been written";

/// The options of `lab hand-in`.
#[derive(Args)]
pub struct Options {
    /// The labs or parts to hand in, such as 3 or 3A [default: those in the policy, or else the lab
    /// of this handout]
    #[arg(long, value_name = "LAB", value_delimiter = ',')]
    lab: Vec<String>,
    /// The grading policy [default: policy.toml, if the workspace has one]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// The folder for the archive and the reports
    #[arg(long, value_name = "DIR", default_value = HAND_IN_FOLDER)]
    out: PathBuf,
    /// The number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    jobs: Option<NonZeroUsize>,
    /// Create the archive without running any test
    #[arg(long)]
    only_archive: bool,
    /// Only print the policy's `labs`, one on each line. The build driver has no TOML parser
    #[arg(long, hide = true)]
    print_labs_of_policy: bool,
}

/// Creates the archive, lists its contents, and grades it. Returns the exit code.
///
/// # Errors
/// If a file cannot be written, or a system operation fails.
pub fn hand_in(options: &Options) -> io::Result<u8> {
    if options.print_labs_of_policy {
        return print_labs_of_policy(options.policy.as_deref());
    }
    let Some(workspace) = handout::enclosing_workspace().or_else(handout::find_workspace_root)
    else {
        return report_usage_error(anyhow!(
            "no workspace was found; run this command inside the workspace"
        ));
    };
    let mut student_files = StudentFileRules::load();
    let mut submission = Submission::find(&workspace);
    let policy = options
        .policy
        .clone()
        .or_else(|| Some(workspace.join(handout::POLICY_FILE)).filter(|file| file.is_file()));
    let (scope, crates) =
        match scope_and_crates(options, policy.as_deref(), &workspace, &submission) {
            Ok(found) => found,
            Err(problem) => return report_usage_error(problem),
        };
    runner::usage::exit_if_dry_run();
    let archive = options.out.join(archive_name(&scope.assignment));
    let reports = options.out.join(REPORTS_FOLDER);
    let (_lock, earlier) = match claim_output_folder(&archive, &reports) {
        Ok(claimed) => claimed,
        Err(problem) => return report_usage_error(problem),
    };
    earlier.withdraw()?;
    let (labs, given) = (scope.labs(), OriginalWorkspace::open(&workspace)?);
    student_files.crates = crates;
    let pristine = scratch::read_original_files(given.folder())?;
    let taken = submission.read_graded_files(&labs, &student_files, &pristine, given.folder());
    let denied = |file: &PathBuf| format!("{}: there is no permission to read it", file.display());
    let unreadable = submission.unreadable.first().map(denied);
    if let Some(why) = unreadable.or(taken.err().map(|error| format!("{error:#}"))) {
        print_note(&format!("the course would refuse this submission: {why}"));
        earlier.describe_withdrawal().iter().for_each(|note| print_note(note));
        return Ok(FAILED);
    }
    if submission.course_labs.is_some() {
        submission.files.extend([course::label(&labs)]);
    }
    write_archive(&archive, &submission.files)?;
    let built = submission.built_labs(&labs);
    let warnings = collect_warnings(&workspace, &given, &submission, &built);
    let advice = output::advice_on_archive(options.only_archive, warnings.is_some());
    print_line(&output::describe_archive(&archive, advice, &submission, &built))?;
    if !handout::is_handout(&workspace) {
        print_note(REFERENCE_SOLUTION_NOTE);
    }
    warnings.iter().for_each(|warnings| print_note(warnings));
    if options.only_archive {
        return Ok(if submission.build_risks.is_empty() { PASSED } else { FAILED });
    }
    given.download_crates(&workspace);
    // Grade the archive with the `lab grade` call that the course will make.
    let call = options::Options {
        submission: Some(archive.clone()),
        lab: scope.assignment.unambiguous_names(),
        policy,
        out: Some(reports),
        jobs: options.jobs,
        fail_under: Some(100.0),
        workspace: Some(given.folder().to_owned()),
        cache: Some(workspace.join(BUILD_CACHE)),
        student_workspace: Some(workspace),
        ..options::Options::default()
    };
    grade_archive(&call, &archive, warnings.as_deref())
}

/// Locks the folder of `archive`, and returns the earlier results in it. Fails if another command
/// uses the folder, or if a file of the user would be overwritten.
fn claim_output_folder(archive: &Path, reports: &Path) -> Result<(ResultsLock, EarlierResults)> {
    let out = archive.with_file_name("");
    // Writing the archive reports a folder that cannot be created.
    fs::create_dir_all(&out).ok();
    let lock = ResultsLock::acquire(out.components().as_path())?;
    // Grading will lock the reports itself.
    drop(ResultsLock::acquire(reports)?);
    let foreign =
        foreign_file_in_way_of(archive).or_else(|| report::foreign_file_in_the_way(reports, false));
    if let Some(file) = foreign {
        bail!("`lab hand-in` did not write {}, so move that file away first", file.display());
    }
    Ok((lock, EarlierResults::find(Some(archive), reports)))
}

/// Returns a warning for each reason why the archive of `labs` may not compile, or `None` if there
/// is none. They include the warnings about source files that a run of the tests prints.
fn collect_warnings(
    workspace: &Path,
    given: &OriginalWorkspace,
    submission: &Submission,
    labs: &[handout::Lab],
) -> Option<String> {
    let versions = HandoutVersions { root: workspace, original: given.folder().to_owned() };
    let labs: Vec<_> = labs.iter().map(|lab| lab.course_table_entry()).collect();
    let risks = submission.build_risks.iter().map(|risk| format!("warning: {}", risk.message));
    let all: Vec<_> = risks.chain(grading_warnings::find_in_sources(&versions, &labs)).collect();
    (!all.is_empty()).then(|| all.join("\n"))
}

/// Prints the names in a policy's setting `labs`, and returns the exit code.
fn print_labs_of_policy(policy: Option<&Path>) -> io::Result<u8> {
    match PolicySource::read(policy, None).and_then(|source| source.listed_labs()) {
        Ok(names) => names.iter().try_for_each(|name| print_line(name)).map(|()| PASSED),
        Err(problem) => report_usage_error(problem),
    }
}

/// Grades the archive and prints its points. `warnings` are the reasons why it may not compile.
fn grade_archive(
    call: &options::Options,
    archive: &Path,
    warnings: Option<&str>,
) -> io::Result<u8> {
    let code = Invocation::new(call).map_or_else(report_usage_error, |order| order.run())?;
    if let Some(out) = call.out.as_ref().filter(|_| [PASSED, FAILED].contains(&code)) {
        let grade = read_report(&out.join(GRADE_JSON), "").map_err(io::Error::other)?;
        print_line(&output::describe_points(&grade))?;
        if let Some(warnings) = warnings.filter(|_| grade.build.error().is_some()) {
            print_note(warnings);
        }
        print_line(&output::describe_build(archive, &grade.build))?;
        print_line(&format!(
            "a preview of your report: {}",
            out.join(STUDENT_PAGE_PATH).display()
        ))?;
    }
    Ok(code)
}

/// Returns the labs and parts to hand in: those on the command line, or else those in the policy, or
/// else the lab that this workspace was made for. Also returns the crates that the policy allows.
fn scope_and_crates(
    options: &Options,
    policy: Option<&Path>,
    workspace: &Path,
    submission: &Submission,
) -> Result<(Scope, AllowedCrates)> {
    // A name means what it means in this workspace, even without a policy.
    let kind = WorkspaceKind::of(workspace);
    let in_workspace = |name: &String| kind.pattern_for(name).unwrap_or_else(|| name.clone());
    let names: Vec<String> = options.lab.iter().map(in_workspace).collect();
    // Bad hidden seeds are a usage error too, which must be found before any result is removed.
    let source = PolicySource::read(policy, crate::hidden_seeds_from_env()?)?;
    let own = Vec::from_iter(submission.main_lab());
    let (scope, crates) = match policy {
        Some(_) => {
            source.plan(&suites::cases(), &names, &own).map(|one| (one.scope, one.crates))?
        }
        None => (source.scope(&names, &own)?, AllowedCrates::default()),
    };
    let is_chosen = !names.is_empty() || scope.listed.is_some();
    if let Some(course) = &submission.course_labs
        && (!is_chosen || scope.labs().iter().any(|lab| !course.contains(lab)))
    {
        let all = Assignment::of_labs(course.iter().map(|lab| lab.course_table_entry()));
        bail!("choose one of this workspace's labs with --lab: {}", all.join_names(", "));
    }
    match scope.labs().iter().find(|lab| !submission.present.contains(lab)) {
        Some(absent) => Err(anyhow!(
            "{absent} is not in this workspace: there is no folder {}/src",
            absent.folder()
        )),
        None => Ok((scope, crates)),
    }
}

/// Writes the archive, and creates its folder if necessary.
fn write_archive(archive: &Path, files: &Files) -> io::Result<()> {
    let written = fs::create_dir_all(archive.with_file_name(""))
        .and_then(|()| replace(archive, &zip_files(files)?));
    written.map_err(|error| io::Error::other(format!("{}: {error}", archive.display())))
}

/// Packs the files reproducibly, so the same files always give the same bytes. [`EarlierResults`]
/// recognises the archive by the constant date of its files.
fn zip_files(files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        let name: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
        archive.start_file(name.join("/"), SimpleFileOptions::default())?;
        archive.write_all(bytes)?;
    }
    Ok(archive.finish()?.into_inner())
}
