//! Matches submissions to students.
//!
//! The class list's column `submission` decides first. Otherwise, a name in the layout of a
//! learning platform is matched by the platform's identifiers. Only other names are searched for a
//! student's name, number or e-mail address. Uncertain submissions are left to staff.

use itertools::Itertools;

use super::{
    Student,
    github::Repositories,
    identifiers::{StudentIdentifiers, normalized_words, personal_words},
    index::StudentsByKey,
    number,
};
use crate::{
    batch::platform::{self, Platform, Uploader},
    submission::archive,
};

/// From this length on, the number in `submission_NUMBER` is not taken for a student number.
const GRADESCOPE_ID_DIGITS_MIN: usize = 8;
/// A shorter platform ID often equals a student number by coincidence.
const COMPARABLE_ID_DIGITS_MIN: usize = 3;

/// The students whom a submission belongs to.
#[derive(Debug)]
pub(super) struct Match {
    /// The students' indexes. There are several for a team, and none if staff must decide.
    pub(super) students: Vec<usize>,
    /// The students whose work the submission is or may be, but for whom it does not count.
    pub(super) candidates: Vec<usize>,
    /// The evidence for the match, or the reason why there is no match.
    pub(super) reason: String,
    /// Whether staff have chosen another submission of the same students.
    pub(super) is_superseded: bool,
}

impl Match {
    fn new(students: Vec<usize>, reason: impl Into<String>) -> Self {
        Self { students, candidates: Vec::new(), reason: reason.into(), is_superseded: false }
    }

    /// Leaves a submission to staff.
    pub(super) fn nobody(reason: impl Into<String>) -> Self {
        Self::new(Vec::new(), reason)
    }

    /// Leaves a submission to staff, who must decide among the `candidates`.
    pub(super) fn undecided(candidates: Vec<usize>, reason: impl Into<String>) -> Self {
        Self { candidates, ..Self::nobody(reason) }
    }

    /// Matches the `students` who have an ID that the members of a team share.
    fn by_shared_id(students: Vec<usize>, id: &str) -> Self {
        let start = if students.is_empty() { "nobody on the list has " } else { "" };
        Self::new(students, format!("{start}the {id}"))
    }

    /// Matches the student who has a personal ID, unless several `students` have it.
    pub(super) fn by_unique_id(students: Vec<usize>, id: &str) -> Self {
        if students.len() > 1 {
            return Self::undecided(
                students,
                format!("several students on the list have the {id}"),
            );
        }
        Self::by_shared_id(students, id)
    }
}

/// Returns the match of each submission, and that of each loose file.
pub(super) fn match_submissions(
    students: &[Student],
    submissions: &[&str],
    loose_files: &[&str],
) -> [Vec<Match>; 2] {
    let mut matcher = Matcher::new(students, submissions);
    matcher.numbers_are_platform_ids = matcher.numbers_agree_with_uploaders(submissions);
    let match_file = |file: &&str| {
        let whole = matcher.match_submission(file);
        match file.rsplit_once('.') {
            Some((stem, _)) if whole.students.is_empty() => matcher.match_submission(stem),
            _ => whole,
        }
    };
    [
        submissions.iter().map(|name| matcher.match_submission(name)).collect(),
        loose_files.iter().map(match_file).collect(),
    ]
}

/// Returns the indexes of all students that the text `by` could identify. The text may be a full
/// name in any order, a student number, an e-mail address, or the part of an address before the
/// `@`. A name exactly as the overview prints it identifies only its student.
pub(super) fn students_identified_by(students: &[Student], by: &str) -> Vec<usize> {
    if let Some(student) = students.iter().position(|one| one.unique_name() == by) {
        return vec![student];
    }
    let by = normalized_words(&number::strip_number_formatting(by));
    students.iter().positions(|one| StudentIdentifiers::new(one).has_identifier(&by)).collect()
}

