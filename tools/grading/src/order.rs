//! One call of `lab grade`: from its options to its exit code.

use std::{
    cell::RefCell,
    fs, io,
    num::NonZero,
    path::{Path, PathBuf},
    thread,
};

use handout::Lab;
use protocol::course::Edition;
use runner::{
    exit::{FAILED, HARNESS_FAULT, PASSED},
    machine::Lack,
    output::{line, note},
    signals::Signals,
};
use tempfile::TempDir;
use tokio::sync::oneshot;

use crate::{
    CACHE, cases,
    conduct::Conductor,
    confine::GAP,
    cores, duration, files, hidden_seeds,
    judge::Judge,
    options::{Isolate, Options},
    outlives,
    overlay::overlay,
    own_lines,
    policy::Policy,
    report,
    result::{Build, Grade, Version},
    runtime, scratch,
    sheet::Sheet,
    student_files::{StudentFiles, source_folder},
    submission::{self, Files, Submission, archive},
};

/// The exit code if the caller is gone. Shells report it for a command that lost its terminal.
const HUNG_UP: u8 = 129;

/// Options that have been checked, with all that grading needs.
pub(super) struct Order<'a> {
    options: &'a Options,
    policy: Policy,
    /// The labs to grade.
    labs: Vec<Lab>,
    workspace: PathBuf,
    out: PathBuf,
    upload: Upload,
    student_files: StudentFiles,
}

/// A submission as it was given: a folder, or an archive.
struct Upload {
    /// The name of its folder or archive.
    name: String,
    /// Where its files are.
    dir: PathBuf,
    /// Where its archive was unpacked, or why it could not be.
    unpacked: Option<Result<TempDir, String>>,
}

impl Upload {
    fn open(given: &Path) -> Result<Self, String> {
        let place = given.canonicalize().unwrap_or_else(|_| given.to_owned());
        let file = place.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // Learning platforms export a folder for each student that contains the uploaded archive.
        let inner = submission::packed(given);
        let (name, packed) = match (given.is_file(), archive::stem(&file), &inner) {
            (true, Some(stem), _) => (stem, given),
            (true, None, _) if archive::any_stem(&file).is_some() => {
                return Err(
                    "this kind of archive cannot be unpacked here: ask for a zip or tar.gz".into(),
                );
            }
            (true, None, _) => return Err("neither a folder nor a zip or tar archive".into()),
            (false, _, Some(inner)) => (&*file, &**inner),
            (false, _, None) => {
                fs::read_dir(given).map_err(|error| error.to_string())?;
                return Ok(Self { name: file, dir: given.to_owned(), unpacked: None });
            }
        };
        match archive::unpack(packed) {
            // A problem with the machine is not held against the submission. No report is written,
            // so it will be graded again.
            Err(why) if Lack::shown_by(&why).is_some() => Err(why),
            folder => {
                let dir = folder.as_ref().map_or(given, TempDir::path).to_owned();
                Ok(Self { name: name.to_owned(), dir, unpacked: Some(folder) })
            }
        }
    }
}

/// Creates the folder for the reports and checks that it is writable.
fn prepare(out: &Path) -> Result<(), String> {
    if out.is_file() {
        return Err("a file; say a folder, which is made if it is not there".into());
    }
    if let Some(file) = report::foreign(out) {
        return Err(format!("{file} there is no report of ours; choose another folder"));
    }
    let trial = fs::create_dir_all(out).and_then(|()| tempfile::tempfile_in(out));
    trial.map(drop).map_err(|error| error.to_string())
}

