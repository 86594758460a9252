//! The table of applications. To add one, add a file here and a line to [`APPLICATIONS`].

mod crash;
mod early_exit;
mod grep;
mod indexer;
mod jobcount;
mod parallel;
mod stop;
pub mod timeline;
mod timing;
mod wc;

use anyhow::{Result, bail};

use crate::Application;

/// Constructs an application from the part after the colon in `name:argument`.
pub type Make = fn(argument: Option<&str>) -> Result<Box<dyn Application>>;

/// The name, description and constructor of every application.
pub const APPLICATIONS: &[(&str, &str, Make)] = &[
    ("wc", "counts words", |argument| plain(argument, wc::WordCount)),
    ("indexer", "lists the files in which a word occurs", |argument| {
        plain(argument, indexer::Indexer)
    }),
    ("grep", "finds lines that match a regular expression; use grep:EXPRESSION", grep::make),
    ("mtiming", "test: do maps run in parallel?", |argument| plain(argument, timing::MapTiming)),
    ("rtiming", "test: do reduces run in parallel?", |argument| {
        plain(argument, timing::ReduceTiming)
    }),
    ("jobcount", "test: how many map tasks are run in total?", |argument| {
        plain(argument, jobcount::JobCount::default())
    }),
    ("reducecount", "test: how many reduce tasks are run in total?", |argument| {
        plain(argument, jobcount::ReduceCount::default())
    }),
    ("early_exit", "test: does a worker exit before the job is done?", |argument| {
        plain(argument, early_exit::EarlyExit)
    }),
    ("stop", "test: counts words, and stops a worker on request", |argument| {
        plain(argument, stop::Stop)
    }),
    ("crash", "test: crashes or delays the worker at random", |argument| {
        plain(argument, crash::Crash { may_crash: true })
    }),
    ("nocrash", "test: like crash, but never crashes or delays the worker", |argument| {
        plain(argument, crash::Crash { may_crash: false })
    }),
];

/// The minimum similarity at which a name is suggested as a correction.
const SUGGESTION_SIMILARITY_MIN: f64 = 0.5;

/// Returns `app`, which takes no argument. Fails if an argument was given.
fn plain(argument: Option<&str>, app: impl Application + 'static) -> Result<Box<dyn Application>> {
    match argument {
        Some(argument) => bail!("this application takes no argument, but was given `{argument}`"),
        None => Ok(Box::new(app)),
    }
}

/// Makes the application called `name`, or `name:argument`.
///
/// # Errors
/// Fails if there is no application of that name, or if its argument is invalid.
pub fn application(name: &str) -> Result<Box<dyn Application>> {
    let (name, argument) =
        name.split_once(':').map_or((name, None), |(name, argument)| (name, Some(argument)));
    match APPLICATIONS.iter().find(|(known, ..)| *known == name) {
        Some((_, _, make)) => make(argument).map(timeline::observe),
        None => bail!("{}", unknown_application_message(name)),
    }
}

/// Returns the error message for an unknown application name, with the most similar known name.
fn unknown_application_message(name: &str) -> String {
    let likeness = |known: &str| strsim::jaro_winkler(known, name);
    let names = APPLICATIONS.iter().map(|(known, ..)| *known);
    let nearest = names.clone().max_by(|a, b| likeness(a).total_cmp(&likeness(b)));
    let mut text = format!("no application is called `{name}`");
    if let Some(nearest) = nearest.filter(|nearest| likeness(nearest) >= SUGGESTION_SIMILARITY_MIN)
    {
        text += &format!("; did you mean `{nearest}`?");
    }
    text + &format!(" There are: {}", names.collect::<Vec<_>>().join(", "))
}

/// Formats the table for `--help`.
pub fn list() -> String {
    let mut text = "Applications:\n".to_owned();
    for (name, what, _) in APPLICATIONS {
        text += &format!("  {name:<11} {what}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::Values;

    /// Returns the application's output for two small files.
    fn output_for_sample_files(name: &str) -> Vec<String> {
        let app = application(name).expect("the application exists");
        let mut pairs: BTreeMap<String, Values> = BTreeMap::new();
        for (file, contents) in [("two.txt", "two words, two"), ("one", "words")] {
            app.map(file, contents.as_bytes(), &mut |key, value| {
                pairs.entry(key.into()).or_default().push(value);
            });
        }
        pairs.iter().map(|(key, values)| format!("{key} {}", app.reduce(key, values))).collect()
    }

    /// The applications produce the same results as the course's. Tests that compare ways of
    /// running a job cannot check this, because both sides use the same application.
    #[test]
    fn applications_give_the_same_results_as_in_the_course() {
        assert_eq!(output_for_sample_files("wc"), ["two 2", "words 2"]);
        assert_eq!(output_for_sample_files("indexer"), ["two 1 two.txt", "words 2 one,two.txt"]);
        assert_eq!(output_for_sample_files("early_exit"), ["one 1", "two.txt 1"]);
        assert_eq!(
            output_for_sample_files("nocrash"),
            ["a one two.txt", "b 3 7", "c 14 5", "d xyzzy xyzzy"]
        );
    }

    /// Returns the error message with which the application `name` is rejected.
    fn rejection_message(name: &str) -> String {
        application(name).err().expect("refused").to_string()
    }

    #[test]
    fn every_name_is_accepted_and_a_typo_gets_a_suggestion() {
        for (name, ..) in APPLICATIONS {
            let argument = if *name == "grep" { "grep:x" } else { name };
            assert!(application(argument).is_ok(), "{name}");
        }
        assert!(rejection_message("wcc").contains("did you mean `wc`?"));
        assert!(rejection_message("indxer").contains("did you mean `indexer`?"));
        assert!(!rejection_message("qqqq").contains("did you mean"));
        assert!(rejection_message("wc:x").contains("takes no argument"));
        assert!(rejection_message("grep").contains("grep:EXPRESSION"));
        assert!(rejection_message("grep:(").contains("not a valid regular expression"));
    }
}
