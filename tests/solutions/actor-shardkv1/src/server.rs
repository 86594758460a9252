//! One server of a group.

use kvraft1::{
    Op, Outcome,
    rsm::{NotLeader, Rsm, StateMachine},
};
use kvsrv1::{Error, Store};
use labgob::{DecodeError, Decoder};
use labrpc::{ClientEnd, Service};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize};
use tarpc::{context::Context, server::Serve};

use crate::shardcfg::{ConfigNum, FIRST_GID, Gid, SHARDS, key_to_shard};

/// One of the three steps that move a shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Freeze,
    Install(Store),
    Delete,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Client(Op),
    Move { shard: usize, epoch: ConfigNum, step: Step },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Client(Result<Outcome, Error>),
    NotMine,
    Contents(Store),
    Done,
}

#[derive(Default, Serialize, Deserialize)]
enum ShardState {
    #[default]
    Absent,
    Serving(Store),
    Frozen(Store),
}

#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The number of the newest configuration for which this shard has received a step.
    epoch: ConfigNum,
    state: ShardState,
}

#[derive(Default, Serialize, Deserialize)]
struct Group([Shard; SHARDS]);

impl Shard {
    fn step(&mut self, epoch: ConfigNum, step: Step) -> Answer {
        if epoch < self.epoch {
            return Answer::Done;
        }
        let is_new = epoch > self.epoch;
        self.epoch = epoch;
        match (step, &mut self.state) {
            (Step::Freeze, ShardState::Serving(store) | ShardState::Frozen(store)) => {
                let contents = store.clone();
                self.state = ShardState::Frozen(contents.clone());
                return Answer::Contents(contents);
            }
            (Step::Install(store), _) if is_new => {
                self.state = ShardState::Serving(store);
            }
            (Step::Delete, ShardState::Frozen(_)) => self.state = ShardState::Absent,
            _ => {}
        }
        Answer::Done
    }
}

impl StateMachine for Group {
    type Command = Command;
    type Output = Answer;

    fn apply(&mut self, command: Command) -> Answer {
        match command {
            Command::Client(op) => match &mut self.0[key_to_shard(op.key())].state {
                ShardState::Serving(store) => Answer::Client(store.apply(op)),
                _ => Answer::NotMine,
            },
            Command::Move { shard, epoch, step } => self.0[shard].step(epoch, step),
        }
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(self, out).expect("the state can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        *self = from.get()?;
        Ok(())
    }
}

#[tarpc::service]
pub(crate) trait ShardService {
    async fn execute(command: Command) -> Result<Answer, NotLeader>;
}

pub(crate) type Stub = ShardServiceClient<ClientEnd<ShardServiceRequest, ShardServiceResponse>>;

/// A handle to one server.
#[derive(Clone)]
pub struct ShardServer {
    rsm: Rsm<Group>,
}

impl ShardServer {
    /// Starts server `me` from the state in `persister`.
    pub fn start(
        gid: Gid,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ShardServer {
        let mut group = Group::default();
        if gid == FIRST_GID {
            group
                .0
                .iter_mut()
                .for_each(|shard| shard.state = ShardState::Serving(Store::default()));
        }
        ShardServer { rsm: Rsm::make(peers, me, persister, maxraftstate, group) }
    }

    /// Returns this server's Raft.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns the RPC services that this server offers.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("ShardService", move |context, request| {
            server.clone().serve().serve(context, request)
        });
        labrpc::Server::new().with(service).with(self.raft().service())
    }

    /// Stops the server.
    pub fn kill(&self) {
        self.rsm.kill();
    }
}

impl ShardService for ShardServer {
    async fn execute(self, _: Context, command: Command) -> Result<Answer, NotLeader> {
        self.rsm.submit(command).await
    }
}
