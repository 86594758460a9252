//! The options of `lab grade-all`, and their validation.

use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs, io,
    num::NonZeroUsize,
    path::{Path, PathBuf},
    str::FromStr,
};

use clap::{Args, ValueEnum, builder::PossibleValue};
use toml_edit::{DocumentMut, Item};

use super::class::Class;
use crate::{
    cores, files::read_report, lock::Lock, options::Isolate, policy::HIDDEN_SEEDS,
    report::COMPLETE, result::Grade, submission::archive,
};
use handout::Lab;
use runner::output::note;

/// Help text shown below the options.
pub const HELP: &str = "\
Every folder in SUBMISSIONS is a submission, and every zip or tar archive, called by its name. What is graded already
is left alone, unless the submission, the policy or --lab has changed: after a crash or Ctrl-C, the same
call goes on. To grade one again, remove its folder below OUT/graded.

  OUT/graded/NAME/    the reports of `lab grade`, and lab.log: what it said
  OUT/summary.csv     one row per submission: points, by part too
  OUT/index.html      the same as a page
  OUT/grades.xlsx     with --class: one row per student, with late days and corrections; grades.csv too

Several machines: give each --shard 1/4, 2/4 and so on, the same SUBMISSIONS, and an OUT of its own or
a shared one. One more call without --shard, with --merge for each OUT, makes the summary: it names what
was graded twice, and grades what is missing.

Exit codes:
  0    all submissions of this shard are graded, whatever their scores
  1    some could not be graded; the summary says why
  2    wrong usage: no such folder, no submission in it, OUT inside of SUBMISSIONS, a bad shard
  5    fault of the test framework: OUT cannot be written
  130  interrupted by Ctrl-C (128 + signal for others); the same call goes on";

/// `lab grade-all`.
#[derive(Args)]
pub struct Options {
    /// The folder with the submissions
    #[arg(value_name = "SUBMISSIONS")]
    pub(super) submissions: PathBuf,
    /// Where the reports and the summary go
    #[arg(long, value_name = "DIR")]
    pub(super) out: PathBuf,
    /// How runs become points, as for `lab grade`
    #[arg(long, value_name = "FILE")]
    pub(super) policy: Option<PathBuf>,
    /// Labs to be graded, as for `lab grade`
    #[arg(long, value_enum, ignore_case = true, value_name = "LAB", value_delimiter = ',')]
    pub(super) lab: Vec<Lab>,
    /// Submissions at the same time [default: the number of cores]
    #[arg(long, value_name = "N")]
    pub(super) jobs: Option<NonZeroUsize>,
    /// The students of the course: a table with the columns name, number or e-mail, and if wanted submission, late days, extension, points and reason
    #[arg(long, value_name = "FILE")]
    pub(super) class: Option<PathBuf>,
    /// Only every K-th submission, beginning with the I-th
    #[arg(long, value_name = "I/K", default_value = "1/1")]
    pub(super) shard: Shard,
    /// Take over what was graded into this folder, the OUT of another machine; to be repeated
    #[arg(long, value_name = "OUT")]
    pub(super) merge: Vec<PathBuf>,
    /// Which runs have a process for every server, as for `lab grade`
    #[arg(long, value_enum, ignore_case = true, value_name = "RUNS")]
    pub(super) isolate: Option<Isolate>,
    /// What builds leave for the next one, on this machine: several calls may share it [default: a folder in OUT]
    #[arg(long, value_name = "DIR")]
    pub(super) cache: Option<PathBuf>,
}

/// This invocation's share of the submissions: shard number `index` out of `of`, starting at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    index: usize,
    of: usize,
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || "must be I/K, for example 1/4".to_owned();
        let (index, of) = text.split_once('/').ok_or_else(wrong)?;
        let (index, of) = (index.parse().map_err(|_| wrong())?, of.parse().map_err(|_| wrong())?);
        if of == 0 || index == 0 || index > of {
            return Err(format!("there is no shard {index} of {of}: I goes from 1 to K"));
        }
        Ok(Self { index, of })
    }
}

/// A submission and where its reports go.
#[derive(Clone, Debug)]
pub(super) struct Submission {
    /// The name of the folder, or of the archive without its extension.
    pub(super) name: String,
    /// The folder or the archive.
    pub(super) place: PathBuf,
    pub(super) out: PathBuf,
    /// Whether the submission belongs to this shard.
    pub(super) ours: bool,
}

impl Submission {
    /// Reads the submission's grade, which may be incomplete.
    pub(super) fn grade(&self) -> Option<Grade> {
        read_report(&self.out.join(COMPLETE), "").ok()
    }

