//! The controller as a program.

use std::process::Command;

/// Goal: a client that takes it for a store gets an error. Method: a port for Redis clients.
#[test]
fn the_controller_keeps_no_keys() {
    let mut server = Command::new(env!("CARGO_BIN_EXE_ctrlerd"));
    let output =
        server.args(["--id", "0", "--peers", "127.0.0.1:0", "--redis", "127.0.0.1:0"]).output();
    let output = output.expect("it can be started");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && text.contains("keeps no keys"), "{text}");
}
