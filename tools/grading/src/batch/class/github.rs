//! Matches repositories to students. A repository is called `ASSIGNMENT-USERNAME`, and some
//! platforms append `-1`, `-2` and so on if that name is taken.

use std::{collections::HashSet, iter::repeat_n};

use itertools::Itertools;

use super::{Student, identifiers::personal_words, index::StudentsByKey, join::Match};
use crate::text::is_digits;

/// The usernames of a class and the names of its submissions, all in lowercase.
pub(super) struct Repositories {
    usernames: StudentsByKey,
    names: HashSet<String>,
    /// The possible values of `ASSIGNMENT-`. Empty if the submissions are not repositories.
    prefixes: Vec<String>,
    /// Whether the usernames are known to be GitHub's. Otherwise other names may have the prefix.
    is_github: bool,
}

impl Repositories {
    /// Determines the assignment's name. Both it and a username may contain hyphens, so it is the
    /// prefix that most usernames follow. One repository suffices only for a prefix like `lab2-`.
    pub(super) fn new(students: &[Student], submissions: &[&str]) -> Self {
        let is_github = students.iter().any(|one| !one.ids.github.is_empty());
        let usernames = students.iter().map(|Student { ids, .. }| {
            if is_github { ids.github.to_lowercase() } else { ids.username.to_lowercase() }
        });
        let usernames = StudentsByKey::new(usernames);
        let names = submissions.iter().map(|name| name.to_lowercase()).collect_vec();
        let splits = names.iter().flat_map(|name| {
            let starts = name.match_indices('-').map(|(index, _)| index + 1);
            starts.chain([0]).map(|start| name.split_at(start))
        });
        let counts =
            splits.flat_map(|(prefix, rest)| repeat_n(prefix, usernames.get(rest).len())).counts();
        let prefixes = counts
            .into_iter()
            .filter(|(prefix, count)| *count > 1 || personal_words(prefix).is_empty())
            .max_set_by_key(|(_, count)| *count);
        let prefixes = prefixes.into_iter().map(|(prefix, _)| prefix.to_owned()).collect();
        Self { usernames, names: names.into_iter().collect(), prefixes, is_github }
    }

    /// Matches a submission by its username. Returns `None` if it is not one of the repositories.
    pub(super) fn match_repository(&self, name: &str) -> Option<Match> {
        let name = name.to_lowercase();
        let readings = self.prefixes.iter().filter_map(|prefix| name.strip_prefix(prefix));
        let username = match readings.collect_vec()[..] {
            [] => return None,
            [only] => only,
            _ => return Some(Match::nobody("it is unclear where the username begins")),
        };
        let users = self.usernames.get(username);
        let original = strip_copy_suffix(&name).filter(|one| self.names.contains(*one));
        let shorter = strip_copy_suffix(username)
            .filter(|one| original.is_some() || !self.usernames.get(one).is_empty());
        Some(match (&users[..], shorter, original) {
            // The student then has two submissions, so neither counts until staff choose one.
            ([], Some(_), Some(original)) => {
                let first = self.match_repository(original)?;
                Match { reason: format!("{}, with the suffix of a copy", first.reason), ..first }
            }
            (_, Some(shorter), _) => {
                let candidates = self.usernames.get_any([username, shorter]);
                Match::undecided(
                    candidates,
                    format!("the username could be {username} or {shorter}"),
                )
            }
            ([], ..) if username == name || !self.is_github => return None,
            _ => Match::by_unique_id(users, &format!("username {username}")),
        })
    }
}

/// Returns `name` without a suffix such as `-1`, if it has one.
fn strip_copy_suffix(name: &str) -> Option<&str> {
    let (start, count) = name.rsplit_once('-')?;
    (is_digits(count) && count.len() <= 2).then_some(start)
}
