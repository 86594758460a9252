//! Tests of the `shardserver` program. They also make cargo build this crate's programs, which the
//! tests in `tests/real-servers/torture` run.

use std::process::Command;

/// The number 0 means "no group" in a configuration, so it is a usage error.
#[test]
fn a_server_rejects_the_group_number_0() {
    let mut server = Command::new(env!("CARGO_BIN_EXE_shardserver"));
    let output = server.args(["--gid", "0"]).output().expect("the program starts");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && text.contains("'0' for '--gid"), "{text}");
}
