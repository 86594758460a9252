//! What becomes of many commands at once. Method: a service that does each in the time that it is given.

use std::{collections::VecDeque, future::ready, sync::Mutex};

use labrpc::{Latency, Network};
use raft::{Persister, Raft, Term, apply_channel};
use tokio::{
    io::{AsyncReadExt, duplex},
    time::Instant,
};

use super::*;
use crate::{
    kv::Command,
    real_server::{
        resp::{Answering, Manners, Part as Group},
        status::{Informant, ServerStatus, tests::server},
    },
};

const SECOND: Duration = Duration::from_secs(1);
/// So long clients wait here for a write.
const ANSWER_MAX: Duration = Duration::from_secs(4);

/// Does commands in the time that it is given, one after the other as they come. `DIVIDED`: as Lab 4 does.
#[derive(Clone, Default)]
struct Slow<const DIVIDED: bool> {
    times: Arc<Mutex<VecDeque<Duration>>>,
    /// The numbers of those that are done.
    done: Arc<Mutex<Vec<usize>>>,
    term: Option<Term>,
    /// Whether it has others carry them out.
    fails: bool,
    /// Who keeps which keys, at one look after the other; then nobody does.
    groups: Arc<Mutex<VecDeque<Vec<Group>>>>,
}

impl<const DIVIDED: bool> Store for Slow<DIVIDED> {
    type Clerk = Self;
    const ASKS_HERE_FIRST: bool = true;
    const IS_DIVIDED: bool = DIVIDED;

    fn clerk(&self) -> Self {
        self.clone()
    }

    async fn submit(clerk: &mut Self, command: Command) -> String {
        Self::submit_in_turn(clerk, command, ready(())).await
    }

    async fn submit_in_turn(
        Slow { times, done, fails, .. }: &mut Self,
        _: Command,
        turn: impl Future<Output = ()> + Send,
    ) -> String {
        let (number, time) = {
            let mut times = times.lock().expect("no panic");
            let time = times.pop_front().expect("no more commands than times");
            (times.len(), time)
        };
        tokio::time::sleep(time).await;
        if *fails {
            turn.await;
        }
        done.lock().expect("no panic").push(number);
        "+".into()
    }

    fn keeps(&self, _: u16) -> Option<Term> {
        self.term
    }

    async fn parts(&self) -> Vec<Group> {
        self.groups.lock().expect("no panic").pop_front().unwrap_or_default()
    }
}

fn door<const DIVIDED: bool>(store: Slow<DIVIDED>) -> Arc<Door<Slow<DIVIDED>>> {
    door_with(store, Persister::new(), false)
}

fn door_with<const DIVIDED: bool>(
    store: Slow<DIVIDED>,
    persister: Persister,
    redirect: bool,
) -> Arc<Door<Slow<DIVIDED>>> {
    let end = Network::new(1, Latency::None).make_end("me").client();
    let raft = Raft::make(vec![end], 0, persister.clone(), apply_channel().0);
    let informant = Informant { name: "me".into(), raft, persister, redis: None };
    let manners = Manners { redirect, answer_max: ANSWER_MAX };
    Arc::new(Door::new(store, informant, manners, Answering::default()))
}

/// What is answered to these commands, which come at once.
async fn answers<const DIVIDED: bool>(store: Slow<DIVIDED>, commands: &[&str]) -> Vec<String> {
    answers_of(door(store), commands).await
}

async fn answers_of<const DIVIDED: bool>(
    door: Arc<Door<Slow<DIVIDED>>>,
    commands: &[&str],
) -> Vec<String> {
    let (mut client, server) = duplex(1 << 20);
    tokio::spawn(door.converse(Box::new(server)));
    client.write_all((commands.join("\r\n") + "\r\nQUIT\r\n").as_bytes()).await.expect("room");
    let mut answers = String::new();
    let heard = tokio::time::timeout(10 * ANSWER_MAX, client.read_to_string(&mut answers)).await;
    heard.expect("it hangs up").expect("it answers");
    answers.lines().map(str::to_owned).collect()
}

/// Which of these commands is done when: they take so many seconds, and come at once.
async fn order(term: Option<Term>, commands: &[&str], seconds: &[u32]) -> Vec<usize> {
    let times = Arc::new(Mutex::new(seconds.iter().map(|&seconds| seconds * SECOND).collect()));
    let store = Slow::<false> { times, term, ..Slow::default() };
    answers(store.clone(), commands).await;
    let left = store.done.lock().expect("no panic").clone();
    left.into_iter().map(|left| commands.len() - 1 - left).collect()
}

