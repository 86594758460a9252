//! The controller of Lab 4A, extended to record a random ID and the current addresses of each
//! group.
//!
//! A group whose data directories are all empty cannot tell that it has existed before. It would
//! replay the configurations and serve its shards as if they were empty. The controller detects
//! such a group, because the group registers with a new ID. A restored group has a new ID too, but
//! also names its former ones.

use std::collections::{BTreeMap, BTreeSet};

use kvraft::StateMachine;
use kvraft_durable::DurableMachine;
use labgob::{DecodeError, Decoder, Tag};
use server_process::registration::{AddressChanges, Application, ControllerView};
use shardctrler::{Command as LabCommand, Config, Gid, NEWEST, Refusal, ShardCtrler};

use crate::stored::{Command, GroupRecords};

/// The type tag of the group IDs in a snapshot, where they follow the configurations.
const GROUP_IDS_TAG: Tag = Tag::new("shardctrler group ids");
/// The type tag of the [`GroupRecords`] in a snapshot, where they follow the group IDs.
const RECORDS_TAG: Tag = Tag::new("shardctrler group records");
/// The type tag of the former IDs in a snapshot, where they follow the records.
const FORMER_IDS_TAG: Tag = Tag::new("shardctrler former group ids");

/// The state machine of `ctrlerd`: the controller of Lab 4A, and the random ID that each group has
/// registered.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ControllerWithGroupIds {
    controller: ShardCtrler,
    ids: BTreeMap<Gid, u64>,
    records: GroupRecords,
    /// The IDs that each group had before it was restored. They are never accepted again.
    former_ids: BTreeMap<Gid, BTreeSet<u64>>,
}

impl ControllerWithGroupIds {
    /// Records the ID of group `gid`. Fails if the group has joined under another ID. A group may
    /// change its ID until it joins, because it has no data before that.
    fn register(&mut self, gid: Gid, id: u64) -> Result<Config, Refusal> {
        let has_joined = self.has_joined(gid);
        if has_joined && self.ids.get(&gid).is_some_and(|known| *known != id) {
            return Err(Refusal::Present(gid));
        }
        self.ids.insert(gid, id);
        Ok(self.controller.config(NEWEST).clone())
    }

    fn has_joined(&self, gid: Gid) -> bool {
        self.controller.configs().iter().any(|config| config.groups.contains_key(&gid))
    }

    /// Returns whether the group may serve, because it has no data that this controller does not
    /// know, and lacks none unless the operator has restored it.
    fn may_serve(
        &self,
        &Application { gid, id, has_data, ref restored_from }: &Application,
    ) -> bool {
        let known = self.ids.get(&gid);
        let is_former = |id| self.former_ids.get(&gid).is_some_and(|ids| ids.contains(id));
        if known == Some(&id) || is_former(&id) {
            return known == Some(&id);
        }
        // Such a group may have data from before its ID was recorded, and copies of that data.
        let joined_without_id = self.has_joined(gid) && !self.records.joined_new.contains(&gid);
        match restored_from {
            Some(ids) if ids.iter().any(|id| known == Some(id) || is_former(id)) => true,
            _ if has_data => joined_without_id && (known.is_none() || restored_from.is_some()),
            _ => !self.has_joined(gid) || known.is_none() && !joined_without_id,
        }
    }

    /// Records a group's ID if the group may serve. All earlier IDs of a restored group are retired.
    fn handle_application(&mut self, application: Application) -> Result<Config, Refusal> {
        let (gid, id) = (application.gid, application.id);
        let (may_serve, replaced) = (self.may_serve(&application), self.ids.get(&gid).copied());
        if may_serve && let Some(earlier) = application.restored_from {
            let retired = earlier.into_iter().chain(replaced).filter(|earlier| *earlier != id);
            self.former_ids.entry(gid).or_default().extend(retired);
        }
        self.record_decision(gid, id, may_serve)
    }

    /// Applies [`Command::Admit`] as the release that has logged it did.
    fn admit(
        &mut self,
        gid: Gid,
        id: u64,
        has_data: bool,
        accepts_loss: bool,
    ) -> Result<Config, Refusal> {
        let is_same_group = match self.ids.get(&gid) {
            Some(known) => *known == id || has_data && accepts_loss,
            None => has_data || self.records.joined_new.contains(&gid),
        };
        self.record_decision(gid, id, is_same_group || !self.has_joined(gid))
    }

    fn record_decision(&mut self, gid: Gid, id: u64, may_serve: bool) -> Result<Config, Refusal> {
        if !may_serve {
            self.records.refused.insert(gid);
            return Err(Refusal::Present(gid));
        }
        self.records.refused.remove(&gid);
        self.ids.insert(gid, id);
        Ok(Config::default())
    }

