//! Finds the changes in a handout that grading will refuse or ignore, so that a student learns of
//! them in the next test run instead of at the deadline.

use std::path::Path;

use course::Lab;

use crate::{
    build_settings::{BuildSettings, Dependency},
    cargo,
    json::Json,
    original_files::{HandoutVersions, read_text},
    provided_files::ProvidedChanges,
};

/// Returns a warning or a note for each change that the tests of `labs` use, but that grading will
/// refuse or ignore. Returns nothing unless `root` is a handout whose original files can be read.
pub fn find(root: &Path, labs: &[&Lab]) -> Vec<String> {
    let Some(handout) = HandoutVersions::open(root) else { return Vec::new() };
    describe(&handout, labs, &ProvidedChanges::find(&handout, labs))
}

/// Does the work of [`find`], for changes to provided files that have already been found.
pub(crate) fn describe(
    handout: &HandoutVersions<'_>,
    labs: &[&Lab],
    provided: &ProvidedChanges,
) -> Vec<String> {
    let of_manifests = labs.iter().filter_map(|lab| handout.manifest_warnings(lab)).flatten();
    let of_sources = labs.iter().flat_map(|lab| handout.source_warnings(lab));
    let warnings = of_manifests.chain(of_sources).chain(provided.warnings());
    let note = provided.note_about_tests().map(|note| format!("note: {note}"));
    note.into_iter().chain(warnings.map(|warning| format!("warning: {warning}"))).collect()
}

/// Returns only the warnings of [`find`] that are about source files. `lab hand-in` needs no
/// others, because the grader checks the manifests, and lists the edited tests.
pub fn find_in_sources(handout: &HandoutVersions<'_>, labs: &[&Lab]) -> Vec<String> {
    let of_sources = labs.iter().flat_map(|lab| handout.source_warnings(lab));
    let warnings = of_sources.chain(ProvidedChanges::find(handout, labs).warnings());
    warnings.map(|warning| format!("warning: {warning}")).collect()
}

/// Returns the last of `labs` whose sources differ from the handout's original ones.
pub fn last_changed_lab<'a>(root: &Path, labs: &[&'a Lab]) -> Option<&'a Lab> {
    let handout = HandoutVersions::open(root)?;
    let changed = |lab: &Lab| handout.changed_sources(&Path::new(lab.solution_folder).join("src"));
    labs.iter().copied().rfind(|lab| !changed(lab).is_empty())
}

/// Returns whether the sources of `lab` are known to be the handout's original ones.
pub fn is_untouched(root: &Path, lab: &Lab) -> bool {
    HandoutVersions::open(root).is_some() && last_changed_lab(root, &[lab]).is_none()
}

impl HandoutVersions<'_> {
    fn source_warnings(&self, lab: &Lab) -> Vec<String> {
        let folder = Path::new(lab.solution_folder);
        let has_script = self.root.join(folder).join("build.rs").exists();
        let script =
            has_script.then(|| format!("grading does not run {}/build.rs", folder.display()));
        let sources = self.changed_sources(&folder.join("src"));
        script.into_iter().chain(sources.iter().filter_map(|it| self.source_warning(it))).collect()
    }

    fn manifest_warnings(&self, lab: &Lab) -> Option<Vec<String>> {
        let path = format!("{}/Cargo.toml", lab.solution_folder);
        let allowed = crates_of_policy(&read_text(&self.root.join("policy.toml")));
        if !self.is_changed(path.as_ref()) && !self.is_changed("Cargo.toml".as_ref()) {
            return None;
        }
        let mut graded = query_build_settings(&self.original, lab)?;
        graded.dependencies.extend(allowed);
        let differences = query_build_settings(self.root, lab)?.differences_from(&graded);
        Some(differences.iter().map(|difference| format!("{path} {difference}")).collect())
    }

    /// Describes the first thing in a source file that will not compile in grading.
    fn source_warning(&self, path: &Path) -> Option<String> {
        let (file, name) = (self.root.join(path), path.display());
        if file.is_symlink() {
            return Some(format!("{name} is a symbolic link, but grading ignores links"));
        }
        let depth = path.iter().skip_while(|part| *part != "src").count().saturating_sub(2);
        let text = read_text(&file);
        let mut lines = text.lines().zip(1..);
        lines.find_map(|(line, number)| Some(format!("{name}:{number} {}", problem(line, depth)?)))
    }
}

