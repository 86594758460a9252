//! The protocol between the reference's controller and its clerks, which lets tests imitate a
//! controller.

use cluster::{Cluster, ServerControls};
use kvraft::{Server, StateMachine, service::Reply, session::Request};
use labgob::{DecodeError, Decoder};
use labrpc::{End, Network, Service};
use shardctrler::{Command, Config as Configuration, ConfigNum, Refusal};
use simulator::Sim;

use super::group::SERVERS_PER_GROUP;

/// The name of the service that a controller's clerk calls.
const CONTROLLER_SERVICE_NAME: &str = "Rsm";

/// Returns a service that answers every Query by calling `config`.
pub(super) fn query_service(
    _: &Sim,
    config: impl Fn(ConfigNum) -> Configuration + Send + Sync + 'static,
) -> Service {
    Service::new(CONTROLLER_SERVICE_NAME, move |_context, request: Request<Command>| {
        let Command::Query { num } = request.command else {
            panic!(
                "a scripted controller does not accept {:?}: write the change into the script",
                request.command
            );
        };
        let config = config(num);
        async move { Ok(Reply::Done(Ok::<_, Refusal>(config))) }
    })
}

/// A controller that does what the real one never does: it moves shards in both directions between
/// two groups in one configuration. A Join deals the shards out to the groups in turn. A Move
/// ignores its arguments and passes every shard to the next group.
struct ShardSwappingController {
    configs: Vec<Configuration>,
}

impl StateMachine for ShardSwappingController {
    type Command = Command;
    type Output = Result<Configuration, Refusal>;

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.configs = from.get()?;
        Ok(())
    }

    fn apply(&mut self, command: Command) -> Self::Output {
        let newest = self.configs.last().expect("configuration 0 always exists").clone();
        let mut next = Configuration { num: newest.num + 1, ..newest.clone() };
        match command {
            Command::Query { num } => {
                let index = usize::try_from(num).unwrap_or(usize::MAX);
                return Ok(self.configs.get(index).unwrap_or(&newest).clone());
            }
            Command::Join { servers } => next.groups.extend(servers),
            Command::Leave { .. } => return Err(Refusal::Nothing),
            Command::Move { .. } => {}
        }
        let gids: Vec<_> = next.groups.keys().copied().collect();
        let turn = usize::try_from(next.num).expect("a small number");
        for (shard, owner) in next.shards.iter_mut().enumerate() {
            *owner = gids[(shard + turn) % gids.len()];
        }
        self.configs.push(next.clone());
        Ok(next)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.configs, out).expect("configurations can be encoded");
    }
}

/// Starts a controller that has both groups swap their shards at every Move. Its servers' names
/// begin with `prefix`.
pub(super) fn start_shard_swapping_controller(
    sim: &Sim,
    net: &Network,
    prefix: &str,
) -> Cluster<impl Clone + Send + use<>> {
    let cluster = Cluster::with_name_prefix(sim, net.clone(), prefix, SERVERS_PER_GROUP);
    for i in 0..SERVERS_PER_GROUP {
        let ends = cluster.create_server_endpoints(i).iter().map(End::client).collect();
        let machine = ShardSwappingController { configs: vec![Configuration::default()] };
        let persister = cluster.prepare_persister_for_start(i);
        let server =
            cluster.on_behalf_of(i, || Server::start_with(ends, i, persister, None, machine));
        let killed = server.clone();
        let controls = ServerControls::new(server.raft(), server.services(), move || killed.kill());
        cluster.install_server(i, server, controls);
        cluster.connect(i);
    }
    cluster
}
