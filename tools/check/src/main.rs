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
//! at `run`.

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
    cli::{CheckArgs, ModelKind},
    format::Format,
    guess::ModelGuess,
    json::Json,
    lines::Line,
    models::{Cas, Kv, Register},
    versioned::Versioned,
};

/// The exit code. The outer error describes invalid input, and the inner error describes a failure
/// to write the output.
type CheckResult = Result<io::Result<u8>>;

fn main() -> ExitCode {
    run(&cli::parse()).into()
}

/// Reads the history, checks it, and prints the verdict. Returns the exit code.
fn run(args: &CheckArgs) -> u8 {
    if let Some(error) = args.out.as_ref().and_then(|page| may_replace(page, HISTORY_PAGE).err()) {
        note(&format!("error: {error}"));
        return USAGE;
    }
    match check_file(args) {
        Ok(written) => written.unwrap_or_else(|error| complain(&error)),
        Err(error) => {
            note(&format!("error: {}: {error:#}", args.history.display()));
            USAGE
        }
    }
}

fn check_file(args: &CheckArgs) -> CheckResult {
    let text = lines::text(&args.history)
        .map_err(|error| anyhow!(format::describe_unreadable(&args.history, &error)))?;
    let format = format::detect(&text)?;
    if format == Format::Operations {
        return check_operations(args, &text);
    }
    if args.model == Some(ModelKind::Versioned) {
        bail!("`--model versioned` needs our own format; see `lab check --help`");
    }
    let options =
        jepsen::Options { independent: args.independent, keep_extra_fields: args.out.is_some() };
    let lines = jepsen::read(&text, format, options)?;
    drop(text);
    let guess = lines.iter().fold(ModelGuess::default(), ModelGuess::with);
    let model = args.model.unwrap_or_else(|| announce(guess.model()));
    check(model, args, lines.into_iter().map(Ok)).map_err(|why| suggest(why, model, guess))
}

/// Checks a history in our own format, whose default model is `kv`. The lines are parsed again only
/// if the model does not fit.
fn check_operations(args: &CheckArgs, text: &str) -> CheckResult {
    if args.independent == Some(true) {
        bail!("--independent applies to Jepsen histories; this format has the field `key`");
    }
    let model = args.model.unwrap_or(ModelKind::Kv);
    check(model, args, lines::read(text)).or_else(|why| {
        let lines = lines::read(text).map_while(Result::ok);
        let guess = lines.fold(ModelGuess::default(), |guess, line| guess.with(&line));
        if args.model.is_none() && (!guess.allows(model) || args.initial.is_some()) {
            check(announce(guess.model()), args, lines::read(text))
        } else {
            Err(suggest(why, model, guess))
        }
    })
}

/// Prints a note that `model` was chosen automatically, and returns the model.
fn announce(model: ModelKind) -> ModelKind {
    note(&format!("note: using `--model {model}`, chosen from the operations in the history"));
    model
}

/// If the model `used` does not support the history's operations, extends the error message with a
/// suggestion of a model that does.
fn suggest(error: Error, used: ModelKind, guess: ModelGuess) -> Error {
    if guess.allows(used) { error } else { anyhow!("{error:#}; try `--model {}`", guess.model()) }
}

fn check(
    model: ModelKind,
    args: &CheckArgs,
    lines: impl Iterator<Item = Result<Line>>,
) -> CheckResult {
    let initial = args.initial.as_ref().filter(|initial| **initial != Json::Null);
    match (model, initial) {
        (ModelKind::Kv, None) => answer::of(&mut Kv, args, lines),
        (ModelKind::Versioned, None) => answer::of(&mut Versioned, args, lines),
        (ModelKind::Kv | ModelKind::Versioned, Some(_)) => {
            Err(anyhow!("--initial applies to the models register, cas and bank"))
        }
        (ModelKind::Register, None) => answer::of(&mut Register, args, lines),
        // `Register` is faster, but it does not support initial values, so use `Cas` here.
        (ModelKind::Register | ModelKind::Cas, _) => {
            answer::of(&mut Cas::new(initial), args, lines)
        }
        (ModelKind::Bank, _) => answer::of(&mut Bank::new(initial)?, args, lines),
    }
}
