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
    files::output_name,
    real_jobs::{
        contents::{self, Contents},
        input, ownership,
        workplace::{self, Held},
    },
};

/// Runs `app` over `files`, in their order, and writes `mr-out-0` in place of all results of an
/// earlier job.
///
/// # Errors
/// Fails if another job is running in this directory, if an input cannot be read or would be
/// overwritten by the result, or if the result cannot be written.
pub fn run(app: &dyn Application, files: &[PathBuf]) -> Result<()> {
    let _lock = workplace::lock_directory()?;
    // Do not use the combiner, because this is the reference implementation.
    let mut collector = Collector::new(app, false);
    let inputs = files.iter().map(|file| Input::look(file)).collect::<Result<Vec<_>>>()?;
    inputs.iter().try_for_each(|input| input.count(None).map(drop))?;
    ownership::check_inputs(&inputs)?;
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
    ownership::make_room()?;
    ownership::publish(pending)
}
