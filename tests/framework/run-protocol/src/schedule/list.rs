//! A schedule and its file format.

use std::{
    collections::{HashMap, HashSet},
    error::Error,
    fmt, io,
    path::Path,
    time::Duration,
};

use crate::schedule::{Decision, ScheduleAction};

/// If a schedule contains this line, the crashes and partitions that the test itself injects happen
/// only if the schedule lists them.
const ONLY_LISTED_FAULTS_LINE: &str = "accidents: as listed";
/// The prefix of the line that sets the number of servers, for a test that does not fix it.
const SERVER_COUNT_PREFIX: &str = "servers: ";
/// The maximum number of servers in a schedule. More would not fit in a diagram, and real groups
/// are not that large.
const SERVERS_MAX: usize = 15;

/// The size limit for a schedule file, in bytes. It is ten times the longest schedule that a run
/// records.
pub const BYTES_MAX: u64 = 64_000_000;

/// The ways in which a run differs from a fault-free run.
#[derive(Clone, Debug, Default)]
pub struct Schedule {
    decisions: Vec<Decision>,
    /// Maps each subject to the indexes of its decisions.
    places: HashMap<String, Vec<usize>>,
    only_listed_faults: bool,
    servers: Option<usize>,
}

/// An error in a schedule file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong with the line, and what was expected.
    pub why: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl Error for ParseError {}

impl Schedule {
    /// Creates a schedule with these decisions. The test's own faults happen as usual.
    pub fn new(decisions: Vec<Decision>) -> Self {
        let mut schedule = Schedule::default();
        decisions.into_iter().for_each(|decision| schedule.add(decision));
        schedule
    }

    /// Returns a copy of this schedule with `decisions` instead of its own. The copy keeps the
    /// number of servers and the setting of [`Schedule::has_only_listed_faults`].
    #[must_use]
    pub fn with_decisions(&self, decisions: Vec<Decision>) -> Self {
        Schedule { servers: self.servers, ..Schedule::new(decisions) }
            .with_only_listed_faults(self.only_listed_faults)
    }

    /// If `only` is true, the test's own crashes and partitions are skipped unless the schedule
    /// lists them.
    #[must_use]
    pub fn with_only_listed_faults(mut self, only: bool) -> Self {
        self.only_listed_faults = only;
        self
    }

    /// Reads a schedule file in any common text encoding and with any line endings.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is larger than [`BYTES_MAX`], or has an invalid line. The
    /// message does not include the file's name.
    pub fn read_from_file(file: &Path) -> io::Result<Self> {
        Schedule::parse(&plain_text::read(file, BYTES_MAX)?).map_err(io::Error::other)
    }

    /// Parses the text of a file, which has one decision per line. Empty lines and comments that
    /// begin with `#` are ignored.
    ///
    /// # Errors
    /// Returns the first invalid line and the reason.
    pub fn parse(text: &str) -> Result<Self, ParseError> {
        let mut schedule = Schedule::default();
        for (index, line) in text.lines().enumerate() {
            match line.trim() {
                "" => {}
                comment if comment.starts_with('#') => {}
                line if line.eq_ignore_ascii_case(ONLY_LISTED_FAULTS_LINE) => {
                    schedule.only_listed_faults = true;
                }
                line if line.to_ascii_lowercase().starts_with(SERVER_COUNT_PREFIX) => {
                    let servers = line[SERVER_COUNT_PREFIX.len()..].trim().parse().ok();
                    let servers = servers.filter(|servers| (1..=SERVERS_MAX).contains(servers));
                    let why = || format!("a group has 1 to {SERVERS_MAX} servers");
                    schedule.servers =
                        Some(servers.ok_or_else(|| ParseError { line: index + 1, why: why() })?);
                }
                line => {
                    schedule.add(
                        Decision::parse(line).map_err(|error| ParseError {
                            line: index + 1,
                            why: error.to_string(),
                        })?,
                    );
                }
            }
        }
        Ok(schedule)
    }

    /// Appends a decision.
    pub fn add(&mut self, decision: Decision) {
        self.places.entry(decision.about.clone()).or_default().push(self.decisions.len());
        self.decisions.push(decision);
    }

