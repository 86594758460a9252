//! Loads a page in a real browser. If none is installed, prints a note and loads nothing.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

/// The time limit for a browser to start, load a page and print it. It usually needs a second.
const PAGE_LOAD_TIMEOUT: Duration = Duration::from_secs(180);

/// Returns the browser that the environment variable `CHROMIUM` names, or else the first browser on
/// the `PATH` that can be started. The headless shell comes first, because it has the same engine
/// and starts much faster.
fn find_browser() -> Option<PathBuf> {
    let named = std::env::var_os("CHROMIUM").map(PathBuf::from);
    let usual = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"]
        .map(PathBuf::from);
    let starts = |program: &PathBuf| {
        let quiet = Command::new(program)
            .arg("--version")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
        quiet.is_ok_and(|status| status.success())
    };
    named.into_iter().chain(usual).find(starts)
}

/// Returns the browser. If there is none, prints a note and returns `None`.
pub(crate) fn find_browser_or_note_skip(page: &str) -> Option<PathBuf> {
    let found = find_browser();
    if found.is_none() {
        crate::skip(format_args!("{page} needs a browser; install chromium, or set CHROMIUM"));
    }
    found
}

/// Returns the options of a headless browser that keeps its profile in `directory`. If `TMPDIR`
/// points there too, it leaves no files elsewhere.
pub(crate) fn headless_arguments(directory: &Path) -> Vec<String> {
    let quiet = [
        "--headless",
        "--disable-gpu",
        "--disable-quic",
        "--no-first-run",
        "--disable-background-networking",
    ];
    let mut arguments: Vec<String> = quiet.map(str::to_owned).to_vec();
    arguments.extend(["--disable-component-update", "--disable-sync"].map(str::to_owned));
    arguments.push(format!("--user-data-dir={}", directory.join("profile").display()));
    // The browser's sandbox does not work for root, so it is turned off only for root.
    if nix::unistd::geteuid().is_root() {
        arguments.push("--no-sandbox".to_owned());
    }
    arguments
}

/// Kills a browser's whole process group. Debian starts the headless shell from a script, so killing
/// only `browser` would end that script and leave the browser running.
pub(crate) fn kill_browser(browser: &Child) {
    // The browser may have exited already.
    killpg(Pid::from_raw(browser.id().cast_signed()), Signal::SIGKILL).ok();
}

/// Loads a page, passing the options in `more` to the browser. Returns the DOM after the scripts
/// have run, and the browser's log. If there is no browser, prints a note and returns `None`.
pub fn load_page_in_browser(
    page: &Path,
    directory: &Path,
    more: &[&str],
) -> Option<(String, String)> {
    let program = find_browser_or_note_skip(&page.display().to_string())?;
    let (dom, log) = (directory.join("dom"), directory.join("log"));
    let file = |path| std::fs::File::create(path).expect("a file in a temporary directory");
    let mut child = Command::new(program)
        .args(headless_arguments(directory))
        .args(["--enable-logging=stderr", "--window-size=1400,900", "--dump-dom"])
        .args(more)
        .arg(format!("file://{}", page.display()))
        .env("TMPDIR", directory)
        .stdin(Stdio::null())
        .stdout(file(&dom))
        .stderr(file(&log))
        .process_group(0)
        .spawn()
        .expect("a browser that just printed its version");
    let begin = Instant::now();
    let status = loop {
        if let Some(status) = child.try_wait().expect("a child of ours") {
            break status;
        }
        if begin.elapsed() > PAGE_LOAD_TIMEOUT {
            kill_browser(&child);
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let read =
        |path| String::from_utf8_lossy(&std::fs::read(path).expect("written above")).into_owned();
    let (dom, log) = (read(&dom), read(&log));
    assert!(status.success(), "{status} after {:?}: {log}", begin.elapsed());
    Some((dom, log))
}
