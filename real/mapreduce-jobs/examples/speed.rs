//! Measures the MapReduce word count against a baseline, a simple counting loop that runs on the
//! same machine. Each repetition of the measurement times both.
//!
//! ```text
//! cd real
//! cargo build --release -p mapreduce-jobs --bins
//! cargo run --release -p mapreduce-jobs --example speed -- FILE...
//! ```
//!
//! The given files are repeated to make three inputs: 198 MB in eight files, 198 MB in a single
//! file, and 5 MB in eight files. A coordinator and two single-threaded workers count the words of
//! each input, timed from the start of the first program to the exit of the last. For comparison,
//! two threads count the same bytes with one hash table each.

use std::{
    collections::HashMap,
    env, fs,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use rustc_hash::FxBuildHasher;

const LARGE_INPUT_BYTES: usize = 198_000_000;
const SMALL_INPUT_BYTES: usize = 5_000_000;
const WORKER_COUNT: usize = 2;
/// How many times each configuration is measured.
const RUNS_PER_SETUP: usize = 5;
/// The interval at which the workers' memory is sampled.
const MEMORY_SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// One configuration of the job.
struct JobSetup<'a> {
    name: &'static str,
    files: &'a [PathBuf],
    job: &'a [&'static str],
    work: &'a [&'static str],
}

/// One measurement of a job and of the baseline loop on the same input.
struct Measurement {
    seconds: f64,
    tight: f64,
    memory: f64,
}

fn main() -> Result<()> {
    let books: Vec<PathBuf> = env::args_os().skip(1).map(PathBuf::from).collect();
    ensure!(!books.is_empty(), "usage: speed FILE...");
    let folder = tempfile::tempdir()?;
    let eight = write_files(&books, folder.path(), "eight", 8, LARGE_INPUT_BYTES)?;
    let one = write_files(&books, folder.path(), "one", 1, LARGE_INPUT_BYTES)?;
    let small = write_files(&books, folder.path(), "small", 8, SMALL_INPUT_BYTES)?;
    let split = &["--split-bytes=8250000"][..];
    let plain = &["--no-combine"][..];
    let setups = [
        JobSetup { name: "eight files", files: &eight, job: &[], work: &[] },
        JobSetup { name: "one file, --split-bytes=8250000", files: &one, job: split, work: &[] },
        JobSetup { name: "one file, no option", files: &one, job: &[], work: &[] },
        JobSetup {
            name: "eight files, one record per occurrence",
            files: &eight,
            job: &[],
            work: plain,
        },
        JobSetup { name: "eight files of 5 MB together", files: &small, job: &[], work: &[] },
    ];
    let mut seen: Vec<Vec<Measurement>> = setups.iter().map(|_| Vec::new()).collect();
    for _ in 0..RUNS_PER_SETUP {
        for (setup, seen) in setups.iter().zip(&mut seen) {
            let (tight, words) = time_baseline(setup.files)?;
            let (seconds, memory) = measure_job(setup, folder.path(), words)?;
            seen.push(Measurement { seconds, tight, memory });
        }
    }
    println!(
        "{:40} {:>9} {:>9} {:>9} {:>9} {:>10}",
        "medians", "seconds", "MB/s", "tight", "ratio", "worker MB"
    );
    for (setup, seen) in setups.iter().zip(&seen) {
        print_result_row(setup, seen)?;
    }
    Ok(())
}

