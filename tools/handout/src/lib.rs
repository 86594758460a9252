//! `lab handout`: generates a workspace in which one lab is left to be written. It is made from the
//! reference, so there is no second copy that could drift.
//!
//! In a *guided* handout, a function that students write has a mark above its documentation:
//! `// lab: 2A`. Its signature and documentation are kept, and its body becomes a `todo!` with the
//! first paragraph of the documentation. A function that only our solution needs is marked
//! `// lab: 2A, helper` and is removed entirely. Earlier labs are kept unchanged. Later labs are
//! omitted, along with their tests.
//!
//! | file | job |
//! | --- | --- |
//! | [`command`] | parses the command line |
//! | `scope` | decides what is cut and what is omitted |
//! | `workspace` | finds the reference, and selects the files of a handout |
//! | `servers`, `configured` | remove the code that only real servers need |
//! | `mark`, `cut`, `gated`, `source` | find the students' functions, and remove their bodies |
//! | [`inside`] | identifies the tests that depend on the reference's internals |
//! | `blank` | makes a handout in which the design is left to the student |
//! | `course` | replaces Lab 3 with a version that Lab 4 cannot reuse |
//! | `chapters`, `own` | select the chapters to read, and the example tests |
//! | `rules`, `given` | add the course's rules, and let a student grade as the course will |
//! | `manifest`, `pages`, `links` | adapt Cargo's files and the documentation |

mod blank;
mod chapters;
pub mod command;
mod configured;
mod course;
mod cut;
mod gated;
mod given;
pub mod inside;
mod links;
mod manifest;
mod mark;
mod own;
mod pages;
mod rules;
mod scope;
mod servers;
mod source;
mod workspace;

use std::{
    collections::HashSet,
    ffi::OsStr,
    fmt, fs, io,
    path::{Path, PathBuf},
};

use protocol::shell;
use workspace::WITHOUT_TESTS;

pub use cut::Stub;
pub use given::GIVEN;
pub use links::{resolved, targets};
pub use own::leave_out_examples;
pub use rules::{POLICY, Rules};
pub use scope::{Lab, Scope, Service, Style};
pub use workspace::{around, find, is_handout};

use cut::CutFile;
use links::Absent;
use workspace::{Files, PAGE};

/// Crates whose unit tests need the reference.
const ABOUT_THE_REFERENCE: [&str; 2] = ["tools/grading", "tools/handout"];

/// A handout in memory, not yet written to disk.
#[derive(Debug)]
pub struct Handout {
    files: Files,
    stubs: Vec<(PathBuf, Stub)>,
    removed: Vec<String>,
}

