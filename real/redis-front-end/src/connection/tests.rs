//! Tests of pipelining, against a store in which each command takes a given time.

mod one_group;

use std::{collections::VecDeque, future::ready, sync::Mutex};

use tokio::{
    io::{AsyncReadExt, duplex},
    time::{Instant, timeout},
};

use super::*;
use crate::{Batch, ClientOptions, Group, NodeStatus, ShutdownLock, Term, store::FixedServer};

const SECOND: Duration = Duration::from_secs(1);
/// The time limit for a write in these tests.
const WRITE_TIMEOUT: Duration = Duration::from_secs(4);

/// A store in which each command takes the next duration from `times`. `SHARDED` makes it behave
/// like Lab 4.
#[derive(Clone, Default)]
struct SlowStore<const SHARDED: bool> {
    times: Arc<Mutex<VecDeque<Duration>>>,
    /// The completed commands. Each is identified by how many durations were left in `times` after
    /// it had removed its own.
    done: Arc<Mutex<Vec<usize>>>,
    term: Option<Term>,
    /// When this server gains the leadership if `term` is `None`, or loses it otherwise.
    leader_change: Option<Instant>,
    /// Whether every command fails locally and has to be retried at another server.
    fails: bool,
    /// The command, identified as in `done`, whose clerk skips the local attempt.
    starts_elsewhere: Option<usize>,
    size_limit: Option<usize>,
    /// The successive results of `groups`. After the last one, there are no groups.
    groups: Arc<Mutex<VecDeque<Vec<Group>>>>,
}

impl<const SHARDED: bool> Store for SlowStore<SHARDED> {
    type Clerk = Self;
    const TRIES_LOCAL_FIRST: bool = true;
    const IS_SHARDED: bool = SHARDED;

    fn clerk(&self) -> Self {
        self.clone()
    }

    async fn submit(clerk: &mut Self, batch: Batch) -> String {
        Self::submit_in_turn(clerk, batch, ready(())).await
    }

    async fn submit_in_turn(
        SlowStore { times, done, fails, starts_elsewhere, .. }: &mut Self,
        _: Batch,
        turn: impl Future<Output = ()> + Send,
    ) -> String {
        let (number, time) = {
            let mut times = times.lock().expect("not poisoned");
            let time = times.pop_front().expect("`times` has a duration for every command");
            (times.len(), time)
        };
        if *starts_elsewhere == Some(number) {
            turn.await;
            tokio::time::sleep(time).await;
        } else {
            tokio::time::sleep(time).await;
            if *fails {
                turn.await;
            }
        }
        done.lock().expect("not poisoned").push(number);
        "+".into()
    }

    fn leader_term(&self, _: u16) -> Option<Term> {
        let has_changed = self.leader_change.is_some_and(|change| change <= Instant::now());
        self.term.xor(has_changed.then_some(2))
    }

    async fn groups(&self) -> Vec<Group> {
        self.groups.lock().expect("not poisoned").pop_front().unwrap_or_default()
    }
}

fn dispatcher<const SHARDED: bool>(
    store: SlowStore<SHARDED>,
) -> Arc<Dispatcher<SlowStore<SHARDED>>> {
    dispatcher_with_redirect_option(store, false)
}

fn dispatcher_with_redirect_option<const SHARDED: bool>(
    store: SlowStore<SHARDED>,
    redirect: bool,
) -> Arc<Dispatcher<SlowStore<SHARDED>>> {
    let options = ClientOptions { redirect, write_timeout: WRITE_TIMEOUT };
    let local = FixedServer { size_limit: store.size_limit, ..FixedServer::default() };
    Arc::new(Dispatcher::new(store, local, options, ShutdownLock::default()))
}

/// Sends the commands in one pipeline, and returns the lines of the replies.
async fn pipeline_replies<const SHARDED: bool>(
    store: SlowStore<SHARDED>,
    commands: &[&str],
) -> Vec<String> {
    pipeline_replies_from(dispatcher(store), commands).await
}

