//! A property test of all outputs, with generated classes that have teams, late days, overrides
//! and repeated uploads.

use itertools::Itertools;
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{
    class::{cell, file_in_workbook, run_grade_all},
    *,
};
use crate::text::format_points;

const SEEDS: u64 = 12;
const NAMES: [&str; 7] = ["Archer", "Baker", "Cooper", "Dyer", "Eaton", "Fisher", "Glover"];

/// A student's row in the class list, and the points that the student must get.
struct Person {
    name: &'static str,
    row: String,
    points: Option<f64>,
}

/// Adds the uploads of a team or a single student, and returns its members. The uploads are named
/// after the first member, as Canvas does.
fn generate_team(
    random: &mut StdRng,
    stage: &Fixture,
    id: usize,
    names: &[&'static str],
) -> Vec<Person> {
    let uploads = (0..*[0, 1, 1, 1, 2, 2].choose(random).expect("a count")).map(|file| {
        let name = format!("{}_{id}_{file}_lab", names[0].to_lowercase());
        (name, f64::from(random.random_range(0..=3)) * 20.0 / 3.0)
    });
    let uploads = uploads.collect_vec();
    uploads.iter().for_each(|(name, points)| stage.add_submission(name, *points));
    let chosen = uploads.choose(random).filter(|_| names.len() > 1 || random.random_bool(0.6));
    let by_tests = chosen.or(uploads.iter().exactly_one().ok()).map(|(_, points)| *points);
    let submission = chosen.map_or("", |(name, _)| name);
    let member = |&name: &&'static str| {
        let (late, extension) = (random.random_range(0..4_u32), random.random_range(0..2));
        let corrected =
            random.random_bool(0.3).then(|| f64::from(random.random_range(0..80)) / 4.0);
        let entry = corrected.map_or(",".to_owned(), |points| format!("{points},{name} was ill"));
        let share = 1.0 - f64::from(late.saturating_sub(extension)) / 10.0;
        let points = corrected.or(by_tests.map(|points| points * share));
        Person { name, row: format!("{name},{submission},{late},{extension},{entry}"), points }
    };
    names.iter().map(member).collect()
}

/// Returns the text between the first `start` and the next `end`.
fn text_between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Asserts that every output shows the points of the student in the given row of the list.
fn assert_outputs_agree(stage: &Fixture, index: usize, Person { name, points, .. }: &Person) {
    let (short, long) = points.map(|one| (format_points(one), format!("{one:.2}"))).unzip();
    assert_eq!(cell(stage, name, "points"), short.clone().unwrap_or_default(), "{name}");
    let import = stage.read("out/grades-for-import.csv");
    let mut rows = csv::Reader::from_reader(import.as_bytes()).into_records().flatten();
    let row = rows.find(|row| &row[0] == *name);
    let has_chosen = cell(stage, name, "state") != "handed in more than once";
    let imported = short.as_deref().filter(|_| has_chosen);
    assert_eq!(row.as_ref().map(|row| &row[5]), imported, "{import}");
    let sheet = file_in_workbook(&stage.path("out/grades.xlsx"), "xl/worksheets/sheet1.xml");
    let in_workbook = text_between(&sheet, &format!("<c r=\"F{}\"><v>", index + 2), "<");
    assert_eq!(in_workbook, short.as_deref(), "{name}: {sheet}");
    let (overview, path) = (stage.read("out/index.html"), cell(stage, name, "page"));
    let row = text_between(&overview, &format!("<a href=\"{path}\">{name}</a></td>"), "</td>");
    let in_overview = row.and_then(|cell| cell.rsplit('>').next());
    assert_eq!(in_overview, Some(&*long.unwrap_or_default()), "{name}: {overview}");
    let page = stage.read(&format!("out/{path}"));
    let heading = text_between(&page, "<h1>", "<").map(str::trim);
    assert_eq!(heading, Some(short.as_deref().unwrap_or("Not graded")), "{name}: {page}");
    let is_named = |other: &&str| page.to_lowercase().contains(&other.to_lowercase());
    assert_eq!(NAMES.into_iter().filter(is_named).collect_vec(), [*name], "{page}");
}

/// Each class is graded into the folder of the previous class, whose results must not show.
#[test]
fn all_outputs_agree_on_the_points_and_no_page_names_another_student() {
    let stage = Fixture::new(&[]);
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let random = &mut StdRng::seed_from_u64(seed);
        fs::remove_dir_all(stage.path("in")).ok();
        stage.add_submission("outsider", 1.0);
        let (mut people, mut left) = (Vec::new(), &NAMES[..]);
        while !left.is_empty() {
            let (team, rest) = left.split_at(random.random_range(1..=3).min(left.len()));
            people.extend(generate_team(random, &stage, left.len(), team));
            left = rest;
        }
        let rows = people.iter().map(|person| &person.row).join("\n");
        let list = format!("name,submission,late days,extension,points,reason\n{rows}");
        let options = stage.options_with_class(&list);
        run_grade_all(&stage, &options);
        stage.confirm_questions();
        run_grade_all(&stage, &options);
        people.iter().enumerate().for_each(|(index, one)| assert_outputs_agree(&stage, index, one));
        let points = people.iter().filter_map(|one| one.points).sorted_by(f64::total_cmp);
        let (points, overview) = (points.collect_vec(), stage.read("out/index.html"));
        let median = (points[(points.len() - 1) / 2] + points[points.len() / 2]) / 2.0;
        let shown = text_between(&overview, "median score is ", " %").expect("a median");
        let shown: f64 = shown.parse().expect("a number");
        // The overview rounds to whole percent, and points are rounded to hundredths.
        assert!((shown - median * 5.0).abs() <= 0.525, "{shown} % for {points:?}");
    }
}
