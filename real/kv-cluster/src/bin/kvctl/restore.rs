//! `kvctl restore`, and the restore that `kvctl cluster` performs on a copied folder.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use anyhow::{Context, anyhow};
use clap::Args;
use raft_disk::DirectoryContents;
use raft_durable::{RestoreError, RestoreReport, is_unrecovered_copy};
use serde_json::json;

use crate::ConnectionArgs;

#[derive(Args)]
pub(crate) struct Arguments {
    /// A new folder, in which the directories 0, 1 and so on are created, one for each server
    #[arg(value_name = "OUT", value_parser = server_process::paths())]
    out: PathBuf,
    /// Data directories of one group, or copies of them; name all that you have
    #[arg(value_name = "DIR", required = true, value_parser = server_process::paths())]
    inputs: Vec<PathBuf>,
}

pub(crate) fn run(connection: &ConnectionArgs, arguments: &Arguments) -> anyhow::Result<()> {
    let Arguments { out, inputs } = arguments;
    let report = restore(out, inputs)?;
    let directories: Vec<_> =
        (0..report.servers).map(|id| out.join(id.to_string()).display().to_string()).collect();
    let result = json!({
        "source": report.source.display().to_string(),
        "is_complete": report.is_complete(),
        "is_size_recorded": report.is_size_recorded,
        "directories": directories,
    });
    connection.print_result(&result, || {
        format!(
            "{}\nStart the group's servers on {}, in the order of their ids.",
            describe(&report),
            directories.join(", ")
        )
    })
}

/// Restores a group of any of our servers, whose name and cluster the directories record.
fn restore(out: &Path, inputs: &[PathBuf]) -> anyhow::Result<RestoreReport> {
    let first = inputs.iter().find_map(|input| DirectoryContents::read(input).transpose());
    let owner = first.ok_or(RestoreError::NoData)?.map_err(RestoreError::from)?.owner;
    let (group, cluster) = server_process::parse_owner(&owner).ok_or_else(|| {
        anyhow!(
            "this is the data of {owner}; restore your own service with `raft_durable::restore`"
        )
    })?;
    Ok(raft_durable::restore(out, inputs, |id| server_process::owner(group, id, cluster))?)
}

fn describe(report: &RestoreReport) -> String {
    let RestoreReport { source, last_index, servers, intact_servers, .. } = report;
    let mut lines = vec![format!(
        "Took the most up-to-date log, which is in {} and ends at index {last_index}.",
        source.display()
    )];
    if !report.is_size_recorded {
        lines.push(format!(
            "Data format 1 does not record the group's size, so it is taken to be {servers}, one \
             server for each directory. If it is not, repeat this with one for each server."
        ));
    }
    lines.push(if report.is_complete() {
        let subject = if report.is_size_recorded { "The" } else { "If that size is right, the" };
        format!(
            "{subject} result has every write that was acknowledged before the oldest of these \
             directories was stopped or copied."
        )
    } else {
        format!(
            "The result may lack acknowledged writes, because these directories are known to be \
             intact for only {intact_servers} of the {servers} servers, and not for a majority."
        )
    });
    lines.join("\n")
}

/// Restores the group whose directories are `NAME-0`, `NAME-1` and so on in `folder`, if all of them
/// are copies. The copies move to the folder `NAME-before-restore`.
///
/// The new directories get the name `NAME-restored` once they are complete. So after a crash, the
/// next call either starts again or moves the remaining ones into place.
pub(crate) fn restore_in_place(folder: &Path, name: &str, servers: u16) -> anyhow::Result<()> {
    let path = |suffix: &str| folder.join(format!("{name}-{suffix}"));
    let [unfinished, finished, copies] = ["restoring", "restored", "before-restore"].map(path);
    let directories: Vec<_> = (0..servers).map(|id| path(&id.to_string())).collect();
    if !finished.exists() && directories.iter().all(|directory| is_unrecovered_copy(directory)) {
        remove_if_present(&unfinished)?;
        let report = restore(&unfinished, &directories)?;
        remove_if_present(&copies)?;
        rename_durably(&unfinished, &finished)?;
        println!(
            "All directories of {name} are copies, so they are restored. They stay in {} until \
             this happens again.\n{}\n",
            copies.display(),
            describe(&report)
        );
    }
    if !finished.exists() {
        return Ok(());
    }
    fs::create_dir_all(&copies)?;
    for (id, directory) in directories.iter().enumerate() {
        let new = finished.join(id.to_string());
        if new.exists() {
            if directory.exists() {
                rename_durably(directory, &copies.join(id.to_string()))?;
            }
            rename_durably(&new, directory)?;
        }
    }
    fs::remove_dir(&finished).with_context(|| format!("cannot remove {}", finished.display()))
}

fn remove_if_present(folder: &Path) -> anyhow::Result<()> {
    let removed = if folder.exists() { fs::remove_dir_all(folder) } else { Ok(()) };
    removed.with_context(|| format!("cannot remove {}", folder.display()))
}

fn rename_durably(from: &Path, to: &Path) -> anyhow::Result<()> {
    let rename = || -> io::Result<()> {
        fs::rename(from, to)?;
        let mut parents = [to, from].into_iter().filter_map(Path::parent);
        parents.try_for_each(|parent| File::open(parent)?.sync_all())
    };
    rename().with_context(|| format!("cannot move {} to {}", from.display(), to.display()))
}