/// Why a handout cannot be made.
#[derive(Debug)]
pub enum Refusal {
    /// The destination folder is not empty.
    NotEmpty(PathBuf),
    /// The destination is not a folder.
    NoFolder(PathBuf),
    /// The reference was not found.
    NoWorkspace,
    /// The workspace that was found is itself a handout.
    IsHandout(PathBuf),
    /// The lab has no such part.
    NoSuchPart(Lab, String),
    /// A blank handout cannot start at a later part.
    BlankPart(Lab, String),
    /// This handout cannot use the course's version of Lab 3.
    OnLayers(Lab),
    /// No function is marked for these parts.
    NothingMarked(Vec<String>),
    /// A file of the reference is invalid.
    Broken(PathBuf, String),
    /// Files cannot be read or written.
    Io(PathBuf, io::Error),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::NotEmpty(dir) => write!(f, "{} exists and is not empty", dir.display()),
            Refusal::NoFolder(dir) => write!(f, "{} is no folder", dir.display()),
            Refusal::NoWorkspace => f.write_str(
                "the reference is not here: its folder has moved since lab was built. Call lab from inside it",
            ),
            Refusal::IsHandout(dir) => {
                write!(f, "{} is a handout itself; handouts are made from the reference", dir.display())
            }
            Refusal::NoSuchPart(lab, part) => {
                write!(f, "Lab {} has no part {part}: its parts are {}", lab.pattern(), lab.parts().join(", "))
            }
            Refusal::BlankPart(lab, part) => write!(
                f,
                "a blank handout of Lab {} has all parts: part {part} alone is there with the style guided only",
                lab.pattern()
            ),
            Refusal::OnLayers(lab) if *lab < Lab::FourA => {
                write!(f, "there is no service below Lab {}: --kvraft goes with Lab 4", lab.pattern())
            }
            Refusal::OnLayers(lab) => write!(
                f,
                "a guided handout of Lab {} is built on our kvraft: --kvraft=course goes with the style blank",
                lab.pattern()
            ),
            Refusal::NothingMarked(parts) => {
                write!(f, "part {} cannot be handed out yet: no function is marked for it", parts.join(", "))
            }
            Refusal::Broken(file, problem) => write!(f, "{}: {problem}", file.display()),
            Refusal::Io(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

impl std::error::Error for Refusal {}

impl Handout {
    /// Makes a handout from the reference in the folder `workspace`.
    ///
    /// # Errors
    /// If the folder is not the reference, or no function is marked for one of the requested parts.
    pub fn new(workspace: &Path, scope: &Scope) -> Result<Handout, Refusal> {
        let mut handout = Self::without_solution(workspace, scope, |_| true)?;
        handout.adapt(scope)?;
        handout.unlink(workspace, scope)?;
        let has_stub = |part: &&str| handout.stubs.iter().any(|(_, stub)| stub.part == **part);
        let missing: Vec<String> = scope
            .parts()
            .iter()
            .filter(|part| !has_stub(part))
            .map(|&part| part.to_owned())
            .collect();
        let is_whole = missing.is_empty() || scope.style() == Style::Blank;
        if is_whole { Ok(handout) } else { Err(Refusal::NothingMarked(missing)) }
    }

    /// Makes only the lab's own folder of a handout, which is much faster than making all of it.
    ///
    /// # Errors
    /// If `workspace` is not the reference.
    pub fn of_the_lab(workspace: &Path, scope: &Scope) -> Result<Handout, Refusal> {
        Self::without_solution(workspace, scope, |path| path.starts_with(scope.lab().folder()))
    }

    /// Reads the reference's files that `are_wanted` selects, and removes the code that students
    /// write.
    fn without_solution(
        workspace: &Path,
        scope: &Scope,
        are_wanted: impl Fn(&Path) -> bool,
    ) -> Result<Handout, Refusal> {
        if is_handout(workspace) {
            return Err(Refusal::IsHandout(workspace.to_path_buf()));
        }
        let files = workspace::read(workspace, scope);
        let mut files = files.map_err(|error| Refusal::Io(workspace.to_path_buf(), error))?;
        files.retain(|path, _| are_wanted(path));
        servers::leave_out(&mut files)?;
        for tool in ABOUT_THE_REFERENCE {
            configured::leave_out(&mut files, Path::new(tool), &[configured::TEST])?;
        }
        let mut handout = Handout { files, stubs: Vec::new(), removed: Vec::new() };
        if scope.style() == Style::Blank {
            blank::replace(&mut handout.files, workspace, scope)?;
        } else {
            handout.cut(scope)?;
        }
        if scope.service() == Service::Course {
            course::replace(&mut handout.files, workspace, scope)?;
        }
        Ok(handout)
    }

    /// Adds the course's grading rules.
    pub fn add_rules(&mut self, rules: &Rules) {
        rules::add(&mut self.files, rules);
    }

    /// Returns the path and contents of each file.
    pub fn files(&self) -> impl Iterator<Item = (&Path, &[u8])> {
        self.files.iter().map(|(path, bytes)| (&**path, &**bytes))
    }

    /// The functions that are left to be written, with their files.
    pub fn stubs(&self) -> impl Iterator<Item = (&Path, &Stub)> {
        self.stubs.iter().map(|(path, stub)| (&**path, stub))
    }

    /// The bodies and functions that were taken out.
    pub fn removed(&self) -> &[String] {
        &self.removed
    }

    /// Writes the handout into a folder, which must be empty or not exist yet. Also writes a packed
    /// copy as [`GIVEN`], for `make hand-in`.
    ///
    /// # Errors
    /// If the folder is not empty, or cannot be written.
    pub fn write(&self, dir: &Path) -> Result<(), Refusal> {
        may_be_written(dir)?;
        for (path, bytes) in &self.files {
            let path = dir.join(path);
            write_file(&path, bytes).map_err(|error| Refusal::Io(path, error))?;
        }
        let path = dir.join(GIVEN);
        let written = given::packed(&self.files).and_then(|packed| write_file(&path, &packed));
        written.map_err(|error| Refusal::Io(path, error))
    }

    fn cut(&mut self, scope: &Scope) -> Result<(), Refusal> {
        let src = Path::new(scope.lab().folder()).join("src");
        let is_solution =
            |path: &&PathBuf| path.extension() == Some(OsStr::new("rs")) && path.starts_with(&src);
        for path in self.files.keys().filter(is_solution).cloned().collect::<Vec<_>>() {
            let Some(text) = self.text(&path)? else { continue };
            let cut = cut::solution(&text, scope, &|module| {
                workspace::module_text(&self.files, &path, module)
            });
            let cut = cut.map_err(|error| Refusal::Broken(path.clone(), error.to_string()))?;
            let CutFile { text, stubs, removed, modules } = cut;
            self.files.insert(path.clone(), text.into());
            self.stubs.extend(stubs.into_iter().map(|stub| (path.clone(), stub)));
            self.removed.extend(removed);
            for module in modules {
                workspace::remove_module(&mut self.files, &path, &module);
            }
        }
        Ok(())
    }

    /// Adapts the manifests, the lock file and the example tests, and generates the first pages.
    fn adapt(&mut self, scope: &Scope) -> Result<(), Refusal> {
        type Manifest = fn(&str, &Scope) -> Result<String, toml_edit::TomlError>;
        let commands = WITHOUT_TESTS
            .map(|folder| (format!("{folder}/Cargo.toml"), manifest::command as Manifest));
        let manifests =
            [("Cargo.toml", manifest::workspace as Manifest), ("Cargo.lock", manifest::lock)];
        let manifests = manifests.map(|(path, adapt)| (path.to_owned(), adapt));
        for (path, adapt) in manifests.into_iter().chain(commands) {
            let Some(text) = self.text(Path::new(&path))? else { continue };
            let text = adapt(&text, scope)
                .map_err(|error| Refusal::Broken((&path).into(), error.to_string()))?;
            self.files.insert(path.into(), text.into());
        }
        self.files.insert("README.md".into(), pages::readme(scope).into());
        let is_course = |lab| lab == Lab::Three && scope.service() == Service::Course;
        let is_another =
            |lab| scope.style() == Style::Blank && lab == scope.lab() || is_course(lab);
        leave_out_examples(&mut self.files, scope.lab(), is_another);
        let page = pages::handout(scope, &self.stubs().collect::<Vec<_>>());
        self.files.insert(PAGE.into(), page.into());
        Ok(())
    }

    /// Removes the documentation's references to anything that the handout omits.
    fn unlink(&mut self, workspace: &Path, scope: &Scope) -> Result<(), Refusal> {
        let is_page = |path: &&PathBuf| path.extension() == Some(OsStr::new("md"));
        let (tests, targets) = (self.tests(), self.absent_targets(scope));
        let is_unknown = |word: &str| match word.strip_prefix("make ") {
            Some(target) => targets.iter().any(|gone| gone == target),
            None => !tests.contains(word),
        };
        for path in self.files.keys().filter(is_page).cloned().collect::<Vec<_>>() {
            let Some(text) = self.text(&path)? else { continue };
            let text = pages::of_scope(&text, scope);
            let is_there = |named: &Path| self.files.keys().any(|path| path.starts_with(named));
            // Ignore `target`, because a handout must not depend on whether the reference was
            // built.
            let is_absent = |named: &Path| {
                !named.starts_with("target") && workspace.join(named).exists() && !is_there(named)
            };
            let absent =
                Absent { file: &is_absent, names: &scope.absent_names(), word: &is_unknown };
            let text = links::without_absent(&text, &path, &absent);
            self.files.insert(path, text.into());
        }
        chapters::leave_out_images(&mut self.files);
        Ok(())
    }

    /// Returns the targets of `make` that this handout does not support.
    fn absent_targets(&self, scope: &Scope) -> Vec<String> {
        let is_absent = |needed: &str| !self.files.keys().any(|path| path.starts_with(needed));
        let absent = xtask::targets::all().filter(|target| target.needs.is_some_and(is_absent));
        absent.map(|target| target.name.to_owned()).chain(pages::absent_targets(scope)).collect()
    }

    /// The names of all tests that are there.
    fn tests(&self) -> HashSet<String> {
        let texts = self.files.iter().filter(|(path, _)| path.starts_with("tests/suites"));
        let texts = texts.map(|(_, bytes)| String::from_utf8_lossy(bytes));
        texts.flat_map(|text| links::checked_words(&text)).collect()
    }

    fn text(&self, path: &Path) -> Result<Option<String>, Refusal> {
        let Some(bytes) = self.files.get(path) else { return Ok(None) };
        let text = String::from_utf8(bytes.clone());
        text.map(Some).map_err(|error| Refusal::Broken(path.to_path_buf(), error.to_string()))
    }
}

/// Writes a file of a handout, creating its parent folders. A script is made executable.
fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(Path::new("")))?;
    fs::write(path, bytes)?;
    if bytes.starts_with(b"#!") { executable(path) } else { Ok(()) }
}

