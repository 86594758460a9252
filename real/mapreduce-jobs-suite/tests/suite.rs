//! Runs the suite's tests by name. Select both packages, so that cargo builds the programs:
//! `cargo test -p mapreduce-jobs -p mapreduce-jobs-suite kill_coordinator`.

use std::path::Path;

use runner::{by_name, suites};

const SUITE: &str = env!("CARGO_BIN_EXE_mapreduce-suite");

runner::official! {
    crate::SUITE;
    part_1 "1":
        wc indexer map_parallelism reduce_parallelism job_count early_exit crash;
    mr "mr":
        TestWc TestIndexer TestMapParallel TestReduceParallel TestJobCount TestEarlyExit
        TestCrashWorker;
}

/// Defines a `#[test]` for each of these tests. Write `_` for a space in a name.
macro_rules! own_tests {
    ($($name:ident)+) => {
        const OWN_TESTS: &[&str] = &[$(stringify!($name)),+];
        $(
            #[test]
            fn $name() {
                by_name::run(SUITE, "1", stringify!($name));
            }
        )+
    };
}

own_tests! {
    known_answers one_worker more_workers_than_tasks more_files_than_workers empty_files
    strange_keys workers_leave_in_time options_agree tcp summary large_file ends_when_all_know
    kill_workers kill_coordinator checkpoint_spares_work stopped_worker no_half_output straggler
    crash_before_rename reported_twice bad_arguments bad_places bad_checkpoints changed_input
    job_fails few_descriptors full_disk names_of_bytes strangers signals workers_counted
    chained_jobs earlier_results killed_among_files other_directory older_checkpoint
    lines_as_grep_has_them encodings not_text too_large
}

/// Runs the lab's quick extra tests, and any test of this crate that the list above lacks.
#[test]
fn remaining_extra_tests() {
    let folder = Path::new(SUITE).parent().expect("a program is in a folder");
    let suites = suites::load_from_folder(folder);
    let suite = suites.iter().find(|suite| SUITE.ends_with(&suite.name)).expect("it was built");
    for case in suite.listing.tests.iter().filter(|case| case.part == "1") {
        let is_listed = OWN_TESTS.contains(&&*case.name.replace(' ', "_"));
        if (case.early || case.white_box) && !is_listed {
            by_name::run(SUITE, case.part, case.name);
        }
    }
}