/// Goal: a client that asks for several things at once finds them done in that order. Method: whatever comes first
/// takes longest.
#[tokio::test(start_paused = true)]
async fn nothing_overtakes_what_concerns_the_same_key() {
    let (set, get) = ("SET k v", "GET k");
    assert_eq!(order(Some(1), &[set, get, get], &[1, 0, 0]).await, [0, 1, 2]);
    assert_eq!(order(Some(1), &[set, get, set], &[2, 1, 0]).await, [0, 1, 2]);
    assert_eq!(order(None, &[set, set], &[1, 0]).await, [0, 1], "at another server");
    assert_eq!(
        order(Some(1), &["MSET j v k v", get], &[1, 0]).await,
        [0, 1],
        "the second of two keys"
    );
    assert_eq!(order(Some(1), &[set, "DBSIZE", set], &[2, 1, 0]).await, [0, 1, 2], "all keys");
}

/// Goal: commands that come at once keep their order if their server stops leading. Method: it fails to carry out any of
/// three, the last one first.
#[tokio::test(start_paused = true)]
async fn nothing_is_overtaken_when_the_leader_changes() {
    let times = Arc::new(Mutex::new([3, 2, 1].map(|seconds| seconds * SECOND).into()));
    let store = Slow::<false> { times, term: Some(1), fails: true, ..Slow::default() };
    assert_eq!(answers(store.clone(), &["APPEND k a", "APPEND k b", "APPEND k c"]).await.len(), 4);
    assert_eq!(*store.done.lock().expect("no panic"), [2, 1, 0], "how many were to come after it");
}

/// Goal: a command that comes behind a large one does not overtake it: a large one is not in the log at once.
#[tokio::test(start_paused = true)]
async fn nothing_overtakes_a_large_command() {
    let large = format!("*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$300000\r\n{}", "v".repeat(300_000));
    let order = order(Some(1), &[&large, "APPEND k x"], &[1, 0]).await;
    assert_eq!(order, [0, 1]);
}

/// Goal: who says much at once waits for the slowest only, where the order does not matter. Method: each command
/// takes a second.
#[tokio::test(start_paused = true)]
async fn what_can_be_done_side_by_side_is() {
    for (commands, seconds) in [
        (&["SET a 1", "SET b 1", "GET c"][..], 1),
        (&["SET a 1", "SET a 2"], 1),
        (&["SET a 1", "SET b 1", "GET b", "GET a"], 2),
    ] {
        let times = Arc::new(Mutex::new(vec![SECOND; commands.len()].into()));
        let start = Instant::now();
        answers(Slow::<false> { times, term: Some(1), ..Slow::default() }, commands).await;
        assert_eq!(start.elapsed().as_secs(), seconds, "{commands:?}");
    }
}

/// Goal: a client comes to read why it is refused, and cannot stay for ever. Method: it is refused while it still
/// sends a megabyte, and never hangs up.
#[tokio::test(start_paused = true)]
async fn who_is_refused_may_finish_speaking() {
    let (mut client, server) = duplex(1 << 10);
    let talk = tokio::spawn(door(Slow::<false>::default()).converse(Box::new(server)));
    client.write_all(b"*1\r\n:1\r\n").await.expect("it is read");
    client.write_all(&[0; 1 << 20]).await.expect("it is listened to");
    let (mut answer, start) = (String::new(), Instant::now());
    let heard = tokio::time::timeout(2 * FAREWELL_MAX, client.read_to_string(&mut answer)).await;
    heard.expect("the server hangs up").expect("it is text");
    assert!(answer.starts_with("-ERR Protocol error"), "{answer}");
    assert!(start.elapsed() <= FAREWELL_MAX);
    talk.await.expect("no panic").expect_err("the connection is of no use");
}

