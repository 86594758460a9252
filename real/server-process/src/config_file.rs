//! Reads the configuration file. Each of its settings becomes a flag that is inserted before the
//! command line's arguments, unless the command line already contains that flag.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use anyhow::anyhow;
use clap::error::{ContextKind, ContextValue};
use toml::{Table, Value};

use crate::{Usage, settings::expand_tilde};

const CONFIG_FLAG: &str = "--config";
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The command line combined with the configuration file.
pub(crate) struct MergedArgs {
    /// A command line that includes the file's settings as flags.
    pub(crate) command_line: Vec<OsString>,
    /// The file's path, and the flags that came from it.
    file: Option<(PathBuf, Vec<String>)>,
}

impl MergedArgs {
    /// Converts an error from parsing the arguments. If the invalid flag came from the
    /// configuration file, the message includes the file's path.
    pub(crate) fn explain_parse_error(&self, error: clap::Error) -> anyhow::Error {
        let Some(ContextValue::String(argument)) = error.get(ContextKind::InvalidArg) else {
            return error.into();
        };
        let flag = argument.split([' ', '=']).next();
        match &self.file {
            Some((path, flags)) if flags.iter().any(|name| Some(&**name) == flag) => {
                let text = error.render().to_string();
                let text = text.split("\n\nUsage:").next().unwrap_or_default();
                file_error(path, &text.trim_start_matches("error: ").trim_end()).into()
            }
            _ => error.into(),
        }
    }
}

/// Adds the settings from the configuration file to a command line, if it has a `--config` flag.
///
/// # Errors
/// Returns an error if the file cannot be read or is not a table of settings.
pub(crate) fn merge_config_file_args(command_line: Vec<OsString>) -> Result<MergedArgs, Usage> {
    let is_flag = |flag: &str, arg: &OsString| {
        arg.to_str()
            .and_then(|arg| arg.strip_prefix(flag))
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
    };
    // Arguments after `--` are not flags.
    let flags = command_line.split(|arg| arg == "--").next().unwrap_or_default();
    let position = flags.iter().position(|arg| is_flag(CONFIG_FLAG, arg));
    let path =
        position.and_then(|at| match flags[at].to_str().and_then(|arg| arg.split_once('=')) {
            Some((_, path)) => Some(path.into()),
            None => flags.get(at + 1).cloned(),
        });
    let Some(path) = path else { return Ok(MergedArgs { command_line, file: None }) };
    let path = expand_tilde(path.into()).map_err(|problem| Usage(problem.into()))?;
    let mut args: Vec<OsString> = command_line.iter().take(1).cloned().collect();
    let mut names = Vec::new();
    for (name, value) in read_toml_table(&path)? {
        let flag = format!("--{name}");
        if !flags.iter().any(|arg| is_flag(&flag, arg)) {
            args.extend(
                to_flag(flag.clone(), &value).map_err(|problem| file_error(&path, &problem))?,
            );
            names.push(flag);
        }
    }
    args.extend(command_line.into_iter().skip(1));
    Ok(MergedArgs { command_line: args, file: Some((path, names)) })
}

fn read_toml_table(path: &Path) -> Result<Table, Usage> {
    let text = plain_text::read(path, FILE_BYTES_MAX).map_err(|error| file_error(path, &error))?;
    text.parse().map_err(|error| file_error(path, &error))
}

fn file_error(path: &Path, problem: &dyn std::fmt::Display) -> Usage {
    Usage(format!("{}: {problem}", path.display()))
}

/// Converts a setting from the file to a command-line flag. Returns `None` for the value `false`,
/// which needs no flag.
fn to_flag(flag: String, value: &Value) -> anyhow::Result<Option<OsString>> {
    Ok(match value {
        Value::Boolean(false) => None,
        Value::Boolean(true) => Some(flag.into()),
        Value::Array(values) => {
            let texts: Option<Vec<&str>> = values.iter().map(Value::as_str).collect();
            let texts = texts.ok_or_else(|| anyhow!("{} must be a list of strings", &flag[2..]))?;
            Some(format!("{flag}={}", texts.join(",")).into())
        }
        Value::String(text) => Some(format!("{flag}={text}").into()),
        Value::Integer(number) => Some(format!("{flag}={number}").into()),
        _ => {
            return Err(anyhow!(
                "{} must be a string, an integer, a boolean or a list",
                &flag[2..]
            ));
        }
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_flag_overrides_the_file() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, "id = 1\npeers = ['a:1', 'b:2']\ninsecure = true\nversion = false\n")
            .expect("the file can be written");
        let path = file.path().to_str().expect("UTF-8");
        for config in [&["--config", path][..], &[&format!("--config={path}")]] {
            let command_line = [&["kvserver"], config, &["--id=2"]].concat();
            let merged = merge_config_file_args(command_line.iter().map(OsString::from).collect())
                .expect("it is TOML")
                .command_line;
            let merged: Vec<&str> = merged.iter().filter_map(|arg| arg.to_str()).collect();
            assert_eq!(merged[..3], ["kvserver", "--insecure", "--peers=a:1,b:2"]);
            assert_eq!(merged[3..], command_line[1..]);
        }
    }

    #[test]
    fn config_after_two_dashes_is_not_a_flag() {
        let command_line: Vec<OsString> =
            ["kvctl", "put", "--", "--config", "no.such.file"].map(Into::into).into();
        assert_eq!(
            merge_config_file_args(command_line.clone()).expect("nothing is read").command_line,
            command_line
        );
    }
}
