//! The clients of both stores, which can send large commands over a real network.
//!
//! Transmitting a large command keeps both sides busy. A clerk therefore sends it only to a server
//! that has just answered a small probe, and waits longer for the reply. Otherwise, clerks that are
//! searching for a leader could keep all servers too busy to elect one.

use std::{
    future::{Future, poll_fn},
    pin::pin,
    time::Duration,
};

use labrpc_tcp::idle_timeout;
use large_data::LARGE_DATA_THRESHOLD_BYTES;
use shardkv::{MakeEnd, Owners, ServerRpcClient, answer_of_group, key2shard};
use tarpc::{client::RpcError, context};
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
    time::sleep,
};

use kvraft::{
    clerk::{Group, Identity, ROUND_PAUSE, send_request_once},
    service::ServiceEnd,
    session::Request,
};
use labrpc::End;
use redis_front_end::slot;

use crate::{Command, Kv, Steps, group::real_client, stored_key};

/// How much longer a clerk waits for the reply, for each megabyte of the command.
const TIME_PER_MEGABYTE: Duration = Duration::from_millis(125);

impl Command {
    /// Returns how many bytes of keys and values the command can add to the store.
    fn added_bytes_max(&self) -> usize {
        match self {
            Command::Get { .. } => 0,
            Command::Put { key, value } | Command::Append { key, value } => key.len() + value.len(),
            Command::Steps(steps) => steps.added_bytes_max(),
        }
    }

    /// Returns whether a clerk must find the leader with a probe before it sends this command.
    fn is_large(&self) -> bool {
        self.added_bytes_max() >= LARGE_DATA_THRESHOLD_BYTES
    }
}

/// If a request is large, returns a probe: a small Get that only the leader of the key's
/// group can answer. Returns `None` for a small request.
fn probe(request: &Request<Command>) -> Option<Request<Command>> {
    // Lab 4 assigns keys to shards by their first byte.
    let command = Command::Get { key: request.command.key().chars().take(1).collect() };
    // The probe needs another client ID, or the session table would treat the large request as
    // outdated. That ID is derived from ours and not random, because the service keeps every
    // session forever.
    request.command.is_large().then_some(Request {
        client: !request.client,
        serial: request.serial,
        command,
    })
}

/// Tries the servers of a group like [`Group::ask_all`], and returns the answer to `request`.
/// `attempt` tries one server. If there is a [`probe`], and `is_refusal` holds for its answer, that
/// answer is returned instead.
///
/// # Cancel safety
/// If the future is dropped, the request may still be executed.
async fn send_any_size<'a, E: Clone, T, F>(
    group: &mut Group<E>,
    request: &'a Request<Command>,
    probe: Option<&'a Request<Command>>,
    is_refusal: fn(&T) -> bool,
    attempt: impl Fn(E, &'a Request<Command>) -> F,
) -> Option<T>
where
    F: Future<Output = Result<Option<T>, RpcError>>,
{
    let Some(probe) = probe else {
        return group.ask_all(|server| attempt(server, request)).await;
    };
    let answer = group.ask_all(|server| attempt(server, probe)).await?;
    if is_refusal(&answer) {
        return Some(answer);
    }
    let longest = group.timer.timeout()
        + TIME_PER_MEGABYTE * (request.command.added_bytes_max() >> 20) as u32;
    // Without the box, every future of a clerk would reserve space for several copies of this
    // future.
    let answer = Box::pin(attempt(group.servers[group.leader].clone(), request));
    idle_timeout(longest, poll_blocking(answer)).await?.ok()?
}

/// Awaits a future that may block for a long time when it is polled. During each poll, the runtime
/// moves this thread's other tasks to other threads.
async fn poll_blocking<T>(work: impl Future<Output = T>) -> T {
    if Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread {
        return work.await;
    }
    let mut work = pin!(work);
    poll_fn(|context| block_in_place(|| work.as_mut().poll(context))).await
}

/// A client of Lab 4's store.
pub struct ShardClerk {
    owners: Owners,
    identity: Identity,
}

impl ShardClerk {
    /// See [`shardkv::Clerk::new`].
    pub fn new(controller: &[End], make_end: MakeEnd) -> Self {
        ShardClerk { owners: Owners::new(controller, make_end), identity: Identity::new() }
    }

    /// Like [`shardkv::Clerk::submit`], but suitable for commands of any size.
    ///
    /// # Cancel safety
    /// The same as for [`shardkv::Clerk::submit`].
    pub async fn submit(&mut self, command: Command) -> String {
        self.owners.begin_call().await;
        let shard = key2shard(command.key());
        let request = self.identity.request(command);
        let probe = probe(&request);
        let attempt = |server: ServerRpcClient, request: &Request<_>| {
            let (server, request) = (real_client(server.end()), request.clone());
            async move { Ok(answer_of_group(server.submit(context::current(), request).await?)) }
        };
        loop {
            if let Some(group) = self.owners.group_of(shard)
                && let Some(Ok(output)) =
                    send_any_size(group, &request, probe.as_ref(), Result::is_err, attempt).await
            {
                self.owners.end_call();
                return output;
            }
            self.owners.pause_and_refresh().await;
        }
    }
}

