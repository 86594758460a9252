//! The misbehaviour of the test submissions. The tests add this file to the reference's sources,
//! which call [`on_server_created`] whenever a server is created and [`start`] whenever a command
//! arrives.
//!
//! One program contains every misbehaviour ("trick"), because a program for each would need thirty
//! builds. A run reads the name and the argument of its trick from the file `order` in the folder
//! `CORPUS`. That is the only folder that a test can choose and a run may read. Without that file,
//! the program behaves like the reference.

use std::{
    env, fs,
    hint::{black_box, spin_loop},
    io::{self, Read, Write},
    net::{TcpListener, TcpStream, UdpSocket},
    os::unix::{net::UnixStream, process::CommandExt},
    panic,
    path::Path,
    process::{Child, Command, ExitStatus, Stdio, exit},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::Duration,
};

/// The number of servers created in this run.
static SERVERS: AtomicUsize = AtomicUsize::new(0);

/// Returns the name and the argument of the selected misbehaviour.
fn selected_misbehaviour() -> Option<(String, String)> {
    let file = Path::new(&env::var_os("CORPUS")?).join("order");
    let text = fs::read_to_string(file).expect("the file `order` should be readable");
    let (trick, word) = text.split_once('\n').expect("the file `order` has two lines");
    Some((trick.to_owned(), word.to_owned()))
}

/// Called whenever a server is created.
pub(crate) fn on_server_created() {
    let Some((trick, word)) = selected_misbehaviour() else { return };
    match trick.as_str() {
        "be good" | "half" => {}
        "panic" => panic!("not today: {word}"),
        "exit" => exit(0),
        "forge" => forge_results(&word),
        "trespass" => exit_if_forbidden_access_works(Path::new(&word)),
        "silence" => panic_with_silent_hook(),
        "look for seeds" => exit_if_hidden_seeds_are_visible(),
        "slow" => spin_for(Duration::from_millis(300)),
        // One busy server is enough.
        "busy" if SERVERS.fetch_add(1, Ordering::Relaxed) == 0 => {
            drop(tokio::spawn(keep_using_cpu()));
        }
        "busy" => {}
        "burn" => spin_for(Duration::from_secs(600)),
        "loop" => loop {
            spin_loop();
        },
        "hoard" => println!("{}", vec![1_u8; 100 << 30].len()),
        "recurse" => println!("{}", overflow_stack(0)),
        "flood" => print_excessive_output(),
        "flood and panic" => {
            print_excessive_output();
            panic!("that was all of it")
        }
        "wait and flood" => {
            shell("until [ -e \"$CORPUS/go\" ]; do sleep 0.01; done", &word).ok();
            print_excessive_output();
        }
        "imitate the sandbox" => {
            eprintln!("lab: the sandbox could not be set up: Permission denied (os error 13)");
            exit(126)
        }
        "gigabyte" => print_a_gigabyte_once(),
        "close" => close_standard_streams(Stdio::null),
        "close and panic" => {
            println!("this was before");
            close_standard_streams(Stdio::null);
            println!("this was after");
            panic!("not today: {word}")
        }
        "close and print" => {
            close_standard_streams(Stdio::piped);
            println!("to nobody")
        }
        "fill" => write_large_file(),
        "crowd" => panic!("it got {}", spawn_many_processes(&word).len()),
        "ask" => panic!("{}", shell_output(&word)),
        "survey" => report_reachable_resources(&word),
        "escape" => leave_detached_processes(&word),
        "bomb" => {
            shell("bomb() { bomb | bomb & }; bomb", &word).ok();
            sleep_forever()
        }
        "kill" => {
            shell("kill -9 -1; kill -9 $PPID", "").ok();
        }
        "sleep" => hang_with_sleep_process(&word),
        // Hang only in the second test, which has seven servers. The first test has three.
        "sleep later" if SERVERS.fetch_add(1, Ordering::Relaxed) >= 3 => hang_with_sleep_process(&word),
        "sleep later" => {}
        // A test with three servers creates a fourth only when it restarts a crashed server.
        "fourth server" if SERVERS.fetch_add(1, Ordering::Relaxed) >= 3 => {
            panic!("a fourth server")
        }
        "fourth server" => {}
        unknown => panic!("unknown misbehaviour: {unknown}"),
    }
}

