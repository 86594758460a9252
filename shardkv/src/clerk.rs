//! The client side of the service: finds the group that owns a key, and then that group's leader.

use std::{collections::HashMap, marker::PhantomData, sync::Arc, time::Duration};

use kvraft::{
    clerk::{Group, Identity},
    kv::{Command, Kv},
    session::Request,
};
use labrpc::End;
use shardctrler::Config;
use tarpc::{client::RpcError, context};
use tokio::time::{sleep, timeout};

use crate::{
    directory::{EndpointCache, MakeEnd, ServerRpcClient},
    generic::Store,
    key::key2shard,
    rpc::Refusal,
};

/// How long to wait before asking the controller for a newer configuration, as in the course.
const CONFIG_QUERY_PAUSE: Duration = Duration::from_millis(100);

/// How long a call waits for the controller before it tries the shard's last known owner.
const EARLY_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// A client. It makes one call at a time, and retries forever.
pub struct Clerk<S = Kv> {
    controller: shardctrler::Clerk,
    directory: Arc<EndpointCache>,
    /// The newest configuration that this clerk has fetched. Calls use it for as long as they
    /// succeed, so they rarely involve the controller.
    config: Config,
    groups: HashMap<Vec<String>, Group<ServerRpcClient>>,
    identity: Identity,
    /// Whether the next call begins with a query to the controller.
    queries_first: bool,
    store: PhantomData<S>,
}

impl Clerk {
    /// Creates a client. `controller` holds one endpoint per controller server. `make_end` creates
    /// endpoints for the servers that are listed in the configurations.
    pub fn new(controller: &[End], make_end: MakeEnd) -> Self {
        Self::for_store(controller, make_end)
    }

    /// Returns the value of a key, or an empty string if the key does not exist. Retries forever.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn get(&mut self, key: &str) -> String {
        self.submit(Command::Get { key: key.into() }).await
    }

    /// Sets the value of a key. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the write may still take effect. See [`Clerk::submit`].
    pub async fn put(&mut self, key: &str, value: &str) {
        self.submit(Command::Put { key: key.into(), value: value.into() }).await;
    }

    /// Appends to the value of a key. If the key does not exist, acts like a Put. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the write may still take effect. See [`Clerk::submit`].
    pub async fn append(&mut self, key: &str, value: &str) {
        self.submit(Command::Append { key: key.into(), value: value.into() }).await;
    }
}

impl<S: Store> Clerk<S> {
    /// Like [`Clerk::new`], for any store.
    pub fn for_store(controller: &[End], make_end: MakeEnd) -> Self {
        Clerk {
            controller: shardctrler::Clerk::new(controller),
            directory: Arc::new(EndpointCache::new(make_end)),
            config: Config::default(),
            groups: HashMap::new(),
            identity: Identity::new(),
            queries_first: false,
            store: PhantomData,
        }
    }

    /// Executes a command exactly once, and returns its output. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the command is executed at most once. That may happen later, but
    /// not after this clerk's next call on the same shard has taken effect. The clerk can be used
    /// again.
    pub async fn submit(&mut self, command: S::Command) -> String {
        // Calls with a short deadline may all be dropped while they wait for a group that has left.
        // So while calls are dropped, every second one asks the controller first.
        let queries_first = self.queries_first;
        self.queries_first = !queries_first;
        if queries_first
            && let Ok(config) = timeout(EARLY_QUERY_TIMEOUT, self.controller.newest()).await
        {
            self.config = config;
        }
        let output = self.send_until_answered(command).await;
        self.queries_first = false;
        output
    }

    // lab: 4B
    /// Sends a command to the group that owns its key's shard. If that group rejects it or does not
    /// reply, asks the controller for a newer configuration and retries. Every attempt must send
    /// the same request, so that the servers can recognise a retry. `S::key` returns the key, and
    /// `S::send` tries one group.
    async fn send_until_answered(&mut self, command: S::Command) -> String {
        let shard = key2shard(S::key(&command));
        // Use one request for all attempts and all groups. Its serial number identifies the
        // retries.
        let request = self.identity.request(command);
        loop {
            if let Some(Ok(value)) = self.send_to_shard_owner(shard, &request).await {
                return value;
            }
            sleep(CONFIG_QUERY_PAUSE).await;
            self.config = self.controller.newest().await;
        }
    }

    // lab: 4B, helper
    /// Sends the request to the shard's owner in our configuration. Returns `None` if the shard has
    /// no owner, or none of the owner's servers answers.
    async fn send_to_shard_owner(
        &mut self,
        shard: usize,
        request: &Request<S::Command>,
    ) -> Option<Result<String, WrongGroup>> {
        let servers = self.config.servers_of(shard)?;
        if !self.groups.contains_key(servers) {
            self.groups.insert(servers.to_vec(), self.directory.group(servers));
        }
        let group = self.groups.get_mut(servers)?;
        S::send(group, request).await
    }
}

/// The group does not serve the key, so there is no point in trying its other servers.
pub struct WrongGroup;

impl Store for Kv {
    fn key(command: &Command) -> &str {
        command.key()
    }

    async fn send(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Command>,
    ) -> Option<Result<String, WrongGroup>> {
        group.ask_all(|server| send_to_server_once(server, request.clone())).await
    }
}

/// Sends the request to one server, once.
async fn send_to_server_once(
    server: ServerRpcClient,
    request: Request<Command>,
) -> Result<Option<Result<String, WrongGroup>>, RpcError> {
    Ok(answer_of_group(server.submit(context::current(), request).await?))
}

// lab: 4B
/// Returns a server's reply if it holds for its whole group, and `None` to try another server.
pub fn answer_of_group(reply: Result<String, Refusal>) -> Option<Result<String, WrongGroup>> {
    match reply {
        Ok(value) => Some(Ok(value)),
        Err(Refusal::WrongGroup) => Some(Err(WrongGroup)),
        Err(Refusal::WrongLeader | Refusal::NotReady) => None,
    }
}
