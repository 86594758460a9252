//! Writes a single pass in the format of `go test`, so that scripts made for the course's tests can
//! read it.

use std::io::{self, Write};

use protocol::{Failure, Message, TestCase};
use runner::{
    child::Step,
    words::{clock_name, clock_option, package_end, pass_line, passed_line, title_line},
};

use super::{
    plan::{Job, Plan},
    report::{Outcome, Reporter, Totals},
};
use crate::failure::report;

/// Writes runs in the order of the plan, whatever order they finish in. The first unfinished run is
/// written as it progresses, and later runs are buffered.
pub(super) struct Official<W> {
    out: W,
    slots: Vec<Slot>,
    /// The index of the first unfinished run.
    current: usize,
    package: Package,
    /// Packages whose official tests are all run.
    whole: Vec<&'static str>,
}

/// A run and its buffered output.
struct Slot {
    case: TestCase,
    text: String,
    end: Option<End>,
}

#[derive(Clone, Copy)]
struct End {
    passed: bool,
    skipped: bool,
    seconds: f64,
}

/// The tests since the last `ok` or `FAIL` line.
#[derive(Default)]
struct Package {
    seconds: f64,
    failed: bool,
    /// Whether at least one of them was not skipped.
    is_played: bool,
}

impl<W: Write> Official<W> {
    pub(super) fn new(out: W, plan: &Plan) -> Self {
        let slot = |case: &TestCase| Slot { case: *case, text: String::new(), end: None };
        let slots = plan.cases.iter().map(slot).collect();
        Self { out, slots, current: 0, package: Package::default(), whole: plan.whole.clone() }
    }

    fn slot(&mut self, index: u64) -> &mut Slot {
        let index = usize::try_from(index).expect("one run per test fits into memory");
        &mut self.slots[index]
    }

    /// Writes all output that is not waiting for an earlier run.
    fn catch_up(&mut self) -> io::Result<()> {
        while let Some(slot) = self.slots.get_mut(self.current) {
            self.out.write_all(std::mem::take(&mut slot.text).as_bytes())?;
            let Some(end) = slot.end else { break };
            self.package.seconds += end.seconds;
            self.package.failed |= !end.passed;
            self.package.is_played |= !end.skipped;
            self.current += 1;
            self.end_package()?;
        }
        self.out.flush()
    }

    /// Closes the package if the run just written was its last.
    fn end_package(&mut self) -> io::Result<()> {
        let package = self.slots[self.current - 1].case.package();
        if self.slots.get(self.current).is_some_and(|next| next.case.package() == package) {
            return Ok(());
        }
        let Package { seconds, failed, is_played } = std::mem::take(&mut self.package);
        if !is_played {
            return writeln!(self.out, "SKIP\t{package}\t{seconds:.3}s");
        }
        self.out.write_all(
            package_end(package, seconds, failed, self.whole.contains(&package)).as_bytes(),
        )
    }

    /// Flushes the output that is buffered behind a run that will never finish.
    fn give_up(&mut self) -> io::Result<()> {
        for slot in self.slots.iter_mut().skip(self.current) {
            self.out.write_all(std::mem::take(&mut slot.text).as_bytes())?;
        }
        Ok(())
    }
}

impl<W: Write> Reporter for Official<W> {
    fn start(&mut self, plan: &Plan) -> io::Result<()> {
        let (seed, clock) = (plan.seed, plan.clock);
        writeln!(
            self.out,
            "seed {seed} ({}; replay with SEED={seed}{})",
            clock_name(plan.clock_of_all()),
            clock_option(clock)
        )?;
        self.out.flush()
    }

    fn wants_steps(&self) -> bool {
        true
    }

    fn step(&mut self, index: u64, step: Step) -> io::Result<()> {
        let text = step.printed.text() + &step_line(&step.message);
        self.slot(index).text += &text;
        self.catch_up()
    }

    fn finished(&mut self, job: &Job, outcome: Outcome, _totals: &Totals) -> io::Result<()> {
        let (passed, seconds) = (outcome.passed(), outcome.record.seconds);
        let skipped = outcome.why_skipped().is_some();
        // A skipped run has already reported that as its last step, and its report is empty.
        let mut text = if passed && !skipped {
            pass_line(job.case.title, job.case.name, seconds)
        } else {
            report(job, &outcome)
        };
        text.insert_str(0, &without_echo(outcome.output.text(), outcome.record.failure.as_ref()));
        let slot = self.slot(job.index);
        slot.text += &text;
        slot.end = Some(End { passed, skipped, seconds });
        self.catch_up()
    }

    fn close(&mut self, totals: &Totals) -> io::Result<()> {
        self.give_up()?;
        if totals.interrupted.is_some() {
            self.out.write_all(totals.table.text().as_bytes())?;
        }
        self.out.write_all(totals.closing().as_bytes())?;
        self.out.flush()
    }
}

/// Returns the run's output without the panic message that the report repeats.
fn without_echo(printed: String, failure: Option<&Failure>) -> String {
    let Some(Failure { file, line, message, .. }) = failure else { return printed };
    printed.replacen(&format!("panic at {file}:{line}: {message}\n"), "", 1)
}

fn step_line(message: &Message) -> String {
    match message {
        Message::Begin(title) => title_line(title),
        Message::Passed(section) => passed_line(section),
        Message::Alive | Message::Done(_) => String::new(),
    }
}
