//! Decides in which edition a policy's names are read, and which labs and parts are graded.

use anyhow::{Result, anyhow};
use handout::Lab;
use run_protocol::course::Edition;
use toml::Spanned;
use xtask::assignment::{Assignment, Naming};

use super::{PolicySource, file::PolicyFile};

/// The edition of a policy, and the assignment that it is applied to.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) naming: Naming,
    /// Whether nothing has indicated the edition, so that it is the default one.
    is_edition_guessed: bool,
    /// The policy's setting `labs`.
    pub(crate) listed: Option<Assignment>,
    /// What is graded. It is empty if neither the user nor the submission names a lab.
    pub(crate) assignment: Assignment,
}

impl Scope {
    /// Takes the assignment from `names`, which come from the command line, or else from the policy,
    /// or else from `submitted`, the labs of the submission.
    pub(super) fn new(
        source: &PolicySource,
        file: &PolicyFile,
        names: &[String],
        submitted: &[Lab],
    ) -> Result<Self> {
        let own = file.labs.as_deref().unwrap_or_default();
        let own_names: Vec<&str> = own.iter().map(|name| name.get_ref().as_str()).collect();
        // A submission must not change the meaning of a name that selects the assignment.
        let of_submission = submitted.first().filter(|_| names.is_empty() && own.is_empty());
        let known = match &file.edition {
            Some(year) => Some(Naming::Stated(parse_edition(source, year)?)),
            None => (Naming::infer(&own_names).or(Naming::infer(names)))
                .or(of_submission.map(|lab| Naming::Inferred(lab.edition()))),
        };
        let naming = known.unwrap_or(Naming::Inferred(Edition::default()));
        for name in own {
            let error_at = |error| source.error_at(name.span().start, &format!("{error}"));
            naming.assignment(&[name.get_ref()]).map_err(error_at)?;
        }
        let listed = file.labs.as_ref().map(|_| naming.assignment(&own_names)).transpose()?;
        let assignment = match (&listed, naming) {
            _ if !names.is_empty() => {
                naming.assignment(names).map_err(|error| anyhow!("--lab: {error}"))?
            }
            (Some(listed), _) => listed.clone(),
            (None, Naming::Inferred(_)) => {
                Assignment::of_labs(submitted.iter().map(|lab| lab.course_table_entry()))
            }
            // The editions share some crates, so the submission's files may suggest the wrong one.
            (None, Naming::Stated(edition)) => {
                let mut labs: Vec<_> = edition.labs().collect();
                labs.retain(|lab| submitted.iter().any(|one| one.folder() == lab.solution_folder));
                Assignment::of_labs(labs)
            }
        };
        Ok(Self { naming, is_edition_guessed: known.is_none(), listed, assignment })
    }

    /// Returns the labs of which some or all tests are graded, in the course's order.
    pub(crate) fn labs(&self) -> Vec<Lab> {
        self.assignment.labs().filter_map(|lab| Lab::named(lab.name)).collect()
    }

    /// Returns whether a test belongs to the assignment. An empty assignment has all tests of the
    /// edition, so that the report of an empty submission has a maximum.
    pub(super) fn contains_test(&self, part: &str, test: &str) -> bool {
        if self.assignment.portions().is_empty() {
            return Lab::of_part(part).is_some_and(|lab| lab.edition() == self.naming.edition());
        }
        self.assignment.contains_test(part, test)
    }

    /// Returns true if `names`, such as `3A` or `2,3`, select exactly the assignment, and false if
    /// they select none of its tests. Returns `None` for unknown names, for a partial overlap, and if
    /// each submission decides what is graded.
    pub(crate) fn is_graded(&self, names: &str) -> Option<bool> {
        let other = self.naming.assignment(&names.split(',').collect::<Vec<_>>()).ok()?;
        let is_same = other == self.assignment;
        let is_apart = !self.assignment.portions().is_empty() && !other.overlaps(&self.assignment);
        (is_same || is_apart).then_some(is_same)
    }

    /// Returns a warning for each name of the assignment that is read in one edition, although the
    /// user may have meant another.
    pub(super) fn ambiguous_name_warnings(&self, names: &[&String]) -> Vec<String> {
        let Naming::Inferred(edition) = self.naming else { return Vec::new() };
        let warning = |name: &&String| {
            let meaning = |naming: Naming| naming.assignment(&[name]).ok();
            let own = meaning(self.naming)?;
            let used = own.labs().next()?.edition;
            let is_guess = used != edition || self.is_edition_guessed;
            let other = Edition::ALL.into_iter().find(|other| {
                meaning(Naming::Stated(*other)).is_some_and(|meaning| meaning != own)
            });
            other.filter(|_| is_guess).map(|other| {
                format!(
                    "{name} is taken to be {name} of {}, because the policy states no edition; for \
                     {}, write `edition = {}` in the policy",
                    used.properties().name,
                    other.properties().name,
                    other.year()
                )
            })
        };
        names.iter().filter_map(warning).collect()
    }
}

fn parse_edition(source: &PolicySource, year: &Spanned<toml::Value>) -> Result<Edition> {
    let text = source.text[year.span()].trim_matches(['"', '\'']);
    Edition::of_year(text).ok_or_else(|| {
        let known = Edition::ALL.map(Edition::year).join(" or ");
        source.error_at(year.span().start, &format!("edition must be {known}, not {text}"))
    })
}
