//! Opening the user's browser.

use std::{
    env,
    process::{Command, Stdio},
};

/// Opens an address, if there is a screen and somebody who opens things. The address is printed anyhow, so nothing is said if not.
pub(crate) fn open(address: &str) {
    let has_screen = ["DISPLAY", "WAYLAND_DISPLAY"].into_iter().any(|name| env::var_os(name).is_some());
    let opener = match env::consts::OS {
        "macos" => "open",
        _ if has_screen => "xdg-open",
        _ => return,
    };
    let mut command = Command::new(opener);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    drop(command.arg(address).stdin(Stdio::null()).spawn());
}
