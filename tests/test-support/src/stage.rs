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

use super::{descendants, eventually, lab, visit::Visit};

/// A running `lab play`. Dropping it sends Ctrl-C.
pub struct Served {
    program: Child,
    /// The address of the page.
    pub address: String,
}

impl Served {
    /// Starts `lab play` with these arguments.
    pub fn new(arguments: &[&str]) -> Served {
        let mut command = Command::new(lab());
        command.args(["play", "--no-browser"]).args(arguments);
        Served::by(command)
    }

    /// Starts a command that runs `lab play`, such as `make`.
    pub fn by(mut command: Command) -> Served {
        command.env_remove("LAB_SEED").stdout(Stdio::piped()).process_group(0);
        let mut program = command.spawn().expect("it can be started");
        let mut address = String::new();
        let said = program.stdout.take().expect("it was asked for");
        BufReader::new(said).read_line(&mut address).expect("it says where it is");
        Served { program, address: address.trim().to_owned() }
    }

    /// Waits until `lab play` has started a search process, and suspends that process so that the
    /// search cannot finish. Returns the IDs of all processes that `lab play` has started.
    #[track_caller]
    pub fn hold_search(&self) -> Vec<u32> {
        // The search process is recognised by its child processes, which it forks once the search
        // has begun.
        let has_split = |process: &u32| !descendants(*process).is_empty();
        let search = || descendants(self.program.id()).into_iter().find(has_split);
        let search = eventually("a search is under way", search);
        let group = Pid::from_raw(search.try_into().expect("a number of a process"));
        killpg(group, Signal::SIGSTOP).expect("the search runs for seconds, so it still exists");
        descendants(self.program.id())
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        // Send SIGINT to the whole process group, as Ctrl-C in a terminal does. Ignore an error,
        // because the process may have exited already.
        let group = Pid::from_raw(self.program.id().try_into().expect("a number of a process"));
        killpg(group, Signal::SIGINT).ok();
        self.program.wait().ok();
    }
}

/// The page of `lab play` in a browser, with methods that perform a user's actions on it.
pub struct Stage {
    /// The page in its browser.
    pub visit: Visit,
}

impl Stage {
    /// Opens the page. If there is no browser, prints a note and returns `None`.
    pub fn open(served: &Served) -> Option<Stage> {
        Stage::at(&served.address)
    }

    /// Like [`Stage::open`], for any address, such as that of a saved page.
    pub fn at(address: &str) -> Option<Stage> {
        let mut stage = Stage { visit: Visit::to(address, (1280, 800))? };
        stage.wait_until_ready();
        Some(stage)
    }

    /// Opens another page in the same browser.
    pub fn go(&mut self, address: &str) {
        self.visit.go(address);
        self.wait_until_ready();
    }

    fn wait_until_ready(&mut self) {
        self.visit.wait_for("document.body.dataset.stage === 'ready'");
        self.assert_no_errors();
    }

    /// Panics if the page's scripts have reported an error.
    #[track_caller]
    pub fn assert_no_errors(&mut self) {
        assert_eq!(self.visit.ask("document.getElementById('errors').textContent"), "");
    }

    /// Returns whether a JavaScript condition is true on the page.
    pub fn holds(&mut self, condition: &str) -> bool {
        self.visit.ask(&format!("Boolean({condition})")) == true
    }

    /// Waits until a JavaScript condition is true on the page. Use this after saving a source file:
    /// the time that `lab play` spends rebuilding does not count towards the time limit.
    #[track_caller]
    pub fn shows(&mut self, condition: &str) {
        let frames = format!(
            "new Promise((done) => {{ let left = 3600; const isBuilding = () => element('code').textContent.includes('building');
             const look = () => (({condition}) ? done(true) : isBuilding() || left-- ? requestAnimationFrame(look) : done(false)); look(); }})"
        );
        let is_shown = self.visit.ask(&frames);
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
        let text =
            self.visit.ask(&format!("document.querySelector({}).textContent", json!(selector)));
        text.as_str().expect("an element has a text").to_owned()
    }

    /// Turns off automatic playback, so that the page changes only in response to clicks.
    pub fn disable_autoplay(&mut self) {
        self.visit.prefers(&[("reduced-motion", "reduce")]);
    }

    /// Injects a fault through the page's menu. Clicks the element `selector` to open the menu, and
    /// then the item whose tooltip ends with `end`. The tooltip is the line that the item adds to
    /// the schedule.
    #[track_caller]
    pub fn does(&mut self, selector: &str, end: &str) {
        let tries = self.visit.ask("tries.length");
        self.visit.click(selector);
        // Wait for the menu. A page that was saved as a file opens it only after looking up the
        // recorded runs that it contains.
        self.visit.wait_for("!acts.hidden");
        self.visit.click(&format!("#acts button[title$={}]", json!(end)));
        self.visit.wait_for(&format!("tries.length > {tries}"));
        self.assert_no_errors();
        assert!(
            !self.holds("answer.never.includes(lastItem(order.lines).text)"),
            "the fault was chosen in the menu, but the run never reached it"
        );
    }

    /// Like [`Stage::does`], but opens the menu by clicking the server with this name.
    #[track_caller]
    pub fn server(&mut self, name: &str, end: &str) {
        self.does(&format!("[data-server={}]", json!(name)), end);
    }

    /// Clicks the button `event ▸`, which advances to the next event, until the JavaScript
    /// condition is true.
    #[track_caller]
    pub fn steps_until(&mut self, condition: &str) {
        self.clicks_until("#next", condition);
    }

    /// Clicks an element until the condition is true.
    #[track_caller]
    pub fn clicks_until(&mut self, selector: &str, condition: &str) {
        for _ in 0..200 {
            if self.holds(condition) {
                return;
            }
            self.visit.click(selector);
        }
        panic!("this condition is still false after 200 clicks: {condition}");
    }

    /// Returns the name of the server that is shown as the leader, or an empty string.
    pub fn leader(&mut self) -> String {
        let leader =
            self.visit.ask("document.querySelector('.server.leader')?.dataset.server ?? ''");
        leader.as_str().unwrap_or_default().to_owned()
    }
}

/// Opens the `lab play` page of each of these lab parts in turn, and calls `does` with the page and
/// the part's name.
pub fn on_each(parts: &[&str], does: impl Fn(&mut Stage, &str)) {
    let mut browser: Option<Stage> = None;
    for part in parts {
        let served = Served::new(&[part]);
        match &mut browser {
            Some(stage) => stage.go(&served.address),
            None => browser = Stage::open(&served),
        }
        let Some(stage) = &mut browser else { return };
        stage.disable_autoplay();
        does(stage, part);
    }
}
