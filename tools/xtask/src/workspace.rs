//! Finds out what a workspace is for, and what the names of parts mean in it.

use std::{fs, path::Path};

use course::{Edition, Lab, Step};

/// What a workspace is for. The handout generator records it in the root manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkspaceKind {
    /// The full repository, with a solution of every lab.
    Reference,
    /// The handout of one lab, with our solutions of the labs that it builds on.
    OneLab(&'static Lab),
    /// The handout of a whole course, in which the learner writes every lab.
    Course(Edition),
}

/// Returns the keys and values in a manifest, from whichever table.
fn settings(manifest: &str) -> impl Iterator<Item = (&str, &str)> {
    let lines = manifest.lines().filter_map(|line| line.split('#').next());
    let pairs =
        lines.flat_map(|line| line.split(['{', ',', '}', '.'])).filter_map(|it| it.split_once('='));
    pairs.map(|(key, value)| (key.trim(), value.trim().trim_matches(['"', '\''])))
}

/// Returns the first step of `lab` that the learner writes in the handout at `root`. A guided
/// handout may have the solution of earlier ones.
pub fn first_step_to_write(root: &Path, lab: &Lab) -> Option<&'static Step> {
    let manifest = fs::read_to_string(root.join("Cargo.toml")).ok()?;
    let is_recorded = |step: &&Step| settings(&manifest).any(|it| it == ("part", step.name));
    lab.steps().find(is_recorded).or_else(|| lab.steps().next())
}

/// Returns whether `root` is a guided handout.
pub fn is_guided(root: &Path) -> bool {
    let manifest = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    settings(&manifest).any(|it| it == ("style", "guided"))
}

impl WorkspaceKind {
    /// Returns the kind of the workspace in the current folder.
    pub fn current() -> Self {
        Self::of(Path::new("."))
    }

    /// Returns the kind of the workspace at `root`.
    pub fn of(root: &Path) -> Self {
        let manifest = fs::read(root.join("Cargo.toml")).unwrap_or_default();
        Self::from_manifest(&String::from_utf8_lossy(&manifest))
    }

    /// Reads the key `course` or `lab` of `workspace.metadata`. The driver has no TOML parser, but no
    /// other key of those names has a year or a lab as its value.
    fn from_manifest(manifest: &str) -> Self {
        let kind = settings(manifest).find_map(|(key, value)| match key {
            "course" => Edition::of_year(value).map(Self::Course),
            "lab" => course::lab_named(value).map(Self::OneLab),
            _ => None,
        });
        kind.unwrap_or(Self::Reference)
    }

    /// Returns the edition whose names the workspace uses.
    pub fn edition(self) -> Edition {
        match self {
            Self::Reference => Edition::default(),
            Self::OneLab(lab) => lab.edition,
            Self::Course(edition) => edition,
        }
    }

    /// Returns the labs that the learner writes, in the course's order.
    pub fn learners_labs(self) -> Vec<&'static Lab> {
        match self {
            Self::Reference => Vec::new(),
            Self::OneLab(lab) => vec![lab],
            Self::Course(edition) => edition.labs().collect(),
        }
    }

    /// Returns the steps that `name` selects, if it names a lab, a part or a step. In a handout,
    /// only the learner's own labs count.
    pub fn steps_named(self, name: &str) -> Vec<&'static Step> {
        let labs = match self {
            Self::Reference => course::LABS.iter().collect(),
            _ => self.learners_labs(),
        };
        let in_own_edition = format!("{}-{name}", self.edition().year());
        let is_selected = |step: &&Step| {
            let lab = step.lab();
            let mut named = [name, &in_own_edition].into_iter().flat_map(course::steps_selected_by);
            lab.name.eq_ignore_ascii_case(name)
                || step.parts.iter().any(|part| lab.name_selects_part(name, part))
                || named.any(|named| named == *step)
        };
        labs.into_iter().flat_map(Lab::steps).filter(is_selected).collect()
    }

    /// Translates the name of a step or lab of Spring 2026, such as `3A`, into the pattern that
    /// selects it, `2026-3A`. Returns `None` if `name` has no such meaning in this workspace.
    pub fn pattern_for(self, name: &str) -> Option<String> {
        let labs = match self {
            Self::OneLab(lab) => lab.prerequisites().chain([lab]).collect(),
            _ => self.learners_labs(),
        };
        // In the handout of one lab, `1` and `2` still select the tests of 2022 for the same crate.
        let mut twins = labs.iter().filter_map(|lab| course::lab_of_crate(lab.solution));
        let is_taken =
            matches!(self, Self::OneLab(_)) && twins.any(|lab| lab.has_part_selected_by(name));
        if is_taken || labs.iter().any(|lab| lab.has_part_selected_by(name)) {
            return None;
        }
        let pattern = format!("{}-{name}", self.edition().year());
        labs.iter().any(|lab| lab.has_part_selected_by(&pattern)).then_some(pattern)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_the_steps_of_the_workspaces_own_edition() {
        let steps = |year, name| {
            let kind = WorkspaceKind::Course(Edition::of_year(year).expect("an edition"));
            let steps = kind.steps_named(name).into_iter();
            steps.map(|step| format!("{} {}", step.lab().solution, step.name)).collect::<Vec<_>>()
        };
        assert_eq!(steps("2022", "3a"), ["kvraft 3A"]);
        assert_eq!(steps("2026", "3a"), ["raft 3A"]);
        assert_eq!(steps("2022", "4"), ["shardctrler 4A", "shardkv 4B"]);
        assert_eq!(steps("2026", "2"), ["kvsrv1 kvsrv1", "kvsrv1 lock1"]);
        assert_eq!(steps("2026", "raft1").len(), 4);
        assert!(steps("2022", "raft1").is_empty() && steps("2026", "2A").is_empty());
    }

    #[test]
    fn names_follow_the_edition_of_the_workspace() {
        let patterns = |manifest| {
            let kind = WorkspaceKind::from_manifest(manifest);
            ["2", "2A", "3A", "5C", "lock1"].map(|name| kind.pattern_for(name).unwrap_or_default())
        };
        let course = ["2026-2", "", "2026-3A", "2026-5C", ""];
        assert_eq!(patterns("metadata = { course = \"2026\" }"), course);
        assert_eq!(patterns("[workspace.metadata]\r\ncourse='2026' # ours\r\n"), course);
        assert_eq!(patterns("metadata = { lab = \"kvraft1\" }"), ["", "", "2026-3A", "", ""]);
        assert_eq!(patterns("metadata = { course = \"2022\" }"), [""; 5]);
        assert_eq!(patterns("course = { path = \"tools/course\" }\nlab.opt-level = 1"), [""; 5]);
    }
}
