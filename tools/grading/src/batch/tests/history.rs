//! A property test of the open questions, with random uploads and edits by staff.

use std::collections::BTreeMap;

use itertools::Itertools;
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{
    super::{
        out_folder::entries_of,
        questions::Topic::{self, *},
    },
    class::{file_in_workbook, run_grade_all},
    staff::{ShownQuestion, is_confirmation},
    *,
};

const SEEDS: u64 = 4;
const EVENTS: usize = 12;
const LIST: &str = "name,number,Canvas ID\nAda,11,500\nBo O'Neil,12,501\n-Cy,13,502";
const STUDENTS: usize = 3;

/// The cells of a row of a table, by their headings.
type Row = BTreeMap<String, String>;

struct Term {
    stage: Fixture,
    random: StdRng,
    /// The number of files written so far, which makes their names and contents unique.
    writes: usize,
}

impl Term {
    fn pick<'a>(&mut self, texts: &[&'a str]) -> &'a str {
        texts.choose(&mut self.random).expect("a choice")
    }

    /// Creates or replaces an upload. The end of its name decides whether it can be graded.
    fn write_upload(&mut self, name: &str) {
        self.writes += 1;
        let mut file = self.stage.path("in").join(name);
        if file.extension().is_none() {
            self.stage.add_submission(name, f64::from(self.random.random_range(0..=4)) * 5.0);
            file.push("lib.rs");
        }
        fs::write(file, self.writes.to_string()).expect("written");
    }

    fn add_upload(&mut self, row: usize, end: &str) {
        let late = self.pick(&["", "", "_LATE"]);
        self.write_upload(&format!("user{row}{late}_50{row}_{}_{end}", self.writes));
    }

    fn upload_names(&self) -> Vec<String> {
        let name = |path: PathBuf| Some(path.file_name()?.to_str()?.to_owned());
        entries_of(&self.stage.path("in")).filter_map(name).sorted().collect()
    }

    fn apply_random_event(&mut self) {
        let row = self.random.random_range(0..STUDENTS);
        let upload = self.upload_names().choose(&mut self.random).expect("an upload").clone();
        let (heading, texts): (_, &[_]) = match self.random.random_range(0..11) {
            0..3 => {
                let end = self.pick(&["lab", "lab", "lab", "it's notes", "lib.rs", "report.pdf"]);
                return self.add_upload(row, end);
            }
            3 => return self.write_upload(&upload),
            4 => {
                let policy = self.pick(&["", "late.percent = 0", "late.percent = 10"]);
                return fs::write(self.stage.path("policy.toml"), policy).expect("written");
            }
            5 => ("name", &["Ada", "Ada Archer"]),
            6 | 7 if !upload.contains('.') => {
                (self.pick(&["submission (2)", "submission"]), &[&upload, &upload, ""])
            }
            8 => (self.pick(&["late days (2)", "late days", "2: days late"]), &["", "1", "3"]),
            9 => ("Status", &["", "2 days 5 hours late"]),
            _ => {
                self.stage.set_cell(row, "reason (2)", "regraded");
                ("points (2)", &["", "0", "12", "28"])
            }
        };
        let text = self.pick(texts);
        self.stage.set_cell(row, heading, text);
    }

    /// Grades into the folder `out`, and returns the tables and pages.
    fn grade_into(&self, out: &str) -> BTreeMap<PathBuf, String> {
        let (class, folder) = (Some(self.stage.path("list.csv")), self.stage.path(out));
        run_grade_all(
            &self.stage,
            &Options { class, out: folder.clone(), ..self.stage.options("1/1") },
        );
        let entries = walkdir::WalkDir::new(&folder).into_iter();
        let files = entries.filter_entry(|one| one.file_name() != "outdated").flatten();
        let outputs = files.map(walkdir::DirEntry::into_path).filter_map(|file| {
            let text = match file.extension()?.to_str()? {
                "csv" | "html" => fs::read_to_string(&file).ok()?,
                "xlsx" => file_in_workbook(&file, "xl/worksheets/sheet1.xml"),
                _ => return None,
            };
            Some((file.strip_prefix(&folder).ok()?.to_owned(), text))
        });
        outputs.collect()
    }

    /// Grades into the used folder and into an empty one, and returns the rows of `grades.csv`.
    fn grade(&self) -> Vec<Row> {
        assert_eq!(self.grade_into("out"), self.grade_into("empty"));
        fs::remove_dir_all(self.stage.path("empty")).expect("removed");
        let [all, imported] = ["out/grades.csv", "out/grades-for-import.csv"].map(|name| {
            let table = csv::Reader::from_path(self.stage.path(name)).expect("a table");
            table.into_deserialize::<Row>().flatten().collect_vec()
        });
        let settled = all.iter().filter(|row| row["open_questions"].is_empty());
        assert_eq!(settled.cloned().collect_vec(), imported);
        all
    }

    /// Takes one of the steps that the overview offers, and checks its effects.
    fn take_random_step(&mut self, before: &[Row]) {
        let questions = self.stage.shown_questions();
        let steps = questions.iter().flat_map(|one| one.steps.iter().map(move |step| (one, step)));
        let Some(&(question, step)) = steps.collect_vec().choose(&mut self.random) else { return };
        let common_start = |row: &Row| {
            let name = format!("{} ({})", row["name"].trim_start_matches('\''), row["number"]);
            name.chars().zip(question.text.chars()).take_while(|(one, other)| one == other).count()
        };
        let row = before.iter().position_max_by_key(|row| common_start(row)).expect("a student");
        self.stage.take_step(row, step);
        let after = self.grade();
        let is_asked =
            |rows: &[Row], topic: Topic| rows[row]["open_questions"].contains(topic.heading());
        let is_same =
            |one: &ShownQuestion| one.heading == question.heading && one.text == question.text;
        assert!(!self.stage.shown_questions().iter().any(is_same), "{step}");
        assert!(!is_confirmation(step) || before[row]["points"] == after[row]["points"], "{step}");
        let topic = match &question.heading {
            _ if step.contains("--submission") => UncountedUpload,
            _ if step.contains("give 0 points") && step.contains("--checked") => {
                OverrideWithoutTests
            }
            heading => {
                let mut topics = [UncountedUpload, LooseSources, OverrideWithoutTests].into_iter();
                let Some(topic) = topics.find(|topic| topic.heading() == heading) else { return };
                topic
            }
        };
        assert!(!is_asked(&after, topic), "{step}");
        let mut names = self.upload_names();
        if step.contains("--submission") {
            let uploader = &after[row]["submission"][.."user0".len()];
            names.retain(|name| name.starts_with(uploader) && !name.contains('.'));
            // The only upload of a student counts even if it changes.
            if names.len() == 1 {
                return;
            }
        } else {
            names.retain(|name| question.text.contains(name) || before[row]["submission"] == *name);
        }
        let Some(name) = names.choose(&mut self.random) else { return };
        self.write_upload(name);
        assert!(is_asked(&self.grade(), topic), "{name} has changed after {step}");
    }
}

#[test]
fn results_do_not_depend_on_the_past_and_every_step_closes_its_question() {
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let (stage, random) = (Fixture::new(&[]), StdRng::seed_from_u64(seed));
        stage.options_with_class(LIST);
        let mut term = Term { stage, random, writes: 0 };
        term.add_upload(0, "lab");
        for _ in 0..EVENTS {
            term.apply_random_event();
            let rows = term.grade();
            term.take_random_step(&rows);
        }
        // No override or earlier confirmation may hide an upload that cannot be graded.
        for row in 0..STUDENTS {
            term.stage.set_cell(row, "points (2)", "20");
            term.stage.set_cell(row, "reason (2)", "accepted");
        }
        term.grade();
        term.stage.confirm_questions();
        (0..STUDENTS).for_each(|row| term.add_upload(row, "notes"));
        assert!(term.grade().iter().all(|row| !row["open_questions"].is_empty()));
    }
}
