//! One client, from its first command to its last.

#[cfg(test)]
mod tests;

use std::{collections::HashMap, io, iter, mem, pin::Pin, sync::Arc, time::Duration};

use bytes::{Bytes, BytesMut};
use futures::{
    future::{MaybeDone, maybe_done},
    poll,
};
use labrpc::tcp::Wire;
use tokio::{
    io::{AsyncWriteExt, ReadHalf, WriteHalf, split},
    sync::RwLockReadGuard,
};

use super::{
    Store,
    client::Client,
    door::{Door, Here, Pending, Reply, Retry},
    incoming::Incoming,
    reply::{self, Version},
    turns::Turns,
    work,
};
use crate::real_server::answer::Answer;

/// So many commands of one client are under way at a time.
const BATCH_MAX: usize = 1024;
/// How long a client that has been refused may go on talking, so that it comes to read why.
const FAREWELL_MAX: Duration = Duration::from_secs(10);

type Ear = Incoming<ReadHalf<Box<dyn Wire>>>;

/// An answer, or what it takes to have it.
type Awaited<'a> = MaybeDone<Pending<'a>>;

/// What a client has asked since it was answered last.
struct UnderWay<'a, S: Store> {
    door: &'a Door<S>,
    mouth: WriteHalf<Box<dyn Wire>>,
    output: BytesMut,
    replies: Vec<(Awaited<'a>, Version, Option<Retry<'a>>)>,
    turns: &'a Turns,
    /// What is under way to which slots.
    slots: HashMap<u16, Here>,
    /// Until the answers are sent, nobody ends the server.
    answering: Option<RwLockReadGuard<'a, ()>>,
}

impl<S: Store> Door<S> {
    /// Answers a client until it goes. Its commands do not wait for each other, unless that could change what two of
    /// them do.
    pub(in super::super) async fn converse(self: Arc<Self>, wire: Box<dyn Wire>) -> io::Result<()> {
        let (ear, mouth) = split(wire);
        let (mut ear, mut client) = (Incoming::new(ear), Client::new());
        let turns = Turns::default();
        let mut under_way = UnderWay {
            door: &*self,
            mouth,
            output: BytesMut::new(),
            replies: Vec::new(),
            turns: &turns,
            slots: HashMap::new(),
            answering: None,
        };
        loop {
            let next = ear.next();
            match next {
                Ok(Some((words, _))) if words.is_empty() => {}
                Ok(Some((words, since))) if !client.is_gone => {
                    let bytes = words.iter().map(|word| word.len() + size_of::<Bytes>()).sum();
                    let is_pipelined = !under_way.slots.is_empty();
                    let (slots, reply) = work(bytes, || {
                        self.begin((&mut client, &turns), &words, since, is_pipelined)
                    });
                    under_way.add(&mut ear, slots, (reply, client.version)).await?;
                }
                // More may have come by then.
                Ok(_) if !under_way.replies.is_empty() => under_way.finish(&mut ear).await?,
                Ok(_) => {
                    if client.is_gone || !ear.read().await? {
                        return Ok(());
                    }
                }
                Err(problem) => {
                    let refusal = MaybeDone::Done(Answer::Error(problem.clone()));
                    under_way.replies.push((refusal, client.version, None));
                    under_way.finish(&mut ear).await?;
                    ear.farewell(FAREWELL_MAX).await;
                    return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
                }
            }
        }
    }
}

impl<'a, S: Store> UnderWay<'a, S> {
    /// Begins one more command, after those whose order it could change.
    async fn add(
        &mut self,
        ear: &mut Ear,
        slots: Vec<(u16, Here)>,
        (reply, version): (Reply<'a>, Version),
    ) -> io::Result<()> {
        // Two writes to one slot keep their order if this server puts both into the same log. Elsewhere, or if one of
        // them is a read, they could overtake each other.
        let may_overtake = |(slot, here): &(u16, Here)| {
            self.slots.get(slot).is_some_and(|before| before != here || here.is_none())
        };
        let is_alone = matches!(reply, Reply::Alone(_));
        if is_alone || self.replies.len() == BATCH_MAX || slots.iter().any(may_overtake) {
            self.finish(ear).await?;
        }
        self.slots.extend(slots);
        if self.answering.is_none() {
            self.answering = Some(self.door.answering.read().await);
        }
        let (mut reply, retry) = match reply {
            Reply::Ready(answer) => (MaybeDone::Done(answer), None),
            Reply::Pending(future) | Reply::Alone(future) => (maybe_done(future), None),
            Reply::Pipelined(future, retry) => (maybe_done(future), Some(retry)),
        };
        // From now on it is in the log, if this server puts it there.
        let is_begun = !is_alone && self.door.clerks.are_settled();
        if is_begun {
            _ = poll!(&mut reply);
        }
        self.replies.push((reply, version, retry));
        if !is_begun {
            self.wait(ear).await;
        }
        Ok(())
    }

    async fn wait(&mut self, ear: &mut Ear) {
        ear.during(self.turns.wait_for(self.replies.iter_mut().map(|(reply, ..)| reply))).await;
    }

    /// Waits for all answers, and sends them.
    async fn finish(&mut self, ear: &mut Ear) -> io::Result<()> {
        self.wait(ear).await;
        let mut has_retried = false;
        for (mut reply, version, retry) in mem::take(&mut self.replies) {
            let is_postponed =
                Pin::new(&mut reply).output_mut().is_some_and(|answer| answer.is_postponed());
            // A later read is repeated too, so that it does not return an older value than the retry.
            if let Some(retry) = retry.filter(|retry| is_postponed || has_retried && retry.is_read)
            {
                has_retried = true;
                self.send(ear).await?;
                reply = maybe_done(retry.command);
                ear.during(self.turns.wait_for(iter::once(&mut reply))).await;
            }
            let answer = Pin::new(&mut reply).take_output().expect("it was waited for");
            let output = &mut self.output;
            work(answer.size(), move || reply::write(&answer, version, output));
        }
        self.slots.clear();
        self.send(ear).await?;
        self.answering = None;
        Ok(())
    }

    /// Sends the answers that have been encoded so far.
    async fn send(&mut self, ear: &mut Ear) -> io::Result<()> {
        let send = async {
            self.mouth.write_all_buf(&mut self.output).await?;
            self.mouth.flush().await
        };
        ear.during(send).await
    }
}