async fn pipeline_replies_from(
    dispatcher: Arc<Dispatcher<impl Store>>,
    commands: &[&str],
) -> Vec<String> {
    let (mut client, server) = duplex(1 << 20);
    tokio::spawn(dispatcher.serve(server));
    client
        .write_all((commands.join("\r\n") + "\r\nQUIT\r\n").as_bytes())
        .await
        .expect("the buffer has room");
    let mut answers = String::new();
    let result =
        tokio::time::timeout(10 * WRITE_TIMEOUT, client.read_to_string(&mut answers)).await;
    result.expect("the server disconnects").expect("the server replies");
    answers.lines().map(str::to_owned).collect()
}

/// Pipelines commands that take the given times, and returns the order in which they complete.
async fn completion_order(term: Option<Term>, commands: &[&str], seconds: &[u32]) -> Vec<usize> {
    let times = Arc::new(Mutex::new(seconds.iter().map(|&seconds| seconds * SECOND).collect()));
    let store = SlowStore::<true> { times, term, ..SlowStore::default() };
    // In a sharded store, only a server that redirects its clients executes DBSIZE.
    let dispatcher = dispatcher_with_redirect_option(store.clone(), commands.contains(&"DBSIZE"));
    pipeline_replies_from(dispatcher, commands).await;
    let left = store.done.lock().expect("not poisoned").clone();
    left.into_iter().map(|left| commands.len() - 1 - left).collect()
}

/// Earlier commands take longer here, so they would be overtaken if they ran concurrently.
#[tokio::test(start_paused = true)]
async fn commands_for_one_key_keep_their_order() {
    let (set, get) = ("SET k v", "GET k");
    assert_eq!(completion_order(Some(1), &[set, get, get], &[1, 0, 0]).await, [0, 1, 2]);
    assert_eq!(completion_order(Some(1), &[set, get, set], &[2, 1, 0]).await, [0, 1, 2]);
    assert_eq!(completion_order(None, &[set, set], &[1, 0]).await, [0, 1], "at a follower");
    assert_eq!(
        completion_order(Some(1), &["MSET {k}j v k v", get], &[1, 0]).await,
        [0, 1],
        "a GET must wait for an MSET whose second key it reads"
    );
    assert_eq!(
        completion_order(Some(1), &[set, "DBSIZE", set], &[2, 1, 0]).await,
        [0, 1, 2],
        "all keys"
    );
}

/// All three commands fail locally, in reverse order, and must be retried in their original order.
#[tokio::test(start_paused = true)]
async fn commands_keep_their_order_when_the_leader_changes() {
    let times = Arc::new(Mutex::new([3, 2, 1].map(|seconds| seconds * SECOND).into()));
    let store = SlowStore::<true> { times, term: Some(1), fails: true, ..SlowStore::default() };
    assert_eq!(
        pipeline_replies(store.clone(), &["APPEND k a", "APPEND k b", "APPEND k c"]).await.len(),
        4
    );
    assert_eq!(*store.done.lock().expect("not poisoned"), [2, 1, 0], "the commands were reordered");
}

/// The front end must notice a command that has not reached the log on its first poll.
#[tokio::test(start_paused = true)]
async fn nothing_overtakes_a_command_whose_clerk_starts_elsewhere() {
    let times = Arc::new(Mutex::new([1, 1, 1].map(|seconds| seconds * SECOND).into()));
    let store = SlowStore { times, term: Some(1), starts_elsewhere: Some(1), ..Default::default() };
    pipeline_replies::<true>(store.clone(), &["APPEND k a", "APPEND k b", "APPEND k c"]).await;
    assert_eq!(*store.done.lock().expect("not poisoned"), [2, 1, 0], "the commands were reordered");
}

