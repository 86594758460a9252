//! Runs the official tests by name, with `cargo test -p mapreduce-suite crash` or an editor's *Run*
//! button. Their code is in `../../mapreduce-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_mapreduce-suite");
    part_1 "1":
        wc indexer map_parallelism reduce_parallelism job_count early_exit crash;
    mr "mr":
        TestWc TestIndexer TestMapParallel TestReduceParallel TestJobCount TestEarlyExit
        TestCrashWorker;
}
