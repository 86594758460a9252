//! Searches text for a student's name, number and e-mail address.

use std::ops::RangeInclusive;

use deunicode::deunicode_char;
use handout::Lab;
use itertools::Itertools;
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use super::{Student, number};
use crate::text::is_digits;

/// Words for an assignment. A digit that follows such a word is not a student number.
const ASSIGNMENT_WORDS: [&str; 9] =
    ["lab", "labs", "part", "assignment", "homework", "hw", "project", "version", "attempt"];
/// Other words that are common in file names and do not identify anybody.
const FILLER_WORDS: [&str; 8] =
    ["final", "late", "handin", "solution", "submission", "student", "main", "master"];
/// A shorter student number can occur in a file name by coincidence.
const DISTINCTIVE_LENGTH_MIN: usize = 4;
/// The Unicode blocks of the Latin letters that are not ASCII and have no separable accent.
const LATIN_LETTERS: RangeInclusive<char> = '\u{c0}'..='\u{2af}';

/// A student's identifiers, as [`normalized_words`].
pub(super) struct StudentIdentifiers {
    name: Vec<String>,
    /// The name as Moodle writes it in file names, where `O'Neil` becomes one word.
    name_without_apostrophes: Vec<String>,
    /// The name joined into one word, once with each of its words first.
    joined_names: Vec<String>,
    /// The student number, with and without thousands separators, and the ID in Canvas.
    numbers: Vec<Vec<String>>,
    email: Vec<String>,
    /// The part of the e-mail address before the `@`.
    account: Vec<String>,
    username: Vec<String>,
}

impl StudentIdentifiers {
    pub(super) fn new(student: &Student) -> Self {
        // A column with the heading `student` may contain numbers instead of names.
        let (name, other_number) =
            if is_digits(&student.name) { ("", &*student.name) } else { (&*student.name, "") };
        let name_without_apostrophes = normalized_words(&name.replace(['\'', '’', '`'], ""));
        let name = normalized_words(name);
        let joined = |first: usize| [&name[first..], &name[..first]].concat().concat();
        let ungrouped = number::strip_thousands_separators(&student.number).unwrap_or_default();
        let numbers =
            [&*student.number, &ungrouped, other_number, &student.ids.canvas].map(normalized_words);
        Self {
            joined_names: (0..name.len()).map(joined).collect(),
            name,
            name_without_apostrophes,
            numbers: numbers.into_iter().filter(|number| !number.is_empty()).collect(),
            username: normalized_words(&student.ids.username),
            email: normalized_words(&student.email),
            account: normalized_words(student.email.split('@').next().unwrap_or_default()),
        }
    }

    /// Returns the words of each identifier. The methods below accept a text only if it contains all
    /// words of one of them.
    pub(super) fn all(&self) -> impl Iterator<Item = &[String]> {
        let others = [
            &self.name,
            &self.name_without_apostrophes,
            &self.email,
            &self.account,
            &self.username,
        ];
        self.numbers.iter().chain(others).map(Vec::as_slice).chain(self.joined_names.chunks(1))
    }

    /// Returns whether the class list gives the student's name.
    pub(super) fn has_name(&self) -> bool {
        !self.name.is_empty()
    }

    /// Returns whether `words` are exactly the student number.
    pub(super) fn has_number(&self, words: &[String]) -> bool {
        self.numbers.iter().any(|number| number == words)
    }

    /// Returns whether `words` are exactly the number, the e-mail address, its account or the username.
    pub(super) fn has_number_or_account(&self, words: &[String]) -> bool {
        self.has_number(words)
            || !words.is_empty()
                && [&self.email, &self.account, &self.username].iter().any(|one| *one == words)
    }

    /// Returns whether `words` are exactly one of the student's identifiers.
    pub(super) fn has_identifier(&self, words: &[String]) -> bool {
        self.has_number_or_account(words)
            || self.spelling_in(words).unwrap_or(&self.name).len() == words.len()
                && self.is_named_in(words)
    }

    /// Returns whether `words` contain the whole name, in any order or joined into one word.
    pub(super) fn is_named_in(&self, words: &[String]) -> bool {
        self.spelling_in(words).is_some()
            || self.joined_names.iter().any(|name| words.contains(name))
    }

    /// Returns the spelling of the name whose words are all in `words`.
    fn spelling_in(&self, words: &[String]) -> Option<&[String]> {
        let count = |all: &[String], word: &String| all.iter().filter(|one| *one == word).count();
        let has_all_words = |name: &&[String]| {
            // A name such as `Group 2` must keep its order, or it would match `Group 9 lab-2`.
            if name.iter().any(|word| is_digits(word)) && words.len() > name.len() {
                occurs_consecutively_in(name, words)
            } else {
                self.has_name() && name.iter().all(|word| count(words, word) >= count(name, word))
            }
        };
        [&self.name[..], &self.name_without_apostrophes].into_iter().find(has_all_words)
    }