    /// Returns all decisions, in the order in which they were added.
    pub fn decisions(&self) -> &[Decision] {
        &self.decisions
    }

    /// Returns whether the test's own crashes and partitions are skipped unless the schedule lists
    /// them.
    pub fn has_only_listed_faults(&self) -> bool {
        self.only_listed_faults
    }

    /// Returns the number of servers, if the schedule sets it. It applies to tests that do not fix
    /// the number.
    pub fn server_count(&self) -> Option<usize> {
        self.servers
    }

    /// Returns the names of the clients in the order of their first calls, which gives them their
    /// numbers in a run. The exceptions are `extra client`, `extra client 2` and so on, which `lab
    /// play` adds. They come last and in this order, so that adding one changes no other number.
    pub fn client_names(&self) -> Vec<&str> {
        let calls = self.decisions.iter().filter(|call| call.verb == ScheduleAction::Calls);
        let mut calls: Vec<_> = calls.filter_map(Decision::subject_and_time).collect();
        calls.sort_by_key(|&(name, at)| (extra_client_number(name), at));
        let mut seen = HashSet::new();
        calls.into_iter().map(|(name, _)| name).filter(|name| seen.insert(*name)).collect()
    }

    /// Returns the index and the duration of the decision with this subject and verb, if there is
    /// one.
    pub fn find_decision(&self, about: &str, verb: ScheduleAction) -> Option<(usize, Duration)> {
        // This is called for every message, even if the schedule is empty, so avoid the hash lookup
        // in that case.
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

/// Returns 1 for `extra client`, 2 for `extra client 2` and so on, and `None` for any other name.
fn extra_client_number(name: &str) -> Option<u64> {
    let number = name.strip_prefix("extra client")?;
    if number.is_empty() { Some(1) } else { number.trim().parse().ok() }
}

impl fmt::Display for Schedule {
    /// Writes the schedule in the file format.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.only_listed_faults {
            writeln!(f, "{ONLY_LISTED_FAULTS_LINE}")?;
        }
        if let Some(servers) = self.servers {
            writeln!(f, "{SERVER_COUNT_PREFIX}{servers}")?;
        }
        self.decisions.iter().try_for_each(|decision| writeln!(f, "{decision}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_round_trips_through_its_file_format() {
        let text = "# by hand\n\naccidents: as listed\nx 1 from 0 to 1: lost\nx 1 from 0 to 1: again after 400 ms\n";
        let schedule = Schedule::parse(text).expect("it is right");
        assert_eq!(
            schedule.find_decision("x 1 from 0 to 1", ScheduleAction::Again),
            Some((1, Duration::from_millis(400)))
        );
        assert_eq!(schedule.find_decision("x 1 from 0 to 1", ScheduleAction::Waits), None);
        assert_eq!(schedule.find_decision("x 2 from 0 to 1", ScheduleAction::Lost), None);
        assert_eq!(schedule.to_string(), text.replace("# by hand\n\n", ""));
    }

    #[test]
    fn a_schedule_can_disable_the_faults_that_a_test_injects() {
        let schedule = Schedule::new(Vec::new()).with_only_listed_faults(true);
        assert_eq!(schedule.to_string(), "accidents: as listed\n");
        let by_hand = Schedule::parse("Accidents: as listed\nServers: 3").expect("it is right");
        assert_eq!((by_hand.has_only_listed_faults(), by_hand.server_count()), (true, Some(3)));
    }

    #[test]
    fn a_parse_error_reports_its_line_number() {
        let error = Schedule::parse("# fine\nx: lost\nx: eaten").expect_err("nobody eats messages");
        assert_eq!(error.line, 3);
        let why = |text: &str| Schedule::parse(text).expect_err("it is wrong").why;
        for servers in ["servers: 0", "servers: 16"] {
            assert_eq!(why(servers), "a group has 1 to 15 servers");
        }
        assert_eq!(Schedule::parse("servers: 5").expect("it is right").to_string(), "servers: 5\n");
    }
}
