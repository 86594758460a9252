//! The faults of servers and their disks, and the questions that servers ask when they start.

use super::*;

/// How often a server asks its peers for their state, until it may start elections. After that, the
/// interval is ten times as long.
const PEER_POLL_INTERVAL: Time = Time::from_millis(100);

/// How many earlier states of a disk are kept as copies.
const DISK_BACKUPS_MAX: usize = 8;

/// How many servers move to a new machine in one run.
const MOVES_MAX: usize = 3;

impl SimulatedServer {
    fn is_intact_member(&self) -> bool {
        self.record.membership == Membership::Member && !self.is_copy
    }
}

impl Simulation<'_> {
    /// Starts a server with the newest addresses. A replaced machine keeps its old list of peers.
    pub(super) fn start_server(&mut self, me: Address) {
        let (servers, seed) = (self.addresses.len(), self.rng.random());
        let machine = &mut self.machines[me];
        machine.incarnation += 1;
        if self.addresses.contains(&me) {
            machine.peers.clone_from(&self.addresses);
        }
        let core = Core::new(machine.id, servers, machine.disk.clone(), seed, self.now);
        let mut recovery = Recovery::new(machine.id, machine.record, self.rng.random(), false);
        machine.is_copy &= !machine.record.membership.may_have_lost_data();
        if machine.is_copy {
            recovery.distrust_copy();
        }
        machine.up = Some((core, recovery));
        let incarnation = machine.incarnation;
        self.schedule(Time::ZERO, Event::Ask { server: me, incarnation });
    }

    /// Sometimes takes a backup of the server's disk, and sometimes crashes the server. Returns
    /// true if it has crashed. This is called between any two saves.
    pub(super) fn maybe_back_up_or_crash(&mut self, me: Address) -> bool {
        if self.fault_occurs(10) {
            let machine = &mut self.machines[me];
            if machine.copies.len() == DISK_BACKUPS_MAX {
                machine.copies.swap_remove(self.rng.random_range(0..DISK_BACKUPS_MAX));
            }
            // Even a snapshot of the volume would keep the evidence that the files are copies.
            let record = machine.record;
            let record = if machine.is_copy { record.marked_as_recovering() } else { record };
            machine.copies.push((machine.disk.clone(), record));
        }
        let crashes = self.fault_occurs(1);
        if crashes {
            self.machines[me].up = None;
        }
        crashes
    }

    /// Makes one random change: crashes a server, damages or replaces its disk, restarts servers,
    /// or partitions or heals the network.
    pub(super) fn make_random_change(&mut self) {
        let servers = self.machines.len();
        let me = *self.addresses.choose(&mut self.rng).expect("a group has servers");
        match self.rng.random_range(0..20) {
            0 => self.machines[me].up = None,
            1 => self.wipe_disk(me),
            2 => self.restore_backup(me),
            3 => self.restore_backup_silently(me),
            4 => self.restore_truncated_backup(me),
            5..=9 => (0..servers).for_each(|me| {
                if self.machines[me].up.is_none() && self.rng.random() {
                    self.start_server(me);
                }
            }),
            10..=11 => self.side = (0..servers).map(|_| self.rng.random_range(0..2)).collect(),
            12..=13 => self.move_to_new_machine(me),
            14..=15 => self.copy_backup_back(me),
            16 => self.restore_whole_backup(),
            _ => self.side.fill(0),
        }
    }

    /// Returns whether server `me` can lose data without a majority of the servers having lost
    /// data.
    fn can_safely_lose_data(&self, me: Address) -> bool {
        let forgetful = self
            .other_machines(me)
            .filter(|other| other.is_copy || other.record.membership.may_have_lost_data())
            .count();
        forgetful < self.addresses.len() / 2
    }

    fn replace_disk(&mut self, me: Address, disk: Saved, record: Record) {
        let machine = &mut self.machines[me];
        (machine.up, machine.disk, machine.record, machine.is_copy) = (None, disk, record, false);
        if self.rng.random() {
            self.start_server(me);
        }
    }

    /// Replaces the server's disk with an empty one, unless a majority would then have lost data.
    fn wipe_disk(&mut self, me: Address) {
        if self.can_safely_lose_data(me) {
            self.counts.emptied += 1;
            self.replace_disk(
                me,
                Saved::default(),
                Record::new(Membership::Empty, self.addresses.len()),
            );
        }
    }

    /// Starts a second process with the id of machine `old`, on an empty disk or a backup, and
    /// leaves `old` running. Some peers are restarted with the new address now, and the rest later.
    fn move_to_new_machine(&mut self, old: Address) {
        let (servers, new) = (self.addresses.len(), self.machines.len());
        let is_founded =
            self.machines.iter().all(|machine| machine.record.membership != Membership::Founder);
        if self.group.is_none()
            || !is_founded
            || new == servers + MOVES_MAX
            || !self.can_safely_lose_data(old)
        {
            return;
        }
        self.counts.moved += 1;
        let (disk, record) = match self.random_backup(old).filter(|_| self.rng.random()) {
            Some(backup) => backup,
            None => (Saved::default(), Record::new(Membership::Empty, servers)),
        };
        let (id, peers, copies) = (self.machines[old].id, Vec::new(), Vec::new());
        self.machines.push(SimulatedServer {
            id,
            peers,
            up: None,
            incarnation: 0,
            disk,
            record,
            is_copy: true,
            copies,
        });
        self.side.push(0);
        self.addresses[id] = new;
        for me in self.addresses.clone() {
            if me == new || self.rng.random_ratio(7, 8) {
                self.start_server(me);
            }
        }
    }

    /// Returns a backup of the server's disk from a random earlier instant. Returns `None` if there
    /// is no backup, if the group has not been founded yet, or if the backup has another group id.
    fn random_backup(&mut self, me: Address) -> Option<(Saved, Record)> {
        let copy = self.machines[me].copies.choose(&mut self.rng)?;
        self.group
            .is_some_and(|id| copy.1.saved_group_id().is_none_or(|own| own == id))
            .then(|| copy.clone())
    }

    /// Restores a backup of the server's disk, and tells the server that it may have lost data.
    fn restore_backup(&mut self, me: Address) {
        if let Some((disk, record)) =
            self.random_backup(me).filter(|_| self.can_safely_lose_data(me))
        {
            self.counts.restored += 1;
            self.replace_disk(me, disk, record.marked_as_recovering());
        }
    }

    /// Restores a backup of the server's disk by copying its files, which the server notices.
    fn copy_backup_back(&mut self, me: Address) {
        if let Some(backup) = self.random_backup(me).filter(|_| self.can_safely_lose_data(me)) {
            self.counts.copied += 1;
            let machine = &mut self.machines[me];
            (machine.disk, machine.record) = backup;
            (machine.up, machine.is_copy) = (None, true);
        }
    }

    /// Stops all servers, and replaces their files with copies that are taken at that moment.
    fn restore_whole_backup(&mut self) {
        if self.addresses.iter().all(|&me| self.machines[me].is_intact_member()) {
            for &me in &self.addresses {
                (self.machines[me].up, self.machines[me].is_copy) = (None, true);
            }
        }
    }

    /// Restores a backup of the server's disk without telling the server. No other fault happens
    /// until that server has caught up.
    fn restore_backup_silently(&mut self, me: Address) {
        let are_intact = self.other_machines(me).all(SimulatedServer::is_intact_member);
        if let Some((disk, record)) =
            self.random_backup(me).filter(|_| are_intact && self.can_safely_lose_data(me))
        {
            self.counts.undeclared += 1;
            self.replace_disk(me, disk, record);
            self.restored = Some(me);
            self.heal_network_and_start_servers();
        }
    }

    /// Simulates a truncated log: restores a random backup, drops a random number of entries from
    /// its end, and marks the server as recovering. `directory.rs` checks that a server detects a
    /// truncated log.
    fn restore_truncated_backup(&mut self, me: Address) {
        let record = self.machines[me].record;
        if let Some((mut disk, _)) =
            self.random_backup(me).filter(|_| self.can_safely_lose_data(me))
        {
            self.counts.cut += 1;
            disk.entries.truncate(self.rng.random_range(0..=disk.entries.len()));
            self.replace_disk(me, disk, record.marked_as_recovering());
        }
    }

    /// Ends any network partition, and starts every server that is down or lacks a new address.
    pub(super) fn heal_network_and_start_servers(&mut self) {
        self.side.fill(0);
        for me in 0..self.machines.len() {
            let is_outdated =
                self.addresses.contains(&me) && self.machines[me].peers != self.addresses;
            if self.machines[me].up.is_none() || is_outdated {
                self.start_server(me);
            }
        }
    }

    fn other_machines(&self, me: Address) -> impl Iterator<Item = &SimulatedServer> {
        self.addresses.iter().filter(move |other| **other != me).map(|other| &self.machines[*other])
    }

    // --- Questions and answers ---

    pub(super) fn ask_peers_for_state(&mut self, me: Address, incarnation: u32) {
        if self.machines[me].incarnation != incarnation {
            return;
        }
        self.advance_recovery_and_save(me);
        let Some((_, recovery)) = &self.machines[me].up else { return };
        let may_campaign = recovery.may_campaign();
        for server in recovery.peers_yet_to_answer() {
            self.ask_peer(me, server);
        }
        let interval = if may_campaign { 10 * PEER_POLL_INTERVAL } else { PEER_POLL_INTERVAL };
        self.schedule(interval, Event::Ask { server: me, incarnation });
    }

    /// Sends a question to the address that machine `from` has for `server`.
    pub(super) fn ask_peer(&mut self, from: Address, server: ServerId) {
        let machine = &self.machines[from];
        let Some((_, recovery)) = &machine.up else { return };
        let (asked_at, question) = (recovery.asked_at(server), recovery.state_request());
        let (to, incarnation) = (machine.peers[server], machine.incarnation);
        self.send_message(Event::Question { from, to, incarnation, asked_at, question });
    }

    /// Delivers the answer of server `from`, or the failure of the call.
    pub(super) fn receive_answer(
        &mut self,
        me: Address,
        incarnation: u32,
        from: Address,
        answer: Option<(AskedAt, Answer)>,
    ) {
        if self.machines[me].incarnation != incarnation {
            return;
        }
        let from = self.machines[from].id;
        self.step(me, |core, recovery, now| match answer {
            Some((asked_at, answer)) => {
                recovery.handle_state_reply(asked_at, from, answer, core, now);
            }
            None => recovery.record_failed_call(from),
        });
        self.advance_recovery_and_save(me);
    }

    /// Applies the recovery rule, and saves the record. The server may crash before the save.
    fn advance_recovery_and_save(&mut self, me: Address) {
        self.step(me, |core, recovery, now| recovery.advance(core, now));
        let machine = &mut self.machines[me];
        let Some((_, recovery)) = &mut machine.up else { return };
        if let Some(record) = recovery.unsaved_record() {
            machine.record = recovery.record_to_store(record);
            machine.is_copy &= record.membership != Membership::Member;
            recovery.mark_record_saved(record);
        }
        if machine.record.membership == Membership::Member {
            let id = machine.record.identity.group.expect("a member knows its group");
            assert_eq!(*self.group.get_or_insert(id), id, "the group has two ids");
        }
        if self.restored == Some(me)
            && (recovery.may_campaign() || machine.record.membership.may_have_lost_data())
        {
            self.restored = None;
        }
    }
}
