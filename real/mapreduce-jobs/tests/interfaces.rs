//! Uses the library as a program for the last release does.

use std::{path::PathBuf, time::Duration};

use mapreduce_jobs::{
    Application, Emit, Functions, Scheduler, Settings, Split, Task, Values, sequential,
};

/// A custom application.
struct LengthCountingApplication;

impl Application for LengthCountingApplication {
    fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        mapreduce_jobs::for_each_word(contents, |word| emit(&word.len().to_string(), "1"));
    }

    fn reduce(&self, _length: &str, ones: &Values) -> String {
        ones.len().to_string()
    }
}

#[test]
fn mapreduce_runs_custom_applications() {
    let folder = tempfile::tempdir().expect("a folder");
    let file: PathBuf = folder.path().join("words.txt");
    std::fs::write(&file, "to be or not to be").expect("written");
    // `run` writes to the current directory, which all tests in this binary share.
    std::env::set_current_dir(folder.path()).expect("it is there");
    sequential::run(&LengthCountingApplication, std::slice::from_ref(&file)).expect("it runs");
    assert_eq!(std::fs::read_to_string("mr-out-0").expect("the result"), "2 5\n3 1\n");
    let functions = Functions {
        map: |_: &str, contents: &[u8], emit: &mut Emit<'_>| {
            emit("bytes", &contents.len().to_string());
        },
        reduce: |_: &str, values: &Values| values.iter().collect(),
    };
    sequential::run(&functions, &[file]).expect("it runs");
    assert_eq!(std::fs::read_to_string("mr-out-0").expect("the result"), "bytes 18\n");
}

/// Assigns each function to a variable of its released type.
#[test]
fn released_signatures_are_unchanged() {
    let _: fn(u32, u32, Settings) -> Scheduler = Scheduler::new;
    let _: fn(&mut Scheduler, Task, Duration) -> bool = Scheduler::report;
    let _: fn(&str, u32) -> u32 = mapreduce_jobs::partition;
    let _ = Split { file: "book.txt".into(), range: Some((0, 1)) };
}
