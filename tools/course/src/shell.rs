//! Quotes values in printed commands, so that a command can be pasted into a shell whatever a
//! folder is called.

use std::{env, path::Path};

/// The characters that need no quoting, besides letters and digits of any script. `~` is missing
/// because a shell expands it at the start of a word.
const UNQUOTED_PUNCTUATION: &str = "/._-+:,@%";

/// Returns the value as one shell word, quoted if necessary.
#[must_use]
pub fn quote_word(value: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || UNQUOTED_PUNCTUATION.contains(c);
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    format!("'{}'", value.replace('\'', r"'\''"))
}

/// Returns the path as one shell word. Bytes that are not valid UTF-8 are replaced.
#[must_use]
pub fn quote_path(path: &Path) -> String {
    quote_word(&path.to_string_lossy())
}

/// Returns the variables to append to a printed `make` command if this run uses another solution,
/// isolated processes or simulated disks. Otherwise returns an empty string. `make` passes
/// `RAFT=folder` and the other variables to its programs in the environment.
#[must_use]
pub fn variables_for_make_command() -> String {
    format_make_variables(|name| env::var(name).ok())
}

/// Returns ` NAME=value` for each `make` variable that selects a solution, isolation or disks, and
/// for which `given` returns a non-empty value.
fn format_make_variables(given: impl Fn(&str) -> Option<String>) -> String {
    let variable = |name: String| {
        Some(format!(" {name}={}", quote_word(&given(&name).filter(|value| !value.is_empty())?)))
    };
    let crates = crate::replaceable_labs().map(|lab| lab.solution.to_uppercase());
    crates.chain(["ISOLATE", "DISK"].map(String::from)).filter_map(variable).collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_reads_a_quoted_value_unchanged() {
        for value in [
            "target/lab/x-1.jsonl",
            "über",
            "pa ths/it's \"ü\"",
            "$HOME `x` \\ * ~",
            "'",
            "",
            "a\nb",
            "#x",
        ] {
            let typed = format!("printf %s {}", quote_word(value));
            let output =
                Command::new("sh").args(["-c", &typed]).output().expect("there is a shell");
            assert_eq!(String::from_utf8_lossy(&output.stdout), value, "{typed}");
        }
    }

    /// A printed command repeats the `make` variables that select the solutions. The test first
    /// sets all of these variables. It then sets only two, one of them to an empty value.
    #[test]
    fn a_printed_command_repeats_the_solution_variables() {
        let all = " MAPREDUCE=mapreduce RAFT=raft KVRAFT=kvraft SHARDCTRLER=shardctrler \
            SHARDKV=shardkv KVSRV1=kvsrv1 KVRAFT1=kvraft1 SHARDKV1=shardkv1 ISOLATE=isolate DISK=disk";
        assert_eq!(format_make_variables(|name| Some(name.to_lowercase())), all);
        let one = |name: &str| match name {
            "RAFT" => Some("my raft".to_owned()),
            "DISK" => Some(String::new()),
            _ => None,
        };
        assert_eq!(format_make_variables(one), " RAFT='my raft'");
    }

    #[test]
    fn paths_without_special_characters_are_not_quoted() {
        assert_eq!(
            quote_path(Path::new("target/lab/2A-TestReElection2A-7.jsonl")),
            "target/lab/2A-TestReElection2A-7.jsonl"
        );
    }
}
