//! Restores of the whole group, and the directories that these leave behind.

use raft::ready::Head;

use super::*;
use crate::rejoin::restore::{Input, Plan};

impl Simulation<'_> {
    /// Restores the group from some of its directories and backups.
    pub(super) fn restore_group(&mut self) {
        let (mut inputs, mut disks, mut is_current) = (Vec::new(), Vec::new(), true);
        for (server, me) in self.addresses.clone().into_iter().enumerate() {
            let backup =
                self.random_backup(me).filter(|_| self.rng.random()).map(Directory::copied);
            let Directory { disk, note, is_abandoned } =
                backup.unwrap_or_else(|| self.machines[me].directory.clone());
            is_current &= !note.is_intact_copy;
            if note.record.identity.origin.is_some() && !is_abandoned && self.rng.random_ratio(3, 4)
            {
                let Head { current_term: term, last_included_index, last_included_term, .. } =
                    disk.head;
                let last_term = disk.entries.last().map_or(last_included_term, |entry| entry.term);
                let log_end = (last_term, last_included_index + disk.entries.len() as Index);
                inputs.push(Input { server, note, term, log_end });
                disks.push(disk);
            }
        }
        if inputs.is_empty() || self.group.is_none() {
            return;
        }
        self.counts.group_restored += 1;
        let servers = self.addresses.len();
        let plan = Plan::new(&inputs, servers, self.rng.random());
        let mut disk = disks.swap_remove(plan.source);
        disk.head = Head { current_term: plan.term, voted_for: None, ..disk.head };
        let in_snapshot = disk.head.last_included_index as usize;
        let in_log = self.committed[in_snapshot..].iter().zip(&disk.entries);
        let kept = in_snapshot + in_log.take_while(|((old, _), new)| old == *new).count();
        if is_current && 2 * plan.intact_servers > servers {
            assert_eq!(kept, self.committed.len(), "a complete restore has lost an entry");
        }
        // These entries count as committed before the new group's first term.
        let committed =
            self.committed[..kept].iter().map(|(entry, _)| (entry.clone(), 0)).collect();
        self.output = Some((Directory { disk, note: plan.note, is_abandoned: false }, committed));
        self.start_new_group();
    }

    /// Starts all servers on the result of the latest restore once more.
    pub(super) fn use_output_again_on_all(&mut self) {
        if self.output.is_some() && self.group.is_some() {
            self.counts.reused_on_all += 1;
            self.start_new_group();
        }
    }

    /// Starts one server on the result of the latest restore once more.
    pub(super) fn use_output_again(&mut self, me: Address) {
        if let Some((unused, _)) = self.output.clone().filter(|_| self.can_safely_lose_data(me)) {
            self.counts.reused_on_one += 1;
            self.replace_disk(me, unused.copied());
        }
    }

    /// Abandons the present history, and gives every server the result of the latest restore. The
    /// old group's messages are still delivered, and its replaced machines keep running.
    fn start_new_group(&mut self) {
        let (unused, committed) = self.output.clone().expect("the group has been restored");
        self.counts.committed += self.committed.len().saturating_sub(committed.len()) as u64;
        (self.committed, self.leaders, self.group) = (committed, BTreeMap::new(), None);
        for machine in &mut self.machines {
            let directories = machine.copies.drain(..).chain(machine.unmounted.take());
            machine.abandoned.extend(directories.chain([machine.directory.clone()]));
            // The rule assumes that each server has only one process while the group is founded.
            if !machine.directory.note.record.membership.knows_group_has_formed() {
                (machine.up, machine.directory) = (None, Directory::empty(self.addresses.len()));
            }
            machine.directory.is_abandoned = true;
        }
        for me in self.addresses.clone() {
            self.replace_disk(me, unused.clone());
        }
        self.heal_network_and_start_servers();
    }

    /// Starts server `me` on a directory of an abandoned history, or on a copy of one. If a server
    /// already has such a directory, empties it instead.
    pub(super) fn bring_back_or_wipe_abandoned_directory(&mut self, me: Address) {
        if self.wipe_abandoned_directories() || !self.is_founded() {
            return;
        }
        let old = self.machines[me].abandoned.choose(&mut self.rng).cloned();
        if let Some(old) = old.filter(|_| self.can_safely_lose_data(me)) {
            self.counts.returned += 1;
            let is_founder = old.note.record.membership == Membership::Founder;
            let old = if is_founder || self.rng.random() { old.copied() } else { old };
            // A directory without a group id has never taken part, and may fit the new group.
            let (unused, _) = self.output.as_ref().expect("the group has been restored");
            let record = old.note.record;
            let is_abandoned =
                record.final_group_id().is_some() || record.conflicts_with(&unused.note.record);
            self.replace_disk(me, Directory { is_abandoned, ..old });
            self.start_server(me);
        }
    }

    /// Returns an empty directory, or the result of the latest restore if the group may still have
    /// to be founded on that.
    pub(super) fn new_directory(&self) -> Directory {
        let unused = self.output.as_ref().filter(|_| !self.is_founded());
        unused.map_or_else(|| Directory::empty(self.addresses.len()), |(unused, _)| unused.clone())
    }

    fn is_founded(&self) -> bool {
        let mut records = self.addresses.iter().map(|&me| self.machines[me].directory.note.record);
        records.all(|record| record.membership.knows_group_has_formed())
    }

    /// Does what the refusal of an abandoned directory advises. Returns whether there was one.
    pub(super) fn wipe_abandoned_directories(&mut self) -> bool {
        let mut refused = self.addresses.clone();
        refused.retain(|&me| self.machines[me].directory.is_abandoned);
        for &me in &refused {
            self.replace_disk(me, self.new_directory());
        }
        !refused.is_empty()
    }
}
