//! Installs the Redis client library of each language, and reports those that are unavailable.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError},
};

/// The Redis client library for Python, with its version.
const PYTHON_PACKAGE: &str = "redis==8.2.1";
/// The Redis client libraries for Node.js, with their versions.
const NODE_PACKAGES: [&str; 2] = ["redis@6.4.0", "ioredis@6.2.0"];
/// The Redis client library for Go, with its version.
const GO_MODULE: &str = "github.com/redis/go-redis/v9@v9.22.0";

/// Returns, for each available library, its name, whether it always reports a lost connection, and
/// the command that starts its program. The caller appends the mode and the addresses.
pub(super) fn available_client_commands() -> Vec<(&'static str, bool, Command)> {
    static INSTALLING: Mutex<()> = Mutex::new(());
    let _guard = INSTALLING.lock().unwrap_or_else(PoisonError::into_inner);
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
        PYTHON_PACKAGE,
    ];
    if let Some(folder) = install_once("redis-py", &pip) {
        let mut python = start("python3", "redis_py.py");
        python.env("PYTHONPATH", folder);
        programs.push(("redis-py", false, python));
    }
    let npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", "."];
    if let Some(folder) = install_once("node", &[&npm[..], &NODE_PACKAGES].concat()) {
        for library in ["redis", "ioredis"] {
            let mut node = start("node", "node.cjs");
            node.env("NODE_PATH", folder.join("node_modules")).arg(library);
            programs.push((library, library == "redis", node));
        }
    }
    // The source is part of the command, so that the program is rebuilt when the source changes.
    let source =
        fs::read_to_string(scripts.join("main.go")).expect("main.go is part of the project");
    let build = "printf %s \"$0\" > main.go && { [ -e go.mod ] || go mod init client; } && go get \"$1\" && go build -o client";
    if let Some(folder) = install_once("go-redis", &["sh", "-c", build, &source, GO_MODULE]) {
        programs.push(("go-redis", false, Command::new(folder.join("client"))));
    }
    if try_run_command("redis-rb", Command::new("ruby").args(["-e", "require 'redis'"])) {
        programs.push(("redis-rb", false, start("ruby", "redis.rb")));
    }
    if try_run_command(
        "phpredis",
        Command::new("php").args(["-r", "exit(extension_loaded('redis') ? 0 : 1);"]),
    ) {
        programs.push(("phpredis", true, start("php", "phpredis.php")));
    }
    programs
}

/// Runs a command and returns whether it succeeded. A failure is reported as a skipped client.
fn try_run_command(library: &str, command: &mut Command) -> bool {
    let succeeds = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success());
    if !succeeds {
        test_support::skip(format!("the client library {library} is not available"));
    }
    succeeds
}

/// Prints a line even if the test passes, so that the output shows which clients took part.
pub(super) fn print_uncaptured(line: &str) {
    io::stderr().write_all(format!("{line}\n").as_bytes()).expect("it is open");
}

/// Runs an installation command in a cached folder, unless it has succeeded there before. Returns
/// the folder, or `None` if the command fails.
fn install_once(name: &str, command: &[&str]) -> Option<PathBuf> {
    let target =
        Path::new(env!("CARGO_BIN_EXE_torture")).ancestors().nth(2).expect("a folder for builds");
    let folder = target.join("redis-clients").join(name);
    let (marker, command_line) = (folder.join("installed"), command.join(" "));
    if fs::read_to_string(&marker).is_ok_and(|installed| installed == command_line) {
        return Some(folder);
    }
    fs::create_dir_all(&folder).expect("a folder");
    let is_installed =
        try_run_command(name, Command::new(command[0]).args(&command[1..]).current_dir(&folder));
    is_installed.then(|| fs::write(marker, command_line).expect("a file"))?;
    Some(folder)
}
