//! The faults of servers and their disks, and the questions that servers ask when they start.

use super::*;

/// How often a server asks its peers for their state, until it may start elections. After that, the
/// interval is ten times as long.
const PEER_POLL_INTERVAL: Time = Time::from_millis(100);

/// How many earlier states of a disk are kept as copies.
const DISK_BACKUPS_MAX: usize = 8;

/// How many servers move to a new machine in one run.
const MOVES_MAX: usize = 3;

impl Directory {
    fn membership(&self) -> Membership {
        self.note.record.membership
    }

    /// Returns the directory that a server finds after the files have been copied.
    pub(super) fn copied(self) -> Directory {
        Directory { note: self.note.marked_as_copy(), ..self }
    }

    /// Returns the directory that a server finds if it is told that it may have lost data.
    fn declared_as_restored(self) -> Directory {
        Directory { note: self.note.marked_as_recovering(), ..self }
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
        let Directory { disk, note, .. } = machine.directory.clone();
        let core = Core::new(machine.id, servers, disk, seed, self.now);
        let recovery = Recovery::new(machine.id, note, self.rng.random());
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
            machine.copies.push(machine.directory.clone());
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
        match self.rng.random_range(0..34) {
            0 => self.machines[me].up = None,
            1..=4 | 12..=30 if self.is_majority_unmounted => self.mount_majority(),
            1 => self.wipe_disk(me),
            2 => self.restore_backup(me),
            3 | 26 => self.restore_backup_silently(me),
            4 => self.restore_truncated_backup(me),
            5..=9 => (0..servers).for_each(|me| {
                if self.machines[me].up.is_none() && self.rng.random() {
                    self.start_server(me);
                }
            }),
            10..=11 => self.side = (0..servers).map(|_| self.rng.random_range(0..2)).collect(),
            12..=13 => self.move_to_new_machine(me),
            14..=15 => self.copy_backup_back(me),
            16 => self.restore_group(),
            17..=21 => self.unmount_or_mount_volume(me),
            22..=25 => self.unmount_majority(me),
            27 => self.use_output_again_on_all(),
            28 => self.use_output_again(me),
            29..=30 => self.bring_back_or_wipe_abandoned_directory(me),
            _ => self.side.fill(0),
        }
    }

    /// Returns whether the machine's directory has forgotten nothing. A directory whose id some
    /// peer has stored as replaced may not know that yet.
    fn is_intact(&self, machine: &SimulatedServer) -> bool {
        let id = machine.directory.note.record.directory;
        let peers = self.machines.iter().filter(|peer| !peer.directory.is_abandoned);
        let directories = peers.flat_map(|peer| {
            let in_memory = peer.up.as_ref().and_then(|(_, recovery)| recovery.unsaved_note());
            [peer.directory.note.clone()].into_iter().chain(in_memory)
        });
        let mut tables = directories.map(|note| note.directories);
        !machine.directory.membership().may_have_lost_data()
            && !machine.directory.is_abandoned
            && !tables.any(|table| table.is_replaced(machine.id, id))
    }

    fn is_intact_member(&self, machine: &SimulatedServer) -> bool {
        machine.directory.membership() == Membership::Member && self.is_intact(machine)
    }

    fn are_all_intact_members(&self) -> bool {
        self.addresses.iter().all(|&me| self.is_intact_member(&self.machines[me]))
    }

    /// Returns whether server `me` can lose data without a majority of the servers having lost
    /// data.
    pub(super) fn can_safely_lose_data(&self, me: Address) -> bool {
        let forgetful = self.other_machines(me).filter(|other| !self.is_intact(other)).count();
        forgetful < self.addresses.len() / 2
    }

    /// Stops the server, gives it another directory, and perhaps starts it. Returns the old one.
    pub(super) fn replace_disk(&mut self, me: Address, directory: Directory) -> Directory {
        self.machines[me].up = None;
        let old = std::mem::replace(&mut self.machines[me].directory, directory);
        if self.rng.random() {
            self.start_server(me);
        }
        old
    }

