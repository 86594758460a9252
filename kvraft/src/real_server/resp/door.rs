//! What becomes of a command: who carries it out, and how long that may take.

use std::{
    future::Future,
    mem,
    pin::Pin,
    slice,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
    vec,
};

use bytes::Bytes;
use raft::Term;
use tokio::{sync::RwLock, time::Instant};

use super::{
    Store,
    clerks::{Clerks, NOT_DONE},
    client::{Client, Part, Task},
    command::understood,
    map,
    turns::Turns,
};
use crate::{
    kv::Command,
    real_server::{
        answer::Answer,
        status::Informant,
        steps::{Step, Steps},
    },
};

/// Within this time, all that changes nothing is answered: a client may repeat it.
pub(in super::super) const READ_MAX: Duration = Duration::from_secs(4);
/// So much more time there is for each megabyte of a command.
const MEGABYTE_MAX: Duration = Duration::from_millis(500);
/// What is refused then is not done.
const FULL: &str = "OOM this store is full: its keys and values have reached --store-bytes-max";

/// How clients are treated.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Manners {
    /// Whether they get the address of the right server, or this one asks it for them.
    pub(in super::super) redirect: bool,
    /// Within this time, what changes something is answered. A client that waits for less repeats it, and has it done
    /// twice.
    pub(in super::super) answer_max: Duration,
}

/// Read-locked while a client is being answered. A lock for writing waits for those answers, and keeps new commands
/// from beginning.
pub(in super::super) type Answering = Arc<RwLock<()>>;

/// The door of one server.
pub(in super::super) struct Door<S: Store> {
    pub(super) store: S,
    pub(super) informant: Informant,
    pub(super) manners: Manners,
    pub(super) clerks: Arc<Clerks<S::Clerk>>,
    pub(super) answering: Answering,
    /// How many bytes have come through this door since its group was asked how many it stores: this server may not
    /// have heard of them yet.
    pub(super) written: AtomicUsize,
}

/// Where a command goes: the slots of its keys; and if this server carries it out, in which term.
struct Way {
    slots: Vec<u16>,
    since: Option<Term>,
}

/// What is under way to a slot, if this server carries it out: in which term, and whether it is a read. Reads need
/// not be in the log.
pub(super) type Here = Option<(Term, bool)>;

/// A command that is carried out when this is polled.
pub(super) type Pending<'a> = Pin<Box<dyn Future<Output = Answer> + Send + 'a>>;

/// An answer, or what it takes to have it.
pub(super) enum Reply<'a> {
    Ready(Answer),
    Pending(Pending<'a>),
    /// The same, with nothing else under way.
    Alone(Pending<'a>),
    /// A pipelined command, which is [postponed](Answer::postponed) if its reply is large.
    Pipelined(Pending<'a>, Retry<'a>),
}

/// A pipelined command once more, to be carried out after the earlier replies have been sent.
pub(super) struct Retry<'a> {
    pub(super) command: Pending<'a>,
    pub(super) is_read: bool,
}

impl<S: Store> Door<S> {
    pub(in super::super) fn new(
        store: S,
        informant: Informant,
        manners: Manners,
        answering: Answering,
    ) -> Self {
        let (clerks, written) = (Arc::default(), AtomicUsize::new(0));
        Door { store, informant, manners, clerks, answering, written }
    }

    /// By when somebody is answered who asked `since` for something that changes nothing.
    pub(super) fn end_of_read(&self, since: Instant) -> Instant {
        since + READ_MAX.max(self.manners.answer_max)
    }

    /// Returns the slots of a command that arrived at `since`, and what it takes to answer it.
    /// `is_pipelined` says that other commands of this client are under way.
    pub(super) fn begin<'a>(
        &'a self,
        (client, turns): (&mut Client, &'a Turns),
        words: &[Bytes],
        since: Instant,
        is_pipelined: bool,
    ) -> (Vec<(u16, Here)>, Reply<'a>) {
        let task = client.hears(understood(words));
        let asked = (since, client.reads_anywhere);
        match task {
            Task::Say(answer) => (Vec::new(), Reply::Ready(answer)),
            Task::Survey(survey) => {
                (Vec::new(), Reply::Alone(Box::pin(self.survey(survey, since))))
            }
            Task::Data(mut step, wording) if client.is_in_transaction() => {
                let reply = match self.way(slice::from_mut(&mut step), asked) {
                    Ok(_) => Reply::Ready(client.keep(Part::Data(step, wording))),
                    Err(refusal) => {
                        client.refuse();
                        refusal
                    }
                };
                (Vec::new(), reply)
            }
            Task::Data(step, wording) => {
                self.begin_data(vec![step], asked, turns, is_pipelined, move |mut answers| {
                    wording.of(answers.next().unwrap_or(Answer::Nothing))
                })
            }
            Task::Transaction(parts) => {
                let (mut steps, mut rest) = (Vec::new(), Vec::new());
                for part in parts {
                    match part {
                        Part::Data(step, wording) => {
                            steps.push(step);
                            rest.push(Ok(wording));
                        }
                        Part::Said(answer) => rest.push(Err(answer)),
                    }
                }
                self.begin_data(steps, asked, turns, is_pipelined, move |mut answers| {
                    let answers = rest.into_iter().map(|part| match part {
                        Ok(wording) => wording.of(answers.next().unwrap_or(Answer::Nothing)),
                        Err(answer) => answer,
                    });
                    Answer::List(answers.collect())
                })
            }
        }
    }

