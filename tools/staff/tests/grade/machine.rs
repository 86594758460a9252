//! Simulates machines with fewer sandboxing features, by denying system calls to `lab`.

use std::{
    process::{Command, Output},
    thread,
};

use nix::unistd::geteuid;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, apply_filter,
};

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

    /// Runs a command on the simulated machine.
    pub(crate) fn run_and_capture_output(self, command: &Command) -> Output {
        let mut command = self.command_as_simulated_user(command);
        // A seccomp filter applies to one thread and to the processes that it starts, so use a new
        // thread.
        let there = move || {
            for filter in self.seccomp_filters() {
                apply_filter(&filter).expect("the seccomp filter should be accepted");
            }
            command.output().expect("lab can be started")
        };
        thread::spawn(there).join().expect("it was started")
    }

    /// Returns a copy of `command`. If the simulated grader is not root, the copy runs as a user
    /// other than root, who still owns the test's files.
    fn command_as_simulated_user(self, command: &Command) -> Command {
        let nobody = !self.root && geteuid().is_root();
        let mut changed = if nobody {
            let mut unshare = Command::new("unshare");
            unshare
                .args(["--user", "--map-user", UNUSED_UID, "--map-group", UNUSED_UID])
                .arg(command.get_program());
            unshare
        } else {
            Command::new(command.get_program())
        };
        changed.args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => changed.env(name, value),
                None => changed.env_remove(name),
            };
        }
        changed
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
pub(crate) fn run_with_landlock_denying_everything(mut command: Command) -> Output {
    let there = move || {
        let filter = filter_that_fails_calls(0, &[(libc::SYS_landlock_add_rule, Vec::new())]);
        apply_filter(&filter).expect("the seccomp filter should be accepted");
        command.output().expect("lab can be started")
    };
    thread::spawn(there).join().expect("it was started")
}

/// Returns a seccomp filter that makes these system calls fail, and allows all others.
fn filter_that_fails_calls(error: i32, calls: &[(i64, Vec<SeccompRule>)]) -> BpfProgram {
    let answer = SeccompAction::Errno(error.cast_unsigned());
    let system = std::env::consts::ARCH.try_into().expect("a processor that has filters");
    let filter =
        SeccompFilter::new(calls.iter().cloned().collect(), SeccompAction::Allow, answer, system);
    filter.and_then(TryInto::try_into).expect("a small filter")
}
