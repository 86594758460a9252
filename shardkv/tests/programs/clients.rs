//! Programs as people write them, each with its client's defaults: every command does what Redis does, and nothing is
//! lost when leaders are killed.
//!
//! With `REDIS_CLIENTS_MINUTES=10` ten leaders are killed for each of these minutes, not only one, and followers stand
//! still now and then.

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

use crate::rig::{Group, host, printed};

/// Between two deaths of a leader.
const KILL_INTERVAL: Duration = Duration::from_secs(5);
const DEATHS_PER_MINUTE: usize = 10;
/// How long a follower stands still: longer than the shortest time-out of a client.
const STILL: Duration = Duration::from_secs(7);
/// After so many deaths one does.
const DEATHS_EACH: usize = 4;

/// A line that a program has written, and when.
type Line = (Instant, String);
/// From when to when a server was dead or stood still.
type Fault = (Instant, Instant);

/// A program that appends one number after the other to a list of its own, and says which. `? 7: …` stands for one of
/// which it does not know.
struct Program {
    name: String,
    /// Whether its client leaves it to the program to go on when a connection is lost.
    reports_losses: bool,
    lines: mpsc::Receiver<Line>,
    said: Vec<Line>,
    /// It ends when this is dropped.
    held: Box<dyn Any>,
}

impl Program {
    fn start(name: &str, reports_losses: bool, command: &mut Command) -> Program {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("it was there before");
        let (held, stdout) =
            (child.stdin.take().expect("it is piped"), child.stdout.take().expect("it is piped"));
        let (sender, lines) = mpsc::channel();
        thread::spawn(move || {
            let tell = |line| sender.send((Instant::now(), line));
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(tell).ok();
            let status = child.wait().expect("it was started here");
            tell(if status.success() { "end".into() } else { format!("{status}") }).ok();
        });
        Program { name: name.into(), reports_losses, lines, said: Vec::new(), held: Box::new(held) }
    }

    /// The same with Rust's client, which needs no process.
    fn here(
        name: &'static str,
        mut append: impl FnMut(&str, String) -> RedisResult<()> + Send + 'static,
    ) -> Program {
        let ((held, is_held), (sender, lines)) = (mpsc::channel::<()>(), mpsc::channel());
        thread::spawn(move || {
            let mut count = 0;
            while is_held.try_recv() != Err(mpsc::TryRecvError::Disconnected) {
                let answer = append(&format!("list-{name}"), format!("{count},"));
                let line = answer
                    .map_or_else(|error| format!("? {count}: {error}"), |()| count.to_string());
                sender.send((Instant::now(), line)).ok();
                count += 1;
            }
            sender.send((Instant::now(), "end".into())).ok();
        });
        Program {
            name: name.into(),
            reports_losses: true,
            lines,
            said: Vec::new(),
            held: Box::new(held),
        }
    }

    /// Waits until it has appended some more, or has ended.
    fn goes_on(&mut self) {
        self.said.extend(self.lines.try_iter());
        self.said.extend(self.lines.iter().take(5));
    }

    /// Ends it, and compares its list with what it has said. If its own server dies or stands still, a client does
    /// not know what has become of the command that is under way. Most repeat it, so that it may be done twice; the
    /// others say that it failed. Returns what else is wrong.
    fn end(self, faults: &[Fault], list: impl FnOnce() -> String) -> Vec<String> {
        let Program { name, reports_losses, lines, mut said, held } = self;
        drop(held);
        said.extend(lines);
        assert_eq!(
            said.pop().map(|line| line.1).as_deref(),
            Some("end"),
            "{name}: {:?}",
            said.last()
        );
        let numbers: Vec<usize> =
            list().split_terminator(',').map(|number| number.parse().expect("a number")).collect();
        assert!(
            numbers.is_sorted(),
            "{name}: out of order, or what was uncertain came later: {numbers:?}"
        );
        let mut found = HashMap::new();
        numbers.iter().for_each(|number| *found.entry(*number).or_insert(0) += 1);
        let (mut twice, mut errors, mut wrong) = (0, BTreeMap::new(), Vec::new());
        for (number, (end, line)) in said.iter().enumerate() {
            let count = found.get(&number).copied().unwrap_or(0);
            // A line may be read a little late: then it says that the command before was still under way.
            let begin = number.checked_sub(2).map(|before| said[before].0);
            let is_lost = faults.iter().any(|(from, to)| from <= end && Some(*to) >= begin);
            let error = line.strip_prefix(&format!("? {number}: "));
            let is_right = match error {
                None => *line == number.to_string() && (count == 1 || is_lost && count > 1),
                Some(error) if error.contains("UNCERTAIN") => count <= 1 || is_lost,
                Some(error) if error.contains("nothing was done") => count == 0 || is_lost,
                // The client says so, not a server.
                Some(_) => reports_losses && is_lost,
            };
            if !is_right {
                wrong.push(format!("{name}: {line:?} is there {count} times"));
            }
            error.into_iter().for_each(|error| *errors.entry(error).or_insert(0) += 1);
            twice += usize::from(count > 1);
        }
        if twice > faults.len() {
            wrong.push(format!("{name}: {twice} are there twice"));
        }
        let (count, faults) = (said.len(), faults.len());
        languages::report(&format!(
            "{name}: {count} appended, {twice} twice, {faults} times without its server; errors: {errors:?}"
        ));
        wrong
    }
}

