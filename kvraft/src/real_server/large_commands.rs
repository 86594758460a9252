//! Large commands on a real network. To send one keeps both ends busy, so it goes only to a server that has just
//! answered a small one, and there is more time for the answer. Otherwise clerks that look for the next leader would
//! keep all servers so busy that none can be elected.

use std::{
    future::{Future, poll_fn},
    pin::pin,
    time::Duration,
};

use labrpc::while_heard;
use tarpc::client::RpcError;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
    time::sleep,
};

use crate::{
    KvClerk,
    clerk::{ANSWER_TIMEOUT, Group, ROUND_PAUSE, ask},
    kv::{Command, Kv},
    session::Request,
};

/// With so many bytes a command is large.
const LARGE_BYTES: usize = 256 << 10;
/// An answer may take so much longer for each megabyte of the command.
const MEGABYTE_TIMEOUT: Duration = Duration::from_millis(125);

impl Command {
    /// Returns how many bytes of keys and values the command can add to the store.
    fn new_bytes(&self) -> usize {
        match self {
            Command::Get { .. } => 0,
            Command::Put { key, value } | Command::Append { key, value } => key.len() + value.len(),
            Command::Steps(steps) => steps.new_bytes(),
        }
    }

    /// Whether its clerk first looks for a server that can answer it.
    pub(crate) fn is_large(&self) -> bool {
        self.new_bytes() >= LARGE_BYTES
    }
}

impl Request<Command> {
    /// If this is a large one: a small one that the same server can answer.
    pub fn scout(&self) -> Option<Request<Command>> {
        // Lab 4 divides keys by their first letter.
        let command = Command::Get { key: self.command.key().chars().take(1).collect() };
        // Another client's, or the large one would be outdated. But the same one's each time: the service forgets
        // nobody.
        self.command.is_large().then_some(Request {
            client: !self.client,
            serial: self.serial,
            command,
        })
    }
}

impl<E: Clone> Group<E> {
    /// Sends a request to the server that has answered last, and to no other. There is time for a large one.
    pub async fn ask_last<T, F>(
        &self,
        request: &Request<Command>,
        ask: impl FnOnce(E) -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<Option<T>, RpcError>>,
    {
        let longest =
            ANSWER_TIMEOUT + MEGABYTE_TIMEOUT * (request.command.new_bytes() >> 20) as u32;
        // Boxed, or every future of a clerk would have room for several copies of this one.
        let answer = Box::pin(ask(self.servers[self.leader].clone()));
        while_heard(longest, off_the_runtime(answer)).await?.ok()?
    }
}

/// Waits for what is busy for long, without keeping the other tasks of this thread from going on.
async fn off_the_runtime<T>(work: impl Future<Output = T>) -> T {
    if Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread {
        return work.await;
    }
    let mut work = pin!(work);
    poll_fn(|context| block_in_place(|| work.as_mut().poll(context))).await
}

impl KvClerk {
    /// [`Clerk::submit`](crate::Clerk::submit) for commands of any size.
    pub async fn carry_out(&mut self, command: Command) -> String {
        let request = self.identity.request(command);
        self.insist(&request).await
    }

    /// The same, but if the server that answered last fails to do it, others are asked only after `turn`. A large
    /// command waits for that in any case.
    pub(crate) async fn carry_out_in_turn(
        &mut self,
        command: Command,
        turn: impl Future<Output = ()>,
    ) -> String {
        let request = self.identity.request(command);
        if !request.command.is_large()
            && let Some(output) =
                self.group.ask_patiently(&|server| ask::<Kv>(server, &request)).await
        {
            return output;
        }
        turn.await;
        self.insist(&request).await
    }

