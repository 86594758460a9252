//! Finds the lines of a submission that are not in the workspace. `lab grade-all` uses them to
//! detect work copied from another student or from our solutions.

use std::{
    borrow::Cow,
    collections::{BTreeSet, HashSet},
    path::Path,
};

use handout::{Handout, HandoutScope, Lab};
use sha2::{Digest, Sha256};
use xtask::copy::alternative_solutions;

use super::{scratch::read_folder, submission::Files};

/// The minimum length of a line that is compared, not counting whitespace. Shorter lines, such as
/// `}` and `return;`, occur in every solution.
const LINE_LENGTH_MIN: usize = 20;
/// The minimum number of shared lines that counts as evidence of copying.
pub(super) const COPIED_LINES_MIN: usize = 20;
/// The percentage of a student's own lines that must be shared to count as copying.
pub(super) const COPIED_LINES_PERCENT_MIN: usize = 50;

/// The sources of the MapReduce for real jobs, which is another solution of Lab 1.
const MAPREDUCE_JOBS_FOLDER: &str = "real/mapreduce-jobs";
/// The [`hash_line`] of the lines that the labs and the blank labs had in the last release, 6c22908e,
/// and no longer have, in hexadecimal. A started lab keeps them after an update.
const FORMER_HANDOUT_LINES: &str = include_str!("former-handout-lines.txt");

/// Like [`line_hashes`], but leaves out the [`FORMER_HANDOUT_LINES`].
fn submitted_line_hashes(files: &Files, folder: &str) -> impl Iterator<Item = u64> {
    let parse = |hash| u64::from_str_radix(hash, 16).expect("the file has only numbers");
    let given: HashSet<u64> = FORMER_HANDOUT_LINES.split_whitespace().map(parse).collect();
    line_hashes(files, folder).filter(move |hash| !given.contains(hash))
}

/// Returns the sorted hashes of the student's own lines, ignoring comments and indentation.
pub(super) fn student_line_hashes(files: &Files, pristine: &Files) -> Vec<u64> {
    let mut own: BTreeSet<u64> = submitted_line_hashes(files, "").collect();
    // The workspace has 200,000 lines, so hash only those that may be in the submission.
    let mut checksums = Vec::new();
    for text in sources(files, "") {
        checksums.extend(text.lines().map(checksum));
    }
    checksums.sort_unstable();
    for text in sources(pristine, "") {
        for line in text.lines() {
            if line.len() >= LINE_LENGTH_MIN
                && checksums.binary_search(&checksum(line)).is_ok()
                && let Some(hash) = hash_line(line)
            {
                own.remove(&hash);
            }
        }
    }
    own.into_iter().collect()
}

/// Returns a cheap checksum that is the same for all lines with the same [`hash_line`]. This crate
/// is not optimised, so an index is much faster than an iterator.
fn checksum(line: &str) -> u64 {
    let (bytes, mut sum, mut index) = (line.as_bytes(), 0, 0);
    while index < bytes.len() {
        match bytes[index] {
            b'/' if bytes.get(index + 1) == Some(&b'/') => break,
            byte @ b'!'..=b'~' => sum = (sum * 131 + byte as u64) % (1 << 48),
            _ => {}
        }
        index += 1;
    }
    sum
}

/// If a submission mostly matches one of our solutions of this lab, returns a sentence for staff
/// that names it. Lines from a handout do not count.
pub(super) fn copied_solution_note(
    files: &Files,
    lab: Lab,
    pristine: &Files,
    workspace: &Path,
) -> Option<String> {
    let mut solutions = vec![(
        lab.folder().to_owned(),
        line_hashes(pristine, lab.folder()).collect::<HashSet<u64>>(),
    )];
    for folder in alternative_solutions(workspace, lab.solution_crate_name()).into_values() {
        let mut solution = Files::new();
        if read_folder(workspace, &folder, &mut solution).is_ok() {
            solutions.push((folder.display().to_string(), line_hashes(&solution, "").collect()));
        }
    }
    let mut jobs = Files::new();
    if lab.first_lab_with_same_solution() == Lab::MAPREDUCE
        && read_folder(workspace, Path::new(MAPREDUCE_JOBS_FOLDER), &mut jobs).is_ok()
    {
        solutions.push((MAPREDUCE_JOBS_FOLDER.into(), line_hashes(&jobs, "").collect()));
    }
    let mut own: HashSet<u64> = submitted_line_hashes(files, lab.folder()).collect();
    let looks_copied = |common: usize, own: usize| {
        common >= COPIED_LINES_MIN && common * 100 >= own * COPIED_LINES_PERCENT_MIN
    };
    // Drop the solutions that share too few lines before subtracting the handout's lines, because
    // generating handouts is slow.
    solutions.retain(|(_, solution)| looks_copied(own.intersection(solution).count(), own.len()));
    if solutions.is_empty() {
        return None;
    }
    for scope in
        [HandoutScope::guided(lab, None), Some(HandoutScope::blank(lab))].into_iter().flatten()
    {
        let handout = Handout::lab_folder_only(workspace, &scope).ok()?;
        let given =
            handout.files().map(|(path, bytes)| (path.to_owned(), bytes.to_owned())).collect();
        let given: HashSet<u64> = line_hashes(&given, "").collect();
        own.retain(|line| !given.contains(line));
    }
    let common = |(_, solution): &(String, HashSet<u64>)| own.intersection(solution).count();
    let (name, common) =
        solutions.iter().map(|one| (&one.0, common(one))).max_by_key(|(_, common)| *common)?;
    looks_copied(common, own.len()).then(|| {
        format!(
            "{} % of the lines that the student wrote are also in our solution in {name}",
            common * 100 / own.len()
        )
    })
}