/// All programs, in one mode.
fn programs(mode: &str, addresses: &[String]) -> Vec<Program> {
    let programs = languages::programs().into_iter();
    programs
        .map(|(client, reports_losses, mut command)| {
            Program::start(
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

fn leaders_die(group: &mut Group, mut programs: Vec<Program>, own: Option<usize>) {
    let minutes: usize =
        env::var("REDIS_CLIENTS_MINUTES").map_or(0, |minutes| minutes.parse().expect("a number"));
    let mut faults = Vec::new();
    programs.iter_mut().for_each(Program::goes_on);
    for deaths in 1.. {
        let leader = group.leader();
        let since = Instant::now();
        group.servers[leader].kill();
        group.leader();
        group.restart(leader);
        faults.extend(own.is_none_or(|own| own == leader).then(|| (since, Instant::now())));
        programs.iter_mut().for_each(Program::goes_on);
        if deaths >= minutes * DEATHS_PER_MINUTE {
            break;
        }
        if deaths % DEATHS_EACH == 0 {
            let follower = (group.leader() + 1) % group.servers.len();
            let since = Instant::now();
            group.servers[follower].signal("STOP");
            thread::sleep(STILL);
            group.servers[follower].signal("CONT");
            faults.extend(own.is_none_or(|own| own == follower).then(|| (since, Instant::now())));
        } else {
            thread::sleep(KILL_INTERVAL);
        }
    }
    let wrong = programs.into_iter().flat_map(|program| {
        let list = format!("list-{}", program.name);
        program.end(&faults, || printed(&["--servers", &group.addresses(), "get", &list]))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), Vec::<String>::new());
}

/// Goal: programs that know one server go on when another one is killed, and nothing is lost or done twice. Method:
/// each usual client with its defaults, at a server that does not lead.
#[test]
fn programs_at_one_server_do_not_notice_that_the_leader_dies() {
    let mut group = Group::in_time("kvserver", &host(), 7000, &[]);
    let leader = group.kill_leader();
    group.restart(leader);
    // Who has just been killed does not lead now.
    let own = vec![group.redis(leader as u16)];
    let mut programs = programs("single", &own);
    let client = redis::Client::open(urls(&own).remove(0)).expect("an address");
    let mut connection = client.get_connection().expect("it is there");
    programs.push(Program::here("rust-single", move |key, value| {
        // This client does not come back by itself.
        if !connection.is_open() {
            connection = client.get_connection()?;
        }
        connection.append(key, value)
    }));
    leaders_die(&mut group, programs, Some(leader));
}

/// Goal: clients of Redis Cluster find the next leader, and nothing is lost. Method: the same, at servers that pass
/// nothing on.
#[test]
fn programs_that_know_the_cluster_find_the_next_leader() {
    let mut group = Group::in_time("kvserver", &host(), 7000, &["--elsewhere", "moved"]);
    let addresses: Vec<String> = (0..3).map(|id| group.redis(id)).collect();
    let mut programs = programs("cluster", &addresses);
    let client = ClusterClient::new(urls(&addresses)).expect("addresses");
    let mut client = client.get_connection().expect("they answer");
    programs.push(Program::here("rust-cluster", move |key, value| client.append(key, value)));
    leaders_die(&mut group, programs, None);
}
