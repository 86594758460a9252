//! The checkpoint file, from which a restarted coordinator resumes its job.

use std::{
    fs::{self, File},
    hash::Hasher,
    io::{ErrorKind, Write},
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result, bail, ensure};
use labgob::Tag;
use rustc_hash::FxHasher;
use serde::{Deserialize, Serialize};

use crate::{Input, Task, files::Pending, real_jobs::workplace::Workplace};

/// The string that starts every checkpoint and identifies its format. A new format needs a string
/// that differs in more than one bit, so that a flipped bit cannot turn one into the other.
const MAGIC: &str = "6.824 MapReduce checkpoint 4";
/// Takes the place of `MAGIC` in checkpoints of an earlier release. They have the same format, but
/// their jobs have no private directory.
const MAGIC_WITHOUT_FOLDER: &str = "6.824 MapReduce checkpoint 2";

/// The tags of a checkpoint's parts, in order. They must never change.
const PART_TAGS: [Tag; 3] =
    [Tag::new("alloc::string::String"), Tag::new("u64"), Tag::new("bytes::bytes::Bytes")];
/// The tag of the encoded [`Saved`] value in the checkpoint's last part. It must never change.
const SAVED_JOB_TAG: Tag = Tag::new("mapreduce::checkpoint::Saved");

/// Identifies a job. Every field affects what the tasks do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) inputs: Vec<Input>,
    pub(crate) reduces: u32,
    pub(crate) split_bytes: Option<u64>,
}

/// A job and its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Saved {
    pub(crate) job: u64,
    pub(crate) plan: Plan,
    pub(crate) done: Vec<Task>,
    /// Whether the job has a directory of its own.
    #[serde(skip)]
    pub(crate) has_folder: bool,
}

/// A checkpoint file.
#[derive(Clone, Debug)]
pub(crate) struct Checkpoint {
    path: PathBuf,
}

impl Checkpoint {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path }
    }

    /// Loads an earlier coordinator's checkpoint, if there is one. Fails if it is for another job.
    pub(crate) fn load(&self, plan: &Plan) -> Result<Option<Saved>> {
        let shown = self.path.display();
        let bytes = match fs::read(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            bytes => bytes.with_context(|| format!("cannot read checkpoint {shown}"))?,
        };
        let advice = "remove it to start again";
        let Some(saved) = parse(&bytes) else {
            bail!("{shown} is damaged, or is not a checkpoint of this program; {advice}")
        };
        if let Some(difference) = describe_plan_difference(&saved.plan, plan) {
            bail!("checkpoint {shown} belongs to another job: {difference}; {advice}");
        }
        Ok(Some(saved))
    }

    /// Replaces the file atomically, after flushing the new contents to disk.
    pub(crate) fn save(&self, saved: &Saved, place: &Workplace) -> Result<()> {
        let shown = self.path.display();
        ensure!(
            self.path.file_name().is_some(),
            "{shown} is not a valid file name for a checkpoint"
        );
        ensure!(!self.path.is_dir(), "checkpoint {shown} is a directory");
        let mut pending = Pending::create(place.on_the_way_to(&self.path), self.path.clone())?;
        pending.file().write_all(&encode_checkpoint(saved)?)?;
        pending.file().sync_data()?;
        pending.publish()
    }

    /// Returns when the file was last saved or touched, or the distant past if that is unknown.
    pub(crate) fn modified(&self) -> SystemTime {
        fs::metadata(&self.path).and_then(|file| file.modified()).unwrap_or(UNIX_EPOCH)
    }

    /// Sets the file's modification time to now. A failure can at worst make the job run again.
    pub(crate) fn touch(&self) {
        File::open(&self.path).and_then(|file| file.set_modified(SystemTime::now())).ok();
    }

    pub(crate) fn remove(&self) -> Result<()> {
        fs::remove_file(&self.path)
            .with_context(|| format!("cannot remove checkpoint {}", self.path.display()))
    }
}

/// Encodes the contents of a checkpoint file: `MAGIC`, a checksum, and `saved`.
fn encode_checkpoint(saved: &Saved) -> Result<Vec<u8>> {
    let (body, mut out) = (SAVED_JOB_TAG.encode(saved)?, Vec::new());
    let [magic, sum, content] = PART_TAGS;
    magic.encode_into(MAGIC, &mut out)?;
    sum.encode_into(&checksum(&body), &mut out)?;
    content.encode_into(&bytes::Bytes::from(body), &mut out)?;
    Ok(out)
}

/// labgob detects structural damage but not a flipped bit in a number, so a checksum is needed.
fn checksum(body: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(body);
    hasher.finish()
}

