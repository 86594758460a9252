//! Where a server stands: who it is, how it reaches the others, and what it remembers.

use std::{mem, net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Context;
use labrpc::{
    End, Server,
    tcp::{Listener, Party, Tls},
};
use raft::{Persister, Raft, ServerId};
use tokio::signal::unix::{SignalKind, signal};

use super::{
    Settings, Usage, log, metrics,
    port::{self, Port},
    resp::{self, Answering, Door, Manners, Store},
    settings::Elsewhere,
    status::Informant,
};

/// All that a server of a lab is started with. The labs' testers make the same on their network.
pub struct Place {
    /// Who it is on the network.
    pub party: Party,
    /// Ends to the servers of its group, in their order.
    pub peers: Vec<End>,
    /// Which of them this is.
    pub me: ServerId,
    /// Its storage.
    pub persister: Persister,
    name: String,
    listener: Listener,
    redis: Option<Port>,
    /// The address at which Redis clients reach this server.
    advertised: Option<String>,
    metrics: Option<Port>,
    manners: Manners,
    /// Held while a Redis client is answered.
    answering: Answering,
}

impl Place {
    /// Takes the place that the settings describe: from here on, the ports and the folder are this server's. `group`
    /// begins the names of its servers.
    ///
    /// # Errors
    /// What is missing in the settings, or taken by another.
    pub async fn take(settings: Settings, group: &str) -> anyhow::Result<Place> {
        log::start();
        let me = settings.id;
        let own = own_address(&settings)?;
        let name = |id: ServerId| format!("{group}-{id}");
        let mut party =
            Party::new(&settings.cluster, &name(me)).map_err(|error| Usage(error.to_string()))?;
        if let Some(folder) = &settings.tls {
            party = party.with_tls(Tls::load(folder).map_err(|error| Usage(error.to_string()))?);
        }
        let ends = settings.peers.iter().enumerate();
        let peers: Vec<End> = ends.map(|(id, address)| party.end_to(&name(id), address)).collect();
        port::check(&own, &party, settings.insecure).await?;
        if let Some(folder) = &settings.data {
            let checked = Raft::check_directory(folder, &peers, me).await;
            checked.with_context(|| format!("{} was left unchanged", folder.display()))?;
        }
        let listener =
            party.listen(&own).await.with_context(|| format!("cannot listen at {own}"))?;
        let open = async |address: &Option<String>| match address {
            Some(address) => Port::open(address, &party, settings.insecure).await.map(Some),
            None => Ok(None),
        };
        let persister = match &settings.data {
            Some(folder) => {
                let opened = Persister::open(
                    folder,
                    &format!("{} of cluster {}", name(me), settings.cluster),
                );
                // Its message includes its causes, which would be printed once more.
                opened.map_err(|error| anyhow::anyhow!("{error}"))?
            }
            None => {
                tracing::warn!("no --data: this server forgets everything when it ends");
                Persister::new()
            }
        };
        let persister = persister.limited(settings.store_bytes_max).replaceable();
        let persister = if settings.accept_loss { persister.accepting_loss() } else { persister };
        let persister = if settings.restored { persister.restored() } else { persister };
        tracing::info!(
            "goes on with {} MB of log and {} MB of snapshot",
            persister.raft_state_size() >> 20,
            persister.snapshot_size() >> 20
        );
        let (redis, metrics) = (open(&settings.redis).await?, open(&settings.metrics).await?);
        let metrics = metrics.map(Port::plain_here).transpose()?;
        let address = redis.as_ref().map(Port::address).transpose()?;
        let advertised =
            settings.advertise.or(address.map(|address| reachable(address, &settings.peers[me])));
        let manners = Manners {
            redirect: settings.elsewhere == Elsewhere::Moved,
            answer_max: Duration::from_millis(settings.answer_ms_max),
        };
        Ok(Place {
            name: name(me),
            party,
            peers,
            me,
            persister,
            listener,
            redis,
            advertised,
            metrics,
            manners,
            answering: Answering::default(),
        })
    }

    /// What it tells of itself.
    fn informant(&self, raft: &Raft) -> Informant {
        let (name, persister) = (self.name.clone(), self.persister.clone());
        Informant { name, raft: raft.clone(), persister, redis: self.advertised.clone() }
    }

    /// The services of a server, and one more that tells how it is.
    ///
    /// # Errors
    /// If the system does not know its own ports.
    pub fn with_status(&self, services: Server, raft: &Raft) -> anyhow::Result<Arc<Server>> {
        Ok(Arc::new(
            services
                .with(raft.piece_service())
                .with(raft.rejoin_service())
                .with(self.informant(raft).service()),
        ))
    }

    /// Lets Redis clients in, if they are to come.
    ///
    /// # Errors
    /// If the system does not know its own port.
    pub fn open_redis(&mut self, raft: &Raft, store: impl Store) -> anyhow::Result<()> {
        let informant = self.informant(raft);
        if let Some(port) = self.redis.take() {
            tracing::info!("Redis clients may come to {}", port.address()?);
            let door = Arc::new(Door::new(store, informant, self.manners, self.answering.clone()));
            tokio::spawn(port.serve("redis", resp::FULL, move |wire| door.clone().converse(wire)));
        }
        Ok(())
    }

    /// Serves the others until it is stopped.
    ///
    /// # Errors
    /// If its disk fails, its peers belong to another group, or it cannot listen for signals.
    pub async fn serve(self, services: Arc<Server>, raft: &Raft) -> anyhow::Result<()> {
        if self.redis.is_some() {
            return Err(
                Usage("this server keeps no keys, so it has no use for --redis".into()).into()
            );
        }
        let informant = self.informant(raft);
        if let Some(port) = self.metrics {
            let informant = informant.clone();
            tokio::spawn(port.serve("metrics", metrics::FULL, move |wire| {
                metrics::converse(wire, informant.clone())
            }));
        }
        tracing::info!("{} listens at {}", self.name, self.listener.address());
        let mut terminate = signal(SignalKind::terminate())?;
        let asked_to_end = async {
            tokio::select! {
                _ = terminate.recv() => {}
                interrupted = tokio::signal::ctrl_c() => interrupted?,
            }
            close(&self.answering).await;
            self.persister.close().await;
            anyhow::Ok(())
        };
        tokio::select! {
            () = self.listener.serve(services) => {}
            ended = asked_to_end => ended?,
            mismatch = raft.mismatch() => return Err(mismatch.into()),
            error = self.persister.failure() => anyhow::bail!("the disk has failed, and nothing is certain there: {error}"),
        }
        tracing::info!("ends");
        Ok(())
    }
}

/// What is under way is answered, unless that takes too long, and nothing else is begun: or clients would repeat what
/// has been done.
async fn close(answering: &Answering) {
    tokio::time::timeout(resp::READ_MAX, answering.write()).await.map(mem::forget).ok();
}

/// Where clients find a port of this server. One that listens everywhere has the host by which the other servers find
/// it.
fn reachable(listens: SocketAddr, own: &str) -> String {
    match own.rsplit_once(':') {
        Some((host, _)) if listens.ip().is_unspecified() => format!("{host}:{}", listens.port()),
        _ => listens.to_string(),
    }
}

/// Where this server listens.
fn own_address(settings: &Settings) -> Result<String, Usage> {
    let (id, count) = (settings.id, settings.peers.len());
    let own = settings.peers.get(id);
    let own = own.ok_or_else(|| {
        Usage(format!("there is no peer {id}: --peers has {count} addresses, numbered from 0"))
    })?;
    Ok(settings.listen.as_ref().unwrap_or(own).clone())
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    /// Goal: a client that does not read its answers cannot keep a server from ending, and none is answered by one
    /// that ends.
    #[tokio::test(start_paused = true)]
    async fn a_server_that_ends_waits_for_answers_but_not_for_ever() {
        let (answering, start) = (Answering::default(), Instant::now());
        let one = answering.read().await;
        close(&answering).await;
        assert!(start.elapsed() >= resp::READ_MAX);
        drop(one);
        close(&answering).await;
        assert!(answering.try_read().is_err(), "a command would be begun");
    }

    #[test]
    fn clients_are_sent_where_they_can_go() {
        for (listens, own, expected) in [
            ("10.0.0.7:6379", "kv-0.example:7100", "10.0.0.7:6379"),
            ("0.0.0.0:6379", "kv-0.example:7100", "kv-0.example:6379"),
            ("[::]:6379", "[fd00::7]:7100", "[fd00::7]:6379"),
        ] {
            assert_eq!(reachable(listens.parse().expect("an address"), own), expected);
        }
    }
}
