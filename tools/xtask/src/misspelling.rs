//! Warns about misspelt variables on the command line of `make`, such as `SEEED=1`.
//!
//! Other unknown names get no warning, because make also exports them to the environment, where
//! cargo or a solution may read them.

use xtask::targets;

use crate::process::print_to_stderr;

/// Prints a warning for each of these variables that looks misspelt.
pub(crate) fn warn_about<'a>(unknown: impl Iterator<Item = &'a str>) {
    for name in unknown {
        if let Some(meant) = similar_variable(name) {
            print_to_stderr(format_args!(
                "warning: the Makefile has no variable {name}; did you mean {meant}?"
            ));
        }
    }
}

fn similar_variable(name: &str) -> Option<String> {
    let examples = targets::all().flat_map(|target| target.variables).map(|(example, _)| example);
    let settings = examples.flat_map(|example| example.split(' '));
    let documented = settings.filter_map(|setting| Some(setting.split_once('=')?.0.to_owned()));
    let known = documented.chain(course::replaceable_labs().map(|lab| lab.solution.to_uppercase()));
    let name = name.to_uppercase();
    let edits_max = if name.len() > 6 { 2 } else { 1 };
    let nearest =
        known.map(|known| (edit_distance(name.as_bytes(), known.as_bytes()), known)).min();
    nearest.filter(|(edits, _)| *edits <= edits_max).map(|(_, known)| known)
}

/// Counts the letters that must be added, removed, replaced or swapped to turn one name into the
/// other. The driver cannot use a crate for this, because it is compiled without cargo.
fn edit_distance(one: &[u8], other: &[u8]) -> usize {
    let mut edits = vec![vec![0; other.len() + 1]; one.len() + 1];
    for i in 0..=one.len() {
        for j in 0..=other.len() {
            edits[i][j] = if i == 0 || j == 0 {
                i + j
            } else {
                let replaced = edits[i - 1][j - 1] + usize::from(one[i - 1] != other[j - 1]);
                replaced.min(edits[i - 1][j] + 1).min(edits[i][j - 1] + 1)
            };
            if i > 1 && j > 1 && [one[i - 1], one[i - 2]] == other[j - 2..j] {
                edits[i][j] = edits[i][j].min(edits[i - 2][j - 2] + 1);
            }
        }
    }
    edits[one.len()][other.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_resemble_ours_are_corrected() {
        for (typed, meant) in [
            ("SEEED", "SEED"),
            ("seed", "SEED"),
            ("TSET", "TEST"),
            ("ISOLATION", ""),
            ("ISOLATED", "ISOLATE"),
            ("SHARDCTRLR", "SHARDCTRLER"),
            ("HABITS", ""),
            ("CC", ""),
            ("PATH", ""),
            ("LAB_DRY_RUN", ""),
        ] {
            assert_eq!(similar_variable(typed).unwrap_or_default(), meant, "{typed}");
        }
    }
}