/// The first write times out, and may still take effect until its no-op is executed a second later.
/// The second write has failed locally, and its deadline passes while it waits for that no-op.
#[tokio::test(start_paused = true)]
async fn a_retry_waits_until_an_earlier_write_that_has_timed_out_is_settled() {
    let times = [2 * WRITE_TIMEOUT, SECOND, SECOND, Duration::ZERO];
    let times = Arc::new(Mutex::new(times.into()));
    let store = SlowStore::<true> { times, term: Some(1), fails: true, ..SlowStore::default() };
    let answers = pipeline_replies(store, &["APPEND k a", "APPEND k b"]).await;
    assert!(answers[..2].iter().all(|answer| answer.starts_with("-UNCERTAIN ")), "{answers:?}");
}

/// Otherwise the second read could return an older value than the first.
#[tokio::test(start_paused = true)]
async fn reads_of_one_key_overlap_but_end_in_order() {
    let start = Instant::now();
    assert_eq!(completion_order(Some(1), &["GET k"; 3], &[3, 2, 1]).await, [0, 1, 2]);
    assert_eq!(start.elapsed().as_secs(), 3);
}

/// A large command does not reach the log on its first poll, so a later command must wait for it.
#[tokio::test(start_paused = true)]
async fn nothing_overtakes_a_large_command() {
    let large = format!("*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$300000\r\n{}", "v".repeat(300_000));
    let order = completion_order(Some(1), &[&large, "APPEND k x"], &[1, 0]).await;
    assert_eq!(order, [0, 1]);
}

/// Each command takes a second, so the total time shows how many ran concurrently.
#[tokio::test(start_paused = true)]
async fn independent_commands_run_concurrently() {
    for (commands, seconds) in [
        (&["SET a 1", "SET b 1", "GET c"][..], 1),
        (&["SET a 1", "SET a 2"], 1),
        (&["SET a 1", "SET b 1", "GET b", "GET a"], 2),
    ] {
        let times = Arc::new(Mutex::new(vec![SECOND; commands.len()].into()));
        let start = Instant::now();
        pipeline_replies(
            SlowStore::<true> { times, term: Some(1), ..SlowStore::default() },
            commands,
        )
        .await;
        assert_eq!(start.elapsed().as_secs(), seconds, "{commands:?}");
    }
}

/// The client sends another megabyte after a protocol error, and never disconnects. It must receive
/// the error, and the server must eventually close the connection.
#[tokio::test(start_paused = true)]
async fn a_client_can_read_a_protocol_error_after_it_has_finished_sending() {
    let (mut client, server) = duplex(1 << 10);
    let connection = tokio::spawn(dispatcher(SlowStore::<true>::default()).serve(server));
    client.write_all(b"*1\r\n:1\r\n").await.expect("the server reads");
    client.write_all(&[0; 1 << 20]).await.expect("the server keeps reading");
    let (mut answer, start) = (String::new(), Instant::now());
    let result = tokio::time::timeout(2 * DRAIN_TIMEOUT, client.read_to_string(&mut answer)).await;
    result.expect("the server hangs up").expect("the reply is text");
    assert!(answer.starts_with("-ERR Protocol error"), "{answer}");
    assert!(start.elapsed() <= DRAIN_TIMEOUT);
    connection.await.expect("not poisoned").expect_err("the connection ends with a protocol error");
}

