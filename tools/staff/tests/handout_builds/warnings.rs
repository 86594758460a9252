//! Checks that the compiler warns of real mistakes in a learner's lab, and names a missing method.

use std::fs;

use staff::handout::Lab;
use test_support::output_to_string;

use crate::{play::read, workspace::Workspace};

/// Code that compiles in every simulated lab, and has one mistake on each line with a comment.
pub(super) const MISTAKES: &str = r#"
#[allow(missing_docs)]
pub mod mistakes {
    #[tarpc::service]
    pub trait Pings {
        async fn ping();
    }

    pub async fn make(sender: tokio::sync::mpsc::Sender<()>, peer: PingsClient) {
        tokio::time::sleep(std::time::Duration::ZERO); // unused_must_use
        sender.send(()); // unused_must_use
        peer.ping(tarpc::context::current()); // unused_must_use
        sender.try_send(()); // unused_must_use
        return;
        drop(peer); // unreachable_code
    }
}
"#;

/// Type-checks the lab with [`MISTAKES`], and then removes them again.
pub(super) fn check_warnings_about_mistakes(workspace: &Workspace, lab: Lab) {
    let path = workspace.folder.join(lab.folder()).join("src/lib.rs");
    let right = read(&path);
    fs::write(&path, right.clone() + MISTAKES).expect("it can be written");
    let mut cargo = workspace.command(env!("CARGO"));
    let output = cargo.args(["check", "--lib", "-p", lab.solution_crate_name()]).output();
    fs::write(&path, right).expect("it can be written");
    let output = output.expect("cargo can be started");
    let printed = output_to_string(&output.stderr);
    for line in MISTAKES.lines().filter(|line| line.contains("//")) {
        assert!(output.status.success() && printed.contains(line), "{lab}: {line}\n{printed}");
    }
}

/// Renames a method of a blank lab's clerk, type-checks the lab's suite, and restores the name.
pub(super) fn check_error_about_missing_method(workspace: &Workspace, lab: Lab) {
    let sources = fs::read_dir(workspace.folder.join(lab.folder()).join("src"));
    let paths = sources.expect("the lab has sources").map(|it| it.expect("it is listed").path());
    let mut files = paths.filter(|path| path.is_file()).map(|path| (read(&path), path));
    let found = files.find_map(|(text, path)| {
        let defines = |name: &&str| text.contains(&format!("pub async fn {name}("));
        Some((["append", "leave"].into_iter().find(defines)?, text, path))
    });
    let (method, right, path) = found.unwrap_or_else(|| panic!("{lab} has no clerk"));
    fs::write(&path, right.replace(&format!("fn {method}("), "fn renamed("))
        .expect("it is written");
    let mut cargo = workspace.command(env!("CARGO"));
    let output = cargo.args(["check", "--workspace", "--bin", lab.suite_crate_name()]).output();
    fs::write(&path, right).expect("it can be written");
    let printed = output_to_string(&output.expect("cargo can be started").stderr);
    let first = printed.lines().find(|line| line.starts_with("error")).unwrap_or_default();
    assert!(first.contains("E0599") && first.contains(&format!("`{method}`")), "{lab}: {printed}");
}
