//! Rebuilds the student's code whenever a file is saved, and sends the result to the page.

use std::{io, path::Path, sync::Arc};

use ::watch::SourceWatcher;
use run_protocol::shell::variables_for_make_command;
use runner::{build, output::print_note, workspace};
use serde::Serialize;
use tokio::{sync::watch, task::spawn_blocking};

use crate::program::TestProgram;

/// The build status that the page receives.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct BuildStatus {
    /// A sequence number that increases with every update.
    pub(crate) number: u64,
    /// Whether cargo is still running.
    is_building: bool,
    /// Cargo's output, if the build failed.
    errors: String,
}

/// The most recently built program and the build status.
pub(crate) struct ProgramRebuilder {
    program: watch::Sender<Arc<TestProgram>>,
    status: watch::Sender<BuildStatus>,
}

impl ProgramRebuilder {
    pub(crate) fn new(program: TestProgram) -> Self {
        ProgramRebuilder {
            program: watch::Sender::new(Arc::new(program)),
            status: watch::Sender::default(),
        }
    }

    /// Returns the program to use for new runs.
    pub(crate) fn program(&self) -> Arc<TestProgram> {
        self.program.borrow().clone()
    }

    /// Waits for an update with a sequence number above `number`.
    pub(crate) async fn wait_for_status_after(&self, number: u64) -> BuildStatus {
        let mut status = self.status.subscribe();
        let latest = status.wait_for(|status| status.number > number).await;
        latest.expect("the sender is here").clone()
    }

    /// Rebuilds whenever a file is saved, and never returns. No files are watched if there is no
    /// workspace, or if a variable such as `RAFT=` selects another solution, which is built in a
    /// copy.
    pub(crate) async fn rebuild_on_every_save(&self) {
        let Some(root) = workspace::find_root().filter(|_| variables_for_make_command().is_empty())
        else {
            return std::future::pending().await;
        };
        if let Err(error) = self.rebuild_on_source_changes(&root).await {
            print_note(&format!("note: the page will not update when you save a file: {error}"));
        }
        std::future::pending::<()>().await;
    }

    /// Rebuilds the test program whenever a source file below `root` changes, and publishes the
    /// build status.
    async fn rebuild_on_source_changes(&self, root: &Path) -> io::Result<()> {
        // Scan the source folders on another thread, so that the scan does not delay the browser's
        // first request for the page.
        let below = root.to_owned();
        let mut saved = spawn_blocking(move || SourceWatcher::start_watching(&below)).await??;
        let suite = self.program().suite.name.clone();
        loop {
            saved.wait_for_change().await;
            self.publish_build_status(true, String::new());
            let built =
                build::build_quietly(root, &build::programs_needed_by_suites([&*suite])).await?;
            let errors = match built {
                Ok(folder) => match self.program().reload_after_rebuild(&folder) {
                    Some(program) => {
                        self.program.send_replace(Arc::new(program));
                        String::new()
                    }
                    None => "the rebuilt program no longer contains this test".to_owned(),
                },
                Err(build::CompileErrors(errors)) => errors,
            };
            self.publish_build_status(false, errors);
        }
    }

    /// Publishes a new build status to the page.
    fn publish_build_status(&self, is_building: bool, errors: String) {
        self.status.send_modify(|status| {
            *status = BuildStatus { number: status.number + 1, is_building, errors };
        });
    }
}
