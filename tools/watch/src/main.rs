//! `lab watch` builds and tests whenever a file is saved, starting with the last failure.
//!
//! | module | job |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `files` (in the library) | detects that a source file was saved |
//! | `next` | runs `make next` instead of tests, for `make watch` |
//! | `programs` | calls `lab` to list, run and explain tests |
//! | `keyboard` | reads the Enter key, which asks for a hint |
//! | `round` | chooses the order and the seeds of the runs |
//!
//! This is a separate program so that the first `make test-2A` need not compile it. It leaves
//! running and reporting to `lab`. Start reading at `WatchState::build_and_test_after_each_save`.

mod cli;
mod keyboard;
mod next;
mod programs;
mod round;

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    process::{ExitCode, Output},
};

use runner::{
    build::{self, BuildOutput},
    exit::{FAILED, USAGE_ERROR},
    output::{print_line, print_note, report_io_error},
    seed,
    signals::TerminationSignals,
    suites, workspace,
};
use tokio::runtime::Builder;

use watch::SourceWatcher;

use self::{keyboard::EnterKeyListener, round::FailedRunTracker};

fn main() -> ExitCode {
    runner::machine::install_resource_shortage_panic_hook();
    let code = watch(cli::parse());
    code.unwrap_or_else(|error| report_io_error(&error)).into()
}

/// Watches until the user presses Ctrl-C.
fn watch(args: cli::WatchArgs) -> io::Result<u8> {
    let Some(root) = workspace::find_root() else {
        print_note("error: there is no workspace of the labs in the current folder or above it");
        return Ok(USAGE_ERROR);
    };
    runner::usage::exit_if_dry_run();
    Builder::new_current_thread().enable_all().build()?.block_on(watch_until_signal(args, root))
}

async fn watch_until_signal(args: cli::WatchArgs, root: PathBuf) -> io::Result<u8> {
    let mut signals = TerminationSignals::new()?;
    let mut saved = SourceWatcher::start_watching(&root)?;
    if !args.next.is_empty() {
        return tokio::select! {
            code = signals.next() => Ok(code),
            code = next::check_after_each_save(&root, &args.next, &mut saved) => code,
        };
    }
    let programs = build::programs_needed_by_suites(
        args.patterns.iter().flat_map(|pattern| suites::crates_for_pattern(pattern)),
    );
    let mut watch = WatchState {
        args,
        root,
        programs,
        memory: FailedRunTracker::default(),
        keyboard: EnterKeyListener::new(),
    };
    tokio::select! {
        // When a signal arrives, `build_and_test_after_each_save` is dropped, which kills the
        // processes that it has started.
        code = signals.next() => Ok(code),
        code = watch.build_and_test_after_each_save(&mut saved) => code,
    }
}

/// The state of `lab watch` that is kept from one build to the next.
struct WatchState {
    args: cli::WatchArgs,
    root: PathBuf,
    programs: Vec<&'static str>,
    memory: FailedRunTracker,
    keyboard: EnterKeyListener,
}

impl WatchState {
    /// Builds and tests after every save. Returns only if no test matches the patterns.
    async fn build_and_test_after_each_save(
        &mut self,
        saved: &mut SourceWatcher,
    ) -> io::Result<u8> {
        loop {
            // The coming build includes all changes saved so far, so only later changes should
            // trigger another build.
            saved.discard_pending_changes();
            print_status("building");
            if let Some(built) = build::build(&self.root, &self.programs).await? {
                tokio::select! {
                    result = self.run_tests_until_failure(&built) => if let Some(code) = result? { return Ok(code) },
                    file = saved.wait_for_change() => {
                        self.print_saved_file_path(&file);
                        continue;
                    }
                }
            }
            let file = self.wait_for_saved_file(saved).await?;
            self.print_saved_file_path(&file);
        }
    }

