//! The client side of the service: finds the group that owns a key, and then that group's leader.

use std::{collections::HashMap, time::Duration};

use kvraft::{
    clerk::{Group, Identity},
    kv::Command,
};
use labrpc::End;
use shardctrler::Config;
use tarpc::context;
use tokio::time::{sleep, timeout};

use crate::{
    directory::{EndpointCache, MakeEnd, ServerRpcClient},
    key::key2shard,
    rpc::ShardKvError,
};

/// How long to wait before asking the controller for a newer configuration, as in the course.
const CONFIG_QUERY_PAUSE: Duration = Duration::from_millis(100);

/// How long a call waits for the controller before it tries the shard's last known owner.
const EARLY_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// A client. It makes one call at a time, and retries forever.
pub struct Clerk {
    owners: Owners,
    identity: Identity,
}

impl Clerk {
    /// Creates a client. `controller` holds one endpoint per controller server. `make_end` creates
    /// endpoints for the servers that are listed in the configurations.
    pub fn new(controller: &[End], make_end: MakeEnd) -> Self {
        Clerk { owners: Owners::new(controller, make_end), identity: Identity::new() }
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

    /// Executes a command exactly once, and returns its output. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the command is executed at most once. That may happen later, but
    /// not after this clerk's next call on the same shard has taken effect. The clerk can be used
    /// again.
    pub async fn submit(&mut self, command: Command) -> String {
        self.owners.begin_call().await;
        let output = self.send_until_answered(command).await;
        self.owners.end_call();
        output
    }

    // lab: 4B
    /// Sends a command to the group that owns its key's shard. If that group rejects it or does not
    /// reply, asks the controller for a newer configuration and retries. Every attempt must send
    /// the same request, so that the servers can recognise a retry.
    async fn send_until_answered(&mut self, command: Command) -> String {
        let shard = key2shard(command.key());
        // Use one request for all attempts and all groups. Its serial number identifies the
        // retries.
        let request = &self.identity.request(command);
        let attempt = |server: ServerRpcClient| async move {
            Ok(answer_of_group(server.submit(context::current(), request.clone()).await?))
        };
        loop {
            if let Some(group) = self.owners.group_of(shard)
                && let Some(Ok(value)) = group.ask_all(attempt).await
            {
                return value;
            }
            self.owners.pause_and_refresh().await;
        }
    }
}

/// The group does not serve the key, so there is no point in trying its other servers.
pub struct WrongGroup;

// lab: 4B
/// Returns a server's reply if it holds for its whole group, and `None` to try another server.
/// A value and `WrongGroup` hold for the whole group.
pub fn answer_of_group(reply: Result<String, ShardKvError>) -> Option<Result<String, WrongGroup>> {
    match reply {
        Ok(value) => Some(Ok(value)),
        Err(ShardKvError::WrongGroup) => Some(Err(WrongGroup)),
        Err(ShardKvError::WrongLeader | ShardKvError::NotReady) => None,
    }
}

/// A client's knowledge of which group owns each shard.
pub struct Owners {
    controller: shardctrler::Clerk,
    directory: EndpointCache,
    /// The newest configuration that the client has fetched. Calls use it for as long as they
    /// succeed, so they rarely involve the controller.
    config: Config,
    groups: HashMap<Vec<String>, Group<ServerRpcClient>>,
    /// Whether the next call begins with a query to the controller.
    queries_first: bool,
}

impl Owners {
    /// Starts with configuration 0, in which no shard has an owner.
    pub fn new(controller: &[End], make_end: MakeEnd) -> Self {
        Owners {
            controller: shardctrler::Clerk::new(controller),
            directory: EndpointCache::new(make_end),
            config: Config::default(),
            groups: HashMap::new(),
            queries_first: false,
        }
    }

    /// Returns the group that owns the shard in our configuration, which may be out of date.
    pub fn group_of(&mut self, shard: usize) -> Option<&mut Group<ServerRpcClient>> {
        let servers = self.config.servers_of(shard)?;
        if !self.groups.contains_key(servers) {
            self.groups.insert(servers.to_vec(), self.directory.group(servers));
        }
        self.groups.get_mut(servers)
    }

    /// Pauses, and then fetches the controller's newest configuration.
    ///
    /// # Cancel safety
    /// If the future is dropped, the old configuration stays.
    pub async fn pause_and_refresh(&mut self) {
        sleep(CONFIG_QUERY_PAUSE).await;
        self.config = self.controller.newest().await;
    }

    /// Prepares for a call. This matters only to callers that cancel calls, which the course's
    /// tests never do. Calls with a short deadline may all be dropped while they wait for a group
    /// that has left. So while calls are dropped, every second one asks the controller first.
    ///
    /// # Cancel safety
    /// If the future is dropped, the call counts as dropped.
    pub async fn begin_call(&mut self) {
        let queries_first = self.queries_first;
        self.queries_first = !queries_first;
        if queries_first
            && let Ok(config) = timeout(EARLY_QUERY_TIMEOUT, self.controller.newest()).await
        {
            self.config = config;
        }
    }

    /// Records that the call has ended without being dropped.
    pub fn end_call(&mut self) {
        self.queries_first = false;
    }
}
