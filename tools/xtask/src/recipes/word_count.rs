//! `make wc`: a whole MapReduce job with real processes.

use std::{
    cmp::Reverse,
    fs, io,
    path::{self, Path, PathBuf},
    process::{Child, Command},
    thread,
    time::Duration,
};

use xtask::{exit, files::list_source_entries, targets::REAL_PROGRAMS_FOLDER};

use crate::{
    build::BuildConfiguration,
    process::{
        CommandRunExt, Failure, Result, print, print_to_stderr, require_success, start_failure,
    },
    request::MakeInvocation,
};

/// The file that appears in the job's folder when the coordinator listens.
const SOCKET: &str = "mr-socket";
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Implements `make wc`: counts words with a MapReduce coordinator and two workers. The programs are
/// those of `real/mapreduce-jobs`, or the lab's in a handout and with `MAPREDUCE=`.
pub(crate) fn run(request: &MakeInvocation) -> Result {
    request.check_paths(&["CORPUS"])?;
    let build = BuildConfiguration::new(request)?;
    let names = ["mrcoordinator", "mrsequential", "mrworker"];
    let is_real = request.get("MAPREDUCE").is_none() && Path::new(REAL_PROGRAMS_FOLDER).is_dir();
    let programs = if is_real {
        BuildConfiguration::of_real_programs(request)?.build_programs(&names)?
    } else {
        build.build_programs_for_run(&names)?
    };
    if xtask::is_dry_run() {
        return Ok(());
    }
    let inputs = input_files(&find_or_generate_corpus(request, &build)?)?;
    let folder = build.target_dir.join("wc");
    fs::create_dir_all(&folder).map_err(|error| file_error(&folder, &error))?;

    let mut coordinator = programs.command("mrcoordinator");
    if is_real {
        coordinator.args(["--json", "--overwrite"]);
    }
    coordinator.args(inputs).env("MR_WORKERS", "2");
    let mut worker = programs.command("mrworker");
    worker.arg("wc").env("MR_THREADS", "1");
    let mut processes = Vec::new();
    let job = run_job(&folder, &mut coordinator, &mut worker, &mut processes);
    for mut process in processes {
        if job.is_err() {
            process.kill().ok();
        }
        process.wait().ok();
    }
    job?;

    print(format_args!(
        "the most frequent words (the full result is in {}/mr-out-*):",
        folder.display()
    ));
    most_frequent_word_lines(&folder)
        .map_err(|error| file_error(&folder, &error))?
        .into_iter()
        .for_each(print);
    Ok(())
}

/// Runs a coordinator and two workers in `folder`, and adds them to `processes`. Returns when the
/// coordinator has exited, or both workers have failed.
fn run_job(
    folder: &Path,
    coordinator: &mut Command,
    worker: &mut Command,
    processes: &mut Vec<Child>,
) -> Result {
    /// How many polls the coordinator gets to explain the workers' failure.
    const GRACE_POLLS: u32 = 400;
    let start = |command: &mut Command| {
        command.current_dir(folder).spawn().map_err(|error| start_failure(command, &error))
    };
    let socket = folder.join(SOCKET);
    // An earlier coordinator may have left its socket behind.
    fs::remove_file(&socket).ok();
    processes.push(start(coordinator)?);
    let mut polls_without_workers = 0;
    while polls_without_workers < GRACE_POLLS {
        if let Some(status) = processes[0].try_wait().map_err(|it| file_error(folder, &it))? {
            return require_success(status);
        }
        let has_failed = |it: &mut Child| matches!(it.try_wait(), Ok(Some(end)) if !end.success());
        if processes.len() > 1 {
            polls_without_workers += u32::from(processes[1..].iter_mut().all(has_failed));
        } else if socket.exists() {
            processes.push(start(worker)?);
            processes.push(start(worker)?);
        }
        thread::sleep(POLL_INTERVAL);
    }
    Err(Failure::new(exit::FAILED, "both workers have failed, so the job cannot finish"))
}

/// Returns the folder with the input texts: `CORPUS` if it is set, or else newly generated texts.
fn find_or_generate_corpus(
    request: &MakeInvocation,
    build: &BuildConfiguration,
) -> Result<PathBuf> {
    if let Some(folder) = request.get("CORPUS") {
        return Ok(folder.into());
    }
    print_to_stderr(
        "Counting the words in generated sample texts. To use your own *.txt files, pass CORPUS=folder.",
    );
    let folder = build.target_dir.join("corpus");
    build
        .cargo_command("run")
        .args(["--quiet", "--package=mapreduce", "--example=corpus", "--"])
        .arg(&folder)
        .run()?;
    Ok(folder)
}

/// Returns the absolute paths of the text files in `corpus`.
fn input_files(corpus: &Path) -> Result<Vec<PathBuf>> {
    let mut files = path::absolute(corpus)
        .and_then(|folder| list_source_entries(&folder))
        .map_err(|error| file_error(corpus, &error))?;
    files.retain(|file| {
        file.is_file() && file.extension().is_some_and(|kind| kind.eq_ignore_ascii_case("txt"))
    });
    if files.is_empty() {
        return Err(Failure::usage_error(format!("{} contains no *.txt files", corpus.display())));
    }
    Ok(files)
}

/// Returns the ten lines of the job's output with the highest counts.
fn most_frequent_word_lines(folder: &Path) -> io::Result<Vec<String>> {
    /// The number of words to show.
    const SHOWN_WORDS_MAX: usize = 10;
    let count = |line: &str| line.rsplit(' ').next().and_then(|count| count.parse::<u64>().ok());
    let mut lines = Vec::new();
    for file in list_source_entries(folder)? {
        if file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"mr-out-")) {
            lines.extend(
                String::from_utf8_lossy(&fs::read(file)?)
                    .lines()
                    .map(|line| (Reverse(count(line)), line.to_owned())),
            );
            lines.sort();
            lines.truncate(SHOWN_WORDS_MAX);
        }
    }
    Ok(lines.into_iter().map(|(_, line)| line).collect())
}

fn file_error(path: &Path, error: &io::Error) -> Failure {
    Failure::usage_error(format!("{}: {error}", path.display()))
}