/// Returns what grading will reject in a line of a file that is `depth` folders below `src`.
fn problem(line: &str, depth: usize) -> Option<&'static str> {
    let mut pieces = line.split("//").next()?.split('"');
    let (code, first_string) = (pieces.next()?.trim_end(), pieces.next());
    if ["unsafe {", "unsafe fn ", "unsafe impl", "allow(unsafe_code"]
        .iter()
        .any(|it| code.contains(it))
    {
        return Some("uses or allows `unsafe`, which grading forbids outside unit tests");
    }
    let includes = ["include!(", "include_str!(", "include_bytes!(", "#[path ="];
    let file = first_string.filter(|_| includes.iter().any(|start| code.ends_with(start)))?;
    let is_outside = file.starts_with('/') || file.matches("../").count() > depth;
    // Every lab's README is in the grader's workspace too.
    ((is_outside || !file.ends_with(".rs")) && !file.ends_with("../README.md"))
        .then_some("includes another file, but grading takes only the Rust files in src")
}

/// Reads the section `[crates]` of a handout's policy, which has a line for each crate. The first
/// string in a line is the version, and the others are features.
fn crates_of_policy(policy: &str) -> Vec<(String, Dependency)> {
    let section = policy.lines().map(str::trim).skip_while(|line| *line != "[crates]").skip(1);
    let entries = section.take_while(|line| !line.starts_with('['));
    let parse = |line: &str| {
        let (name, entry) = line.split_once('=')?;
        let mut strings = entry.split(['"', '\'']).skip(1).step_by(2).map(str::to_owned);
        let dependency = Dependency { version: strings.next(), features: strings.collect() };
        Some((name.trim().to_owned(), dependency))
    };
    entries.filter_map(parse).collect()
}

/// Asks cargo for the settings of `lab` in the workspace at `root`.
fn query_build_settings(root: &Path, lab: &Lab) -> Option<BuildSettings> {
    let arguments = ["metadata", "--no-deps", "--format-version=1"];
    let output = cargo::command().args(arguments).current_dir(root).output().ok()?;
    let metadata = Json::parse(str::from_utf8(&output.stdout).ok()?)?;
    let mut packages = metadata.array("packages").iter();
    let package = packages.find(|package| package.string("name") == Some(lab.solution))?;
    let dependency = |entry: &Json| {
        let is_built = entry.string("kind").is_none() && !entry.is_true("optional");
        let name = entry.string("rename").or(entry.string("name")).filter(|_| is_built)?;
        let version = entry.string("source").and(entry.string("req")).map(str::to_owned);
        Some((name.to_owned(), Dependency { version, features: entry.strings("features") }))
    };
    Some(BuildSettings {
        edition: package.string("edition").map(str::to_owned),
        default_features: package.field("features")?.strings("default"),
        dependencies: package.array("dependencies").iter().filter_map(dependency).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_grading_rejects_are_problems() {
        for (line, is_problem) in [
            ("#[allow(unsafe_code)]", true),
            ("let x = unsafe { *p };", true),
            ("const WORDS: &str = include_str!(\"words.txt\");", true),
            ("#[path = \"../../shared.rs\"]", true),
            ("#[path = \"../shared.rs\"]", false),
            ("#![forbid(unsafe_code)]", false),
            ("commit(); // unsafe { here }", false),
            ("panic!(\"unsafe {index}\");", false),
        ] {
            assert_eq!(problem(line, 1).is_some(), is_problem, "{line}");
        }
    }
}
