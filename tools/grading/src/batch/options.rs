//! The options of `lab grade-all`, and their validation.

use std::{
    collections::{BTreeMap, HashSet},
    env, fs, io,
    num::NonZeroUsize,
    path::{Path, PathBuf},
    str::FromStr,
};

use anyhow::{Result, anyhow, bail};
use clap::{Args, ValueEnum, builder::PossibleValue};
use run_protocol::shell::quote_path;
use toml_edit::{DocumentMut, Item, visit::Visit};

use super::{
    class::{Class, GradedAssignment, Upload},
    edits::TABLE_HASHES,
    fingerprint,
    out_folder::{self, GRADED_FOLDER, OVERVIEW, STUDENT_TABLES, SUMMARY_CSV},
    platform::uploader_of,
};
use crate::{
    cpu_core_count,
    files::{self, read_report},
    hidden_seeds_from_env,
    lock::Lock,
    options::IsolationSetting,
    policy::{HIDDEN_SEEDS_ENV_VAR, Policy, PolicySource},
    private_paths::{reject_exposed_paths, resolve},
    report::GRADE_JSON,
    result::Grade,
    submission::archive,
};
use runner::{output::print_note, suites};

/// Help text shown below the options.
pub const HELP: &str = "\
Each folder and each zip or tar archive in SUBMISSIONS is one submission. A graded submission is
skipped unless it, the tests, the policy or --lab has changed, or the machine may have cost it
points. After a crash or Ctrl-C, the same command therefore continues where it stopped. To grade a
submission again, remove its folder in OUT/graded.

  OUT/graded/NAME/    the reports of `lab grade`, and its output in lab.log
  OUT/summary.csv     one row per submission, with the points from the tests
  OUT/index.html      the overview, with the open questions and, with --class, the final points
  OUT/grades.xlsx     with --class: one row per student, with late days and corrections
  OUT/grades.csv      the same table as CSV; grades-for-import.csv has only the students who have
                      no open question
  OUT/student-pages/  with --class: the pages of team members and of students without a report
  OUT/outdated/       earlier results that are no longer current, and files that you have edited

To use several machines, run each with the same SUBMISSIONS and with --shard 1/4, 2/4 and so on.
They may share OUT. Then run once more without --shard, with --merge for each separate OUT. That
writes the summary, lists the submissions that were graded twice, and grades the missing ones.

Exit codes:
  0    all submissions of this shard are graded, whatever their scores, or have nothing to grade
  1    some submissions could not be graded, or the machine may have cost them points; the summary
       says why. Other open questions do not change the exit code
  2    usage error: a missing or empty folder, an invalid policy, class list or shard, a folder
       that submissions can read, or an OUT that is inside SUBMISSIONS, is in use, or has files
       that would be overwritten
  5    the test framework failed, OUT cannot be written, or the machine has no sandbox
  130  interrupted by Ctrl-C (128 + the number of any other signal); run the command again";

/// The options of `lab grade-all`.
#[derive(Args)]
pub struct Options {
    /// The folder with the submissions
    #[arg(value_name = "SUBMISSIONS")]
    pub(super) submissions: PathBuf,
    /// The folder for the reports and the summary
    #[arg(long, value_name = "DIR")]
    pub(super) out: PathBuf,
    /// The grading policy, as for `lab grade`
    #[arg(long, value_name = "FILE")]
    pub(super) policy: Option<PathBuf>,
    /// The labs or parts to grade, as for `lab grade`
    #[arg(long, value_name = "LAB", value_delimiter = ',')]
    pub(super) lab: Vec<String>,
    /// The number of submissions to grade in parallel [default: the number of cores]
    #[arg(long, value_name = "N")]
    pub(super) jobs: Option<NonZeroUsize>,
    /// The class list as CSV. It needs a column with the heading name, number or e-mail, and may
    /// have the columns submission, late days, extension, points, reason and checked. A heading
    /// such as `late days (3A)` ties a column to one assignment
    #[arg(long, value_name = "FILE")]
    pub(super) class: Option<PathBuf>,
    /// Grade only every K-th submission, starting with the I-th
    #[arg(long, value_name = "I/K", default_value = "1/1")]
    pub(super) shard: BatchShare,
    /// Copy the grades from the OUT folder of another machine. May be given more than once
    #[arg(long, value_name = "OUT")]
    pub(super) merge: Vec<PathBuf>,
    /// Which runs give each server its own process, as for `lab grade`
    #[arg(long, value_enum, ignore_case = true, value_name = "RUNS")]
    pub(super) isolate: Option<IsolationSetting>,
    /// Grade even if this machine cannot protect itself from the code
    #[arg(long)]
    pub(super) allow_missing_sandbox: bool,
    /// A local folder for reusable build artifacts, which shards may share [default: in OUT]
    #[arg(long, value_name = "DIR")]
    pub(super) cache: Option<PathBuf>,
}

