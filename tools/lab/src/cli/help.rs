//! The text that `--help` prints after the options.

/// The end of `lab --help` and of `lab test --help`.
pub(super) const EXIT_CODES_HELP: &str = "\
Exit codes:
  0    all runs passed
  1    some runs failed
  2    wrong usage, such as an invalid option or a trace file that cannot be written
  3    the build failed (from make and lab debug)
  4    no test matched
  5    not your code's fault: the machine lacks a resource, or the test framework failed
  130  interrupted by Ctrl-C (128 + the number of any other signal; 141 for a closed output pipe)";

/// The explanation of test patterns in `lab list --help` and `lab test --help`.
pub(super) const PATTERNS_HELP: &str = "\
Patterns:
  2A, kvsrv1, labrpc    the official tests of a part; with --extra, also its extra tests
  2                     all parts of Lab 2 of Spring 2022
  2022, 2026            all parts of that edition of the course
  TestFigure82C         an official name
  Figure8|Backup        a regular expression that matches anywhere in a name
  figure8_2c            the name of a Rust function
  2C/Figure8            any of these, restricted to one part or lab
Without a pattern, all parts of 2022 are selected. A name that matches in both editions selects
the test of 2022, unless a part is given: raft1/Figure8.

Environment: LAB_SEED, LAB_RUNS, LAB_JOBS, LAB_CLOCK and LAB_TIME_LIMIT set defaults for the
corresponding options. An empty variable counts as unset.
";

/// The end of `lab next --help`.
pub(super) const NEXT_HELP: &str = "\
`make next` chooses the lab, builds it, and runs this command. Each test of a rule must pass on four
seeds, and an official test or a test of Lab 1 on one. A seed that has failed is tried again until
it passes. Milestones do not affect verdicts or points.

Exit codes:
  0    the lab is finished, or the next milestone is a task that you have not begun
  1    your attempt at a milestone fails, your code panics or hangs, or an earlier milestone fails";

/// The end of `lab logs --help`.
pub(super) const LOGS_HELP: &str = "\
Colours are turned off if the output is not a terminal, or if NO_COLOR=1 is set. To keep them in a
pager: `CLICOLOR_FORCE=1 lab logs FILE | less -RS`.

Exit codes:
  0    success; --first-bad found nothing wrong, or --diff found no difference
  1    --first-bad found a wrong event, or --diff found a difference
  2    wrong usage, the file is not a trace of this version, or the columns do not fit";

/// The end of `lab view --help`.
pub(super) const VIEW_HELP: &str = "\
Keys on the page:
  + -    zoom in and out            0      show the whole run        arrows  move
  n p    next and previous event    j k    next and previous server  /       search
  s      next wrong event           e      next election             f       the failure
  q      fold quiet or repetitive periods                            Esc     clear the selection
To link to a time, in seconds: FILE.html#t=0.522&span=0.01&event=LEADER

Exit codes:
  0    the page was written; damaged lines of the trace are reported and skipped
  2    the file is not a trace of this version, or the page cannot be written";

/// The end of `lab why --help`.
pub(super) const WHY_HELP: &str = "\
The answer is based on the messages between the servers, so it works for any Raft whose RPCs have
the fields of Figure 2.

  lab why --server 2 --at 3.2 --test TestBackup2B --seed 4711
  lab why --server 2 --at 3.2 trace.jsonl
  lab why --server 2 --not committed --index 5 trace.jsonl

Exit codes: 0 answered; 2 wrong usage, or the run has no such server or time; otherwise as for
`lab test`.";

/// The end of `lab hint --help`.
pub(super) const HINT_HELP: &str = "\
Try level 1 first, because it is often enough to know what the test does. No level contains code.

  lab hint TestBackup2B                what it checks
  lab hint TestBackup2B --level 2      which rule is usually broken when it fails
  lab hint TestBackup2B --level all    all three levels, including what to read
  lab hint 2B                          level 1 of every test of the part
  lab hint TestVoteOfOldTerm2A         the goal of an extra test (see lab list --extra)

Exit codes: 0 success, 2 wrong usage, 4 no official test matched.";

/// The end of `lab doctor --help`.
pub(super) const DOCTOR_HELP: &str = "\
Each line starts with `ok`, `missing` (the labs need it) or `optional`. Every problem is followed
by a command that fixes it. Short test runs confirm that tests pass on this machine, that std::time
shows virtual time, and that a seed always gives the same run.

Exit codes: 0 the machine is ready, 1 something is missing.";

/// The end of `lab scenario --help`.
pub(super) const SCENARIO_HELP: &str = "\
Each scenario is a short test on the virtual clock, which fails if the servers do not behave as the
answer says. The run is saved as a trace for `lab logs`, and as a diagram.

  lab scenario                         list the scenarios
  lab scenario two-leaders             play one, with the seed that the documentation uses
  lab scenario two-leaders --seed 7    play it with another seed; the answer stays the same

Exit codes:
  0    the servers behaved as the answer says
  1    the servers behaved differently; see the report
  2    wrong usage, or a file cannot be written
  4    this build has no scenario of that name
  5    the test framework failed";

/// The end of `lab debug --help`.
pub(super) const DEBUG_HELP: &str = "\
The test runs in the process that the debugger starts, without a time limit. The virtual clock
stops at a breakpoint, so the run has the same events as without a debugger. The environment
variable DEBUGGER names the debugger; the default is the first of rust-gdb, rust-lldb, gdb and lldb
that is installed.

Exit codes: 2 wrong usage, 3 the build failed, 4 no test matched, 5 no debugger was found;
otherwise the debugger's exit code.";
