//! How long it takes from a click on the stage to the new picture, in each part: `cargo bench --profile dev -p rig --bench click`. That measures the programs
//! that students have, and needs a browser.
//!
//! A click crashes the leader, and *undo* takes that back. Of the medians, the first is the whole time until the picture is drawn, and the second is what of it
//! passes in `lab play`: the run, and its trace made ready for the page.

use test_support::{Stage, on_each};

const CLICKS: usize = 21;

fn main() {
    on_each(&["2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B"], |stage, part| {
        let times = (0..CLICKS).map(|_| {
            let times = timed(stage, &[".server.leader", "#acts button"]);
            timed(stage, &["#undo"]);
            times
        });
        let (whole, run): (Vec<_>, Vec<_>) = times.unzip();
        println!("{part}: {} ms, {} ms of it in lab play", median(whole), median(run));
    });
}

/// Milliseconds from the last of these clicks to the new picture, and those of the run.
fn timed(stage: &mut Stage, clicks: &[&str]) -> (u64, u64) {
    stage.visit.ask("delete document.body.dataset.latency");
    clicks.iter().for_each(|selector| stage.visit.click(selector));
    stage.visit.wait_for("document.body.dataset.latency");
    let mut number = |what: &str| stage.visit.ask(what).as_u64().expect("a number of milliseconds");
    (number("Number(document.body.dataset.latency)"), number("answer.milliseconds"))
}

fn median(mut times: Vec<u64>) -> u64 {
    times.sort_unstable();
    times[times.len() / 2]
}
