//! `lab check`: was a recorded history linearizable?
//!
//! | file | its question |
//! | --- | --- |
//! | `cli` | what was asked for? |
//! | `lines` | what does the file say? |
//! | `json` | which values are the same? |
//! | `models`, `bank` | what is a line in the words of the model? |
//! | `answer` | what is printed, and drawn? |
//!
//! A program of its own, next to `lab`: a student who tests a lab need not compile it. Start reading at `decide`.

mod answer;
mod bank;
mod cli;
mod json;
mod lines;
mod models;

use std::process::ExitCode;

use runner::{
    exit::USAGE,
    output::{complain, note},
    replace::{HISTORY_PAGE, may_replace},
};

use self::{
    bank::Bank,
    cli::{Kind, Question},
    models::{Cas, Kv, Register},
};

fn main() -> ExitCode {
    decide(&cli::parse()).into()
}

/// Reads the history, checks it, prints what was found. Returns the exit code.
fn decide(question: &Question) -> u8 {
    if let Some(complaint) = question.out.as_ref().and_then(|page| may_replace(page, HISTORY_PAGE).err()) {
        note(&format!("error: {complaint}"));
        return USAGE;
    }
    let text = match lines::text(&question.history) {
        Ok(text) => text,
        Err(error) => return refuse(question, &error.to_string()),
    };
    let checked = match question.model {
        Kind::Kv => answer::of(&mut Kv, question, &text),
        Kind::Register => answer::of(&mut Register, question, &text),
        Kind::Cas => answer::of(&mut Cas::default(), question, &text),
        Kind::Bank => answer::of(&mut Bank::default(), question, &text),
    };
    match checked {
        Ok(written) => written.unwrap_or_else(|error| complain(&error)),
        Err(complaint) => refuse(question, &complaint),
    }
}

/// A file that cannot be understood: says what is wrong, and where.
fn refuse(question: &Question, complaint: &str) -> u8 {
    note(&format!("error: {}: {complaint}", question.history.display()));
    USAGE
}
