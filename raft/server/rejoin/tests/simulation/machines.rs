//! What becomes of the servers and their disks, and what they ask each other when they come up.

use super::*;

const ASK_INTERVAL: Time = Time::from_millis(100);

impl Simulation {
    pub(super) fn come_up(&mut self, me: ServerId) {
        let (servers, seed) = (self.machines.len(), self.rng.random());
        let machine = &mut self.machines[me];
        machine.incarnation += 1;
        let core = Core::new(me, servers, machine.disk.clone(), seed, self.now);
        machine.up = Some((core, Member::new(me, machine.note.clone(), false)));
        let incarnation = machine.incarnation;
        self.schedule(Time::ZERO, Event::Ask { server: me, incarnation });
    }

    pub(super) fn crashes(&mut self, me: ServerId) -> bool {
        let crashes = self.happens(1);
        if crashes {
            self.machines[me].up = None;
        }
        crashes
    }

    /// One thing becomes different.
    pub(super) fn change(&mut self) {
        let servers = self.machines.len();
        let me = self.rng.random_range(0..servers);
        match self.rng.random_range(0..11) {
            0 => self.machines[me].up = None,
            1 => self.replace(me),
            2..=3 => self.put_back(me),
            4..=6 => (0..servers).for_each(|me| {
                if self.machines[me].up.is_none() && self.rng.random() {
                    self.come_up(me);
                }
            }),
            7 => self.side = (0..servers).map(|_| self.rng.random_range(0..2)).collect(),
            _ => self.side.fill(0),
        }
    }

    /// A disk is replaced by an empty one, if a majority of the others has forgotten nothing.
    fn replace(&mut self, me: ServerId) {
        let servers = self.machines.len();
        let whole = self.others(me).filter(|other| other.note.standing == Standing::Whole).count();
        if whole > (servers - 1) / 2 {
            self.replaced += 1;
            let machine = &mut self.machines[me];
            (machine.up, machine.disk, machine.note) =
                (None, Saved::default(), Memory::of_old(true, servers));
        }
    }

    /// A disk gets what it had when it was copied last, if all others have forgotten nothing, and while they run.
    /// Then it is copied for the next time.
    fn put_back(&mut self, me: ServerId) {
        if self.others(me).any(|other| other.note.standing != Standing::Whole) {
            return;
        }
        let machine = &mut self.machines[me];
        machine.up = None;
        let copy = machine.copy.replace((machine.disk.clone(), machine.note.clone()));
        if let Some(copy) = copy {
            (machine.disk, machine.note) = copy;
            self.put_back += 1;
            self.restored = Some(me);
            self.all_run();
        }
    }

    pub(super) fn all_run(&mut self) {
        self.side.fill(0);
        for me in 0..self.machines.len() {
            if self.machines[me].up.is_none() {
                self.come_up(me);
            }
        }
    }

    fn others(&self, me: ServerId) -> impl Iterator<Item = &Machine> {
        self.machines.iter().enumerate().filter(move |(server, _)| *server != me).map(|(_, machine)| machine)
    }

    // --- What they ask each other ---

    pub(super) fn ask(&mut self, me: ServerId, incarnation: u32) {
        if self.machines[me].incarnation != incarnation {
            return;
        }
        if self.happens(50) {
            self.step(me, |core, member, _| member.time_passes(core.commit_index));
            self.save_note(me);
        }
        let Some((core, member)) = &self.machines[me].up else { return };
        let (question, asked) = (member.question(core), member.asks());
        for to in asked {
            self.travel(Event::Question { to, incarnation, question });
        }
        self.schedule(ASK_INTERVAL, Event::Ask { server: me, incarnation });
    }

    /// The answer of another server, or none. It has its consequences.
    pub(super) fn hears(&mut self, me: ServerId, incarnation: u32, from: ServerId, answer: Option<Answer>) {
        if self.machines[me].incarnation != incarnation {
            return;
        }
        self.step(me, |_, member, _| member.hears(from, answer));
        while self.step(me, |core, member, now| member.conclude(core, now)) == Some(true)
            && self.save_note(me)
        {}
        let has_heard = |(_, member): &(Core, Member)| member.rights().listens;
        let machine = &self.machines[me];
        if self.restored == Some(me)
            && (machine.note.standing != Standing::Whole || machine.up.as_ref().is_some_and(has_heard))
        {
            self.restored = None;
        }
    }

    /// What counts is what is saved. A crash may come before.
    pub(super) fn save_note(&mut self, me: ServerId) -> bool {
        if self.crashes(me) {
            return false;
        }
        let machine = &mut self.machines[me];
        let Some((_, member)) = &mut machine.up else { return false };
        machine.note = member.memory().clone();
        member.is_saved();
        true
    }
}