/// A client of Lab 3's store.
pub struct KvClerk {
    group: Group<ServiceEnd<Kv>>,
    identity: Identity,
}

impl KvClerk {
    /// Creates a client. `servers` holds one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> Self {
        let ends = servers.iter().map(|end| end.client().attended().strict());
        KvClerk { group: Group::new(ends.collect()), identity: Identity::new() }
    }

    /// Like [`kvraft::Clerk::submit`], but suitable for commands of any size.
    ///
    /// # Cancel safety
    /// The same as for [`kvraft::Clerk::submit`].
    pub async fn submit(&mut self, command: Command) -> String {
        let request = self.identity.request(command);
        self.retry_until_answered(&request).await
    }

    /// Like [`KvClerk::submit`], but keeps pipelined commands in order. The clerk's first
    /// server must be the local one, which believes that it leads. A small command is sent there at
    /// once. If that attempt fails, or the command is large, it waits for `turn`, which completes
    /// when all earlier commands of the pipeline have completed.
    pub(crate) async fn submit_in_turn(
        &mut self,
        command: Command,
        turn: impl Future<Output = ()>,
    ) -> String {
        let request = self.identity.request(command);
        self.group.leader = 0;
        if !request.command.is_large()
            && let Some(output) =
                self.group.ask_leader(&|server| send_request_once::<Kv>(server, &request)).await
        {
            return output;
        }
        turn.await;
        self.retry_until_answered(&request).await
    }

    /// Sends the request until a server answers it.
    async fn retry_until_answered(&mut self, request: &Request<Command>) -> String {
        let probe = probe(request);
        loop {
            let attempt = send_request_once::<Kv>;
            let answer =
                send_any_size(&mut self.group, request, probe.as_ref(), |_| false, attempt).await;
            if let Some(output) = answer {
                return output;
            }
            sleep(ROUND_PAUSE).await;
        }
    }
}

/// A clerk of Lab 3 or Lab 4. It takes keys in the same form as a Redis client, without the digit
/// that Lab 4 puts in front of a stored key.
pub enum AnyClerk {
    /// A clerk of Lab 3's single group.
    Lab3(KvClerk),
    /// A clerk of Lab 4, which finds the groups through the controller.
    Lab4(Box<ShardClerk>),
}

impl AnyClerk {
    /// Executes a command exactly once. Retries forever.
    ///
    /// # Cancel safety
    /// The same as for [`kvraft::Clerk::submit`].
    pub async fn submit(&mut self, mut command: Command) -> String {
        match self {
            AnyClerk::Lab3(clerk) => clerk.submit(command).await,
            AnyClerk::Lab4(clerk) => {
                if let Command::Get { key }
                | Command::Put { key, .. }
                | Command::Append { key, .. } = &mut command
                {
                    *key = stored_key(key, slot(key));
                }
                clerk.submit(command).await
            }
        }
    }

    /// Sets a value exactly once. Unlike [`Command::Put`], this does not wait if the store is full.
    ///
    /// # Errors
    /// Returns the server's message if the store is full. The value is then unchanged.
    ///
    /// # Cancel safety
    /// The same as for [`kvraft::Clerk::submit`].
    pub async fn put(&mut self, key: String, value: String) -> Result<(), String> {
        self.write(Steps::put(self.stored_key(key), value)).await
    }

    /// Appends to a value exactly once. Unlike [`Command::Append`], this enforces the size limit of
    /// a value, and does not wait if the store is full.
    ///
    /// # Errors
    /// Returns the server's message if the value would become too large or the store is full. The
    /// value is then unchanged.
    ///
    /// # Cancel safety
    /// The same as for [`kvraft::Clerk::submit`].
    pub async fn append(&mut self, key: String, value: String) -> Result<(), String> {
        self.write(Steps::append(self.stored_key(key), value)).await
    }

    fn stored_key(&self, key: String) -> String {
        match self {
            AnyClerk::Lab3(_) => key,
            AnyClerk::Lab4(_) => stored_key(&key, slot(&key)),
        }
    }

