//! `lab check` decides whether a recorded history is linearizable.
//!
//! | module | job |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `format` | detects the format of the file |
//! | `lines` | reads our own format |
//! | `jepsen`, `edn`, `clojure` | read Jepsen and Maelstrom histories |
//! | `json` | compares values exactly |
//! | `guess` | chooses a model from the operations |
//! | `models`, `bank`, `versioned` | translate operations for a model |
//! | `origin` | finds the writes of a value that no order explains |
//! | `answer` | prints the verdict and writes the page |
//!
//! This is a separate program, so that a student who tests a lab need not compile it. Start reading
//! at `run`.

mod answer;
mod bank;
mod cli;
mod clojure;
mod edn;
mod format;
mod guess;
mod jepsen;
mod json;
mod lines;
mod models;
mod origin;
mod versioned;

use std::{io, process::ExitCode};

use anyhow::{Error, Result, anyhow, bail};
use runner::{
    exit::USAGE_ERROR,
    output::{print_note, report_io_error},
    replace::{HISTORY_PAGE_MARKER, check_may_overwrite},
};

use self::{
    bank::BankTranslator,
    cli::{CheckArgs, ModelKind},
    format::Format,
    guess::ModelGuess,
    json::Json,
    lines::HistoryLine,
    models::{CasTranslator, KvTranslator, RegisterTranslator},
    versioned::VersionedTranslator,
};

/// The exit code. The outer error describes invalid input, and the inner error describes a failure
/// to write the output.
type CheckResult = Result<io::Result<u8>>;

fn main() -> ExitCode {
    let args = cli::parse();
    runner::usage::exit_if_dry_run();
    run(&args).into()
}

/// Reads the history, checks it, and prints the verdict. Returns the exit code.
fn run(args: &CheckArgs) -> u8 {
    if let Some(error) =
        args.out.as_ref().and_then(|page| check_may_overwrite(page, HISTORY_PAGE_MARKER).err())
    {
        print_note(&format!("error: {error}"));
        return USAGE_ERROR;
    }
    match check_file(args) {
        Ok(written) => written.unwrap_or_else(|error| report_io_error(&error)),
        Err(error) => {
            print_note(&format!("error: {}: {error:#}", args.history.display()));
            USAGE_ERROR
        }
    }
}

fn check_file(args: &CheckArgs) -> CheckResult {
    let text = lines::read_file_or_stdin(&args.history)?;
    let format = format::detect(&text)?;
    if format == Format::Operations {
        return check_operations(args, &text);
    }
    if args.model == Some(ModelKind::Versioned) {
        bail!(
            "`--model versioned` cannot check Jepsen histories; it needs one JSON object per \
            operation, as `lab check --help` describes"
        );
    }
    let options =
        jepsen::Options { independent: args.independent, keep_extra_fields: args.out.is_some() };
    let lines = jepsen::read(&text, format, options)?;
    drop(text);
    let guess = lines.iter().fold(ModelGuess::default(), ModelGuess::with_operation);
    let model = args.model.unwrap_or_else(|| announce_chosen_model(guess.model()));
    check_with_model(model, args, lines.into_iter().map(Ok))
        .map_err(|why| add_model_suggestion(why, model, guess))
}

/// Checks a history in our own format, whose default model is `kv`. The lines are parsed again only
/// if the model does not fit.
fn check_operations(args: &CheckArgs, text: &str) -> CheckResult {
    if args.independent == Some(true) {
        bail!("--independent applies only to Jepsen histories; in this file, use the field `key`");
    }
    let model = args.model.unwrap_or(ModelKind::Kv);
    check_with_model(model, args, lines::read(text)).or_else(|why| {
        let lines = lines::read(text).map_while(Result::ok);
        let guess = lines.fold(ModelGuess::default(), |guess, line| guess.with_operation(&line));
        if args.model.is_none() && (!guess.is_compatible_with(model) || args.initial.is_some()) {
            check_with_model(announce_chosen_model(guess.model()), args, lines::read(text))
        } else {
            Err(add_model_suggestion(why, model, guess))
        }
    })
}

/// Prints a note that `model` was chosen automatically, and returns the model.
fn announce_chosen_model(model: ModelKind) -> ModelKind {
    print_note(&format!(
        "note: using `--model {model}`, chosen from the operations in the history"
    ));
    model
}

/// If the model `used` does not support the history's operations, extends the error message with a
/// suggestion of a model that does.
fn add_model_suggestion(error: Error, used: ModelKind, guess: ModelGuess) -> Error {
    if guess.is_compatible_with(used) {
        error
    } else {
        anyhow!("{error:#}; try `--model {}`", guess.model())
    }
}

fn check_with_model(
    model: ModelKind,
    args: &CheckArgs,
    lines: impl Iterator<Item = Result<HistoryLine>>,
) -> CheckResult {
    let initial = args.initial.as_ref().filter(|initial| **initial != Json::Null);
    match (model, initial) {
        (ModelKind::Kv, None) => answer::check_and_print_verdict(&mut KvTranslator, args, lines),
        (ModelKind::Versioned, None) => {
            answer::check_and_print_verdict(&mut VersionedTranslator, args, lines)
        }
        (ModelKind::Kv | ModelKind::Versioned, Some(_)) => {
            Err(anyhow!("--initial applies only to the models register, cas and bank"))
        }
        (ModelKind::Register, None) => {
            answer::check_and_print_verdict(&mut RegisterTranslator, args, lines)
        }
        // `RegisterTranslator` is faster, but it does not support initial values, so use
        // `CasTranslator` here.
        (ModelKind::Register | ModelKind::Cas, _) => {
            answer::check_and_print_verdict(&mut CasTranslator::new(initial), args, lines)
        }
        (ModelKind::Bank, _) => {
            answer::check_and_print_verdict(&mut BankTranslator::new(initial)?, args, lines)
        }
    }
}
