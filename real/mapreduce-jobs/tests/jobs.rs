//! Runs whole jobs in this process, and checks how they treat the files in their directory.

use std::{
    env, fs,
    io::{BufRead, BufReader},
    num::{NonZeroU32, NonZeroU64, NonZeroUsize},
    os::unix::net::UnixListener,
    path::Path,
    pin::pin,
    process::{Child, Command, Stdio},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use anyhow::Result;
use mapreduce_jobs::{
    Address, Application, Emit, Functions, SOCKET_DEFAULT, Settings, Summary, Values, apps,
    command, coordinator, rpc::Order, sequential, worker,
};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tempfile::TempDir;

/// A directory with two inputs. Jobs run in the current directory, which all tests in this program
/// share, so only one test can use it at a time.
struct JobDirectory {
    folder: TempDir,
    _alone: MutexGuard<'static, ()>,
}

impl JobDirectory {
    fn new() -> Self {
        static ALONE: Mutex<()> = Mutex::new(());
        let alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = tempfile::tempdir().expect("a folder");
        env::set_current_dir(folder.path()).expect("the path exists");
        fs::write("a", "one two two").expect("the write succeeds");
        fs::write("b", "two three").expect("the write succeeds");
        JobDirectory { folder, _alone: alone }
    }

    /// Returns the names of all files except the inputs.
    fn file_names_except_inputs(&self) -> Vec<String> {
        let entries = fs::read_dir(self.folder.path()).expect("the path exists");
        let names = entries
            .map(|entry| entry.expect("the path exists").file_name().into_string().expect("text"));
        let mut names: Vec<String> = names.filter(|name| name != "a" && name != "b").collect();
        names.sort_unstable();
        names
    }
}

fn remove_files(names: &[&str]) {
    names.iter().try_for_each(fs::remove_file).expect("the files exist");
}

fn coordinator_options(reduces: u32) -> coordinator::Options {
    coordinator::Options {
        files: ["a", "b"].map(Into::into).into(),
        reduces: NonZeroU32::new(reduces).expect("some"),
        listen: Address::Unix(SOCKET_DEFAULT.into()),
        split_bytes: None,
        checkpoint: None,
        settings: Settings::default(),
        keep: false,
        overwrite: false,
        journal: None,
        workers: 0,
        mix_builds: false,
    }
}

fn overwriting(options: coordinator::Options) -> coordinator::Options {
    coordinator::Options { overwrite: true, ..options }
}

/// Runs a job with one worker that has this many threads. The worker's result is ignored.
fn run_job_with_one_worker(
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
                // The only worker has given up, so the job would never end.
                Err(error) if error.to_string().starts_with("no coordinator") => return Err(error),
                _ => {}
            }
        }
        job.await
    })
}

fn run_word_count_job(options: coordinator::Options) -> Result<Summary> {
    run_job_with_one_worker(options, apps::application("wc")?, 1)
}

/// Checks that the job fails with `message`, and that no file appears or disappears.
#[track_caller]
fn assert_refused(place: &JobDirectory, options: coordinator::Options, message: &str) {
    let before = place.file_names_except_inputs();
    let error = run_word_count_job(options).expect_err("files are in the way").to_string();
    assert!(error.contains(message), "{error}");
    assert_eq!(place.file_names_except_inputs(), before);
}

/// Returns an application that writes the user's file `name` while the job runs.
fn app_that_writes_file(name: &'static str) -> Box<dyn Application> {
    Box::new(Functions {
        map: move |_: &str, _: &[u8], _: &mut Emit<'_>| {
            fs::write(name, "mine").expect("the write succeeds");
        },
        reduce: |_: &str, _: &Values| String::new(),
    })
}

/// Returns an application that deletes the second input while it reads the first.
fn app_that_deletes_second_input() -> Box<dyn Application> {
    Box::new(Functions {
        map: |_: &str, _: &[u8], _: &mut Emit<'_>| {
            fs::rename("b", "lost").expect("the path exists");
        },
        reduce: |_: &str, _: &Values| String::new(),
    })
}

