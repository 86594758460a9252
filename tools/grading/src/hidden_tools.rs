//! Explains a build that fails because the sandbox hides a tool, or its loader or libraries.

use std::{
    io,
    path::{Path, PathBuf},
    process::Stdio,
};

use runner::{family, machine::describe_shortage_in_output};

use super::{
    build::{Builder, cargo_path_in_toolchain, first_error},
    sandbox::PROGRAM_FOLDERS,
};

impl Builder<'_> {
    /// Starts each tool of a build in the sandbox. If the user has a tool that does not start
    /// there, returns a description of the problem and a fix.
    pub(super) async fn describe_hidden_tool(&self) -> io::Result<Option<String>> {
        let toolchain = self.find_toolchain_folder()?;
        let mut sandbox = self.sandbox_for_tools(&toolchain);
        sandbox.disable_landlock_if_broken()?;
        // The compiler takes the first `cc` that it can start, so that tool is started by its name.
        for tool in [cargo_path_in_toolchain(&toolchain), toolchain.join("bin/rustc"), "cc".into()]
        {
            let Some(file) = find_program(&tool) else { continue };
            let mut command = sandbox.command(&tool, &self.environment(&toolchain))?;
            command.arg("--version").kill_on_drop(true);
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
            let (child, _group) = family::start(&mut command)?;
            let output = child.wait_with_output().await?;
            if !output.status.success() {
                let printed =
                    format!("{}\n{}", String::from_utf8_lossy(&output.stderr), output.status);
                let shortage = describe_shortage_in_output(&printed, true);
                return Ok(shortage.or_else(|| Some(describe(&file, first_error(&printed)))));
            }
        }
        Ok(None)
    }
}

/// Returns the file that starts as `tool` outside the sandbox. The name may be an absolute path.
fn find_program(tool: &Path) -> Option<PathBuf> {
    let mut files = PROGRAM_FOLDERS.iter().map(|folder| folder.join(tool));
    files.find(|file| file.is_file())?.canonicalize().ok()
}

fn describe(file: &Path, error: &str) -> String {
    format!(
        "{} cannot be started in the sandbox of the build: {error}\n\
         fix: a build sees only Rust's own folder and system folders such as /usr and /opt, so \
         install the program and its libraries there, for example with rustup and `apt install gcc`",
        file.display()
    )
}
