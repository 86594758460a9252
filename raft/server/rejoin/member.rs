//! What a server remembers of its group, what it has heard of it, and what follows. No time and no messages of its
//! own: the shell asks, saves and waits.

use serde::{Deserialize, Serialize};

use super::standing::{Age, Answer, LogEnd, Own, Standing, is_lost, older, years};
use crate::{
    Index, ServerId, Term, Time,
    request_vote::RequestVoteArgs,
    state::{Core, Role},
};

/// Who asks, and what it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Question {
    pub(super) server: ServerId,
    term: Term,
    last_index: Index,
    /// The age of its storage.
    pub(super) age: Age,
}

/// What a server keeps on its disk, apart from Raft's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Memory {
    pub(super) standing: Standing,
    /// By server: the latest age of its storage that is known. That of this one is its own.
    ages: Vec<Age>,
}

/// What a server may do. One that may vote may also stand for election.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Rights {
    /// Leaders are listened to.
    pub(super) listens: bool,
    pub(super) votes: bool,
    /// If it does not vote: it elects a server whose log ends there, or later.
    pub(super) elects: Option<LogEnd>,
    /// So many servers have forgotten something that nobody is elected.
    pub(super) is_lost: bool,
}

impl Rights {
    /// Whether it may vote for this candidate.
    pub(super) fn may_elect(&self, candidate: &RequestVoteArgs) -> bool {
        let log_end = (candidate.last_log_term, candidate.last_log_index);
        self.votes || self.elects.is_some_and(|longest| log_end >= longest)
    }
}

/// A server, as one of a group.
#[derive(Clone, Debug)]
pub(super) struct Member {
    me: ServerId,
    memory: Memory,
    /// The standing that is durable: the others hear of no other.
    standing: Standing,
    /// The age that is durable.
    age: Age,
    /// Whether its storage has got older since it started.
    is_older: bool,
    /// What had been committed when it got older.
    committed: Index,
    /// Whether the operator wants to go on with what is left.
    accepts_loss: bool,
    /// Whether it has gone beyond all terms in which it may have voted.
    listens: bool,
    /// By server, what it has said in this incarnation; `None` for this one.
    answers: Vec<Option<Answer>>,
    /// By server, whether it does not run, as far as anybody can tell.
    is_silent: Vec<bool>,
}

impl Memory {
    /// What is known of storage without a note: if there is something in it, it is older than notes are.
    pub(super) fn of_old(is_empty: bool, servers: usize) -> Memory {
        let standing = if is_empty { Standing::New } else { Standing::Whole };
        Memory { standing, ages: vec![0; servers] }
    }
}

impl Member {
    pub(super) fn new(me: ServerId, memory: Memory, accepts_loss: bool) -> Member {
        let (standing, age, servers) = (memory.standing, memory.ages[me], memory.ages.len());
        Member {
            me,
            memory,
            standing,
            age,
            is_older: false,
            committed: 0,
            accepts_loss,
            listens: false,
            answers: vec![None; servers],
            is_silent: vec![false; servers],
        }
    }

    /// What is to be saved.
    pub(super) fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Whether it has all its data, and that is durable.
    pub(super) fn is_whole(&self) -> bool {
        (self.standing, self.memory.standing) == (Standing::Whole, Standing::Whole)
    }

