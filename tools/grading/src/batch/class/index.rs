//! Finds students without searching the whole class, so that matching takes linear time.

use std::collections::HashMap;

use itertools::Itertools;

use super::identifiers::StudentIdentifiers;

/// Maps keys, such as usernames, to the indexes of the students who have them.
#[derive(Default)]
pub(super) struct StudentsByKey(HashMap<String, Vec<usize>>);

impl StudentsByKey {
    /// Indexes one key of each student. An empty key is unknown, and is left out.
    pub(super) fn new(keys: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut index = Self::default();
        for (student, key) in keys.into_iter().enumerate() {
            index.insert(key.as_ref(), student);
        }
        index
    }

    /// Indexes each identifier of each student under its rarest word. A text contains an identifier
    /// only if it contains that word, and a common word such as `edu` leads to nobody.
    pub(super) fn by_rarest_words(students: &[StudentIdentifiers]) -> Self {
        let frequency = students.iter().flat_map(StudentIdentifiers::all).flatten().counts();
        let mut index = Self::default();
        for (student, identifiers) in students.iter().enumerate() {
            for words in identifiers.all() {
                let rarest = words.iter().min_by_key(|word| frequency[word]);
                index.insert(rarest.map_or("", String::as_str), student);
            }
        }
        index
    }

    pub(super) fn insert(&mut self, key: &str, student: usize) {
        if !key.is_empty() {
            self.0.entry(key.to_owned()).or_default().push(student);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the students who have this key, in the order of the list.
    pub(super) fn get(&self, key: &str) -> Vec<usize> {
        self.get_any([key])
    }

    /// Returns the students who have any of these keys, in the order of the list.
    pub(super) fn get_any(&self, keys: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<usize> {
        let found = keys.into_iter().filter_map(|key| self.0.get(key.as_ref()));
        found.flatten().copied().sorted().dedup().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::class::{Student, identifiers::normalized_words};

    /// Everybody in this class has the same first name and the same e-mail domain.
    #[test]
    fn a_submission_is_compared_with_few_students_of_a_large_class() {
        let student = |number: usize| Student {
            name: format!("Ada Name{number}"),
            number: (500_000 + number).to_string(),
            email: format!("ada.{number}@example.edu"),
            ..Student::default()
        };
        let class = (0..3000).map(|one| StudentIdentifiers::new(&student(one))).collect_vec();
        let index = StudentsByKey::by_rarest_words(&class);
        for name in ["Ada Name77 lab-3A", "name77ada", "raft_500077", "ada.77@example.edu"] {
            assert_eq!(index.get_any(normalized_words(name)), [77], "{name}");
        }
    }
}
