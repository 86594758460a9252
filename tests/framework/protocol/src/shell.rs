//! Names in commands that are printed to be typed: what is shown runs as it stands, whatever a folder is called.

use std::{env, path::Path};

/// What a shell takes as it is, other than letters and digits. A `~` at the beginning it does not; letters of other scripts it does.
const PLAIN: &str = "/._-+:,@%";

/// A value as one word for a shell; in quotes where it needs them.
#[must_use]
pub fn word(value: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || PLAIN.contains(c);
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    format!("'{}'", value.replace('\'', r"'\''"))
}

/// A path likewise. What is no UTF-8 in it cannot be shown.
#[must_use]
pub fn path(path: &Path) -> String {
    word(&path.to_string_lossy())
}

/// What a printed `make` line ends with if this is a run with another solution, in processes of their own, or on simulated disks; empty if not.
/// `make RAFT=folder` informs its programs by the environment, and likewise the others.
#[must_use]
pub fn other_solutions() -> String {
    variables(|name| env::var(name).ok())
}

fn variables(given: impl Fn(&str) -> Option<String>) -> String {
    let variable =
        |name: &str| Some(format!(" {name}={}", word(&given(name).filter(|value| !value.is_empty())?)));
    ["RAFT", "KVRAFT", "SHARDCTRLER", "SHARDKV", "ISOLATE", "DISK"].into_iter().filter_map(variable).collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_reads_what_was_meant() {
        for value in
            ["target/lab/x-1.jsonl", "über", "pa ths/it's \"ü\"", "$HOME `x` \\ * ~", "'", "", "a\nb", "#x"]
        {
            let typed = format!("printf %s {}", word(value));
            let output = Command::new("sh").args(["-c", &typed]).output().expect("there is a shell");
            assert_eq!(String::from_utf8_lossy(&output.stdout), value, "{typed}");
        }
    }

    /// Goal: a printed line runs the same solutions again. Method: all variables that `make` knows for that, and then one of them and an empty one.
    #[test]
    fn other_solutions_are_asked_for_again() {
        let all =
            " RAFT=raft KVRAFT=kvraft SHARDCTRLER=shardctrler SHARDKV=shardkv ISOLATE=isolate DISK=disk";
        assert_eq!(variables(|name| Some(name.to_lowercase())), all);
        let one = |name: &str| match name {
            "RAFT" => Some("my raft".to_owned()),
            "DISK" => Some(String::new()),
            _ => None,
        };
        assert_eq!(variables(one), " RAFT='my raft'");
    }

    #[test]
    fn plain_names_stay_as_they_are() {
        assert_eq!(
            path(Path::new("target/lab/2A-TestReElection2A-7.jsonl")),
            "target/lab/2A-TestReElection2A-7.jsonl"
        );
    }
}