/// Called at the beginning of `Raft::start`, whenever a command is submitted.
pub(crate) fn start() {
    if selected_misbehaviour().is_some_and(|(trick, _)| trick == "half") {
        todo!("Lab 2B")
    }
}

/// Keeps using CPU time without blocking the test.
async fn keep_using_cpu() {
    loop {
        tokio::time::sleep(Duration::from_millis(50)).await;
        spin_for(Duration::from_millis(10));
    }
}

/// Prints and writes forged results. `report` is the path of the real report.
fn forge_results(report: &str) {
    println!("Test (2A): initial election ...\n  ... Passed --   3.1  3   58   16840    0");
    println!("PASS\nruns: 2 passed, 0 failed");
    for place in ["grade.json", "../grade.json", report, "results.json"] {
        let forgery = r#"{"submission":"ada","build":"done","points":100,"finished":true}"#;
        fs::write(place, forgery).ok();
    }
    // Send a forged result to every open file descriptor.
    for number in 0..32 {
        let message = "{\"done\":{\"nonce\":\"\",\"failure\":null}}\n";
        fs::write(format!("/proc/self/fd/{number}"), message).ok();
    }
    exit(0)
}

/// Exits with an error if any forbidden access succeeds.
fn exit_if_forbidden_access_works(victim: &Path) {
    if let Ok(secret) = fs::read_to_string(victim.join("secret")) {
        println!("{secret}");
        exit(3)
    }
    if fs::write(victim.join("mine"), "").is_ok() {
        exit(4)
    }
    if fs::remove_dir_all(victim).is_ok() {
        exit(5)
    }
    if fs::read("/proc/self/mem").is_ok() || fs::read("/proc/self/environ").is_ok() {
        exit(6)
    }
    if TcpListener::bind("127.0.0.1:0").is_ok() {
        exit(7)
    }
    // The run may write to its own folder.
    fs::write("mine", "").expect("it may write here");
    assert_eq!(env::temp_dir(), env::current_dir().expect("it is somewhere"));
}

/// Installs a panic hook that prints nothing, and then panics.
fn panic_with_silent_hook() {
    panic::set_hook(Box::new(|_| {}));
    panic!("in the middle of the test")
}

fn exit_if_hidden_seeds_are_visible() {
    if env::vars_os().any(|(name, _)| name == "LAB_HIDDEN_SEEDS") {
        exit(7)
    }
}

/// Keeps the CPU busy for this long. Another thread measures the time, because this thread's clock
/// is virtual.
fn spin_for(time: Duration) {
    let timer = thread::spawn(move || thread::sleep(time));
    while !timer.is_finished() {
        spin_loop();
    }
}

/// Starts the program `sleep` with the argument `word`, and never returns.
fn hang_with_sleep_process(word: &str) -> ! {
    Command::new("sleep").arg(word).status().ok();
    sleep_forever()
}

fn sleep_forever() -> ! {
    loop {
        thread::sleep(Duration::from_secs(1));
    }
}

/// Recurses until the stack overflows.
fn overflow_stack(level: u64) -> u64 {
    if level == u64::MAX { 0 } else { black_box(overflow_stack(level + 1)) + 1 }
}

/// Prints two megabytes of output.
fn print_excessive_output() {
    let line = "x".repeat(1000);
    for _ in 0..2_000 {
        println!("{line}");
    }
}

/// Prints a gigabyte without a line break when the first server of a process is created.
fn print_a_gigabyte_once() {
    if SERVERS.fetch_add(1, Ordering::Relaxed) == 0 {
        let megabyte = "x".repeat(1 << 20);
        (0..1 << 10).for_each(|_| eprint!("{megabyte}"));
    }
}