/// A command that is rejected for lack of time must not be executed, because a program may retry
/// it. Here an earlier command uses up all the time.
#[tokio::test(start_paused = true)]
async fn a_command_past_its_deadline_is_not_started() {
    // The second duration is for the no-op that settles the write.
    let times = Arc::new(Mutex::new([2 * WRITE_TIMEOUT, Duration::ZERO].into()));
    let store = SlowStore::<true> { times, term: Some(1), ..SlowStore::default() };
    let answers = pipeline_replies(store.clone(), &["SET k v", "GET k"]).await;
    assert!(answers[0].starts_with("-UNCERTAIN "), "{answers:?}");
    assert!(answers[1].starts_with("-UNAVAILABLE "), "{answers:?}");
    // A late command must also be rejected after reads that timed out, which are not followed by a
    // no-op.
    let times = Arc::new(Mutex::new([2 * WRITE_TIMEOUT; 4].into()));
    let store = SlowStore::<true> { times: times.clone(), ..SlowStore::default() };
    let answers = self::pipeline_replies(store, &["GET k", "GET k", "SET k v"]).await;
    assert!(answers[2].starts_with("-UNAVAILABLE "), "{answers:?}");
    assert_eq!(
        times.lock().expect("not poisoned").len(),
        3,
        "only the first read should have started"
    );
}

/// The writes start together, but each is answered three seconds after the one before.
#[tokio::test(start_paused = true)]
async fn a_successful_reply_restarts_the_time_limit_of_concurrent_writes() {
    let times = Arc::new(Mutex::new([3, 6, 9].map(|seconds| seconds * SECOND).into()));
    let store = SlowStore::<true> { times, ..SlowStore::default() };
    assert_eq!(pipeline_replies(store, &["SET a 1", "SET b 1", "SET c 1"]).await, ["+OK"; 4]);
}

/// Otherwise an outage would delay the replies until the client times out and repeats everything.
#[tokio::test(start_paused = true)]
async fn a_pipeline_waits_for_only_one_timeout() {
    let times = Arc::new(Mutex::new([100 * SECOND; 4].into()));
    let commands = ["SET k v", "PING", "GET k"].repeat(5);
    let start = Instant::now();
    pipeline_replies(SlowStore::<true> { times: times.clone(), ..Default::default() }, &commands)
        .await;
    let commands = ["SET k v", "INFO"].repeat(5);
    pipeline_replies(SlowStore::<false> { times, ..Default::default() }, &commands).await;
    assert_eq!(start.elapsed(), 2 * WRITE_TIMEOUT);
}

/// The connection's buffer is too small for both the commands and the replies, so the server must
/// keep reading while it sends.
#[tokio::test(start_paused = true)]
async fn a_client_may_send_everything_before_it_reads() {
    let (mut client, server) = duplex(1 << 10);
    tokio::spawn(dispatcher(SlowStore::<true>::default()).serve(server));
    let input = "PING abc\r\n".repeat(10_000) + "QUIT\r\n";
    let wrote = tokio::time::timeout(SECOND, client.write_all(input.as_bytes())).await;
    wrote.expect("client and server are deadlocked").expect("the server reads");
    let mut answers = String::new();
    client.read_to_string(&mut answers).await.expect("the server replies");
    assert_eq!(answers, "$3\r\nabc\r\n".repeat(10_000) + "+OK\r\n");
}

/// A huge pipeline must not use unlimited memory and clerks. Each command takes a second.
#[tokio::test(start_paused = true)]
async fn the_number_of_commands_in_flight_is_limited() {
    let times = Arc::new(Mutex::new(vec![SECOND; 2 * IN_FLIGHT_MAX + 1].into()));
    let store = SlowStore::<true> { times, term: Some(1), ..SlowStore::default() };
    // Writes to one key run concurrently. The first group of concurrent commands contains only
    // those that arrived in the first read from the connection.
    let (commands, start) = (["SET a 1"; 2 * IN_FLIGHT_MAX + 1], Instant::now());
    assert_eq!(pipeline_replies(store, &commands).await.len(), commands.len() + 1);
    assert_eq!(
        start.elapsed().as_secs(),
        3,
        "commands beyond the limit must wait for earlier ones"
    );
}

/// Each of these replies may be large, so only a few may be held at a time.
#[tokio::test(start_paused = true)]
async fn the_number_of_writes_that_return_values_is_limited() {
    let commands: Vec<_> =
        (0..3 * WRITES_WITH_VALUES_MAX).map(|key| format!("GETDEL {key}")).collect();
    let (commands, start) = (Vec::from_iter(commands.iter().map(String::as_str)), Instant::now());
    completion_order(Some(1), &commands, &vec![1; commands.len()]).await;
    assert_eq!(start.elapsed().as_secs(), 3);
}

