//! Follows a key through the moves of its shard. A group's reply to a controller that contains the
//! key is a freeze, and a controller's request that contains it is an install.

use trace::gid_of;

use crate::{
    Moment,
    calls::Call,
    causes::{self, Cause},
    contents::Entry,
    evidence::{Evidence, Findings},
};

/// How many copies of a shard a diagnosis shows.
const SHOWN_COPIES_MAX: usize = 4;

/// A message between a controller and a group that contains a key's value.
pub(super) struct ShardCopy<'a> {
    pub(super) at: Moment,
    controller: &'a str,
    pub(super) gid: u64,
    /// Whether the group receives the copy. Otherwise the group hands it out.
    pub(super) is_install: bool,
    /// Whether the copy is an install, and a committed log entry of the group contains it.
    pub(super) is_committed: bool,
    version: u64,
}

impl Evidence<'_> {
    /// Returns the copies of a key before `until`, without the installs that were refused.
    pub(super) fn copies_of(&self, key: &str, until: Moment) -> Vec<ShardCopy<'_>> {
        let messages = self.contents.transfers.iter().take_while(|message| message.at < until);
        let copies = messages.filter_map(|message| {
            let is_install = gid_of(message.to).is_some();
            let (controller, server) =
                if is_install { (message.from, message.to) } else { (message.to, message.from) };
            let (gid, version) = (gid_of(server)?, self.version_in_table(&message.bytes, key)?);
            let log = self.contents.log(server).filter(|_| is_install);
            let later = log.map_or(&[][..], |log| {
                &log.entries[log.entries.partition_point(|entry| entry.at < message.at)..]
            });
            let is_copy = |entry: &&Entry<'_>| {
                entry.server == server && self.version_in_table(&entry.bytes, key) == Some(version)
            };
            let mut logged = later.iter().filter(is_copy);
            let is_refused = log.is_some()
                && (later.first().is_some_and(|entry| entry.server != server)
                    || (self.is_answered_before(message.at, later.first())
                        && logged.clone().next().is_none()));
            (!is_refused).then(|| ShardCopy {
                at: message.at,
                controller,
                gid,
                is_install,
                is_committed: logged.any(|entry| entry.committed.is_some()),
                version,
            })
        });
        copies.collect()
    }

    /// Returns whether the request that arrived at `arrival` was answered before the group's `next`
    /// log entry was sent.
    fn is_answered_before(&self, arrival: Moment, next: Option<&Entry<'_>>) -> bool {
        let request = self.messages.message_of_event(&self.trace.events[arrival.event]);
        let replied = request.and_then(|request| request.replied);
        replied.is_some_and(|replied| next.is_none_or(|entry| replied <= entry.at.event))
    }

    /// Adds lines for the last few copies of a key.
    pub(super) fn describe_copies(
        &self,
        key: &str,
        copies: &[ShardCopy<'_>],
        findings: &mut Findings,
    ) {
        let shard = self.shards.shard_of_key(key);
        // A controller repeats a step while it looks for the leader. Only the last attempt is
        // shown.
        let mut steps: Vec<_> = copies.iter().rev().collect();
        steps.dedup_by_key(|copy| (copy.controller, copy.gid, copy.is_install, copy.version));
        for ShardCopy { at, controller, gid, is_install, version, .. } in
            steps.into_iter().take(SHOWN_COPIES_MAX)
        {
            let step = if *is_install {
                format!("install: {controller} sends shard {shard} to group {gid}")
            } else {
                format!("freeze: {controller} gets shard {shard} from group {gid}")
            };
            findings.add_line(*at, format!("{step}, with the value of version {version}"));
        }
    }

    /// Adds lines for the key's copies between `put` and `call`. Returns whether its shard has
    /// moved.
    pub(super) fn describe_moves(
        &self,
        put: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> bool {
        let mut copies = self.copies_of(call.key, call.answer_sent_at().unwrap_or(self.end));
        copies.retain(|copy| copy.at > put.at);
        self.describe_copies(call.key, &copies, findings);
        !copies.is_empty()
            || put.answering_server().map(gid_of) != call.answering_server().map(gid_of)
    }

    /// Returns whether a shard's values can be found in messages. Only then does it prove anything
    /// that no message has them.
    pub(super) fn can_recognize_copies(&self) -> bool {
        let is_from_controller =
            |change: &Call<'_>| change.is_change() && change.group_requests().next().is_some();
        let mut puts = self.calls.iter().filter(|call| call.is_write()).take(20);
        !self.calls.iter().any(is_from_controller)
            || puts.any(|put| !self.copies_of(put.key, self.end).is_empty())
    }

    /// Checks whether the moves of the key's shard explain why `call` does not see `put`.
    pub(super) fn diagnose_loss_in_move(
        &self,
        put: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (writer, reader) =
            (gid_of(put.answering_server()?)?, gid_of(call.answering_server()?)?);
        let (written, observed) = (put.next_version()?, call.observed_version()?);
        let (shard, copies) =
            (self.shards.shard_of_key(call.key), self.copies_of(call.key, call.answer_sent_at()?));
        let Some(last) = copies.iter().rfind(|copy| copy.gid == reader) else {
            if writer == reader || !self.can_recognize_copies() {
                return None;
            }
            let gap = match copies.last() {
                Some(copy) if !copy.is_install => format!(
                    "{} got the key from group {}, but has installed it nowhere",
                    copy.controller, copy.gid
                ),
                last => format!(
                    "no controller has got the key from group {}, which had it last",
                    last.map_or(writer, |copy| copy.gid)
                ),
            };
            findings.add_line(call.answer_sent_at()?, gap);
            return Some(causes::served_without_install(reader, shard));
        };
        if !last.is_install {
            // The shard may have come back without the key, in an install that cannot be seen.
            let is_away = self.shards.owner(u64::MAX, shard) != reader
                && !self.shards.moves(shard).iter().any(|step| {
                    step.to == reader
                        && self.shards.configuration_first_seen_at(step.num) > Some(last.at)
                });
            self.describe_copies(call.key, std::slice::from_ref(last), findings);
            return is_away.then(|| causes::frozen_shard_served(reader, shard));
        }
        if last.version >= written || last.version != observed {
            return None;
        }
        let had_put = |copy: &ShardCopy<'_>| copy.gid == reader && copy.version >= written;
        if (writer == reader && put.answer_sent_at()? < last.at) || copies.iter().any(had_put) {
            return Some(causes::old_install_applied(reader, shard));
        }
        let freeze = copies
            .iter()
            .rfind(|copy| copy.gid == writer && !copy.is_install && copy.version == observed)?;
        let is_never_copied = copies.iter().all(|copy| copy.version < written);
        (writer != reader && is_never_copied).then(|| {
            self.describe_copies(call.key, std::slice::from_ref(freeze), findings);
            causes::put_after_freeze(writer, shard)
        })
    }
}