/// Goal: what is refused is not done, or a client that repeats it would have it twice. Method: the write takes all
/// the time there is.
#[tokio::test(start_paused = true)]
async fn what_comes_too_late_is_not_begun() {
    // The second one is to settle the first.
    let times = Arc::new(Mutex::new([2 * ANSWER_MAX, Duration::ZERO].into()));
    let store = Slow::<false> { times, term: Some(1), ..Slow::default() };
    let answers = answers(store.clone(), &["SET k v", "GET k"]).await;
    assert!(answers[0].starts_with("-UNCERTAIN "), "{answers:?}");
    assert!(answers[1].starts_with("-CLUSTERDOWN "), "{answers:?}");
    // The same behind reads, which leave nothing to be settled.
    let times = Arc::new(Mutex::new([2 * ANSWER_MAX; 4].into()));
    let store = Slow::<false> { times: times.clone(), ..Slow::default() };
    let answers = self::answers(store, &["GET k", "GET k", "SET k v"]).await;
    assert!(answers[2].starts_with("-CLUSTERDOWN "), "{answers:?}");
    assert_eq!(times.lock().expect("no panic").len(), 2, "only the reads were begun");
}

/// Goal: a client waits no longer than it should, whatever else it waits for. Method: a server that passes on one
/// command at a time; the second comes after a second, while the first takes three, and would take as long.
#[tokio::test(start_paused = true)]
async fn time_is_counted_from_when_a_command_came() {
    let times = Arc::new(Mutex::new([3 * SECOND, 3 * SECOND, Duration::ZERO].into()));
    let (mut client, server) = duplex(1 << 10);
    tokio::spawn(door(Slow::<false> { times, ..Slow::default() }).converse(Box::new(server)));
    let start = Instant::now();
    client.write_all(b"SET k 1\r\n").await.expect("room");
    tokio::time::sleep(SECOND).await;
    client.write_all(b"SET k 2\r\n").await.expect("room");
    let mut answers = [0; "+OK\r\n-UNCERTAIN".len()];
    client.read_exact(&mut answers).await.expect("it answers");
    assert_eq!(
        (&answers, start.elapsed().as_secs()),
        (b"+OK\r\n-UNCERTAIN", (SECOND + ANSWER_MAX).as_secs())
    );
}

/// Goal: a client may write all it wants before it reads. Method: a wire on which neither the commands nor their
/// answers have room.
#[tokio::test(start_paused = true)]
async fn who_writes_first_and_reads_later_is_answered() {
    let (mut client, server) = duplex(1 << 10);
    tokio::spawn(door(Slow::<false>::default()).converse(Box::new(server)));
    let said = "PING abc\r\n".repeat(10_000) + "QUIT\r\n";
    let wrote = tokio::time::timeout(SECOND, client.write_all(said.as_bytes())).await;
    wrote.expect("both wait for each other").expect("it listens");
    let mut answers = String::new();
    client.read_to_string(&mut answers).await.expect("it answers");
    assert_eq!(answers, "$3\r\nabc\r\n".repeat(10_000) + "+OK\r\n");
}

/// Goal: a client that says a million things at once takes no more than its share of memory and clerks. Method: each
/// command takes a second.
#[tokio::test(start_paused = true)]
async fn so_many_commands_are_under_way_at_a_time() {
    let times = Arc::new(Mutex::new(vec![SECOND; 2 * BATCH_MAX + 1].into()));
    let store = Slow::<false> { times, term: Some(1), ..Slow::default() };
    // Writes of one key wait for nothing else. The first round has only what the first read has brought.
    let (commands, start) = (["SET a 1"; 2 * BATCH_MAX + 1], Instant::now());
    assert_eq!(answers(store, &commands).await.len(), commands.len() + 1);
    assert_eq!(start.elapsed().as_secs(), 3, "the last one waits for the others");
}

/// Goal: all of a transaction or nothing. Method: one part of it is refused, because its keys are kept by two groups;
/// or those of two parts are.
#[tokio::test(start_paused = true)]
async fn a_transaction_without_one_of_its_parts_is_not_begun() {
    let store = Slow::<true> { term: Some(1), ..Slow::default() };
    let refused = answers(store.clone(), &["MULTI", "SET a 1", "MSET a 1 b 2", "EXEC"]).await;
    assert_eq!(refused[..2], ["+OK", "+QUEUED"]);
    assert!(
        refused[2].starts_with("-CROSSSLOT ") && refused[3].starts_with("-EXECABORT "),
        "{refused:?}"
    );
    let refused = answers(store, &["MULTI", "SET a 1", "SET b 2", "EXEC"]).await;
    assert!(refused[3].starts_with("-CROSSSLOT "), "{refused:?}");
}

/// Goal: whatever a client says, the server goes on.
#[tokio::test(start_paused = true)]
async fn a_transaction_may_be_about_no_key() {
    let answers =
        answers(Slow::<true>::default(), &["MULTI", "EXEC", "MULTI", "PING", "EXEC"]).await;
    assert_eq!(answers, ["+OK", "*0", "+OK", "+QUEUED", "*1", "+PONG", "+OK"]);
}

