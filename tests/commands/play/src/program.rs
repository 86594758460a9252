//! The program with the test, and what one run of it did.

use std::{fs, io, path::Path, time::Instant};

use protocol::{Clock, Failure, FailureKind, Kind, Play, RunSpec, TestCase, TraceMode, schedule::Schedule};
use runner::{
    child,
    exit::{NOTHING_MATCHED, USAGE},
    order::order,
    select::select,
    suites::{self, Suite},
};
use serde::{Deserialize, Serialize};
use trace::Trace;

use crate::{
    cli,
    reading::Reading,
    steps::{self, Step},
};

/// How a run says that a line of its schedule meant nothing.
const NEVER: &str = "note: of the schedule, this never came about: ";

/// Bytes of a schedule: all that chance decides in the longest test is a tenth of it.
pub(crate) const SCHEDULE_BYTES_MAX: u64 = 16 << 20;

/// What the stage opens with.
pub(crate) struct First {
    pub(crate) case: TestCase,
    pub(crate) order: Order,
    /// What the schedule says of itself, and the steps that can follow.
    pub(crate) outline: Step,
    /// Whether chance decides what no schedule does, as in a run of `lab test`.
    pub(crate) is_by_chance: bool,
}

/// Why there is nothing to open.
pub(crate) struct Refusal {
    pub(crate) why: String,
    pub(crate) code: u8,
}

/// One run, as the page orders it.
#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Order {
    pub(crate) seed: u64,
    /// As a file has it.
    pub(crate) schedule: String,
    /// What it is to be called, if it is to be kept.
    #[serde(default)]
    pub(crate) name: String,
    /// From which moment on a fault is looked for, in milliseconds of the run's clock.
    #[serde(default)]
    pub(crate) at_ms: u64,
    /// How many faults more the runs of a page have at most.
    #[serde(default)]
    pub(crate) faults: usize,
}

/// What became of it.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Answer {
    /// Why the run failed, in its own words; none if it went well.
    failure: Option<String>,
    /// Lines of the schedule that meant nothing in this run.
    never: Vec<String>,
    /// The first line that cannot be read, from 1, and why. Then nothing was run.
    pub(crate) error: Option<(usize, String)>,
    /// It took so long on the wall.
    milliseconds: u64,
    /// What the diagram knows, as text: it is JSON already.
    #[serde(skip)]
    pub(crate) data: String,
}

impl First {
    /// Finds the test that is meant, and its first schedule.
    pub(crate) fn new(question: &cli::Play) -> Result<First, Refusal> {
        let usage = |why: String| Refusal { why, code: USAGE };
        let all = suites::cases();
        let stage = all.iter().find(|case| case.name == format!("TestPlay{}", question.test.to_uppercase()));
        let cases = match stage {
            Some(stage) => vec![*stage],
            None => select(&all, std::slice::from_ref(&question.test), true)
                .map_err(|unmatched| Refusal { why: unmatched.to_string(), code: NOTHING_MATCHED })?,
        };
        let [case] = cases[..] else {
            let names: Vec<String> =
                cases.iter().map(|case| format!("{}/{}", case.part, case.name)).collect();
            return Err(usage(format!(
                "one test is played at a time, and `{}` means {}",
                question.test,
                names.join(", ")
            )));
        };
        if case.real_clock || case.kind == Kind::Threaded {
            return Err(usage(format!(
                "{} runs on the real clock, where no run can be done again",
                case.name
            )));
        }
        let schedule = match &question.schedule {
            Some(file) => plain_text::read(file, SCHEDULE_BYTES_MAX)
                .map_err(|error| usage(format!("{} cannot be read: {error}", file.display())))?,
            None if stage.is_some() => beginning(case.part).to_owned(),
            None => String::new(),
        };
        let outline = steps::read(&schedule);
        let schedule = outline.schedule.clone();
        let is_by_chance = stage.is_none() && question.schedule.is_none();
        Ok(First {
            case,
            order: Order { seed: question.seed.unwrap_or(1), schedule, ..Order::default() },
            outline,
            is_by_chance,
        })
    }
}

