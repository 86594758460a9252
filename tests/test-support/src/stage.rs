//! Drives the page of `lab play` in a browser, with a mouse and a keyboard.

use std::{
    io::{BufRead, BufReader},
    os::unix::process::CommandExt,
    process::{Child, Command, Stdio},
};

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use serde_json::json;
use tempfile::TempDir;

use super::{descendants, lab_program_path, poll_until_some, visit::BrowserPage};

/// A running `lab play`. Dropping it sends Ctrl-C.
pub struct PlayServer {
    program: Child,
    /// The address of the page.
    pub address: String,
    /// The temporary working directory, in which a failed run leaves its files.
    folder: Option<TempDir>,
}

impl PlayServer {
    /// Starts `lab play` with these arguments.
    pub fn new(arguments: &[&str]) -> PlayServer {
        let mut command = Command::new(lab_program_path());
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        command.args(["play", "--no-browser"]).args(arguments).current_dir(&folder);
        let mut served = PlayServer::spawn(command);
        served.folder = Some(folder);
        served
    }

    /// Starts a command that runs `lab play`, such as `make`.
    pub fn spawn(mut command: Command) -> PlayServer {
        command.env_remove("LAB_SEED").stdout(Stdio::piped()).process_group(0);
        let mut program = command.spawn().expect("it can be started");
        let mut address = String::new();
        let said = program.stdout.take().expect("it was asked for");
        BufReader::new(said).read_line(&mut address).expect("it says where it is");
        PlayServer { program, address: address.trim().to_owned(), folder: None }
    }

    /// Waits until `lab play` has started a search process, and suspends that process so that the
    /// search cannot finish. Returns the IDs of all processes that `lab play` has started.
    #[track_caller]
    pub fn suspend_search(&self) -> Vec<u32> {
        // The search process is recognised by its child processes, which it forks once the search
        // has begun.
        let has_split = |process: &u32| !descendants(*process).is_empty();
        let search = || descendants(self.program.id()).into_iter().find(has_split);
        let search = poll_until_some("a search is under way", search);
        let group = Pid::from_raw(search.try_into().expect("a number of a process"));
        killpg(group, Signal::SIGSTOP).expect("the search runs for seconds, so it still exists");
        descendants(self.program.id())
    }
}

impl Drop for PlayServer {
    fn drop(&mut self) {
        // Send SIGINT to the whole process group, as Ctrl-C in a terminal does. Ignore an error,
        // because the process may have exited already.
        let group = Pid::from_raw(self.program.id().try_into().expect("a number of a process"));
        killpg(group, Signal::SIGINT).ok();
        self.program.wait().ok();
    }
}

/// The page of `lab play` in a browser, with methods that perform a user's actions on it.
pub struct PlayPage {
    /// The page in its browser.
    pub visit: BrowserPage,
}

impl PlayPage {
    /// Opens the page. If there is no browser, prints a note and returns `None`.
    pub fn open(served: &PlayServer) -> Option<PlayPage> {
        PlayPage::open_address(&served.address)
    }

    /// Like [`PlayPage::open`], for any address, such as that of a saved page.
    pub fn open_address(address: &str) -> Option<PlayPage> {
        let mut stage = PlayPage { visit: BrowserPage::open(address, (1280, 800))? };
        stage.wait_until_ready();
        Some(stage)
    }