    /// Whether its grade is complete.
    pub(super) fn is_finished(&self) -> bool {
        self.grade().is_some_and(|grade| grade.finished)
    }
}

/// The validated work of one invocation.
pub(super) struct Batch {
    /// All submissions, including those of other shards, sorted by name.
    pub(super) submissions: Vec<Submission>,
    pub(super) out: PathBuf,
    pub(super) jobs: usize,
    /// Arguments that every `lab grade` gets.
    pub(super) arguments: Vec<String>,
    /// The text of the policy and the hidden seeds. Empty if there are none.
    pub(super) rules: Vec<u8>,
    /// The students, if staff have given their list.
    pub(super) class: Option<Class>,
    /// The folder that contains the [slots](super::slot).
    pub(super) cache: PathBuf,
    /// Prevents another process from grading this shard into the same folder.
    _lock: Lock,
}

impl Batch {
    /// Checks the options. An error says what is wrong and what to do.
    pub(super) fn new(options: &Options) -> Result<Self, String> {
        let folder = &options.submissions;
        if !folder.is_dir() {
            return Err(format!(
                "{} is no folder; give the one that has a folder per submission",
                folder.display()
            ));
        }
        let folder = folder.canonicalize().map_err(|error| refused(folder, &error))?;
        if let Some(other) = options.merge.iter().find(|other| !other.join("graded").is_dir()) {
            return Err(format!("--merge {}: nothing was graded there", other.display()));
        }
        let (rules, late_percent) = rules(options.policy.as_deref())?;
        let out = apart(&folder, &options.out)?;
        let submissions = find(&folder, &out, options.shard)?;
        let names: Vec<&str> =
            submissions.iter().map(|submission| submission.name.as_str()).collect();
        let class = options
            .class
            .as_ref()
            .map(|file| Class::read(file, &names, late_percent))
            .transpose()?;
        let shard = format!("{}-of-{}", options.shard.index, options.shard.of);
        let lock = lock(&out.join(format!(".lock-{shard}")))?;
        let jobs = options.jobs.map_or_else(cores, NonZeroUsize::get);
        // Each shard gets its own default cache, because other machines may share OUT and not every
        // file system makes locks visible to them.
        let cache = options.cache.clone().unwrap_or_else(|| out.join(".cache").join(shard));
        let cache = std::path::absolute(&cache).map_err(|error| refused(&cache, &error))?;
        let arguments = arguments(options, (cores() / jobs).max(1))?;
        Ok(Self { submissions, out, jobs, arguments, rules, class, cache, _lock: lock })
    }
}

fn refused(path: &Path, error: &io::Error) -> String {
    format!("{}: {error}", path.display())
}

/// Returns the inputs other than arguments that determine the tests' points, and the late penalty
/// in percent. The inputs are the policy and the hidden seeds, wherever `lab grade` finds them.
///
/// The late penalty is left out of them, because it is deducted afterwards and needs no regrading.
/// So are time limits, because a submission that ran out of time is not graded yet anyway.
fn rules(policy: Option<&Path>) -> Result<(Vec<u8>, f64), String> {
    let mut rules = env::var_os(HIDDEN_SEEDS).unwrap_or_default().into_encoded_bytes();
    let Some(policy) = policy else { return Ok((rules, 0.0)) };
    let bytes = fs::read(policy).map_err(|error| refused(policy, &error))?;
    let table = plain_text::decode(&bytes).ok().and_then(|text| text.parse::<DocumentMut>().ok());
    // Leave an invalid policy to `lab grade`, which gives a better error message.
    let Some(mut table) = table else { return Ok(([rules, bytes].concat(), 0.0)) };
    without(&mut table, "limits", &["total_seconds", "build_seconds"]);
    // On the real clock, exceeding `wall_seconds` is a failure, so there it affects the points.
    if !table.to_string().contains("real") {
        without(&mut table, "defaults", &["wall_seconds"]);
    }
    let late = table.remove("late");
    let percent = late.as_ref().and_then(|late| late.get("percent"));
    let percent = percent
        .and_then(|percent| percent.as_float().or(percent.as_integer().map(|whole| whole as f64)));
    rules.extend(table.to_string().into_bytes());
    let hidden =
        table.get("seeds").and_then(|seeds| seeds.get("hidden_file")).and_then(Item::as_str);
    if let Some(file) = hidden.map(|name| policy.parent().unwrap_or(Path::new("")).join(name)) {
        rules.extend(fs::read(&file).map_err(|error| refused(&file, &error))?);
    }
    Ok((rules, percent.unwrap_or_default()))
}

