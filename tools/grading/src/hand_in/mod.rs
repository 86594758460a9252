//! `lab hand-in`: creates the archive to submit, and shows the points that it will get.
//!
//! The archive contains only the files that count. It is then graded as the course will grade it:
//! unpacked, and built in the workspace as it was handed out ([`given`]). Later changes to tests
//! and manifests therefore have no effect.

mod given;
mod output;

use std::{
    fs,
    io::{self, Cursor, Write},
    num::NonZeroUsize,
    path::{Path, PathBuf},
};

use clap::Args;
use handout::Lab;
use runner::{
    exit::{FAILED, PASSED},
    output::{line, note},
    suites,
};
use zip::{ZipWriter, write::SimpleFileOptions};

use super::{
    CACHE,
    files::{read_report, replace},
    options,
    order::Order,
    policy::Policy,
    refuse,
    report::{COMPLETE, PAGE},
    scratch,
    student_files::StudentFiles,
    submission::{Files, Submission},
};
use given::Given;

/// Help text shown below the options.
pub const HELP: &str = "\
  lab hand-in                    the archive, what is in it, and its points
  lab hand-in --only-archive     without running a test

Tests and manifests are those of the handout, whatever has become of them here. The rules are the course's, if the
handout has them (policy.toml); in the place of secret seeds, as many further public ones are run.

Exit codes:
  0    the archive has all points; with --only-archive, the course would take it
  1    points are missing, or the course would refuse it, and why
  2    wrong usage: no such lab here, a policy with an error
  5    not your code's fault: the machine lacks something, or a file cannot be written
  130  interrupted by Ctrl-C; the archive is there";

/// `lab hand-in`.
#[derive(Args)]
pub struct Options {
    /// Labs to be handed in [default: those of the policy, or the highest one that is here]
    #[arg(long, value_enum, ignore_case = true, value_name = "LAB", value_delimiter = ',')]
    lab: Vec<Lab>,
    /// How runs become points [default: policy.toml, if it is here]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Where the archive and the reports go
    #[arg(long, value_name = "DIR", default_value = "hand-in")]
    out: PathBuf,
    /// Runs at the same time [default: the number of cores]
    #[arg(long, value_name = "J")]
    jobs: Option<NonZeroUsize>,
    /// Make the archive, and run nothing
    #[arg(long)]
    only_archive: bool,
}

/// Creates the archive, lists its contents, and grades it. Returns the exit code.
///
/// # Errors
/// If a file cannot be written, or a system operation fails.
pub fn hand_in(options: &Options) -> io::Result<u8> {
    let Some(workspace) = handout::enclosing_workspace().or_else(handout::find) else {
        return refuse("the workspace is not here: call this from inside it".into());
    };
    let given = Given::of(&workspace)?;
    let student_files = StudentFiles::load();
    let mut submission = Submission::find(&workspace);
    let policy = options
        .policy
        .clone()
        .or_else(|| Some(workspace.join(handout::POLICY)).filter(|file| file.is_file()));
    let labs = match labs(options, policy.as_deref(), &submission) {
        Ok(labs) => labs,
        Err(problem) => return refuse(problem),
    };
    let pristine = scratch::pristine(given.folder())?;
    let taken = submission.take(&labs, &student_files, &pristine, given.folder());
    let closed = submission
        .closed
        .first()
        .map(|file| format!("{}: there is no permission to read it", file.display()));
    if let Some(why) = closed.or(taken.err()) {
        note(&format!("the course would refuse this: {why}"));
        return Ok(FAILED);
    }
    let archive = options.out.join(format!("{}.zip", name(&labs)));
    fs::create_dir_all(&options.out)?;
    replace(&archive, &packed(&submission.files)?)?;
    line(&output::archive(&archive, &submission, &labs))?;
    if !handout::is_handout(&workspace) {
        note(
            "note: this folder came with our solutions, and courses do not accept those. To write a lab yourself: make handout",
        );
    }
    if options.only_archive {
        return Ok(PASSED);
    }
    // The call of `lab grade` that the course will make.
    let out = options.out.join("reports");
    let call = options::Options {
        submission: Some(archive),
        lab: labs,
        policy,
        out: Some(out.clone()),
        jobs: options.jobs,
        fail_under: Some(100.0),
        by_student: true,
        workspace: Some(given.folder().to_owned()),
        cache: Some(workspace.join(CACHE)),
        ..options::Options::default()
    };
    let code = Order::new(&call).map_or_else(refuse, |order| order.carry_out())?;
    if [PASSED, FAILED].contains(&code) {
        line(&output::points(&read_report(&out.join(COMPLETE), "").map_err(io::Error::other)?))?;
        line(&format!("the page that you will get: {}", out.join(PAGE).display()))?;
    }
    Ok(code)
}

/// Returns the labs to hand in: those on the command line, or else those in the policy, or else the
/// lab that this workspace was made for.
fn labs(
    options: &Options,
    policy: Option<&Path>,
    submission: &Submission,
) -> Result<Vec<Lab>, String> {
    let likely = [&options.lab[..], &submission.default_labs()].concat();
    let read = |file| Policy::read(Some(file), None, &suites::cases(), &likely);
    let policy = policy.map(read).transpose()?;
    let said = Some(options.lab.clone()).filter(|labs| !labs.is_empty());
    let labs = said.or(policy.and_then(|policy| policy.labs));
    let labs = labs.unwrap_or_else(|| submission.main_lab().into_iter().collect());
    match labs.iter().find(|lab| !submission.present.contains(lab)) {
        Some(absent) => Err(format!(
            "{absent} is not in this workspace: there is no folder {}/src",
            absent.folder()
        )),
        None => Ok(labs),
    }
}

/// What the archive is called.
fn name(labs: &[Lab]) -> String {
    labs.iter().fold("lab".to_owned(), |name, lab| format!("{name}-{}", lab.name()))
}

/// Packs the files reproducibly, so the same files always give the same bytes.
fn packed(files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        let name: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
        archive.start_file(name.join("/"), SimpleFileOptions::default())?;
        archive.write_all(bytes)?;
    }
    Ok(archive.finish()?.into_inner())
}
