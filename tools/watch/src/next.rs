//! `make watch`: runs `make next` after each save.

use std::{
    ffi::OsString,
    io::{self, IsTerminal, Write},
    path::Path,
    process::Stdio,
};

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use progress::LatestCheck;
use runner::{exit::USAGE_ERROR, output::print_line};
use tokio::process::{Child, Command};
use watch::SourceWatcher;

use crate::{keyboard::EnterKeyListener, print_status, programs};

/// Moves the cursor to the top of the terminal, and erases the visible rows.
const CLEAR_TERMINAL: &str = "\x1b[H\x1b[2J";

/// A running `make next`, which is stopped when this value is dropped.
struct Check(Child);

impl Check {
    fn start(root: &Path, command: &[OsString]) -> io::Result<Self> {
        let (program, arguments) = command.split_first().expect("the option has a value");
        let mut command = Command::new(program);
        command.args(arguments).current_dir(root).stdin(Stdio::null()).process_group(0);
        command.spawn().map(Self)
    }

    /// Asks the build or `lab` to end. Killing `lab` would leave the runs that it has started.
    fn stop(&self) {
        if let Some(group) = self.0.id().and_then(|id| i32::try_from(id).ok()) {
            // The group may have ended in the meantime.
            killpg(Pid::from_raw(group), Signal::SIGTERM).ok();
        }
    }
}

impl Drop for Check {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Runs `command` now and after each save. Returns only if the command rejects its arguments.
pub(super) async fn check_after_each_save(
    root: &Path,
    command: &[OsString],
    saved: &mut SourceWatcher,
) -> io::Result<u8> {
    let mut keyboard = EnterKeyListener::new();
    // The first build can take minutes, and would make no progress if each save restarted it.
    let mut may_be_stopped = false;
    loop {
        saved.discard_pending_changes();
        if io::stdout().is_terminal() {
            write!(io::stdout(), "{CLEAR_TERMINAL}").and_then(|()| io::stdout().flush())?;
        }
        let mut check = Check::start(root, command)?;
        let status = tokio::select! {
            status = check.0.wait() => status?,
            _ = saved.wait_for_change(), if may_be_stopped => {
                check.stop();
                check.0.wait().await?;
                continue;
            }
        };
        if status.code() == Some(USAGE_ERROR.into()) {
            return Ok(USAGE_ERROR);
        }
        may_be_stopped = true;
        keyboard.discard_typed_input();
        tokio::select! {
            _ = saved.wait_for_change() => {}
            result = give_hints(root, &mut keyboard) => result?,
        }
    }
}

/// Shows the next level of the failed check's hint after each Enter. Returns if Enter is pressed
/// although no check has a hint, as at the end of a lab.
async fn give_hints(root: &Path, keyboard: &mut EnterKeyListener) -> io::Result<()> {
    let Some(check) = LatestCheck::read(root).filter(|check| !check.hint.is_empty()) else {
        print_status("waiting for a file to be saved; Enter goes on, Ctrl-C quits");
        keyboard.wait_for_enter().await;
        return Ok(());
    };
    print_status("waiting for a file to be saved; Enter shows a hint, Ctrl-C quits");
    let mut shown = Vec::new();
    for level in (1..=programs::HINT_LEVEL_COUNT).cycle() {
        keyboard.wait_for_enter().await;
        let hint = programs::run_lab_hint(root, &check.hint, level).await?;
        // An extra test has the same hint at every level.
        if shown.contains(&hint) {
            print_status("there is no further hint; the section after `read:` says more");
        } else {
            print_line(&crate::stdout_and_stderr(&hint))?;
            shown.push(hint);
        }
    }
    Ok(())
}