/// Removes settings from a section, and removes the section if it is then empty.
fn without(table: &mut DocumentMut, section: &str, settings: &[&str]) {
    if let Some(inner) = table.get_mut(section).and_then(Item::as_table_like_mut) {
        settings.iter().for_each(|setting| drop(inner.remove(setting)));
        if inner.is_empty() {
            table.remove(section);
        }
    }
}

/// Creates the output folder. It must be separate from the submissions, so that neither is mistaken
/// for the other.
fn apart(submissions: &Path, out: &Path) -> Result<PathBuf, String> {
    // Check before creating the folder, so that a refusal leaves nothing behind.
    let wanted = std::path::absolute(out).map_err(|error| refused(out, &error))?;
    let around =
        wanted.ancestors().find_map(|folder| folder.canonicalize().ok()).unwrap_or_default();
    let (given, inputs) = (out.display(), submissions.display());
    if around.starts_with(submissions) {
        return Err(format!(
            "--out {given} is inside of the submissions; choose a folder next to {inputs}"
        ));
    }
    if submissions.starts_with(around.join("graded")) && wanted.exists() {
        return Err(format!("{inputs} has the reports of --out {given}, not submissions"));
    }
    let foreign = ["summary.csv", "index.html"].into_iter().find(|name| wanted.join(name).exists());
    if let Some(file) = foreign.filter(|_| !wanted.join("graded").is_dir()) {
        return Err(format!(
            "--out {given}: {file} there is no summary of ours; choose another folder"
        ));
    }
    fs::create_dir_all(wanted.join("graded")).map_err(|error| refused(out, &error))?;
    wanted.canonicalize().map_err(|error| refused(out, &error))
}

/// Returns the submissions (folders and archives) in `folder`, sorted by name. Hidden entries are
/// skipped silently, and other files are skipped with a note.
fn find(folder: &Path, out: &Path, shard: Shard) -> Result<Vec<Submission>, String> {
    let entries = fs::read_dir(folder).map_err(|error| refused(folder, &error))?;
    let mut found: BTreeMap<String, PathBuf> = BTreeMap::new();
    for entry in entries {
        let path = entry.map_err(|error| refused(folder, &error))?.path();
        let Some(file) = path.file_name().map(|name| name.to_string_lossy().into_owned()) else {
            continue;
        };
        let name = if path.is_dir() { Some(&*file) } else { archive::any_stem(&file) };
        match name {
            _ if file.starts_with('.') => {}
            None => note(&format!("{file}: neither a folder nor a zip or tar archive, left out")),
            Some(name) => {
                if let Some(other) = found.insert(name.to_owned(), path.clone()) {
                    let (one, two) = (other.display(), path.display());
                    return Err(format!("{one} and {two} have one name; leave one of them out"));
                }
            }
        }
    }
    if found.is_empty() {
        return Err(format!(
            "{} has no folders and no archives; every submission is one",
            folder.display()
        ));
    }
    let submission = |(index, (name, place)): (usize, (String, PathBuf))| {
        let reports = place
            .file_name()
            .filter(|_| place.is_dir())
            .map_or_else(|| name.clone().into(), OsString::from);
        Submission {
            out: out.join("graded").join(reports),
            ours: index % shard.of == shard.index - 1,
            name,
            place,
        }
    };
    Ok(found.into_iter().enumerate().map(submission).collect())
}

fn lock(file: &Path) -> Result<Lock, String> {
    let (lock, fix) = (
        Lock::take(file).map_err(|error| refused(file, &error))?,
        "wait for it, or share the work by --shard",
    );
    lock.ok_or_else(|| format!("another lab grade-all is at work here ({}); {fix}", file.display()))
}

fn arguments(options: &Options, jobs: usize) -> Result<Vec<String>, String> {
    let mut arguments = vec![format!("--jobs={jobs}")];
    if let Some(policy) = &options.policy {
        let path = std::path::absolute(policy).map_err(|error| refused(policy, &error))?;
        let path =
            path.to_str().ok_or_else(|| format!("{}: the name is no text", policy.display()))?;
        arguments.push(format!("--policy={path}"));
    }
    let word = |value: Option<PossibleValue>| {
        value.map(|value| value.get_name().to_owned()).unwrap_or_default()
    };
    arguments
        .extend(options.lab.iter().map(|lab| format!("--lab={}", word(lab.to_possible_value()))));
    arguments.extend(
        options.isolate.map(|runs| format!("--isolate={}", word(runs.to_possible_value()))),
    );
    Ok(arguments)
}