/// The share of the submissions that this invocation grades, so that several machines can split the
/// work. It is share number `index` out of `of`, starting at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchShare {
    index: usize,
    of: usize,
}

impl BatchShare {
    /// Returns whether the shares may have a submission in common.
    pub(super) fn may_overlap(self, other: Self) -> bool {
        self.of != other.of || self.index == other.index
    }

    /// Returns the share as part of a file name, such as `1-of-4`.
    pub(super) fn file_name(self) -> String {
        format!("{}-of-{}", self.index, self.of)
    }
}

impl FromStr for BatchShare {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let wrong = || anyhow!("must be I/K, for example 1/4");
        let (index, of) = text.split_once('/').ok_or_else(wrong)?;
        let (index, of) = (index.parse().map_err(|_| wrong())?, of.parse().map_err(|_| wrong())?);
        if of == 0 || index == 0 || index > of {
            bail!("there is no shard {index} of {of}; in I/K, I must be between 1 and K");
        }
        Ok(Self { index, of })
    }
}

/// A submission and where its reports go.
#[derive(Clone, Debug)]
pub(super) struct Submission {
    /// The name of the folder, or of the archive without its extension.
    pub(super) name: String,
    /// The path of the submission's folder or archive.
    pub(super) place: PathBuf,
    pub(super) out: PathBuf,
    /// Whether the submission belongs to this shard.
    pub(super) ours: bool,
}

impl Submission {
    /// Reads the submission's grade, which may be incomplete.
    pub(super) fn read_grade(&self) -> Option<Grade> {
        read_report(&self.out.join(GRADE_JSON), "").ok()
    }

    /// Returns whether the submission's grade is complete.
    pub(super) fn is_finished(&self) -> bool {
        self.read_grade().is_some_and(|grade| grade.finished)
    }
}

/// Everything that one invocation of `lab grade-all` works with, after its options have been
/// validated.
pub(super) struct Batch {
    /// All submissions, including those of other shards, sorted by name.
    pub(super) submissions: Vec<Submission>,
    /// The names of the files in the folder of submissions that are not graded.
    pub(super) loose_files: Vec<String>,
    /// The names of the graded labs or parts. Empty if each submission decides.
    pub(super) assignment: String,
    /// The assignment as staff have named it, or `None` if each submission decides.
    pub(super) lab: Option<String>,
    /// The version of the tests that a current grade has.
    pub(super) tests_version: String,
    pub(super) out: PathBuf,
    pub(super) jobs: usize,
    /// Arguments that every `lab grade` gets.
    pub(super) arguments: Vec<String>,
    /// Whether to grade without a sandbox. This does not affect the points.
    pub(super) allow_missing_sandbox: bool,
    /// The text of the policy and the hidden seeds. Empty if there are none.
    pub(super) rules: Vec<u8>,
    pub(super) has_hidden_seeds: bool,
    /// The penalty per late day, as a percentage of the points.
    pub(super) late_percent: f64,
    /// The students, if staff have given their list.
    pub(super) class: Option<Class>,
    /// The folder that contains the workers' build folders, which are called [slots](super::slot).
    pub(super) cache: PathBuf,
    /// Prevents another process from grading this shard into the same folder.
    _lock: Lock,
}