    fn join_new(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> Result<Config, Refusal> {
        let has_moved = |address| self.records.addresses.moved.contains_key(address);
        if let Some((gid, _)) = servers.iter().find(|(_, group)| group.iter().any(has_moved)) {
            return Err(Refusal::NoServers(*gid));
        }
        let new: Vec<Gid> = servers.keys().copied().filter(|gid| !self.has_joined(*gid)).collect();
        let config = self.controller.apply(LabCommand::Join { servers })?;
        self.records.joined_new.extend(new);
        Ok(config)
    }

    /// Returns the current addresses of group `gid`, or the reason why `new` cannot replace them.
    /// The groups keep former addresses in their state, so an address must not pass to another
    /// server.
    pub(crate) fn addresses_to_replace(
        &self,
        gid: Gid,
        new: &[String],
    ) -> Result<Vec<String>, String> {
        let changes = &self.records.addresses;
        let joined =
            self.controller.configs().iter().rev().find_map(|config| config.groups.get(&gid));
        let joined = joined.ok_or_else(|| Refusal::Absent(gid).to_string())?;
        let old: Vec<String> =
            joined.iter().map(|address| changes.current(address).into()).collect();
        let listed = old.join(",");
        if new.len() != old.len() || BTreeSet::from_iter(new).len() != new.len() {
            return Err(format!("give one address for each of {listed}, in this order"));
        }
        let in_use = self.controller.config(NEWEST).groups.values().flatten().chain(joined);
        let in_use: Vec<&str> = in_use.map(|address| changes.current(address)).collect();
        for (old, new) in old.iter().zip(new) {
            let is_taken = in_use.contains(&new.as_str()) || changes.moved.contains_key(new);
            if is_taken && changes.current(new) != old {
                return Err(format!(
                    "{new} is or was the address of another server than {old}. Keep the order of \
                     {listed}, or choose another port"
                ));
            }
        }
        Ok(old)
    }

    fn readdress(&mut self, gid: Gid, new: Vec<String>) -> Result<Config, Refusal> {
        let old = self.addresses_to_replace(gid, &new).map_err(|_| Refusal::NoServers(gid))?;
        let AddressChanges { count, moved } = &mut self.records.addresses;
        *count += 1;
        for (old, new) in old.into_iter().zip(new) {
            moved.values_mut().filter(|to| **to == old).for_each(|to| to.clone_from(&new));
            moved.insert(old, new);
        }
        moved.retain(|from, to| from != to);
        Ok(Config::default())
    }

    /// Returns the state that the server with the ID `process` reports.
    pub(crate) fn view(&self, process: u64) -> ControllerView {
        let GroupRecords { addresses, refused, .. } = &self.records;
        ControllerView { process, addresses: addresses.clone(), refused: refused.clone() }
    }
}

impl DurableMachine for ControllerWithGroupIds {
    const HAS_FROZEN_FORMAT: bool = true;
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
        let lab = &mut self.controller;
        let mut config = match command {
            Command::Join { servers } => lab.apply(LabCommand::Join { servers }),
            Command::Leave { gids } => lab.apply(LabCommand::Leave { gids }),
            Command::Move { shard, gid } => lab.apply(LabCommand::Move { shard, gid }),
            Command::Query { num } => lab.apply(LabCommand::Query { num }),
            Command::Register { gid, id } => self.register(gid, id),
            Command::JoinNew { servers } => self.join_new(servers),
            Command::Admit { gid, id, has_data, accepts_loss } => {
                self.admit(gid, id, has_data, accepts_loss)
            }
            Command::Readdress { gid, addresses } => self.readdress(gid, addresses),
            Command::Apply(application) => self.handle_application(application),
        }?;
        for address in config.groups.values_mut().flatten() {
            *address = self.records.addresses.current(address).into();
        }
        Ok(config)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.controller.snapshot(out);
        GROUP_IDS_TAG.encode_into(&self.ids, out).expect("numbers can be encoded");
        RECORDS_TAG.encode_into(&self.records, out).expect("the records can be encoded");
        FORMER_IDS_TAG.encode_into(&self.former_ids, out).expect("numbers can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.controller.restore(from)?;
        // Snapshots of data formats 1 and 2 end here.
        self.ids = if from.is_empty() { BTreeMap::new() } else { from.get_tagged(GROUP_IDS_TAG)? };
        // Snapshots of data format 3 end here.
        self.records =
            if from.is_empty() { GroupRecords::default() } else { from.get_tagged(RECORDS_TAG)? };
        // Snapshots of data formats 4 and 5 end here.
        self.former_ids =
            if from.is_empty() { BTreeMap::new() } else { from.get_tagged(FORMER_IDS_TAG)? };
        Ok(())
    }