/// Returns the submissions that each student's cell in the column `submission` refers to. Letter
/// case and punctuation are ignored only if no submission has exactly that name.
fn assigned_submissions<'a>(students: &'a [Student], submissions: &[&'a str]) -> Vec<Vec<&'a str>> {
    let by_words = submissions.iter().copied().into_group_map_by(|name| normalized_words(name));
    let assigned = |student: &'a Student| {
        let cell = student.submission.as_str();
        let name = archive::strip_any_archive_extension(cell).unwrap_or(cell);
        let words = normalized_words(name);
        match by_words.get(&words) {
            Some(similar) if similar.contains(&name) => vec![name],
            Some(similar) if !words.is_empty() => similar.clone(),
            _ => Vec::new(),
        }
    };
    students.iter().map(assigned).collect()
}

/// Returns a text that identifies the user or group who uploaded a submission. It is empty if the
/// name contains no ID of a platform.
pub(super) fn uploader_key(submission: &str) -> String {
    let user = platform::uploader_of(submission).filter(|user| !user.id.is_empty());
    user.map(|user| format!("{}_{}", user.name, user.id)).unwrap_or_default()
}

/// A class, prepared for matching. Students are referred to by their indexes.
struct Matcher<'a> {
    students: &'a [Student],
    identifiers: Vec<StudentIdentifiers>,
    /// The submissions that staff have assigned to each student.
    assigned: Vec<Vec<&'a str>>,
    by_assigned_submission: StudentsByKey,
    by_assigned_uploader: StudentsByKey,
    by_word: StudentsByKey,
    by_repository: StudentsByKey,
    by_gradescope_id: StudentsByKey,
    by_canvas_id: StudentsByKey,
    by_moodle_id: StudentsByKey,
    by_lowercase_username: StudentsByKey,
    repositories: Repositories,
    /// Whether the list's column `number` contains the IDs of Canvas or Moodle.
    numbers_are_platform_ids: bool,
}

