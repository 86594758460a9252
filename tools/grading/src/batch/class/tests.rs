//! Tests of matching, from the text of a class list and the names of the submissions.

mod generated;

use super::*;

fn read_class(list: &str, submissions: &[&str]) -> Class {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, list).expect("written");
    let upload = |name: &&str| Upload { name: (*name).to_owned(), ..Upload::default() };
    let uploads = [submissions.iter().map(upload).collect(), Vec::new()];
    Class::read(file.path(), uploads, GradedAssignment::default(), &|_| None)
        .unwrap_or_else(|why| panic!("{why}\n{list}"))
}

/// Returns the indexes of the students to whom a submission is matched.
fn owners_of(class: &Class, submission: usize) -> Vec<usize> {
    class.submissions_of.iter().positions(|all| all.contains(&submission)).collect()
}

/// Matches a folder of submissions, and asserts the indexes of each submission's students.
#[track_caller]
fn assert_owners(list: &str, expected: &[(&str, &[usize])]) {
    let class = read_class(list, &expected.iter().map(|(name, _)| *name).collect_vec());
    for (index, (name, owners)) in expected.iter().enumerate() {
        assert_eq!(owners_of(&class, index), *owners, "{name}");
    }
}

fn student_names(list: &str) -> Vec<String> {
    read_class(list, &[]).students.iter().map(|one| one.display_name().to_owned()).collect()
}

#[test]
fn the_number_of_a_lab_or_a_copy_is_not_a_student_number() {
    assert_owners("student\nGroup 2\n2\n", &[("Group 9 lab-2", &[]), ("2_lab-2", &[1])]);
    assert_owners(
        "number,name\n1,Ada Archer\n2,Ben Baker\n3,Cy Clark\n2026,Di Dunn\n",
        &[
            ("archerada_501_9001_lab-2", &[0]),
            ("studenttest_999_9002_lab-2", &[]),
            ("clarkcy_LATE_2_1_lab-2-1", &[2]),
            ("lab-2-wizard88", &[]),
            ("lab-2", &[]),
            ("lab-2-3", &[]),
            ("raft (1)", &[]),
            ("team 3", &[]),
            ("mallory-2026", &[]),
            ("Cy Clark lab-2-1", &[2]),
            ("3_lab-2", &[2]),
            ("lab-2_3", &[2]),
            ("student-3", &[2]),
            ("lab_2_2026_final", &[3]),
            ("2", &[1]),
        ],
    );
}

#[test]
fn a_canvas_gradebook_is_a_class_list() {
    let list = "Student,ID,SIS User ID,SIS Login ID,Section,Lab 2 (77)\n,,,,,Manual Posting\n    \
        Points Possible,,,,,10.00\n\"Archer, Ada\",501,U1,ada@example.edu,DS 1,\n";
    assert_eq!(student_names(list), ["Archer, Ada"]);
    assert_eq!(read_class(list, &[]).students[0].number, "U1");
    assert_owners(
        list,
        &[
            ("archerada_501", &[0]),
            ("kingada_LATE_501_9001_lab-2", &[0]),
            ("archerada_502_501_lab-2", &[]),
            ("LATE_anon_x7Yq2_501_Ada Archer", &[]),
        ],
    );
}

#[test]
fn the_totals_and_the_test_student_of_canvas_are_ignored() {
    let list = "Student,ID,SIS User ID,Current Points (Spring (A)),Labs Final Points (Spring)\n\
        \"Archer, Ada\",501,U1,1,1\n\"Student, Test\",999,,0,0\n";
    assert_eq!(student_names(list), ["Archer, Ada"]);
    assert_eq!(read_class(list, &[]).students[0].doubtful_entries, []);
    assert_owners(list, &[("kingada_LATE_501_link.html", &[0]), ("kingada_501_text.html", &[0])]);
}

#[test]
fn a_name_matches_with_and_without_its_apostrophes() {
    for list in ["Identifier,Full name\nParticipant 7,Bo O'Neil\n", "name\nBo O’Neil\n"] {
        for name in ["Bo ONeil_7_assignsubmission_file", "Bo O'Neil_7_assignsubmission_file"] {
            assert_owners(list, &[(name, &[0])]);
        }
        assert_owners(list, &[("bo-oneil", &[0]), ("bo-o-neil", &[0]), ("bo-neil", &[])]);
    }
}

#[test]
fn a_latin_name_matches_its_spelling_in_ascii() {
    assert_owners(
        "name\nŁukasz Weiß\nSøren Đurić\n张伟\n章伟\n",
        &[("lukasz-weiss", &[0]), ("duricsoren_5_6_lab", &[1]), ("张伟", &[2]), ("章伟", &[3])],
    );
}

#[test]
fn students_with_the_same_name_are_told_apart() {
    for (list, expected) in [
        ("name,number\nJan,1\nJan,2\nAda,3\n", ["Jan (1)", "Jan (2)", "Ada"]),
        ("name,number,mail\nJan,,a@x\nJan,,b@x\nAda\n", ["Jan (a@x)", "Jan (b@x)", "Ada"]),
        ("name\nJan\nJAN\nJän\n", ["Jan (no. 1)", "JAN (no. 2)", "Jän"]),
    ] {
        let class = read_class(list, &[]);
        assert_eq!(class.students.iter().map(Student::unique_name).collect_vec(), expected);
        let found = expected.map(|name| join::students_identified_by(&class.students, name));
        assert_eq!(found, [[0], [1], [2]], "`lab grade-accept` must know these names");
        assert!(class.separate_pages.iter().all_unique(), "{:?}", class.separate_pages);
    }
}

