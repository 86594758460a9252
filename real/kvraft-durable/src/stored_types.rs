//! Keeps a service from misreading its directory after one of its types has changed.
//!
//! The directory records the [layouts](labgob_layout) of the command, of the output, and of each
//! value in a snapshot, and also the tag of the log entries. Only a service's own code knows the
//! types in its snapshots, so the server [watches](labgob::watch) what `restore` decodes. It does so
//! before a snapshot with a new kind of value is saved, and after one has come from the leader. At
//! the next start, `restore` must decode each value with a layout that was recorded for its tag.

use std::{
    any::type_name,
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
};

use kvraft::type_checks::restore_or_panic;
use labgob::{
    DecodeError, Decoder, Tag, VariantDigest,
    watch::{SeenTypes, TagMode, watch},
};
use labgob_layout::check_layout_change;
use raft::log::Entry;
use raft_disk::Storage;

use crate::{
    DurableMachine,
    trial::{WriteSnapshot, restore_on_trial},
};

/// The end of the refusal of a changed command or output.
const UNDO_ADVICE: &str = "Undo the change, and add new variants only at the end";
/// The end of the refusal of a changed snapshot.
const KEEP_OLD_TYPE_ADVICE: &str =
    "Keep the old type, and let `restore` decode old snapshots with it";

/// The record of the types in a server's directory.
pub(crate) struct StoredTypes {
    persister: Storage,
    /// The tags in the snapshots that this process has restored on trial, or `None` before the
    /// first trial. The lock also guards the record of the snapshots' layouts.
    tried_tags: Mutex<Option<BTreeSet<u32>>>,
}

impl StoredTypes {
    /// Restores `machine` from the stored snapshot, if there is one. Returns `None` if the types
    /// need no record, because they are frozen or the storage has no directory.
    ///
    /// # Panics
    /// Panics if the service cannot read its data, or could misread it.
    pub(crate) fn open<S: DurableMachine>(persister: &Storage, machine: &mut S) -> Option<Self> {
        let snapshot = persister.read_snapshot();
        if S::HAS_FROZEN_FORMAT || persister.layout_directory().is_none() {
            if !snapshot.is_empty() {
                restore_or_panic(machine, &snapshot);
            }
            return None;
        }
        let types = StoredTypes { persister: persister.clone(), tried_tags: Mutex::default() };
        let checked = types.check_and_record(machine, &snapshot);
        checked.unwrap_or_else(|error| panic!("{}", types.message("refuses its data", &error)));
        Some(types)
    }

    /// Encodes a snapshot into the empty buffer `out`. If it is this process's first snapshot or
    /// contains a new kind of value, also restores it on trial and records its types.
    pub(crate) fn write_snapshot<S: DurableMachine>(
        &self,
        write: WriteSnapshot<S>,
        machine: &mut S,
        out: &mut Vec<u8>,
    ) {
        let ((), SeenTypes { encoded, .. }) = watch(TagMode::Check, || write(machine, out));
        let mut tried_tags = self.tried_tags.lock().unwrap_or_else(PoisonError::into_inner);
        if tried_tags.as_ref().is_some_and(|tried| encoded.is_subset(tried)) {
            return;
        }
        tried_tags.get_or_insert_default().extend(encoded);
        drop(tried_tags);
        out.clear();
        let ((), written) = VariantDigest::of_values_encoded_by(|| machine.snapshot(out));
        self.record_types_decoded_by::<S>(|| restore_on_trial(machine, out, written));
    }

    /// Calls `restore`, and records the types that it decodes from a new snapshot.
    pub(crate) fn record_types_decoded_by<S: DurableMachine>(&self, restore: impl FnOnce()) {
        let ((), seen) = watch(TagMode::Check, restore);
        let _lock = self.tried_tags.lock().unwrap_or_else(PoisonError::into_inner);
        // A new snapshot may differ from the earlier ones in any way.
        let layouts = self.snapshot_layouts::<S>(&seen, |_| Ok(()));
        let recorded = layouts.and_then(|layouts| self.record("snapshot", &layouts));
        recorded.unwrap_or_else(|error| panic!("{}", self.message("has failed", &error)));
    }

