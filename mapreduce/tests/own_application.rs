//! The application that the README tells people to write.

use anyhow::Result;
use mapreduce::{Application, Emit, Values, apps::Make};

#[path = "readme/lengths.rs"]
mod lengths;

/// For the application, this is the crate.
mod words {
    pub(super) use mapreduce::for_each_word;
}

fn plain(_argument: Option<&str>, app: impl Application + 'static) -> Result<Box<dyn Application>> {
    Ok(Box::new(app))
}

#[rustfmt::skip]
const TABLE: &[(&str, &str, Make)] = &[
    ("lengths", "counts words by length", |argument| plain(argument, lengths::Lengths)),
];

/// Goal: who types what the README says has an application. Method: what stands there is compiled here, and counts
/// some words.
#[test]
fn the_readmes_application_compiles_and_counts() {
    let readme = include_str!("../README.md");
    let row = include_str!("own_application.rs").lines().find(|line| line.contains("\"lengths\""));
    for code in [include_str!("readme/lengths.rs"), row.expect("it is above")] {
        assert!(
            readme.contains(&format!("```rust\n{}\n```", code.trim_end())),
            "not in the README:\n{code}"
        );
    }
    let app = TABLE[0].2(None).expect("it takes no argument");
    let mut lengths = Vec::new();
    app.map("", b"to be or not", &mut |key, _| lengths.push(key.to_owned()));
    assert_eq!(
        (lengths.join(" "), app.reduce("2", &Values::from_iter(["1"; 3]))),
        ("2 2 2 3".into(), "3".into())
    );
}
