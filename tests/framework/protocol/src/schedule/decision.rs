//! One decision, and its line in a file.

use std::{fmt, time::Duration};

/// What happens to a message, or to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Verb {
    /// The message never arrives. A caller that waits for an answer learns that there is none.
    Lost,
    /// It takes so long on a healthy link. Below a millisecond no time passes: thousandths of one count the rounds in which others go first.
    Takes,
    /// It is held up so much longer.
    Waits,
    /// A copy of it arrives so much later. If the message itself is lost, the copy is the only one, and nobody waits for its answer.
    Again,
    /// It leads to nobody, which its sender learns so much later.
    Fails,
    /// The server crashes, and starts again after this time.
    Crash,
    /// The server crashes, and starts again after this time with a new disk, on which nothing is.
    NewDisk,
    /// The server is cut off from all others for this time.
    Cut,
    /// What the test itself does to a server or a link is done. See [`Schedule::only_listed_faults`](crate::schedule::Schedule::only_listed_faults).
    Happens,
    /// The server crashes, and stays down.
    Down,
    /// The server starts again from its storage, whether it was down or not, and is connected.
    Restart,
    /// The server, or the link, is cut until it is reconnected.
    Off,
    /// The server, or the link, is as it was before it was cut.
    Reconnect,
    /// For this time, messages to and from the server take long.
    Slow,
    /// A client calls; what it asks for is [`Decision::text`].
    Calls,
}

/// All verbs, with the words of a file. Where these end in a space, a time follows; after `calls`, a text.
const WORDS: [(Verb, &str); 15] = [
    (Verb::Lost, "lost"),
    (Verb::Takes, "takes "),
    (Verb::Waits, "waits "),
    (Verb::Again, "again after "),
    (Verb::Fails, "fails after "),
    (Verb::Crash, "crash for "),
    (Verb::NewDisk, "new disk after "),
    (Verb::Cut, "cut for "),
    (Verb::Happens, "happens"),
    (Verb::Down, "crash"),
    (Verb::Restart, "restart"),
    (Verb::Off, "cut"),
    (Verb::Reconnect, "reconnect"),
    (Verb::Slow, "slow for "),
    (Verb::Calls, "calls "),
];

impl Verb {
    /// The words of a file.
    fn words(self) -> &'static str {
        WORDS.iter().find(|(verb, _)| *verb == self).map_or("", |(_, words)| words)
    }

    fn has_time(self) -> bool {
        self.words().ends_with(' ') && self != Verb::Calls
    }
}

/// One decision that differs from a fault-free run.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Decision {
    /// What it is about: a message, or a moment of a server.
    pub about: String,
    /// What happens.
    pub verb: Verb,
    /// For how long, or how much later; zero where the verb has no time.
    pub time: Duration,
    /// What a client asks for; empty where the verb is another one.
    pub text: String,
}

impl Decision {
    /// Makes one.
    pub fn new(about: impl Into<String>, verb: Verb, time: Duration) -> Self {
        Decision { about: about.into(), verb, time, text: String::new() }
    }

    /// Whom a decision is about that names a moment of the run's clock (`0 at 1200 ms`), and that moment.
    pub fn moment(&self) -> Option<(&str, Duration)> {
        let (whom, moment) = self.about.rsplit_once(" at ")?;
        Some((whom.trim(), time(moment).ok()?))
    }

    /// Reads a line.
    ///
    /// # Errors
    /// What is wrong with it, and what would be right.
    pub fn read(line: &str) -> Result<Self, String> {
        // What a client asks for may have a colon in it.
        if let Some((about, text)) = line.split_once(": calls ") {
            let text = text.trim().to_owned();
            return Ok(Decision { text, ..Decision::new(about.trim(), Verb::Calls, Duration::ZERO) });
        }
        let (about, what) = line.rsplit_once(": ").ok_or("a decision is `what it is about: what happens`")?;
        let (about, what) = (about.trim(), what.trim().to_ascii_lowercase());
        if about.is_empty() {
            return Err("it does not say what it is about".to_owned());
        }
        let known = WORDS
            .iter()
            .find(|(verb, words)| if verb.has_time() { what.starts_with(words) } else { what == **words });
        let Some((verb, words)) = known else {
            let all: Vec<String> = WORDS.iter().map(|(verb, _)| example(*verb)).collect();
            return Err(format!("`{what}` cannot happen; there are: {}", all.join(", ")));
        };
        let time = if verb.has_time() { time(&what[words.len()..])? } else { Duration::ZERO };
        Ok(Decision::new(about, *verb, time))
    }
}

fn example(verb: Verb) -> String {
    if verb == Verb::Calls {
        "`calls put x 1`".to_owned()
    } else if verb.has_time() {
        format!("`{}40 ms`", verb.words())
    } else {
        format!("`{}`", verb.words())
    }
}

fn time(text: &str) -> Result<Duration, String> {
    let wrong = || format!("`{text}` is no time: 40 ms is one, or 1.5 s");
    let text = text.trim();
    let milliseconds = text.strip_suffix("ms").map(|number| (number, 1e3));
    let (number, unit) = milliseconds.or_else(|| Some((text.strip_suffix('s')?, 1e6))).ok_or_else(wrong)?;
    let micros = number.trim().parse::<f64>().map_err(|_| wrong())? * unit;
    // An hour is more than any run lasts.
    if (0.0..=3.6e9).contains(&micros) {
        Ok(Duration::from_micros(micros.round() as u64))
    } else {
        Err(wrong())
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.about, self.verb.words())?;
        if self.verb.has_time() {
            write!(f, "{} ms", self.time.as_micros() as f64 / 1e3)?;
        }
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        for (verb, _) in WORDS {
            let time = if verb.has_time() { Duration::from_micros(40_003) } else { Duration::ZERO };
            let text = if verb == Verb::Calls { "put x a: b" } else { "" }.to_owned();
            let decision =
                Decision { text, ..Decision::new("reply to append_entries 14 from 0 to 2", verb, time) };
            assert_eq!(Decision::read(&decision.to_string()), Ok(decision));
        }
        let by_hand = Decision::read(" 1 after save 3 :  crash for 1.5 s ");
        let crash = Decision::new("1 after save 3", Verb::Crash, Duration::from_millis(1500));
        assert_eq!(by_hand, Ok(crash.clone()));
        assert_eq!(Decision::read("1 after save 3: Crash for 1500ms"), Ok(crash));
    }

    #[test]
    fn some_name_a_moment_of_the_clock() {
        let moment = |about: &str| {
            Decision::new(about, Verb::Down, Duration::ZERO).moment().map(|(whom, at)| (whom.to_owned(), at))
        };
        assert_eq!(moment("0 to 2 at 1.5 s"), Some(("0 to 2".to_owned(), Duration::from_millis(1500))));
        assert_eq!(moment("2 at step 3"), None);
        assert_eq!(moment("append_entries 14 from 0 to 2"), None);
    }

    #[test]
    fn errors_are_explained() {
        let why = |line: &str| Decision::read(line).expect_err("it is wrong");
        assert!(why("nonsense").contains("what it is about: what happens"));
        assert!(why("x: explodes").contains("`explodes` cannot happen; there are: `lost`, `takes 40 ms`"));
        for time in ["soon", "5", "5 weeks", "-1 ms", "nan s", "1e9 s"] {
            assert!(why(&format!("x: waits {time}")).contains("is no time"), "{time}");
        }
    }
}
