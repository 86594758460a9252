//! Starts this test program in the sandbox of a build, which keeps the grader's UID, and tries
//! everything that the kernel's documentation lists as not restricted by Landlock.
//!
//! No submission can do that, because none of its code runs during a build. Landlock is turned off
//! here, so the results hold for every version of it.

use std::{
    env,
    ffi::CString,
    fs::{self, File, Permissions},
    os::unix::{
        fs::{PermissionsExt, chown, symlink},
        net::{UnixListener, UnixStream},
        process::ExitStatusExt,
    },
    path::Path,
    process::Command,
    ptr,
};

use nix::unistd::{AccessFlags, access, geteuid, truncate};
use serde_json::json;

use crate::{
    fixture::stdout_and_stderr,
    machine::{SimulatedMachine, with_open_file, wrapped_in},
};

/// The environment variable that tells `program_in_sandbox` where the test's folders are.
const FOLDER_VARIABLE: &str = "SURVEYED_FOLDER";
/// The name of the file in each folder that the program tries to use.
const FILE: &str = "file";

/// Returns the operations that succeed in a folder.
#[allow(unsafe_code, reason = "calls of the C library")]
fn possible_operations(folder: &Path) -> String {
    let file = folder.join(FILE);
    let name = CString::new(file.as_os_str().as_encoded_bytes()).expect("a path has no null byte");
    // SAFETY: the names are C strings, and both calls accept a null pointer in these places.
    let (times, attribute) = unsafe {
        let times = libc::utime(name.as_ptr(), ptr::null());
        (times, libc::setxattr(name.as_ptr(), c"user.test".as_ptr(), ptr::null(), 0, 0))
    };
    // A file system without attributes says so only if the mount is writable.
    let is_unsupported = nix::Error::last() == nix::Error::EOPNOTSUPP;
    let tried = [
        ("chdir", env::set_current_dir(folder).is_ok()),
        ("stat", file.metadata().is_ok()),
        ("access", access(&file, AccessFlags::F_OK).is_ok()),
        // `flock`, `fcntl` and `ioctl` need an open file.
        ("open", File::open(&file).is_ok()),
        ("connect", UnixStream::connect(folder.join("socket")).is_ok()),
        ("chmod", fs::set_permissions(&file, Permissions::from_mode(0o600)).is_ok()),
        ("chown", chown(&file, Some(geteuid().as_raw()), None).is_ok()),
        ("utime", times == 0),
        ("setxattr", attribute == 0 || is_unsupported),
        ("truncate", truncate(&file, 0).is_ok()),
    ];
    tried.iter().filter_map(|&(what, done)| done.then_some(what)).collect::<Vec<_>>().join(" ")
}

/// This is not a test. It is the program that the tests below start in the sandbox.
#[test]
fn program_in_sandbox() {
    let Some(folder) = env::var_os(FOLDER_VARIABLE) else { return };
    let folder = Path::new(&folder);
    let script = "echo written >&7; mount -o remount,bind,rw \"$0\"";
    let shell = Command::new("sh").args(["-c", script]).arg(folder.join("readable")).output();
    shell.expect("a shell can be started");
    for name in ["hidden", "links/readable", "writable"] {
        eprintln!("{name}: {}", possible_operations(&folder.join(name)));
    }
}

fn assert_build_is_confined(root: bool) {
    let machine = SimulatedMachine { root, landlock: false, namespaces: true };
    if machine.skip_if_unavailable() {
        return;
    }
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let path = |name: &str| folder.path().join(name);
    let _listeners = ["hidden", "readable", "writable"].map(|name| {
        fs::create_dir(path(name)).expect("a folder can be made");
        fs::write(path(name).join(FILE), "grades").expect("a file can be written");
        UnixListener::bind(path(name).join("socket")).expect("a socket can be made")
    });
    fs::create_dir(path("links")).expect("a folder can be made");
    symlink("../readable", path("links/readable")).expect("a link can be made");
    let program = env::current_exe().expect("the test program's path should be known");
    let sandbox = json!({
        "namespaces": true,
        "private_root": true,
        "landlock": false,
        "folder": "/",
        "read": ["/bin", "/lib", "/lib64", "/usr", program, path("links/readable"), path("missing")],
        "write": [path("writable")],
    });
    let mut inside = Command::new(program);
    inside.args(["--exact", "sandbox::program_in_sandbox", "--nocapture"]);
    inside.env(FOLDER_VARIABLE, folder.path());
    let mut helper = Command::new(test_support::build_programs_once().join("lab-staff"));
    helper.arg("__confine").arg(sandbox.to_string());
    let command = with_open_file(&path("log"), &wrapped_in(helper, &inside));
    let output = machine.run_and_capture_output(&command);
    assert!(output.status.success(), "{}", stdout_and_stderr(&output));
    let log = fs::read_to_string(path("log")).expect("the shell has created it");
    assert_eq!(
        format!("{}inherited file: {log}", String::from_utf8_lossy(&output.stderr)),
        "hidden: \n\
         links/readable: chdir stat access open connect\n\
         writable: chdir stat access open connect chmod chown utime setxattr truncate\n\
         inherited file: "
    );
}

#[test]
fn a_build_as_root_reaches_only_its_own_paths() {
    assert_build_is_confined(true);
}

#[test]
fn a_build_as_a_normal_user_reaches_only_its_own_paths() {
    assert_build_is_confined(false);
}

/// The helper stands between a run and the grader, which must still see how the run has ended.
#[test]
fn the_sandbox_ends_exactly_as_its_program_does() {
    let can_unshare = Command::new("unshare").args(["--user", "--pid", "true"]).output();
    let has_namespaces = can_unshare.is_ok_and(|output| output.status.success());
    for namespaces in [false, has_namespaces] {
        for (script, code, signal) in [
            ("kill -SEGV $$", None, Some(libc::SIGSEGV)),
            ("kill -PIPE $$", None, Some(libc::SIGPIPE)),
            ("kill -KILL $$", None, Some(libc::SIGKILL)),
            ("exit 134", Some(134), None),
        ] {
            let sandbox = json!({
                "namespaces": namespaces,
                "private_root": false,
                "landlock": false,
                "folder": "/",
                "read": [],
                "write": [],
            });
            let mut helper = Command::new(test_support::build_programs_once().join("lab-staff"));
            helper.args(["__confine", &sandbox.to_string(), "sh", "-c", script]);
            let status = helper.status().expect("lab-staff can be started");
            assert_eq!((status.code(), status.signal()), (code, signal), "{script} in {sandbox}");
        }
    }
}
