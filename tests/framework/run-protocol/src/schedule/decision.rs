//! A single decision of a schedule, and its syntax in a file.

use std::{error::Error, fmt, time::Duration};

/// The action in a line of a schedule, which says what happens to a message or to a server, such as
/// `lost` or `crash`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ScheduleAction {
    /// The message never arrives. A caller that waits for the reply gets an error.
    Lost,
    /// The message takes this long on a healthy link. If the duration is below one millisecond, no
    /// time passes. Instead, the message lets other tasks run first, once for each microsecond.
    Takes,
    /// The message is delayed by this much extra time.
    Waits,
    /// A duplicate arrives this much later. If the original is lost, only the duplicate arrives,
    /// and no caller waits for its reply.
    Again,
    /// The message has no reachable recipient, and the sender gets an error after this time.
    Fails,
    /// The server crashes, and restarts after this time.
    Crash,
    /// The server crashes, and restarts after this time with an empty disk.
    NewDisk,
    /// The server is cut off from all others for this time.
    Cut,
    /// A fault that the test itself injects into a server or a link, such as a crash, is allowed to
    /// happen. See
    /// [`Schedule::has_only_listed_faults`](crate::schedule::Schedule::has_only_listed_faults).
    Happens,
    /// The server crashes, and stays down.
    Down,
    /// The server restarts from its storage, whether or not it was down, and is connected.
    Restart,
    /// The server or link is disconnected until a later decision reconnects it.
    Off,
    /// The server or link returns to its state before it was cut.
    Reconnect,
    /// Messages to and from the server are slow for this time.
    Slow,
    /// A client makes the call in [`Decision::text`].
    Calls,
}

/// Every verb and its spelling in a file. A trailing space means that a duration follows, or, after
/// `calls`, the text of the call.
const VERB_SPELLINGS: [(ScheduleAction, &str); 15] = [
    (ScheduleAction::Lost, "lost"),
    (ScheduleAction::Takes, "takes "),
    (ScheduleAction::Waits, "waits "),
    (ScheduleAction::Again, "again after "),
    (ScheduleAction::Fails, "fails after "),
    (ScheduleAction::Crash, "crash for "),
    (ScheduleAction::NewDisk, "new disk after "),
    (ScheduleAction::Cut, "cut for "),
    (ScheduleAction::Happens, "happens"),
    (ScheduleAction::Down, "crash"),
    (ScheduleAction::Restart, "restart"),
    (ScheduleAction::Off, "cut"),
    (ScheduleAction::Reconnect, "reconnect"),
    (ScheduleAction::Slow, "slow for "),
    (ScheduleAction::Calls, "calls "),
];

impl ScheduleAction {
    /// Returns the verb's spelling in a file.
    fn spelling(self) -> &'static str {
        VERB_SPELLINGS.iter().find(|(verb, _)| *verb == self).map_or("", |(_, words)| words)
    }

    /// Returns whether a duration follows this verb in a schedule file.
    fn takes_duration(self) -> bool {
        self.spelling().ends_with(' ') && self != ScheduleAction::Calls
    }
}

/// One line of a schedule, which describes one way in which a run differs from a fault-free run.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Decision {
    /// The subject of the decision: a message, or a point in a server's execution.
    pub about: String,
    /// What happens.
    pub verb: ScheduleAction,
    /// The duration or delay. Zero if the verb takes none.
    pub time: Duration,
    /// The client's call. Empty for all other verbs.
    pub text: String,
}

impl Decision {
    /// Creates a decision.
    pub fn new(about: impl Into<String>, verb: ScheduleAction, time: Duration) -> Self {
        Decision { about: about.into(), verb, time, text: String::new() }
    }

    /// Returns the subject and the time of a decision that names a time on the run's clock, such as
    /// `0 at 1200 ms`.
    pub fn subject_and_time(&self) -> Option<(&str, Duration)> {
        let (subject, moment) = self.about.rsplit_once(" at ")?;
        Some((subject.trim(), parse_duration(moment).ok()?))
    }

    /// Returns whether the decision is a fault of a server or a link that lasts for its duration.
    pub fn is_temporary_fault(&self) -> bool {
        use ScheduleAction::{Crash, Cut, NewDisk, Slow};
        matches!(self.verb, Crash | Cut | NewDisk | Slow)
    }

