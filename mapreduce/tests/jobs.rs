//! Whole jobs in this process: what they find in their directory, and what they leave there.

use std::{
    env, fs,
    io::{BufRead, BufReader},
    num::{NonZeroU32, NonZeroU64, NonZeroUsize},
    path::Path,
    pin::pin,
    process::{Command, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use anyhow::Result;
use mapreduce::{
    Address, Application, Emit, Functions, SOCKET_DEFAULT, Settings, Summary, Values, apps,
    command, coordinator, rpc::Order, worker,
};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tempfile::TempDir;

/// A directory with two inputs. Jobs are at work in the current one, which all tests of this program share: so there
/// is one at a time.
struct Place {
    folder: TempDir,
    _alone: MutexGuard<'static, ()>,
}

impl Place {
    fn new() -> Self {
        static ALONE: Mutex<()> = Mutex::new(());
        let alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = tempfile::tempdir().expect("a folder");
        env::set_current_dir(folder.path()).expect("it is there");
        fs::write("a", "one two two").expect("room");
        fs::write("b", "two three").expect("room");
        Place { folder, _alone: alone }
    }

    /// The names of all files but the inputs.
    fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(self.folder.path()).expect("it is there");
        let names = entries
            .map(|entry| entry.expect("it is there").file_name().into_string().expect("text"));
        let mut names: Vec<String> = names.filter(|name| name != "a" && name != "b").collect();
        names.sort_unstable();
        names
    }
}

fn options(reduces: u32) -> coordinator::Options {
    coordinator::Options {
        files: ["a", "b"].map(Into::into).into(),
        reduces: NonZeroU32::new(reduces).expect("some"),
        listen: Address::Unix(SOCKET_DEFAULT.into()),
        split_bytes: None,
        checkpoint: None,
        settings: Settings::default(),
        keep: false,
        journal: None,
        workers: 0,
    }
}

/// A job with a worker of so many threads. What the worker thinks of it is its own affair.
fn run_with(
    options: coordinator::Options,
    app: Box<dyn Application>,
    threads: usize,
) -> Result<Summary> {
    let work = worker::Options {
        coordinator: Address::Unix(SOCKET_DEFAULT.into()),
        threads: NonZeroUsize::new(threads).expect("some"),
        retry: Duration::ZERO,
        combine: false,
        die_before_rename: None,
    };
    command::runtime()?.block_on(async {
        let mut job = pin!(coordinator::run(options));
        tokio::select! {
            biased;
            ended = &mut job => return ended,
            worked = worker::run(app, work) => match worked {
                // Nobody else will come.
                Err(error) if error.to_string().starts_with("no coordinator") => return Err(error),
                _ => {}
            }
        }
        job.await
    })
}

fn run(options: coordinator::Options) -> Result<Summary> {
    run_with(options, apps::application("wc")?, 1)
}

/// An application that loses the second input while it reads the first.
fn losing_b() -> Box<dyn Application> {
    Box::new(Functions {
        map: |_: &str, _: &[u8], _: &mut Emit<'_>| fs::rename("b", "lost").expect("it is there"),
        reduce: |_: &str, _: &Values| String::new(),
    })
}

/// Goal: what is done survives a failure, and a successor that cannot begin. Method: the second input goes away while
/// the first one is read; then a coordinator with no place to listen; then one that has only the rest to do.
#[test]
fn a_successor_finds_what_was_done() {
    let place = Place::new();
    let job = || coordinator::Options { checkpoint: Some("save".into()), ..options(1) };
    let error = run_with(job(), losing_b(), 1).expect_err("an input has gone");
    assert!(format!("{error:#}").contains("cannot read b"), "{error:#}");
    fs::rename("lost", "b").expect("it is there");
    let nowhere = Address::Unix("no/such/folder".into());
    run(coordinator::Options { listen: nowhere, ..job() }).expect_err("it cannot listen there");
    let summary = run(job()).expect("all is there");
    assert_eq!(summary.counts.attempts, 2, "a map task and the reduce task were left");
    assert_eq!(place.names(), ["mr-out-0"]);
}

/// Goal: results of an earlier job go even if the coordinator died that was about to remove them. Method: a
/// checkpoint without anything done, and a result of the job before, which comes back under its name.
#[test]
fn a_successor_makes_the_room_that_was_not_made() {
    let place = Place::new();
    run(options(2)).expect("a job");
    fs::create_dir("apart").expect("room");
    fs::rename("mr-out-1", "apart/mr-out-1").expect("it is there");
    let pieces = NonZeroU64::new(100);
    let job = || coordinator::Options {
        checkpoint: Some("save".into()),
        split_bytes: pieces,
        ..options(1)
    };
    run_with(job(), apps::application("indexer").expect("one"), 1)
        .expect_err("it must see whole files");
    fs::rename("apart/mr-out-1", "mr-out-1").expect("it is there");
    fs::remove_dir("apart").expect("it is empty");
    run(job()).expect("a job");
    assert_eq!(place.names(), ["mr-out-0"]);
}

/// Goal: intermediate files that are kept are those of the last job, and their size is reported. Method: three reduce
/// tasks, then one.
#[test]
fn kept_files_are_of_one_job() {
    let place = Place::new();
    let keep =
        |reduces| run(coordinator::Options { keep: true, ..options(reduces) }).expect("a job");
    keep(3);
    let summary = keep(1);
    assert_eq!(place.names(), ["mr-0-0", "mr-1-0", "mr-out-0"]);
    let bytes = |name| fs::metadata(name).expect("it is there").len();
    assert_eq!(summary.intermediate_bytes, bytes("mr-0-0") + bytes("mr-1-0"));
}

/// Goal: intermediate files that are to be kept replace nobody's. Method: names that this job has no use for, and one
/// that it needs.
#[test]
fn keeping_files_costs_nobody_theirs() {
    let place = Place::new();
    for name in ["mr-0-1", "mr-1-0", "mr-2-0"] {
        fs::write(name, "mine").expect("room");
    }
    run(coordinator::Options { keep: true, ..options(1) }).expect("a job");
    assert_eq!(place.names(), ["mr-0-0", "mr-0-1", "mr-1-0", "mr-2-0", "mr-out-0", "old-mr-1-0"]);
    for name in ["mr-0-1", "mr-2-0", "old-mr-1-0"] {
        assert_eq!(fs::read(name).expect("it is there"), b"mine", "{name}");
    }
}

/// Goal: a job that an earlier release has begun takes over its own files, and nobody else's. Method: the
/// intermediate file next to the inputs, where they were then, or in a folder for them if somebody had such names;
/// and files of somebody's. The checkpoint of the first release has another number.
#[test]
fn only_the_jobs_own_files_are_taken_over() {
    let place = Place::new();
    let job = || coordinator::Options { checkpoint: Some("save".into()), ..options(1) };
    for (number, folder) in [("2", ""), ("4", ""), ("4", "intermediate")] {
        run_with(job(), losing_b(), 1).expect_err("an input has gone");
        fs::rename("lost", "b").expect("it is there");
        let saved = fs::read("save").expect("it is there");
        let (ours, theirs) = (b"checkpoint 4", format!("checkpoint {number}"));
        let at = saved.windows(ours.len()).position(|words| words == ours).expect("its first word");
        fs::write("save", [&saved[..at], theirs.as_bytes(), &saved[at + ours.len()..]].concat())
            .expect("room");
        let own = place
            .names()
            .into_iter()
            .find(|name| name.starts_with("mr-job-"))
            .expect("it is to go on");
        let apart = Path::new(&own).join("intermediate");
        if folder.is_empty() {
            fs::rename(apart.join("mr-0-0"), "mr-0-0").expect("the first map task is done");
            fs::remove_dir(apart).expect("there was only that");
        }
        let theirs = if folder.is_empty() { "mr-2-0" } else { "mr-0-0" };
        fs::write(theirs, "mine").expect("room");
        assert_eq!(run(job()).expect("all is there").counts.attempts, 2, "{number} {folder}");
        assert_eq!(place.names(), [theirs, "mr-out-0"]);
        fs::remove_file(theirs).expect("it is there");
    }
}

/// Goal: a job whose result has not got its name is not done. Method: somebody cleans up while it is written.
#[test]
fn a_result_that_is_lost_ends_the_job() {
    let place = Place::new();
    let cleaning = Functions {
        map: |_: &str, _: &[u8], emit: &mut Emit<'_>| emit("a", ""),
        reduce: |_: &str, _: &Values| {
            let folders = fs::read_dir(".")
                .expect("it is there")
                .map(|entry| entry.expect("it is there").path());
            let job = folders
                .filter(|path| path.is_dir())
                .flat_map(|path| fs::read_dir(path).expect("the job's"));
            let written = job
                .map(|entry| entry.expect("it is there").path())
                .filter(|path| path.is_file() && !path.ends_with("lock"));
            written.for_each(|path| fs::remove_file(path).expect("it is there"));
            String::new()
        },
    };
    let error =
        run_with(options(1), Box::new(cleaning), 1).expect_err("there is no result").to_string();
    assert!(error.contains("cannot rename to mr-out-0"), "{error}");
    assert_eq!(place.names(), [""; 0]);
}

/// Goal: `--timeout` is the time that a worker has for its task. Method: two clients of a real coordinator: one takes
/// the only task and is silent, and the other one asks.
#[test]
fn a_silent_worker_has_the_time_that_was_said() {
    let _place = Place::new();
    let mut coordinator = Command::new(env!("CARGO_BIN_EXE_mrcoordinator"))
        .args(["--timeout=0.05", "--listen=tcp://127.0.0.1:0", "a"])
        .stderr(Stdio::piped())
        .spawn()
        .expect("a program");
    let mut said = BufReader::new(coordinator.stderr.take().expect("it is piped"));
    let mut line = String::new();
    said.read_line(&mut line).expect("it says where it listens");
    let address = line.trim().trim_start_matches("listening on ").parse().expect("an address");
    let orders = command::runtime().expect("a runtime").block_on(async {
        let (first, second) = (worker::client(&address).await?, worker::client(&address).await?);
        let now = tarpc::context::current;
        std::io::Result::Ok([first.ask(now()).await, second.ask(now()).await])
    });
    coordinator.kill().expect("it is ours");
    coordinator.wait().expect("it is ours");
    assert!(matches!(orders, Ok([Ok(Order::Run(_)), Ok(Order::Run(_))])), "{orders:?}");
}

/// Goal: a job may have more files, and its worker more threads, than files may be open. Method: a hundred of each,
/// and room for 64.
#[test]
fn a_worker_keeps_to_its_share_of_open_files() {
    let _place = Place::new();
    fs::write("a", "word ".repeat(100)).expect("room");
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).expect("there is one");
    let job = coordinator::Options { split_bytes: NonZeroU64::new(5), ..options(1) };
    setrlimit(Resource::RLIMIT_NOFILE, 64, hard).expect("less is always allowed");
    let ended = run_with(job, apps::application("wc").expect("one"), 100);
    setrlimit(Resource::RLIMIT_NOFILE, soft, hard).expect("it was so before");
    ended.expect("there is room");
    assert_eq!(fs::read_to_string("mr-out-0").expect("a result"), "three 1\ntwo 1\nword 100\n");
}
