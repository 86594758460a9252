//! Simulates machines with fewer sandboxing features, by denying system calls to `lab`.

use std::{
    path::Path,
    process::{Command, Output},
    thread,
};

use nix::unistd::geteuid;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, apply_filter,
};

use crate::fixture::missing_protections;

/// An unused UID, for the first process in a new user namespace.
const UNUSED_UID: &str = "65533";

/// The sandboxing features of a simulated machine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SimulatedMachine {
    /// Whether the grader runs as root.
    pub(crate) root: bool,
    pub(crate) landlock: bool,
    pub(crate) namespaces: bool,
}

impl SimulatedMachine {
    /// Returns the reason why this machine cannot be simulated here, if there is one.
    pub(crate) fn reason_simulation_is_impossible(self) -> Option<&'static str> {
        if self.root && !geteuid().is_root() {
            return Some("simulating a grader that runs as root requires root");
        }
        let is_there = || Command::new("unshare").args(["--user", "true"]).output();
        let changes_user = !self.root && geteuid().is_root();
        (changes_user && !is_there().is_ok_and(|output| output.status.success()))
            .then_some("switching from root to another user requires user namespaces")
    }

    /// Reports a skipped check and returns true if the real machine cannot provide this one's
    /// protection.
    pub(crate) fn skip_if_unavailable(self) -> bool {
        let obstacle = self.reason_simulation_is_impossible().unwrap_or_else(missing_protections);
        if !obstacle.is_empty() {
            test_support::skip(format_args!("{self:?}: {obstacle}"));
        }
        !obstacle.is_empty()
    }

    /// Runs a command on the simulated machine.
    pub(crate) fn run_and_capture_output(self, command: &Command) -> Output {
        run_with_filters(self.command_as_simulated_user(command), self.seccomp_filters())
    }

    /// Like `run_and_capture_output`, but also forbids mounts, as some containers do.
    pub(crate) fn run_without_mounts(self, command: &Command) -> Output {
        let mut filters = self.seccomp_filters();
        filters.push(filter_that_fails_calls(libc::EPERM, &[(libc::SYS_mount, Vec::new())]));
        run_with_filters(self.command_as_simulated_user(command), filters)
    }

    /// Like `run_and_capture_output`, but a process that limits the number of processes fails. Before
    /// Linux 5.14, it fails a moment later, because all of the user's threads count.
    pub(crate) fn run_without_process_limits(self, command: &Command) -> Output {
        let condition = |index, length, comparison, value| {
            SeccompCondition::new(index, length, comparison, value)
                .expect("there is such an argument")
        };
        #[allow(clippy::unnecessary_cast, reason = "the constant's type depends on the C library")]
        let resource = libc::RLIMIT_NPROC as u64;
        let rule = SeccompRule::new(vec![
            condition(1, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, resource),
            condition(2, SeccompCmpArgLen::Qword, SeccompCmpOp::Ne, 0),
        ]);
        let calls = [(libc::SYS_prlimit64, vec![rule.expect("it has conditions")])];
        let mut filters = self.seccomp_filters();
        filters.push(filter_that_fails_calls(libc::EAGAIN, &calls));
        run_with_filters(self.command_as_simulated_user(command), filters)
    }

    /// Returns a copy of `command`. If the simulated grader is not root, the copy runs as a user
    /// other than root, who still owns the test's files.
    fn command_as_simulated_user(self, command: &Command) -> Command {
        // Without options, `unshare` only starts the command.
        let mut unshare = Command::new("unshare");
        if !self.root && geteuid().is_root() {
            unshare.args(["--user", "--map-user", UNUSED_UID, "--map-group", UNUSED_UID]);
        }
        wrapped_in(unshare, command)
    }

    fn seccomp_filters(self) -> Vec<BpfProgram> {
        let mut filters = Vec::new();
        if !self.landlock {
            // Simulate an old kernel, which does not support these system calls.
            filters.push(filter_that_fails_calls(
                libc::ENOSYS,
                &[(libc::SYS_landlock_create_ruleset, Vec::new())],
            ));
        }
        if !self.namespaces {
            // Forbid PID namespaces, as a container does. The user namespace is still needed.
            let flag = u64::from(libc::CLONE_NEWPID.cast_unsigned());
            let asked = SeccompCondition::new(
                0,
                SeccompCmpArgLen::Dword,
                SeccompCmpOp::MaskedEq(flag),
                flag,
            );
            let rule = SeccompRule::new(vec![asked.expect("there is a first argument")]);
            filters.push(filter_that_fails_calls(
                libc::EPERM,
                &[(libc::SYS_unshare, vec![rule.expect("it has a condition")])],
            ));
        }
        filters
    }
}

/// Runs `command` where Landlock accepts every rule but applies none, and so denies everything.
/// It behaves like that on folders shared with a host.
pub(crate) fn run_with_landlock_denying_everything(command: Command) -> Output {
    let filter = filter_that_fails_calls(0, &[(libc::SYS_landlock_add_rule, Vec::new())]);
    run_with_filters(command, vec![filter])
}

fn run_with_filters(mut command: Command, filters: Vec<BpfProgram>) -> Output {
    // A seccomp filter applies to one thread and to the processes that it starts, so use a new
    // thread.
    let there = move || {
        for filter in filters {
            apply_filter(&filter).expect("the seccomp filter should be accepted");
        }
        command.output().expect("lab can be started")
    };
    thread::spawn(there).join().expect("it was started")
}

/// Appends `command` to the arguments of `wrapper`, which also takes over its environment.
pub(crate) fn wrapped_in(mut wrapper: Command, command: &Command) -> Command {
    wrapper.arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => wrapper.env(name, value),
            None => wrapper.env_remove(name),
        };
    }
    wrapper
}

/// Returns a copy of `command` that runs after the shell script `mounts`, in a mount namespace that
/// no other process sees.
pub(crate) fn with_private_mounts(mounts: &str, command: &Command) -> Command {
    let mut inside = Command::new("unshare");
    inside.args(["--mount", "sh", "-ec", &format!("{mounts}\nexec \"$0\" \"$@\"")]);
    wrapped_in(inside, command)
}

/// Reports a skipped check and returns true if [`with_private_mounts`] does not work here.
pub(crate) fn skip_without_private_mounts() -> bool {
    let output = with_private_mounts("", &Command::new("true")).output();
    let works = output.is_ok_and(|output| output.status.success());
    if !works {
        test_support::skip("mounting a file system requires root");
    }
    !works
}

/// Returns a copy of `command` that inherits a new file as its descriptor 7.
pub(crate) fn with_open_file(file: &Path, command: &Command) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", r#"exec "$@" 7>"$0""#]).arg(file);
    wrapped_in(shell, command)
}

/// Returns whether this kernel's Landlock restricts Unix sockets that have a path.
#[allow(unsafe_code, reason = "a system call")]
pub(crate) fn landlock_restricts_sockets() -> bool {
    // SAFETY: with the flag 1, the call accesses no memory and returns the ABI's version.
    unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, 0_usize, 0_usize, 1) >= 9 }
}

/// Returns a seccomp filter that makes these system calls fail, and allows all others.
fn filter_that_fails_calls(error: i32, calls: &[(i64, Vec<SeccompRule>)]) -> BpfProgram {
    let answer = SeccompAction::Errno(error.cast_unsigned());
    let system = std::env::consts::ARCH.try_into().expect("a processor that has filters");
    let filter =
        SeccompFilter::new(calls.iter().cloned().collect(), SeccompAction::Allow, answer, system);
    filter.and_then(TryInto::try_into).expect("a small filter")
}
