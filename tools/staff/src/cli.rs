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

/// The subcommands.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Create a workspace in which all labs, or one, are left for a student to write
    #[command(after_help = handout::command::HELP)]
    Handout(hand_out::Options),
    /// Run the mutation tests, which put typical bugs into the reference and find a test for each
    #[command(after_help = MUTATION_TEST_HELP)]
    Zoo(MutationTestArgs),
    /// Compare the figures of the official tests with those that the course has published
    #[command(after_help = STATISTICS_HELP)]
    Statistics(StatisticsArgs),
    /// Grade a submission or this workspace, and write the reports
    #[command(after_help = grading::HELP)]
    Grade(grading::Options),
    /// Grade every submission in a folder, and write a summary table
    #[command(after_help = grading::BATCH_HELP)]
    GradeAll(grading::BatchOptions),
    /// Override a student's points, choose an upload, or confirm an open question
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
pub(crate) struct MutationTestArgs {
    /// The mutants to run, or folders of mutants [default: all]
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// The number of seeds after which a mutant counts as undetected
    #[arg(long, value_name = "N", default_value = "300")]
    pub(crate) seeds: NonZeroU64,
    /// The number of seeds to try with the official tests alone, if an extra test detected the
    /// mutant
    #[arg(long, value_name = "N", default_value = "30")]
    pub(crate) official_seeds: NonZeroU64,
    /// First seed
    #[arg(long, value_name = "S", default_value = "1")]
    pub(crate) seed: u64,
    /// The number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    pub(crate) jobs: Option<NonZeroUsize>,
    /// Reuse the result in target/zoo of each mutant that has not changed, even if the tests have
    #[arg(long)]
    pub(crate) resume: bool,
    /// Run nothing. Print the results in target/zoo, and list the mutants that have none
    #[arg(long, conflicts_with_all = ["resume", "search"])]
    pub(crate) known: bool,
    /// Run the mutants with the oldest results for about this long, and then act like --known
    #[arg(long, value_name = "MINUTES", conflicts_with_all = ["resume", "known", "search", "submissions"])]
    pub(crate) refresh: Option<u64>,
    /// Also run `lab explore` on each mutant, and shrink the failures that its tests find
    #[arg(long)]
    pub(crate) search: bool,
    /// With --search, use only every N-th mutant
    #[arg(long, value_name = "N", default_value = "1", requires = "search")]
    pub(crate) every: NonZeroUsize,
    /// Run nothing. Write each mutant as a submission into this new folder, for trying out a grader
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["resume", "known", "search", "markdown"])]
    pub(crate) submissions: Option<PathBuf>,
    /// Also write the results as a Markdown table
    #[arg(long, value_name = "FILE")]
    pub(crate) markdown: Option<PathBuf>,
}

/// `lab statistics`.
#[derive(Args)]
pub(crate) struct StatisticsArgs {
    /// The number of runs per test. The median is compared
    #[arg(long, value_name = "N", default_value = "20")]
    pub(crate) runs: NonZeroU64,
    /// First seed
    #[arg(long, value_name = "S", default_value = "1")]
    pub(crate) seed: u64,
    /// Write the tables as a page of the documentation
    #[arg(long, value_name = "FILE")]
    pub(crate) markdown: Option<PathBuf>,
}

/// Parses the command line. Exits with status 0 after `--help`, and with 2 after a usage error.
pub(crate) fn parse() -> Command {
    usage::parse::<Cli>(Cli::command()).command
}

const STATISTICS_HELP: &str = "\
Runs the official tests of Labs 2 to 4 on the virtual clock. The course's published figures, and the
reasons why ours differ, are in tools/staff/src/statistics/course.toml.

  lab statistics                           print both figures, one line per test
  lab statistics --markdown statistics.md  also write tables with explanations

Exit codes:
  0    every difference of more than half has a recorded reason
  1    such a difference has no reason, a reason is no longer needed, or a test fails
  2    usage error, or FILE cannot be written";

/// The end of `lab zoo --help`.
const MUTATION_TEST_HELP: &str = "\
Each mutant is a file below tests/mutants that describes one bug. The bug is put into a copy of the
workspace below target/zoo, which is built and tested seed by seed until the first failure. The
mutants that are marked as harmless must pass.

  lab zoo                                run all mutants
  lab zoo raft shardkv/shards-never-deleted
                                         run a folder of mutants, or a single mutant
  lab zoo --resume --markdown zoo.md     run those without a result, then write a table

Exit codes:
  0    every bug was detected, and every harmless mutant passed
  1    a bug was not detected, or a harmless mutant failed
  2    usage error: there is no such mutant, or it no longer matches the reference
  3    a mutant does not compile
  130  interrupted by Ctrl-C; continue with --resume";