    /// Records nothing unless every check passes, so that the previous program can start again.
    fn check_and_record<S: DurableMachine>(
        &self,
        machine: &mut S,
        snapshot: &[u8],
    ) -> Result<(), String> {
        let recorded = |subject| self.persister.recorded_layout(subject);
        let (old_command, old_output) = (recorded("command")?, recorded("output")?);
        let command = check_layout_change::<S::Command>(old_command.as_deref(), S::SAME_BYTES_AS)
            .map_err(|change| with_advice(&change, UNDO_ADVICE))?;
        let output = check_layout_change::<S::Output>(old_output.as_deref(), S::SAME_BYTES_AS)
            .map_err(|change| with_advice(&change, UNDO_ADVICE))?;

        let (tag, old_tag) = (hexadecimal(entry_tag::<S>().bytes()), self.stored_entry_tag()?);
        let renamed = old_tag.iter().filter(|old| **old != tag);
        let mut lines: String = renamed.map(|old| constant_line("ENTRY", old)).collect();
        let seen = restore(machine, snapshot, &mut lines);
        if !lines.is_empty() {
            return Err(format!(
                "it was stored with other type tags. If you have only renamed or moved a type, or \
                 renamed the program, use these lines in your `impl StateMachine`:\n{lines}"
            ));
        }
        let seen = seen.map_err(|error| {
            format!("it cannot read its snapshot, perhaps because a type has changed: {error}")
        })?;
        let refuse = |change: String| Err(with_advice(&change, KEEP_OLD_TYPE_ADVICE));
        let values = self.snapshot_layouts::<S>(&seen, refuse)?;

        let old_values = recorded("snapshot")?.unwrap_or_default();
        let is_new_tag = |line: &str| line.starts_with("0x") && !old_values.contains(line);
        let has_data = old_tag.is_some() || !snapshot.is_empty();
        if has_data && old_output.is_none() || values.lines().any(is_new_tag) {
            let fact =
                "some types were not recorded, so this start assumes that they are unchanged";
            raft_durable::warn(&self.message("cannot check all its data", fact));
        }
        [("command", command), ("snapshot", values), ("tag", tag), ("output", output)]
            .iter()
            .try_for_each(|(subject, layout)| self.record(subject, layout))
    }

    /// Returns the tag of the entries in the log, or of those that the snapshot has replaced.
    fn stored_entry_tag(&self) -> Result<Option<String>, String> {
        let Some(record) = self.persister.raft_state().records.pop_front() else {
            let recorded = self.persister.recorded_layout("tag")?;
            return Ok(recorded.filter(|_| self.persister.snapshot_size() > 0));
        };
        let entry = Tag::new("raft::log::Entry").decode(&record);
        let Entry { command, .. } = entry.map_err(|error| error.to_string())?;
        Ok(command.first_chunk().copied().map(hexadecimal))
    }

    /// Returns the record of the snapshots' layouts, extended by the types in `seen`. It has a
    /// paragraph for each tag and layout. Calls `on_change` for each type that could misread all the
    /// layouts that are recorded for its tag.
    fn snapshot_layouts<S: DurableMachine>(
        &self,
        seen: &SeenTypes,
        on_change: impl Fn(String) -> Result<(), String>,
    ) -> Result<String, String> {
        let recorded = self.persister.recorded_layout("snapshot")?.unwrap_or_default();
        let old: Vec<_> = recorded.split_inclusive("\n\n").collect();
        let (mut kept, mut added) = (BTreeSet::from_iter(old.clone()), Vec::new());
        // The layout of the output already covers the session table.
        let values = seen.decoded.iter().filter(|((_, name), _)| Some(*name) != S::sessions_type());
        for ((tag, _), decoded) in values {
            let (heading, check) = (format!("{tag:#010x}\n"), decoded.check_layout_change);
            let layouts = old.iter().filter_map(|paragraph| {
                Some((paragraph, paragraph.strip_prefix(&heading)?.strip_suffix('\n')?))
            });
            let (mut is_readable, mut last_change) = (false, None);
            for (paragraph, layout) in layouts {
                match check(Some(layout), S::SAME_BYTES_AS) {
                    Ok(_) => {
                        is_readable = true;
                        // The new layout replaces one that it extends.
                        kept.remove(paragraph);
                    }
                    Err(change) => last_change = Some(change),
                }
            }
            last_change.filter(|_| !is_readable).map_or(Ok(()), &on_change)?;
            added.push(format!("{heading}{}\n", check(None, &[])?));
        }
        kept.extend(added.iter().map(String::as_str));
        Ok(kept.into_iter().collect())
    }

