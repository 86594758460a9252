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

use anyhow::{Result, anyhow};
use clap::Args;
use handout::Lab;
use runner::{
    exit::{FAILED, PASSED},
    output::{print_line, print_note},
    suites,
};
use zip::{ZipWriter, write::SimpleFileOptions};

use super::{
    files::{read_report, replace},
    invocation::Invocation,
    options,
    policy::{AllowedCrates, Policy},
    report::{GRADE_JSON, STUDENT_PAGE_PATH},
    report_usage_error, scratch,
    student_files::StudentFileRules,
    submission::{Files, Submission, course},
};
use original::OriginalWorkspace;

/// The folder in which the archive is built, relative to the workspace.
const BUILD_CACHE: &str = "target/hand-in";

/// Help text shown below the options.
pub const HELP: &str = "\
  lab hand-in                    create the archive, list its files, and grade it
  lab hand-in --only-archive     create the archive without running any test

Grading uses the handout's original tests and manifests, even if you have changed them. It follows
the course's rules if the handout has a policy.toml, with additional public seeds in place of the
hidden ones.

Exit codes:
  0    the archive gets all points; with --only-archive, the course would accept it
  1    the archive loses points, or the course would refuse it; with --only-archive, also if your
       code may need changes to Cargo.toml, which grading ignores
  2    usage error: the lab is not in this workspace, or the policy is invalid
  5    the machine lacks something, or a file cannot be written; this is not your code's fault
  130  interrupted by Ctrl-C; the archive has been written";

/// The options of `lab hand-in`.
#[derive(Args)]
pub struct Options {
    /// The labs to hand in [default: those in the policy, or else the lab of this handout]
    #[arg(long, value_enum, ignore_case = true, value_name = "LAB", value_delimiter = ',')]
    lab: Vec<Lab>,
    /// The grading policy [default: policy.toml, if the workspace has one]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// The folder for the archive and the reports
    #[arg(long, value_name = "DIR", default_value = "hand-in")]
    out: PathBuf,
    /// The number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    jobs: Option<NonZeroUsize>,
    /// Create the archive without running any test
    #[arg(long)]
    only_archive: bool,
}

/// Creates the archive, lists its contents, and grades it. Returns the exit code.
///
/// # Errors
/// If a file cannot be written, or a system operation fails.
pub fn hand_in(options: &Options) -> io::Result<u8> {
    let Some(workspace) = handout::enclosing_workspace().or_else(handout::find_workspace_root)
    else {
        return report_usage_error(anyhow!(
            "no workspace was found; run this command inside the workspace"
        ));
    };
    let given = OriginalWorkspace::open(&workspace)?;
    let mut student_files = StudentFileRules::load();
    let mut submission = Submission::find(&workspace);
    let policy = options
        .policy
        .clone()
        .or_else(|| Some(workspace.join(handout::POLICY_FILE)).filter(|file| file.is_file()));
    let labs;
    (labs, student_files.crates) = match labs_and_crates(options, policy.as_deref(), &submission) {
        Ok(found) => found,
        Err(problem) => return report_usage_error(problem),
    };
    let pristine = scratch::read_original_files(given.folder())?;
    let taken = submission.read_graded_files(&labs, &student_files, &pristine, given.folder());
    let unreadable = submission
        .unreadable
        .first()
        .map(|file| format!("{}: there is no permission to read it", file.display()));
    if let Some(why) = unreadable.or(taken.err().map(|error| format!("{error:#}"))) {
        print_note(&format!("the course would refuse this submission: {why}"));
        return Ok(FAILED);
    }
    let archive = options.out.join(format!("{}.zip", archive_name(&labs)));
    fs::create_dir_all(&options.out)?;
    if submission.course_labs.is_some() {
        submission.files.extend([course::label(&labs)]);
    }
    replace(&archive, &zip_files(&submission.files)?)?;
    print_line(&output::describe_archive(&archive, &submission, &submission.built_labs(&labs)))?;
    if !handout::is_handout(&workspace) {
        print_note(
            "note: this folder came with our solutions, and courses do not accept them as your work. To write a lab yourself, run `make handout`",
        );
    }
    let risks = output::describe_build_risks(&submission);
    risks.iter().for_each(|risks| print_note(risks));
    if options.only_archive {
        return Ok(if risks.is_some() { FAILED } else { PASSED });
    }
    // Grade the archive with the `lab grade` call that the course will make.
    let call = options::Options {
        submission: Some(archive),
        lab: labs,
        policy,
        out: Some(options.out.join("reports")),
        jobs: options.jobs,
        fail_under: Some(100.0),
        workspace: Some(given.folder().to_owned()),
        cache: Some(workspace.join(BUILD_CACHE)),
        student_workspace: Some(workspace),
        ..options::Options::default()
    };
    grade_archive(&call, risks.as_deref())
}

/// Grades the archive and prints its points. `risks` are the reasons why it may not compile.
fn grade_archive(call: &options::Options, risks: Option<&str>) -> io::Result<u8> {
    let code = Invocation::new(call).map_or_else(report_usage_error, |order| order.run())?;
    if let Some(out) = call.out.as_ref().filter(|_| [PASSED, FAILED].contains(&code)) {
        let grade = read_report(&out.join(GRADE_JSON), "").map_err(io::Error::other)?;
        print_line(&output::describe_points(&grade))?;
        match risks {
            Some(risks) if grade.build.error().is_some() => print_note(risks),
            Some(_) => print_line("the archive compiles in grading, so you can hand it in")?,
            None => {}
        }
        print_line(&format!(
            "a preview of your report: {}",
            out.join(STUDENT_PAGE_PATH).display()
        ))?;
    }
    Ok(code)
}

/// Returns the labs to hand in: those on the command line, or else those in the policy, or else the
/// lab that this workspace was made for. Also returns the crates that the policy allows.
fn labs_and_crates(
    options: &Options,
    policy: Option<&Path>,
    submission: &Submission,
) -> Result<(Vec<Lab>, AllowedCrates)> {
    if let Some(course) = &submission.course_labs
        && (options.lab.is_empty() || options.lab.iter().any(|lab| !course.contains(lab)))
    {
        let names: Vec<_> = course.iter().map(|lab| lab.name()).collect();
        return Err(anyhow!(
            "choose one of this workspace's labs with --lab: {}",
            names.join(", ")
        ));
    }
    let likely = [&options.lab[..], &submission.default_labs()].concat();
    let read = |file| Policy::read(Some(file), None, &suites::cases(), &likely);
    let policy = policy.map(read).transpose()?;
    let crates = policy.as_ref().map(|policy| policy.crates.clone()).unwrap_or_default();
    let output = Some(options.lab.clone()).filter(|labs| !labs.is_empty());
    let labs = output.or(policy.and_then(|policy| policy.labs));
    let labs = labs.unwrap_or_else(|| submission.main_lab().into_iter().collect());
    match labs.iter().find(|lab| !submission.present.contains(lab)) {
        Some(absent) => Err(anyhow!(
            "{absent} is not in this workspace: there is no folder {}/src",
            absent.folder()
        )),
        None => Ok((labs, crates)),
    }
}

/// Returns the name of the archive.
fn archive_name(labs: &[Lab]) -> String {
    labs.iter().fold("lab".to_owned(), |name, lab| format!("{name}-{}", lab.name()))
}

/// Packs the files reproducibly, so the same files always give the same bytes.
fn zip_files(files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        let name: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
        archive.start_file(name.join("/"), SimpleFileOptions::default())?;
        archive.write_all(bytes)?;
    }
    Ok(archive.finish()?.into_inner())
}