    /// Returns all events of the displayed run, with their times, lanes and details. This also works
    /// on a page of `lab view`.
    pub fn events(&mut self) -> Vec<String> {
        let events = "Array.from({ length: COUNT }, (_, at) => [ev.t[at], data.lanes[ev.lane[at]]?.name,
            ...(messageOf[at] < 0 ? [ev.name, ev.label, ev.detail].map((column) => strings[column[at]]) : messageLines(messageOf[at]))].join())";
        serde_json::from_value(self.visit.evaluate(events)).expect("a list of texts")
    }

    /// Adds lines to the schedule, as if they had been chosen in a menu.
    pub fn add_lines(&mut self, lines: &str) {
        self.visit.evaluate(&format!("addLinesAndRun({})", json!(lines)));
    }

    /// Clicks a button, and returns the text that it copies or the file that it downloads.
    pub fn click_and_receive(&mut self, selector: &str) -> String {
        self.visit.evaluate(
            "window.received = null; navigator.clipboard.writeText = async (text) => { received = text; };
             HTMLAnchorElement.prototype.click = () => {};
             URL.createObjectURL = (file) => { file.text().then((text) => { received = text; }); return ''; };",
        );
        self.visit.click(selector);
        self.wait_until_true("received !== null");
        self.visit.evaluate("received").as_str().expect("a text").to_owned()
    }

    /// Opens another page in the same browser.
    pub fn navigate_to(&mut self, address: &str) {
        self.visit.navigate_to(address);
        self.wait_until_ready();
    }

    fn wait_until_ready(&mut self) {
        self.visit.wait_for("document.body.dataset.stage === 'ready'");
        self.assert_no_errors();
    }

    /// Panics if the page's scripts have reported an error.
    #[track_caller]
    pub fn assert_no_errors(&mut self) {
        assert_eq!(self.visit.evaluate("document.getElementById('errors').textContent"), "");
    }

    /// Returns whether a JavaScript condition is true on the page.
    pub fn is_true(&mut self, condition: &str) -> bool {
        self.visit.evaluate(&format!("Boolean({condition})")) == true
    }

    /// Waits until a JavaScript condition is true on the page. Use this after saving a source file:
    /// the time that `lab play` spends rebuilding does not count towards the time limit.
    #[track_caller]
    pub fn wait_until_true(&mut self, condition: &str) {
        let frames = format!(
            "new Promise((done) => {{ let left = 3600; const isBuilding = () => element('code').textContent.includes('building');
             const look = () => (({condition}) ? done(true) : isBuilding() || left-- ? requestAnimationFrame(look) : done(false)); look(); }})"
        );
        let is_shown = self.visit.evaluate(&frames);
        assert_eq!(
            is_shown,
            true,
            "this condition never became true on the page: {condition}\n{}",
            self.text("body")
        );
    }

    /// Returns the text of the first element that matches `selector`.
    #[track_caller]
    pub fn text(&mut self, selector: &str) -> String {
        let text = self
            .visit
            .evaluate(&format!("document.querySelector({}).textContent", json!(selector)));
        text.as_str().expect("an element has a text").to_owned()
    }

    /// Turns off automatic playback, so that the page changes only in response to clicks.
    pub fn disable_autoplay(&mut self) {
        self.visit.emulate_preferences(&[("reduced-motion", "reduce")]);
    }

    /// Injects a fault through the page's menu. Clicks the element `selector` to open the menu, and
    /// then the item whose tooltip ends with `end`. The tooltip is the line that the item adds to
    /// the schedule.
    #[track_caller]
    pub fn click_menu_item(&mut self, selector: &str, end: &str) {
        let tries = self.visit.evaluate("triedSchedules.length");
        self.visit.click(selector);
        // Wait for the menu. A page that was saved as a file opens it only after looking up the
        // recorded runs that it contains.
        self.visit.wait_for("!acts.hidden");
        self.visit.click(&format!("#acts button[title$={}]", json!(end)));
        self.visit.wait_for(&format!("triedSchedules.length > {tries}"));
        self.assert_no_errors();
        assert!(
            !self.is_true("document.querySelector('#lines li:last-child.never')"),
            "the fault was chosen in the menu, but the run never reached it"
        );
    }

    /// Like [`PlayPage::click_menu_item`], but opens the menu by clicking the named server.
    #[track_caller]
    pub fn click_server_menu_item(&mut self, name: &str, end: &str) {
        self.click_menu_item(&format!("[data-server={}]", json!(name)), end);
    }

    /// Clicks the button `event ▸`, which advances to the next event, until the JavaScript
    /// condition is true.
    #[track_caller]
    pub fn step_until(&mut self, condition: &str) {
        self.click_until("#next", condition);
    }

    /// Clicks an element until the condition is true.
    #[track_caller]
    pub fn click_until(&mut self, selector: &str, condition: &str) {
        for _ in 0..200 {
            if self.is_true(condition) {
                return;
            }
            self.visit.click(selector);
        }
        panic!("this condition is still false after 200 clicks: {condition}");
    }

    /// Returns the name of the server that is shown as the leader, or an empty string.
    pub fn leader_name(&mut self) -> String {
        let leader =
            self.visit.evaluate("document.querySelector('.server.leader')?.dataset.server ?? ''");
        leader.as_str().unwrap_or_default().to_owned()
    }
}

/// Opens the `lab play` page of each of these lab parts in turn, and calls `does` with the page and
/// the part's name.
pub fn for_each_play_page(parts: &[&str], does: impl Fn(&mut PlayPage, &str)) {
    let mut browser: Option<PlayPage> = None;
    for part in parts {
        let served = PlayServer::new(&[part]);
        match &mut browser {
            Some(stage) => stage.navigate_to(&served.address),
            None => browser = PlayPage::open(&served),
        }
        let Some(stage) = &mut browser else { return };
        stage.disable_autoplay();
        does(stage, part);
    }
}
