//! Interrupts the build that follows an edit, and checks that the next command works. This needs the
//! students' own profile, because the gate's settings turn off the compiler's incremental cache.

use std::{
    env, fs,
    os::unix::process::CommandExt,
    process::{Command, Stdio},
    thread,
    time::Instant,
};

use staff::handout::{HandoutScope, Lab};
use test_support::output_to_string;

use crate::{journey::paste_solution, workspace::Workspace};

/// At how many evenly spaced moments a build is interrupted.
const MOMENTS: u32 = 20;

/// Each lab, the part to build, and a quick test of that part.
const LABS: [(&str, &str, &str); 3] = [
    ("2", "2A", "TestInitialElection2A"),
    ("3", "3A", "TestBasic3A"),
    ("kvraft1", "kvraft1", "TestBasic4B"),
];

/// The verb of the target that is interrupted, and the signal. They are used in turn.
const INTERRUPTS: [(&str, i32); 3] =
    [("test", libc::SIGINT), ("test", libc::SIGKILL), ("watch", libc::SIGINT)];

pub(super) fn check_interrupted_builds(workspace: &Workspace) {
    let mut harmful = Vec::new();
    for (name, part, test) in LABS {
        let lab = Lab::named(name).expect("the lab exists");
        workspace.write_handout(&HandoutScope::course(lab.edition()));
        lab.prerequisites().chain([lab]).for_each(|lab| paste_solution(workspace, lab));
        harmful.extend(find_harmful_interrupt(workspace, lab, part, test));
    }
    assert!(harmful.is_empty(), "{}", harmful.join("\n"));
}

/// Describes the first interrupt after which the lab's correct code fails.
fn find_harmful_interrupt(
    workspace: &Workspace,
    lab: Lab,
    part: &str,
    test: &str,
) -> Option<String> {
    let make = |verb: &str| make_in_students_profile(workspace, &format!("{verb}-{part}"), test);
    let errors_of_test = || {
        let output = make("test").output().expect("make can be started");
        (!output.status.success()).then(|| output_to_string(&output.stderr))
    };
    // A dry run builds the programs of `watch`, which would otherwise take all of its moments.
    make("watch").env("LAB_DRY_RUN", "1").output().expect("make can be started");
    assert_eq!(errors_of_test(), None);
    move_all_lines_down(workspace, lab);
    let start = Instant::now();
    assert_eq!(errors_of_test(), None);
    let duration = start.elapsed();
    (1..=MOMENTS).zip(INTERRUPTS.iter().cycle()).find_map(|(moment, &(verb, signal))| {
        move_all_lines_down(workspace, lab);
        let mut command = make(verb);
        command.process_group(0).stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = command.spawn().expect("make can be started");
        thread::sleep(duration * moment / (MOMENTS + 1));
        let kill = format!("kill -{signal} -{}", child.id());
        Command::new("sh").args(["-c", &kill]).output().expect("there is a shell");
        child.wait_with_output().expect("make ends");
        let errors = errors_of_test()?;
        Some(format!("after signal {signal} to {verb}-{part} at moment {moment}:\n{errors}"))
    })
}

#[allow(unsafe_code, reason = "resetting a signal in a child has no safe interface")]
fn make_in_students_profile(workspace: &Workspace, target: &str, test: &str) -> Command {
    let mut make = workspace.command("make");
    make.args([target, "SEED=1", &format!("TEST={test}")]).env_remove("CARGO_INCREMENTAL");
    for (name, _) in env::vars().filter(|(name, _)| name.starts_with("CARGO_PROFILE_")) {
        make.env_remove(name);
    }
    // A shell's background job ignores Ctrl-C, and so would its children.
    // SAFETY: `signal` may be called between `fork` and `exec`.
    unsafe {
        make.pre_exec(|| {
            libc::signal(libc::SIGINT, libc::SIG_DFL);
            Ok(())
        });
    }
    make
}

/// Adds a line at the top of each of the lab's files, which changes the code of their panics.
fn move_all_lines_down(workspace: &Workspace, lab: Lab) {
    let sources = workspace.folder.join(lab.folder()).join("src");
    for entry in fs::read_dir(sources).expect("the lab has sources").flatten() {
        if let Ok(text) = fs::read_to_string(entry.path()) {
            fs::write(entry.path(), format!("// An edit.\n{text}")).expect("it can be written");
        }
    }
}