/// Finished tasks survive a failed job and a restart that fails. The second input disappears while
/// the first is read, and the next coordinator cannot listen. The third coordinator runs only the
/// remaining tasks.
#[test]
fn a_restarted_coordinator_keeps_finished_tasks() {
    let place = JobDirectory::new();
    let job = || coordinator::Options { checkpoint: Some("save".into()), ..coordinator_options(1) };
    let error = run_job_with_one_worker(job(), app_that_deletes_second_input(), 1)
        .expect_err("an input has gone");
    assert!(format!("{error:#}").contains("cannot read b"), "{error:#}");
    fs::rename("lost", "b").expect("the path exists");
    let nowhere = Address::Unix("no/such/folder".into());
    run_word_count_job(coordinator::Options { listen: nowhere, ..job() })
        .expect_err("the socket's directory does not exist");
    let summary = run_word_count_job(job()).expect("all inputs exist again");
    assert_eq!(
        summary.counts.attempts, 2,
        "only one map task and the reduce task should have remained"
    );
    assert_eq!(place.file_names_except_inputs(), ["mr-out-0"]);
}

/// The results may be those of an overwrite that was killed before it had removed them. The test
/// puts one next to a checkpoint with an unfinished map task.
#[test]
fn a_resumed_job_is_refused_where_another_job_has_results() {
    let place = JobDirectory::new();
    run_job_with_one_worker(job_with_checkpoint(), app_that_deletes_second_input(), 1)
        .expect_err("an input has gone");
    fs::rename("lost", "b").expect("the path exists");
    fs::write("mr-out-9", "old 1\n").expect("the write succeeds");
    assert_refused(&place, job_with_checkpoint(), "mr-out-9 already exists");
}

/// With `--keep`, only the last job's intermediate files remain, and their size is reported.
#[test]
fn the_keep_option_keeps_only_the_intermediate_files_of_the_last_job() {
    let place = JobDirectory::new();
    let keep = |reduces| coordinator::Options { keep: true, ..coordinator_options(reduces) };
    run_word_count_job(keep(2)).expect("the job succeeds");
    remove_files(&["mr-out-0", "mr-out-1"]);
    assert_refused(&place, keep(1), "mr-0-0 and 3 more files");
    let summary = run_word_count_job(overwriting(keep(1))).expect("the job succeeds");
    assert_eq!(place.file_names_except_inputs(), ["mr-0-0", "mr-1-0", "mr-out-0"]);
    let bytes = |name| fs::metadata(name).expect("the path exists").len();
    assert_eq!(summary.intermediate_bytes, bytes("mr-0-0") + bytes("mr-1-0"));
}

/// One file takes a name that the job needs while the job runs. The checkpoint then outlasts the
/// job's directory, as it does if the coordinator is killed in its last moment.
#[test]
fn the_keep_option_never_overwrites_a_user_file() {
    let place = JobDirectory::new();
    let keep = || coordinator::Options {
        keep: true,
        checkpoint: Some("save".into()),
        ..coordinator_options(1)
    };
    for name in ["mr-0-1", "mr-2-0"] {
        fs::write(name, "mine").expect("the write succeeds");
    }
    let error = run_job_with_one_worker(keep(), app_that_writes_file("mr-1-0"), 1)
        .expect_err("a name is taken");
    assert!(error.to_string().contains("cannot keep mr-1-0"), "{error}");
    assert_eq!(run_word_count_job(keep()).expect("the job is done").counts.attempts, 0);
    remove_files(&["mr-0-0", "mr-out-0"]);
    assert_refused(&place, keep(), "mr-1-0 already exists");
    for name in ["mr-0-1", "mr-1-0", "mr-2-0"] {
        assert_eq!(fs::read(name).expect("the path exists"), b"mine", "{name}");
    }
}

/// The coordinator fails after it has written `mr-out-0`, and removes only that.
#[test]
fn a_file_that_appears_while_a_job_runs_is_not_replaced() {
    let place = JobDirectory::new();
    let app = || app_that_writes_file("mr-out-1");
    let distributed = || run_job_with_one_worker(coordinator_options(2), app(), 1).map(drop);
    let sequential = || sequential::run(&*app(), &["a".into()], false);
    for job in [&distributed as &dyn Fn() -> Result<()>, &sequential] {
        let error = job().expect_err("a file is in the way").to_string();
        assert!(error.contains("mr-out-1 already exists"), "{error}");
        assert_eq!(place.file_names_except_inputs(), ["mr-out-1"]);
        assert_eq!(result_lines(&place), ["mine"]);
        fs::remove_file("mr-out-1").expect("the path exists");
    }
}

