//! `lab watch`: at every save, build and run again, what failed first.
//!
//! | file | its question |
//! | --- | --- |
//! | `cli` | what was asked for? |
//! | `files`, of the library | was a source file saved? |
//! | `programs` | which tests are there now, and does this one pass? |
//! | `keyboard` | does anybody want a hint? |
//! | `round` | which test comes next, with which seed? |
//!
//! This is a separate program so that the first `make test-2A` need not compile it. It leaves running
//! and reporting to `lab`. Start reading at `Watch::go_on`.

mod cli;
mod keyboard;
mod programs;
mod round;

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    process::{ExitCode, Output},
};

use runner::{
    build,
    exit::{FAILED, USAGE},
    output::{complain, line, note},
    seed,
    signals::Signals,
    suites, workspace,
};
use tokio::runtime::Builder;

use watch::Saved;

use self::{keyboard::Keyboard, round::Memory};

fn main() -> ExitCode {
    runner::machine::explain_panics();
    let code = watch(cli::parse());
    code.unwrap_or_else(|error| complain(&error)).into()
}

/// Watches until somebody presses Ctrl-C.
fn watch(question: cli::Watch) -> io::Result<u8> {
    let Some(root) = workspace::find() else {
        note("error: there is no workspace with a folder `tests` here or above: nothing to watch");
        return Ok(USAGE);
    };
    Builder::new_current_thread().enable_all().build()?.block_on(conduct(question, root))
}

async fn conduct(question: cli::Watch, root: PathBuf) -> io::Result<u8> {
    let mut signals = Signals::new()?;
    let mut saved = Saved::below(&root)?;
    let programs =
        build::programs(question.patterns.iter().flat_map(|pattern| suites::of_pattern(pattern)));
    let mut watch =
        Watch { question, root, programs, memory: Memory::default(), keyboard: Keyboard::new() };
    tokio::select! {
        // Dropping the other side ends whatever it has started.
        code = signals.next() => Ok(code),
        code = watch.go_on(&mut saved) => code,
    }
}

struct Watch {
    question: cli::Watch,
    root: PathBuf,
    programs: Vec<&'static str>,
    memory: Memory,
    keyboard: Keyboard,
}

impl Watch {
    /// Round after round. Ends by itself only if there is nothing to run.
    async fn go_on(&mut self, saved: &mut Saved) -> io::Result<u8> {
        loop {
            // What is saved from now on may not be in this build.
            saved.forget();
            say("building");
            if let Some(folder) = build::build(&self.root, &self.programs).await? {
                tokio::select! {
                    ended = self.round(&folder) => if let Some(code) = ended? { return Ok(code) },
                    file = saved.next() => {
                        self.say_saved(&file);
                        continue;
                    }
                }
            }
            let file = self.wait(saved).await?;
            self.say_saved(&file);
        }
    }

    /// Waits until a file is saved. Meanwhile each Enter shows one level more of the hint for the test that has failed.
    async fn wait(&mut self, saved: &mut Saved) -> io::Result<PathBuf> {
        self.keyboard.forget();
        let Some(test) = self.memory.failing().map(|run| run.test.clone()) else {
            say("waiting for a file to be saved; Ctrl-C ends");
            return Ok(saved.next().await);
        };
        say("waiting for a file to be saved; Enter shows a hint, Ctrl-C ends");
        for level in 1..=programs::HINT_LEVELS {
            tokio::select! {
                file = saved.next() => return Ok(file),
                () = self.keyboard.enter() => line(&report(&programs::hint(&self.root, &test, level).await?))?,
            }
        }
        Ok(saved.next().await)
    }

    /// Runs tests until one fails. Returns an exit code if there are none.
    async fn round(&mut self, folder: &Path) -> io::Result<Option<u8>> {
        let tests = match programs::tests(folder, &self.question).await? {
            Ok(tests) => tests,
            Err(complaint) => return Ok(Some(refused(&complaint))),
        };
        let runs = self.memory.round(&tests, self.question.seed.unwrap_or_else(seed::random));
        let (mut skipped, mut warned) = (BTreeSet::new(), BTreeSet::new());
        for run in &runs {
            let output = programs::run(&self.root, folder, run, self.question.clock.name()).await?;
            let name = format!("{} (seed {})", run.test, run.seed);
            if !self.memory.ended(run, output.status.success()) {
                line(&format!("FAIL  {name}\n{}", report(&output)))?;
                return Ok(None);
            }
            if let Some(why) = programs::why_skipped(run, &output) {
                line(&format!("SKIP  {name}: {why}"))?;
                skipped.insert(&run.test);
            } else if let Some(warning) = programs::warning(&output) {
                // One bug usually shows in many tests, so only the first warning is printed.
                if warned.is_empty() {
                    line(&format!("ok    {name}\n{warning}"))?;
                } else {
                    line(&format!("ok    {name}, with a warning"))?;
                }
                warned.insert(&run.test);
            } else {
                line(&format!("ok    {name}"))?;
            }
        }
        let mut summary = format!("{} of {} tests passed", tests.len() - skipped.len(), tests.len());
        if !skipped.is_empty() {
            summary += &format!(", {} skipped", skipped.len());
        }
        if !warned.is_empty() {
            summary += &format!(", {} with a warning", warned.len());
        }
        let is_clean = skipped.is_empty() && warned.is_empty();
        say(&if is_clean { format!("all green: {summary}") } else { summary });
        if let Some(found) = programs::explore(&self.root, folder, &self.question).await? {
            say("but a bounded scenario fails:");
            line(&found)?;
        }
        Ok(None)
    }

    fn say_saved(&self, file: &Path) {
        say(&format!("saved: {}", file.strip_prefix(&self.root).unwrap_or(file).display()));
    }
}

/// What a failed run has to say, the hint included.
fn report(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end().to_owned();
    format!("{}\n{}", text(&output.stdout), text(&output.stderr)).trim_end().to_owned()
}

/// The new build knows no such test, and has said so.
fn refused(complaint: &Output) -> u8 {
    note(String::from_utf8_lossy(&complaint.stderr).trim_end());
    complaint.status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED)
}

fn say(what: &str) {
    note(&format!("--- {what}"));
}