#[test]
fn a_github_classroom_roster_is_a_class_list() {
    let list = "\"identifier\",\"github_username\",\"github_id\",\"name\"\n\
        \"Ada Archer\",\"wizard88\",\"7001\",\"\"\n\"Ben Baker\",\"\",\"\",\"\"\n";
    assert_eq!(student_names(list), ["Ada Archer", "Ben Baker"]);
    assert_owners(list, &[("lab2-wizard88", &[0]), ("lab2-ben-baker", &[])]);
    assert_owners(list, &[("lab2-the-wizard88", &[])]);
    assert_owners(list, &[("lab2-wizard88-1", &[])]);
    assert_owners(list, &[("lab2-Wizard88", &[0]), ("lab2-Wizard88-1", &[0])]);
    let grades = "github_username,roster_identifier,student_repository_name\n\
        a,Ada,lab2-owls\nb,Ben,lab2-owls\nowls,,lab2-owls-1\n";
    assert_owners(grades, &[("lab2-owls", &[0, 1]), ("lab2-owls-1", &[2])]);
}

#[test]
fn a_gradescope_export_is_a_class_list() {
    let list = "First Name,Last Name,SID,Email,Status,Submission ID\n\
        Ada,Archer,501,ada@example.edu,Graded,310000001\nBen,Baker,310000002,,Missing,\n\
        Cy,Clark,503,,Graded,310000001\n";
    assert_owners(list, &[("submission_310000001", &[0, 2]), ("submission_310000002", &[])]);
}

#[test]
fn the_id_of_a_moodle_group_is_not_the_id_of_a_participant() {
    assert_owners(
        "Identifier,Full name\nParticipant 7,Ada Archer\nParticipant 8,Ben Baker\n",
        &[("Owls_7_assignsubmission_file", &[]), ("Participant_8_assignsubmission_file", &[1])],
    );
}

#[test]
fn a_row_of_totals_is_not_a_student() {
    let list = "name,number,points\nAda,1,\nMean,2,\nTotal:,,28\nAVERAGE,,\n";
    assert_eq!(student_names(list), ["Ada", "Mean"]);
    assert_eq!(student_names("number,name\n1,Ada\nTotal,1\n"), ["Ada"]);
    assert_eq!(student_names("name,number\nAda,1\nTotal,1\n"), ["Ada"]);
}

#[test]
fn students_with_the_same_name_need_a_second_identifier() {
    let list = "name,number\nJan Novak,5001\nJan Novak,5002\n";
    assert_owners(list, &[("novakjan_5002_1_lab-2", &[1]), ("novakjan_5001_2_lab-2", &[0])]);
    assert_owners(list, &[("novakjan_7_1_raft-5002", &[1]), ("novakjan_8_5001_raft", &[])]);
    assert_owners(
        "name,submission\nJan Novak,novakjan_7_1_new.zip\nJan Novak,\n",
        &[("novakjan_7_1_new", &[0]), ("novakjan_7_2_old", &[]), ("novakjan_8_3_raft", &[1])],
    );
}

#[test]
fn a_part_of_a_name_identifies_nobody() {
    assert_owners(
        "name,e-mail\nLi Li,\nAda Archer,ada@x.edu\nBen van Baker,raft@x.edu\n",
        &[
            ("Li Wei", &[]),
            ("ada-smith", &[]),
            ("mallory-raft", &[]),
            ("mary.ada@x.edu", &[]),
            ("Ada Archer and Ben van Baker", &[]),
            ("Ada Archer King_7_assignsubmission_file", &[]),
            ("ada Ada Archer_8_assignsubmission_file", &[1]),
            ("lab2_ada@x.edu", &[1]),
            ("lab2-ada", &[1]),
        ],
    );
}

#[test]
fn the_usernames_of_any_platform_are_matched() {
    let list =
        "username,first_name,last_name\nwizard88,Ada,Archer\nb_baker,Ben,Baker\nbaker,Cy,Baker\n";
    assert_owners(
        list,
        &[("ds-lab2-Wizard88", &[0]), ("ds-lab2-baker", &[2]), ("ds-lab2-the-wizard88", &[])],
    );
    assert_owners(
        list,
        &[("lab2-wizard88", &[0]), ("lab2-Ben Baker", &[1]), ("b_baker_lab3", &[1])],
    );
    assert_owners(
        list,
        &[
            ("Lab 3A_wizard88_attempt_2026-03-01-23-59-00_Ben Baker", &[0]),
            ("Lab 3A_b_baker_attempt_2026-03-01-23-59-00_lab-3A", &[]),
            ("Lab 3A_mallory_attempt_2026-03-01-23-59-00_Ada Archer", &[]),
            ("Lab_attempt_2_wizard88_attempt_2026-03-01-23-59-00", &[0]),
            ("wizard88_attempt_2", &[0]),
            ("Ben Baker_attempt_2026-03-01", &[1]),
        ],
    );
    assert_eq!(student_names("Username\nwizard88\n"), ["wizard88"]);
}

#[test]
fn an_anonymous_worksheet_of_moodle_is_a_class_list() {
    assert_owners(
        "Identifier,Status,Grade\nParticipant 7,Submitted,\nParticipant 8,Submitted,\n",
        &[("Participant_8_assignsubmission_file", &[1])],
    );
}
