//! `lab check` decides whether a recorded history is linearizable.
//!
//! | module | job |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `format` | detects the format of the file |
//! | `lines` | reads our own format |
//! | `jepsen`, `edn` | read Jepsen and Maelstrom histories |
//! | `json` | compares values exactly |
//! | `guess` | chooses a model from the operations |
//! | `models`, `bank`, `versioned` | translate operations for a model |
//! | `answer` | prints the verdict and writes the page |
//!
//! This is a separate program, so that a student who tests a lab need not compile it. Start reading
//! at `decide`.

mod answer;
mod bank;
mod cli;
mod edn;
mod format;
mod guess;
mod jepsen;
mod json;
mod lines;
mod models;
mod versioned;

use std::{io, process::ExitCode};

use anyhow::{Error, Result, anyhow, bail};
use runner::{
    exit::USAGE,
    output::{complain, note},
    replace::{HISTORY_PAGE, may_replace},
};

use self::{
    bank::Bank,
    cli::{Kind, Question},
    format::Format,
    guess::ModelGuess,
    json::Json,
    lines::Line,
    models::{Cas, Kv, Register},
    versioned::Versioned,
};

/// The exit code. The outer error describes invalid input, and the inner one failed output.
type Checked = Result<io::Result<u8>>;

fn main() -> ExitCode {
    decide(&cli::parse()).into()
}

/// Reads the history, checks it, and prints the verdict. Returns the exit code.
fn decide(question: &Question) -> u8 {
    if let Some(complaint) =
        question.out.as_ref().and_then(|page| may_replace(page, HISTORY_PAGE).err())
    {
        note(&format!("error: {complaint}"));
        return USAGE;
    }
    match check_file(question) {
        Ok(written) => written.unwrap_or_else(|error| complain(&error)),
        Err(complaint) => {
            note(&format!("error: {}: {complaint:#}", question.history.display()));
            USAGE
        }
    }
}

fn check_file(question: &Question) -> Checked {
    let text = lines::text(&question.history)
        .map_err(|error| anyhow!(format::describe_unreadable(&question.history, &error)))?;
    let format = format::detect(&text)?;
    if format == Format::Operations {
        return check_operations(question, &text);
    }
    if question.model == Some(Kind::Versioned) {
        bail!("`--model versioned` needs our own format; see `lab check --help`");
    }
    let options = jepsen::Options {
        independent: question.independent,
        keep_extra_fields: question.out.is_some(),
    };
    let lines = jepsen::read(&text, format, options)?;
    drop(text);
    let guess = lines.iter().fold(ModelGuess::default(), ModelGuess::with);
    let model = question.model.unwrap_or_else(|| announce(guess.model()));
    check(model, question, lines.into_iter().map(Ok)).map_err(|why| suggest(why, model, guess))
}

/// Checks a history in our own format, whose default model is `kv`. The lines are parsed again only
/// if the model does not fit.
fn check_operations(question: &Question, text: &str) -> Checked {
    if question.independent == Some(true) {
        bail!("--independent applies to Jepsen histories; this format has the field `key`");
    }
    let model = question.model.unwrap_or(Kind::Kv);
    check(model, question, lines::read(text)).or_else(|why| {
        let lines = lines::read(text).map_while(Result::ok);
        let guess = lines.fold(ModelGuess::default(), |guess, line| guess.with(&line));
        if question.model.is_none() && (!guess.allows(model) || question.initial.is_some()) {
            check(announce(guess.model()), question, lines::read(text))
        } else {
            Err(suggest(why, model, guess))
        }
    })
}

fn announce(model: Kind) -> Kind {
    note(&format!("note: using `--model {model}`, chosen from the operations in the history"));
    model
}

/// Adds the model that fits the operations to an error, if the model in use does not fit them.
fn suggest(error: Error, used: Kind, guess: ModelGuess) -> Error {
    if guess.allows(used) { error } else { anyhow!("{error:#}; try `--model {}`", guess.model()) }
}

fn check(
    model: Kind,
    question: &Question,
    lines: impl Iterator<Item = Result<Line>>,
) -> Checked {
    let initial = question.initial.as_ref().filter(|initial| **initial != Json::Null);
    match (model, initial) {
        (Kind::Kv, None) => answer::of(&mut Kv, question, lines),
        (Kind::Versioned, None) => answer::of(&mut Versioned, question, lines),
        (Kind::Kv | Kind::Versioned, Some(_)) => {
            Err(anyhow!("--initial applies to the models register, cas and bank"))
        }
        (Kind::Register, None) => answer::of(&mut Register, question, lines),
        // `Register` is faster, but its keys always start empty.
        (Kind::Register | Kind::Cas, _) => answer::of(&mut Cas::new(initial), question, lines),
        (Kind::Bank, _) => answer::of(&mut Bank::new(initial)?, question, lines),
    }
}