    /// Records a layout, and warns of any parts that no later start can check.
    fn record(&self, subject: &str, layout: &str) -> Result<(), String> {
        if labgob_layout::has_unknown_parts(layout) {
            let advice = format!(
                "a tuple hides the parts that are listed as unknown. Give its elements names, \
                 and declare with `SAME_BYTES_AS` that the bytes are unchanged:\n{layout}"
            );
            raft_durable::warn(
                &self.message(&format!("cannot check its whole {subject}"), &advice),
            );
        }
        self.persister.record_layout(subject, layout)
    }

    fn message(&self, predicate: &str, details: &str) -> String {
        let directory = self.persister.layout_directory().expect("`open` has checked this");
        format!("this service {predicate} in {}: {details}", directory.display())
    }
}

/// Restores `machine` unless the snapshot is empty, and returns the types that it has decoded. If
/// other tags are the cause of a failure, appends the code that selects the stored tags to `lines`.
fn restore<S: DurableMachine>(
    machine: &mut S,
    snapshot: &[u8],
    lines: &mut String,
) -> Result<SeenTypes, DecodeError> {
    if snapshot.is_empty() {
        return Ok(SeenTypes::default());
    }
    let mut restore = |mode| {
        let mut from = Decoder::new(snapshot);
        let (result, seen) = watch(mode, || machine.restore(&mut from));
        result.and_then(|()| from.finish()).map(|()| seen)
    };
    restore(TagMode::Check).inspect_err(|error| {
        // The first attempt stops at the first other tag, whereas this one finds them all.
        if let Ok(SeenTypes { decoded, .. }) = restore(TagMode::Ignore) {
            let renamed = decoded.iter().filter(|(_, decoded)| decoded.had_other_tag);
            lines.extend(renamed.map(|(&(tag, name), _)| lines_for_value::<S>(name, tag)));
        } else if let DecodeError::WrongType { type_name, found, .. } = *error {
            *lines += &lines_for_value::<S>(type_name, found);
        }
    })
}

/// Returns the code that gives `tag` to the value of type `name` in a snapshot.
fn lines_for_value<S: DurableMachine>(name: &str, tag: u32) -> String {
    if Some(name) == S::sessions_type() {
        return constant_line("SESSIONS", &format!("{tag:#010x}"));
    }
    let tag = format!("labgob::Tag::from_hash({tag:#010x})");
    format!(
        "    // In `snapshot`, encode the value of type {name} with:\n    \
         {tag}.encode_into(value, out)\n    \
         // In `restore`, decode it with:\n    \
         from.get_tagged({tag})\n"
    )
}

fn constant_line(name: &str, hash: &str) -> String {
    format!("    const {name}: Option<labgob::Tag> = Some(labgob::Tag::from_hash({hash}));\n")
}

fn with_advice(change: &str, advice: &str) -> String {
    format!(
        "{change}{advice}. If the bytes mean the same, add the layout's number to \
         `DurableMachine::SAME_BYTES_AS`"
    )
}

/// Returns the tag that the service gives its log entries. Their type is private to the lab.
fn entry_tag<S: DurableMachine>() -> Tag {
    let name = || format!("kvraft::rsm::Entry<{}>", type_name::<S::Command>()).leak();
    S::ENTRY.unwrap_or_else(|| Tag::new(name()))
}

fn hexadecimal(tag: [u8; 4]) -> String {
    format!("{:#010x}", u32::from_le_bytes(tag))
}
