//! Tests of the `ctrlerd` program.

use std::process::Command;

/// The controller stores no keys, so `--redis` is a usage error.
#[test]
fn the_controller_rejects_the_redis_flag() {
    let mut server = Command::new(env!("CARGO_BIN_EXE_ctrlerd"));
    let output = server
        .args(["--in-memory", "--id", "0", "--peers", "127.0.0.1:0", "--redis", "127.0.0.1:0"])
        .output();
    let output = output.expect("the program starts");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && text.contains("stores no keys"), "{text}");
}