    /// Replaces the server's disk with an empty one, unless a majority would then have lost data.
    fn wipe_disk(&mut self, me: Address) {
        if self.can_safely_lose_data(me) {
            self.counts.emptied += 1;
            self.replace_disk(me, self.new_directory());
        }
    }

    /// Mounts a volume that is not mounted, or else starts server `me` without its volume. Neither
    /// directory can tell that the other has been in use.
    fn unmount_or_mount_volume(&mut self, me: Address) {
        let mut addresses = self.addresses.iter().copied();
        let me = addresses.find(|&me| self.machines[me].unmounted.is_some()).unwrap_or(me);
        if self.machines[me].directory.membership() != Membership::Member
            || !self.can_safely_lose_data(me)
            || self.other_machines(me).any(|it| it.directory.membership() == Membership::Founder)
        {
            return;
        }
        let Some(volume) = self.machines[me].unmounted.take() else {
            let empty = self.new_directory();
            self.machines[me].unmounted = Some(self.replace_disk(me, empty));
            return self.heal_network_and_start_servers();
        };
        self.counts.remounted += 1;
        let interim = self.replace_disk(me, volume);
        self.machines[me].unmounted = Some(interim).filter(|_| self.rng.random());
        // All servers restart, and those with the shortest logs form a majority with this one.
        let mut servers = self.addresses.clone();
        servers.sort_by_key(|&server| {
            let disk = &self.machines[server].directory.disk;
            (server != me, disk.head.last_included_index + disk.entries.len() as Index)
        });
        for (rank, &server) in servers.iter().enumerate() {
            self.side[server] = u32::from(rank > servers.len() / 2);
            self.start_server(server);
        }
    }

    /// Starts a majority on empty directories, old copies or the result of the latest restore, but
    /// not the server `original`. The group must lose nothing, and must continue once the volumes
    /// are mounted again.
    fn unmount_majority(&mut self, original: Address) {
        let servers = self.addresses.len();
        if servers < 3 || !self.are_all_intact_members() {
            return;
        }
        self.counts.majority_unmounted += 1;
        self.is_majority_unmounted = true;
        self.machines.iter_mut().for_each(|machine| machine.unmounted = None);
        let others = self.addresses.clone().into_iter().filter(|&me| me != original);
        let output = self.output.clone().filter(|_| self.rng.random()).map(|(unused, _)| unused);
        self.counts.reused_on_majority += u64::from(output.is_some());
        for me in others.take(servers / 2 + 1) {
            let copy = self.random_backup(me).filter(|_| self.rng.random_ratio(3, 4));
            let other = copy.map_or_else(|| Directory::empty(servers), Directory::copied);
            let other = output.clone().unwrap_or(other);
            self.machines[me].unmounted = Some(self.replace_disk(me, other));
            self.start_server(me);
        }
    }

    /// Undoes [`Simulation::unmount_majority`], if that is in effect.
    pub(super) fn mount_majority(&mut self) {
        if std::mem::take(&mut self.is_majority_unmounted) {
            for me in self.addresses.clone() {
                if let Some(volume) = self.machines[me].unmounted.take() {
                    self.replace_disk(me, volume);
                }
            }
        }
    }

    /// Starts a second process with the id of machine `old`, on an empty disk or a backup, and
    /// leaves `old` running. Some peers are restarted with the new address now, and the rest later.
    fn move_to_new_machine(&mut self, old: Address) {
        let (servers, new) = (self.addresses.len(), self.machines.len());
        let is_founded = self
            .machines
            .iter()
            .all(|machine| machine.directory.membership() != Membership::Founder);
        if self.group.is_none()
            || !is_founded
            || new == servers + MOVES_MAX
            || !self.can_safely_lose_data(old)
        {
            return;
        }
        self.counts.moved += 1;
        let backup = self.random_backup(old).filter(|_| self.rng.random());
        self.machines.push(SimulatedServer {
            id: self.machines[old].id,
            peers: Vec::new(),
            up: None,
            incarnation: 0,
            directory: backup.map_or_else(|| Directory::empty(servers), Directory::copied),
            copies: Vec::new(),
            unmounted: None,
            abandoned: Vec::new(),
        });
        self.side.push(0);
        self.addresses[self.machines[old].id] = new;
        for me in self.addresses.clone() {
            if me == new || self.rng.random_ratio(7, 8) {
                self.start_server(me);
            }
        }
    }

