//! The target and the variables that `make` was given.

use std::{
    collections::BTreeMap,
    env,
    ffi::{OsStr, OsString},
    os::unix::ffi::OsStrExt,
    path::Path,
    process::Command,
};

use xtask::exit;

use crate::{
    misspelling,
    process::{CommandRunExt, Failure, Result},
};

/// One invocation of `make`: its target, its variables and its `ARGS`.
#[derive(Clone)]
pub(crate) struct MakeInvocation {
    pub(crate) target: String,
    variables: BTreeMap<String, OsString>,
    /// The value of `ARGS`, as the shell has split it.
    pub(crate) args: Vec<OsString>,
}

impl MakeInvocation {
    pub(crate) fn from_arguments() -> Result<Self> {
        let mut arguments = env::args_os().skip(1);
        let target =
            arguments.next().map_or("help".into(), |target| target.to_string_lossy().into_owned());
        let mut variables = BTreeMap::new();
        for setting in arguments.by_ref().take_while(|argument| argument != "--") {
            let bytes = setting.as_bytes();
            let Some(at) = bytes.iter().position(|byte| *byte == b'=') else {
                return Err(Failure::usage_error(
                    "usage: xtask TARGET [NAME=value ...] [-- ARGS ...]",
                ));
            };
            let name = String::from_utf8_lossy(&bytes[..at]).into_owned();
            variables.insert(name, expand_tilde(&bytes[at + 1..]));
        }
        let unknown = variables.remove("UNKNOWN").unwrap_or_default();
        misspelling::warn_about(unknown.to_string_lossy().split_whitespace());
        Ok(Self { target, variables, args: arguments.collect() })
    }

    /// Returns the value of a variable. An empty value counts as unset.
    pub(crate) fn get(&self, name: &str) -> Option<&OsStr> {
        self.variables.get(name).map(OsString::as_os_str).filter(|value| !value.is_empty())
    }

