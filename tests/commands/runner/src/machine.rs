//! What the machine lacks: found in the words of an error, and the command that fixes it.
//!
//! A run that could not begin for want of something was not the code's fault. If it ran into the want later, it may have been: it may leak
//! threads or files. So the machine is to blame then only if it gives less than any run may count on.

use std::{
    env, fs, io,
    panic::{self, PanicHookInfo},
    path::PathBuf,
};

use nix::{
    errno::Errno,
    sys::{
        resource::{Resource, UsageWho, getrlimit, getrusage},
        statvfs::statvfs,
    },
    unistd::geteuid,
};

use crate::{exit::HARNESS_FAULT, output::note};

/// Open files that anybody may count on. A run holds a few dozen at most; Lab 1 and many runs at a time need more.
pub const FILES_MIN: u64 = 256;
/// Processes and threads, those of the user's other programs among them: workers of Lab 1, compiler processes, runs.
pub const PROCESSES_MIN: u64 = 128;
/// Bytes of memory of one process.
pub(crate) const MEMORY_MIN: u64 = 1 << 30;
/// Bytes of the largest file that a process may write.
const FILE_BYTES_MIN: u64 = 64 << 20;
/// Free bytes where files are made.
const DISK_MIN: u64 = 64 << 20;

/// What can be lacking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lack {
    /// Processes and threads, which are counted together.
    Processes,
    /// Open files: sockets and pipes too.
    Files,
    /// Memory.
    Memory,
    /// Room on the disk, or the right to use it.
    Disk,
}

/// Numbers of errors, as the standard library writes them.
const ERRORS: [(Errno, Lack); 7] = [
    (Errno::EAGAIN, Lack::Processes),
    (Errno::EMFILE, Lack::Files),
    (Errno::ENFILE, Lack::Files),
    (Errno::ENOMEM, Lack::Memory),
    (Errno::ENOSPC, Lack::Disk),
    (Errno::EDQUOT, Lack::Disk),
    (Errno::EFBIG, Lack::Disk),
];

/// How we say that the kernel has ended a process because there was no memory left: it says so to nobody who could hear it.
pub(crate) const KILLED_FOR_MEMORY: &str = "the kernel ended the process for want of memory";

/// What the standard library, the loader of programs and the kernel say without a number.
const WORDS: [(&str, Lack); 5] = [
    (KILLED_FOR_MEMORY, Lack::Memory),
    ("memory allocation of ", Lack::Memory),
    ("cannot allocate memory", Lack::Memory),
    ("failed to map segment from shared object", Lack::Memory),
    ("(SIGXFSZ)", Lack::Disk),
];

impl Lack {
    /// What these words of a program complain of, if it is one of these.
    pub fn shown_by(text: &str) -> Option<Self> {
        // As an error shows itself, and as `unwrap` shows it.
        let has = |number: i32| {
            text.contains(&format!("(os error {number})")) || text.contains(&format!("Os {{ code: {number},"))
        };
        let numbered = ERRORS.iter().find(|(error, _)| has(*error as i32));
        let worded = || WORDS.iter().find(|(words, _)| text.contains(words)).map(|(_, lack)| *lack);
        let lack = numbered.map(|(_, lack)| *lack).or_else(worded)?;
        // A thread without room for its stack complains like one too many.
        let is_memory = lack == Self::Processes && !Self::Processes.is_scarce() && Self::Memory.is_scarce();
        Some(if is_memory { Self::Memory } else { lack })
    }

    /// Whether this machine gives less of it than any run may count on.
    pub fn is_scarce(self) -> bool {
        match self {
            // Nobody counts root's.
            Self::Processes => !geteuid().is_root() && below(Resource::RLIMIT_NPROC, PROCESSES_MIN),
            Self::Files => below(Resource::RLIMIT_NOFILE, FILES_MIN),
            Self::Memory => [Resource::RLIMIT_AS, Resource::RLIMIT_DATA]
                .into_iter()
                .any(|resource| below(resource, MEMORY_MIN)),
            Self::Disk => below(Resource::RLIMIT_FSIZE, FILE_BYTES_MIN) || full().is_some(),
        }
    }

    /// What is missing, in words.
    pub fn name(self) -> &'static str {
        match self {
            Self::Processes => "processes and threads",
            Self::Files => "open files",
            Self::Memory => "memory",
            Self::Disk => "room on the disk",
        }
    }

    /// A command that fixes it, for the shell in which the tests were started.
    pub fn fix(self) -> String {
        // Where the limit is no small one, others use it up.
        let fewer = "end other programs, or fewer runs at the same time: JOBS=1";
        match self {
            Self::Processes if below(Resource::RLIMIT_NPROC, PROCESSES_MIN) => {
                raise(Resource::RLIMIT_NPROC, "-u", "nproc", Some(8 * PROCESSES_MIN))
            }
            Self::Files => raise(Resource::RLIMIT_NOFILE, "-n", "nofile", Some(4 * FILES_MIN)),
            Self::Memory if below(Resource::RLIMIT_AS, MEMORY_MIN) => {
                raise(Resource::RLIMIT_AS, "-v", "as", None)
            }
            Self::Memory if below(Resource::RLIMIT_DATA, MEMORY_MIN) => {
                raise(Resource::RLIMIT_DATA, "-d", "data", None)
            }
            Self::Disk if below(Resource::RLIMIT_FSIZE, FILE_BYTES_MIN) => {
                raise(Resource::RLIMIT_FSIZE, "-f", "fsize", None)
            }
            Self::Disk if full().is_some_and(|folder| folder == env::temp_dir()) => {
                "export TMPDIR=/var/tmp".to_owned()
            }
            Self::Disk => "cargo clean".to_owned(),
            Self::Processes | Self::Memory => fewer.to_owned(),
        }
    }

    /// What is missing and what fixes it, in two lines.
    fn explained(self, error: &str) -> String {
        format!("the machine lacks {}: {error}\nfix: {}", self.name(), self.fix())
    }
}

