//! Runs the official tests by name, with `cargo test -p kvsrv1-suite` or an editor's *Run* button.
//! Their code is in `../../kvsrv1-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_kvsrv1-suite");
    kvsrv1 "kvsrv1":
        TestReliablePut TestPutConcurrentReliable TestMemPutManyClientsReliable TestUnreliableNet;
    lock1 "lock1":
        TestReliableBasic TestReliableNested TestOneClientReliable TestManyClientsReliable
        TestOneClientUnreliable TestManyClientsUnreliable;
}