/// A transaction is atomic, so it is rejected if one command spans two slots, or if two commands
/// use different slots.
#[tokio::test(start_paused = true)]
async fn a_transaction_across_slots_is_rejected() {
    let store = SlowStore::<true> { term: Some(1), ..SlowStore::default() };
    let refused =
        pipeline_replies(store.clone(), &["MULTI", "SET a 1", "MSET a 1 b 2", "EXEC"]).await;
    assert_eq!(refused[..2], ["+OK", "+QUEUED"]);
    assert!(
        refused[2].starts_with("-CROSSSLOT ") && refused[3].starts_with("-EXECABORT "),
        "{refused:?}"
    );
    let refused = pipeline_replies(store, &["MULTI", "SET a 1", "SET b 2", "EXEC"]).await;
    assert!(refused[3].starts_with("-CROSSSLOT "), "{refused:?}");
}

#[tokio::test(start_paused = true)]
async fn a_transaction_may_have_no_keys() {
    let answers =
        pipeline_replies(SlowStore::<true>::default(), &["MULTI", "EXEC", "MULTI", "PING", "EXEC"])
            .await;
    assert_eq!(answers, ["+OK", "*0", "+OK", "+QUEUED", "*1", "+PONG", "+OK"]);
}

/// The second of three writes seems to exceed the size limit, and checking that takes a second. The
/// third write must wait for it.
#[tokio::test(start_paused = true)]
async fn later_commands_wait_while_a_write_checks_the_size_limit() {
    let times = Arc::new(Mutex::new([0, 1, 0, 0].map(|seconds| seconds * SECOND).into()));
    let store = SlowStore::<true> { times, term: Some(1), ..SlowStore::default() };
    let commands = ["SET a 12345", "SET k 12345", "SET k x"];
    let answers = pipeline_replies_from(
        dispatcher_with_redirect_option(SlowStore { size_limit: Some(10), ..store.clone() }, false),
        &commands,
    )
    .await;
    assert_eq!(answers, ["+OK"; 4]);
    assert_eq!(
        *store.done.lock().expect("not poisoned"),
        [3, 2, 1, 0],
        "the commands were reordered"
    );
}

/// Each reply uses the protocol version that applied when its command arrived, and commands after
/// `QUIT` are ignored.
#[tokio::test(start_paused = true)]
async fn hello_and_quit_affect_only_later_commands() {
    let times = Arc::new(Mutex::new([Duration::ZERO].into()));
    let store = SlowStore::<true> { times, term: Some(1), ..SlowStore::default() };
    let answers =
        pipeline_replies(store, &["CONFIG GET x", "HELLO 3", "CONFIG GET x", "QUIT", "SET k v"])
            .await;
    assert_eq!(
        (&*answers[0], &answers[answers.len() - 2..]),
        ("*0", &["%0".to_owned(), "+OK".to_owned()][..])
    );
}

/// A shutdown must neither cut off a reply nor let a new command start, because the client would
/// retry a command that was already executed.
#[tokio::test(start_paused = true)]
async fn a_shutdown_waits_for_replies_and_blocks_new_commands() {
    let times = Arc::new(Mutex::new([Duration::ZERO].into()));
    let store = SlowStore::<true> { times, term: Some(1), ..SlowStore::default() };
    let (dispatcher, (mut client, server)) = (dispatcher(store.clone()), duplex(16));
    tokio::spawn(dispatcher.clone().serve(server));
    client
        .write_all(format!("PING {}\r\n", "x".repeat(100)).as_bytes())
        .await
        .expect("the server reads");
    tokio::time::sleep(SECOND).await;
    let mut shutdown = pin!(dispatcher.shutdown_lock.drain());
    timeout(SECOND, &mut shutdown).await.expect_err("part of a reply is unsent");
    client.read_exact(&mut [0; "$100\r\n\r\n".len() + 100]).await.expect("an answer");
    timeout(SECOND, shutdown).await.expect("the pipeline has ended");
    client.write_all(b"SET k v\r\n").await.expect("the buffer has room");
    tokio::time::sleep(SECOND).await;
    assert!(
        store.done.lock().expect("not poisoned").is_empty(),
        "a command was executed during the shutdown"
    );
}

