//! The unit tests of the milestones, for the worker. `work` needs a coordinator, so the tests of
//! whole jobs check it.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::PathBuf,
    sync::{Mutex, MutexGuard, PoisonError},
};

use tempfile::TempDir;

use super::{
    Pairs, ihash, intermediate_name, output_name, read_partitions, run_map, run_reduce,
    write_atomically, write_partitions,
};
use crate::{Application, Emit, Values};

/// Makes an empty folder the working directory, until it is dropped. All threads share the working
/// directory, so the tests take turns.
struct WorkingDirectory {
    previous: PathBuf,
    _folder: TempDir,
    _lock: MutexGuard<'static, ()>,
}

impl WorkingDirectory {
    fn enter() -> Self {
        static LOCK: Mutex<()> = Mutex::new(());
        let lock = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        let previous = env::current_dir().expect("the working directory exists");
        // TMPDIR may name a folder that no longer exists.
        let folder = TempDir::new().or_else(|_| TempDir::new_in(&previous));
        let folder = folder.expect("a temporary folder can be created");
        env::set_current_dir(&folder).expect("the temporary folder exists");
        Self { previous, _folder: folder, _lock: lock }
    }
}

impl Drop for WorkingDirectory {
    fn drop(&mut self) {
        env::set_current_dir(&self.previous).ok();
    }
}

/// Emits each word with the name of its file, and reduces a key to its sorted values.
#[derive(Default)]
struct Index {
    /// The contents that each call of `map` has received.
    mapped: Mutex<Vec<String>>,
}

impl Application for Index {
    fn map(&self, file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        let text = String::from_utf8_lossy(contents);
        self.mapped.lock().expect("the lock is not poisoned").push(text.to_string());
        text.split_whitespace().for_each(|word| emit(word, file));
    }

    fn reduce(&self, _key: &str, values: &Values) -> String {
        values.sorted().join(",")
    }
}

/// Returns the value of a call that must succeed.
#[track_caller]
fn succeeds<T>(function: &str, result: anyhow::Result<T>) -> T {
    result.unwrap_or_else(|error| {
        panic!("the result of `{function}`\nexpected: Ok\nactual: Err({error:#})")
    })
}

fn pairs(pairs: &[(&str, &str)]) -> Pairs {
    pairs.iter().map(|&(key, value)| (key.into(), value.into())).collect()
}

/// Writes the pairs of each map task for two reduce tasks. Task 0 gets the key a, and task 1 gets
/// the keys b and d.
fn write_maps(maps: &[&[(&str, &str)]]) {
    for (map, emitted) in (0..).zip(maps) {
        succeeds("write_partitions", write_partitions(map, pairs(emitted), 2));
    }
}

fn sorted_pairs(reduce: u32, maps: u32) -> Pairs {
    let mut pairs = succeeds("read_partitions", read_partitions(reduce, maps));
    pairs.sort();
    pairs
}

/// Returns the sorted lines of an output file, or `None` if it is missing.
fn output_lines(reduce: u32) -> Option<Vec<String>> {
    let text = fs::read_to_string(output_name(reduce)).ok()?;
    let mut lines: Vec<String> = text.lines().map(String::from).collect();
    lines.sort();
    Some(lines)
}

/// Enters an empty folder, and creates the input file `in`.
fn enter_with_input(contents: &str) -> WorkingDirectory {
    let directory = WorkingDirectory::enter();
    fs::write("in", contents).expect("the input file can be written");
    directory
}

// milestone: 1 hand-out-a-task: run_map, write_partitions, write_atomically
/// A map task calls the application's `map` once, on the contents of its file.
#[test]
fn a_map_task_calls_map() {
    println!("input: the file \"in\" contains \"a b\"");
    let _directory = enter_with_input("a b");
    let app = Index::default();
    succeeds("run_map", run_map(&app, 0, "in", 2));
    let mapped = app.mapped.into_inner().expect("the lock is not poisoned");
    assert_eq!(mapped, ["a b"], "the contents in each call of `map`");
}

// milestone: 1 reduce-and-finish: write_partitions, write_atomically
/// A pair goes to the intermediate file of the reduce task `ihash(key) % reduces`, and to no other.
#[test]
fn a_pair_goes_to_the_file_of_its_key() {
    // The encoding is yours, so the files are compared with those of a task without pairs.
    let files_after = |pairs| -> BTreeMap<String, Option<Vec<u8>>> {
        let _directory = WorkingDirectory::enter();
        succeeds("write_partitions", write_partitions(4, pairs, 3));
        let names = (0..3).map(|reduce| intermediate_name(4, reduce));
        names.map(|name| (name.clone(), fs::read(name).ok())).collect()
    };
    println!("input: map task 4 has no pairs, and there are 3 reduce tasks");
    let empty = files_after(Pairs::new());
    for key in ["a", "b", "c", "d", "e", "f", "g"] {
        let reduce = ihash(key) % 3;
        println!("input: map task 4 has one pair, and ihash({key:?}) % 3 reduce tasks = {reduce}");
        let mut files = files_after(pairs(&[(key, "1")]));
        files.retain(|name, contents| *contents != empty[name]);
        let names: Vec<String> = files.into_keys().collect();
        assert_eq!(names, [intermediate_name(4, reduce)], "the files that contain a pair");
    }
}