impl Batch {
    /// Checks the options, the policy and the class list, and only then creates the output folder.
    /// An error says what is wrong and what to do.
    pub(super) fn new(options: &Options) -> Result<Self> {
        let folder = &options.submissions;
        if !folder.is_dir() {
            bail!(
                "{} is not a folder; give the folder that contains the submissions",
                folder.display()
            );
        }
        let folder = folder.canonicalize().map_err(|error| path_error(folder, &error))?;
        if let Some(other) = options.merge.iter().find(|other| !other.join(GRADED_FOLDER).is_dir())
        {
            bail!("--merge {}: nothing was graded there", other.display());
        }
        let source = PolicySource::read(options.policy.as_deref(), hidden_seeds_from_env()?)?;
        let policy = source.plan_for_any_submission(&suites::cases(), &options.lab)?;
        let scope = source.scope(&options.lab, &[])?;
        let (rules, has_hidden_seeds) = read_rules(options.policy.as_deref(), &policy)?;
        let out = check_out_folder(&folder, &options.out)?;
        let (submissions, loose_files) = find_submissions(&folder, &out, options.shard)?;
        if !options.allow_missing_sandbox {
            reject_exposed_paths(private_paths(options, &submissions))?;
        }
        let listed =
            if options.lab.is_empty() { source.listed_labs()? } else { options.lab.clone() };
        let lab = (!listed.is_empty()).then(|| listed.join(",").replace(' ', ""));
        let read_class = |file: &Path| {
            let assignment = GradedAssignment {
                id: scope.assignment.unambiguous_names().join(","),
                lab: lab.clone(),
                accept_command: accept_command(file)?,
                late_percent: policy.late_percent,
            };
            let uploads = [
                submissions.iter().map(|one| read_upload(&one.name, &one.place)).collect(),
                loose_files.iter().map(|name| read_upload(name, &folder.join(name))).collect(),
            ];
            Class::read(file, uploads, assignment, &|name| scope.is_graded(name))
        };
        let class = options.class.as_deref().map(read_class).transpose()?;
        if let Some(class) = &class {
            let pages = class.separate_pages().iter().map(String::as_str);
            out_folder::reject_foreign_files(&out, pages.chain(STUDENT_TABLES))?;
        }
        let shard = options.shard.file_name();
        let jobs = options.jobs.map_or_else(cpu_core_count, NonZeroUsize::get);
        // Each shard gets its own default cache, because other machines may share OUT and not every
        // file system makes locks visible to them.
        let cache = options.cache.clone().unwrap_or_else(|| out.join(".cache").join(shard));
        let cache = std::path::absolute(&cache).map_err(|error| path_error(&cache, &error))?;
        let arguments = lab_grade_arguments(options, (cpu_core_count() / jobs).max(1))?;
        let tests_version = fingerprint::current_version_of_tests()?;
        fs::create_dir_all(out.join(GRADED_FOLDER)).map_err(|error| path_error(&out, &error))?;
        let lock = out_folder::lock_shard(&out, options.shard)?;
        Ok(Self {
            submissions,
            loose_files,
            assignment: scope.assignment.join_names(", "),
            lab,
            tests_version,
            out,
            jobs,
            arguments,
            allow_missing_sandbox: options.allow_missing_sandbox,
            rules,
            has_hidden_seeds,
            late_percent: policy.late_percent.unwrap_or_default(),
            class,
            cache,
            _lock: lock,
        })
    }

    /// Fails if this machine may not grade, because it has no sandbox.
    pub(super) fn require_sandbox(&self) -> io::Result<()> {
        if self.allow_missing_sandbox { Ok(()) } else { crate::sandbox::require_sandbox() }
    }

    /// Writes a file that students do not get. It may quote a hidden seed or contain a hash of one,
    /// so if there are hidden seeds, only its owner may read it.
    pub(super) fn write_staff_file(&self, file: &Path, bytes: &[u8]) -> io::Result<()> {
        let replace =
            if self.has_hidden_seeds { files::replace_with_private_file } else { files::replace };
        replace(file, bytes)
    }
}

fn path_error(path: &Path, error: &io::Error) -> anyhow::Error {
    anyhow!("{}: {error}", path.display())
}

/// Returns the paths that no submission may read, each with the name of its argument. A single
/// submission may be a link to another place.
fn private_paths<'a>(
    options: &'a Options,
    submissions: &'a [Submission],
) -> impl Iterator<Item = (&'a str, &'a Path)> {
    let all = [("SUBMISSIONS", &options.submissions), ("--out", &options.out)]
        .into_iter()
        .chain(options.cache.iter().map(|path| ("--cache", path)))
        .chain(options.class.iter().map(|path| ("--class", path)))
        .chain(options.merge.iter().map(|path| ("--merge", path)))
        .chain(submissions.iter().map(|one| ("the submission", &one.place)));
    all.map(|(argument, path)| (argument, path.as_path()))
}

