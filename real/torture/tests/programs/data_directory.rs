//! A server stores its data where it is told to, and keeps that data from other users.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use crate::harness::{command_for_program, in_both_labs, kvctl_output, wait_until};

/// Returns whether only the owner has access. A file that has just been removed counts as private.
fn is_private(path: &Path) -> bool {
    !fs::metadata(path).is_ok_and(|file| file.permissions().mode() & 0o077 != 0)
}

fn files_with_data(folder: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(folder).expect("it has data").flatten().map(|file| file.path());
    files.filter(|file| !file.ends_with("lock")).collect()
}

/// Files that were readable for everyone, as after a copy, become private at the next start.
#[test]
fn stored_values_are_private_to_the_user_of_the_server() {
    in_both_labs(&["--log-bytes-max", "1000"], |group, target| {
        let folder = group.folder(0).to_owned();
        wait_until("there is a snapshot", || {
            kvctl_output(&[target, &["--timeout", "60", "put", "k", "secret"]].concat());
            files_with_data(&folder).iter().any(|file| {
                file.extension().is_none() && file.to_string_lossy().contains("snapshot-")
            })
        });
        group.servers[0].terminate();
        assert!(is_private(&folder));
        for file in files_with_data(&folder) {
            assert!(is_private(&file), "{}", file.display());
            fs::set_permissions(file, fs::Permissions::from_mode(0o644)).expect("we own it");
        }
        group.restart(0);
        group.servers[0].terminate();
        let files = files_with_data(&folder);
        assert!(files.iter().all(|file| is_private(file)), "{files:?}");
    });
}

/// Without `--data`, a server would forget acknowledged writes when it exits. There is no peer 1,
/// so a server that accepts its arguments exits too, but names neither flag.
#[test]
fn a_server_needs_either_a_data_directory_or_the_flag_in_memory() {
    let lab_4 = ["--gid=1", "--controller=127.0.0.1:0"];
    for (program, own) in [("kvserver", &[][..]), ("ctrlerd", &[]), ("shardserver", &lab_4)] {
        for storage in [&[][..], &["--data=unused", "--in-memory"]] {
            let mut server = command_for_program(program);
            server.args(["--id=1", "--peers=127.0.0.1:0"]).args(own).args(storage);
            let output = server.output().expect("the program starts");
            let message = String::from_utf8_lossy(&output.stderr);
            assert_eq!(output.status.code(), Some(2), "{message}");
            assert!(message.contains("--data") && message.contains("--in-memory"), "{message}");
        }
    }
}
