//! Runs a whole job in one process. Every other way of running the job must produce the same
//! results.

use std::{
    io::{BufWriter, Write},
    path::PathBuf,
};

use anyhow::{Context, Result};

use crate::{
    Application, Input, Split,
    collect::Collector,
    contents::{self, Contents},
    existing_files::{self, Name},
    files::output_name,
    input, intermediate,
    workplace::{self, Held},
};

/// Runs `app` over `files`, in their order, and writes `mr-out-0`. If `overwrite` is true, the
/// results and kept intermediate files of an earlier job are removed once that is complete.
///
/// # Errors
/// Fails if another job is running in this directory, if results exist and `overwrite` is false, if
/// an input cannot be read or would be overwritten, or if the result cannot be written.
pub fn run(app: &dyn Application, files: &[PathBuf], overwrite: bool) -> Result<()> {
    let _lock = workplace::lock_directory()?;
    // Do not use the combiner, because this is the reference implementation.
    let mut collector = Collector::new(app, false);
    let inputs = files.iter().map(|file| Input::look(file)).collect::<Result<Vec<_>>>()?;
    inputs.iter().try_for_each(|input| input.count(None).map(drop))?;
    removable_files_in_the_way(&inputs, overwrite)?;
    for file in files {
        let whole = Split { file: file.clone(), range: None };
        let Contents { text, note } = contents::read(file, &whole, app)?;
        if let Some(note) = note {
            eprintln!("note: {note}");
        }
        app.map(&input::shown(file), &text, &mut |key, value| collector.emit(key, value));
    }
    let name = output_name(0);
    let held = Held::begin(rand::random()).with_context(|| format!("cannot write {name}"))?;
    workplace::remove_dead(&held.place)?;
    let mut pending = held.place.begin(held.place.result(0))?;
    let mut out = BufWriter::new(pending.file());
    let cannot = || format!("cannot write {name}");
    for (key, values) in collector.partitions(1).into_iter().flatten() {
        writeln!(out, "{key} {}", app.reduce(key, values)).with_context(cannot)?;
    }
    out.flush().with_context(cannot)?;
    drop(out);
    // Look again, because files may have appeared while the job ran.
    existing_files::remove(&removable_files_in_the_way(&inputs, overwrite)?)?;
    pending.publish()
}

/// Returns the existing results and kept intermediate files. Fails unless the job may remove them.
fn removable_files_in_the_way(inputs: &[Input], overwrite: bool) -> Result<Vec<PathBuf>> {
    let files = existing_files::find(|file, name| {
        matches!(name, Name::Result { .. }) || intermediate::job_of(file).is_some()
    })?;
    existing_files::check_removable(&files, inputs, overwrite)?;
    Ok(files)
}
