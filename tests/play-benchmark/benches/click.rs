//! Measures the time from a click on the page of `lab play` to the new picture, in each part of the
//! course. Run it with `cargo bench --profile dev -p play-benchmark --bench click`, which measures
//! the same programs that students use. It needs a browser.
//!
//! Each sample is a click that crashes the leader, which is undone before the next sample. Two
//! medians are printed. The first is the total time until the picture is drawn. The second is the
//! part of that time that `lab play` spends on the run and its trace.

use test_support::{PlayPage, for_each_play_page};

/// The number of clicks that are measured for each part.
const MEASURED_CLICKS: usize = 21;

fn main() {
    for_each_play_page(&["2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B"], |stage, part| {
        let times = (0..MEASURED_CLICKS).map(|_| {
            let times = click_and_measure_ms(stage, &[".server.leader", "#acts button"]);
            click_and_measure_ms(stage, &["#undo"]);
            times
        });
        let (whole, run): (Vec<_>, Vec<_>) = times.unzip();
        println!("{part}: {} ms, {} ms of it in lab play", median(whole), median(run));
    });
}

/// Clicks these elements in order. Returns the milliseconds from the last click to the new picture,
/// and how many of them `lab play` spent on rerunning the simulation.
fn click_and_measure_ms(stage: &mut PlayPage, clicks: &[&str]) -> (u64, u64) {
    stage.visit.evaluate("delete document.body.dataset.latency");
    clicks.iter().for_each(|selector| stage.visit.click(selector));
    stage.visit.wait_for("document.body.dataset.latency");
    let mut number =
        |what: &str| stage.visit.evaluate(what).as_u64().expect("a number of milliseconds");
    (number("Number(document.body.dataset.latency)"), number("answer.milliseconds"))
}

fn median(mut times: Vec<u64>) -> u64 {
    times.sort_unstable();
    times[times.len() / 2]
}
