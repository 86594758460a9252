//! Compiles and runs the example application in the README.

mod lengths;

use anyhow::Result;
use mapreduce::{Application, Emit, Values, apps::Make, for_each_word};

/// Returns `app` and ignores the argument. It replaces the private `apps::plain`, which the
/// README's table row calls.
fn plain(_argument: Option<&str>, app: impl Application + 'static) -> Result<Box<dyn Application>> {
    Ok(Box::new(app))
}

#[rustfmt::skip]
const APPLICATION_TABLE: &[(&str, &str, Make)] = &[
    ("lengths", "counts words by length", |argument| plain(argument, lengths::Lengths)),
];

/// The code in the README is the code that is compiled here, and it counts words correctly.
#[test]
fn the_application_in_the_readme_compiles_and_counts_word_lengths() {
    let readme = include_str!("../../README.md");
    let row = include_str!("main.rs").lines().find(|line| line.contains("\"lengths\""));
    for code in [include_str!("lengths.rs"), row.expect("this file contains the table row")] {
        assert!(
            readme.contains(&format!("```rust\n{}\n```", code.trim_end())),
            "not in the README:\n{code}"
        );
    }
    let app = APPLICATION_TABLE[0].2(None).expect("the application takes no argument");
    let mut lengths = Vec::new();
    app.map("", b"to be or not", &mut |key, _| lengths.push(key.to_owned()));
    assert_eq!(
        (lengths.join(" "), app.reduce("2", &Values::from_iter(["1"; 3]))),
        ("2 2 2 3".into(), "3".into())
    );
}
