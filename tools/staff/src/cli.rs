//! The command line.

use std::{
    num::{NonZeroU64, NonZeroUsize},
    path::PathBuf,
};

use clap::{Args, CommandFactory, Parser, Subcommand};
use runner::usage;

use crate::hand_out;

#[derive(Parser)]
#[command(
    name = "lab",
    version,
    about = "Creates handouts, grades submissions, and checks the tests themselves"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// What to do.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Create a workspace in which one lab is left for a student to write
    #[command(after_help = handout::command::HELP)]
    Handout(hand_out::Options),
    /// Run the mutation tests, which put typical bugs into the reference and find a test for each
    #[command(after_help = ZOO)]
    Zoo(Zoo),
    /// Compare the figures of the official tests with those that the course has published
    #[command(after_help = STATISTICS)]
    Statistics(Statistics),
    /// Grade a submission or this workspace, and write the reports
    #[command(after_help = grading::HELP)]
    Grade(grading::Options),
    /// Grade every submission in a folder, and write a summary table
    #[command(after_help = grading::BATCH_HELP)]
    GradeAll(grading::BatchOptions),
    /// Override a student's points, with a reason
    #[command(after_help = grading::ACCEPT_HELP)]
    GradeAccept(grading::AcceptOptions),
    /// Show which points differ between two gradings of a submission or a class, and why
    #[command(after_help = grading::COMPARE_HELP)]
    GradeCompare(grading::CompareOptions),
    /// Show one part of a grade as a step of a CI workflow, which fails if the part lost points
    #[command(after_help = grading::STEP_HELP)]
    GradeStep(grading::StepOptions),
}

/// `lab zoo`.
#[derive(Args)]
pub(crate) struct Zoo {
    /// Mutants, or folders of them [default: all]
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// Seeds after which a mutant counts as undetected
    #[arg(long, value_name = "N", default_value = "300")]
    pub(crate) seeds: NonZeroU64,
    /// The same for the official tests alone, if an extra test has detected the mutant
    #[arg(long, value_name = "N", default_value = "30")]
    pub(crate) official_seeds: NonZeroU64,
    /// First seed
    #[arg(long, value_name = "S", default_value = "1")]
    pub(crate) seed: u64,
    /// The number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    pub(crate) jobs: Option<NonZeroUsize>,
    /// Take the result of an earlier call where the mutant is still the same
    #[arg(long)]
    pub(crate) resume: bool,
    /// The same, but try nothing: what is known, and the names of the others
    #[arg(long, conflicts_with_all = ["resume", "search"])]
    pub(crate) known: bool,
    /// Explore bounded scenarios of each, and shrink what the tests find
    #[arg(long)]
    pub(crate) search: bool,
    /// With --search, only every N-th mutant: a sample
    #[arg(long, value_name = "N", default_value = "1", requires = "search")]
    pub(crate) every: NonZeroUsize,
    /// Try nothing, but write each as a submission into this new folder: a class to try a grader on
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["resume", "known", "search", "markdown"])]
    pub(crate) submissions: Option<PathBuf>,
    /// Write the table as a page of the documentation, and the results next to the mutants, for --resume
    #[arg(long, value_name = "FILE")]
    pub(crate) markdown: Option<PathBuf>,
}

/// `lab statistics`.
#[derive(Args)]
pub(crate) struct Statistics {
    /// Runs per test, of which the median counts
    #[arg(long, value_name = "N", default_value = "20")]
    pub(crate) runs: NonZeroU64,
    /// First seed
    #[arg(long, value_name = "S", default_value = "1")]
    pub(crate) seed: u64,
    /// Write the tables as a page of the documentation
    #[arg(long, value_name = "FILE")]
    pub(crate) markdown: Option<PathBuf>,
}

/// Reads the command line, or ends the process with clap's message (help: 0, bad usage: 2).
pub(crate) fn parse() -> Command {
    usage::parse::<Cli>(Cli::command()).command
}

const STATISTICS: &str = "\
Runs the official tests of Labs 2 to 4 on the virtual clock. What the course has published, and why we differ,
is in tools/staff/src/statistics/course.toml.

  lab statistics                                    theirs / ours, one line per test
  lab statistics --markdown docs/src/statistics.md  and the page of the documentation

Exit codes:
  0    every difference of more than half has its reason
  1    one has none, or a reason explains nothing, or a test fails
  2    wrong usage, or FILE cannot be written";

const ZOO: &str = "\
Each mutant is a file below tests/mutants: one error in the reference. It is put into a copy of the
workspace below target/zoo, built, and tested seed by seed until the first failure. What is harmless must pass.

  lab zoo                                all of them
  lab zoo raft lab-4/shards-never-deleted
                                         a folder, or one mutant
  lab zoo --resume --markdown docs/src/mutation-tests.md
                                         what has not been done yet; then the page of the documentation

Exit codes:
  0    every mutant was detected, and nothing harmless
  1    a mutant is undetected, or something harmless fails
  2    wrong usage: no such mutant, or one that does not fit the reference any more
  3    a mutant does not build
  130  interrupted by Ctrl-C; go on with --resume";
