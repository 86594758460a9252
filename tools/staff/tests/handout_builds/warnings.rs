//! Checks that the compiler warns of real mistakes in a learner's lab.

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