/// A job that an earlier release started takes over its own intermediate files, and no others.
/// Earlier releases kept them next to the inputs, or in a folder if those names were taken. The
/// first release's checkpoint has another format number.
#[test]
fn a_job_from_an_earlier_release_adopts_only_its_own_files() {
    let place = JobDirectory::new();
    let job = || coordinator::Options { checkpoint: Some("save".into()), ..coordinator_options(1) };
    for (number, folder) in [("2", ""), ("4", ""), ("4", "intermediate")] {
        run_job_with_one_worker(job(), app_that_deletes_second_input(), 1)
            .expect_err("an input has gone");
        fs::rename("lost", "b").expect("the path exists");
        let saved = fs::read("save").expect("the path exists");
        let (ours, theirs) = (b"checkpoint 4", format!("checkpoint {number}"));
        let at = saved
            .windows(ours.len())
            .position(|words| words == ours)
            .expect("the checkpoint starts with its format string");
        fs::write("save", [&saved[..at], theirs.as_bytes(), &saved[at + ours.len()..]].concat())
            .expect("the write succeeds");
        let own = place
            .file_names_except_inputs()
            .into_iter()
            .find(|name| name.starts_with("mr-job-"))
            .expect("the unfinished job's directory is kept");
        let apart = Path::new(&own).join("intermediate");
        if folder.is_empty() {
            fs::rename(apart.join("mr-0-0"), "mr-0-0").expect("the first map task is done");
            fs::remove_dir(apart).expect("the directory contained only that file");
        }
        let theirs = if folder.is_empty() { "mr-2-0" } else { "mr-0-0" };
        fs::write(theirs, "mine").expect("the write succeeds");
        assert_eq!(
            run_word_count_job(job()).expect("all inputs exist again").counts.attempts,
            2,
            "{number} {folder}"
        );
        assert_eq!(place.file_names_except_inputs(), [theirs, "mr-out-0"]);
        remove_files(&[theirs, "mr-out-0"]);
    }
}

/// A job fails if a result cannot be renamed, here because its temporary file has been deleted.
#[test]
fn a_job_fails_if_its_temporary_output_file_is_deleted() {
    let place = JobDirectory::new();
    let cleaning = Functions {
        map: |_: &str, _: &[u8], emit: &mut Emit<'_>| emit("a", ""),
        reduce: |_: &str, _: &Values| {
            let folders = fs::read_dir(".")
                .expect("the path exists")
                .map(|entry| entry.expect("the path exists").path());
            let job = folders
                .filter(|path| path.is_dir())
                .flat_map(|path| fs::read_dir(path).expect("the job's directory can be listed"));
            let written = job
                .map(|entry| entry.expect("the path exists").path())
                .filter(|path| path.is_file() && !path.ends_with("lock"));
            written.for_each(|path| fs::remove_file(path).expect("the path exists"));
            String::new()
        },
    };
    let error = run_job_with_one_worker(coordinator_options(1), Box::new(cleaning), 1)
        .expect_err("there is no result")
        .to_string();
    assert!(error.contains("cannot rename to mr-out-0"), "{error}");
    assert_eq!(place.file_names_except_inputs(), [""; 0]);
}

/// `--timeout` sets the time that a worker has for its task. One client takes the only task and
/// stays silent, while another asks for work.
#[test]
fn a_silent_worker_gets_the_configured_timeout() {
    let _place = JobDirectory::new();
    let mut coordinator = Command::new(env!("CARGO_BIN_EXE_mrcoordinator"))
        .args(["--timeout=0.05", "--listen=tcp://127.0.0.1:0", "a"])
        .stderr(Stdio::piped())
        .spawn()
        .expect("a program");
    let mut received = BufReader::new(coordinator.stderr.take().expect("standard error is piped"));
    let mut line = String::new();
    received.read_line(&mut line).expect("the coordinator prints its address");
    let address = line.trim().trim_start_matches("listening on ").parse().expect("an address");
    let orders = command::runtime().expect("a runtime").block_on(async {
        let (first, second) = (worker::client(&address).await?, worker::client(&address).await?);
        let now = tarpc::context::current;
        std::io::Result::Ok([first.ask(now()).await, second.ask(now()).await])
    });
    kill(coordinator);
    assert!(matches!(orders, Ok([Ok(Order::Run(_)), Ok(Order::Run(_))])), "{orders:?}");
}