impl<'a> Order<'a> {
    /// Validates the options. An error says what is wrong with them.
    pub(super) fn new(options: &'a Options) -> Result<Self, String> {
        let workspace = options.workspace.clone().or_else(handout::find).ok_or(
            "the pristine workspace is not here: its folder has moved since lab was built. Say --workspace DIR",
        )?;
        if !workspace.join("labrpc/Cargo.toml").is_file() {
            return Err(format!("--workspace {}: no workspace of the labs", workspace.display()));
        }
        let (given, student_files) =
            (options.submission.as_ref().unwrap_or(&workspace), StudentFiles::load());
        let upload = Upload::open(given)
            .map_err(|why| format!("--submission {}: {why}", given.display()))?;
        let found = Submission::find(&upload.dir).default_labs();
        let likely = if options.lab.is_empty() { &found } else { &options.lab };
        let (file, cases) = (options.policy.as_deref(), cases(&workspace)?);
        let policy = Policy::read(file, hidden_seeds()?, &cases, likely)?;
        // Take the labs from the command line, or else the policy, or else the submission.
        let chosen = policy.labs.as_ref().filter(|_| options.lab.is_empty()).unwrap_or(likely);
        let labs: Vec<Lab> = Lab::ALL.into_iter().filter(|lab| chosen.contains(lab)).collect();
        let later = labs.iter().find(|lab| lab.edition() != Edition::default());
        if let Some(lab) = later.filter(|_| options.isolate == Isolate::Always) {
            return Err(format!(
                "--isolate=always is not available for {lab}: only the labs of Spring 2022 can run \
                 each server in its own process"
            ));
        }
        let out = options.out.clone().unwrap_or_default();
        prepare(&out).map_err(|why| format!("--out {}: {why}", out.display()))?;
        Ok(Self { options, policy, labs, workspace, out, upload, student_files })
    }

    /// Grades, writes the reports, and returns the exit code.
    pub(super) fn carry_out(&self) -> io::Result<u8> {
        let Self { options, labs, workspace, student_files, .. } = self;
        let pristine = scratch::pristine(workspace)?;
        let mut submission = Submission::find(&self.upload.dir);
        let mut sheet = self.sheet(labs, &pristine);
        let taken = match &self.upload.unpacked {
            Some(Err(reason)) => Err(reason.clone()),
            _ => submission.take(labs, student_files, &pristine, workspace),
        };
        let grade = &mut sheet.grade;
        grade.notes.append(&mut submission.notes);
        // Check this before any refusal, because files that seem missing may only be unreadable.
        if let Some(closed) = submission.closed.first() {
            let (file, folder) = (closed.display(), self.upload.dir.display());
            let why =
                format!("{file}: there is no permission to read it; fix: chmod -R u+rX {folder}");
            return Err(io::Error::other(why));
        }
        if let Err(reason) = taken {
            grade.build = Build::Refused(reason);
            return sheet.finish().and_then(|()| self.close(&sheet.grade));
        }
        grade.own_lines = own_lines::of(&submission.files, &pristine);
        // Skip the check for copying if staff grade this workspace itself, or a student runs it at
        // home.
        if options.submission.is_some() && options.workspace.is_none() {
            let copied =
                |lab: &Lab| own_lines::copied(&submission.files, *lab, &pristine, workspace);
            grade.findings.extend(labs.iter().filter_map(copied));
        }
        if options.fingerprint {
            files::write_fingerprints(&submission.files, &self.out)?;
        }
        let (there, missing): (Vec<Lab>, Vec<Lab>) =
            labs.iter().partition(|lab| submission.present.contains(lab));
        let absent = "not in the submission, ours is used; no points for its tests";
        grade.notes.extend(
            missing.iter().map(|&lab| format!("{}: {absent}", source_folder(lab).display())),
        );
        sheet.write()?;
        let conductor = self.conductor(there, &submission.files, &pristine, &mut sheet.grade)?;
        let sheet = RefCell::new(sheet);
        if let Some(code) = until_signal(&conductor, &sheet, options.tied)? {
            return sheet.borrow_mut().write().map(|()| code);
        }
        let grade = sheet.into_inner().grade;
        // Record no times in a handout's workspace, which belongs to the student.
        if conductor.is_usual.get() && options.workspace.is_none() {
            duration::keep(workspace, &conductor.labs, conductor.jobs, &grade);
        }
        self.close(&grade)
    }

