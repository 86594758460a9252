//! Exit codes of the commands, as `lab --help` lists them.

/// All runs passed.
pub const PASSED: u8 = 0;
/// At least one run failed.
pub const FAILED: u8 = 1;
/// The command line was invalid.
pub const USAGE_ERROR: u8 = 2;
/// The code under test does not build.
pub const BUILD_FAILED: u8 = 3;
/// No test matches the pattern.
pub const NOTHING_MATCHED: u8 = 4;
/// The test framework is at fault: it found non-determinism, or a run could not be started because
/// the machine lacks a resource.
pub const HARNESS_FAULT: u8 = 5;
/// Our output was closed by its reader. Shells report this code for a process killed by SIGPIPE.
pub const BROKEN_PIPE: u8 = 141;
