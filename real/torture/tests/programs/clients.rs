//! Runs programs that use popular Redis client libraries with their default settings. Every command
//! must behave as in Redis, and no write may be lost when leaders are killed.
//!
//! By default one leader is killed. `REDIS_CLIENTS_MINUTES=N` kills ten leaders for each of the N
//! minutes, and also pauses followers from time to time.

mod languages;

use std::{
    any::Any,
    collections::{BTreeMap, HashMap},
    env,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use redis::{Commands, ConnectionLike, RedisResult, cluster::ClusterClient};

use crate::harness::{Group, kvctl_output, random_loopback_host};

/// The time between two kills of a leader.
const KILL_INTERVAL: Duration = Duration::from_secs(5);
const KILLS_PER_MINUTE: usize = 10;
/// How long a follower is paused. This is longer than the shortest timeout of a client.
const FOLLOWER_PAUSE: Duration = Duration::from_secs(7);
/// The number of leader kills between two pauses of a follower.
const KILLS_BETWEEN_PAUSES: usize = 4;

/// A line of a program's output, and when it was read.
type TimedOutputLine = (Instant, String);
/// The start and end of a period in which a server was down or paused.
type OutagePeriod = (Instant, Instant);

/// A program that appends consecutive numbers to its own key, and prints each number. It prints `?
/// 7: …` if appending 7 returned an error.
struct ClientProgram {
    name: String,
    /// Whether the client library reports a lost connection to the program, instead of retrying.
    reports_losses: bool,
    lines: mpsc::Receiver<TimedOutputLine>,
    output: Vec<TimedOutputLine>,
    /// Dropping this makes the program exit.
    keep_alive: Box<dyn Any>,
}

impl ClientProgram {
    fn start(name: &str, reports_losses: bool, command: &mut Command) -> ClientProgram {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program is installed");
        let (keep_alive, stdout) = (
            child.stdin.take().expect("the stream is piped"),
            child.stdout.take().expect("the stream is piped"),
        );
        let (sender, lines) = mpsc::channel();
        thread::spawn(move || {
            let send_line = |line| sender.send((Instant::now(), line));
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(send_line).ok();
            let status = child.wait().expect("the process can be waited for");
            send_line(if status.success() { "end".into() } else { format!("{status}") }).ok();
        });
        ClientProgram {
            name: name.into(),
            reports_losses,
            lines,
            output: Vec::new(),
            keep_alive: Box::new(keep_alive),
        }
    }

    /// Starts a thread that appends numbers like the external programs do, but with the Rust
    /// client.
    fn start_rust_client(
        name: &'static str,
        mut append: impl FnMut(&str, String) -> RedisResult<()> + Send + 'static,
    ) -> ClientProgram {
        let ((keep_alive, alive), (sender, lines)) = (mpsc::channel::<()>(), mpsc::channel());
        thread::spawn(move || {
            let mut count = 0;
            while alive.try_recv() != Err(mpsc::TryRecvError::Disconnected) {
                let answer = append(&format!("list-{name}"), format!("{count},"));
                let line = answer
                    .map_or_else(|error| format!("? {count}: {error}"), |()| count.to_string());
                sender.send((Instant::now(), line)).ok();
                count += 1;
            }
            sender.send((Instant::now(), "end".into())).ok();
        });
        ClientProgram {
            name: name.into(),
            reports_losses: true,
            lines,
            output: Vec::new(),
            keep_alive: Box::new(keep_alive),
        }
    }

    /// Waits until the program has appended a few more numbers, or has exited.
    fn wait_for_progress(&mut self) {
        self.output.extend(self.lines.try_iter());
        self.output.extend(self.lines.iter().take(5));
    }

    /// Stops the program, compares its stored list with its output, and returns the discrepancies.
    ///
    /// If a client's own server is killed or paused, the client cannot know the outcome of the
    /// command in flight. Most libraries retry it, so it may be executed twice. The others report
    /// an error. Neither counts as a discrepancy.
    fn stop_and_find_discrepancies(
        self,
        faults: &[OutagePeriod],
        list: impl FnOnce() -> String,
    ) -> Vec<String> {
        let ClientProgram { name, reports_losses, lines, mut output, keep_alive } = self;
        drop(keep_alive);
        output.extend(lines);
        assert_eq!(
            output.pop().map(|line| line.1).as_deref(),
            Some("end"),
            "{name}: {:?}",
            output.last()
        );
        let numbers: Vec<usize> =
            list().split_terminator(',').map(|number| number.parse().expect("a number")).collect();
        assert!(
            numbers.is_sorted(),
            "{name}: the stored numbers are not sorted, so writes were reordered, or a write with \
             an unknown outcome took effect late: {numbers:?}"
        );
        let mut found = HashMap::new();
        numbers.iter().for_each(|number| *found.entry(*number).or_insert(0) += 1);
        let (mut twice, mut errors, mut discrepancies) = (0, BTreeMap::new(), Vec::new());
        for (number, (end, line)) in output.iter().enumerate() {
            let count = found.get(&number).copied().unwrap_or(0);
            // The test may read a line of output late, so assume that this command may have started
            // as early as when the line before the previous one was read.
            let begin = number.checked_sub(2).map(|before| output[before].0);
            let overlaps_fault = faults.iter().any(|(from, to)| from <= end && Some(*to) >= begin);
            let error = line.strip_prefix(&format!("? {number}: "));
            let is_right = match error {
                None => *line == number.to_string() && (count == 1 || overlaps_fault && count > 1),
                Some(error) if error.contains("UNCERTAIN") => count <= 1 || overlaps_fault,
                Some(error) if error.contains("was not executed") => count == 0 || overlaps_fault,
                // This error comes from the client library, not from a server.
                Some(_) => reports_losses && overlaps_fault,
            };
            if !is_right {
                discrepancies.push(format!("{name}: {line:?} was appended {count} times"));
            }
            error.into_iter().for_each(|error| *errors.entry(error).or_insert(0) += 1);
            twice += usize::from(count > 1);
        }
        if twice > faults.len() {
            discrepancies.push(format!("{name}: {twice} numbers were appended twice"));
        }
        let (count, faults) = (output.len(), faults.len());
        languages::print_uncaptured(&format!(
            "{name}: {count} appends, {twice} duplicates, {faults} outages of its server; \
                 errors: {errors:?}"
        ));
        discrepancies
    }
}

/// Starts the program of every available language, in `single` or `cluster` mode.
fn start_client_programs(mode: &str, addresses: &[String]) -> Vec<ClientProgram> {
    let programs = languages::available_client_commands().into_iter();
    programs
        .map(|(client, reports_losses, mut command)| {
            ClientProgram::start(
                &format!("{client}-{mode}"),
                reports_losses,
                command.arg(mode).args(addresses),
            )
        })
        .collect()
}

fn urls(addresses: &[String]) -> Vec<String> {
    addresses.iter().map(|address| format!("redis://{address}")).collect()
}

/// Kills leaders while `programs` run, and then checks each program's writes. `own` is the server
/// to which all programs are connected, or `None` if they may use any server.
fn kill_leaders(group: &mut Group, mut programs: Vec<ClientProgram>, own: Option<usize>) {
    let minutes: usize =
        env::var("REDIS_CLIENTS_MINUTES").map_or(0, |minutes| minutes.parse().expect("a number"));
    let mut faults = Vec::new();
    programs.iter_mut().for_each(ClientProgram::wait_for_progress);
    for kills in 1.. {
        let leader = group.wait_for_leader();
        let since = Instant::now();
        group.servers[leader].kill();
        group.wait_for_leader();
        group.restart(leader);
        faults.extend(own.is_none_or(|own| own == leader).then(|| (since, Instant::now())));
        programs.iter_mut().for_each(ClientProgram::wait_for_progress);
        if kills >= minutes * KILLS_PER_MINUTE {
            break;
        }
        if kills % KILLS_BETWEEN_PAUSES == 0 {
            let follower = (group.wait_for_leader() + 1) % group.servers.len();
            let since = Instant::now();
            group.servers[follower].signal("STOP");
            thread::sleep(FOLLOWER_PAUSE);
            group.servers[follower].signal("CONT");
            faults.extend(own.is_none_or(|own| own == follower).then(|| (since, Instant::now())));
        } else {
            thread::sleep(KILL_INTERVAL);
        }
    }
    let discrepancies = programs.into_iter().flat_map(|program| {
        let list = format!("list-{}", program.name);
        program.stop_and_find_discrepancies(&faults, || {
            kvctl_output(&["--servers", &group.addresses(), "get", &list])
        })
    });
    assert_eq!(discrepancies.collect::<Vec<_>>(), Vec::<String>::new());
}

/// Each client is connected to one follower. When the leader is killed, no write may be lost or
/// duplicated.
#[test]
fn clients_of_a_follower_lose_no_write_when_the_leader_is_killed() {
    let mut group =
        Group::start_with_default_write_timeout("kvserver", &random_loopback_host(), 7000, &[]);
    let leader = group.kill_leader();
    group.restart(leader);
    // The server that has just been restarted is a follower.
    let own = vec![group.redis_address(leader as u16)];
    let mut programs = start_client_programs("single", &own);
    let client = redis::Client::open(urls(&own).remove(0)).expect("an address");
    let mut connection = client.get_connection().expect("the client connects");
    programs.push(ClientProgram::start_rust_client("rust-single", move |key, value| {
        // This client does not reconnect by itself.
        if !connection.is_open() {
            connection = client.get_connection()?;
        }
        connection.append(key, value)
    }));
    kill_leaders(&mut group, programs, Some(leader));
}

/// The servers redirect instead of forwarding. Cluster-aware clients must find the next leader
/// without losing a write.
#[test]
fn cluster_aware_clients_find_the_next_leader() {
    let mut group = Group::start_with_default_write_timeout(
        "kvserver",
        &random_loopback_host(),
        7000,
        &["--elsewhere", "moved"],
    );
    let addresses: Vec<String> = (0..3).map(|id| group.redis_address(id)).collect();
    let mut programs = start_client_programs("cluster", &addresses);
    let client = ClusterClient::new(urls(&addresses)).expect("addresses");
    let mut client = client.get_connection().expect("the servers answer");
    programs.push(ClientProgram::start_rust_client("rust-cluster", move |key, value| {
        client.append(key, value)
    }));
    kill_leaders(&mut group, programs, None);
}
