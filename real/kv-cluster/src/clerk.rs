//! Sends large commands over a real network.
//!
//! Transmitting a large command keeps both sides busy. A clerk therefore sends it only to a server
//! that has just answered a small probe, and waits longer for the reply. Otherwise, clerks that are
//! searching for a leader could keep all servers too busy to elect one.

use std::{
    future::{Future, poll_fn},
    pin::pin,
    time::Duration,
};

use labrpc::idle_timeout;
use redis_front_end::limits::LARGE_DATA_THRESHOLD_BYTES;
use tarpc::client::RpcError;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
    time::sleep,
};

use crate::{
    KvClerk,
    clerk::{Group, ROUND_PAUSE, send_request_once},
    kv::{Command, Kv},
    session::Request,
};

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

impl Request<Command> {
    /// If this request is large, returns a probe: a small Get that only the leader of the key's
    /// group can answer. Returns `None` for a small request.
    pub fn probe(&self) -> Option<Request<Command>> {
        // Lab 4 assigns keys to shards by their first byte.
        let command = Command::Get { key: self.command.key().chars().take(1).collect() };
        // The probe needs another client ID, or the session table would treat the large request as
        // outdated. That ID is derived from ours and not random, because the service keeps every
        // session forever.
        self.command.is_large().then_some(Request {
            client: !self.client,
            serial: self.serial,
            command,
        })
    }
}

impl<E: Clone> Group<E> {
    /// Sends a request only to the server that answered most recently, with a timeout that grows
    /// with the request's size. Returns `None` if that server does not answer or is not the leader.
    ///
    /// # Cancel safety
    /// If the future is dropped, the request may still be executed.
    pub async fn ask_last<T, F>(
        &self,
        request: &Request<Command>,
        ask: impl FnOnce(E) -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<Option<T>, RpcError>>,
    {
        let longest = self.timer.timeout()
            + TIME_PER_MEGABYTE * (request.command.added_bytes_max() >> 20) as u32;
        // Without the box, every future of a clerk would reserve space for several copies of this
        // future.
        let answer = Box::pin(ask(self.servers[self.leader].clone()));
        idle_timeout(longest, poll_blocking(answer)).await?.ok()?
    }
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

impl KvClerk {
    /// Like [`Clerk::submit`](crate::Clerk::submit), but suitable for commands of any size.
    ///
    /// # Cancel safety
    /// The same as for [`Clerk::submit`](crate::Clerk::submit).
    pub async fn submit_any_size(&mut self, command: Command) -> String {
        let request = self.identity.request(command);
        self.retry_until_answered(&request).await
    }

    /// Like [`KvClerk::submit_any_size`], but keeps pipelined commands in order. The clerk's first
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
        let probe = request.probe();
        loop {
            let answer = match &probe {
                None => self.group.ask_all(|server| send_request_once::<Kv>(server, request)).await,
                Some(probe) => match self
                    .group
                    .ask_all(|server| send_request_once::<Kv>(server, probe))
                    .await
                {
                    Some(_) => {
                        self.group
                            .ask_last(request, |server| send_request_once::<Kv>(server, request))
                            .await
                    }
                    None => None,
                },
            };
            if let Some(output) = answer {
                return output;
            }
            sleep(ROUND_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use labrpc::{End, Latency, Network, Server, Service};
    use tokio::time::timeout;

    use super::*;
    use crate::{
        clerk::{ANSWER_TIMEOUT, Identity},
        service::Reply,
    };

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
        let put = clerk.submit_any_size(Command::Put { key: "k".into(), value: value.clone() });
        assert_eq!(timeout(ANSWER_TIMEOUT, put).await.expect("server 1 is asked"), "done");
        assert_eq!(*received.lock().expect("not poisoned"), [(1, false), (1, true)]);
        received.lock().expect("not poisoned").clear();
        clerk.group.leader = 0;
        let put = clerk.submit_any_size(Command::Put { key: "k".into(), value });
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
        let put =
            clerk.submit_any_size(Command::Put { key: "k".into(), value: "v".repeat(2 << 20) });
        timeout(20 * ANSWER_TIMEOUT, put).await.expect("the timeout is long enough");
        let received = received.lock().expect("not poisoned").clone();
        assert_eq!(received, [(clerk.identity.id, 1); 2]);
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
            let get = clerk.submit_any_size(Command::Get { key: "k".into() });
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
        let probe = request.probe().expect("it is large");
        assert_eq!(probe.command, Command::Get { key: "ü".into() });
        assert_ne!(probe.client, request.client);
    }
}
