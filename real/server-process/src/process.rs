//! Sets up a server process: its identity, its ports, the endpoints of its peers, and its storage.

use std::{io, net::SocketAddr, path::Path, sync::Arc, time::Duration};

use labrpc::{End, Server};
use labrpc_tcp::{Party, Tls};
use raft::{RaftEnd, ServerId};
use raft_disk::Storage;
use raft_durable::{DurableRaft, PreparedServer, ServerConfig};
use redis_front_end::{ClientOptions, Dispatcher, ShutdownLock, Store, TOO_MANY_CLIENTS};
use tokio::signal::unix::{SignalKind, signal};

use crate::{
    Settings, Usage,
    founding::{self, FoundedPart, TIME_TO_FIND_GROUP},
    log, metrics,
    one_group::{self, OneGroup},
    port::{self, BoundPort},
    settings::FollowerMode,
    status::StatusReporter,
};

/// The name of the group that is Lab 4's controller.
pub const CONTROLLER: &str = "controller";

/// The identity, ports, peers and storage of a server process. In the labs, the tests supply the
/// peers and the storage instead.
pub struct ServerProcess {
    /// The server's identity on the network.
    pub party: Party,
    /// The endpoints of the servers in its group, in the order of their IDs.
    pub peers: Vec<End>,
    name: String,
    /// The addresses of `peers`.
    peer_addresses: Vec<String>,
    /// The controller, if this is a server of a group in Lab 4.
    controller: Option<OneGroup>,
    /// What `kvctl init` founds, unless this is a server of a group in Lab 4.
    part: FoundedPart,
    prepared: PreparedServer,
    redis: Option<BoundPort>,
    /// The address at which Redis clients reach this server.
    advertised: Option<String>,
    metrics: Option<BoundPort>,
    client_options: ClientOptions,
    /// The lock with which a shutdown waits until Redis clients have been sent their replies.
    shutdown_lock: ShutdownLock,
}

impl ServerProcess {
    /// Binds the ports and opens the data directory that the settings describe. `group` is the
    /// prefix of the names of the group's servers. A new group serves nothing until `kvctl init`.
    ///
    /// # Errors
    /// Returns an error if the settings are invalid, or a port or the directory is in use.
    ///
    /// # Cancel safety
    /// Dropping the future releases the ports and the directory.
    pub async fn take(settings: Settings, group: &str) -> anyhow::Result<ServerProcess> {
        log::start_logging();
        let me = settings.id;
        let own = own_rpc_address(&settings)?;
        let name = |id: ServerId| format!("{group}-{id}");
        let mut party =
            Party::new(&settings.cluster, &name(me)).map_err(|error| Usage(error.to_string()))?;
        if let Some(folder) = &settings.tls {
            party = party.with_tls(load_certificates(folder, &settings.peers[me])?);
        }
        let ends = settings.peers.iter().enumerate();
        let peers: Vec<End> = ends.map(|(id, address)| party.end_to(&name(id), address)).collect();
        port::reject_unprotected_public_address(&own, &party, settings.insecure).await?;
        let config = ServerConfig {
            party: party.clone(),
            listen: own,
            peers: peers.clone(),
            me,
            directory: settings.data.clone(),
            owner: owner(group, me, &settings.cluster),
            store_bytes_max: Some(settings.store_bytes_max),
            is_restored: settings.restored,
            awaits_init: true,
        };
        let prepared = config.prepare().await?;
        let (_, _, persister) = prepared.raft_arguments();
        let open = async |address: &Option<String>| match address {
            Some(address) => BoundPort::open(address, &party, settings.insecure).await.map(Some),
            None => Ok(None),
        };
        tracing::info!(
            "starting with {} MB of log and {} MB of snapshot",
            persister.raft_state_size() >> 20,
            persister.snapshot_size() >> 20
        );
        let (redis, metrics) = (open(&settings.redis).await?, open(&settings.metrics).await?);
        let metrics = metrics.map(BoundPort::allow_plaintext_on_loopback).transpose()?;
        let address = redis.as_ref().map(BoundPort::address).transpose()?;
        let advertised = settings
            .advertise
            .or(address.map(|address| advertised_address(address, &settings.peers[me])));
        let client_options = ClientOptions {
            redirect: settings.elsewhere == FollowerMode::Moved,
            write_timeout: Duration::from_millis(settings.answer_ms_max),
        };
        Ok(ServerProcess {
            name: name(me),
            peer_addresses: settings.peers,
            controller: None,
            part: if group == CONTROLLER { FoundedPart::Controller } else { FoundedPart::Group },
            party,
            peers,
            prepared,
            redis,
            advertised,
            metrics,
            client_options,
            shutdown_lock: ShutdownLock::default(),
        })
    }

    /// Returns the peers, the ID and the storage with which to start the server.
    pub fn raft_arguments(&self) -> (Vec<RaftEnd>, ServerId, Storage) {
        self.prepared.raft_arguments()
    }

    /// Connects a server of a group in Lab 4 to its controller. Such a group needs no `kvctl init`,
    /// because the controller notices if it has lost its directories.
    pub fn connect_to_controller(&mut self, addresses: &[String]) -> OneGroup {
        self.controller.insert(OneGroup::new(&self.party, addresses)).clone()
    }

    /// Returns the source of this server's status reports.
    pub fn status_reporter(&self, raft: &DurableRaft) -> StatusReporter {
        StatusReporter {
            name: self.name.clone(),
            raft: raft.clone(),
            redis: self.advertised.clone(),
        }
    }

