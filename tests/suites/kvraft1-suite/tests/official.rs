//! Runs the official tests by name, with `cargo test -p kvraft1-suite` or an editor's *Run*
//! button. Their code is in `../../kvraft1-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_kvraft1-suite");
    rsm1 "rsm1":
        TestBasic4A TestConcurrent4A TestLeaderFailure4A TestLeaderPartition4A TestRestartReplay4A
        TestShutdown4A TestRestartSubmit4A TestSnapshot4C;
    kvraft1 "kvraft1":
        TestBasic4B TestSpeed4B TestConcurrent4B TestUnreliable4B TestOnePartition4B
        TestManyPartitionsOneClient4B TestManyPartitionsManyClients4B TestPersistOneClient4B
        TestPersistConcurrent4B TestPersistConcurrentUnreliable4B TestPersistPartition4B
        TestPersistPartitionUnreliable4B TestPersistPartitionUnreliableLinearizable4B
        TestSnapshotRPC4C TestSnapshotSize4C TestSpeed4C TestSnapshotRecover4C
        TestSnapshotRecoverManyClients4C TestSnapshotUnreliable4C TestSnapshotUnreliableRecover4C
        TestSnapshotUnreliableRecoverConcurrentPartition4C
        TestSnapshotUnreliableRecoverConcurrentPartitionLinearizable4C;
}
