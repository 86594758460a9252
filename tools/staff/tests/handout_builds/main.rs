//! `make check-handout`: builds handouts, and does in each what a student does. Not part of `cargo test`, for it takes minutes.
//!
//! Goal: what is handed out compiles, is red for the right reason, stands on green ground, and every command that its pages name works. Method: for
//! every lab and part, guided and blank, write the handout into the same folder (so that cargo builds again only what differs), build it as `make` there
//! does, run the official tests of the parts to be written, of the earlier parts, and of what is below; then type the commands.
//!
//! Labs below are the reference's byte for byte, as `handout.rs` finds. So it is enough to run each of their tests once per lab; and those
//! of Lab 1, on which nobody builds and which take their time, in the highest handout only, and of them one.
//!
//! | file | its question |
//! | --- | --- |
//! | `place` | where is it built, and what need not be built again? |
//! | `absent` | what must cargo know of the crates that stay out? |
//! | `red` | which tests fail there, and with which words? |
//! | `tools` | do the other commands work? |
//! | `played` | does the stage follow what is written there? |
//! | `planted` | does a red test lead to its cause? |

mod absent;
mod place;
mod planted;
mod played;
mod red;
mod tools;

use std::{
    env,
    time::{Duration, Instant},
};

use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use staff::handout::{Handout, Lab, Scope};

use place::Place;

#[test]
fn handouts_build_and_fail_with_what_is_to_be_done() {
    let place = Place::new();
    for (name, scope) in all().into_iter().filter(|(name, _)| is_wanted(name)) {
        let start = Costs::now();
        let handout = Handout::new(&place.reference, &scope).expect("a handout");
        place.write(&handout, &scope);
        let from_outside = place.compile(&scope);
        let built = start.since();
        let first = red::examine(&place, &scope);
        let examined = start.since();
        tools::examine(&place, &scope, &first);
        println!(
            "{name}: built after {built} ({from_outside} third-party crates), tests run after {examined}, commands after {}",
            start.since()
        );
        if name == "blank-2" {
            played::examine(&place);
            println!("{name}: a solution written next to the stage after {}", start.since());
        }
        if name == "blank-4B" {
            planted::examine(&place);
            println!("{name}: from three mistakes to their causes after {}", start.since());
        }
    }
}

/// Seconds on the wall, and of processor time in programs that have been started and have ended.
struct Costs(Instant, Duration);

impl Costs {
    fn now() -> Self {
        Costs(Instant::now(), Costs::of_children())
    }

    fn of_children() -> Duration {
        let usage = getrusage(UsageWho::RUSAGE_CHILDREN).expect("a process has children's costs");
        let times = [usage.user_time(), usage.system_time()];
        times.iter().map(|time| Duration::from_micros(time.num_microseconds().unsigned_abs())).sum()
    }

    fn since(&self) -> String {
        let processor = (Costs::of_children() - self.1).as_secs();
        format!("{} s ({processor} s of processor time)", self.0.elapsed().as_secs())
    }
}

/// Every handout there is. Of a lab the blank one comes first: from the last guided one there is less to build for the next lab.
fn all() -> Vec<(String, Scope)> {
    let mut all = Vec::new();
    for lab in Lab::ALL {
        let blank = Scope::blank(lab);
        all.push((format!("blank-{}", lab.name()), blank));
        all.extend(
            blank.with_plain_kvraft().map(|scope| (format!("course-{}", lab.name()), scope)),
        );
        for part in lab.parts() {
            all.push(((*part).to_owned(), Scope::guided(lab, Some(part)).expect("a part of the lab")));
        }
    }
    all
}

/// All, unless PARTS names some: PARTS='2A blank-3'.
fn is_wanted(name: &str) -> bool {
    let parts = env::var("PARTS").unwrap_or_default();
    parts.trim().is_empty()
        || parts.split_whitespace().any(|wanted| wanted.eq_ignore_ascii_case(name))
}
