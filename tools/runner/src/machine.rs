//! Recognizes from an error message that the machine lacks a resource, and suggests a fix.
//!
//! If a run could not start for lack of a resource, the code under test is not at fault. If the
//! resource ran out later, the code may have leaked threads or files. The machine is then blamed
//! only if it provides less than the minimum that every run may expect.

use std::{
    env, fs, io,
    panic::{self, PanicHookInfo},
    path::{Path, PathBuf},
    time::Duration,
};

use nix::{
    errno::Errno,
    sys::{
        resource::{Resource, UsageWho, getrlimit, getrusage},
        statvfs::statvfs,
        time::TimeValLike,
    },
    unistd::geteuid,
};
pub use xtask::container::Mounts;

use crate::{exit::HARNESS_FAULT, output::print_note};

/// The memory, in bytes, that the machine must provide to each process.
pub(crate) const MEMORY_BYTES_MIN: u64 = 1 << 30;
/// The free disk space, in bytes, that the machine must provide wherever runs create files.
pub const FREE_DISK_BYTES_MIN: u64 = 64 << 20;

/// A kind of resource that the machine can run out of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MachineResource {
    /// Processes and threads, which are counted together.
    Processes,
    /// Open files, including sockets and pipes.
    Files,
    /// Memory.
    Memory,
    /// Disk space, or the quota to use it.
    Disk,
}

/// A resource limit that the system imposes on a process.
pub struct ResourceLimit {
    lack: MachineResource,
    resource: Resource,
    /// The lowest value of this limit that is sufficient for every run.
    pub needed: u64,
    /// The value to which the suggested command raises the limit, or `None` for unlimited.
    proposed: Option<u64>,
    /// The limit's option for `ulimit`, and its option for `prlimit`.
    options: [&'static str; 2],
}

/// All limits that runs depend on. A run keeps at most a few dozen files open, but Lab 1 and
/// concurrent runs need more. The process limit also counts the user's other programs.
#[rustfmt::skip]
static LIMITS: &[ResourceLimit] = &[
    ResourceLimit { lack: MachineResource::Files, resource: Resource::RLIMIT_NOFILE, needed: 256, proposed: Some(1024), options: ["-n", "nofile"] },
    #[cfg(target_os = "linux")]
    ResourceLimit { lack: MachineResource::Processes, resource: Resource::RLIMIT_NPROC, needed: 128, proposed: Some(1024), options: ["-u", "nproc"] },
    ResourceLimit { lack: MachineResource::Memory, resource: Resource::RLIMIT_AS, needed: MEMORY_BYTES_MIN, proposed: None, options: ["-v", "as"] },
    ResourceLimit { lack: MachineResource::Memory, resource: Resource::RLIMIT_DATA, needed: MEMORY_BYTES_MIN, proposed: None, options: ["-d", "data"] },
    ResourceLimit { lack: MachineResource::Disk, resource: Resource::RLIMIT_FSIZE, needed: 64 << 20, proposed: None, options: ["-f", "fsize"] },
];

impl ResourceLimit {
    /// Returns this process's soft limit, or `u64::MAX` if it is unlimited.
    pub fn current_soft_limit(&self) -> u64 {
        getrlimit(self.resource).map_or(u64::MAX, |(soft, _)| soft)
    }

