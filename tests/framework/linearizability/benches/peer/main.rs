//! Compares this checker with Porcupine's published algorithm in the same run, on public histories,
//! hard histories, and histories of growing size.
//!
//! Run `cargo bench -p linearizability --bench peer`. An argument after `--` selects the rows whose
//! name contains it. Porcupine's public histories are measured if `PORCUPINE_DATA` is the
//! `test_data` directory of its repository. Each row runs in its own process, so that its memory
//! can be measured separately.
mod porcupine;
mod public;

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use linearizability::generate::{Shape, illegal, linearizable, stale};
use linearizability::kv::KvModel;
use linearizability::register::RegisterModel;
use linearizability::{Budget, Model, Operation, Verdict, check};

/// The time limit for Porcupine's algorithm (the "peer" in the results) on one history. Some
/// histories would otherwise take far too long.
const PORCUPINE_TIME_LIMIT: Duration = Duration::from_secs(20);

/// A measurement that is shorter than this is repeated, because the CPU clock advances in steps of
/// several milliseconds.
const MEASURED_TIME_MIN: Duration = Duration::from_millis(60);

/// What makes a history wrong.
#[derive(Clone, Copy)]
enum Corruption {
    Nothing,
    /// One answer in the middle of the history lacks its last character.
    Short,
    /// One answer, after this many per cent of the operations, is a stale value.
    Stale(u32),
}

/// One row of the results table: a history to generate and to measure.
struct BenchmarkCase {
    name: String,
    shape: Shape,
    wrong: Corruption,
}

fn benchmark_cases() -> Vec<BenchmarkCase> {
    let row = |name: &str, shape: Shape, wrong: Corruption| BenchmarkCase {
        name: name.into(),
        shape,
        wrong,
    };
    let shape =
        |clients, operations, keys, lost| Shape { clients, operations, keys, lost, seed: 1 };
    let mut rows = vec![
        row("hard: 10 clients, 1 key, 10^4", shape(10, 10_000, 1, 0), Corruption::Nothing),
        row("hard: 50 clients, 10 keys, 10^4", shape(50, 10_000, 10, 0), Corruption::Nothing),
        row("hard: 50 clients, 1 key, 10^3", shape(50, 1_000, 1, 0), Corruption::Nothing),
        row("hard: 10 clients, 1 key, 10^5", shape(10, 100_000, 1, 0), Corruption::Nothing),
        row("hard: 50 clients, 1 key, 10^5", shape(50, 100_000, 1, 0), Corruption::Nothing),
        row("hard: 50 clients, 10 keys, 10^5", shape(50, 100_000, 10, 0), Corruption::Nothing),
        row(
            "hard: 10 clients, 10 keys, 3,000, half lost",
            shape(10, 3_000, 10, 50),
            Corruption::Nothing,
        ),
        row(
            "hard: 10 clients, 10 keys, 10^4, short answer",
            shape(10, 10_000, 10, 0),
            Corruption::Short,
        ),
    ];
    for keys in [1, 10, 1_000] {
        for lost in [0, 20, 50] {
            for (kind, wrong) in [
                ("legal", Corruption::Nothing),
                ("stale at 10 %", Corruption::Stale(10)),
                ("stale at 90 %", Corruption::Stale(90)),
            ] {
                for (power, operations) in [(4, 10_000), (5, 100_000), (6, 1_000_000)] {
                    // A key with a dozen operations may not have the three reads that are needed to
                    // generate a stale answer.
                    if operations / keys < 100 && !matches!(wrong, Corruption::Nothing) {
                        continue;
                    }
                    let name = format!("growth: {keys} keys, {lost} % lost, {kind}, 10^{power}");
                    rows.push(BenchmarkCase {
                        name,
                        shape: shape(50, operations, keys, lost),
                        wrong,
                    });
                }
            }
        }
    }
    rows
}

fn main() {
    let arguments: Vec<String> =
        std::env::args().skip(1).filter(|word| word != "--bench").collect();
    if let [flag, name] = arguments.as_slice()
        && flag == "--row"
    {
        return measure_and_print_case(
            &benchmark_cases().into_iter().find(|row| row.name == *name).expect("a row"),
        );
    }
    let chosen = arguments.first().map_or("", String::as_str);
    println!(
        "{:<48} {:>8} {:>10} {:>10} {:>8} {:>8} {:>8}",
        "history", "verdict", "ours, ms", "peer, ms", "ratio", "peak MB", "MB of history"
    );
    if let Some(folder) = std::env::var_os("PORCUPINE_DATA").filter(|_| "public".contains(chosen)) {
        measure_public_histories(Path::new(&folder));
    }
    let own = std::env::current_exe().expect("this program");
    for row in benchmark_cases().iter().filter(|row| row.name.contains(chosen)) {
        let status =
            Command::new(&own).args(["--row", &row.name]).stderr(Stdio::inherit()).status();
        if !status.is_ok_and(|status| status.success()) {
            println!("{:<48} died", row.name);
        }
    }
}

