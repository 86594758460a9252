//! `make torture` for some seconds of each lab, as a part of `make test-cluster`.

use std::{
    path::Path,
    process::{Command, Output},
};

/// Long enough for some ten faults, restarts among them.
const MINUTES: &str = "--minutes=0.4";

/// Goal: whatever happens to the machines, nothing acknowledged is lost, and all answers were possible. Method: the real program, on the servers that
/// cargo has built next to it; one lab after the other, since each wants all cores.
#[test]
fn tortured_servers_answer_what_is_possible() {
    for lab in [3, 4] {
        let Output { status, stdout, stderr } = torture(lab);
        let said =
            format!("{}{}", String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
        println!("{said}");
        assert!(status.success(), "Lab {lab} has ended with {status}, see above");
    }
}

fn torture(lab: u8) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_torture"));
    let programs = program.parent().expect("a program is in a folder");
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("torture-{lab}"));
    let mut command = Command::new(program);
    command
        .arg(MINUTES)
        .arg(format!("--lab={lab}"))
        .arg("--programs")
        .arg(programs)
        .arg("--out")
        .arg(out);
    command.output().expect("it can be started")
}
