//! `mrsequential APP FILE...` runs the whole job in one process. As in the course, this program is
//! provided. The tests compare your results with its output in `mr-out-0`.

use std::{
    env,
    fs::{self, File},
    io::{BufWriter, Write},
};

use anyhow::{Context, Result};
use mapreduce::{Values, apps};

fn main() -> Result<()> {
    let mut arguments = env::args().skip(1);
    let name = arguments
        .next()
        .with_context(|| format!("usage: mrsequential APP FILE...\n{}", apps::list()))?;
    let app = apps::application(&name)?;
    let mut pairs: Vec<(String, String)> = Vec::new();
    for file in arguments {
        let contents = fs::read(&file).with_context(|| format!("cannot read {file}"))?;
        app.map(&file, &contents, &mut |key, value| pairs.push((key.to_owned(), value.to_owned())));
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