/// Measures one row of the results table in this process. Our checker runs before Porcupine's
/// algorithm, so the printed memory covers only our checker and the history.
fn measure_and_print_case(row: &BenchmarkCase) {
    let history = match row.wrong {
        Corruption::Nothing => linearizable(&row.shape),
        Corruption::Short => illegal(&row.shape),
        Corruption::Stale(percent) => stale(&row.shape, f64::from(percent) / 100.0),
    };
    let before = peak_memory();
    let (verdict, ours) = run_and_time(|| check(&KvModel, &history, &Budget::default()).verdict);
    let memory = peak_memory();
    // Porcupine's algorithm is not run on the rows named "growth", because it would not finish
    // them.
    let peer = (!row.name.starts_with("growth"))
        .then(|| measure_porcupine(&porcupine::StringKvModel, &history));
    print_result_row(&row.name, verdict, ours, peer.flatten(), (memory, before));
}

/// Runs Porcupine's algorithm. Returns whether the history is linearizable and the mean time, or
/// `None` if the algorithm timed out.
fn measure_porcupine<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
) -> Option<(bool, Duration)> {
    let (verdict, time) =
        run_and_time(|| porcupine::check(model, history, Instant::now() + PORCUPINE_TIME_LIMIT));
    Some((verdict?, time))
}

/// Prints one row of the results table, after asserting that the two checkers agree. `memory` is
/// the peak memory in bytes after and before our checker ran.
fn print_result_row(
    name: &str,
    verdict: Verdict,
    ours: Duration,
    peer: Option<(bool, Duration)>,
    memory: (u64, u64),
) {
    let milliseconds = |time: Duration| format!("{:.3}", time.as_secs_f64() * 1e3);
    let (peers, ratio) = peer.map_or(("-".into(), "-".into()), |(agreed, time)| {
        assert!(
            verdict == Verdict::Unknown || agreed == (verdict == Verdict::Ok),
            "{name}: the checkers disagree; the peer's result is linearizable = {agreed}"
        );
        (milliseconds(time), format!("{:.1}", time.as_secs_f64() / ours.as_secs_f64()))
    });
    let (verdict, ours) = (verdict.to_string(), milliseconds(ours));
    println!(
        "{name:<48} {verdict:>8} {ours:>10} {peers:>10} {ratio:>8} {:>8} {:>8}",
        memory.0 >> 20,
        memory.1 >> 20
    );
}

/// Returns the result of `run` and its mean time. Repeats `run` until the total time is long enough
/// to measure.
fn run_and_time<T>(mut run: impl FnMut() -> T) -> (T, Duration) {
    for runs in (0..).map(|power| 1 << power) {
        let begin = thread_cpu_time();
        let mut result = run();
        for _ in 1..runs {
            result = run();
        }
        let time = thread_cpu_time() - begin;
        if time >= MEASURED_TIME_MIN {
            return (result, time / runs);
        }
    }
    unreachable!("the loop returns once the runs take long enough to measure")
}

/// Measures both checkers on every public history in `folder`, and prints our lowest speedup.
fn measure_public_histories(folder: &Path) {
    let files = |kind: &str| {
        let folder = folder.join(kind);
        let entries = std::fs::read_dir(&folder)
            .unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
        let mut paths: Vec<_> = entries.map(|entry| entry.expect("a file").path()).collect();
        paths.sort();
        paths.into_iter().filter_map(|path| {
            let name = format!("public: {}", path.file_name()?.to_string_lossy());
            Some((name, std::fs::read_to_string(path).ok()?))
        })
    };
    let mut ratios = Vec::new();
    for (name, text) in files("kv") {
        ratios.extend(compare_checkers(
            &name,
            (&KvModel, &porcupine::StringKvModel),
            &public::parse_kv_history(&text),
        ));
    }
    for (name, text) in files("jepsen") {
        ratios.extend(compare_checkers(
            &name,
            (&RegisterModel, &RegisterModel),
            &public::parse_register_history(&text),
        ));
    }
    let worst = |least: Duration| {
        let above = ratios.iter().filter(|(time, _)| *time >= least).map(|&(_, ratio)| ratio);
        above.fold(f64::INFINITY, f64::min)
    };
    let (all, long) = (worst(Duration::ZERO), worst(Duration::from_millis(1)));
    println!(
        "public: the lowest speedup is {all:.1} over all histories, and {long:.1} over those that take the peer at least 1 ms"
    );
}

/// Measures both checkers on one public history. Returns the time of Porcupine's algorithm and its
/// ratio to our time, or `None` if that algorithm timed out.
fn compare_checkers<M: Model, P: Model<Input = M::Input, Output = M::Output>>(
    name: &str,
    models: (&M, &P),
    history: &[Operation<M::Input, M::Output>],
) -> Option<(Duration, f64)> {
    let (verdict, ours) = run_and_time(|| check(models.0, history, &Budget::default()).verdict);
    let peer = measure_porcupine(models.1, history);
    print_result_row(name, verdict, ours, peer, (0, 0));
    peer.map(|(_, time)| (time, time.as_secs_f64() / ours.as_secs_f64()))
}

/// Returns this thread's CPU time if the system reports it, and otherwise the time since the first
/// call. Both checkers are single-threaded.
fn thread_cpu_time() -> Duration {
    static BEGIN: OnceLock<Instant> = OnceLock::new();
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanoseconds = stat.and_then(|stat| stat.split_whitespace().next()?.parse().ok());
    nanoseconds.map_or_else(|| BEGIN.get_or_init(Instant::now).elapsed(), Duration::from_nanos)
}

/// Returns the peak memory of this process in bytes, or 0 if the system does not report it.
fn peak_memory() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) << 10
}