/// Lets everybody who may read a file run it.
fn executable(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        let mode = fs::metadata(path)?.permissions().mode();
        fs::set_permissions(path, fs::Permissions::from_mode(mode | (mode & 0o444) >> 2))?;
    }
    Ok(())
}

/// Checks that nothing would be overwritten.
///
/// # Errors
/// If `dir` is a folder that is not empty, or is not a folder.
fn may_be_written(dir: &Path) -> Result<(), Refusal> {
    match fs::read_dir(dir).map(|mut entries| entries.next().is_none()) {
        Ok(true) => Ok(()),
        Ok(false) => Err(Refusal::NotEmpty(dir.to_path_buf())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
            Err(Refusal::NoFolder(dir.to_path_buf()))
        }
        Err(error) => Err(Refusal::Io(dir.to_path_buf(), error)),
    }
}

/// Makes and writes a handout, with a course's rules if given. Returns a message that says where it
/// is and how to begin.
///
/// # Errors
/// If the handout cannot be made or written. Nothing is written unless writing itself fails.
pub fn hand_out(scope: &Scope, rules: Option<&Rules>, dir: &Path) -> Result<String, Refusal> {
    may_be_written(dir)?;
    let reference = find().ok_or(Refusal::NoWorkspace)?;
    let mut handout = Handout::new(&reference, scope)?;
    rules.into_iter().for_each(|rules| handout.add_rules(rules));
    handout.write(dir)?;
    let (parts, first) = (scope.parts().join(", "), scope.parts()[0]);
    let what = match scope.style() {
        Style::Guided => format!("{} functions of part {parts} to be written", handout.stubs.len()),
        Style::Blank => format!("all of part {parts} is to be designed and written"),
    };
    let make = format!("make -C {}", shell::path(dir));
    let mut text = format!("{}: {what}\n", dir.display());
    // `reuse` is suggested as a separate command, because it discards the handout's build and users
    // repeat the test command.
    if runner::build::directories(&reference)
        .is_ok_and(|built| built.build_dir.join("debug").is_dir())
    {
        text += &format!(
            "once, to halve its first build: {make} reuse FROM={}\n",
            shell::path(&reference)
        );
    }
    Ok(text + &format!("begin with {}; then: {make} test-{first}\n", dir.join(PAGE).display()))
}