    /// What it may do.
    pub(super) fn rights(&self) -> Rights {
        let (others, votes) = (self.heard(0), self.listens && self.is_whole());
        let is_lost = self.standing == Standing::Behind && is_lost(&others);
        let elects = is_lost && self.accepts_loss && self.listens;
        let longest = others.iter().flatten().map(|other| other.log_end).max();
        Rights {
            listens: self.listens,
            votes,
            elects: longest.filter(|_| elects),
            is_lost: is_lost && !self.accepts_loss,
        }
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.answers.len()).filter(move |server| *server != me)
    }

    /// What the others have said, of those that have noted this `age`.
    fn heard(&self, age: Age) -> Vec<Option<Answer>> {
        self.others().map(|server| self.answers[server].filter(|answer| answer.noted >= age)).collect()
    }

    /// Whether all others that run have noted this `age`.
    fn is_noted(&self, age: Age) -> bool {
        self.others().all(|server| {
            self.is_silent[server] || self.answers[server].is_some_and(|answer| answer.noted >= age)
        })
    }

    /// Whose answer could change something.
    pub(super) fn asks(&self) -> Vec<ServerId> {
        let is_open = |server: &ServerId| {
            self.rights().votes
                || self.answers[*server]
                    .is_none_or(|answer| answer.noted < self.age || self.standing.waits_for(answer.standing))
        };
        self.others().filter(is_open).collect()
    }

    /// What it asks.
    pub(super) fn question(&self, core: &Core) -> Question {
        let (term, last_index) = (core.current_term, core.log.last_index());
        Question { server: self.me, term, last_index, age: self.age }
    }

    /// Another server asks. Returns an answer to which Raft's state has to be added, and whether there is something
    /// new to save first.
    pub(super) fn is_asked(&mut self, question: &Question) -> (Answer, bool) {
        let noted = &mut self.memory.ages[question.server];
        let is_new = years(question.age) > years(*noted);
        if is_new {
            *noted = question.age;
        }
        let answer = Answer { standing: self.standing, age: self.age, noted: *noted, ..Answer::default() };
        (answer, is_new)
    }

    /// Another server has answered, or does not: then it does not run.
    pub(super) fn hears(&mut self, server: ServerId, answer: Option<Answer>) {
        self.is_silent[server] = answer.is_none();
        if let Some(answer) = answer {
            let known = &mut self.answers[server];
            *known = Some(known.map_or(answer, |before| answer.after(before)));
            let age = &mut self.memory.ages[server];
            if years(answer.age) > years(*age) {
                *age = answer.age;
            }
        }
    }

    /// Draws the consequences of what the others have said. They count when all that has changed is saved:
    /// [`Member::is_saved`]. Whether there is something new to save.
    pub(super) fn conclude(&mut self, core: &mut Core, now: Time) -> bool {
        let (others, accepts_loss) = (self.heard(0), self.accepts_loss);
        let own = Own { age: self.age, log_end: core.log_end(), listens: self.listens, accepts_loss };
        let next = self.standing.next(own, &others);
        self.memory.standing = next;
        if (self.standing, next) == (Standing::New, Standing::Founder) {
            // The others note its first age while they wait for each other.
            self.get_older(0);
        }
        if (self.standing, next) == (Standing::Whole, Standing::Behind) {
            (self.listens, self.is_older) = (false, false);
            core.spend_votes(0, now);
        }
        if !self.listens && next.may_listen(accepts_loss, &others) && self.is_noted(0) {
            let is_another = others.iter().flatten().any(|other| other.has_noted_another(self.age));
            if !self.is_older || is_another {
                self.get_older(core.commit_index);
            } else if next.may_listen(accepts_loss, &self.heard(self.age)) && self.is_noted(self.age) {
                self.listens = true;
                core.spend_votes(others.iter().flatten().map(|other| other.term).max().unwrap_or(0), now);
            }
        }
        self.has_changed()
    }

    fn has_changed(&self) -> bool {
        (self.memory.standing, self.memory.ages[self.me]) != (self.standing, self.age)
    }

    /// Some time has passed. Whether there is something new to save: its storage gets older if anything was committed
    /// meanwhile.
    pub(super) fn time_passes(&mut self, committed: Index) -> bool {
        if self.rights().votes && committed > self.committed && self.is_noted(self.age) {
            self.get_older(committed);
        }
        self.has_changed()
    }

    fn get_older(&mut self, committed: Index) {
        let noted = self.answers.iter().flatten().map(|answer| answer.noted).max().unwrap_or(0);
        self.memory.ages[self.me] = older(self.age.max(noted));
        (self.is_older, self.committed) = (true, committed);
    }

    /// All is saved. Returns the standing before, and the one from now on.
    pub(super) fn is_saved(&mut self) -> (Standing, Standing) {
        self.age = self.memory.ages[self.me];
        (std::mem::replace(&mut self.standing, self.memory.standing), self.memory.standing)
    }
}

impl Core {
    pub(super) fn log_end(&self) -> LogEnd {
        (self.log.last_term(), self.log.last_index())
    }

    /// A server that may have voted in any term up to this one votes in none of them. Whatever it was, it is a
    /// follower.
    fn spend_votes(&mut self, term: Term, now: Time) {
        let is_follower = matches!(self.role, Role::Follower);
        self.observe_term(if is_follower { term } else { term.max(self.current_term + 1) }, now);
        if self.voted_for.is_none() && self.current_term > 0 {
            self.voted_for = Some(self.me);
            self.unsaved.term_or_vote = true;
        }
    }

    /// What a leader knows the server that asks to have acknowledged. If that has less by now, it gets it again.
    pub(super) fn acknowledged(&mut self, question: &Question) -> LogEnd {
        let Role::Leader(leader) = &mut self.role else { return (0, 0) };
        if question.term > self.current_term {
            return (0, 0);
        }
        let progress = &mut leader.progress[question.server];
        let index = progress.match_index;
        if index > question.last_index {
            (progress.match_index, progress.next_index) = (0, question.last_index + 1);
        }
        self.log.term(index).map_or((0, 0), |term| (term, index))
    }
}
