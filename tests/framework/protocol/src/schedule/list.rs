//! A schedule, and its file.

use std::{collections::HashMap, error::Error, fmt, io, path::Path, time::Duration};

use crate::schedule::{Decision, Verb};

/// The line that makes a test's own faults decisions too.
const ONLY_LISTED: &str = "accidents: as listed";
/// Begins the line that says how many servers a test has that leaves it open.
const SERVERS: &str = "servers: ";
/// More would be no picture any more, and no group that somebody runs.
const SERVERS_MAX: usize = 15;

/// The largest file that is read, in bytes: ten times the longest schedule that a run notes down.
pub const BYTES_MAX: u64 = 64_000_000;

/// What differs in a run from a fault-free one.
#[derive(Clone, Debug, Default)]
pub struct Schedule {
    decisions: Vec<Decision>,
    /// Where the decisions about something stand.
    places: HashMap<String, Vec<usize>>,
    only_listed_faults: bool,
    servers: Option<usize>,
}

/// What is wrong with a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The line, from 1.
    pub line: usize,
    /// What is wrong there, and what would be right.
    pub why: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl Error for ParseError {}

impl Schedule {
    /// A schedule of these decisions. The test's own faults happen as ever.
    pub fn new(decisions: Vec<Decision>) -> Self {
        let mut schedule = Schedule::default();
        decisions.into_iter().for_each(|decision| schedule.add(decision));
        schedule
    }

    /// The same servers and faults of the test, with other decisions.
    #[must_use]
    pub fn with_decisions(&self, decisions: Vec<Decision>) -> Self {
        Schedule { servers: self.servers, ..Schedule::new(decisions) }
            .with_only_listed_faults(self.only_listed_faults)
    }

    /// The same; of the crashes and cuts that the test itself brings about, only those happen that are listed.
    #[must_use]
    pub fn with_only_listed_faults(mut self, only: bool) -> Self {
        self.only_listed_faults = only;
        self
    }

    /// Opens a file, however its writer's editor saves text.
    ///
    /// # Errors
    /// If it cannot be read, is larger than [`BYTES_MAX`], or has a line that cannot be read. The message does not name the file.
    pub fn open(file: &Path) -> io::Result<Self> {
        Schedule::read(&plain_text::read(file, BYTES_MAX)?).map_err(io::Error::other)
    }

    /// Reads the text of a file: a decision per line, empty lines, and comments that begin with `#`.
    ///
    /// # Errors
    /// The first line that cannot be read, and why.
    pub fn read(text: &str) -> Result<Self, ParseError> {
        let mut schedule = Schedule::default();
        for (index, line) in text.lines().enumerate() {
            match line.trim() {
                "" => {}
                comment if comment.starts_with('#') => {}
                line if line.eq_ignore_ascii_case(ONLY_LISTED) => schedule.only_listed_faults = true,
                line if line.to_ascii_lowercase().starts_with(SERVERS) => {
                    let servers = line[SERVERS.len()..].trim().parse().ok();
                    let servers = servers.filter(|servers| (1..=SERVERS_MAX).contains(servers));
                    let why = || format!("a group has 1 to {SERVERS_MAX} servers");
                    schedule.servers =
                        Some(servers.ok_or_else(|| ParseError { line: index + 1, why: why() })?);
                }
                line => {
                    schedule.add(Decision::read(line).map_err(|why| ParseError { line: index + 1, why })?);
                }
            }
        }
        Ok(schedule)
    }

    /// One decision more.
    pub fn add(&mut self, decision: Decision) {
        self.places.entry(decision.about.clone()).or_default().push(self.decisions.len());
        self.decisions.push(decision);
    }

    /// All decisions, in the order in which they were added.
    pub fn decisions(&self) -> &[Decision] {
        &self.decisions
    }

    /// Whether of the crashes and cuts that the test itself brings about only those happen that are listed.
    pub fn only_listed_faults(&self) -> bool {
        self.only_listed_faults
    }

    /// How many servers a test has that leaves it open, if the schedule says so.
    pub fn servers(&self) -> Option<usize> {
        self.servers
    }

    /// What the schedule says about something, if it says this: its place in the list, and the time.
    pub fn find(&self, about: &str, verb: Verb) -> Option<(usize, Duration)> {
        // An empty one is asked as often as a full one.
        if self.decisions.is_empty() {
            return None;
        }
        let places = self.places.get(about)?;
        places
            .iter()
            .find(|&&place| self.decisions[place].verb == verb)
            .map(|&place| (place, self.decisions[place].time))
    }
}

impl fmt::Display for Schedule {
    /// As a file has it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.only_listed_faults {
            writeln!(f, "{ONLY_LISTED}")?;
        }
        if let Some(servers) = self.servers {
            writeln!(f, "{SERVERS}{servers}")?;
        }
        self.decisions.iter().try_for_each(|decision| writeln!(f, "{decision}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_and_written() {
        let text =
            "# by hand\n\naccidents: as listed\nx 1 from 0 to 1: lost\nx 1 from 0 to 1: again after 400 ms\n";
        let schedule = Schedule::read(text).expect("it is right");
        assert_eq!(schedule.find("x 1 from 0 to 1", Verb::Again), Some((1, Duration::from_millis(400))));
        assert_eq!(schedule.find("x 1 from 0 to 1", Verb::Waits), None);
        assert_eq!(schedule.find("x 2 from 0 to 1", Verb::Lost), None);
        assert_eq!(schedule.to_string(), text.replace("# by hand\n\n", ""));
    }

    #[test]
    fn what_a_test_does_can_be_left_out() {
        let schedule = Schedule::new(Vec::new()).with_only_listed_faults(true);
        assert_eq!(schedule.to_string(), "accidents: as listed\n");
        let by_hand = Schedule::read("Accidents: as listed\nServers: 3").expect("it is right");
        assert_eq!((by_hand.only_listed_faults(), by_hand.servers()), (true, Some(3)));
    }

    #[test]
    fn an_error_has_its_line() {
        let error = Schedule::read("# fine\nx: lost\nx: eaten").expect_err("nobody eats messages");
        assert_eq!(error.line, 3);
        let why = |text: &str| Schedule::read(text).expect_err("it is wrong").why;
        for servers in ["servers: 0", "servers: 16"] {
            assert_eq!(why(servers), "a group has 1 to 15 servers");
        }
        assert_eq!(Schedule::read("servers: 5").expect("it is right").to_string(), "servers: 5\n");
    }
}