/// A job may have more files, and its worker more threads, than the limit on open files. The test
/// uses a hundred of each with a limit of 64.
#[test]
fn a_worker_stays_within_the_open_file_limit() {
    let _place = JobDirectory::new();
    fs::write("a", "word ".repeat(100)).expect("the write succeeds");
    let (soft, hard) =
        getrlimit(Resource::RLIMIT_NOFILE).expect("the limit on open files can be read");
    let job = coordinator::Options { split_bytes: NonZeroU64::new(5), ..coordinator_options(1) };
    setrlimit(Resource::RLIMIT_NOFILE, 64, hard).expect("lowering the limit is always allowed");
    let ended =
        run_job_with_one_worker(job, apps::application("wc").expect("the application exists"), 100);
    setrlimit(Resource::RLIMIT_NOFILE, soft, hard).expect("the original limit can be restored");
    ended.expect("the job stays within the limit on open files");
    assert_eq!(fs::read_to_string("mr-out-0").expect("a result"), "three 1\ntwo 1\nword 100\n");
}

/// Returns the sorted lines of all files `mr-out-*`.
fn result_lines(place: &JobDirectory) -> Vec<String> {
    let names = place.file_names_except_inputs();
    let results = names.iter().filter(|name| name.starts_with("mr-out-"));
    let text: String = results.map(|name| fs::read_to_string(name).expect("a result")).collect();
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}

const WORD_COUNTS: [&str; 3] = ["one 1", "three 1", "two 3"];

fn job_with_checkpoint() -> coordinator::Options {
    coordinator::Options { checkpoint: Some("save".into()), ..coordinator_options(10) }
}

/// Returns a word count that fails at its third word.
fn app_that_fails_in_reduce_phase() -> Box<dyn Application> {
    let reduced = AtomicUsize::new(0);
    Box::new(Functions {
        map: |_: &str, text: &[u8], emit: &mut Emit<'_>| {
            mapreduce_jobs::for_each_word(text, |word| emit(word, "1"));
        },
        reduce: move |_: &str, ones: &Values| {
            assert!(reduced.fetch_add(1, Ordering::Relaxed) < 2, "this task fails on purpose");
            ones.len().to_string()
        },
    })
}

/// Runs a word count that fails at its last word. Returns the name of a finished, nonempty result.
fn interrupt_job_in_reduce_phase(place: &JobDirectory) -> String {
    run_job_with_one_worker(job_with_checkpoint(), app_that_fails_in_reduce_phase(), 1)
        .expect_err("a task fails");
    let has_lines = |name: &String| fs::metadata(name).is_ok_and(|file| file.len() > 0);
    let mut names = place.file_names_except_inputs().into_iter();
    names.find(|name| name.starts_with("mr-out-") && has_lines(name)).expect("a finished result")
}

/// Between two coordinators, a result is edited or truncated, and another is added.
#[test]
fn a_resumed_job_repeats_changed_results_only_if_it_may_overwrite_them() {
    for text in ["my notes\n", ""] {
        let place = JobDirectory::new();
        let changed = interrupt_job_in_reduce_phase(&place);
        fs::write(&changed, text).expect("the write succeeds");
        fs::write("mr-out-10", "more notes\n").expect("the write succeeds");
        let message = format!("{changed} and mr-out-10 already exist");
        assert_refused(&place, job_with_checkpoint(), &message);
        run_word_count_job(overwriting(job_with_checkpoint())).expect("the job succeeds");
        assert_eq!(result_lines(&place), WORD_COUNTS, "{text:?}");
    }
}

#[test]
fn a_resumed_job_keeps_unchanged_results() {
    for job in [job_with_checkpoint(), overwriting(job_with_checkpoint())] {
        let place = JobDirectory::new();
        let finished = interrupt_job_in_reduce_phase(&place);
        let modified = || fs::metadata(&finished).and_then(|it| it.modified()).expect("a result");
        let before = modified();
        run_word_count_job(job).expect("the job succeeds");
        assert_eq!(result_lines(&place), WORD_COUNTS);
        assert_eq!(modified(), before, "{finished} was written again");
    }
}

