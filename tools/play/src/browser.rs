//! Opening the user's browser.

use std::{
    env,
    process::{Command, Stdio},
};

/// Opens the address if there is a display and a program to open it. Failures are silent, because
/// the address is printed anyway.
pub(crate) fn open(address: &str) {
    let has_screen =
        ["DISPLAY", "WAYLAND_DISPLAY"].into_iter().any(|name| env::var_os(name).is_some());
    let opener = match env::consts::OS {
        "macos" => "open",
        _ if has_screen => "xdg-open",
        _ => return,
    };
    let mut command = Command::new(opener);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    drop(command.arg(address).stdin(Stdio::null()).spawn());
}