fn below(resource: Resource, least: u64) -> bool {
    getrlimit(resource).is_ok_and(|(soft, _)| soft < least)
}

/// How a shell raises a limit: by itself, as far as it may, or with root's help. `None`: without a limit.
fn raise(resource: Resource, option: &str, name: &str, wanted: Option<u64>) -> String {
    let most = getrlimit(resource).map_or(u64::MAX, |(_, hard)| hard);
    let wanted_text = wanted.map_or_else(|| "unlimited".to_owned(), |wanted| wanted.to_string());
    if geteuid().is_root() || wanted.unwrap_or(u64::MAX) <= most {
        format!("ulimit {option} {wanted_text}")
    } else {
        format!("sudo prlimit --pid $$ --{name}={wanted_text}")
    }
}

/// A folder without room, of those where files are made.
fn full() -> Option<PathBuf> {
    let has_no_room = |folder: &PathBuf| {
        statvfs(folder).is_ok_and(|volume| {
            // Systems differ in the width of these numbers.
            let free = volume.blocks_available() as f64 * volume.fragment_size() as f64;
            free < DISK_MIN as f64
        })
    };
    [env::temp_dir(), PathBuf::from(".")].into_iter().find(has_no_room)
}

/// How many processes the kernel has ended on this machine for want of memory. `None` where it does not count them.
pub(crate) fn killed_for_memory() -> Option<u64> {
    let counts = fs::read_to_string("/proc/vmstat").ok()?;
    counts.lines().find_map(|line| line.strip_prefix("oom_kill ")?.parse().ok())
}

/// Bytes of memory that the largest of the processes has held that we have started and that have ended.
pub(crate) fn largest_so_far() -> u64 {
    // Linux counts kilobytes.
    let unit = if cfg!(target_os = "macos") { 1 } else { 1024 };
    getrusage(UsageWho::RUSAGE_CHILDREN).map_or(0, |usage| u64::try_from(usage.max_rss()).unwrap_or(0) * unit)
}

/// What an error lacks and what fixes it, if it comes of a lack.
pub fn lack_of(error: &io::Error) -> Option<String> {
    let text = error.to_string();
    Lack::shown_by(&text).map(|lack| lack.explained(&text))
}

/// The same for a run whose failure has these words in it. `before_it_began`: nothing of the code under test had run.
pub(crate) fn lack_in(text: &str, before_it_began: bool) -> Option<String> {
    let lack = Lack::shown_by(text)?;
    let is_line = |line: &&str| Lack::shown_by(line).is_some();
    let line = text.lines().find(is_line).unwrap_or_default().trim();
    (before_it_began || lack.is_scarce()).then(|| lack.explained(line))
}

/// From now on, a panic for want of something says what is missing, and ends the process as a fault of the test framework: tokio panics if it
/// cannot start its threads.
pub fn explain_panics() {
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |info: &PanicHookInfo<'_>| {
        let text = info.payload_as_str().unwrap_or_default();
        match Lack::shown_by(text) {
            Some(lack) => {
                note(&format!("error: {}", lack.explained(text)));
                std::process::exit(HARNESS_FAULT.into());
            }
            None => usual(info),
        }
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lack_is_found_in_the_words_of_an_error() {
        for (error, lack) in ERRORS {
            let error = io::Error::from_raw_os_error(error as i32);
            assert_eq!(Lack::shown_by(&format!("cannot do it: {error}; sorry")), Some(lack), "{error}");
            assert_eq!(Lack::shown_by(&format!("{error:?}")), Some(lack), "{error:?}");
            assert!(lack_of(&error).is_some_and(|lack| lack.contains("\nfix: ")), "{error}");
        }
        assert_eq!(Lack::shown_by("memory allocation of 8 bytes failed"), Some(Lack::Memory));
        assert_eq!(Lack::shown_by("no such file (os error 2)"), None);
        assert_eq!(Lack::shown_by("index 11 of 12"), None);
    }

    /// Of a machine that has everything, a leak of the code's is the code's.
    #[test]
    fn a_want_in_the_middle_is_the_machines_only_if_it_gives_little() {
        let text = "panicked\n  accept: Too many open files (os error 24)\n";
        assert!(!Lack::Files.is_scarce(), "this machine gives few files");
        assert_eq!(lack_in(text, false), None);
        let lack = lack_in(text, true).expect("it is a lack");
        assert!(lack.starts_with("the machine lacks open files: accept: Too many"), "{lack}");
        assert!(lack.contains("\nfix: ulimit -n 1024") || lack.contains("prlimit"), "{lack}");
    }
}