impl<'a> Matcher<'a> {
    fn new(students: &'a [Student], submissions: &[&'a str]) -> Self {
        let identifiers = students.iter().map(StudentIdentifiers::new).collect_vec();
        let assigned = assigned_submissions(students, submissions);
        let mut by_assigned_submission = StudentsByKey::default();
        let mut by_assigned_uploader = StudentsByKey::default();
        for (student, names) in assigned.iter().enumerate() {
            names.iter().for_each(|name| by_assigned_submission.insert(name, student));
            names.iter().for_each(|name| by_assigned_uploader.insert(&uploader_key(name), student));
        }
        let ids = || students.iter().map(|one| &one.ids);
        Self {
            students,
            by_word: StudentsByKey::by_rarest_words(&identifiers),
            identifiers,
            assigned,
            by_assigned_submission,
            by_assigned_uploader,
            by_repository: StudentsByKey::new(ids().map(|ids| &ids.repository)),
            by_gradescope_id: StudentsByKey::new(ids().map(|ids| &ids.gradescope)),
            by_canvas_id: StudentsByKey::new(ids().map(|ids| &ids.canvas)),
            by_moodle_id: StudentsByKey::new(ids().map(|ids| &ids.moodle)),
            by_lowercase_username: StudentsByKey::new(ids().map(|ids| ids.username.to_lowercase())),
            repositories: Repositories::new(students, submissions),
            numbers_are_platform_ids: false,
        }
    }

    fn match_submission(&self, name: &str) -> Match {
        let assigned = self.by_assigned_submission.get(name);
        let team = self.match_team(name);
        let is_team = team.is_some();
        let found = team
            .or_else(|| self.match_attempt(name))
            .or_else(|| self.match_upload(name))
            .or_else(|| self.repositories.match_repository(name))
            .unwrap_or_else(|| self.match_free_text(name));
        if !assigned.is_empty() {
            // Teammates whom the platform lists keep the submission. An uploader does not, because
            // the column must be able to correct a wrong match.
            let others = found.students.into_iter().filter(|one| !assigned.contains(one));
            let (team, mut candidates): (Vec<_>, Vec<_>) =
                others.partition(|&one| is_team && self.is_unassigned(one));
            candidates.extend(found.candidates.iter().filter(|one| !assigned.contains(one)));
            let students = team.into_iter().merge(assigned).collect();
            return Match { candidates, ..Match::new(students, "the choice in the class list") };
        }
        let (students, mut others): (Vec<_>, Vec<_>) =
            found.students.iter().partition(|&&one| self.is_unassigned(one));
        if found.students.is_empty() {
            others = self.by_assigned_uploader.get(&uploader_key(name));
        }
        if students.is_empty() && !others.is_empty() {
            let names = self.names_of(&others, " and ");
            let is_superseded = others.iter().all(|&one| !self.assigned[one].is_empty());
            let reason = format!("the list assigns another submission to {names}");
            return Match { students, candidates: others, reason, is_superseded };
        }
        Match { students, candidates: [others, found.candidates].concat(), ..found }
    }

    /// Matches a submission that Gradescope or GitHub Classroom lists in each author's row.
    fn match_team(&self, name: &str) -> Option<Match> {
        let team = self.by_repository.get(name);
        if !team.is_empty() {
            return Some(Match::by_shared_id(team, "repository's name in the list"));
        }
        let id = platform::parse_gradescope(name)?;
        let team = self.by_gradescope_id.get(id);
        (!self.by_gradescope_id.is_empty() || id.len() >= GRADESCOPE_ID_DIGITS_MIN)
            .then(|| Match::by_shared_id(team, &format!("Gradescope submission ID {id}")))
    }

    /// Matches a download from Blackboard, if the list has usernames. Both the assignment's name and
    /// a username may contain underscores, so several usernames may fit.
    fn match_attempt(&self, name: &str) -> Option<Match> {
        let start = platform::parse_blackboard(name)?.to_lowercase();
        let endings = start.match_indices('_').map(|(index, _)| &start[index + 1..]);
        let candidates = self.by_lowercase_username.get_any(endings);
        (!self.by_lowercase_username.is_empty())
            .then(|| self.sole_candidate(candidates, "the username from Blackboard"))
    }

    /// Matches a download from Canvas or Moodle. Returns `None` for any other submission.
    fn match_upload(&self, name: &str) -> Option<Match> {
        let (user, file) = platform::parse_upload(name)?;
        if user.name.is_empty() {
            return Some(Match::nobody("it was downloaded for anonymous grading"));
        }
        let id_of = |one: usize| match user.platform {
            Platform::Canvas => &self.students[one].ids.canvas,
            Platform::Moodle => &self.students[one].ids.moodle,
        };
        let ids = match user.platform {
            Platform::Canvas => &self.by_canvas_id,
            Platform::Moodle => &self.by_moodle_id,
        };
        let (label, has_ids) = (normalized_words(user.name), !ids.is_empty());
        let named = self.students_in(&label, |one| one.is_described_by(&label));
        let by_id = if self.numbers_are_platform_ids && !has_ids {
            self.students_with_number(user.id)
        } else {
            ids.get(user.id)
        };
        // Moodle puts a group's ID in the place of a participant's ID, so the name must agree too,
        // unless it is the single word that replaces all names in anonymous grading.
        let is_group = user.platform == Platform::Moodle
            && label != ["participant"]
            && by_id.iter().any(|one| self.identifiers[*one].has_name() && !named.contains(one));
        if is_group {
            return Some(self.uncertain(&by_id.into_iter().merge(named).collect_vec()));
        }
        if !by_id.is_empty() || has_ids && named.iter().all(|&one| !id_of(one).is_empty()) {
            let id = format!("{} ID {}", user.platform.name(), user.id);
            return Some(Match::by_unique_id(by_id, &id));
        }
        // A name such as `lab_2_1002_final` only resembles the layout of Canvas.
        let is_person = !named.is_empty() || !personal_words(user.name).is_empty();
        (is_person || user.platform == Platform::Moodle)
            .then(|| self.match_uploader_by_name(user, file, named))
    }

    /// Matches an upload whose ID is not in the list. `named` are the students with the uploader's
    /// name. The student chose the name `file`, so it never overrules the platform.
    fn match_uploader_by_name(
        &self,
        user: Uploader<'_>,
        file: &str,
        mut named: Vec<usize>,
    ) -> Match {
        let is_namesake = |name: &&str| {
            platform::uploader_of(name)
                .is_some_and(|one| one.name == user.name && one.id != user.id)
        };
        named.retain(|&one| !self.assigned[one].iter().any(is_namesake));
        if named.len() == 1 {
            return self.sole_candidate(named, &format!("the name from {}", user.platform.name()));
        }
        let (file, label) = (normalized_words(file), normalized_words(user.name));
        let in_file = self.students_in(&file, |one| one.is_distinctly_in(&file));
        match in_file[..] {
            [one]
                if named.contains(&one)
                    || named.is_empty() && !self.identifiers[one].has_name() =>
            {
                self.sole_candidate(in_file, "the number or account in the uploaded file's name")
            }
            _ if named.is_empty() => {
                let in_label = self.students_in(&label, |one| one.is_named_in(&label));
                self.uncertain(&in_label.into_iter().merge(in_file).dedup().collect_vec())
            }
            _ => self.uncertain(&named),
        }
    }

    /// Returns whether most uploaders have their student number as their ID, and none has the
    /// number of a classmate.
    fn numbers_agree_with_uploaders(&self, submissions: &[&str]) -> bool {
        let users = submissions.iter().filter_map(|name| platform::uploader_of(name));
        let (users, mut agreeing) = (users.unique().collect_vec(), 0);
        for user in users.iter().filter(|user| user.id.len() >= COMPARABLE_ID_DIGITS_MIN) {
            let [student] = self.students_with_number(user.id)[..] else { continue };
            let label = normalized_words(user.name);
            let named = self.students_in(&label, |one| one.is_described_by(&label));
            if named.contains(&student) || !self.identifiers[student].has_name() {
                agreeing += 1;
            } else if !named.is_empty() {
                return false;
            }
        }
        agreeing * 2 > users.len()
    }

    /// Matches a name that a person chose, by the names, numbers and addresses in it.
    fn match_free_text(&self, name: &str) -> Match {
        let (words, personal) = (normalized_words(name), personal_words(name));
        let all_named = self.students_in(&words, |one| one.is_named_in(&words));
        // Ada Byron is not the author of `Ada Byron King` if that is another student's name.
        let is_whole_name = |&one: &usize| {
            let one = &self.identifiers[one];
            !all_named.iter().any(|&other| one.has_part_of_name_of(&self.identifiers[other]))
        };
        let named = all_named.iter().copied().filter(is_whole_name).collect_vec();
        let certain = self.students_in(&words, |one| {
            one.has_number_or_account(&personal)
                || one.has_number(&words)
                || one.is_distinctly_in(&words)
        });
        if named.is_empty() && !certain.is_empty() {
            return self.sole_candidate(certain, "the number or e-mail account in the file name");
        }
        let mentioned = self.students_in(&personal, |one| one.has_number_or_address_in(&personal));
        let mentioned = mentioned.into_iter().merge(certain).dedup().collect_vec();
        let both = named.iter().copied().filter(|one| mentioned.contains(one)).collect_vec();
        if named.is_empty() {
            self.uncertain(&mentioned)
        } else if both.is_empty() {
            let all = named.into_iter().merge(mentioned).collect();
            self.sole_candidate(all, "the student's name in the file name")
        } else {
            self.sole_candidate(both, "the name, and the number or account, in the file name")
        }
    }

    /// Matches the only candidate. If there are several candidates or none, staff must decide.
    fn sole_candidate(&self, candidates: Vec<usize>, reason: &str) -> Match {
        match candidates[..] {
            [_] => Match::new(candidates, reason),
            _ => self.uncertain(&candidates),
        }
    }

    /// Leaves a submission to staff, and tells them the candidates.
    fn uncertain(&self, candidates: &[usize]) -> Match {
        let names = self.names_of(candidates, " or ");
        Match::undecided(
            candidates.iter().copied().unique().collect(),
            match candidates {
                [] => "nobody on the list has this name, number or e-mail address".to_owned(),
                [_] => format!("it could be the work of {names} or of somebody else"),
                _ => format!("it could be the work of {names}"),
            },
        )
    }

    fn is_unassigned(&self, student: usize) -> bool {
        !self.students[student].has_assigned_submission()
    }

    fn names_of(&self, students: &[usize], separator: &str) -> String {
        students.iter().map(|&one| self.students[one].unique_name()).join(separator)
    }

    fn students_with_number(&self, number: &str) -> Vec<usize> {
        let number = normalized_words(number);
        self.students_in(&number, |one| one.has_number(&number))
    }

    /// Returns the students who satisfy `is_meant`, among those with an identifier in `words`.
    fn students_in(
        &self,
        words: &[String],
        is_meant: impl Fn(&StudentIdentifiers) -> bool,
    ) -> Vec<usize> {
        let mut candidates = self.by_word.get_any(words);
        candidates.retain(|&one| is_meant(&self.identifiers[one]));
        candidates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each student's submissions, and the reason for each unmatched submission.
    fn match_submissions_to_students(
        students: &[Student],
        submissions: &[&str],
    ) -> (Vec<Vec<usize>>, Vec<String>) {
        let [all, _] = match_submissions(students, submissions, &[]);
        let of = |student| all.iter().positions(|one| one.students.contains(&student)).collect();
        let unmatched = all.iter().filter(|one| one.students.is_empty());
        ((0..students.len()).map(of).collect(), unmatched.map(|one| one.reason.clone()).collect())
    }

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
            ("=Eve_100_assignsubmission_file_", 1),
            ("Jan Novak_200", 3),
            ("Ada Byron King_1", 5),
            ("Ada Byron_6000", 4),
            ("Group 000", 6),
        ] {
            let (of, unmatched) = match_submissions_to_students(&example_students(), &[submission]);
            assert_eq!(unmatched, [""; 0], "{submission}");
            let owners: Vec<usize> = (0..7).filter(|&place| !of[place].is_empty()).collect();
            assert_eq!(owners, [owner], "{submission}");
        }
    }

    /// No student gets another's points. The test tries two students with the same name, a name with
    /// another student's number, and a person who is not on the list.
    #[test]
    fn ambiguous_submissions_stay_unmatched() {
        for (submission, part) in [
            ("Jan Novak_9", "could be the work of Jan Novak or Jan Novak"),
            ("=Eve_100", "could be the work of =Eve or Jan Novak"),
            ("Mallory_3", "nobody on the list"),
            ("Group 001", "nobody on the list"),
            ("???", "nobody on the list"),
        ] {
            let (of, unmatched) = match_submissions_to_students(&example_students(), &[submission]);
            assert!(
                unmatched.len() == 1 && unmatched[0].contains(part),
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
        let (of, unmatched) = match_submissions_to_students(
            &class,
            &["Team 7", "Zoë Müller_1", "Jan Novak_200", "Jan Novak_3"],
        );
        assert_eq!([&of[0], &of[2], &of[3]], [&vec![0], &vec![0], &vec![2]]);
        assert_eq!(
            unmatched.len(),
            2,
            "a second submission by a team member must stay unmatched: {unmatched:?}"
        );
    }
}