    /// Asks until there is an answer.
    async fn insist(&mut self, request: &Request<Command>) -> String {
        let scout = request.scout();
        loop {
            let answer = match &scout {
                None => self.group.ask_all(|server| ask::<Kv>(server, request)).await,
                Some(scout) => match self.group.ask_all(|server| ask::<Kv>(server, scout)).await {
                    Some(_) => {
                        self.group.ask_last(request, |server| ask::<Kv>(server, request)).await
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
    use crate::{clerk::Identity, service::Reply};

    /// The end to a server that offers this.
    fn reached(net: &Network, server: usize, service: Service) -> End {
        net.add_server(server, Server::new().with(service));
        let end = net.make_end(server);
        net.connect(server, server);
        net.enable(server, true);
        end
    }

    /// Goal: servers that cannot carry out a large command are not sent it. Method: the first one answers small
    /// commands and no large ones; the second has to hear the small one again before it gets the large one.
    #[tokio::test(start_paused = true)]
    async fn only_who_answers_a_small_command_is_sent_a_large_one() {
        let (net, heard) = (Network::new(1, Latency::None), Arc::new(Mutex::new(Vec::new())));
        let ends =
            [0, 1].map(|server| {
                let heard = heard.clone();
                let service = Service::new("Rsm", move |_, request: Request<Command>| {
                    let is_large = request.command.is_large();
                    heard.lock().expect("no panic").push((server, is_large));
                    let is_led = server == 1 || !is_large;
                    async move {
                        Ok(if is_led { Reply::Done("done".to_owned()) } else { Reply::NotLeader })
                    }
                });
                reached(&net, server, service)
            });
        let mut clerk = KvClerk::new(&ends);
        clerk.group.leader = 1;
        let value = "v".repeat(LARGE_BYTES);
        let put = clerk.carry_out(Command::Put { key: "k".into(), value: value.clone() });
        assert_eq!(timeout(ANSWER_TIMEOUT, put).await.expect("server 1 is asked"), "done");
        assert_eq!(*heard.lock().expect("no panic"), [(1, false), (1, true)]);
        heard.lock().expect("no panic").clear();
        clerk.group.leader = 0;
        let put = clerk.carry_out(Command::Put { key: "k".into(), value });
        timeout(ANSWER_TIMEOUT, put).await.expect_err("server 0 takes no large command");
        assert!(
            heard.lock().expect("no panic").iter().all(|(server, _)| *server == 0),
            "{heard:?}"
        );
    }

    /// Goal: a large command is done once, and is not sent again while a server is at work on it. Method: one that
    /// takes longer than it may for a small one, and refuses the first attempt.
    #[tokio::test(start_paused = true)]
    async fn a_large_command_has_time_and_stays_the_same() {
        let (net, heard) = (Network::new(1, Latency::None), Arc::new(Mutex::new(Vec::new())));
        let calls = heard.clone();
        let service = Service::new("Rsm", move |_, request: Request<Command>| {
            let is_large = request.command.is_large();
            let is_first = is_large && {
                let mut calls = calls.lock().expect("no panic");
                calls.push((request.client, request.serial));
                calls.len() == 1
            };
            async move {
                if is_large {
                    sleep(ANSWER_TIMEOUT + MEGABYTE_TIMEOUT).await;
                }
                Ok(if is_first { Reply::NotLeader } else { Reply::Done("done".to_owned()) })
            }
        });
        let mut clerk = KvClerk::new(&[reached(&net, 0, service)]);
        let put = clerk.carry_out(Command::Put { key: "k".into(), value: "v".repeat(2 << 20) });
        timeout(20 * ANSWER_TIMEOUT, put).await.expect("it has time enough");
        let heard = heard.lock().expect("no panic").clone();
        assert_eq!(heard, [(clerk.identity.id, 1); 2]);
    }

    /// Goal: in Lab 4, the small command asks the group that has the large one's key, and is a call of somebody else:
    /// or the large one would be outdated.
    #[test]
    fn a_scout_goes_ahead_to_the_same_shard() {
        let put = Command::Put { key: "über".into(), value: "v".repeat(LARGE_BYTES) };
        let request = Identity::new().request(put);
        let scout = request.scout().expect("it is large");
        assert_eq!(scout.command, Command::Get { key: "ü".into() });
        assert_ne!(scout.client, request.client);
    }
}