    /// Returns the value of a variable as text, which is empty if the variable is unset.
    pub(crate) fn variable_text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns whether a switch such as `CHECK=1` is on.
    pub(crate) fn is_on(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| value != "0")
    }

    /// Returns whether `ARGS` contains this option, with or without a value.
    pub(crate) fn has_arg(&self, option: &str) -> bool {
        self.args.iter().any(|arg| arg.to_string_lossy().split('=').next() == Some(option))
    }

    /// Returns the value of a variable such as `OUT`, or else that of its option `--out` in `ARGS`.
    pub(crate) fn variable_or_option(&self, name: &str) -> Option<&OsStr> {
        let option = format!("--{}", name.to_lowercase());
        let value_at =
            |index: usize| match self.args[index].as_bytes().strip_prefix(option.as_bytes())? {
                [] => self.args.get(index + 1).map(OsString::as_os_str),
                rest => rest.strip_prefix(b"=").map(OsStr::from_bytes),
            };
        self.get(name).or_else(|| (0..self.args.len()).find_map(value_at))
    }

    /// Returns the value of a variable, or fails with an example of the command.
    pub(crate) fn require(&self, name: &str, example: &str) -> Result<&OsStr> {
        self.get(name).ok_or_else(|| Failure::usage_error(format!("{name} is required: {example}")))
    }

    /// Fails if one of these variables names a missing file. This reports a typo before the user
    /// has waited for a build.
    pub(crate) fn check_paths(&self, names: &[&str]) -> Result {
        match names.iter().find(|name| self.get(name).is_some_and(|path| !Path::new(path).exists()))
        {
            // The files in a page's examples need not exist.
            Some(name) if !xtask::is_dry_run() => Err(Failure::usage_error(format!(
                "{name}={}: there is no such file or folder",
                self.variable_text(name)
            ))),
            _ => Ok(()),
        }
    }

    /// Turns each of these variables that is set into an option: `SEED=1` becomes `--seed=1`.
    /// The program that gets the option checks its value.
    pub(crate) fn variables_as_options(&self, names: &[&str]) -> Vec<OsString> {
        names
            .iter()
            .filter_map(|name| Some(format_option(&name.to_lowercase(), self.get(name)?)))
            .collect()
    }

    /// Returns the request with the flags of `go test` in `VERB` and `RUN` translated into the
    /// variables `RUN` (now only the pattern), `RUNS` and `VERBOSE`.
    pub(crate) fn with_go_test_flags_translated(&self) -> Result<Self> {
        let mut request = self.with_settings(&["RUN="]);
        for name in ["VERB", "RUN"] {
            let flags = self.variable_text(name);
            let variables = parse_go_test_flags(&flags).ok_or_else(|| {
                Failure::usage_error(format!(
                    "{name}={flags:?}: expected flags of `go test`, as in RUN=\"-run 3A\"; only \
                     -run PATTERN, -count N and -v are supported"
                ))
            })?;
            request.variables.extend(variables);
        }
        Ok(request)
    }

    /// Returns the request with these `NAME=value` settings, which override the user's.
    pub(crate) fn with_settings(&self, settings: &[&str]) -> Self {
        let mut request = self.clone();
        for (name, value) in settings.iter().filter_map(|setting| setting.split_once('=')) {
            if name == "ARGS" {
                request.args = value.split_whitespace().map(OsString::from).collect();
            } else {
                request.variables.insert(name.to_owned(), value.into());
            }
        }
        request
    }

    /// Returns the request with a value for `name`, unless the user has given one.
    pub(crate) fn with_default(&self, name: &str, value: &str) -> Self {
        if self.get(name).is_some() {
            self.clone()
        } else {
            self.with_settings(&[&format!("{name}={value}")])
        }
    }

    /// Runs other targets with the variables of this request, and stops at the first failure.
    pub(crate) fn run_targets(&self, targets: &[&str]) -> Result {
        let driver =
            env::current_exe().map_err(|error| Failure::new(exit::HARNESS_FAULT, error))?;
        let setting = |(name, value): (&String, &OsString)| {
            OsString::from_iter([name.as_ref(), "=".as_ref(), &**value])
        };
        targets.iter().try_for_each(|target| {
            let mut command = Command::new(&driver);
            command.arg(target).args(self.variables.iter().map(setting)).arg("--").args(&self.args);
            // Export the variables to the environment, as make does, because `lab` reads `RAFT` and
            // similar variables to print the command that replays a run.
            command.envs(&self.variables).env_remove("ARGS").run()
        })
    }
}

/// Returns `--name=value`.
pub(crate) fn format_option(name: &str, value: impl AsRef<OsStr>) -> OsString {
    let mut option = OsString::from(format!("--{name}="));
    option.push(value);
    option
}

/// Replaces a leading `~` with the home folder, which zsh and sh do not do in `RAFT=~/raft`.
fn expand_tilde(value: &[u8]) -> OsString {
    match (value, env::home_dir()) {
        ([b'~'] | [b'~', b'/', ..], Some(home)) => {
            OsString::from_iter([home.as_os_str(), OsStr::from_bytes(&value[1..])])
        }
        _ => OsStr::from_bytes(value).to_owned(),
    }
}

/// Returns a variable and its value for each flag, or `None` if a flag is not supported.
fn parse_go_test_flags(text: &str) -> Option<Vec<(String, OsString)>> {
    let (mut words, mut variables) = (text.split_whitespace(), Vec::new());
    while let Some(word) = words.next() {
        let (flag, value) = word.split_once('=').unzip();
        let (name, value) = match flag.unwrap_or(word) {
            "-run" | "--run" => ("RUN", value.or_else(|| words.next())?),
            "-count" | "--count" => ("RUNS", value.or_else(|| words.next())?),
            "-v" | "--v" => ("VERBOSE", value.unwrap_or("true")),
            _ => return None,
        };
        // The course's Makefile passes the text to a shell, which removes the quotes.
        let unquote = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
        let value = unquote('\'').or_else(|| unquote('"')).unwrap_or(value);
        variables.push((name.to_owned(), value.into()));
    }
    Some(variables)
}