    /// Waits until a file is saved. Meanwhile, each Enter shows the next level of the failed test's
    /// hint.
    async fn wait_for_saved_file(&mut self, saved: &mut SourceWatcher) -> io::Result<PathBuf> {
        self.keyboard.discard_typed_input();
        let Some(test) = self.memory.failing_run().map(|run| run.test.clone()) else {
            print_status("waiting for a file to be saved; Ctrl-C quits");
            return Ok(saved.wait_for_change().await);
        };
        print_status("waiting for a file to be saved; Enter shows a hint, Ctrl-C quits");
        for level in 1..=programs::HINT_LEVEL_COUNT {
            tokio::select! {
                file = saved.wait_for_change() => return Ok(file),
                () = self.keyboard.wait_for_enter() => print_line(&stdout_and_stderr(&programs::run_lab_hint(&self.root, &test, level).await?))?,
            }
        }
        Ok(saved.wait_for_change().await)
    }

    /// Runs tests until one fails. Returns an exit code if no test matches.
    async fn run_tests_until_failure(&mut self, built: &BuildOutput) -> io::Result<Option<u8>> {
        let folder = &built.folder;
        let tests = match programs::list_selected_tests(folder, &self.args).await? {
            Ok(tests) => tests,
            Err(error_output) => return Ok(Some(forward_error(&error_output))),
        };
        // With `--seed`, the user asks for that seed alone.
        let saved = if self.args.seed.is_some() {
            Vec::new()
        } else {
            round::saved_failing_runs(&self.root)
        };
        let runs =
            self.memory.plan_runs(&saved, &tests, self.args.seed.unwrap_or_else(seed::random));
        let (mut skipped, mut warned) = (BTreeSet::new(), BTreeSet::new());
        for run in &runs {
            let output = programs::run(&self.root, built, run, self.args.clock.name()).await?;
            let name = format!("{} (seed {})", run.test, run.seed);
            if !self.memory.record_result(run, output.status.success()) {
                print_line(&format!("FAIL  {name}\n{}", stdout_and_stderr(&output)))?;
                if let Some(line) = programs::next_milestone(&self.root, folder, &self.args).await?
                {
                    print_status(&format!("next is {line}"));
                }
                return Ok(None);
            }
            if let Some(why) = programs::skip_reason(run, &output) {
                print_line(&format!("SKIP  {name}: {why}"))?;
                skipped.insert(&run.test);
            } else if let Some(warning) = programs::extract_warning(&output) {
                // One bug usually shows in many tests, so only the first warning is printed.
                if warned.is_empty() {
                    print_line(&format!("ok    {name}\n{warning}"))?;
                } else {
                    print_line(&format!("ok    {name}, with a warning"))?;
                }
                warned.insert(&run.test);
            } else {
                print_line(&format!("ok    {name}"))?;
            }
        }
        let mut summary =
            format!("{} of {} tests passed", tests.len() - skipped.len(), tests.len());
        if !skipped.is_empty() {
            summary += &format!(", {} skipped", skipped.len());
        }
        if !warned.is_empty() {
            summary += &format!(", {} with a warning", warned.len());
        }
        let is_clean = skipped.is_empty() && warned.is_empty();
        print_status(&if is_clean { format!("all green: {summary}") } else { summary });
        if let Some(found) = programs::explore(&self.root, folder, &self.args).await? {
            print_status("but `lab explore`, which injects faults, found a failure:");
            print_line(&found)?;
        }
        Ok(None)
    }

    fn print_saved_file_path(&self, file: &Path) {
        print_status(&format!(
            "saved: {}",
            file.strip_prefix(&self.root).unwrap_or(file).display()
        ));
    }
}

/// Returns the standard output of a `lab` command, followed by its standard error.
fn stdout_and_stderr(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end().to_owned();
    format!("{}\n{}", text(&output.stdout), text(&output.stderr)).trim_end().to_owned()
}

/// Prints the error of a failed `lab list`, and returns its exit code.
fn forward_error(error_output: &Output) -> u8 {
    print_note(String::from_utf8_lossy(&error_output.stderr).trim_end());
    error_output.status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED)
}

fn print_status(what: &str) {
    print_note(&format!("--- {what}"));
}
