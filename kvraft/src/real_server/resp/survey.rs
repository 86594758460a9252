//! What is about servers, or about all keys that a group keeps.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::try_join_all;
use tokio::time::Instant;

use super::{Store, client::LIKE_REDIS, command::Survey, door::Door, glob, map};
use crate::{
    kv::Command,
    real_server::{
        answer::Answer,
        limits::{REPLY_BYTES_MAX, TOO_MANY_KEYS},
        steps::{Step, Steps},
        text,
    },
};

/// So many bits of the place where a scan goes on are a slot. Those above number the part.
const SLOT_BITS: u32 = 16;

impl<S: Store> Door<S> {
    pub(super) async fn survey(&self, survey: Survey, since: Instant) -> Answer {
        let end = self.end_of_read(since);
        let answer = match survey {
            Survey::Info(sections) => Ok(self.info(&sections).await),
            Survey::Cluster(part) => Ok(self.cluster(&part, since + self.manners.answer_max).await),
            Survey::Size => self.total(Step::Size, end).await.map(Answer::Number),
            Survey::Keys(pattern) => self.keys(&pattern, end).await,
            Survey::Scan(cursor, pattern) => self.scan(cursor, &pattern, end).await,
        };
        answer.unwrap_or_else(|refusal| refusal)
    }

    /// `INFO`, with the sections that are wanted. For clients, a server that passes on what it cannot do is a master.
    async fn info(&self, wanted: &[String]) -> Answer {
        let status = self.informant.tell().await;
        let role = if status.leads() || !self.manners.redirect { "master" } else { "slave" };
        let sections = [
            ("Server", format!("redis_version:{LIKE_REDIS}\r\nserver_name:{}\r\n", status.name)),
            (
                "Replication",
                format!(
                    "role:{role}\r\nconnected_slaves:0\r\nmaster_repl_offset:{}\r\n",
                    status.last_applied
                ),
            ),
            ("Cluster", "cluster_enabled:1\r\n".into()),
            (
                "Raft",
                format!(
                    "raft_role:{}\r\nraft_term:{}\r\nraft_commit_index:{}\r\nraft_last_applied:{}\r\n",
                    status.role, status.term, status.commit_index, status.last_applied
                ),
            ),
        ];
        let is_wanted = |section: &str| {
            let is_it = |word: &String| {
                word.eq_ignore_ascii_case(section)
                    || ["all", "default", "everything"].contains(&word.as_str())
            };
            wanted.is_empty() || wanted.iter().any(is_it)
        };
        let answer = sections.iter().filter(|(name, _)| is_wanted(name));
        let answer: Vec<String> =
            answer.map(|(name, facts)| format!("# {name}\r\n{facts}")).collect();
        Answer::Text(answer.join("\r\n"))
    }

    async fn cluster(&self, part: &str, end: Instant) -> Answer {
        let parts = || map::led_parts(&self.store, |part| !part.slots.is_empty(), end);
        match part {
            "info" => map::info(&self.store.parts().await),
            "myid" => Answer::text(&self.informant.name),
            "nodes" => map::nodes(&parts().await, &self.informant.name),
            "shards" => map::shards(&parts().await),
            "slots" => map::slots(&parts().await),
            _ => Answer::Error(
                "ERR of CLUSTER there are INFO, KEYSLOT, MYID, NODES, SHARDS and SLOTS here".into(),
            ),
        }
    }

    /// Asks all parts that this server's group keeps.
    async fn everywhere(&self, step: Step, end: Instant) -> Result<Vec<Answer>, Answer> {
        let places = self.store.places().into_iter().enumerate();
        let places = places.filter_map(|(part, place)| Some((part, place?)));
        try_join_all(places.map(|place| self.look(place, step.clone(), end))).await
    }

    async fn look(
        &self,
        (part, place): (usize, String),
        step: Step,
        end: Instant,
    ) -> Result<Answer, Answer> {
        let command = Command::Steps(Steps { place, steps: vec![step] });
        let answers = self.clerks.carry_out(&self.store, (part, None), command, end).await?;
        Ok(answers.into_iter().next().unwrap_or(Answer::Nothing))
    }

    /// Whether there is no room for so many bytes more with those who keep `place`. They are asked: this server may
    /// not know yet of what was deleted, or written. Of the room of other groups it knows nothing. `None` if nobody
    /// answers.
    pub(super) async fn is_full(
        &self,
        place: &str,
        new_bytes: usize,
        end: Instant,
    ) -> Option<bool> {
        self.written.store(new_bytes, Ordering::Relaxed);
        let Some(most) = self.informant.persister.bytes_max() else { return Some(false) };
        if !self.store.places().iter().flatten().any(|ours| place.starts_with(ours)) {
            return Some(false);
        }
        Some(self.total(Step::Bytes, end).await.ok()? + new_bytes as i64 > most as i64)
    }