    /// Returns a shell command that raises the limit. It uses `sudo` only if the hard limit is too
    /// low.
    fn command_to_raise_limit(&self, hard: u64, is_root: bool) -> String {
        let [short, long] = self.options;
        let within = |proposed: u64| if hard < self.needed { proposed } else { proposed.min(hard) };
        let proposed = self.proposed.map(within);
        let text = proposed.map_or_else(|| "unlimited".to_owned(), |proposed| proposed.to_string());
        if is_root || proposed.unwrap_or(u64::MAX) <= hard {
            format!("ulimit {short} {text}")
        } else {
            format!("sudo prlimit --pid $$ --{long}={text}")
        }
    }
}

/// The OS error codes that indicate a lack of resources, as they appear in the standard library's
/// messages.
const SHORTAGE_ERROR_CODES: [(Errno, MachineResource); 7] = [
    (Errno::EAGAIN, MachineResource::Processes),
    (Errno::EMFILE, MachineResource::Files),
    (Errno::ENFILE, MachineResource::Files),
    (Errno::ENOMEM, MachineResource::Memory),
    (Errno::ENOSPC, MachineResource::Disk),
    (Errno::EDQUOT, MachineResource::Disk),
    (Errno::EFBIG, MachineResource::Disk),
];

/// Our message for a process killed by the kernel's OOM killer, which prints nothing itself.
pub(crate) const KILLED_FOR_MEMORY: &str = "the kernel killed the process because memory ran out";

/// Messages without an error code, from the standard library, the dynamic loader and the kernel.
const SHORTAGE_MESSAGES: [(&str, MachineResource); 5] = [
    (KILLED_FOR_MEMORY, MachineResource::Memory),
    ("memory allocation of ", MachineResource::Memory),
    ("cannot allocate memory", MachineResource::Memory),
    ("failed to map segment from shared object", MachineResource::Memory),
    ("(SIGXFSZ)", MachineResource::Disk),
];

impl MachineResource {
    /// Returns the missing resource that an error message indicates, if any.
    pub fn from_error_message(text: &str) -> Option<Self> {
        // Match both the `Display` form of an error and the `Debug` form that `unwrap` prints.
        let has = |number: i32| {
            text.contains(&format!("(os error {number})"))
                || text.contains(&format!("Os {{ code: {number},"))
        };
        let numbered = SHORTAGE_ERROR_CODES.iter().find(|(error, _)| has(*error as i32));
        let worded = || {
            SHORTAGE_MESSAGES.iter().find(|(words, _)| text.contains(words)).map(|(_, lack)| *lack)
        };
        let lack = numbered.map(|(_, lack)| *lack).or_else(worded)?;
        // A thread without memory for its stack fails with the same error as a thread that exceeds
        // the process limit.
        let is_memory =
            lack == Self::Processes && !Self::Processes.is_scarce() && Self::Memory.is_scarce();
        Some(if is_memory { Self::Memory } else { lack })
    }

    /// Returns the limits on this resource.
    pub fn limits(self) -> impl Iterator<Item = &'static ResourceLimit> {
        LIMITS.iter().filter(move |limit| limit.lack == self)
    }

    /// Returns a limit on this resource that is set lower than runs need, if there is one.
    fn insufficient_limit(self) -> Option<&'static ResourceLimit> {
        self.limits().find(|limit| limit.current_soft_limit() < limit.needed)
    }

    /// Returns whether this machine provides less of the resource than the minimum that runs need.
    pub fn is_scarce(self) -> bool {
        match self {
            // The process limit does not apply to root.
            Self::Processes if geteuid().is_root() => false,
            Self::Disk if folder_short_of_space().is_some() => true,
            _ => self.insufficient_limit().is_some(),
        }
    }

    /// Returns the resource's name, for messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Processes => "processes and threads",
            Self::Files => "open files",
            Self::Memory => "memory",
            Self::Disk => "room on the disk",
        }
    }

    /// Returns a command that fixes the shortage in the shell that started the tests.
    pub fn fix_command(self) -> String {
        // The limit on open files is per process, so raising it helps even if it is not low.
        let limit =
            if self == Self::Files { self.limits().next() } else { self.insufficient_limit() };
        if let Some(limit) = limit {
            let hard = getrlimit(limit.resource).map_or(u64::MAX, |(_, hard)| hard);
            return limit.command_to_raise_limit(hard, geteuid().is_root());
        }
        let fix = match self {
            Self::Disk
                if folder_short_of_space().is_some_and(|folder| folder == env::temp_dir()) =>
            {
                "export TMPDIR=/var/tmp"
            }
            Self::Disk => "cargo clean",
            _ => "close other programs, or run fewer tests in parallel with JOBS=1",
        };
        fix.to_owned()
    }

    /// Returns two lines that name the missing resource and the fix.
    fn describe_with_fix(self, error: &str) -> String {
        format!("the machine lacks {}: {error}\nfix: {}", self.name(), self.fix_command())
    }
}

/// Returns the free bytes on the volume that contains `folder`.
///
/// # Errors
/// If the system does not report them.
pub fn free_disk_bytes(folder: &Path) -> io::Result<f64> {
    let volume = statvfs(folder)?;
    // The integer types of these fields differ between systems.
    Ok(volume.blocks_available() as f64 * volume.fragment_size() as f64)
}

/// Returns the temporary folder or the current folder, if it is short of space.
fn folder_short_of_space() -> Option<PathBuf> {
    let has_no_room = |folder: &PathBuf| {
        free_disk_bytes(folder).is_ok_and(|free| free < FREE_DISK_BYTES_MIN as f64)
    };
    [env::temp_dir(), PathBuf::from(".")].into_iter().find(has_no_room)
}

/// Returns how many processes the OOM killer has killed on this machine, or `None` if the system
/// does not report it.
pub(crate) fn oom_kill_count() -> Option<u64> {
    let counts = fs::read_to_string("/proc/vmstat").ok()?;
    counts.lines().find_map(|line| line.strip_prefix("oom_kill ")?.parse().ok())
}