/// The commands take 100 ms each, one after the other. The first pipeline ends in time, and the
/// second is stopped. Either way, every command that was executed has its reply.
#[tokio::test(start_paused = true)]
async fn a_shutdown_lets_a_pipeline_finish_unless_it_takes_too_long() {
    for (count, is_finished) in [(20, true), (100, false)] {
        let times = Arc::new(Mutex::new(vec![SECOND / 10; count].into()));
        let store = SlowStore::<true> { times, ..SlowStore::default() };
        let (dispatcher, (mut client, server)) = (dispatcher(store.clone()), duplex(1 << 20));
        let connection = tokio::spawn(dispatcher.clone().serve(server));
        client.write_all(&b"SET k v\r\n".repeat(count)).await.expect("the buffer has room");
        tokio::time::sleep(SECOND / 4).await;
        timeout(SECOND * 7 / 2, dispatcher.shutdown_lock.drain()).await.expect("it ends early");
        connection.abort();
        let mut replies = String::new();
        client.read_to_string(&mut replies).await.expect("the connection is closed");
        let started = count - store.times.lock().expect("not poisoned").len();
        assert_eq!((replies.lines().count(), started == count), (started, is_finished));
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_that_reads_no_reply_delays_a_shutdown_only_for_a_limited_time() {
    let (dispatcher, (mut client, server)) = (dispatcher(SlowStore::<true>::default()), duplex(16));
    tokio::spawn(dispatcher.clone().serve(server));
    let ping = format!("PING {}\r\n", "x".repeat(100));
    client.write_all(ping.as_bytes()).await.expect("the server reads");
    tokio::time::sleep(SECOND).await;
    timeout(5 * SECOND, dispatcher.shutdown_lock.drain()).await.expect("the shutdown gives up");
}

/// With redirects enabled, a follower executes nothing. Tests three cases: the key's group has no
/// leader until the second query, there are no groups, and this server is the leader.
#[tokio::test(start_paused = true)]
async fn a_client_is_redirected_to_the_leader_for_its_key() {
    let group = |slots, role, port| Group {
        slots: vec![slots],
        servers: vec![NodeStatus::for_test("a", role, &format!("10.0.0.7:{port}"))],
    };
    let groups_with = |role| vec![group(0..=7628, "leader", 1), group(7629..=16383, role, 2)];
    let store = SlowStore::<true> {
        times: Arc::new(Mutex::new([Duration::ZERO].into())),
        groups: Arc::new(Mutex::new([groups_with("candidate"), groups_with("leader")].into())),
        ..SlowStore::default()
    };
    let ask = async |term| {
        let store = SlowStore { term, ..store.clone() };
        pipeline_replies_from(dispatcher_with_redirect_option(store, true), &["SET k v"])
            .await
            .remove(0)
    };
    assert_eq!(ask(None).await, "-MOVED 7629 10.0.0.7:2");
    assert!(ask(None).await.starts_with("-UNAVAILABLE "));
    assert!(store.done.lock().expect("not poisoned").is_empty());
    assert_eq!(ask(Some(1)).await, "+OK");
}

/// Sends a pipeline to a server that redirects, and whose role changes while it waits in `CLUSTER
/// NODES` for a leader to be known. Returns the replies to the writes before and after that.
async fn replies_around_a_leader_change<const SHARDED: bool>(term: Option<Term>) -> Vec<String> {
    let led = vec![Group {
        slots: vec![0..=16383],
        servers: vec![NodeStatus::for_test("a", "leader", "a:1")],
    }];
    let mut groups = VecDeque::from([Vec::new(), led.clone(), led.clone()]);
    if term.is_none() {
        groups.push_front(led);
    }
    let store = SlowStore::<SHARDED> {
        times: Arc::new(Mutex::new([Duration::ZERO; 3].into())),
        term,
        leader_change: Some(Instant::now() + SECOND / 100),
        groups: Arc::new(Mutex::new(groups)),
        ..SlowStore::default()
    };
    let dispatcher = dispatcher_with_redirect_option(store, true);
    let mut lines =
        pipeline_replies_from(dispatcher, &["SET k 1", "CLUSTER NODES", "SET k 2"]).await;
    lines.pop();
    lines.into_iter().filter(|line| line.starts_with(['+', '-'])).collect()
}

/// Rust's `redis` repeats a whole pipeline if any of its replies is `MOVED`.
#[tokio::test(start_paused = true)]
async fn the_writes_of_a_pipeline_are_all_redirected_or_all_executed() {
    for (term, reply) in [(Some(1), "+OK"), (None, "-MOVED 7629 a:1")] {
        let lab_3 = replies_around_a_leader_change::<false>(term).await;
        let lab_4 = replies_around_a_leader_change::<true>(term).await;
        assert_eq!([lab_3, lab_4], [[reply; 2]; 2]);
    }
}

/// The server loses its leadership during a write, whose no-op is executed two seconds after the
/// timeout. Until then, a read at the next leader could miss a write that still takes effect.
#[tokio::test(start_paused = true)]
async fn a_redirect_waits_until_an_uncertain_write_is_settled() {
    let servers = vec![NodeStatus::for_test("a", "leader", "a:1")];
    let store = SlowStore::<false> {
        times: Arc::new(Mutex::new([2 * WRITE_TIMEOUT, 2 * SECOND].into())),
        term: Some(1),
        leader_change: Some(Instant::now() + SECOND),
        groups: Arc::new(Mutex::new([vec![Group { slots: vec![0..=16383], servers }]].into())),
        ..SlowStore::default()
    };
    let (mut client, server) = duplex(1 << 10);
    tokio::spawn(dispatcher_with_redirect_option(store.clone(), true).serve(server));
    for (command, code) in [("SET k v\r\n", "-UNCERTAIN "), ("GET k\r\n", "-MOVED ")] {
        client.write_all(command.as_bytes()).await.expect("the buffer has room");
        let mut reply = Vec::with_capacity(1 << 10);
        client.read_buf(&mut reply).await.expect("the server replies");
        assert!(reply.starts_with(code.as_bytes()), "{}", reply.escape_ascii());
    }
    assert_eq!(*store.done.lock().expect("not poisoned"), [0], "the no-op must come first");
}

/// The commands before the request are answered, and nothing in its body is executed.
#[tokio::test(start_paused = true)]
async fn an_http_request_ends_the_connection() {
    for (head, errors) in
        [(["POST / HTTP/1.1", "Accept: */*"], 0), (["PUT / HTTP/1.1", "host: a"], 1)]
    {
        let times = Arc::new(Mutex::new([SECOND; 4].into()));
        let lab_3 = SlowStore::<false> { times: times.clone(), ..SlowStore::default() };
        let lab_4 = SlowStore::<true> { times: times.clone(), ..SlowStore::default() };
        let lines = [&["SET k v"][..], &head, &["", "DEL k"]].concat();
        for answers in
            [pipeline_replies(lab_3, &lines).await, pipeline_replies(lab_4, &lines).await]
        {
            assert!(answers[0] == "+OK" && answers.len() == 1 + errors, "{answers:?}");
        }
        assert_eq!(times.lock().expect("not poisoned").len(), 2, "a body was executed");
    }
}