    /// Returns whether another student's name is longer and contains this student's name.
    pub(super) fn has_part_of_name_of(&self, other: &Self) -> bool {
        self.name.concat().len() < other.name.concat().len() && self.is_named_in(&other.name)
    }

    /// Returns whether a platform's label for a user describes this student and contains no other
    /// name. Some sites add the user's number or account to the label.
    pub(super) fn is_described_by(&self, label: &[String]) -> bool {
        if !self.is_named_in(label) {
            return self.is_distinctly_in(label)
                || !self.has_name() && self.has_number_or_account(label);
        }
        let mut rest = label.to_vec();
        let joined = self.joined_names.iter().find(|name| label.contains(name));
        for word in joined.map(std::slice::from_ref).or(self.spelling_in(label)).unwrap_or_default()
        {
            if let Some(index) = rest.iter().position(|one| one == word) {
                rest.remove(index);
            }
        }
        rest.iter().all(|word| has_digit(word))
            || self.has_number_or_account(&rest)
            || self.is_distinctly_in(&rest)
    }

    /// Returns whether `words` contain the number or the e-mail address, possibly by coincidence.
    pub(super) fn has_number_or_address_in(&self, words: &[String]) -> bool {
        self.numbers.iter().chain([&self.email]).any(|one| occurs_consecutively_in(one, words))
    }

    /// Returns whether `words` contain an identifier that is too unusual to be a coincidence. An
    /// address must come first, because `ada@x.edu` also occurs in `mary.ada@x.edu`.
    pub(super) fn is_distinctly_in(&self, words: &[String]) -> bool {
        let mut all = self.numbers.iter().chain([&self.account]);
        all.any(|one| occurs_consecutively_in(one, words) && is_distinctive(&one.concat()))
            || self.email.len() > self.account.len() && words.starts_with(&self.email)
    }
}

/// Returns whether a number or an account cannot be an ordinary word, a counter, a year, or the
/// number of the course.
fn is_distinctive(identifier: &str) -> bool {
    identifier.len() >= DISTINCTIVE_LENGTH_MIN
        && has_digit(identifier)
        && !is_assignment_word(identifier)
        && !matches!(identifier.parse(), Ok(2000..2100 | 5840 | 6824 | 65840_u32))
}

fn has_digit(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
}

/// Returns whether a word names an assignment, such as `lab`, `lab2`, `raft` or `kvsrv1`.
fn is_assignment_word(word: &str) -> bool {
    let stem = word.split(|letter: char| letter.is_ascii_digit()).next().unwrap_or_default();
    ASSIGNMENT_WORDS.contains(&stem) && word.len() <= stem.len() + 2
        || !stem.is_empty()
            && Lab::ALL.iter().any(|lab| [lab.name(), lab.solution_crate_name()].contains(&word))
}

/// Returns the words of a file name that may identify a person. The others name the assignment, as
/// in `lab-2-3`, or count copies, as in `-1` and `(1)`.
pub(super) fn personal_words(name: &str) -> Vec<String> {
    let (mut words, mut previous) = (Vec::new(), String::new());
    for piece in name.split(['-', '(']) {
        for (index, word) in normalized_words(piece).into_iter().enumerate() {
            let is_counter = matches!(word.as_bytes(), [b'0'..=b'9'] | [b'0'..=b'9', b'a'..=b'd']);
            let is_suffix = index == 0 && !previous.is_empty() && previous != "student";
            let is_impersonal = is_counter && (is_suffix || ASSIGNMENT_WORDS.contains(&&*previous))
                || is_assignment_word(&word)
                || FILLER_WORDS.contains(&&*word);
            if !is_impersonal {
                words.push(word.clone());
            }
            previous = word;
        }
    }
    words
}

/// Returns whether `words` is not empty and occurs in `all` as consecutive words.
fn occurs_consecutively_in(words: &[String], all: &[String]) -> bool {
    !words.is_empty() && all.windows(words.len()).contains(&words)
}

/// Removes accents, and replaces Latin letters such as `ł` and `ß` with ASCII. Other scripts are
/// kept, because different names in them may have the same transliteration.
pub(in crate::batch) fn with_plain_latin_letters(text: &str) -> String {
    let mut plain = String::new();
    for letter in text.nfd().filter(|letter| !is_combining_mark(*letter)) {
        let is_latin = letter.is_alphabetic() && LATIN_LETTERS.contains(&letter);
        match deunicode_char(letter).filter(|_| is_latin) {
            Some(ascii) => plain.push_str(ascii),
            None => plain.push(letter),
        }
    }
    plain
}

/// Splits text into lowercase words. Accents are removed, because some systems decompose them and
/// others omit them. Leading zeros are removed, because spreadsheets drop them.
pub(super) fn normalized_words(text: &str) -> Vec<String> {
    let plain: String =
        with_plain_latin_letters(text).chars().flat_map(char::to_lowercase).collect();
    let words =
        plain.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let short = |word: &str| match word.trim_start_matches('0') {
        "" => "0".to_owned(),
        rest => rest.to_owned(),
    };
    words.map(|word| if is_digits(word) { short(word) } else { word.to_owned() }).collect()
}
