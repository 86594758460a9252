//! `make wc`: a whole MapReduce job with real processes.

use std::{
    cmp::Reverse,
    fs, io,
    path::{self, Path, PathBuf},
};

use xtask::files::list_source_entries;

use crate::{
    build::BuildConfiguration,
    process::{CommandRunExt, Failure, Result, print, print_to_stderr, start_failure},
    request::MakeInvocation,
};

/// Implements `make wc`: counts words with a MapReduce coordinator and two workers.
pub(crate) fn run(request: &MakeInvocation) -> Result {
    request.check_paths(&["CORPUS"])?;
    if request.get("MAPREDUCE").is_some() {
        return Err(Failure::usage_error(
            "`make wc` passes options that only the reference's programs have, so it cannot be \
             used with MAPREDUCE=; `make test-1 TEST=wc` counts words with any solution",
        ));
    }
    let build = BuildConfiguration::new(request)?;
    let programs = build.build_programs_for_run(&["mrcoordinator", "mrsequential", "mrworker"])?;
    if xtask::is_dry_run() {
        return Ok(());
    }
    let inputs = input_files(&find_or_generate_corpus(request, &build)?)?;
    let folder = build.target_dir.join("wc");
    fs::create_dir_all(&folder).map_err(|error| file_error(&folder, &error))?;

    let mut worker = programs.command("mrworker");
    worker.args(["--retry", "5", "--threads", "1", "wc"]).current_dir(&folder);
    let workers = [worker.spawn(), worker.spawn()].into_iter().collect::<io::Result<Vec<_>>>();
    let workers = workers.map_err(|error| start_failure(&worker, &error))?;
    let job = programs
        .command("mrcoordinator")
        .args(["--workers", "2", "--json"])
        .args(inputs)
        .current_dir(&folder)
        .run();
    for mut worker in workers {
        // Only the coordinator's exit status decides whether the job succeeded. The workers' exit
        // statuses are ignored.
        if job.is_err() {
            worker.kill().ok();
        }
        worker.wait().ok();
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
