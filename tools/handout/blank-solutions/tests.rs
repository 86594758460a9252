//! This lab's tests need a simulated network and clock, so run them with `make test-PART` in the
//! parent folder. `cargo test` runs only your own unit tests.

#[test]
fn the_tests_of_this_lab_are_run_by_make_test_PART() {
    let makefile = concat!(env!("CARGO_MANIFEST_DIR"), "/../Makefile");
    assert!(std::path::Path::new(makefile).exists(), "`make test-PART` needs {makefile}");
}