    /// Returns a backup of the server's disk from a random earlier instant. Returns `None` if there
    /// is no backup, if the group has not been founded yet, or if the backup is another group's.
    pub(super) fn random_backup(&mut self, me: Address) -> Option<Directory> {
        let copy = self.machines[me].copies.choose(&mut self.rng).filter(|it| !it.is_abandoned)?;
        self.group
            .is_some_and(|id| copy.note.record.saved_group_id().is_none_or(|own| own == id))
            .then(|| copy.clone())
    }

    /// Restores a backup of the server's disk, and tells the server that it may have lost data.
    fn restore_backup(&mut self, me: Address) {
        if let Some(backup) = self.random_backup(me).filter(|_| self.can_safely_lose_data(me)) {
            self.counts.restored += 1;
            self.replace_disk(me, backup.declared_as_restored());
        }
    }

    /// Restores a backup of the server's disk by copying its files, which the server notices.
    fn copy_backup_back(&mut self, me: Address) {
        if let Some(backup) = self.random_backup(me).filter(|_| self.can_safely_lose_data(me)) {
            self.counts.copied += 1;
            self.replace_disk(me, backup.copied());
        }
    }

    /// Restores a backup of the server's disk without telling the server. No other fault happens
    /// until that server has caught up.
    fn restore_backup_silently(&mut self, me: Address) {
        let are_intact = self.other_machines(me).all(|other| self.is_intact_member(other));
        if let Some(backup) =
            self.random_backup(me).filter(|_| are_intact && self.can_safely_lose_data(me))
        {
            self.counts.undeclared += 1;
            // The server also forgets which directories are replaced, so none may come back.
            self.machines.iter_mut().for_each(|machine| machine.unmounted = None);
            self.replace_disk(me, backup);
            self.restored = Some(me);
            self.heal_network_and_start_servers();
        }
    }

    /// Simulates a truncated log: restores a random backup, drops a random number of entries from
    /// its end, and marks the server as recovering. `directory.rs` checks that a server detects a
    /// truncated log.
    fn restore_truncated_backup(&mut self, me: Address) {
        let present = self.machines[me].directory.clone();
        // A server gets no entries before it knows its group.
        if present.note.record.final_group_id().is_none() {
            return;
        }
        if let Some(Directory { mut disk, .. }) =
            self.random_backup(me).filter(|_| self.can_safely_lose_data(me))
        {
            self.counts.cut += 1;
            disk.entries.truncate(self.rng.random_range(0..=disk.entries.len()));
            self.replace_disk(me, Directory { disk, ..present }.declared_as_restored());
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
        answer: Option<(AskedAt, Report)>,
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

    /// Applies the recovery rule, and saves the note. The server may crash before the save.
    fn advance_recovery_and_save(&mut self, me: Address) {
        self.step(me, |core, recovery, now| recovery.advance(core, now));
        let machine = &mut self.machines[me];
        let Some((_, recovery)) = &mut machine.up else { return };
        if let Some(note) = recovery.unsaved_note() {
            machine.directory.note = note.clone();
            recovery.mark_note_saved(note);
        }
        let Record { membership, identity, .. } = machine.directory.note.record;
        if membership == Membership::Member && !machine.directory.is_abandoned {
            let id = identity.group.expect("a member knows its group");
            assert_eq!(*self.group.get_or_insert(id), id, "the group has two ids");
        }
        if self.restored == Some(me) && (recovery.may_campaign() || membership.may_have_lost_data())
        {
            self.restored = None;
        }
    }
}
