//! `mrsequential APP FILE...` runs the whole job in one process. As in the course, this program is
//! provided. The tests compare your results with its output in `mr-out-0`.

use std::{
    env,
    fs::File,
    io::{BufWriter, Write},
};

use anyhow::{Result, ensure};
use mapreduce::{Values, apps};

fn main() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    ensure!(
        arguments.len() >= 2 && !arguments.iter().any(|argument| argument.starts_with('-')),
        "usage: mrsequential APP FILE... (without options)\n{}",
        apps::list()
    );
    let app = apps::application(&arguments[0])?;

    let mut pairs: Vec<(String, String)> = Vec::new();
    for file in &arguments[1..] {
        let contents = app.read_input(file)?;
        app.map(file, &contents, &mut |key, value| pairs.push((key.to_owned(), value.to_owned())));
    }

    // Sorting puts all pairs with the same key next to each other.
    pairs.sort_unstable();

    let mut out = BufWriter::new(File::create("mr-out-0")?);
    for group in pairs.chunk_by(|one, next| one.0 == next.0) {
        let key = &group[0].0;
        let values: Values = group.iter().map(|(_, value)| &**value).collect();
        writeln!(out, "{key} {}", app.reduce(key, &values))?;
    }
    Ok(out.flush()?)
}
