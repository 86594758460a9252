//! The controller of Lab 4A, extended to record a random ID and the current addresses of each
//! group.
//!
//! A group whose data directories are all empty cannot tell that it has existed before. It would
//! replay the configurations and serve its shards as if they were empty. The controller detects
//! such a group, because the group registers with a new ID.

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

/// The state machine of `ctrlerd`: the controller of Lab 4A, and the random ID that each group has
/// registered.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ControllerWithGroupIds {
    controller: ShardCtrler,
    ids: BTreeMap<Gid, u64>,
    records: GroupRecords,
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

    /// Returns whether a group's data comes from another controller, or from directories that this
    /// one has lost. This is not part of [`Command::Admit`], because old logs must keep their effect.
    pub(crate) fn is_data_unknown(&self, application: Application) -> bool {
        let Application { gid, id, has_data, accepts_loss } = application;
        let is_known = match self.ids.get(&gid) {
            // `admit` judges a group that has joined under another ID.
            Some(known) => *known == id || self.has_joined(gid),
            None => self.has_joined(gid) && !self.records.joined_new.contains(&gid),
        };
        has_data && !accepts_loss && !is_known
    }

    /// Records a group's ID, unless the group may lack data that it has had.
    fn admit(&mut self, application: Application) -> Result<Config, Refusal> {
        let Application { gid, id, has_data, accepts_loss } = application;
        let is_same_group = match self.ids.get(&gid) {
            // A group draws another ID if it is put back on copies of data format 1 or 2.
            Some(known) => *known == id || has_data && accepts_loss,
            None => has_data || self.records.joined_new.contains(&gid),
        };
        if self.has_joined(gid) && !is_same_group {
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
            Command::Admit(application) => self.admit(application),
            Command::Readdress { gid, addresses } => self.readdress(gid, addresses),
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
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.controller.restore(from)?;
        // Snapshots of data formats 1 and 2 end here.
        self.ids = if from.is_empty() { BTreeMap::new() } else { from.get_tagged(GROUP_IDS_TAG)? };
        // Snapshots of data format 3 end here.
        self.records =
            if from.is_empty() { GroupRecords::default() } else { from.get_tagged(RECORDS_TAG)? };
        Ok(())
    }

    fn is_read(command: &Command) -> bool {
        matches!(command, Command::Query { .. })
    }
}

#[cfg(test)]
mod tests {
    use labgob::layout;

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
    fn a_group_without_data_is_admitted_only_if_it_cannot_have_had_any() {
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
            let application = Application { gid, id, has_data, accepts_loss };
            assert_eq!(registry.admit(application).is_ok(), expected, "{application:?}");
        }
        assert_eq!(registry.records.refused, [2].into());
    }

    #[test]
    fn a_group_has_data_only_after_it_has_applied_or_from_before_groups_had_ids() {
        let mut registry = ControllerWithGroupIds::default();
        registry.apply(Command::Join { servers: group(1, "a:1") }).expect("a new group");
        registry.join_new(group(2, "b:1")).expect("a new group");
        registry.register(3, 30).expect("it has not joined");
        for (gid, id, is_unknown) in
            [(1, 10, false), (2, 20, true), (3, 30, false), (3, 31, true), (4, 40, true)]
        {
            let application = Application { gid, id, has_data: true, accepts_loss: false };
            assert_eq!(registry.is_data_unknown(application), is_unknown, "{application:?}");
            assert!(!registry.is_data_unknown(Application { has_data: false, ..application }));
        }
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
