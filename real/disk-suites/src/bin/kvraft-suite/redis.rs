//! Tests of the real servers' Redis front end, in which all clients of a server share a pool of
//! clerks. Everything runs as on a real server, except that there is no TCP port.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use kv_cluster::KvFrontEnd;
use linearizability::kv::{Input, Op};
use simulator::{Case, Lock, Reliability::Reliable, Sim, cases};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream, duplex},
    task::JoinSet,
    time::{Instant, sleep},
};

use crate::{Config, Settings, server, text_to_append};

pub(crate) const CASES: &[Case] = cases! {
    "3A" Extra "TestRedisClients3A" redis_3a "Test: Redis clients, servers crash and are cut off (3A)";
    "3B" Extra "TestRedisClients3B" redis_3b "Test: Redis clients, servers crash and are cut off, snapshots (3B)";
};

/// How long the test keeps injecting faults.
const CLIENT_COUNT: usize = 5;
const FAULT_PHASE_DURATION: Duration = Duration::from_secs(10);
/// The buffer size of one client's connection, for commands and replies in flight.
const CONNECTION_BUFFER_BYTES: usize = 1 << 16;

/// Goal: a Redis client gets correct replies, and each of its commands is executed at most once,
/// whichever server leads and whichever it contacts.
/// Method: clients use five keys, and each stays connected to one server until the connection
/// breaks. Servers crash and are cut off. A command with no reply or an uncertain reply may have
/// been executed once.
/// Error: a clerk returns to the pool while its call is in progress, a server answers from its own
/// state although another server leads, or a refused command is executed.
async fn redis_3a(sim: Sim) {
    run_scenario(sim, None).await;
}

/// Goal: with snapshots too, a Redis client gets correct replies and each command is executed at
/// most once.
/// Method: the test runs like `TestRedisClients3A`, with the Raft state limited to 1000 bytes.
async fn redis_3b(sim: Sim) {
    run_scenario(sim, Some(1000)).await;
}

/// The Redis front end of a running server, and its connections.
type RunningFrontEnd = (KvFrontEnd, JoinSet<io::Result<()>>);

/// All servers, as their clients see them.
struct RedisFrontEnds {
    cfg: Config,
    open: Lock<Vec<Option<RunningFrontEnd>>>,
    is_over: AtomicBool,
    answered: AtomicUsize,
    /// The number of the next client. A client that does not know the outcome of a command
    /// continues under a new number.
    next: AtomicUsize,
}

