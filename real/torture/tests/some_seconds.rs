//! Runs `make torture` briefly for each lab, as part of `make test-cluster`.

use std::{
    path::Path,
    process::{Command, Output},
};

/// The duration of each run, which is long enough for about ten faults, including restarts.
const DURATION_FLAG: &str = "--minutes=0.4";

/// Runs the torture program on the servers that cargo has built next to it. The labs run one after
/// the other, because each uses all cores.
#[test]
fn histories_are_linearizable_under_faults() {
    for lab in [3, 4] {
        let Output { status, stdout, stderr } = run_torture(lab);
        let output =
            format!("{}{}", String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
        println!("{output}");
        assert!(status.success(), "the run of Lab {lab} failed ({status}); see its output above");
    }
}

fn run_torture(lab: u8) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_torture"));
    let programs = program.parent().expect("a program is in a folder");
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("torture-{lab}"));
    let mut command = Command::new(program);
    command
        .arg(DURATION_FLAG)
        .arg(format!("--lab={lab}"))
        .arg("--programs")
        .arg(programs)
        .arg("--out")
        .arg(out);
    command.output().expect("the program starts")
}
