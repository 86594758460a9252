//! `lab doctor`: can this machine build and run the labs, and if not, which one command fixes it?

mod machine;
mod platform;
mod programs;
mod trial;

use std::{
    fs,
    io::{self, Write},
};

use runner::{
    exit::{FAILED, PASSED},
    workspace,
};

/// What became of one check.
struct Finding {
    state: State,
    what: &'static str,
    /// What was found, or what it would be good for.
    note: String,
    /// The command that fixes it.
    fix: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Ok,
    /// Nothing works without it.
    Missing,
    /// Something is less pleasant without it.
    Optional,
}

impl Finding {
    fn ok(what: &'static str, note: impl Into<String>) -> Self {
        Self { state: State::Ok, what, note: note.into(), fix: None }
    }

    fn missing(what: &'static str, note: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { state: State::Missing, what, note: note.into(), fix: Some(fix.into()) }
    }

    fn optional(what: &'static str, note: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { state: State::Optional, what, note: note.into(), fix: Some(fix.into()) }
    }

    /// The same without its weight: the labs can be done without it.
    fn or_optional(self) -> Self {
        let state = if self.state == State::Missing { State::Optional } else { self.state };
        Self { state, ..self }
    }

    fn line(&self) -> String {
        let state = match self.state {
            State::Ok => "ok",
            State::Missing => "missing",
            State::Optional => "optional",
        };
        let mut line = format!("{state:8}  {:12}  {}\n", self.what, self.note);
        if let Some(fix) = &self.fix {
            line += &format!("{:24}fix: {fix}\n", "");
        }
        line
    }
}

/// Checks everything, one line each as it is found, and says in the end whether one can begin.
pub(super) fn examine() -> io::Result<u8> {
    let checks: [fn() -> Vec<Finding>; 4] = [programs::all, machine::all, platform::all, trial::all];
    let mut missing = 0;
    let mut out = io::stdout();
    for finding in checks.into_iter().flat_map(|check| check()) {
        missing += usize::from(finding.state == State::Missing);
        out.write_all(finding.line().as_bytes())?;
        out.flush()?;
    }
    out.write_all(verdict(missing).as_bytes())?;
    Ok(if missing == 0 { PASSED } else { FAILED })
}

fn verdict(missing: usize) -> String {
    match missing {
        0 => format!("this machine is ready; begin with: make {}\n", first_target()),
        1 => "one thing is missing, see above\n".to_owned(),
        _ => format!("{missing} things are missing, see above\n"),
    }
}

/// The tests to begin with: in a handout those of its lab, as its page has them.
fn first_target() -> String {
    let page = workspace::find().and_then(|root| fs::read_to_string(root.join("HANDOUT.md")).ok());
    let page = page.unwrap_or_default();
    let mut targets = page.lines().filter_map(|line| line.strip_prefix("make ")?.split_whitespace().next());
    let of_lab = |target: &&str| {
        target.starts_with("test-") && target.contains(|letter: char| letter.is_ascii_digit())
    };
    targets.find(of_lab).unwrap_or("test-2A").to_owned()
}
