//! Checks that the programs needed to build the labs are installed, and also looks for optional
//! tools.

use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::CheckResult;

/// The minimum Rust version, from Cargo.toml.
const RUST_VERSION_MIN: &str = env!("CARGO_PKG_RUST_VERSION");

/// Checks every required and optional program.
pub(super) fn check_programs() -> Vec<CheckResult> {
    vec![
        check_rustc(),
        check_tool_starts("cargo", "cargo", "builds everything", RUSTUP_INSTALL_COMMAND),
        check_tool_starts("rustfmt", "rustfmt", "for make verify", "rustup component add rustfmt")
            .downgrade_to_optional(),
        check_tool_starts(
            "clippy",
            "cargo-clippy",
            "for make verify",
            "rustup component add clippy",
        )
        .downgrade_to_optional(),
        check_editor_support(),
        check_linker(),
        check_gnu_make(),
        check_tool_starts("git", "git", "for version control", &install_command("git"))
            .downgrade_to_optional(),
        check_tool_starts("python3", "python3", "for make docs", &install_command("python3"))
            .downgrade_to_optional(),
        check_chromium(),
    ]
}

/// The command that installs Rust.
const RUSTUP_INSTALL_COMMAND: &str =
    "curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh";

/// Returns the first line of `rustc --version`.
pub(super) fn rustc_version() -> Option<String> {
    version_line(Path::new("rustc"))
}

/// Checks that `rustc` is installed and recent enough.
fn check_rustc() -> CheckResult {
    let Some(version) = rustc_version() else {
        return CheckResult::missing_required(
            "rust",
            format!("rustc not found; {RUST_VERSION_MIN} or later is needed"),
            RUSTUP_INSTALL_COMMAND,
        );
    };
    if is_version_at_least(&version, RUST_VERSION_MIN) {
        return CheckResult::ok(
            "rust",
            format!("{version} ({RUST_VERSION_MIN} or later is needed)"),
        );
    }
    CheckResult::missing_required(
        "rust",
        format!("{version}, but {RUST_VERSION_MIN} or later is needed"),
        "rustup update stable",
    )
}

/// Checks for rust-analyzer and the standard library's sources, which it needs. They are not in
/// `rust-toolchain.toml`, because a missing component stops cargo on a machine without a network.
fn check_editor_support() -> CheckResult {
    let sysroot = first_line_of_output(Command::new("rustc").args(["--print", "sysroot"]));
    let has_sources =
        sysroot.is_some_and(|root| Path::new(&root).join("lib/rustlib/src/rust/library").is_dir());
    let missing = match (version_line(Path::new("rust-analyzer")), has_sources) {
        (Some(version), true) => return CheckResult::ok("editor", version),
        (Some(_), false) => "rust-src",
        (None, true) => "rust-analyzer",
        (None, false) => "rust-analyzer and rust-src",
    };
    CheckResult::missing_optional(
        "editor",
        format!("{missing} not found (see docs/src/start.md#your-editor)"),
        "rustup component add rust-analyzer rust-src",
    )
}

/// Checks that a C compiler is installed, because Rust uses it as the linker.
fn check_linker() -> CheckResult {
    let wanted = env::var_os("CC").map_or_else(|| PathBuf::from("cc"), PathBuf::from);
    let fix = if cfg!(target_os = "macos") {
        "xcode-select --install".to_owned()
    } else {
        install_command("gcc")
    };
    match version_line(&wanted) {
        Some(version) => CheckResult::ok("cc", version),
        None => CheckResult::missing_required(
            "cc",
            "no C compiler was found; Rust needs one to link programs",
            fix,
        ),
    }
}

/// Checks that GNU make is installed.
fn check_gnu_make() -> CheckResult {
    match version_line(Path::new("make")) {
        Some(version) if version.contains("GNU Make") => CheckResult::ok("make", version),
        Some(version) => CheckResult::missing_required(
            "make",
            format!("{version}, which is not GNU make"),
            install_command("make"),
        ),
        None => CheckResult::missing_required("make", "not found", install_command("make")),
    }
}

/// Looks for the browser in the same places as the tests of the HTML pages do.
fn check_chromium() -> CheckResult {
    let named = env::var_os("CHROMIUM").map(PathBuf::from);
    let usual = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"]
        .map(PathBuf::from);
    match named.into_iter().chain(usual).find_map(|program| version_line(&program)) {
        Some(version) => CheckResult::ok("chromium", version),
        None => CheckResult::missing_optional(
            "chromium",
            "not found, so some tests of HTML pages are skipped",
            install_command("chromium"),
        ),
    }
}

/// Checks that `program` can be started. `what` labels the result, and `purpose` and `fix` are
/// shown if the program is missing.
fn check_tool_starts(what: &'static str, program: &str, purpose: &str, fix: &str) -> CheckResult {
    match version_line(Path::new(program)) {
        Some(version) => CheckResult::ok(what, version),
        None => CheckResult::missing_required(what, format!("not found ({purpose})"), fix),
    }
}

/// Returns the first line that the program prints for `--version`, or `None` if it cannot be
/// started or fails.
fn version_line(program: &Path) -> Option<String> {
    first_line_of_output(Command::new(program).arg("--version"))
}

fn first_line_of_output(command: &mut Command) -> Option<String> {
    let output = command.stdin(Stdio::null()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    output.status.success().then(|| text.lines().next().unwrap_or_default().to_owned())
}

/// Returns the command that installs a package on this machine.
pub(super) fn install_command(package: &str) -> String {
    /// The known package managers, each with its install command.
    const PACKAGE_MANAGERS: [(&str, &str); 5] = [
        ("apt-get", "sudo apt-get install -y"),
        ("dnf", "sudo dnf install -y"),
        ("pacman", "sudo pacman -S"),
        ("apk", "sudo apk add"),
        ("brew", "brew install"),
    ];
    let found =
        PACKAGE_MANAGERS.iter().find(|(program, _)| version_line(Path::new(program)).is_some());
    found
        .map_or_else(|| format!("install {package}"), |(_, command)| format!("{command} {package}"))
}

/// Returns whether `version_line` ("rustc 1.93.0 (…)") names a version of at least `min` ("1.93").
fn is_version_at_least(version_line: &str, min: &str) -> bool {
    let numbers = |text: &str| -> Vec<u32> {
        text.split(['.', '-']).map_while(|part| part.parse().ok()).collect()
    };
    let version = version_line.split_whitespace().nth(1).unwrap_or_default();
    numbers(version) >= numbers(min)
}