#[test]
fn the_sequential_program_can_overwrite_all_files_of_an_earlier_job() {
    let place = JobDirectory::new();
    interrupt_job_in_reduce_phase(&place);
    let mut program = Command::new(env!("CARGO_BIN_EXE_mrsequential"));
    let notes = program.args(["--overwrite", "wc", "a", "b"]).output().expect("a program").stderr;
    assert_eq!(result_lines(&place), WORD_COUNTS);
    assert_eq!(place.file_names_except_inputs(), ["mr-out-0", "save"]);
    let notes = String::from_utf8_lossy(&notes);
    assert!(notes.contains("mr-job-"), "the removed folder is not named in: {notes}");
}

/// The job's map function tries to run a sequential job, and emits whether that was refused.
#[test]
fn a_sequential_job_is_refused_while_another_job_runs() {
    let place = JobDirectory::new();
    let app = Functions {
        map: |_: &str, _: &[u8], emit: &mut Emit<'_>| {
            let word_count = apps::application("wc").expect("the application exists");
            let is_refused = sequential::run(&*word_count, &["a".into()], true).is_err();
            emit(if is_refused { "refused" } else { "accepted" }, "");
        },
        reduce: |_: &str, attempts: &Values| attempts.len().to_string(),
    };
    run_job_with_one_worker(coordinator_options(1), Box::new(app), 1).expect("the job succeeds");
    assert_eq!(result_lines(&place), ["refused 2"]);
}

/// A coordinator is killed after its last task, while it waits for a second worker. Another job
/// replaces the result before the first job is resumed.
#[test]
fn a_finished_job_does_not_resume_with_the_results_of_another_job() {
    let place = JobDirectory::new();
    let coordinator = Command::new(env!("CARGO_BIN_EXE_mrcoordinator"))
        .args(["--checkpoint=save", "--reducers=1", "--workers=2", "a", "b"])
        .spawn()
        .expect("a program");
    let worker = Command::new(env!("CARGO_BIN_EXE_mrworker")).args(["--retry=20", "wc"]).status();
    kill(coordinator);
    assert!(worker.expect("a program").success());
    let mut other = Command::new(env!("CARGO_BIN_EXE_mrsequential"));
    assert!(other.args(["--overwrite", "wc", "a"]).status().expect("a program").success());
    let job = coordinator::Options { checkpoint: Some("save".into()), ..coordinator_options(1) };
    assert_refused(&place, job.clone(), "mr-out-0 already exists");
    run_word_count_job(overwriting(job)).expect("the job succeeds");
    assert_eq!(result_lines(&place), WORD_COUNTS);
}

/// A process that is being started has a copy of every open file, so closing the original alone
/// would not release the lock on the directory.
#[test]
fn a_finished_job_unlocks_its_directory_while_processes_are_being_started() {
    let _directory = JobDirectory::new();
    let runtime = command::runtime().expect("a runtime");
    let starter =
        std::thread::spawn(|| (0..300).try_for_each(|_| Command::new("true").status().map(drop)));
    let mut refused = 0;
    while !starter.is_finished() {
        // This job ends right after it has locked the directory.
        let options =
            coordinator::Options { files: vec!["missing".into()], ..coordinator_options(1) };
        let error = runtime.block_on(coordinator::run(options)).expect_err("it has no input");
        refused += usize::from(error.to_string().contains("another coordinator"));
    }
    starter.join().expect("no panic").expect("`true` can be started");
    assert_eq!(refused, 0);
}

/// Runs a job whose results differ from [`WORD_COUNTS`], in more files than a later job has.
fn run_earlier_job() {
    let options = coordinator::Options { files: vec!["a".into()], ..coordinator_options(12) };
    run_word_count_job(options).expect("the job succeeds");
}

/// Starts a coordinator for both inputs in its own process, and returns it once it is listening.
fn start_coordinator(options: &[&str]) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mrcoordinator"));
    let coordinator = command.args(options).args(["a", "b"]).spawn().expect("a program");
    let address = Address::Unix(SOCKET_DEFAULT.into());
    command::runtime().expect("a runtime").block_on(async {
        while worker::client(&address).await.is_err() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    });
    coordinator
}