    /// The sum of what all parts answer that this server's group keeps.
    async fn total(&self, step: Step, end: Instant) -> Result<i64, Answer> {
        let parts = self.everywhere(step, end).await?;
        Ok(parts.iter().map(|part| if let Answer::Number(part) = part { *part } else { 0 }).sum())
    }

    async fn keys(&self, pattern: &Bytes, end: Instant) -> Result<Answer, Answer> {
        let parts = self.everywhere(Step::Keys, end).await?;
        if parts.iter().any(|part| matches!(part, Answer::Error(_))) {
            return Err(Answer::Error(TOO_MANY_KEYS.into()));
        }
        let keys: Vec<_> = parts.into_iter().flat_map(|part| fitting::<S>(part, pattern)).collect();
        let length = |key: &Answer| if let Answer::Text(key) = key { key.len() } else { 0 };
        if keys.iter().map(length).sum::<usize>() > REPLY_BYTES_MAX {
            return Err(Answer::Error(TOO_MANY_KEYS.into()));
        }
        Ok(Answer::List(keys))
    }

    async fn scan(&self, cursor: u64, pattern: &Bytes, end: Instant) -> Result<Answer, Answer> {
        let places = self.store.places();
        let (first, slot) = ((cursor >> SLOT_BITS) as usize, cursor as u16);
        // A part that has gone to another group since is passed over.
        let here = places
            .into_iter()
            .enumerate()
            .skip(first)
            .find_map(|(number, place)| Some((number, place?)));
        let Some((number, place)) = here else { return Ok(page(0, Vec::new())) };
        let step = Step::Scan(if number == first { slot } else { 0 });
        let mut keys = match self.look((number, place), step, end).await? {
            Answer::List(keys) => keys,
            refusal => return Err(refusal),
        };
        let next = match keys.remove(0) {
            Answer::Number(next) if next > 0 => ((number as u64) << SLOT_BITS) + next as u64,
            _ if self.store.places().iter().skip(number + 1).any(Option::is_some) => {
                (number as u64 + 1) << SLOT_BITS
            }
            _ => 0,
        };
        Ok(page(next, fitting::<S>(Answer::List(keys), pattern)))
    }
}

/// What `SCAN` is answered: where to go on, and some keys.
pub(super) fn page(next: u64, keys: Vec<Answer>) -> Answer {
    Answer::List(vec![Answer::Text(next.to_string()), Answer::List(keys)])
}

