//! The stage of `lab play` in a browser, for a hand that has a mouse and a keyboard.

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

/// `lab play` while it serves; Ctrl-C ends it when this is dropped.
pub struct Served {
    program: Child,
    /// Where the page is.
    pub address: String,
}

impl Served {
    /// Serves what these arguments say.
    pub fn new(arguments: &[&str]) -> Served {
        let mut command = Command::new(lab());
        command.args(["play", "--no-browser"]).args(arguments);
        Served::by(command)
    }

    /// By a command that calls `lab play`: `make`, or `lab` with more in its environment.
    pub fn by(mut command: Command) -> Served {
        command.env_remove("LAB_SEED").stdout(Stdio::piped()).process_group(0);
        let mut program = command.spawn().expect("it can be started");
        let mut address = String::new();
        let said = program.stdout.take().expect("it was asked for");
        BufReader::new(said).read_line(&mut address).expect("it says where it is");
        Served { program, address: address.trim().to_owned() }
    }

    /// Waits until a search is under way, and lets it stand still, so that it cannot end by itself. Returns all processes that `lab play` has started.
    #[track_caller]
    pub fn hold_search(&self) -> Vec<u32> {
        // Who has split has begun to search.
        let has_split = |process: &u32| !descendants(*process).is_empty();
        let search = || descendants(self.program.id()).into_iter().find(has_split);
        let search = eventually("a search is under way", search);
        let group = Pid::from_raw(search.try_into().expect("a number of a process"));
        killpg(group, Signal::SIGSTOP).expect("it goes on for seconds");
        descendants(self.program.id())
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        // As a terminal does it. What has ended by itself needs no signal.
        let group = Pid::from_raw(self.program.id().try_into().expect("a number of a process"));
        killpg(group, Signal::SIGINT).ok();
        self.program.wait().ok();
    }
}

/// The page, and what a person does there.
pub struct Stage {
    /// The page in its browser.
    pub visit: Visit,
}

impl Stage {
    /// Opens the page. `None`, said on stderr, without a browser.
    pub fn open(served: &Served) -> Option<Stage> {
        Stage::at(&served.address)
    }

    /// The same of a page that nobody serves.
    pub fn at(address: &str) -> Option<Stage> {
        let mut stage = Stage { visit: Visit::to(address, (1280, 800))? };
        stage.begins();
        Some(stage)
    }

    /// Goes on in the same browser with another page.
    pub fn go(&mut self, address: &str) {
        self.visit.go(address);
        self.begins();
    }

    fn begins(&mut self) {
        self.visit.wait_for("document.body.dataset.stage === 'ready'");
        self.is_well();
    }

    /// Nothing has gone wrong in the page itself.
    #[track_caller]
    pub fn is_well(&mut self) {
        assert_eq!(self.visit.ask("document.getElementById('errors').textContent"), "");
    }

    /// Whether this holds in the page.
    pub fn holds(&mut self, condition: &str) -> bool {
        self.visit.ask(&format!("Boolean({condition})")) == true
    }

    /// Waits until this holds after a source file was saved. Building lasts as long as it lasts: only the time after it is short.
    #[track_caller]
    pub fn shows(&mut self, condition: &str) {
        let frames = format!(
            "new Promise((done) => {{ let left = 3600; const isBuilding = () => element('code').textContent.includes('building');
             const look = () => (({condition}) ? done(true) : isBuilding() || left-- ? requestAnimationFrame(look) : done(false)); look(); }})"
        );
        let is_shown = self.visit.ask(&frames);
        assert_eq!(is_shown, true, "never true: {condition}\n{}", self.text("body"));
    }

    /// The text of the first element of this kind.
    #[track_caller]
    pub fn text(&mut self, selector: &str) -> String {
        let text =
            self.visit.ask(&format!("document.querySelector({}).textContent", json!(selector)));
        text.as_str().expect("an element has a text").to_owned()
    }

    /// From now on nothing moves by itself, so that every click finds what the one before has left.
    pub fn stands_still(&mut self) {
        self.visit.prefers(&[("reduced-motion", "reduce")]);
    }

    /// Clicks on something, and on the thing that can happen to it whose line ends so.
    #[track_caller]
    pub fn does(&mut self, selector: &str, end: &str) {
        let tries = self.visit.ask("tries.length");
        self.visit.click(selector);
        // A page without a server first looks up what it has.
        self.visit.wait_for("!acts.hidden");
        self.visit.click(&format!("#acts button[title$={}]", json!(end)));
        self.visit.wait_for(&format!("tries.length > {tries}"));
        self.is_well();
        assert!(
            !self.holds("answer.never.includes(latest(order.lines).text)"),
            "the run knows what was clicked on"
        );
    }

    /// The same with a server.
    #[track_caller]
    pub fn server(&mut self, name: &str, end: &str) {
        self.does(&format!("[data-server={}]", json!(name)), end);
    }

    /// Clicks on `event ▸` until this holds.
    #[track_caller]
    pub fn steps_until(&mut self, condition: &str) {
        self.clicks_until("#next", condition);
    }

    /// Clicks there until this holds.
    #[track_caller]
    pub fn clicks_until(&mut self, selector: &str, condition: &str) {
        for _ in 0..200 {
            if self.holds(condition) {
                return;
            }
            self.visit.click(selector);
        }
        panic!("never true, click after click: {condition}");
    }

    /// Who leads by what is seen; nobody: an empty text.
    pub fn leader(&mut self) -> String {
        let leader =
            self.visit.ask("document.querySelector('.server.leader')?.dataset.server ?? ''");
        leader.as_str().unwrap_or_default().to_owned()
    }
}

/// Does something on the page of each of these parts.
pub fn on_each(parts: &[&str], does: impl Fn(&mut Stage, &str)) {
    let mut browser: Option<Stage> = None;
    for part in parts {
        let served = Served::new(&[part]);
        match &mut browser {
            Some(stage) => stage.go(&served.address),
            None => browser = Stage::open(&served),
        }
        let Some(stage) = &mut browser else { return };
        stage.stands_still();
        does(stage, part);
    }
}