/// Lets Redis clients work while servers crash and are cut off, and then checks that the history is
/// linearizable.
async fn run_scenario(sim: Sim, raft_state_bytes_max: Option<usize>) {
    let settings = Settings::new(3, Reliable)
        .with_maxraftstate(raft_state_bytes_max)
        .with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let doors = Arc::new(RedisFrontEnds {
        open: Lock::new(cfg.all_server_ids().iter().map(|_| None).collect()),
        cfg: cfg.clone(),
        is_over: AtomicBool::new(false),
        answered: AtomicUsize::new(0),
        next: AtomicUsize::new(CLIENT_COUNT),
    });
    cfg.all_server_ids().into_iter().for_each(|i| doors.start_front_end(i));
    let clients: Vec<_> =
        (0..CLIENT_COUNT).map(|me| tokio::spawn(run_redis_client(doors.clone(), me))).collect();
    let start = Instant::now();
    while start.elapsed() < FAULT_PHASE_DURATION {
        doors.crash_or_disconnect_random_server();
        sleep(Duration::from_millis(cfg.random_number_for_faults(1500))).await;
        doors.restart_and_reconnect_servers();
        // Leave time for an election and for some operations.
        sleep(Duration::from_millis(300 + cfg.random_number_for_faults(900))).await;
    }
    doors.is_over.store(true, Ordering::Release);
    for client in clients {
        client.await.expect("the client does not panic");
    }
    let answered = doors.answered.load(Ordering::Relaxed);
    sim.check(
        answered > 100,
        format!("the clients got only {answered} answers, but more than 100 are expected"),
    );
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

impl RedisFrontEnds {
    /// Starts the Redis front end of server `i`.
    fn start_front_end(&self, i: usize) {
        let (server, (_, group)) =
            (server(&self.cfg, i), self.cfg.allocate_clerk_endpoints(&self.cfg.all_server_ids()));
        self.open.lock()[i] = Some((KvFrontEnd::new(&server, group), JoinSet::new()));
    }

    /// Crashes a random server, or cuts it off from the other servers.
    fn crash_or_disconnect_random_server(&self) {
        let victim = self.cfg.random_number_for_faults(self.cfg.server_count() as u64 - 1) as usize;
        if self.cfg.random_number_for_faults(1) == 0 {
            self.cfg.shutdown_server(victim);
            // The crash also closes the server's connections.
            self.open.lock()[victim] = None;
        } else {
            let others: Vec<usize> =
                self.cfg.all_server_ids().into_iter().filter(|&i| i != victim).collect();
            self.cfg.partition(&others, &[victim]);
        }
    }

    /// Restarts crashed servers and their front ends, and reconnects all servers.
    fn restart_and_reconnect_servers(&self) {
        for i in self.cfg.all_server_ids() {
            if !self.cfg.is_alive(i) {
                self.cfg.start_server(i);
            }
            if self.open.lock()[i].is_none() {
                self.start_front_end(i);
            }
        }
        self.cfg.connect_all();
    }

    /// Connects to a random server. Returns `None` if that server is down.
    fn connect(&self) -> Option<BufReader<DuplexStream>> {
        let server = self.cfg.random(self.cfg.server_count() as u64 - 1) as usize;
        let mut open = self.open.lock();
        let (door, connections) = open[server].as_mut()?;
        let (near, far) = duplex(CONNECTION_BUFFER_BYTES);
        connections.spawn(door.clone().converse(Box::new(far)));
        Some(BufReader::new(near))
    }
}

/// Runs one Redis client, which makes Puts, Appends and Gets on five keys.
async fn run_redis_client(doors: Arc<RedisFrontEnds>, mut me: usize) {
    let (cfg, log) = (&doors.cfg, doors.cfg.operation_log());
    cfg.sim().yield_randomly().await;
    let mut connection = None;
    for made in 0.. {
        if doors.is_over.load(Ordering::Acquire) {
            return;
        }
        let Some(wire) = connection.as_mut() else {
            sleep(Duration::from_millis(20)).await;
            connection = doors.connect();
            continue;
        };
        let (op, value) = match cfg.random(9) {
            0 => (Op::Put, text_to_append(me, made)),
            1..=5 => (Op::Append, text_to_append(me, made)),
            _ => (Op::Get, String::new()),
        };
        let input = Input { op, key: cfg.random(4).to_string(), value };
        let call = log.next_timestamp();
        match send_and_classify_reply(wire, &input).await {
            CommandOutcome::Done(output) => {
                doors.answered.fetch_add(1, Ordering::Relaxed);
                log.record_completed_operation(me, call, input, output);
            }
            CommandOutcome::Refused => {}
            CommandOutcome::Unknown { is_connected } => {
                if op != Op::Get {
                    log.record_abandoned_operation(me, call, input, String::new());
                    me = doors.next.fetch_add(1, Ordering::Relaxed);
                }
                connection = connection.filter(|_| is_connected);
            }
        }
        cfg.count_operation();
    }
}

/// The outcome of a command, as far as the client knows.
enum CommandOutcome {
    /// The value that was read, or an empty string for a write.
    Done(String),
    /// The command was not executed.
    Refused,
    /// The command may or may not have been executed, because the server has crashed or has replied
    /// that it does not know the outcome.
    Unknown { is_connected: bool },
}

/// Sends a command, and classifies the server's reply.
async fn send_and_classify_reply(
    wire: &mut BufReader<DuplexStream>,
    input: &Input,
) -> CommandOutcome {
    match send_and_read_reply(wire, input).await {
        Ok(Ok(output)) => CommandOutcome::Done(output),
        Ok(Err(refusal)) if refusal.starts_with("UNCERTAIN ") => {
            CommandOutcome::Unknown { is_connected: true }
        }
        Ok(Err(refusal)) if refusal.starts_with("UNAVAILABLE ") => CommandOutcome::Refused,
        Ok(Err(refusal)) => panic!("a client got an unexpected error reply: {refusal}"),
        Err(_) => CommandOutcome::Unknown { is_connected: false },
    }
}

/// Sends a command, and returns the server's reply or error message.
async fn send_and_read_reply(
    wire: &mut BufReader<DuplexStream>,
    input: &Input,
) -> io::Result<Result<String, String>> {
    let words = match input.op {
        Op::Get => vec!["GET", &input.key],
        Op::Put => vec!["SET", &input.key, &input.value],
        Op::Append => vec!["APPEND", &input.key, &input.value],
    };
    let words: String = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    let count = if input.op == Op::Get { 2 } else { 3 };
    wire.write_all(format!("*{count}\r\n{words}").as_bytes()).await?;
    let mut line = String::new();
    if wire.read_line(&mut line).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let (kind, rest) = line.trim_end().split_at(1);
    Ok(Ok(match (kind, rest) {
        ("-", refusal) => return Ok(Err(refusal.into())),
        ("$", "-1") | ("+" | ":", _) => String::new(),
        (_, length) => {
            let mut text = vec![0; length.parse::<usize>().expect("a length") + 2];
            wire.read_exact(&mut text).await?;
            text.truncate(text.len() - 2);
            String::from_utf8(text).expect("the clients write only UTF-8 values")
        }
    }))
}