/// Those of the keys that fit a pattern, as Redis calls them.
fn fitting<S: Store>(keys: Answer, pattern: &Bytes) -> Vec<Answer> {
    let Answer::List(keys) = keys else { return Vec::new() };
    let keys = keys.into_iter().filter_map(|key| {
        let Answer::Text(key) = key else { return None };
        let called = S::called(&key);
        glob::fits(pattern, &text::to_bytes(called)).then(|| Answer::text(called))
    });
    keys.collect()
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use labrpc::{Latency, Network};
    use raft::{Persister, Raft, Term, apply_channel};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::{
        kv::Command,
        real_server::{
            resp::{Manners, Part},
            status::Informant,
        },
    };

    /// Four parts, of which another group keeps the second; in the first, a scan takes two steps. Each part stores 10
    /// bytes.
    #[derive(Clone, Default)]
    struct Parts {
        asked: Arc<Mutex<Vec<(String, Step)>>>,
        is_silent: bool,
    }

    impl Store for Parts {
        type Clerk = Parts;
        const ASKS_HERE_FIRST: bool = true;

        fn clerk(&self) -> Parts {
            self.clone()
        }

        async fn submit(Parts { asked, is_silent }: &mut Parts, command: Command) -> String {
            if *is_silent {
                std::future::pending::<()>().await;
            }
            let Command::Steps(Steps { place, steps }) = command else {
                panic!("a door sends steps")
            };
            let answer = match (&*place, &steps[0]) {
                ("a", Step::Scan(0)) => {
                    Answer::List(vec![Answer::Number(5), Answer::text("ak"), Answer::text("ax")])
                }
                (_, Step::Scan(_)) => Answer::List(vec![Answer::Number(0)]),
                _ => Answer::Number(10),
            };
            asked.lock().expect("no panic").push((place, steps[0].clone()));
            let mut text = String::new();
            answer.write(&mut text);
            text
        }

        fn called(kept: &str) -> &str {
            &kept[1..]
        }

        fn places(&self) -> Vec<Option<String>> {
            [Some("a"), None, Some("c"), Some("d")].map(|place| place.map(str::to_owned)).into()
        }

        fn keeps(&self, _: u16) -> Option<Term> {
            None
        }

        async fn parts(&self) -> Vec<Part> {
            Vec::new()
        }
    }

    fn door(bytes_max: usize) -> Door<Parts> {
        let (persister, end) =
            (Persister::new().limited(bytes_max), Network::new(1, Latency::None).make_end("me"));
        let raft = Raft::make(vec![end.client()], 0, persister.clone(), apply_channel().0);
        let informant = Informant { name: "me".into(), raft, persister, redis: None };
        let manners = Manners { redirect: false, answer_max: std::time::Duration::from_secs(1) };
        Door::new(Parts::default(), informant, manners, Arc::default())
    }

    fn soon() -> Instant {
        Instant::now() + std::time::Duration::from_secs(1)
    }

    /// Goal: a scan comes to every part once, and to an end; and a pattern is for keys as their client knows them.
    #[tokio::test(start_paused = true)]
    async fn a_scan_goes_through_all_parts() {
        let (door, mut cursor) = (door(0), 0);
        for keys in [vec![Answer::text("k")], Vec::new(), Vec::new(), Vec::new()] {
            let Answer::List(answer) =
                door.survey(Survey::Scan(cursor, "k*".into()), Instant::now()).await
            else {
                panic!("a list")
            };
            assert_eq!(answer[1], Answer::List(keys));
            let Answer::Text(next) = &answer[0] else { panic!("it says where to go on") };
            cursor = next.parse().expect("a number");
        }
        assert_eq!(cursor, 0, "that was all");
        // That part has gone to another group meanwhile.
        door.survey(Survey::Scan((1 << SLOT_BITS) + 7, "*".into()), Instant::now()).await;
        let asked = door.store.asked.lock().expect("no panic").clone();
        let expected = [("a", 0), ("a", 5), ("c", 0), ("d", 0), ("c", 0)]
            .map(|(place, slot)| (place.to_owned(), Step::Scan(slot)));
        assert_eq!(asked, expected);
    }

    /// Goal: a client that looks for a server to write to by `INFO` finds it. Method: a server alone that passes
    /// nothing on, before and after its election; and one that does.
    #[tokio::test(start_paused = true)]
    async fn only_a_leader_is_a_master() {
        let mut door = door(0);
        let info = async |door: &Door<Parts>, section: &str| {
            let answer = door.survey(Survey::Info(vec![section.into()]), Instant::now()).await;
            let Answer::Text(answer) = answer else { panic!("it is text") };
            answer
        };
        assert!(info(&door, "all").await.contains("\r\nrole:master\r\n"));
        door.manners.redirect = true;
        for role in ["slave", "master"] {
            let answer = info(&door, "replication").await;
            assert!(answer.starts_with(&format!("# Replication\r\nrole:{role}\r\n")), "{answer}");
            let mut state = door.informant.raft.watch_state();
            state.wait_for(|(_, is_leader)| *is_leader).await.expect("it lives");
        }
    }

    /// Goal: a store refuses what does not fit, and nothing else.
    #[tokio::test(start_paused = true)]
    async fn a_store_is_full_when_the_new_value_does_not_fit() {
        let [door, mut silent] = [40, 40].map(door);
        assert_eq!(door.is_full("a", 10, soon()).await, Some(false), "30 of 40 bytes are taken");
        assert_eq!(door.is_full("a", 11, soon()).await, Some(true));
        assert_eq!(door.is_full("b", 11, soon()).await, Some(false), "another group keeps that");
        silent.store.is_silent = true;
        assert_eq!(silent.is_full("a", 10, soon()).await, None, "nobody says how full it is");
    }

    /// Goal: a store that has more than it may can be emptied, and read. Method: 30 bytes where there is room for 20.
    #[tokio::test(start_paused = true)]
    async fn what_needs_no_room_is_done_in_a_full_store() {
        let door = Arc::new(door(20));
        door.written.store(100, Ordering::Relaxed);
        let (mut client, server) = tokio::io::duplex(1 << 10);
        tokio::spawn(door.converse(Box::new(server)));
        client.write_all(b"DEL a\r\nSET a 1\r\nQUIT\r\n").await.expect("room");
        let mut answers = String::new();
        client.read_to_string(&mut answers).await.expect("it answers, and hangs up");
        assert!(answers.starts_with(":10\r\n-OOM "), "{answers}");
    }

    /// Goal: a client that writes one value after the other does not fill a store beyond its limit, though its server
    /// hears late of what it has passed on. Method: one that hears of nothing; the group stores 30 bytes.
    #[tokio::test(start_paused = true)]
    async fn what_was_passed_on_takes_room() {
        let door = Arc::new(door(100));
        let (mut client, server) = tokio::io::duplex(1 << 10);
        tokio::spawn(door.clone().converse(Box::new(server)));
        for (key, asked) in [("a", 0), ("b", 0), ("c", 3), ("d", 3), ("a", 6)] {
            let said = format!("SET {} {}\r\n", key.repeat(20), "v".repeat(20));
            client.write_all(said.as_bytes()).await.expect("room");
            client.read_u8().await.expect("an answer");
            while client.read_u8().await.expect("an answer") != b'\n' {}
            let steps = door.store.asked.lock().expect("no panic");
            assert_eq!(
                steps.iter().filter(|(_, step)| *step == Step::Bytes).count(),
                asked,
                "{key}"
            );
        }
    }
}
