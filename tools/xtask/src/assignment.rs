//! Resolves the names of labs and parts for handing in and grading.
//!
//! `LAB=`, `--lab`, the policy and the class list all use this module, so a name means the same in
//! each of them.

use std::{collections::BTreeSet, error::Error, fmt};

use course::{Edition, Lab, STEPS, Step, lab_named, lab_of_part};

/// The tests that one name selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Portion {
    /// A step that is not a part by itself, such as 3A of 2026.
    Step(&'static Step),
    /// One of [`Lab::parts`].
    Part(&'static str),
    /// A whole lab.
    Lab(&'static Lab),
}

impl Portion {
    /// Returns the lab that the tests belong to.
    pub fn lab(self) -> &'static Lab {
        match self {
            Self::Step(step) => step.lab(),
            Self::Part(part) => lab_of_part(part),
            Self::Lab(lab) => lab,
        }
    }

    /// Returns whether the test with this part and name is selected.
    pub fn contains_test(self, part: &str, test: &str) -> bool {
        match self {
            Self::Step(step) => step.contains_test(part, test),
            Self::Part(own) => own == part,
            Self::Lab(lab) => lab.parts.contains(&part),
        }
    }

    /// Returns the name in the portion's own edition, such as `3A` or `raft1`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Step(step) => step.name,
            Self::Part(part) => part,
            Self::Lab(lab) => lab.name,
        }
    }

    /// Returns a name that needs no edition to be understood, such as `2026-3A` or `raft1`.
    pub fn unambiguous_name(self) -> String {
        match self {
            Self::Lab(lab) => lab.name.to_owned(),
            Self::Part(part) if lab_named(part).is_none() => part.to_owned(),
            _ => format!("{}-{}", self.lab().edition.year(), self.name()),
        }
    }

    /// Returns each selected combination of a part and a step's name.
    fn pieces(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let all = STEPS.iter().flat_map(|step| step.parts.iter().map(|part| (*part, step.name)));
        all.filter(move |(part, step)| self.contains_test(part, step))
    }
}

/// The labs and parts that are handed in or graded together.
#[derive(Clone, Debug, Default)]
pub struct Assignment(Vec<Portion>);

impl Assignment {
    /// Returns the assignment that consists of these whole labs.
    pub fn of_labs(labs: impl IntoIterator<Item = &'static Lab>) -> Self {
        Self(labs.into_iter().map(Portion::Lab).collect())
    }

    /// Returns the portions, in the order in which they were named.
    pub fn portions(&self) -> &[Portion] {
        &self.0
    }

    /// Returns the labs of which some or all tests are selected, in the course's order.
    pub fn labs(&self) -> impl Iterator<Item = &'static Lab> {
        course::LABS.iter().filter(|lab| self.0.iter().any(|portion| portion.lab() == *lab))
    }

    /// Returns whether the test with this part and name is selected.
    pub fn contains_test(&self, part: &str, test: &str) -> bool {
        self.0.iter().any(|portion| portion.contains_test(part, test))
    }

    /// Returns whether both assignments select some test.
    pub fn overlaps(&self, other: &Self) -> bool {
        let mut pieces = self.0.iter().flat_map(|portion| portion.pieces());
        pieces.any(|(part, step)| other.contains_test(part, step))
    }

    /// Returns the portions' names in their own edition, separated by `separator`.
    pub fn join_names(&self, separator: &str) -> String {
        self.0.iter().map(|portion| portion.name()).collect::<Vec<_>>().join(separator)
    }

    /// Returns the [unambiguous name](Portion::unambiguous_name) of each portion.
    pub fn unambiguous_names(&self) -> Vec<String> {
        self.0.iter().map(|portion| portion.unambiguous_name()).collect()
    }
}

/// Two assignments are equal if they select the same tests, whatever their names.
impl PartialEq for Assignment {
    fn eq(&self, other: &Self) -> bool {
        let pieces = |one: &Self| -> BTreeSet<_> {
            one.0.iter().flat_map(|portion| portion.pieces()).collect()
        };
        pieces(self) == pieces(other)
    }
}

/// The edition in which names are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// The edition was stated, so a name means only what it means in that edition.
    Stated(Edition),
    /// The edition was inferred. The names in [`Lab::name`] and [`Lab::parts`] of other editions
    /// are valid too, as they were before policies had an edition.
    Inferred(Edition),
}

impl Naming {
    /// Returns the edition.
    pub fn edition(self) -> Edition {
        let (Self::Stated(edition) | Self::Inferred(edition)) = self;
        edition
    }

    /// Infers the edition from the names that do not depend on one. Returns `None` if there is no
    /// such name, and the earliest edition if they belong to several.
    pub fn infer(names: &[impl AsRef<str>]) -> Option<Self> {
        let edition_of = |name: &str| {
            let all = Edition::ALL.into_iter().filter(|one| !in_edition(*one, name).is_empty());
            let only = Some(all.collect::<Vec<_>>()).filter(|all| all.len() == 1);
            let own = lab_named(name).map(|lab| lab.edition);
            let of_part = only.and(part_named(name)).map(|part| lab_of_part(part).edition);
            split_year(name).map(|(edition, _)| edition).or(own).or(of_part)
        };
        names.iter().filter_map(|name| edition_of(name.as_ref().trim())).min().map(Self::Inferred)
    }

    /// Resolves the names of an assignment. If a lab has a part of the same name, the name selects
    /// the lab, and the name with the year in front selects the part.
    ///
    /// # Errors
    /// Fails if a name selects nothing.
    pub fn assignment(self, names: &[impl AsRef<str>]) -> Result<Assignment, UnknownName> {
        let mut portions = Vec::new();
        for name in names.iter().map(|name| name.as_ref().trim()) {
            let lab = lab_named(name).filter(|lab| self.accepts(lab.edition));
            let found = match lab {
                Some(lab) => vec![Portion::Lab(lab)],
                None => self.section(name).map_err(|error| UnknownName { kind: "lab", ..error })?,
            };
            portions.retain(|portion| !found.contains(portion));
            portions.extend(found);
        }
        Ok(Assignment(portions))
    }

