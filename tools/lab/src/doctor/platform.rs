//! Detects setups in which the labs work only with limitations that would puzzle the user.

use std::{fs, path::Path};

use run_protocol::course::{LABS, lab_of_crate};
use runner::{machine::Mounts, workspace};

use super::{CheckResult, programs::rustc_version};

/// File systems through which WSL, Docker Desktop and virtual machines show the host's folders.
const SHARED_FILE_SYSTEMS: [&str; 7] =
    ["9p", "drvfs", "virtiofs", "fakeowner", "fuse.grpcfuse", "fuse.sshfs", "vboxsf"];

/// Checks the operating system, the file system, the Rust version and each lab's tokio dependency.
/// Only problems are returned.
pub(super) fn check_platform() -> Vec<CheckResult> {
    let mut findings = Vec::from_iter(check_operating_system());
    if let Some(root) = workspace::find_root() {
        let read = |file: &Path| fs::read_to_string(root.join(file)).unwrap_or_default();
        let mounts = Mounts::of_this_machine();
        findings.extend(check_for_shared_folder(&root, &mounts));
        let loss = mounts.risk_of_loss(&root);
        findings.extend(
            loss.map(|one| CheckResult::missing_optional("container", one.reason, one.fix)),
        );
        findings.extend(rustc_version().and_then(|rustc| {
            check_pinned_toolchain(&read("rust-toolchain.toml".as_ref()), &rustc)
        }));
        let manifests = LABS
            .iter()
            // The 2022 and 2026 editions of the course share some crates, so check each crate only
            // once.
            .filter(|lab| lab_of_crate(lab.solution) == Some(lab))
            .map(|lab| {
                (lab.solution_folder, read(&Path::new(lab.solution_folder).join("Cargo.toml")))
            });
        findings.extend(
            manifests.filter_map(|(name, manifest)| check_tokio_dependency(name, &manifest)),
        );
    }
    findings
}

/// Reports the features that are unavailable, if the system is not Linux.
fn check_operating_system() -> Option<CheckResult> {
    let limits = "these features require Linux: ISOLATE=1, stack traces of endless loops, the \
        preemption tests, timeouts of blocking calls, and the sandbox of grading";
    (!cfg!(target_os = "linux")).then(|| {
        CheckResult::missing_optional(
            "system",
            limits,
            "use a Linux virtual machine if you need them",
        )
    })
}

/// Reports a workspace in a folder that a virtual machine or container shares with its host.
fn check_for_shared_folder(root: &Path, mounts: &Mounts) -> Option<CheckResult> {
    let kind = mounts.file_system_of(root)?;
    let note = format!(
        "the workspace is shared with the host (its file system is {kind}): builds are slow, \
         `make watch` reacts late, and the grading sandbox may not work"
    );
    let better = mounts.lasting_folder().unwrap_or("~");
    let fix = format!("mkdir {better}/labs && cp -R . {better}/labs && cd {better}/labs");
    SHARED_FILE_SYSTEMS
        .contains(&kind)
        .then(|| CheckResult::missing_optional("file system", note, fix))
}

/// Reports a compiler that is not the one in `rust-toolchain.toml`.
fn check_pinned_toolchain(file: &str, rustc: &str) -> Option<CheckResult> {
    let pinned = file.lines().find(|line| line.starts_with("channel"))?.split('"').nth(1)?;
    let is_other = pinned.starts_with("1.") && rustc.split(' ').nth(1) != Some(pinned);
    let note = format!(
        "the workspace pins Rust {pinned}, but another version is in use; lints may differ"
    );
    is_other.then(|| {
        CheckResult::missing_optional(
            "toolchain",
            note,
            format!("rustup toolchain install {pinned}"),
        )
    })
}

/// Reports a lab in which `cargo add tokio@1` has replaced the workspace's wrapper around tokio.
fn check_tokio_dependency(name: &str, manifest: &str) -> Option<CheckResult> {
    let is_plain = |line: &str| {
        line.starts_with("tokio =") && !line.contains("workspace") && !line.contains("known-tokio")
    };
    let note = format!(
        "{name} uses tokio without the workspace's wrapper, so the report of a hang cannot list \
        this crate's tasks"
    );
    let fix = format!("write `tokio.workspace = true` in {name}/Cargo.toml");
    manifest.lines().any(is_plain).then(|| CheckResult::missing_optional("tokio", note, fix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_decides_whether_a_folder_is_shared() {
        let mounts = "/dev/sdc / ext4 rw 0 0\nC: /mnt/my\\040c 9p rw 0 0\ntmpfs /mnt/my\\040c/ram tmpfs rw 0 0\n";
        let mounts = Mounts { table: mounts.to_owned(), is_codespace: false };
        let is_shared = |root: &str| check_for_shared_folder(Path::new(root), &mounts).is_some();
        assert_eq!(
            ["/home/labs", "/mnt/my c/labs", "/mnt/my c/ram/labs"].map(is_shared),
            [false, true, false]
        );
    }

    #[test]
    fn a_compiler_other_than_the_pinned_version_is_reported() {
        let file = "[toolchain]\nchannel = \"1.95.0\"\n";
        assert!(check_pinned_toolchain(file, "rustc 1.95.0 (59807616e 2026-04-14)").is_none());
        assert!(check_pinned_toolchain(file, "rustc 1.96.0").is_some());
        assert!(check_pinned_toolchain("channel = \"stable\"", "rustc 1.96.0").is_none());
    }

    #[test]
    fn a_tokio_dependency_that_bypasses_the_workspace_wrapper_is_reported() {
        let manifests = [
            "tokio.workspace = true",
            "tokio = { workspace = true, features = [] }",
            "tokio = \"1\"",
        ];
        assert_eq!(
            manifests.map(|manifest| check_tokio_dependency("raft", manifest).is_some()),
            [false, false, true]
        );
    }

    #[test]
    fn the_advice_to_copy_the_workspace_overwrites_no_other_workspace() {
        let mounts = Mounts { table: "C: /mnt/c 9p rw 0 0\n".to_owned(), is_codespace: false };
        let fix = check_for_shared_folder(Path::new("/mnt/c/labs"), &mounts).and_then(|it| it.fix);
        let home = tempfile::tempdir().expect("a folder");
        let script = format!(
            "mkdir labs other; echo mine >labs/lib.rs; cd other; echo other >lib.rs; {}; cat ~/labs/lib.rs",
            fix.expect("there is a fix")
        );
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script]).env("HOME", home.path()).current_dir(home.path());
        assert_eq!(shell.output().expect("there is a shell").stdout, b"mine\n");
    }
}