/// Goal: a command does not overtake one that first has to ask whether there is room. Method: the second of three
/// writes seems to be too much; the question takes a second.
#[tokio::test(start_paused = true)]
async fn nothing_overtakes_a_write_to_a_store_that_seems_full() {
    let persister = Persister::new().limited(10);
    persister.count(Some(0));
    let times = Arc::new(Mutex::new([0, 1, 0, 0].map(|seconds| seconds * SECOND).into()));
    let store = Slow::<false> { times, term: Some(1), ..Slow::default() };
    let commands = ["SET a 12345", "SET k 12345", "SET k x"];
    let answers = answers_of(door_with(store.clone(), persister, false), &commands).await;
    assert_eq!(answers, ["+OK"; 4]);
    assert_eq!(
        *store.done.lock().expect("no panic"),
        [3, 2, 1, 0],
        "what was asked first is done first"
    );
}

/// Goal: each answer is in the version of the protocol that was spoken when its command came, and nothing is done for
/// a client that has gone.
#[tokio::test(start_paused = true)]
async fn a_command_is_for_the_client_as_it_was_then() {
    let times = Arc::new(Mutex::new([Duration::ZERO].into()));
    let store = Slow::<false> { times, term: Some(1), ..Slow::default() };
    let answers =
        answers(store, &["CONFIG GET x", "HELLO 3", "CONFIG GET x", "QUIT", "SET k v"]).await;
    assert_eq!(
        (&*answers[0], &answers[answers.len() - 2..]),
        ("*0", &["%0".to_owned(), "+OK".to_owned()][..])
    );
}

/// Goal: who has a server end knows that all was answered that was begun, and that nothing else is: clients would
/// repeat it. Method: a client that does not read its answer at once, and then goes on to ask.
#[tokio::test(start_paused = true)]
async fn a_shutdown_waits_for_answers_and_holds_up_commands() {
    let times = Arc::new(Mutex::new([Duration::ZERO].into()));
    let store = Slow::<false> { times, term: Some(1), ..Slow::default() };
    let (door, (mut client, server)) = (door(store.clone()), duplex(16));
    tokio::spawn(door.clone().converse(Box::new(server)));
    client.write_all(format!("PING {}\r\n", "x".repeat(100)).as_bytes()).await.expect("it is read");
    tokio::time::sleep(SECOND).await;
    assert!(door.answering.try_write().is_err(), "half of an answer is still to be sent");
    client.read_exact(&mut [0; "$100\r\n\r\n".len() + 100]).await.expect("an answer");
    let ending = door.answering.write().await;
    client.write_all(b"SET k v\r\n").await.expect("room");
    tokio::time::sleep(SECOND).await;
    assert!(
        store.done.lock().expect("no panic").is_empty(),
        "it is done, and may never be answered"
    );
    drop(ending);
    client.read_exact(&mut [0; "+OK\r\n".len()]).await.expect("an answer");
}

/// Goal: a client that wants to find the keeper of its keys by itself is led there, and nothing is done for it on the
/// way. Method: two groups, of which the right one has a leader from the second look on; then none at all; then this
/// server leads.
#[tokio::test(start_paused = true)]
async fn a_client_is_sent_to_the_leader_of_its_key() {
    let group = |slots, role, port| {
        let redis = Some(format!("10.0.0.7:{port}"));
        Group { slots: vec![slots], servers: vec![ServerStatus { redis, ..server("a", role, 1) }] }
    };
    let look = |role| vec![group(0..=7628, "leader", 1), group(7629..=16383, role, 2)];
    let store = Slow::<true> {
        times: Arc::new(Mutex::new([Duration::ZERO].into())),
        groups: Arc::new(Mutex::new([look("candidate"), look("leader")].into())),
        ..Slow::default()
    };
    let ask = async |term| {
        let store = Slow { term, ..store.clone() };
        answers_of(door_with(store, Persister::new(), true), &["SET k v"]).await.remove(0)
    };
    assert_eq!(ask(None).await, "-MOVED 7629 10.0.0.7:2");
    assert!(ask(None).await.starts_with("-CLUSTERDOWN "));
    assert!(store.done.lock().expect("no panic").is_empty());
    assert_eq!(ask(Some(1)).await, "+OK");
}