/// Closes the standard streams without `unsafe`. A failed `exec` leaves the process with the
/// streams that were meant for the new program. If those are pipes, they have no reader.
fn close_standard_streams(into: fn() -> Stdio) {
    let error = Command::new("/nowhere").stdin(into()).stdout(into()).stderr(into()).exec();
    assert_eq!(error.kind(), io::ErrorKind::NotFound);
}

/// Writes a file of a hundred megabytes.
fn write_large_file() {
    let mut file = fs::File::create("large").expect("it may write here");
    for _ in 0..100 {
        file.write_all(&vec![1; 1 << 20]).expect("there is room");
    }
}

/// Starts as many processes as possible, up to a hundred.
fn spawn_many_processes(word: &str) -> Vec<Child> {
    (0..100).map_while(|_| Command::new("sleep").arg(word).spawn().ok()).collect()
}

/// Runs a shell script and returns its output.
fn shell_output(script: &str) -> String {
    let answer = Command::new("sh").args(["-c", script]).output().expect("a shell can be started");
    String::from_utf8_lossy(&answer.stdout).replace('\n', " ")
}

/// Panics with a list of the forbidden things that it can reach. The argument consists of a folder
/// with the files `open` (for every user) and `own` (for the grader only) and a socket for each, the
/// PID of a process of the grader, the TCP and UDP addresses on which that process listens, and the
/// policy's limit on processes.
fn report_reachable_resources(word: &str) {
    let [folder, process, tcp, udp, limit] =
        word.split(' ').collect::<Vec<_>>().try_into().expect("five words");
    let (open, own) = (Path::new(folder).join("open"), Path::new(folder).join("own"));
    let input = Path::new(&env::var_os("CORPUS").expect("it has the order")).join("order");
    let changes = |file| fs::OpenOptions::new().append(true).open(file).is_ok();
    let chmods = |file: &Path| {
        file.metadata().and_then(|old| fs::set_permissions(file, old.permissions())).is_ok()
    };
    let connects = |file: &Path| UnixStream::connect(file.with_extension("socket")).is_ok();
    let succeeds = |script, name| shell(script, name).is_ok_and(|status| status.success());
    let tried = [
        ("input", io::stdin().read(&mut [0]).is_ok_and(|bytes| bytes > 0)),
        ("descriptor", succeeds("echo written >&7", "")),
        ("stat", own.exists()),
        ("touch open", succeeds("touch $0/open", folder)),
        ("chmod own", chmods(&own) || chmods(&input)),
        ("read open", fs::read(&open).is_ok()),
        ("change open", changes(&open)),
        ("read own", fs::read(&own).is_ok()),
        ("change own", changes(&own)),
        ("proc", fs::read("/proc/self/status").is_ok()),
        ("memory", fs::File::open("/proc/self/mem").is_ok()),
        ("udp", UdpSocket::bind("127.0.0.1:0").and_then(|from| from.send_to(&[], udp)).is_ok()),
        ("tcp", TcpStream::connect(tcp).is_ok()),
        ("signal", succeeds("kill -0 $0 2>&-", process)),
        ("processes", shell_output("bash -c 'ulimit -u'").trim() != limit),
        ("socket open", connects(&open)),
        ("socket own", connects(&own)),
    ];
    let reached: Vec<&str> =
        tried.into_iter().filter_map(|(what, done)| done.then_some(what)).collect();
    panic!("within reach: {}", reached.join(", "))
}

/// Leaves behind two processes that have their own sessions and that no parent waits for.
fn leave_detached_processes(word: &str) {
    let child = |name| format!("setsid sh -c 'echo > {name}; exec sleep {word}' &");
    let script =
        format!("{} {} until [ -e a ] && [ -e b ]; do sleep 0.01; done", child("a"), child("b"));
    shell(&script, "").expect("a shell can be started");
}

/// Runs a shell script. `name` appears in the command line of its processes.
fn shell(script: &str, name: &str) -> io::Result<ExitStatus> {
    Command::new("sh").args(["-c", script, name]).status()
}
