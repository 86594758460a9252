//! Matches submissions to students. Learning platforms put names, student numbers or e-mail
//! addresses into the names of folders and archives, along with text of their own.

use itertools::Itertools;
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use super::{Student, number};
use crate::submission::archive;

/// The result of matching submissions to students. The first list has the indexes of each student's
/// submissions. The second has the index of each submission that matches no single student, with
/// the reason.
type SubmissionMatches = (Vec<Vec<usize>>, Vec<(usize, String)>);

/// A student's identifiers, split into words that can be searched for in a submission's name.
struct StudentIdentifiers {
    submission: Vec<String>,
    name: Vec<String>,
    number: Vec<String>,
    /// The student number without its thousands separators. Empty if it has no separators.
    ungrouped: Vec<String>,
    email: Vec<String>,
    /// The part of the e-mail address before the `@`.
    account: Vec<String>,
}

impl StudentIdentifiers {
    fn new(student: &Student) -> Self {
        let submission =
            archive::strip_supported_extension(&student.submission).unwrap_or(&student.submission);
        Self {
            submission: normalized_words(submission),
            name: normalized_words(&student.name),
            number: normalized_words(&student.number),
            ungrouped: normalized_words(
                &number::strip_thousands_separators(&student.number).unwrap_or_default(),
            ),
            email: normalized_words(&student.email),
            account: normalized_words(student.email.split('@').next().unwrap_or_default()),
        }
    }
}

/// Matches submissions to students without guessing. A submission that could belong to several
/// students stays unmatched until the list assigns it.
pub(super) fn match_submissions_to_students(
    students: &[Student],
    submissions: &[&str],
) -> SubmissionMatches {
    let marks: Vec<StudentIdentifiers> = students.iter().map(StudentIdentifiers::new).collect();
    let (mut of, mut unmatched) = (vec![Vec::new(); students.len()], Vec::new());
    for (place, name) in submissions.iter().enumerate() {
        let name = normalized_words(name);
        let named =
            matching_student_indexes(&marks, |marks| !name.is_empty() && marks.submission == name);
        match possible_owners(&marks, &name).as_slice() {
            _ if !named.is_empty() => named.iter().for_each(|&student| of[student].push(place)),
            [only] => of[*only].push(place),
            [] => unmatched.push((
                place,
                "nobody on the list has this name, number or e-mail address".to_owned(),
            )),
            several => {
                let names =
                    several.iter().map(|&student| students[student].display_name()).join(" or ");
                unmatched.push((place, format!("it could be the work of {names}")));
            }
        }
    }
    (of, unmatched)
}

/// Returns the indexes of all students that the text `by` could identify. The text may be a full
/// name in any order, a student number, an e-mail address, or the part of an address before the
/// `@`.
pub(super) fn students_identified_by(students: &[Student], by: &str) -> Vec<usize> {
    let (marks, by): (Vec<StudentIdentifiers>, _) = (
        students.iter().map(StudentIdentifiers::new).collect(),
        normalized_words(&number::strip_number_formatting(by)),
    );
    let is_name = |name: &[String]| name.len() == by.len() && contains_student_name(&by, name);
    let is_meant = |one: &StudentIdentifiers| {
        [&one.number, &one.ungrouped, &one.email, &one.account].contains(&&by) || is_name(&one.name)
    };
    if by.is_empty() { Vec::new() } else { matching_student_indexes(&marks, is_meant) }
}

/// Returns the indexes of all students who could own a submission with this name, except those to
/// whom the class list assigns another submission.
fn possible_owners(marks: &[StudentIdentifiers], submission: &[String]) -> Vec<usize> {
    let free = |one: &StudentIdentifiers| one.submission.is_empty();
    let has_mark = |one: &StudentIdentifiers| {
        [&one.number, &one.ungrouped, &one.email]
            .iter()
            .any(|mark| occurs_consecutively_in(mark, submission))
    };
    let by_mark = matching_student_indexes(marks, |one| free(one) && has_mark(one));
    let mut by_name = matching_student_indexes(marks, |one| {
        free(one) && contains_student_name(submission, &one.name)
    });
    // Prefer the longest name, so that Ada Byron does not match the work of Ada Byron King.
    let longest = by_name.iter().map(|&place| marks[place].name.len()).max();
    by_name.retain(|&place| Some(marks[place].name.len()) == longest);
    let by_both: Vec<usize> =
        by_name.iter().copied().filter(|place| by_mark.contains(place)).collect();
    if !by_both.is_empty() {
        return by_both;
    }
    let all = by_mark.into_iter().merge(by_name).collect_vec();
    if all.is_empty() {
        matching_student_indexes(marks, |one| {
            free(one) && occurs_consecutively_in(&one.account, submission)
        })
    } else {
        all
    }
}

/// Returns the indexes of the students whose identifiers satisfy `is_meant`.
fn matching_student_indexes(
    marks: &[StudentIdentifiers],
    is_meant: impl Fn(&StudentIdentifiers) -> bool,
) -> Vec<usize> {
    marks.iter().positions(is_meant).collect()
}