/// Decodes a checkpoint file. Returns `None` if it is damaged or has an unknown format.
fn parse(bytes: &[u8]) -> Option<Saved> {
    let mut decoder = labgob::Decoder::new(bytes);
    let magic: String = decoder.get_tagged(PART_TAGS[0]).ok()?;
    let sum: u64 = decoder.get_tagged(PART_TAGS[1]).ok()?;
    let body: bytes::Bytes = decoder.get_tagged(PART_TAGS[2]).ok()?;
    decoder.finish().ok()?;
    let is_known = [MAGIC, MAGIC_WITHOUT_FOLDER].contains(&&*magic) && sum == checksum(&body);
    let saved: Saved = is_known.then(|| SAVED_JOB_TAG.decode(&body).ok())??;
    Some(Saved { has_folder: magic == MAGIC, ..saved })
}

/// Describes how the checkpoint's plan differs from this job's plan, or returns `None` if they are
/// equal.
fn describe_plan_difference(saved: &Plan, ours: &Plan) -> Option<String> {
    let names =
        |plan: &Plan| plan.inputs.iter().map(|input| input.file.clone()).collect::<Vec<_>>();
    if names(saved) != names(ours) {
        return Some(format!(
            "the checkpoint's {} input file(s) differ from this job's",
            saved.inputs.len()
        ));
    }
    if let Some((input, _)) = saved.inputs.iter().zip(&ours.inputs).find(|(a, b)| a != b) {
        return Some(format!(
            "{} has been changed since the checkpoint was written",
            crate::real_jobs::input::shown(&input.file)
        ));
    }
    if saved.reduces != ours.reduces {
        return Some(format!(
            "it has {} reducers, but this job has {}",
            saved.reduces, ours.reduces
        ));
    }
    (saved != ours).then(|| "the checkpoint was written with a different --split-bytes".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns an example of a saved job.
    fn example_saved_job() -> Saved {
        let input = Input { file: "a.txt".into(), bytes: 7, changed: 1 };
        let plan = Plan { inputs: vec![input], reduces: 3, split_bytes: None };
        Saved { job: 9, plan, done: vec![Task::Map(0), Task::Reduce(2)], has_folder: true }
    }

    /// A job started by an earlier release can be resumed. The test compares the tags with those
    /// that the release wrote.
    #[test]
    fn checkpoint_tags_are_unchanged() {
        let [magic, sum, content] = PART_TAGS;
        let tags = [magic, sum, content, SAVED_JOB_TAG].map(|tag| u32::from_le_bytes(tag.bytes()));
        assert_eq!(tags, [0xebf4_f5ba, 0xa373_c3b8, 0xae1d_b815, 0xab45_9fc6]);
    }

    /// A new version of `rustc-hash` may change its algorithm, and every existing checkpoint would
    /// then look damaged.
    #[test]
    #[cfg(target_pointer_width = "64")]
    fn the_checksum_is_unchanged() {
        assert_eq!(checksum(&(0..100).collect::<Vec<u8>>()), 18_106_461_963_655_112_935);
    }

    #[test]
    fn a_checkpoint_loads_only_for_its_own_job() {
        let folder = tempfile::tempdir().unwrap();
        let checkpoint = Checkpoint::new(folder.path().join("save"));
        assert_eq!(checkpoint.load(&example_saved_job().plan).unwrap(), None);
        let place = Workplace::of(folder.path(), 9);
        checkpoint.save(&example_saved_job(), &place).unwrap();
        assert_eq!(checkpoint.load(&example_saved_job().plan).unwrap(), Some(example_saved_job()));
        let error = |change: fn(&mut Plan)| {
            let mut plan = example_saved_job().plan;
            change(&mut plan);
            checkpoint.load(&plan).unwrap_err().to_string()
        };
        assert!(error(|plan| plan.reduces = 4).contains("it has 3 reducers, but this job has 4"));
        assert!(error(|plan| plan.inputs[0].file = "b".into()).contains("differ from this job's"));
        assert!(error(|plan| plan.inputs[0].changed = 2).contains("a.txt has been changed"));
        assert!(error(|plan| plan.split_bytes = Some(1)).contains("--split-bytes"));
        checkpoint.remove().unwrap();
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 0);
    }

    /// An unreadable checkpoint is not replaced by that of a new job. The test puts a directory at
    /// the checkpoint's path, which even root cannot read as a file.
    #[test]
    fn an_unreadable_checkpoint_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let error =
            Checkpoint::new(folder.path().into()).load(&example_saved_job().plan).unwrap_err();
        assert!(error.to_string().starts_with("cannot read checkpoint"), "{error}");
    }

    #[test]
    fn any_damage_is_noticed() {
        let bytes = encode_checkpoint(&example_saved_job()).unwrap();
        assert_eq!(parse(&bytes), Some(example_saved_job()));
        for index in 0..bytes.len() {
            assert_eq!(parse(&bytes[..index]), None, "cut at {index}");
            for bit in 0..8 {
                let mut damaged = bytes.clone();
                damaged[index] ^= 1 << bit;
                assert_eq!(parse(&damaged), None, "bit {bit} of byte {index}");
            }
        }
    }
}
