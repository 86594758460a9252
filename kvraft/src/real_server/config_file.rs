//! A configuration file: what it says counts as if it had been said on the command line, before all that was.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::error::{ContextKind, ContextValue};
use toml::{Table, Value};

use super::{Usage, settings::at_home};

const FLAG: &str = "--config";
const FILE_BYTES_MAX: u64 = 1 << 20;

/// What was said, wherever.
pub(super) struct Said {
    /// As if all of it had been said on the command line.
    pub(super) line: Vec<OsString>,
    /// The file, and the flags that only it has.
    file: Option<(PathBuf, Vec<String>)>,
}

impl Said {
    /// What is wrong, with the name of the file if it stands there.
    pub(super) fn blame(&self, error: clap::Error) -> anyhow::Error {
        let Some(ContextValue::String(argument)) = error.get(ContextKind::InvalidArg) else {
            return error.into();
        };
        let flag = argument.split([' ', '=']).next();
        match &self.file {
            Some((path, flags)) if flags.iter().any(|said| Some(&**said) == flag) => {
                let text = error.render().to_string();
                let text = text.split("\n\nUsage:").next().unwrap_or_default();
                wrong(path, &text.trim_start_matches("error: ").trim_end()).into()
            }
            _ => error.into(),
        }
    }
}

/// The command line, with what only the file named by `--config` says.
///
/// # Errors
/// If there is no such file, or it is not a list of flags.
pub(super) fn completed(line: Vec<OsString>) -> Result<Said, Usage> {
    let said = |flag: &str, word: &OsString| {
        word.to_str()
            .and_then(|word| word.strip_prefix(flag))
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
    };
    // What follows two dashes are no flags.
    let flags = line.split(|word| word == "--").next().unwrap_or_default();
    let place = flags.iter().position(|word| said(FLAG, word));
    let path =
        place.and_then(|at| match flags[at].to_str().and_then(|word| word.split_once('=')) {
            Some((_, path)) => Some(path.into()),
            None => flags.get(at + 1).cloned(),
        });
    let Some(path) = path else { return Ok(Said { line, file: None }) };
    let path = at_home(path.into()).map_err(|problem| Usage(problem.into()))?;
    let mut words: Vec<OsString> = line.iter().take(1).cloned().collect();
    let mut names = Vec::new();
    for (name, value) in read(&path)? {
        let flag = format!("--{name}");
        if !flags.iter().any(|word| said(&flag, word)) {
            words.extend(as_said(flag.clone(), &value).map_err(|problem| wrong(&path, &problem))?);
            names.push(flag);
        }
    }
    words.extend(line.into_iter().skip(1));
    Ok(Said { line: words, file: Some((path, names)) })
}

fn read(path: &Path) -> Result<Table, Usage> {
    let text = plain_text::read(path, FILE_BYTES_MAX).map_err(|error| wrong(path, &error))?;
    text.parse().map_err(|error| wrong(path, &error))
}

fn wrong(path: &Path, problem: &dyn std::fmt::Display) -> Usage {
    Usage(format!("{}: {problem}", path.display()))
}

fn as_said(flag: String, value: &Value) -> Result<Option<OsString>, String> {
    Ok(match value {
        Value::Boolean(false) => None,
        Value::Boolean(true) => Some(flag.into()),
        Value::Array(values) => {
            let texts: Option<Vec<&str>> = values.iter().map(Value::as_str).collect();
            let texts = texts.ok_or_else(|| format!("{} is no list of texts", &flag[2..]))?;
            Some(format!("{flag}={}", texts.join(",")).into())
        }
        Value::String(text) => Some(format!("{flag}={text}").into()),
        Value::Integer(number) => Some(format!("{flag}={number}").into()),
        _ => return Err(format!("{} is neither a text, nor a number, nor a list", &flag[2..])),
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_flag_counts_more_than_the_file() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, "id = 1\npeers = ['a:1', 'b:2']\ninsecure = true\nversion = false\n")
            .expect("written");
        let path = file.path().to_str().expect("UTF-8");
        for config in [&["--config", path][..], &[&format!("--config={path}")]] {
            let line = [&["kvserver"], config, &["--id=2"]].concat();
            let said =
                completed(line.iter().map(OsString::from).collect()).expect("it is TOML").line;
            let said: Vec<&str> = said.iter().filter_map(|word| word.to_str()).collect();
            assert_eq!(said[..3], ["kvserver", "--insecure", "--peers=a:1,b:2"]);
            assert_eq!(said[3..], line[1..]);
        }
    }

    #[test]
    fn what_follows_two_dashes_names_no_file() {
        let line: Vec<OsString> =
            ["kvctl", "put", "--", "--config", "no.such.file"].map(Into::into).into();
        assert_eq!(completed(line.clone()).expect("nothing is read").line, line);
    }
}