    /// Like [`Door::begin_steps`], but keeps a pipeline from holding many large replies at once.
    fn begin_data<'a>(
        &'a self,
        steps: Vec<Step>,
        asked: (Instant, bool),
        turns: &'a Turns,
        is_pipelined: bool,
        worded: impl FnOnce(vec::IntoIter<Answer>) -> Answer + Clone + Send + 'a,
    ) -> (Vec<(u16, Here)>, Reply<'a>) {
        let is_read = steps.iter().all(Step::is_read);
        if !is_pipelined || !is_read && steps.iter().all(|step| step.values_returned() == 0) {
            return self.begin_steps(steps, asked, turns, false, worded);
        }
        let (mut slots, first) =
            match self.begin_steps(steps.clone(), asked, turns, true, worded.clone()) {
                (slots, Reply::Pending(first)) => (slots, first),
                answered => return answered,
            };
        if !is_read {
            // Later commands for these slots must wait, or they could overtake the retry.
            slots.iter_mut().for_each(|(_, here)| *here = None);
        }
        let command = Box::pin(async move {
            match self.begin_steps(steps, (Instant::now(), asked.1), turns, false, worded).1 {
                Reply::Ready(answer) => answer,
                Reply::Pending(answer) | Reply::Alone(answer) | Reply::Pipelined(answer, _) => {
                    answer.await
                }
            }
        });
        (slots, Reply::Pipelined(first, Retry { command, is_read }))
    }

    /// Has steps carried out together, and their answers put into words.
    fn begin_steps<'a>(
        &'a self,
        mut steps: Vec<Step>,
        asked: (Instant, bool),
        turns: &'a Turns,
        is_pipelined: bool,
        worded: impl FnOnce(vec::IntoIter<Answer>) -> Answer + Send + 'a,
    ) -> (Vec<(u16, Here)>, Reply<'a>) {
        if steps.is_empty() {
            return (Vec::new(), Reply::Ready(worded(Vec::new().into_iter())));
        }
        let is_read = steps.iter().all(Step::is_read);
        let new_bytes = steps.iter().map(Step::new_bytes).sum();
        let end = match asked {
            (since, _) if is_read => self.end_of_read(since),
            (since, _) => since + self.manners.answer_max + MEGABYTE_MAX * (new_bytes >> 20) as u32,
        };
        let written = self.written.fetch_add(new_bytes, Ordering::Relaxed) + new_bytes;
        let seems_full = new_bytes > 0 && !self.informant.persister.has_room(written);
        if Instant::now() >= end {
            return (Vec::new(), Reply::Ready(Answer::Error(NOT_DONE.into())));
        }
        let Way { slots, since } = match self.way(&mut steps, asked) {
            Ok(way) => way,
            Err(refusal) => return (Vec::new(), refusal),
        };
        let slot = slots[0];
        for key in steps.iter_mut().flat_map(Step::keys) {
            *key = self.store.key(mem::take(key), slot);
        }
        let place = steps
            .iter_mut()
            .flat_map(Step::keys)
            .next()
            .map_or_else(String::new, |key| key.clone());
        if is_pipelined || !is_read {
            steps.insert(0, Step::Limits { is_pipelined });
        }
        let command = Command::Steps(Steps { place, steps });
        let goes_at_once = S::ASKS_HERE_FIRST && !seems_full && !command.is_large();
        let here = since.filter(|_| goes_at_once).map(|term| (term, is_read));
        let reply = Reply::Pending(Box::pin(async move {
            if seems_full {
                match self.is_full(command.key(), new_bytes, end).await {
                    Some(false) => {}
                    Some(true) => return Answer::Error(FULL.into()),
                    None => return Answer::Error(NOT_DONE.into()),
                }
            }
            let here = since.map(|since| (slot, since, turns));
            match self.clerks.carry_out(&self.store, (S::part(slot), here), command, end).await {
                Ok(answers) if answers.first().is_some_and(Answer::is_postponed) => {
                    Answer::postponed()
                }
                Ok(answers) => worded(answers.into_iter()),
                Err(refusal) => refusal,
            }
        }));
        (slots.into_iter().map(|slot| (slot, here)).collect(), reply)
    }

    /// Which slots steps are about, and whether this server has them carried out.
    ///
    /// # Errors
    /// What the client hears if it does not.
    fn way(
        &self,
        steps: &mut [Step],
        (asked, reads_anywhere): (Instant, bool),
    ) -> Result<Way, Reply<'_>> {
        let slots: Vec<u16> =
            steps.iter_mut().flat_map(Step::keys).map(|key| map::slot(key)).collect();
        let first = slots[0];
        if S::IS_DIVIDED && slots.iter().any(|slot| *slot != first) {
            let words = "CROSSSLOT Keys in request don't hash to the same slot";
            return Err(Reply::Ready(Answer::Error(words.into())));
        }
        let since = self.store.keeps(first);
        let goes_on = !self.manners.redirect || (reads_anywhere && steps.iter().all(Step::is_read));
        if since.is_none() && !goes_on {
            let end = self.end_of_read(asked);
            return Err(Reply::Pending(Box::pin(map::moved(&self.store, first, end))));
        }
        Ok(Way { slots, since })
    }
}
