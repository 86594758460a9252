//! The same program in several languages, each with a usual client. Those that this machine lacks are named.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError},
};

const PYTHON: &str = "redis==8.2.1";
const NODE: [&str; 2] = ["redis@6.4.0", "ioredis@6.2.0"];
const GO: &str = "github.com/redis/go-redis/v9@v9.22.0";

/// Their clients' names; whether these report a lost connection whatever their settings; and how to start the programs:
/// what follows are the mode and addresses.
pub(super) fn programs() -> Vec<(&'static str, bool, Command)> {
    static INSTALLING: Mutex<()> = Mutex::new(());
    let _alone = INSTALLING.lock().unwrap_or_else(PoisonError::into_inner);
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/clients");
    let start = |program: &str, script: &str| {
        let mut command = Command::new(program);
        command.arg(scripts.join(script));
        command
    };
    let mut programs = Vec::new();
    let pip = [
        "python3",
        "-m",
        "pip",
        "install",
        "--quiet",
        "--root-user-action=ignore",
        "--target",
        ".",
        PYTHON,
    ];
    if let Some(folder) = installed("redis-py", &pip) {
        let mut python = start("python3", "redis_py.py");
        python.env("PYTHONPATH", folder);
        programs.push(("redis-py", false, python));
    }
    let npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", "."];
    if let Some(folder) = installed("node", &[&npm[..], &NODE].concat()) {
        for library in ["redis", "ioredis"] {
            let mut node = start("node", "node.cjs");
            node.env("NODE_PATH", folder.join("node_modules")).arg(library);
            programs.push((library, library == "redis", node));
        }
    }
    // With the program's text in the command, it is built again when that changes.
    let source = fs::read_to_string(scripts.join("main.go")).expect("it is part of the project");
    let build = "printf %s \"$0\" > main.go && { [ -e go.mod ] || go mod init client; } && go get \"$1\" && go build -o client";
    if let Some(folder) = installed("go-redis", &["sh", "-c", build, &source, GO]) {
        programs.push(("go-redis", false, Command::new(folder.join("client"))));
    }
    if can(Command::new("ruby").args(["-e", "require 'redis'"])) {
        programs.push(("redis-rb", false, start("ruby", "redis.rb")));
    }
    if can(Command::new("php").args(["-r", "exit(extension_loaded('redis') ? 0 : 1);"])) {
        programs.push(("phpredis", true, start("php", "phpredis.php")));
    }
    programs
}

/// Whether this succeeds. If not, it is said what is missing.
fn can(command: &mut Command) -> bool {
    let can = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success());
    if !can {
        report(&format!("skipped: this has failed: {command:?}"));
    }
    can
}

/// Prints a line even if the test passes: then the output says which clients took part.
pub(super) fn report(line: &str) {
    io::stderr().write_all(format!("{line}\n").as_bytes()).expect("it is open");
}

/// A folder in which this command has succeeded once.
fn installed(name: &str, command: &[&str]) -> Option<PathBuf> {
    let target =
        Path::new(env!("CARGO_BIN_EXE_kvctl")).ancestors().nth(2).expect("a folder for builds");
    let folder = target.join("redis-clients").join(name);
    let (mark, command_line) = (folder.join("installed"), command.join(" "));
    if fs::read_to_string(&mark).is_ok_and(|installed| installed == command_line) {
        return Some(folder);
    }
    fs::create_dir_all(&folder).expect("a folder");
    let is_installed = can(Command::new(command[0]).args(&command[1..]).current_dir(&folder));
    is_installed.then(|| fs::write(mark, command_line).expect("a file"))?;
    Some(folder)
}