    /// Adds the services through which `kvctl` inspects and founds the group.
    fn with_status(&self, services: Server, raft: &DurableRaft) -> Server {
        let (addresses, controller) = (self.peer_addresses.clone(), self.controller.clone());
        let own = raft.clone();
        let strangers = move || {
            let peers = own.foreign_peers().into_iter().map(|server| addresses[server].clone());
            peers.chain(controller.iter().flat_map(OneGroup::strangers)).collect()
        };
        services
            .with(founding::founding_service(raft))
            .with(one_group::stranger_service(strangers))
            .with(self.status_reporter(raft).service())
    }

    /// Starts serving Redis clients, if `--redis` was given.
    ///
    /// # Errors
    /// Returns an error if the socket's address cannot be read.
    pub fn open_redis(&mut self, raft: &DurableRaft, store: impl Store) -> anyhow::Result<()> {
        let reporter = self.status_reporter(raft);
        if let Some(port) = self.redis.take() {
            tracing::info!("listening for Redis clients at {}", port.address()?);
            let dispatcher = Arc::new(Dispatcher::new(
                store,
                reporter,
                self.client_options,
                self.shutdown_lock.clone(),
            ));
            tokio::spawn(
                port.serve("redis", TOO_MANY_CLIENTS, move |wire| dispatcher.clone().serve(wire)),
            );
        }
        Ok(())
    }

    /// Serves `services`, Raft's RPCs and the status until the process
    /// receives SIGTERM or SIGINT.
    ///
    /// # Errors
    /// Returns an error if the disk fails, the server has [stopped](DurableRaft::stopped), the peers
    /// belong to another group, or the signal handlers cannot be installed.
    ///
    /// # Cancel safety
    /// Dropping the future stops neither Raft nor the Redis clients, and a failure of the disk
    /// then goes unnoticed, so the process should exit.
    pub async fn serve(self, services: Server, raft: &DurableRaft) -> anyhow::Result<()> {
        if self.redis.is_some() {
            return Err(
                Usage("this server stores no keys, so it does not support --redis".into()).into()
            );
        }
        if self.controller.is_some() {
            raft.allow_founding();
        } else {
            tokio::spawn(log_unless_founded(raft.clone(), self.part));
        }
        let (services, reporter) = (self.with_status(services, raft), self.status_reporter(raft));
        if let Some(port) = self.metrics {
            let reporter = reporter.clone();
            tokio::spawn(port.serve("metrics", metrics::TOO_MANY_CLIENTS_RESPONSE, move |wire| {
                metrics::serve(wire, reporter.clone())
            }));
        }
        // Install the handlers first, because a script may send a signal as soon as it sees the
        // next line of the log.
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let running = self.prepared.serve(raft, services);
        tracing::info!("{} listens at {}", self.name, running.address());
        let shutdown = async {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
            self.shutdown_lock.drain().await;
        };
        tokio::select! {
            () = shutdown => running.close().await?,
            failure = running.failure() => return Err(failure.into()),
        }
        tracing::info!("shutting down");
        Ok(())
    }
}

/// Returns the owner that the data directory of a server records.
pub fn owner(group: &str, server: ServerId, cluster: &str) -> String {
    format!("{group}-{server} of cluster {cluster}")
}

/// Returns the group and the cluster in an [`owner`], or `None` if it is not from that function.
pub fn parse_owner(owner: &str) -> Option<(&str, &str)> {
    let (name, cluster) = owner.split_once(" of cluster ")?;
    Some((name.rsplit_once('-')?.0, cluster))
}

/// Tells the operator why the server serves nothing, unless it soon finds its group.
async fn log_unless_founded(raft: DurableRaft, part: FoundedPart) {
    if tokio::time::timeout(2 * TIME_TO_FIND_GROUP, raft.founded()).await.is_err() {
        tracing::warn!("{}", part.describe_unfounded());
    }
}

/// Loads the certificates of the server at `address`. Refuses a certificate that no client can
/// accept, and warns of one that works only in some clusters, such as a group of one server.
fn load_certificates(folder: &Path, address: &str) -> Result<Tls, Usage> {
    let tls = Tls::load(folder).map_err(|error| Usage(error.to_string()))?;
    match tls.check_as_server(address) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(Usage(error.to_string()));
        }
        Err(error) => tracing::warn!("others may be unable to call this server: {error}"),
        Ok(()) => {}
    }
    if let Err(error) = tls.check_as_client() {
        tracing::warn!("this server may be unable to call others: {error}");
    }
    Ok(tls)
}

/// Returns the address at which clients reach a port. If the port listens on all interfaces, uses
/// the host from this server's address in `--peers`.
fn advertised_address(listens: SocketAddr, own: &str) -> String {
    match own.rsplit_once(':') {
        Some((host, _)) if listens.ip().is_unspecified() => format!("{host}:{}", listens.port()),
        _ => listens.to_string(),
    }
}

/// Returns the address at which this server listens for RPCs.
fn own_rpc_address(settings: &Settings) -> Result<String, Usage> {
    let (id, count) = (settings.id, settings.peers.len());
    let own = settings.peers.get(id);
    let own = own.ok_or_else(|| {
        Usage(format!("there is no peer {id}: --peers has {count} addresses, numbered from 0"))
    })?;
    Ok(settings.listen.as_ref().unwrap_or(own).clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advertised_address_is_reachable() {
        for (listens, own, expected) in [
            ("10.0.0.7:6379", "kv-0.example:7100", "10.0.0.7:6379"),
            ("0.0.0.0:6379", "kv-0.example:7100", "kv-0.example:6379"),
            ("[::]:6379", "[fd00::7]:7100", "[fd00::7]:6379"),
        ] {
            assert_eq!(advertised_address(listens.parse().expect("an address"), own), expected);
        }
    }
}
