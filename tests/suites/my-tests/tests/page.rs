//! Checks that the page *A test of your own* lists all tests of this crate, and that the code in
//! the documentation compiles.

use std::{fs, path::Path};

fn crate_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read_page(name: &str) -> String {
    fs::read_to_string(crate_folder().join("../../../docs/src").join(name))
        .expect("the page can be read")
}

/// Returns the Rust code blocks of a page.
fn rust_code_blocks(page: &str) -> Vec<&str> {
    page.split("```rust\n").skip(1).filter_map(|rest| Some(rest.split_once("```")?.0)).collect()
}

fn read_source_files() -> Vec<String> {
    let files = fs::read_dir(crate_folder().join("src")).expect("the sources can be listed");
    let read =
        |file: fs::DirEntry| fs::read_to_string(file.path()).expect("the source file can be read");
    files.map(|file| read(file.expect("the directory entry can be read"))).collect()
}

/// Goal: the code that pages show has been compiled.
/// Method: the test looks for each block verbatim in the sources.
#[test]
fn code_on_the_pages_is_compiled() {
    let sources = read_source_files();
    for page in ["your-own-test.md", "own-program.md"].map(read_page) {
        let blocks = rust_code_blocks(&page);
        assert!(!blocks.is_empty(), "the page has no Rust code");
        for block in blocks {
            let is_in_sources = sources.iter().any(|source| source.contains(block));
            assert!(is_in_sources, "no source file contains this block:\n{block}");
        }
    }
}

/// Goal: the guide `your-own-test.md` points to an example for each lab. Method: the test checks
/// that every lab has a test in this crate, and that the guide has a table row for every test.
#[test]
fn the_guide_lists_an_example_test_for_each_lab() {
    let page = read_page("your-own-test.md");
    let cases = own_suite::cases();
    for lab in ["1", "2", "3", "4A", "4B"] {
        assert!(
            cases.iter().any(|case| case.about.part.starts_with(lab)),
            "there is no test of Lab {lab}"
        );
    }
    for case in cases {
        let row = format!("\n| `{}`, [", case.about.name);
        assert!(page.contains(&row), "the page has no row for {}", case.about.name);
    }
}