    fn sheet(&self, labs: &[Lab], pristine: &Files) -> Sheet {
        let isolate = format!("{:?}", self.options.isolate);
        let version = Version {
            tests: files::version(
                pristine.iter().filter(|(path, _)| !self.student_files.is_students(path)),
            ),
            policy: files::version([("policy.toml", &self.policy.text), ("--isolate", &isolate)]),
        };
        // If the submission contains no lab, list all tests of the policy, with zero points.
        let wanted = |part: &str| {
            labs.is_empty() || Lab::of_part(part).is_some_and(|lab| labs.contains(&lab))
        };
        let tests =
            self.policy.tests.iter().filter(|test| wanted(test.case.part)).cloned().collect();
        Sheet::new(self.upload.name.clone(), version, &self.policy, tests, &self.out)
    }

    fn conductor(
        &self,
        labs: Vec<Lab>,
        theirs: &Files,
        pristine: &Files,
        grade: &mut Grade,
    ) -> io::Result<Conductor> {
        let options = self.options;
        let files = overlay(pristine, &labs, theirs, &self.student_files)?;
        let can_isolate = labs.iter().any(|lab| lab.edition() == Edition::default());
        let cache = options.cache.clone().unwrap_or_else(|| self.workspace.join(CACHE));
        let mut conductor =
            Conductor::new(cache, files, labs, options.jobs.map_or_else(cores, NonZero::get))?;
        (conductor.build_limit, conductor.total_limit) = (self.policy.build, self.policy.total);
        conductor.is_patient = options.tied;
        if options.isolate != Isolate::Never && can_isolate {
            let judge =
                conductor.judge.insert(Judge::new(&self.workspace, pristine, options.isolate)?);
            if let Some(place) = outlives::place(theirs, pristine) {
                judge.keeps_memory = true;
                grade.notes.push(format!(
                    "{place}: can outlive a server, so its runs have a process for each"
                ));
            }
        }
        Ok(conductor)
    }

    /// Prints the last lines, and returns the exit code.
    fn close(&self, grade: &Grade) -> io::Result<u8> {
        if !self.options.by_student {
            grade.notes.iter().filter(|text| text.starts_with(GAP)).for_each(|gap| note(gap));
        }
        match &grade.build {
            Build::Refused(reason) => note(&format!("refused: {reason}")),
            Build::Failed(_) => note("it does not compile"),
            Build::Unfinished | Build::Done => {}
        }
        let totals = grade.totals();
        let (points, most, percent) = (totals.points, totals.points_max, totals.share() * 100.0);
        line(&format!(
            "points: {points} of {most} ({percent:.1} %); reports: {}",
            self.out.display()
        ))?;
        if let Some((lost, fault)) = grade.ungraded() {
            let why = fault.lines().collect::<Vec<_>>().join("; ");
            note(&format!("ungraded: tests of {lost} points, which have to be run again: {why}"));
            return Ok(HARNESS_FAULT);
        }
        Ok(if self.options.fail_under.is_some_and(|least| percent < least) {
            FAILED
        } else {
            PASSED
        })
    }
}

/// Grades until done or until a signal arrives, and returns the signal's exit code in that case.
fn until_signal(
    conductor: &Conductor,
    sheet: &RefCell<Sheet>,
    tied: bool,
) -> io::Result<Option<u8>> {
    let runtime = runtime()?;
    let code = runtime.block_on(async {
        let mut signals = Signals::new()?;
        tokio::select! {
            code = signals.next() => Ok(Some(code)),
            () = end_of_input(), if tied => Ok(Some(HUNG_UP)),
            result = conductor.conduct(sheet) => result.map(|()| None),
        }
    });
    // Do not wait for a build that is blocked on the cache's lock.
    runtime.shutdown_background();
    code
}

/// Waits until the other end of our standard input is closed.
async fn end_of_input() {
    // Use a separate thread, because the read may block forever.
    let (ended, end) = oneshot::channel();
    thread::spawn(move || {
        io::copy(&mut io::stdin(), &mut io::sink()).ok();
        ended.send(()).ok();
    });
    end.await.ok();
}