/// Returns the start of a command that runs `lab grade-accept` on a class list from any folder.
fn accept_command(list: &Path) -> io::Result<String> {
    let [program, list] = [env::current_exe()?, std::path::absolute(list)?];
    Ok(format!("{} grade-accept --class={}", quote_path(&program), quote_path(&list)))
}

/// Describes a submission or a loose file. One that cannot be read is reported when it is graded.
fn read_upload(name: &str, place: &Path) -> Upload {
    Upload {
        name: name.to_owned(),
        file: place.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        hash: fingerprint::hash_upload(place).unwrap_or_default(),
    }
}

/// Returns the bytes of the policy in the file `path` and of the hidden seeds, and whether there
/// are hidden seeds. A submission is graded again if those bytes change.
///
/// The late penalty is not one of these inputs, because it is deducted afterwards and needs no
/// regrading. Time limits are left out too if a submission that ran out of time is not graded yet
/// anyway.
fn read_rules(path: Option<&Path>, policy: &Policy) -> Result<(Vec<u8>, bool)> {
    let mut rules = env::var_os(HIDDEN_SEEDS_ENV_VAR).unwrap_or_default().into_encoded_bytes();
    let has_seeds = !rules.is_empty();
    let Some(path) = path else { return Ok((rules, has_seeds)) };
    let mut table: DocumentMut = policy.text.parse()?;
    if !policy.fails_out_of_time {
        remove_settings(&mut table, "limits", &["total_seconds", "build_seconds", "out_of_time"]);
    }
    // On the real clock, a run fails if it exceeds `wall_seconds`. The setting can therefore be
    // ignored only if the policy does not use that clock.
    if !policy.fails_out_of_time && !uses_real_clock(&table) {
        remove_settings(&mut table, "defaults", &["wall_seconds"]);
    }
    table.remove("late");
    rules.extend(table.to_string().into_bytes());
    let hidden =
        table.get("seeds").and_then(|seeds| seeds.get("hidden_file")).and_then(Item::as_str);
    if let Some(file) = hidden.map(|name| path.parent().unwrap_or(Path::new("")).join(name)) {
        rules.extend(fs::read(&file).map_err(|error| path_error(&file, &error))?);
    }
    Ok((rules, has_seeds || hidden.is_some()))
}

/// Removes settings from a section, and removes the section if it is then empty.
fn remove_settings(table: &mut DocumentMut, section: &str, settings: &[&str]) {
    if let Some(inner) = table.get_mut(section).and_then(Item::as_table_like_mut) {
        settings.iter().for_each(|setting| drop(inner.remove(setting)));
        if inner.is_empty() {
            table.remove(section);
        }
    }
}

/// Returns the full path of the output folder. It must be separate from the submissions, so that
/// neither is mistaken for the other.
fn check_out_folder(submissions: &Path, out: &Path) -> Result<PathBuf> {
    let wanted = resolve(out).map_err(|error| path_error(out, &error))?;
    let (given, inputs) = (out.display(), submissions.display());
    if wanted.starts_with(submissions) {
        bail!("--out {given} is inside the submissions; choose a folder next to {inputs}");
    }
    if submissions.starts_with(wanted.join(GRADED_FOLDER)) {
        bail!("{inputs} contains the reports that were written to --out {given}, not submissions");
    }
    out_folder::reject_foreign_files(out, [SUMMARY_CSV, OVERVIEW, TABLE_HASHES])?;
    Ok(wanted)
}