    fn is_read(command: &Command) -> bool {
        matches!(command, Command::Query { .. })
    }
}

#[cfg(test)]
mod tests {
    use labgob_layout::layout;

    use super::*;

    #[test]
    fn the_command_enum_begins_with_the_commands_of_earlier_formats() {
        let added = "  Register: fields\n    gid: u64\n    id: u64\n";
        assert!(layout::<Command>().starts_with(&(layout::<LabCommand>() + added)));
    }

    fn group(gid: Gid, address: &str) -> BTreeMap<Gid, Vec<String>> {
        [(gid, vec![address.into()])].into()
    }

    #[test]
    fn the_applications_in_old_logs_keep_their_effect() {
        let mut registry = ControllerWithGroupIds::default();
        registry.apply(Command::Join { servers: group(1, "a:1") }).expect("a new group");
        registry.join_new(group(2, "b:1")).expect("a new group");
        for (gid, id, has_data, accepts_loss, expected) in [
            (1, 10, false, true, false),
            (1, 11, true, false, true),
            (1, 12, true, false, false),
            (1, 12, true, true, true),
            (2, 20, false, false, true),
            (2, 21, false, true, false),
        ] {
            let command = Command::Admit { gid, id, has_data, accepts_loss };
            assert_eq!(registry.apply(command.clone()).is_ok(), expected, "{command:?}");
        }
        assert_eq!(registry.records.refused, [2].into());
    }

    /// Group 1 has joined before groups had IDs, group 2 later, and the others never.
    #[test]
    fn a_group_is_accepted_with_its_own_data_or_once_after_a_restore() {
        let mut registry = ControllerWithGroupIds::default();
        registry.apply(Command::Join { servers: group(1, "a:1") }).expect("a new group");
        registry.join_new(group(2, "b:1")).expect("a new group");
        let restored = |ids: &[u64]| Some(ids.iter().copied().collect());
        for (gid, id, has_data, restored_from, expected) in [
            (1, 10, false, None, false),
            (1, 11, true, None, true),
            (1, 12, true, None, false),
            (1, 13, true, restored(&[12]), true),
            (1, 11, true, None, false),
            (2, 20, true, None, false),
            (2, 20, false, None, true),
            (2, 21, false, None, false),
            (2, 22, true, restored(&[99]), false),
            (2, 22, true, restored(&[20]), true),
            (2, 20, true, None, false),
            // The same backup is restored again, and then once more before the controller sees it.
            (2, 24, true, restored(&[20, 23]), true),
            (2, 22, true, restored(&[20]), false),
            (2, 23, true, restored(&[20]), false),
            (2, 24, true, restored(&[20, 23]), true),
            (3, 30, false, None, true),
            (3, 31, false, None, true),
            (3, 30, true, None, false),
            (4, 40, true, restored(&[]), false),
        ] {
            let command = Command::Apply(Application { gid, id, has_data, restored_from });
            assert_eq!(registry.apply(command.clone()).is_ok(), expected, "{command:?}");
        }
        let (mut snapshot, mut restored) = (Vec::new(), ControllerWithGroupIds::default());
        registry.snapshot(&mut snapshot);
        restored.restore(&mut Decoder::new(&snapshot)).expect("its own snapshot");
        assert_eq!(restored, registry);
    }

    #[test]
    fn an_address_never_passes_to_another_server() {
        let mut registry = ControllerWithGroupIds::default();
        registry.join_new(group(1, "a:1")).expect("a new group");
        registry.join_new(group(2, "b:1")).expect("a new group");
        for address in ["c:1", "c:1", "d:1", "a:1", "c:1"] {
            registry.readdress(1, vec![address.into()]).expect("no other server has had it");
            let first = registry.apply(Command::Query { num: 1 }).expect("no query is refused");
            assert_eq!(first.groups, group(1, address));
        }
        for taken in ["a:1", "c:1", "d:1"] {
            assert!(registry.readdress(2, vec![taken.into()]).is_err(), "{taken}");
        }
        assert!(
            registry.join_new(group(3, "a:1")).is_err()
                && registry.readdress(2, Vec::new()).is_err()
        );
        let (mut snapshot, mut restored) = (Vec::new(), ControllerWithGroupIds::default());
        registry.snapshot(&mut snapshot);
        restored.restore(&mut Decoder::new(&snapshot)).expect("its own snapshot");
        assert_eq!(restored, registry);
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
