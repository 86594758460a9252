//! Tests the clerk against servers whose replies are scripted.

use std::{
    cell::RefCell,
    future::ready,
    sync::{Arc, Mutex},
    time::Duration,
};

use labrpc::{Latency, Network, Service};
use tarpc::client::RpcError;
use tokio::time::{Instant, timeout};

use self::Attempt::{Answered, Lost, Refused};
use super::{Clerk, Group, Identity};
use crate::{
    service::{Reply, SERVICE_NAME},
    session::Request,
};

/// The simulated time after which a call counts as stuck.
const CALL_TIME_MAX: Duration = Duration::from_secs(60);

/// What happens to every attempt at one server.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Attempt {
    Answered,
    Refused,
    Lost,
}

/// Which method of a [`Group`] to call.
enum Method {
    AskLeader,
    AskAll,
}

/// Returns the method's result, and the servers that it has asked. A server answers with its index.
async fn call(
    group: &mut Group<usize>,
    method: Method,
    attempts: [Attempt; 3],
) -> (Option<usize>, Vec<usize>) {
    const RETURNS: &str = "the call returns\nexpected: a result after one round\nactual:";
    let asked = RefCell::new(Vec::new());
    let ask = |server: usize| {
        asked.borrow_mut().push(server);
        assert!(asked.borrow().len() < 100, "{RETURNS} 100 attempts");
        ready(match attempts[server] {
            Answered => Ok(Some(server)),
            Refused => Ok(None),
            Lost => Err(RpcError::DeadlineExceeded),
        })
    };
    let result = match method {
        Method::AskLeader => timeout(CALL_TIME_MAX, group.ask_leader(&ask)).await,
        Method::AskAll => timeout(CALL_TIME_MAX, group.ask_all(ask)).await,
    };
    (result.unwrap_or_else(|_| panic!("{RETURNS} no result after a minute")), asked.into_inner())
}

// milestone: 3A a-put-reaches-the-log: ask_all, ask_leader
/// One round tries every server until one answers, and returns `None` if no server does.
#[tokio::test(start_paused = true)]
async fn a_round_finds_the_server_that_answers() {
    let mut group = Group::new(vec![0, 1, 2]);
    for attempts in [
        [Refused, Refused, Answered],
        [Lost, Answered, Lost],
        [Answered, Refused, Lost],
        [Refused, Lost, Refused],
        [Refused, Answered, Refused],
    ] {
        println!("input: `leader` is {}, and servers 0 to 2 give {attempts:?}", group.leader);
        let (answer, _) = call(&mut group, Method::AskAll, attempts).await;
        let expected = attempts.iter().position(|attempt| *attempt == Answered);
        assert_eq!(answer, expected, "the server whose answer is returned");
    }
}

/// Submits `commands` to three servers that refuse nine of ten requests, and echo the tenth.
/// Returns the outputs, and the requests that have arrived.
async fn submit_each(commands: &[&str]) -> (Vec<Option<String>>, Vec<Request<String>>) {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let received = requests.clone();
    let service = Service::new(SERVICE_NAME, move |_, request: Request<String>| {
        let mut received = received.lock().expect("nothing panics with this lock");
        received.push(request.clone());
        let is_tenth = received.len() % 10 == 0;
        ready(Ok(if is_tenth { Reply::Done(request.command) } else { Reply::NotLeader }))
    });
    let network = Network::new(1, Latency::None);
    network.add_server("server", labrpc::Server::new().with(service));
    let mut clerk = Clerk::<String>::new(&[0, 1, 2].map(|name| {
        let end = network.make_end(name);
        network.connect(name, "server");
        network.enable(name, true);
        end
    }));
    let mut outputs = Vec::new();
    for &command in commands {
        outputs.push(timeout(CALL_TIME_MAX, clerk.send_until_answered(command.into())).await.ok());
    }
    let requests = requests.lock().expect("nothing panics with this lock").clone();
    (outputs, requests)
}

// milestone: 3A a-put-reaches-the-log: send_until_answered, ask_all, ask_leader, request
/// The clerk tries the servers until one returns the output, and pauses between the rounds.
#[tokio::test(start_paused = true)]
async fn the_clerk_retries_until_it_gets_the_output() {
    println!("input: three servers refuse nine attempts, and answer the tenth with \"a\"");
    let start = Instant::now();
    let (outputs, _) = submit_each(&["a"]).await;
    assert_eq!(outputs[0].as_deref(), Some("a"), "the output, or `None` after a minute");
    let paused = start.elapsed();
    assert!(!paused.is_zero(), "the time in pauses\nexpected: more than 0\nactual: {paused:?}");
}

// milestone: 3A clients-survive-a-change-of-leader: ask_leader
/// The result is the presumed leader's answer, or `None` if that server refuses or its RPCs fail.
#[tokio::test(start_paused = true)]
async fn only_the_presumed_leader_is_asked() {
    for (attempt, expected) in [(Answered, Some(1)), (Refused, None), (Lost, None)] {
        println!("input: server 1 is the presumed leader, and every attempt there is {attempt:?}");
        let mut group = Group::new(vec![0, 1, 2]);
        group.leader = 1;
        let (answer, _) = call(&mut group, Method::AskLeader, [Answered, attempt, Answered]).await;
        assert_eq!(answer, expected, "the server whose answer is returned");
    }
}

// milestone: 3A a-resent-request-is-executed-once: request
/// Each request has the client's ID, and a higher serial number than the previous request.
#[test]
fn serial_numbers_increase() {
    println!("input: three requests of the client with the ID 7");
    let mut identity = Identity::new();
    identity.id = 7;
    let requests = [(); 3].map(|()| identity.request(()));
    assert_eq!(requests.each_ref().map(|it| it.client), [7; 3], "the client IDs");
    let serials = requests.map(|it| it.serial);
    let increase = serials[0] < serials[1] && serials[1] < serials[2];
    assert!(increase, "the serial numbers\nexpected: increasing\nactual: {serials:?}");
}

// milestone: 3A a-resent-request-is-executed-once: send_until_answered, request
/// All attempts of a call carry the same request, and the next call has a higher serial number.
#[tokio::test(start_paused = true)]
async fn a_retry_keeps_its_serial_number() {
    println!("input: two calls, each of which is refused nine times");
    let (_, mut requests) = submit_each(&["a", "b"]).await;
    requests.dedup();
    let serials: Vec<_> = requests.iter().map(|it| it.serial).collect();
    assert!(
        matches!(serials[..], [first, second] if first < second),
        "the serial numbers of the different requests\nexpected: two, such as [1, 2]\n\
         actual: {serials:?}"
    );
    let of_one_client = requests[0].client == requests[1].client;
    assert!(of_one_client, "the calls' client IDs\nexpected: equal\nactual: different");
}

// milestone: 3A the-service-is-fast-and-survives-restarts: ask_all
/// A round starts with the server that answered last.
#[tokio::test(start_paused = true)]
async fn the_clerk_remembers_the_leader() {
    let mut group = Group::new(vec![0, 1, 2]);
    for leader in [1, 2, 0] {
        println!("input: server {leader} has answered the previous round, and is still the leader");
        let attempts = [0, 1, 2].map(|server| if server == leader { Answered } else { Refused });
        call(&mut group, Method::AskAll, attempts).await;
        let (_, asked) = call(&mut group, Method::AskAll, attempts).await;
        assert_eq!(asked, [leader], "the servers that are asked");
    }
}