/// Returns the submissions (folders and archives) in `folder`, sorted by name, and the names of
/// the other files. Hidden entries are skipped silently.
fn find_submissions(
    folder: &Path,
    out: &Path,
    shard: BatchShare,
) -> Result<(Vec<Submission>, Vec<String>)> {
    let entries = fs::read_dir(folder).map_err(|error| path_error(folder, &error))?;
    let mut found: BTreeMap<String, PathBuf> = BTreeMap::new();
    let mut other_files = BTreeMap::new();
    for entry in entries {
        let path = entry.map_err(|error| path_error(folder, &error))?.path();
        let Some(file) = path.file_name().map(|name| name.to_string_lossy().into_owned()) else {
            continue;
        };
        let name = if path.is_dir() {
            Some(&*file)
        } else {
            let is_archive =
                path.is_file() && archive::support_for(&path) != archive::Support::NoArchive;
            let stem = archive::strip_any_archive_extension(&file);
            stem.or(is_archive.then_some(&*file))
        };
        match name {
            _ if file.starts_with('.') || file == archive::MACOS_METADATA => {}
            None => drop(other_files.insert(file, path)),
            Some(name) => {
                if let Some(other) = found.insert(name.to_owned(), path.clone()) {
                    let (one, two) = (other.display(), path.display());
                    bail!("{one} and {two} have the same name; remove one of them");
                }
            }
        }
    }
    let archives = found.keys().cloned().collect::<Vec<_>>();
    let mut uploaders: HashSet<_> = archives.iter().filter_map(|name| uploader_of(name)).collect();
    let platforms: HashSet<_> = uploaders.iter().map(|user| user.platform).collect();
    let mut loose_files = Vec::new();
    for (file, path) in &other_files {
        // Keep one file of a student who uploaded no archive, so that the student is listed for
        // staff and does not appear to have handed in nothing.
        let uploader = uploader_of(file).filter(|user| platforms.contains(&user.platform));
        if uploader.is_some_and(|user| uploaders.insert(user)) {
            found.insert(file.clone(), path.clone());
        } else {
            print_note(&format!(
                "{file}: skipped, because it is neither a folder nor a zip or tar archive"
            ));
            loose_files.push(file.clone());
        }
    }
    if found.is_empty() {
        bail!("{} has no folders and no archives, so there is nothing to grade", folder.display());
    }
    let submission = |(index, (name, place)): (usize, (String, PathBuf))| Submission {
        out: out.join(GRADED_FOLDER).join(&name),
        ours: index % shard.of == shard.index - 1,
        name,
        place,
    };
    Ok((found.into_iter().enumerate().map(submission).collect(), loose_files))
}

/// Returns whether any table of a policy sets `clock = "real"`.
fn uses_real_clock(policy: &DocumentMut) -> bool {
    struct RealClockFinder(bool);
    impl<'a> Visit<'a> for RealClockFinder {
        fn visit_table_like_kv(&mut self, key: &'a str, item: &'a Item) {
            let is_real = |clock: &str| clock.eq_ignore_ascii_case("real");
            self.0 |= key == "clock" && item.as_str().is_some_and(is_real);
            self.visit_item(item);
        }
    }
    let mut search = RealClockFinder(false);
    search.visit_document(policy);
    search.0
}

/// Returns the arguments that are passed to every `lab grade`.
fn lab_grade_arguments(options: &Options, jobs: usize) -> Result<Vec<String>> {
    let mut arguments = vec![format!("--jobs={jobs}")];
    if let Some(policy) = &options.policy {
        let path = std::path::absolute(policy).map_err(|error| path_error(policy, &error))?;
        let path = path
            .to_str()
            .ok_or_else(|| anyhow!("{}: the path is not valid UTF-8", policy.display()))?;
        arguments.push(format!("--policy={path}"));
    }
    let word = |value: Option<PossibleValue>| {
        value.map(|value| value.get_name().to_owned()).unwrap_or_default()
    };
    // The arguments are hashed, so their letter case must not vary.
    arguments.extend(options.lab.iter().map(|lab| format!("--lab={}", lab.to_lowercase())));
    arguments.extend(
        options.isolate.map(|runs| format!("--isolate={}", word(runs.to_possible_value()))),
    );
    Ok(arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_real_clock_is_detected_in_settings_but_not_in_comments() {
        for (policy, expected) in [
            ("# not the real clock\n[defaults]\nclock = \"virtual\"", false),
            ("[defaults]\nclock = \"real\"", true),
            ("[[test]]\nname = \"a\"\n[[test]]\nclock = 'real'", true),
        ] {
            let parsed = policy.parse().expect("the policy is valid TOML");
            assert_eq!(uses_real_clock(&parsed), expected, "{policy}");
        }
    }
}