/// Returns the texts of all Rust files in this folder.
fn sources<'a>(files: &'a Files, folder: &str) -> impl Iterator<Item = Cow<'a, str>> {
    let is_source = move |path: &Path| {
        path.starts_with(folder) && path.extension().is_some_and(|kind| kind == "rs")
    };
    let found = files.iter().filter(move |(path, _)| is_source(path));
    found.map(|(_, bytes)| String::from_utf8_lossy(bytes))
}

/// Returns the hashes of the lines of all Rust files in this folder.
fn line_hashes(files: &Files, folder: &str) -> impl Iterator<Item = u64> {
    sources(files, folder).flat_map(|text| text.lines().filter_map(hash_line).collect::<Vec<_>>())
}

/// Hashes a line without its comment and whitespace, or returns `None` if it is too short to
/// compare. The hash has 48 bits, so that it is exact in JSON, whose numbers have 53 bits.
fn hash_line(line: &str) -> Option<u64> {
    let code: String = line.split("//").next()?.split_whitespace().collect();
    let is_distinctive = code.chars().count() >= LINE_LENGTH_MIN;
    let digest = is_distinctive.then(|| Sha256::digest(code.as_bytes()))?;
    Some(digest.iter().take(6).fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_the_students_own_lines_count() {
        let files = |text: &str| Files::from([("raft/src/lib.rs".into(), text.into())]);
        let ours = files("let term = state.current_term;\n");
        let theirs = "    let  term = state.current_term; // mine\nlet votes = self.votes.len() + 1;\n}\n// a comment that is long enough\n";
        assert_eq!(student_line_hashes(&files(theirs), &ours).len(), 1);
        assert_eq!(student_line_hashes(&files(theirs), &files(theirs)), [0; 0]);
    }

    #[test]
    fn a_line_that_the_last_release_gave_away_does_not_count() {
        let given = "pub(crate) fn last_durable_index(&self) -> Index {";
        let files = Files::from([("raft/src/state.rs".into(), given.into())]);
        assert!(hash_line(given).is_some());
        assert_eq!(student_line_hashes(&files, &Files::new()), [0; 0]);
    }

    #[test]
    fn the_solution_in_mapreduce_jobs_counts_as_copied() {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let pristine = crate::scratch::read_original_files(&root).expect("it can be read");
        let text = fs::read(root.join(MAPREDUCE_JOBS_FOLDER).join("src/scheduler.rs"));
        let files = Files::from([("mapreduce/src/lib.rs".into(), text.expect("it exists"))]);
        let note = copied_solution_note(&files, Lab::MAPREDUCE, &pristine, &root);
        assert!(note.is_some_and(|note| note.ends_with(MAPREDUCE_JOBS_FOLDER)));
    }

    /// Copies of our solutions are recognized, and students who started from a handout are not
    /// accused. The test tries the reference and another Raft, each with some lines changed, and
    /// both handouts with original lines added.
    #[test]
    fn copies_of_our_solutions_are_recognized() {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let pristine = crate::scratch::read_original_files(&root).expect("it can be read");
        let of_lab = |files: &Files, from: &str| -> Files {
            let moved =
                |path: &Path| Some(Path::new("raft/src").join(path.strip_prefix(from).ok()?));
            files.iter().filter_map(|(path, bytes)| Some((moved(path)?, bytes.clone()))).collect()
        };
        let own: String =
            (0..40).map(|number| format!("let a_line_of_my_own_{number} = {number};\n")).collect();
        let output = |mut files: Files| {
            assert!(!files.is_empty());
            files.insert("raft/src/mine.rs".into(), own.clone().into_bytes());
            copied_solution_note(&files, Lab::RAFT, &pristine, &root)
        };
        assert!(
            output(of_lab(&pristine, "raft/src"))
                .is_some_and(|output| output.ends_with("are also in our solution in raft"))
        );
        let (name, mut other) = ("tests/solutions/classic-raft", Files::new());
        read_folder(&root, Path::new(name), &mut other).expect("it can be read");
        assert!(
            output(of_lab(&other, "tests/solutions/classic-raft/src"))
                .is_some_and(|output| output.ends_with(name))
        );
        for scope in [
            HandoutScope::guided(Lab::RAFT, None).expect("there is a Lab 2"),
            HandoutScope::blank(Lab::RAFT),
        ] {
            let handout = Handout::new(&root, &scope).expect("a handout");
            let files =
                handout.files().map(|(path, bytes)| (path.to_owned(), bytes.to_owned())).collect();
            assert_eq!(output(of_lab(&files, "raft/src")), None, "{scope:?}");
        }
    }
}