    async fn write(&mut self, steps: Steps) -> Result<(), String> {
        let output = self.submit(Command::Steps(steps)).await;
        Steps::refusal(&output).map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use kvraft::service::Reply;
    use labrpc::{Latency, Network, Server, Service};
    use tokio::time::timeout;

    use super::*;

    /// The timeout of a new clerk's attempts.
    const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

    /// Adds a server with this service to the network, and returns an endpoint for it.
    fn add_server_and_connect(net: &Network, server: usize, service: Service) -> End {
        net.add_server(server, Server::new().with(service));
        let end = net.make_end(server);
        net.connect(server, server);
        net.enable(server, true);
        end
    }

    /// Server 0 answers probes but rejects large commands, and server 1 accepts both. A large
    /// command must go only to the server that has answered the probe.
    #[tokio::test(start_paused = true)]
    async fn a_large_command_goes_only_to_the_server_that_answered_the_probe() {
        let (net, received) = (Network::new(1, Latency::None), Arc::new(Mutex::new(Vec::new())));
        let ends = [0, 1].map(|server| {
            let received = received.clone();
            let service = Service::new("Rsm", move |_, request: Request<Command>| {
                let is_large = request.command.is_large();
                received.lock().expect("not poisoned").push((server, is_large));
                let accepts = server == 1 || !is_large;
                async move {
                    Ok(if accepts { Reply::Done("done".to_owned()) } else { Reply::NotLeader })
                }
            });
            add_server_and_connect(&net, server, service)
        });
        let mut clerk = KvClerk::new(&ends);
        clerk.group.leader = 1;
        let value = "v".repeat(LARGE_DATA_THRESHOLD_BYTES);
        let put = clerk.submit(Command::Put { key: "k".into(), value: value.clone() });
        assert_eq!(timeout(ANSWER_TIMEOUT, put).await.expect("server 1 is asked"), "done");
        assert_eq!(*received.lock().expect("not poisoned"), [(1, false), (1, true)]);
        received.lock().expect("not poisoned").clear();
        clerk.group.leader = 0;
        let put = clerk.submit(Command::Put { key: "k".into(), value });
        timeout(ANSWER_TIMEOUT, put).await.expect_err("server 0 rejects large commands");
        assert!(
            received.lock().expect("not poisoned").iter().all(|(server, _)| *server == 0),
            "{received:?}"
        );
    }

    /// The server needs longer than the timeout of a small command, and rejects the first attempt.
    /// The clerk must wait for each reply, and retry with the same serial number.
    #[tokio::test(start_paused = true)]
    async fn a_large_command_gets_a_longer_timeout_and_keeps_its_serial_number() {
        let (net, received) = (Network::new(1, Latency::None), Arc::new(Mutex::new(Vec::new())));
        let calls = received.clone();
        let service = Service::new("Rsm", move |_, request: Request<Command>| {
            let is_large = request.command.is_large();
            let is_first = is_large && {
                let mut calls = calls.lock().expect("not poisoned");
                calls.push((request.client, request.serial));
                calls.len() == 1
            };
            async move {
                if is_large {
                    sleep(ANSWER_TIMEOUT + TIME_PER_MEGABYTE).await;
                }
                Ok(if is_first { Reply::NotLeader } else { Reply::Done("done".to_owned()) })
            }
        });
        let mut clerk = KvClerk::new(&[add_server_and_connect(&net, 0, service)]);
        let put = clerk.submit(Command::Put { key: "k".into(), value: "v".repeat(2 << 20) });
        timeout(20 * ANSWER_TIMEOUT, put).await.expect("the timeout is long enough");
        let received = received.lock().expect("not poisoned").clone();
        assert_eq!(received, [(clerk.identity.request(()).client, 1); 2]);
    }

    /// The Redis front end puts a deadline around each command, and then reuses the clerk.
    #[tokio::test(start_paused = true)]
    async fn forwarded_commands_with_a_deadline_leave_a_silent_server() {
        let net = Network::new(1, Latency::None);
        let ends = [0, 1].map(|server| {
            let service = Service::new("Rsm", move |_, _: Request<Command>| async move {
                if server == 1 {
                    std::future::pending::<()>().await;
                }
                Ok(Reply::Done("done".to_owned()))
            });
            add_server_and_connect(&net, server, service)
        });
        let (mut clerk, mut answered) = (KvClerk::new(&ends), Vec::new());
        clerk.group.leader = 1;
        for _ in 0..4 {
            let get = clerk.submit(Command::Get { key: "k".into() });
            answered.push(timeout(ANSWER_TIMEOUT / 2, get).await.is_ok());
        }
        assert_eq!(answered, [false, false, false, true]);
        // On the leader, a clerk starts at the local server, whichever server it remembers.
        clerk.group.leader = 1;
        let get = clerk.submit_in_turn(Command::Get { key: "k".into() }, std::future::pending());
        timeout(ANSWER_TIMEOUT / 2, get).await.expect("server 0 answers");
    }

    /// In Lab 4, the probe must go to the group that owns the key. It must also use another client
    /// ID, or the session table would treat the large request as outdated.
    #[test]
    fn a_probe_has_the_same_shard_and_another_client_id() {
        let put =
            Command::Put { key: "über".into(), value: "v".repeat(LARGE_DATA_THRESHOLD_BYTES) };
        let request = Identity::new().request(put);
        let probe = probe(&request).expect("it is large");
        assert_eq!(probe.command, Command::Get { key: "ü".into() });
        assert_ne!(probe.client, request.client);
    }
}
