//! Runs the official tests by name, with `cargo test -p shardkv-suite 4B` or an editor's *Run*
//! button. Their code is in `../../shardkv-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_shardkv-suite");
    part_4B "4B":
        TestStaticShards TestJoinLeave TestSnapshot TestMissChange TestConcurrent1 TestConcurrent2
        TestConcurrent3 TestUnreliable1 TestUnreliable2 TestUnreliable3 TestChallenge1Delete
        TestChallenge2Unaffected TestChallenge2Partial;
}