/// Returns whether the kernel refuses allocations when the whole machine is short of memory.
pub(crate) fn refuses_to_overcommit_memory() -> bool {
    fs::read_to_string("/proc/sys/vm/overcommit_memory").is_ok_and(|mode| mode.trim() == "2")
}

/// Returns the peak memory use, in bytes, of the largest child process that has exited.
pub(crate) fn peak_child_memory() -> u64 {
    // Linux reports `max_rss` in kilobytes, and macOS in bytes.
    let unit = if cfg!(target_os = "macos") { 1 } else { 1024 };
    getrusage(UsageWho::RUSAGE_CHILDREN)
        .map_or(0, |usage| u64::try_from(usage.max_rss()).unwrap_or(0) * unit)
}

/// Returns the total CPU time of all child processes that have exited.
///
/// # Errors
/// Fails if the system does not report it.
pub fn cpu_time_of_exited_children() -> io::Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let micros = usage.user_time().num_microseconds() + usage.system_time().num_microseconds();
    Ok(Duration::from_micros(micros.unsigned_abs()))
}

/// If an error is caused by a lack of resources, describes the lack and its fix.
pub fn describe_resource_shortage(error: &io::Error) -> Option<String> {
    let text = error.to_string();
    MachineResource::from_error_message(&text).map(|lack| lack.describe_with_fix(&text))
}

/// Like `describe_resource_shortage`, for the text of a run's failure. `before_test_started` means
/// that none of the code under test had run yet.
pub fn describe_shortage_in_output(text: &str, before_test_started: bool) -> Option<String> {
    let lack = MachineResource::from_error_message(text)?;
    let is_line = |line: &&str| MachineResource::from_error_message(line).is_some();
    let line = text.lines().find(is_line).unwrap_or_default().trim();
    (before_test_started || lack.is_scarce()).then(|| lack.describe_with_fix(line))
}

/// Installs a panic hook that explains panics caused by a lack of resources, and exits with the
/// code for a framework fault. For example, tokio panics if it cannot start its threads.
pub fn install_resource_shortage_panic_hook() {
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |info: &PanicHookInfo<'_>| {
        let text = info.payload_as_str().unwrap_or_default();
        match MachineResource::from_error_message(text) {
            Some(lack) => {
                print_note(&format!("error: {}", lack.describe_with_fix(text)));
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
    fn a_shortage_is_recognized_in_an_error_message() {
        for (error, lack) in SHORTAGE_ERROR_CODES {
            let error = io::Error::from_raw_os_error(error as i32);
            assert_eq!(
                MachineResource::from_error_message(&format!("cannot do it: {error}; sorry")),
                Some(lack),
                "{error}"
            );
            assert_eq!(
                MachineResource::from_error_message(&format!("{error:?}")),
                Some(lack),
                "{error:?}"
            );
            assert!(
                describe_resource_shortage(&error).is_some_and(|lack| lack.contains("\nfix: ")),
                "{error}"
            );
        }
        assert_eq!(
            MachineResource::from_error_message("memory allocation of 8 bytes failed"),
            Some(MachineResource::Memory)
        );
        assert_eq!(MachineResource::from_error_message("no such file (os error 2)"), None);
        assert_eq!(MachineResource::from_error_message("index 11 of 12"), None);
    }

    /// The suggested command works as typed, and uses sudo only if that is necessary.
    #[test]
    fn the_suggested_fix_uses_sudo_only_if_the_hard_limit_is_too_low() {
        let files = MachineResource::Files.limits().next().expect("there is one");
        let fixes = [
            "ulimit -n 1024",
            "ulimit -n 512",
            "ulimit -n 256",
            "sudo prlimit --pid $$ --nofile=1024",
        ];
        assert_eq!(
            [4096, 512, 256, 255].map(|hard| files.command_to_raise_limit(hard, false)),
            fixes
        );
        assert_eq!(files.command_to_raise_limit(255, true), "ulimit -n 1024");
    }

    /// On a machine with enough resources, a leak is the fault of the code under test.
    #[test]
    fn a_shortage_during_a_test_is_blamed_on_the_machine_only_if_its_limit_is_low() {
        let text = "panicked\n  accept: Too many open files (os error 24)\n";
        assert!(
            !MachineResource::Files.is_scarce(),
            "this machine's limit on open files is too low for this test"
        );
        assert_eq!(describe_shortage_in_output(text, false), None);
        let lack = describe_shortage_in_output(text, true).expect("it is a lack");
        assert!(lack.starts_with("the machine lacks open files: accept: Too many"), "{lack}");
        assert!(lack.contains("\nfix: ulimit -n 1024") || lack.contains("prlimit"), "{lack}");
    }
}