/// Returns whether `words` is not empty and occurs in `all` as consecutive words.
fn occurs_consecutively_in(words: &[String], all: &[String]) -> bool {
    !words.is_empty() && all.windows(words.len()).any(|some| some == words)
}

/// Returns whether `all` contains the words of `name`, either in any order or joined into one word
/// with the last name first or last.
fn contains_student_name(all: &[String], name: &[String]) -> bool {
    let together = |first: usize| [&name[first..], &name[..first]].concat().concat();
    !name.is_empty()
        && (name.iter().all(|word| all.contains(word))
            || (0..name.len()).any(|first| all.contains(&together(first))))
}

/// Splits text into lowercase words. Accents are removed, because some systems decompose them and
/// others omit them. Leading zeros are removed, because spreadsheets drop them.
fn normalized_words(text: &str) -> Vec<String> {
    let plain: String = text
        .nfd()
        .filter(|letter| !is_combining_mark(*letter))
        .flat_map(char::to_lowercase)
        .collect();
    let words =
        plain.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit());
    let short = |word: &str| match word.trim_start_matches('0') {
        "" => "0".to_owned(),
        rest => rest.to_owned(),
    };
    words.map(|word| if is_number(word) { short(word) } else { word.to_owned() }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn student(name: &str, number: &str, email: &str) -> Student {
        Student {
            name: name.into(),
            number: number.into(),
            email: email.into(),
            ..Student::default()
        }
    }

    /// Returns the students that these tests match submissions to.
    fn example_students() -> Vec<Student> {
        vec![
            student("Zoë Müller", "42", "zm17@x.edu"),
            student("=Eve", "", "e.adams@x.edu"),
            student("Jan Novak", "100", "jn1@x.edu"),
            student("Jan Novak", "200", "jn2@x.edu"),
            student("Ada Byron", "5", ""),
            student("Ada Byron King", "6", ""),
            student("Group 000", "", ""),
        ]
    }

    /// A submission is matched to its student however the platform wrote the name.
    #[test]
    fn submission_names_from_learning_platforms_are_matched() {
        for (submission, owner) in [
            ("Zoe\u{308} Mu\u{308}ller_123456_assignsubmission_file_", 0),
            ("MÜLLER, Zoë", 0),
            ("mullerzoe_LATE_9911_77_raft", 0),
            ("0042", 0),
            ("zm17@x.edu", 0),
            ("zm17", 0),
            ("=Eve", 1),
            ("'=Eve_77", 1),
            ("e.adams", 1),
            ("Jan Novak_200", 3),
            ("Ada Byron King_1", 5),
            ("Ada Byron_6000", 4),
            ("Group 000", 6),
        ] {
            let (of, unmatched) = match_submissions_to_students(&example_students(), &[submission]);
            assert_eq!(unmatched, [], "{submission}");
            let owners: Vec<usize> = (0..7).filter(|&place| !of[place].is_empty()).collect();
            assert_eq!(owners, [owner], "{submission}");
        }
    }

    /// No student gets another's points. The test tries two students with the same name, a platform
    /// ID that equals a student's number, and a person who is not on the list.
    #[test]
    fn ambiguous_submissions_stay_unmatched() {
        for (submission, part) in [
            ("Jan Novak_9", "could be the work of Jan Novak or Jan Novak"),
            ("=Eve_100_assignsubmission_file_", "could be the work of =Eve or Jan Novak"),
            ("Mallory_3", "nobody on the list"),
            ("Group 001", "nobody on the list"),
            ("???", "nobody on the list"),
        ] {
            let (of, unmatched) = match_submissions_to_students(&example_students(), &[submission]);
            assert!(
                unmatched.len() == 1 && unmatched[0].1.contains(part),
                "{submission}: {unmatched:?}"
            );
            assert!(of.iter().all(Vec::is_empty), "{submission}");
        }
    }

    #[test]
    fn a_number_matches_with_and_without_thousands_separators() {
        let class = [student("", "1,002", ""), student("", "12.345.678", ""), student("", "7", "")];
        let (of, _) =
            match_submissions_to_students(&class, &["lab2_1002", "12.345.678", "12345678_raft"]);
        assert_eq!(of, [vec![0], vec![1, 2], vec![]]);
        assert_eq!(
            [students_identified_by(&class, "1002"), students_identified_by(&class, "7.0")],
            [[0], [2]]
        );
    }

    #[test]
    fn the_class_list_can_assign_one_submission_to_several_students() {
        let mut class = example_students();
        for place in [0, 2] {
            class[place].submission = "Team 7.zip".to_owned();
        }
        let (of, unmatched) =
            match_submissions_to_students(&class, &["Team 7", "Zoë Müller_1", "Jan Novak_3"]);
        assert_eq!([&of[0], &of[2], &of[3]], [&vec![0], &vec![0], &vec![2]]);
        assert_eq!(
            unmatched.len(),
            1,
            "a second submission by a team member must stay unmatched: {unmatched:?}"
        );
    }
}
