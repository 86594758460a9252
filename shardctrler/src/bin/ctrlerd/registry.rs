//! The controller of Lab 4A, extended to record a random ID for each group.
//!
//! A group whose data directories are all empty cannot tell that it has existed before. It would
//! replay the configurations and serve its shards as if they were empty. The controller detects
//! such a group, because the group registers with a new ID.

use std::collections::BTreeMap;

use kvraft::{
    Server, StateMachine, clerk::Identity, real_server::registration::RegistrationService,
};
use labgob::{DecodeError, Decoder, Tag};
use labrpc::Service;
use serde::{Deserialize, Serialize};
use shardctrler::{Command as LabCommand, Config, ConfigNum, Gid, NEWEST, Refusal, ShardCtrler};
use tarpc::{context::Context, server::Serve};

/// The type tag of the group IDs in a snapshot, where they follow the configurations.
const GROUP_IDS_TAG: Tag = Tag::new("shardctrler group ids");

/// The commands of Lab 4A in their original order, followed by `Register`. Clerks, and logs in data
/// formats 1 and 2, use the lab's own `Command` type, whose variants are encoded like the first
/// four here.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Join { servers: BTreeMap<Gid, Vec<String>> },
    Leave { gids: Vec<Gid> },
    Move { shard: usize, gid: Gid },
    Query { num: ConfigNum },
    Register { gid: Gid, id: u64 },
}

/// The state machine of `ctrlerd`: the controller of Lab 4A, and the random ID that each group has
/// registered.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ControllerWithGroupIds {
    controller: ShardCtrler,
    ids: BTreeMap<Gid, u64>,
}

impl ControllerWithGroupIds {
    /// Records the ID of group `gid`. Fails if the group has joined under another ID. A group may
    /// change its ID until it joins, because it has no data before that.
    fn register(&mut self, gid: Gid, id: u64) -> Result<Config, Refusal> {
        let has_joined =
            self.controller.configs().iter().any(|config| config.groups.contains_key(&gid));
        if has_joined && self.ids.get(&gid).is_some_and(|known| *known != id) {
            return Err(Refusal::Present(gid));
        }
        self.ids.insert(gid, id);
        Ok(self.controller.config(NEWEST).clone())
    }
}

impl StateMachine for ControllerWithGroupIds {
    /// The serialization tag of log entries. It equals the tag of Lab 4A's controller, so that
    /// older logs stay readable.
    const ENTRY: Option<Tag> = ShardCtrler::ENTRY;
    /// The serialization tag of the session table in snapshots. It equals the tag of Lab 4A's
    /// controller, so that older snapshots stay readable.
    const SESSIONS: Option<Tag> = ShardCtrler::SESSIONS;

    type Command = Command;
    type Output = Result<Config, Refusal>;

    fn apply(&mut self, command: Command) -> Self::Output {
        self.controller.apply(match command {
            Command::Join { servers } => LabCommand::Join { servers },
            Command::Leave { gids } => LabCommand::Leave { gids },
            Command::Move { shard, gid } => LabCommand::Move { shard, gid },
            Command::Query { num } => LabCommand::Query { num },
            Command::Register { gid, id } => return self.register(gid, id),
        })
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.controller.snapshot(out);
        GROUP_IDS_TAG.encode_into(&self.ids, out).expect("numbers can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.controller.restore(from)?;
        // Snapshots of data formats 1 and 2 end here.
        self.ids = if from.is_empty() { BTreeMap::new() } else { from.get_tagged(GROUP_IDS_TAG)? };
        Ok(())
    }

    fn is_read(command: &Command) -> bool {
        matches!(command, Command::Query { .. })
    }
}

/// The handler of the RPC with which a group registers its ID.
#[derive(Clone)]
struct RegistrationHandler(Server<ControllerWithGroupIds>);

impl RegistrationService for RegistrationHandler {
    async fn register(self, _: Context, gid: u64, id: u64) -> Option<bool> {
        let request = Identity::new().request(Command::Register { gid, id });
        Some(self.0.rsm().submit(request).await.ok()??.is_ok())
    }
}

/// Returns the RPC service through which groups register with `server`.
pub(crate) fn registration_service(server: &Server<ControllerWithGroupIds>) -> Service {
    let registrar = RegistrationHandler(server.clone());
    Service::new("RegistrationService", move |context, request| {
        registrar.clone().serve().serve(context, request)
    })
}

#[cfg(test)]
mod tests {
    use labgob::layout;

    use super::*;

    #[test]
    fn the_command_enum_adds_only_register_to_the_lab_commands() {
        let added = "  Register: fields\n    gid: u64\n    id: u64\n";
        assert_eq!(layout::<Command>(), layout::<LabCommand>() + added);
    }

    #[test]
    fn a_group_keeps_the_id_with_which_it_joined_even_after_it_has_left() {
        let mut registry = ControllerWithGroupIds::default();
        assert!(registry.register(1, 10).is_ok() && registry.register(1, 11).is_ok());
        registry
            .apply(Command::Join { servers: [(1, vec!["a:1".into()])].into() })
            .expect("a new group");
        assert!(registry.register(1, 10).is_err() && registry.register(1, 11).is_ok());
        registry.apply(Command::Leave { gids: vec![1] }).expect("it has joined");
        let (mut snapshot, mut restored) = (Vec::new(), ControllerWithGroupIds::default());
        registry.snapshot(&mut snapshot);
        restored.restore(&mut Decoder::new(&snapshot)).expect("its own snapshot");
        assert!(restored.register(1, 12).is_err() && restored == registry);
    }
}