/// What clients ask for where nobody has said anything yet.
fn beginning(part: &str) -> &'static str {
    match part {
        "2A" => include_str!("schedules/2A.schedule"),
        "2B" | "2C" => include_str!("schedules/2B.schedule"),
        "2D" => include_str!("schedules/2D.schedule"),
        "3A" => include_str!("schedules/3A.schedule"),
        "3B" => include_str!("schedules/3B.schedule"),
        "4A" => include_str!("schedules/4A.schedule"),
        "4B" => include_str!("schedules/4B.schedule"),
        _ => "",
    }
}

/// Why a run failed. Where a panic comes from is the half of it.
pub(crate) fn message_of(Failure { kind, message, file, line, .. }: Failure) -> String {
    if kind == FailureKind::Panic { format!("{file}:{line}: {message}") } else { message }
}

fn with(case: &TestCase, folder: &Path) -> Option<Suite> {
    suites::in_folder(folder).into_iter().find(|suite| suite.listing.tests.contains(case))
}

/// A program with the test that is played.
pub(crate) struct Program {
    pub(crate) suite: Suite,
    pub(crate) case: TestCase,
    /// What chance has decided in the run that was asked for, as a schedule: all runs begin with that, and the player has a say before it.
    chance: String,
}

impl Program {
    /// The one next to this program that has it.
    pub(crate) fn of(case: &TestCase) -> Option<Program> {
        Some(Program { suite: with(case, &suites::folder().ok()?)?, case: *case, chance: String::new() })
    }

    /// The same test in a program that has just been built.
    pub(crate) fn rebuilt(&self, folder: &Path) -> Option<Program> {
        Some(Program { suite: with(&self.case, folder)?, case: self.case, chance: self.chance.clone() })
    }

    /// Does a run by chance, and from now on all others by what chance has decided there.
    pub(crate) async fn begin_by_chance(&mut self, seed: u64) -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let noted = folder.path().join("noted");
        let usual = order(&self.case, seed, Clock::Virtual, TraceMode::Off, None);
        let spec = RunSpec { play: Play::Noted(noted.clone()), strict: true, ..usual };
        child::run(self.suite.command().into(), &spec, None).await;
        self.chance = fs::read_to_string(noted)?;
        Ok(())
    }

    /// How many decisions chance has made.
    pub(crate) fn decided_by_chance(&self) -> usize {
        self.chance.lines().count()
    }

    /// All that is decided in a run: what was asked for comes first, and so overrules chance.
    pub(crate) fn whole(&self, wanted: &Order) -> String {
        format!("{}{}", wanted.schedule, self.chance)
    }

    /// Does a run by its schedule, from its beginning.
    pub(crate) async fn run(&self, wanted: &Order) -> io::Result<Answer> {
        if let Err(error) = Schedule::read(&wanted.schedule) {
            return Ok(Answer { error: Some((error.line, error.why)), ..Answer::default() });
        }
        let (answer, trace) = self.traced(wanted).await?;
        Ok(Answer { data: trace::diagram::json(&trace, None)?, ..answer })
    }

    /// The same by a schedule that can be read, with the trace in the place of [`Answer::data`].
    pub(crate) async fn traced(&self, wanted: &Order) -> io::Result<(Answer, Trace)> {
        let (folder, begin) = (tempfile::tempdir()?, Instant::now());
        let schedule = folder.path().join("schedule");
        fs::write(&schedule, self.whole(wanted))?;
        let reading = Reading::begin(folder.path().join("trace"))?;
        let mode = TraceMode::Picture(reading.file.clone());
        let usual = order(&self.case, wanted.seed, Clock::Virtual, mode, None);
        let spec = RunSpec { play: Play::Schedule(schedule), strict: true, ..usual };
        let ended = child::run(self.suite.command().into(), &spec, None).await;
        let trace = reading.end().await?;
        let said = ended.output.text();
        let answer = Answer {
            failure: ended.record.failure.map(message_of),
            never: said
                .lines()
                .filter_map(|line| line.strip_prefix(NEVER))
                .filter(|line| wanted.schedule.contains(line))
                .map(str::to_owned)
                .collect(),
            error: None,
            data: String::new(),
            milliseconds: u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX),
        };
        Ok((answer, trace))
    }
}