/// Prints one row of the result table, with the medians of the measurements of `setup`.
fn print_result_row(setup: &JobSetup<'_>, seen: &[Measurement]) -> Result<()> {
    let mut bytes = 0;
    for file in setup.files {
        bytes += fs::metadata(file)?.len();
    }
    let of = |what: fn(&Measurement) -> f64| median(seen.iter().map(what).collect());
    let seconds = of(|seen| seen.seconds);
    println!(
        "{:40} {seconds:9.3} {:9.1} {:9.3} {:9.2} {:10.0}",
        setup.name,
        bytes as f64 / 1e6 / seconds,
        of(|seen| seen.tight),
        of(|seen| seen.tight / seen.seconds),
        of(|seen| seen.memory),
    );
    Ok(())
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Repeats the books, and writes them to several files of equal size.
fn write_files(
    books: &[PathBuf],
    folder: &Path,
    name: &str,
    count: usize,
    total: usize,
) -> Result<Vec<PathBuf>> {
    let mut text = Vec::new();
    for book in books {
        text.extend(fs::read(book).with_context(|| format!("cannot read {}", book.display()))?);
    }
    ensure!(!text.is_empty(), "the files are empty");
    let mut bytes = text.iter().copied().cycle();
    (0..count)
        .map(|number| {
            let path = folder.join(format!("{name}-{number}"));
            fs::write(&path, bytes.by_ref().take(total / count).collect::<Vec<u8>>())?;
            Ok(path)
        })
        .collect()
}

/// Counts words with two threads, each of which has half of every file and its own table, and
/// merges the tables. Returns the seconds taken and the number of words.
fn time_baseline(files: &[PathBuf]) -> Result<(f64, u64)> {
    let start = Instant::now();
    let counts = thread::scope(|scope| {
        let threads = [0, 1].map(|half| scope.spawn(move || count_words_in_half(files, half)));
        threads.map(|thread| thread.join().expect("counting does not panic"))
    });
    let [one, other] = counts;
    let (mut one, other) = (one?, other?);
    for (word, count) in other {
        *one.entry(word).or_default() += count;
    }
    Ok((start.elapsed().as_secs_f64(), one.values().sum()))
}

type WordCounts = HashMap<Box<[u8]>, u64, FxBuildHasher>;

/// Counts the words in the first half (`half` is 0) or the second half of every file.
fn count_words_in_half(files: &[PathBuf], half: usize) -> Result<WordCounts> {
    let mut counts = WordCounts::default();
    for file in files {
        let text = read_half(file, half)?;
        let mut seen: HashMap<&[u8], u64, FxBuildHasher> = HashMap::default();
        for word in text.split(|byte| !byte.is_ascii_alphabetic()).filter(|word| !word.is_empty()) {
            *seen.entry(word).or_default() += 1;
        }
        for (word, count) in seen {
            *counts.entry(word.into()).or_default() += count;
        }
    }
    Ok(counts)
}

/// Reads the first half (`half` is 0) or the second half of `file`. The halves meet at the first
/// whitespace at or after the middle.
fn read_half(file: &Path, half: usize) -> Result<Vec<u8>> {
    let file = fs::File::open(file)?;
    let size = file.metadata()?.len();
    let mut middle = size / 2;
    let mut byte = [0];
    while middle < size {
        file.read_exact_at(&mut byte, middle)?;
        if byte[0].is_ascii_whitespace() {
            break;
        }
        middle += 1;
    }
    let (start, end) = if half == 0 { (0, middle) } else { (middle, size) };
    let mut text = vec![0; usize::try_from(end - start)?];
    file.read_exact_at(&mut text, start)?;
    Ok(text)
}

/// Runs the job. Returns the seconds from the start of the first program to the exit of the last,
/// and the larger worker's peak memory in MB.
fn measure_job(setup: &JobSetup<'_>, folder: &Path, words: u64) -> Result<(f64, f64)> {
    let begin = Instant::now();
    let workers = format!("--workers={WORKER_COUNT}");
    let mut programs = vec![start_program(
        folder,
        "mrcoordinator",
        &[&["--overwrite", &workers], setup.job].concat(),
        setup.files,
    )?];
    for _ in 0..WORKER_COUNT {
        programs.push(start_program(
            folder,
            "mrworker",
            &[&["--retry=5", "--threads=1"], setup.work, &["wc"]].concat(),
            &[],
        )?);
    }
    let ids: Vec<u32> = programs[1..].iter().map(Child::id).collect();
    let over = AtomicBool::new(false);
    let (seconds, memory) = thread::scope(|scope| {
        let memory = scope.spawn(|| {
            let mut memory = 0.0_f64;
            while !over.load(Ordering::Relaxed) {
                // The kernel records each process's peak memory, so occasional samples are enough.
                // The samples are needed because that record is gone after the process exits.
                memory = ids.iter().filter_map(|id| peak_memory_mb(*id)).fold(memory, f64::max);
                thread::sleep(MEMORY_SAMPLE_INTERVAL);
            }
            memory
        });
        let ended: Result<Vec<_>, _> = programs.iter_mut().map(Child::wait).collect();
        let seconds = begin.elapsed().as_secs_f64();
        over.store(true, Ordering::Relaxed);
        (
            ended.map(|_| seconds),
            memory.join().expect("the thread that samples memory does not panic"),
        )
    });
    let counted = total_words_in_output(folder)?;
    // The job and the baseline loop treat file boundaries in the same way, so their totals must be
    // equal.
    ensure!(counted == words, "{counted} words counted, {words} expected");
    Ok((seconds?, memory))
}

/// Starts one of the MapReduce programs in `folder`, and discards its output.
fn start_program(
    folder: &Path,
    program: &str,
    options: &[&str],
    files: &[PathBuf],
) -> Result<Child> {
    let own = env::current_exe()?;
    let programs = own
        .ancestors()
        .nth(2)
        .context("cannot find the build directory that contains this example")?;
    let mut command = Command::new(programs.join(program));
    command
        .args(options)
        .args(files)
        .current_dir(folder)
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.spawn().with_context(|| format!("{program} cannot be started; is it built?"))
}

fn peak_memory_mb(pid: u32) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.trim().strip_suffix(" kB")?.parse::<f64>().ok().map(|kilobytes| kilobytes / 1024.0)
}

/// Returns the sum of all word counts in the job's output files.
fn total_words_in_output(folder: &Path) -> Result<u64> {
    let mut total = 0;
    for reduce in 0..10 {
        let text = fs::read_to_string(folder.join(format!("mr-out-{reduce}")))?;
        total += text
            .lines()
            .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .sum::<u64>();
    }
    Ok(total)
}
