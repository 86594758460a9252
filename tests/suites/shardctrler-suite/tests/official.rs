//! Runs the official tests by name, with `cargo test -p shardctrler-suite 4A` or an editor's *Run*
//! button. Their code is in `../../shardctrler-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_shardctrler-suite");
    part_4A "4A":
        TestBasic TestMulti;
}
