//! What a build takes from Cargo's home: the crates and the locks, but no configuration.
//!
//! Each test has a home of its own. It is mounted in place of the user's, in a private namespace,
//! because Cargo would compile every crate again if its path changed.

use std::{
    env,
    fs::{self, File},
    os::unix::fs::MetadataExt,
    path::PathBuf,
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use run_protocol::shell::quote_path;

use crate::{
    fixture::{
        DEFAULT_POLICY, GradingFixture, assert_all_passed, assert_ungraded, missing_protections,
    },
    machine::{skip_without_private_mounts, with_private_mounts},
};

/// The folders of the user's home that a build needs, in which it finds every crate unpacked.
const ALL_DOWNLOADS: [&str; 3] = ["registry/index", "registry/cache", "registry/src"];

fn user_home() -> PathBuf {
    let usual = || env::home_dir().unwrap_or_default().join(".cargo");
    env::var_os("CARGO_HOME").map_or_else(usual, PathBuf::from)
}

/// Creates a home with the user's configuration, and returns its path.
fn create_home(rig: &GradingFixture) -> PathBuf {
    let home = rig.root().join("cargo");
    fs::create_dir(&home).expect("a folder can be made");
    let configuration = fs::read(user_home().join("config.toml")).unwrap_or_default();
    fs::write(home.join("config.toml"), configuration).expect("a file can be written");
    home
}

/// Returns the grading command with the home from [`create_home`], in which the user's programs and
/// the folders `shown` are visible but read-only.
fn command_with_own_home(rig: &GradingFixture, shown: &[&str]) -> Command {
    let (real, own) = (user_home(), rig.root().join("cargo"));
    let mut mounts = String::new();
    for name in shown.iter().chain(&["bin"]).filter(|name| real.join(name).is_dir()) {
        fs::create_dir_all(own.join(name)).expect("a folder can be made");
        let [from, to] = [&real, &own].map(|home| quote_path(&home.join(name)));
        mounts += &format!("mount --bind -o ro {from} {to}\n");
    }
    mounts += &format!("mount --rbind {} {}", quote_path(&own), quote_path(&real));
    let mut command = with_private_mounts(&mounts, &rig.command());
    command.env("CARGO_NET_OFFLINE", "true");
    command
}

/// Reports a skipped check and returns true unless builds have a private root. Without one, they
/// would get another home, and compile every crate again.
fn skip_if_unavailable() -> bool {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return true;
    }
    skip_without_private_mounts()
}

#[test]
fn a_submission_cannot_print_the_configuration() {
    if skip_if_unavailable() {
        return;
    }
    let rig = GradingFixture::with_compile_error(
        r#"compile_error!(include_str!(concat!(env!("CARGO_HOME"), "/config.toml")));"#,
    );
    let file = create_home(&rig).join("config.toml");
    let text = fs::read_to_string(&file).expect("it was written") + "\n# password: CANARY\n";
    fs::write(file, text).expect("a file can be written");
    let grade = rig.grade_with_command(&mut command_with_own_home(&rig, &ALL_DOWNLOADS));
    let errors = grade["build"]["failed"].to_string();
    assert!(errors.contains("No such file") && !errors.contains("CANARY"), "{errors}");
}

#[test]
fn the_build_waits_for_the_lock_of_another_cargo() {
    if skip_if_unavailable() {
        return;
    }
    let rig = GradingFixture::with_reference_raft();
    let lock = File::create(create_home(&rig).join(".package-cache")).expect("it can be made");
    lock.lock().expect("it is free");
    let inode = format!(":{} ", lock.metadata().expect("it exists").ino());
    let is_awaited = || {
        let locks = fs::read_to_string("/proc/locks").expect("Linux lists its locks");
        locks.lines().any(|line| line.contains("->") && line.contains(&inode))
    };
    let mut command = command_with_own_home(&rig, &ALL_DOWNLOADS);
    let mut grader = command.stdout(Stdio::null()).spawn().expect("`unshare` should start");
    while !is_awaited() {
        assert!(grader.try_wait().expect("the test owns it").is_none(), "it has not waited");
        thread::sleep(Duration::from_millis(20));
    }
    lock.unlock().expect("the test holds it");
    assert!(grader.wait().expect("the test owns it").success());
    assert_all_passed(&rig.read_grade_json());
}

/// Cargo deletes the unpacked crates after a month, and keeps their archives.
#[test]
fn crates_that_cargo_has_cleaned_up_are_unpacked_again() {
    if skip_if_unavailable() {
        return;
    }
    let rig = GradingFixture::with_reference_raft();
    create_home(&rig);
    let mut command = command_with_own_home(&rig, &["registry/index", "registry/cache"]);
    assert_all_passed(&rig.grade_with_command(&mut command));
}

/// The index knows the crate, but it was never downloaded. The test is offline, so the attempt
/// fails, and the advice must be to allow it.
#[test]
fn a_download_of_the_crates_of_the_policy_is_attempted() {
    if skip_if_unavailable() {
        return;
    }
    let policy = format!("{DEFAULT_POLICY}[crates]\nstrsim = '0.11'\n");
    let rig = GradingFixture::with_reference_raft().with_policy(&policy);
    create_home(&rig);
    let mut command = command_with_own_home(&rig, &["registry/index"]);
    assert_ungraded(&rig, &mut command, "grade once with a network");
}