// milestone: 1 reduce-and-finish: read_partitions, write_partitions, write_atomically
/// A reduce task reads all its pairs from every map task, even if some have none for it.
#[test]
fn a_reduce_task_reads_from_every_map_task() {
    println!(
        "input: for reduce task 1, map task 0 wrote b=1 b=1, 1 wrote nothing, 2 wrote d=2 b=3"
    );
    let _directory = WorkingDirectory::enter();
    write_maps(&[&[("b", "1"), ("a", "0"), ("b", "1")], &[], &[("d", "2"), ("b", "3")]]);
    let expected = pairs(&[("b", "1"), ("b", "1"), ("b", "3"), ("d", "2")]);
    assert_eq!(sorted_pairs(1, 3), expected, "the pairs, sorted");
}

// milestone: 1 reduce-and-finish: read_partitions, write_partitions, write_atomically
/// Pairs are read as they were written, whichever characters they contain.
#[test]
fn pairs_may_contain_any_character() {
    let written = pairs(&[("a b", "c\nd"), ("é", "")]);
    println!("input: the only map task wrote {written:?} for the only reduce task");
    let _directory = WorkingDirectory::enter();
    succeeds("write_partitions", write_partitions(0, written.clone(), 1));
    assert_eq!(sorted_pairs(0, 1), written, "the pairs, sorted");
}

// milestone: 1 reduce-and-finish: run_map, write_partitions, read_partitions, write_atomically
/// A map task gives `map` the name of its file, and writes every pair that is emitted.
#[test]
fn a_map_task_writes_the_emitted_pairs() {
    println!("input: map task 1 of the file \"in\" emits b, a, d and b, each with the file's name");
    let _directory = enter_with_input("b a d b");
    write_maps(&[&[]]);
    succeeds("run_map", run_map(&Index::default(), 1, "in", 2));
    let expected = pairs(&[("a", "in"), ("b", "in"), ("b", "in"), ("d", "in")]);
    let written = [sorted_pairs(0, 2), sorted_pairs(1, 2)].concat();
    assert_eq!(written, expected, "the pairs of both reduce tasks");
}

// milestone: 1 reduce-and-finish: run_reduce, read_partitions, write_partitions, write_atomically
/// `reduce` gets all values of a key in one call, and each key gets one line `key result`.
#[test]
fn a_reduce_task_reduces_all_values_of_each_key() {
    println!("input: reduce task 1 has the pairs b=1 d=2 b=3 d=4 b=1, and `reduce` lists values");
    let _directory = WorkingDirectory::enter();
    write_maps(&[&[("b", "1"), ("d", "2")], &[("b", "3")], &[("d", "4"), ("b", "1")]]);
    succeeds("run_reduce", run_reduce(&Index::default(), 1, 3));
    let expected = Some(vec!["b 1,1,3".into(), "d 2,4".into()]);
    assert_eq!(output_lines(1), expected, "the lines of mr-out-1, sorted");
}

// milestone: 1 reduce-and-finish: run_reduce, read_partitions, write_partitions, write_atomically
/// A reduce task without pairs completes, and writes no line.
#[test]
fn a_reduce_task_may_have_no_pairs() {
    println!("input: no map task wrote a pair for reduce task 0");
    let _directory = WorkingDirectory::enter();
    write_maps(&[&[("b", "1")]]);
    succeeds("run_reduce", run_reduce(&Index::default(), 0, 1));
    assert_eq!(output_lines(0).unwrap_or_default(), [""; 0], "the lines of mr-out-0");
}

// milestone: 1 reassign-a-task: write_atomically
/// The file appears complete under its name, and a finished file is never rewritten in place.
#[test]
fn a_finished_file_is_not_rewritten_in_place() {
    let _directory = WorkingDirectory::enter();
    let read = || fs::read_to_string("mr-0-0").ok();
    println!("input: \"first\" is written to mr-0-0, which does not exist");
    succeeds("write_atomically", write_atomically("mr-0-0", b"first"));
    assert_eq!(read().as_deref(), Some("first"), "the contents of mr-0-0");

    println!("input: a reader has opened mr-0-0, which contains \"first\", and \"new\" is written");
    let reader = fs::File::open("mr-0-0").expect("the file has just been read");
    succeeds("write_atomically", write_atomically("mr-0-0", b"new"));
    assert_eq!(io::read_to_string(reader).ok().as_deref(), Some("first"), "what the reader reads");
    let contents = read().unwrap_or_default();
    let is_complete = contents == "first" || contents == "new";
    assert!(is_complete, "mr-0-0\nexpected: \"first\" or \"new\"\nactual: {contents:?}");
}