fn kill(mut process: Child) {
    process.kill().expect("the process is a child of this test");
    process.wait().expect("the process is a child of this test");
}

/// The job fails after some of its results are finished, and is resumed without `--overwrite`.
#[test]
fn an_interrupted_overwrite_leaves_no_earlier_result() {
    let place = JobDirectory::new();
    run_earlier_job();
    let job = overwriting(job_with_checkpoint());
    run_job_with_one_worker(job, app_that_fails_in_reduce_phase(), 1).expect_err("a task fails");
    let lines = result_lines(&place);
    assert!(lines.iter().all(|line| WORD_COUNTS.contains(&&**line)), "{lines:?}");
    let summary = run_word_count_job(job_with_checkpoint()).expect("the job succeeds");
    assert!(summary.counts.attempts < 10, "finished tasks ran again: {:?}", summary.counts);
    assert_eq!(result_lines(&place), WORD_COUNTS);
    assert_eq!(place.file_names_except_inputs().len(), 10);
}

/// The coordinator is killed as soon as the worker has exited, while it waits for another worker.
/// If it has left its checkpoint, the next coordinator must finish without any worker.
#[test]
fn a_job_that_is_killed_after_its_last_task_repeats_nothing() {
    let place = JobDirectory::new();
    let coordinator = start_coordinator(&["--workers=9", "--checkpoint=save"]);
    let worker = Command::new(env!("CARGO_BIN_EXE_mrworker")).arg("wc").status();
    kill(coordinator);
    assert!(worker.expect("a program").success());
    if Path::new("save").exists() {
        let summary = run_word_count_job(job_with_checkpoint()).expect("the job succeeds");
        assert_eq!(summary.counts.attempts, 0);
    }
    assert_eq!(result_lines(&place), WORD_COUNTS);
}

/// The worker's first attempt to connect fails, because the test accepts it and hangs up. The
/// coordinator starts only after that.
#[test]
fn a_worker_waits_for_a_coordinator_that_is_starting() {
    let place = JobDirectory::new();
    let socket = UnixListener::bind(SOCKET_DEFAULT).expect("a socket");
    let mut command = Command::new(env!("CARGO_BIN_EXE_mrworker"));
    let mut worker = command.args(["--threads=1", "wc"]).spawn().expect("a program");
    drop(socket.accept().expect("the worker connects"));
    drop(socket);
    let mut command = Command::new(env!("CARGO_BIN_EXE_mrcoordinator"));
    let coordinator = command.args(["a", "b"]).spawn().expect("a program");
    let status = worker.wait().expect("the worker is a child of this test");
    kill(coordinator);
    assert!(status.success(), "{status}");
    assert_eq!(result_lines(&place), WORD_COUNTS);
}

#[test]
fn a_job_fails_on_input_that_is_not_the_text_that_its_application_needs() {
    let place = JobDirectory::new();
    let latin_1: &[u8] = b"one\ncaf\xe9 noir\n";
    let mut cases = vec![("wc", latin_1), ("indexer", latin_1), ("grep:caf. noir", latin_1)];
    // These are UTF-16 without a byte order mark, UTF-32, truncated UTF-16, and the start of gzip.
    for bytes in [&b"h\0i\0"[..], b"\xff\xfe\0\0h\0\0\0", b"\xff\xfeh\0i", b"\x1f\x8b\x08\0"] {
        cases.extend(["wc", "indexer", "grep:h"].map(|app| (app, bytes)));
    }
    for (name, bytes) in cases {
        fs::write("b", bytes).expect("the write succeeds");
        let app = || apps::application(name).expect("the application exists");
        let distributed = run_job_with_one_worker(coordinator_options(1), app(), 1).map(drop);
        for ended in [distributed, sequential::run(&*app(), &["b".into()], false)] {
            let error = ended.expect_err(&format!("{name} on {bytes:?}")).to_string();
            let names_file = error.contains("b: ") || error.contains("b, line 2: ");
            assert!(names_file && error.contains("iconv"), "{error}");
        }
        assert_eq!(place.file_names_except_inputs(), [""; 0]);
    }
}
