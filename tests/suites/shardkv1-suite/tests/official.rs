//! Runs the official tests by name, with `cargo test -p shardkv1-suite` or an editor's *Run*
//! button. Their code is in `../../shardkv1-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_shardkv1-suite");
    shardkv1 "shardkv1":
        TestInitQuery5A TestStaticOneShardGroup5A TestJoinBasic5A TestDeleteBasic5A
        TestJoinLeaveBasic5A TestManyJoinLeaveReliable5A TestManyJoinLeaveUnreliable5A
        TestShutdown5A TestProgressShutdown5A TestProgressJoin5A TestOneConcurrentClerkReliable5A
        TestManyConcurrentClerkReliable5A TestOneConcurrentClerkUnreliable5A
        TestManyConcurrentClerkUnreliable5A TestJoinLeave5B TestRecoverCtrler5B
        TestConcurrentReliable5C TestAcquireLockConcurrentUnreliable5C TestPartitionControllerJoin5C
        TestPartitionRecoveryReliableNoClerk5C TestPartitionRecoveryUnreliableNoClerk5C
        TestPartitionRecoveryReliableClerks5C TestPartitionRecoveryUnreliableClerks5C;
}
