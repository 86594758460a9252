//! This lab's tests need their own runner, so run them with `make test-PART` in the top folder of
//! the handout. `cargo test` runs only your own unit tests.

use std::path::Path;

#[test]
fn the_tests_of_this_lab_are_run_by_make_test_PART() {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    assert!(folders.any(|folder| folder.join("Makefile").exists()), "the Makefile is missing");
}