    /// Resolves the name of a policy's section `[part.NAME]`. If a lab has a part of the same name,
    /// the name selects the part.
    ///
    /// # Errors
    /// Fails if the name selects nothing.
    pub fn section(self, name: &str) -> Result<Vec<Portion>, UnknownName> {
        let (edition, rest) = split_year(name).unwrap_or((self.edition(), name));
        let mut found = in_edition(edition, rest);
        if found.is_empty() {
            let part = part_named(name).filter(|part| self.accepts(lab_of_part(part).edition));
            found.extend(part.map(Portion::Part));
        }
        if found.is_empty() {
            return Err(UnknownName { kind: "part", name: name.to_owned(), edition });
        }
        Ok(found)
    }

    fn accepts(self, edition: Edition) -> bool {
        matches!(self, Self::Inferred(_)) || self.edition() == edition
    }
}

/// Splits a name such as `2026-3A` into the edition and the rest.
fn split_year(name: &str) -> Option<(Edition, &str)> {
    let (year, rest) = name.split_once('-')?;
    Some((Edition::of_year(year)?, rest))
}

fn part_named(name: &str) -> Option<&'static str> {
    let mut parts = course::LABS.iter().flat_map(|lab| lab.parts);
    parts.find(|part| part.eq_ignore_ascii_case(name)).copied()
}

/// Returns the part, or else the step, or else the labs, that `name` selects in `edition`.
fn in_edition(edition: Edition, name: &str) -> Vec<Portion> {
    let part = part_named(name).filter(|part| lab_of_part(part).edition == edition);
    let step =
        edition.labs().flat_map(Lab::steps).find(|step| step.name.eq_ignore_ascii_case(name));
    match part.map(Portion::Part).or(step.map(Portion::Step)) {
        Some(portion) => vec![portion],
        None => {
            edition.labs().filter(|lab| lab.number.to_string() == name).map(Portion::Lab).collect()
        }
    }
}

/// A name that selects no test.
#[derive(Debug)]
pub struct UnknownName {
    /// What was expected: `lab` or `part`.
    kind: &'static str,
    name: String,
    edition: Edition,
}

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, name, edition } = self;
        let labs: Vec<_> = edition.labs().map(Lab::label).collect();
        let steps: Vec<_> = edition.labs().flat_map(Lab::steps).map(|step| step.name).collect();
        write!(
            f,
            "there is no {kind} {name} in {}; the labs are {}, and the parts are {}",
            edition.properties().name,
            labs.join(", "),
            steps.join(", ")
        )?;
        match Edition::ALL.into_iter().find(|other| !in_edition(*other, name).is_empty()) {
            Some(other) => write!(
                f,
                "; for {}, write {year}-{name}, or `edition = {year}` in the policy",
                other.properties().name,
                year = other.year()
            ),
            None => Ok(()),
        }
    }
}

impl Error for UnknownName {}

#[cfg(test)]
mod tests {
    use course::Edition::{Spring2022, Spring2026};

    use super::*;

    fn resolve(naming: Naming, names: &str) -> Result<Assignment, UnknownName> {
        naming.assignment(&names.split(',').collect::<Vec<_>>())
    }

    #[test]
    fn a_name_means_what_it_means_in_its_edition() {
        for (naming, names, expected) in [
            (Naming::Stated(Spring2026), "3a,4,2,LOCK1", "2026-3A,kvraft1,kvsrv1,lock1"),
            (
                Naming::Stated(Spring2026),
                "4A,1,kvsrv1,2026-kvsrv1",
                "2026-4A,mr,kvsrv1,2026-kvsrv1",
            ),
            (Naming::Stated(Spring2022), "3a,4,2,2026-5B", "3A,4A,4B,2,2026-5B"),
            (Naming::Inferred(Spring2022), "2,raft1,rsm1,2", "raft1,rsm1,2"),
            (Naming::Inferred(Spring2026), "3A,4A,5", "2026-3A,4A,shardkv1"),
        ] {
            let found = resolve(naming, names).expect(names);
            assert_eq!(found.unambiguous_names().join(","), expected);
            assert_eq!(resolve(Naming::Inferred(Spring2022), expected).expect(expected), found);
        }
        let error = resolve(Naming::Inferred(Spring2022), "3C").expect_err("2022 lacks it");
        assert!(error.to_string().contains("write 2026-3C, or `edition = 2026`"), "{error}");
        assert!(resolve(Naming::Stated(Spring2026), "2A").is_err());
    }

    #[test]
    fn assignments_with_the_same_tests_are_equal() {
        let one = |names| resolve(Naming::Stated(Spring2026), names).expect(names);
        assert_eq!(one("3"), one("3D,3C,3B,3A"));
        assert_eq!(one("rsm1,2026-kvraft1"), one("4A,4B,4C"));
        assert_ne!(one("3A"), one("3"));
        assert_ne!(one("rsm1"), one("4A"));
    }

    #[test]
    fn only_names_of_one_edition_imply_that_edition() {
        let inferred = |name| Naming::infer(&[name]).map(Naming::edition);
        assert_eq!(["raft1", "lock1", "2026-2"].map(inferred), [Some(Spring2026); 3]);
        assert_eq!(["2", "2A", "4a"].map(inferred), [Some(Spring2022); 3]);
        assert_eq!(["3A", "4", "x"].map(inferred), [None; 3]);
    }
}
