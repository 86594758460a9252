//! Provides the third-party crates of a build, which has no network and cannot change Cargo's home.
//!
//! These commands need no sandbox, because Cargo reads only our manifests. They use the network
//! only for a policy that adds crates, and only if the machine lacks them.

use std::{io, process::Stdio};

use tokio::process::Command;

use super::{
    build::{Builder, cargo_path_in_toolchain, first_error},
    cargo_settings::{NEUTRAL_WORKING_DIRECTORY, user_cargo_home},
};

impl Builder<'_> {
    /// Adds the policy's crates to the lock file. Returns a description of the problem if that
    /// fails.
    pub(super) async fn lock_further_crates(&self) -> io::Result<Option<String>> {
        self.run_cargo_offline_first(&["update", "--workspace"]).await
    }

    /// Downloads and unpacks the crates that this machine needs. Cargo deletes unpacked crates
    /// after a month, because it cannot record their use from inside the sandbox. Returns a
    /// description of the problem if that fails.
    pub(super) async fn fetch_crates(&self) -> io::Result<Option<String>> {
        self.run_cargo_offline_first(&["fetch", "--target=host-tuple"]).await
    }

    async fn run_cargo_offline_first(&self, arguments: &[&str]) -> io::Result<Option<String>> {
        let toolchain = self.find_toolchain_folder()?;
        let run = |is_offline: bool| {
            let mut cargo = Command::new(cargo_path_in_toolchain(&toolchain));
            cargo.args(arguments).args(is_offline.then_some("--offline"));
            cargo.args(&self.settings.arguments).arg("--color=never");
            cargo.arg("--manifest-path").arg(self.workspace.join("Cargo.toml"));
            cargo.current_dir(NEUTRAL_WORKING_DIRECTORY).env("CARGO_HOME", user_cargo_home());
            // An empty value overrides a wrapper in the user's configuration.
            cargo.env("RUSTC", toolchain.join("bin/rustc")).env("RUSTC_WRAPPER", "");
            cargo.stdin(Stdio::null()).kill_on_drop(true).output()
        };
        let mut output = run(true).await?;
        if !output.status.success() && self.has_further_crates {
            output = run(false).await?;
        }
        Ok((!output.status.success()).then(|| {
            format!(
                "the policy's crates are not available: {}\n\
                 fix: check the names and versions under [crates], and grade once with a network",
                first_error(&String::from_utf8_lossy(&output.stderr))
            )
        }))
    }
}