    /// Parses a line.
    ///
    /// # Errors
    /// Fails if the subject is missing, or the verb or its duration is invalid.
    pub fn parse(line: &str) -> Result<Self, DecisionError> {
        // A client's call may contain a colon.
        if let Some((about, text)) = line.split_once(": calls ") {
            let text = text.trim().to_owned();
            return Ok(Decision {
                text,
                ..Decision::new(about.trim(), ScheduleAction::Calls, Duration::ZERO)
            });
        }
        let (about, what) = line.rsplit_once(": ").ok_or(DecisionError::NoSubject)?;
        let (about, what) = (about.trim(), what.trim().to_ascii_lowercase());
        if about.is_empty() {
            return Err(DecisionError::NoSubject);
        }
        let known = VERB_SPELLINGS.iter().find(|(verb, words)| {
            if verb.takes_duration() { what.starts_with(words) } else { what == **words }
        });
        let Some((verb, words)) = known else {
            return Err(DecisionError::UnknownVerb(what));
        };
        let time = if verb.takes_duration() {
            parse_duration(&what[words.len()..])?
        } else {
            Duration::ZERO
        };
        Ok(Decision::new(about, *verb, time))
    }
}

/// Why a line is not a valid [`Decision`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecisionError {
    /// The line does not start with a subject and a colon.
    NoSubject,
    /// The text after the colon is not a known verb.
    UnknownVerb(String),
    /// This text is not a duration.
    InvalidTime(String),
}

impl fmt::Display for DecisionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSubject => {
                f.write_str("expected a subject and an action, such as `0 at 900 ms: crash`")
            }
            Self::UnknownVerb(verb) => {
                let all: Vec<String> =
                    VERB_SPELLINGS.iter().map(|(verb, _)| example_of_verb(*verb)).collect();
                write!(f, "unknown action `{verb}`; the actions are {}", all.join(", "))
            }
            Self::InvalidTime(text) => {
                write!(f, "`{text}` is not a duration such as 40 ms or 1.5 s")
            }
        }
    }
}

impl Error for DecisionError {}

/// Returns an example of the verb's syntax, for an error message.
fn example_of_verb(verb: ScheduleAction) -> String {
    if verb == ScheduleAction::Calls {
        "`calls put x 1`".to_owned()
    } else if verb.takes_duration() {
        format!("`{}40 ms`", verb.spelling())
    } else {
        format!("`{}`", verb.spelling())
    }
}

/// Parses a duration such as `40 ms` or `1.5 s`.
fn parse_duration(text: &str) -> Result<Duration, DecisionError> {
    let wrong = || DecisionError::InvalidTime(text.to_owned());
    let text = text.trim();
    let milliseconds = text.strip_suffix("ms").map(|number| (number, 1e3));
    let (number, unit) =
        milliseconds.or_else(|| Some((text.strip_suffix('s')?, 1e6))).ok_or_else(wrong)?;
    let micros = number.trim().parse::<f64>().map_err(|_| wrong())? * unit;
    // Reject durations above one hour, because no run lasts that long.
    if (0.0..=3.6e9).contains(&micros) {
        Ok(Duration::from_micros(micros.round() as u64))
    } else {
        Err(wrong())
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.about, self.verb.spelling())?;
        if self.verb.takes_duration() {
            write!(f, "{} ms", self.time.as_micros() as f64 / 1e3)?;
        }
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_verb_round_trips() {
        for (verb, _) in VERB_SPELLINGS {
            let time =
                if verb.takes_duration() { Duration::from_micros(40_003) } else { Duration::ZERO };
            let text = if verb == ScheduleAction::Calls { "put x a: b" } else { "" }.to_owned();
            let decision = Decision {
                text,
                ..Decision::new("reply to append_entries 14 from 0 to 2", verb, time)
            };
            assert_eq!(Decision::parse(&decision.to_string()), Ok(decision));
        }
        let by_hand = Decision::parse(" 1 after save 3 :  crash for 1.5 s ");
        let crash =
            Decision::new("1 after save 3", ScheduleAction::Crash, Duration::from_millis(1500));
        assert_eq!(by_hand, Ok(crash.clone()));
        assert_eq!(Decision::parse("1 after save 3: Crash for 1500ms"), Ok(crash));
    }

    #[test]
    fn the_time_in_a_decisions_subject_is_parsed() {
        let moment = |about: &str| {
            Decision::new(about, ScheduleAction::Down, Duration::ZERO)
                .subject_and_time()
                .map(|(subject, at)| (subject.to_owned(), at))
        };
        assert_eq!(
            moment("0 to 2 at 1.5 s"),
            Some(("0 to 2".to_owned(), Duration::from_millis(1500)))
        );
        assert_eq!(moment("2 at step 3"), None);
        assert_eq!(moment("append_entries 14 from 0 to 2"), None);
    }

    #[test]
    fn parse_errors_explain_what_is_wrong_with_the_line() {
        let why = |line: &str| Decision::parse(line).expect_err("it is wrong").to_string();
        assert!(why("nonsense").contains("expected a subject and an action"));
        assert!(
            why("x: explodes")
                .contains("unknown action `explodes`; the actions are `lost`, `takes 40 ms`")
        );
        for time in ["soon", "5", "5 weeks", "-1 ms", "nan s", "1e9 s"] {
            assert!(why(&format!("x: waits {time}")).contains("is not a duration"), "{time}");
        }
    }
}
