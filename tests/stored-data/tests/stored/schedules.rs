//! Reads schedules, and plays one.

use run_protocol::schedule::{Schedule, ScheduleAction};
use test_support::{assert_contains_all, run_lab_expecting_code};

use crate::argument;

fn read(name: &str) -> Schedule {
    Schedule::read_from_file(&stored_data::path(name)).expect("the schedule is valid")
}

/// Returns the subject, the action and the milliseconds of each decision.
fn decisions(schedule: &Schedule) -> Vec<(&str, ScheduleAction, u128)> {
    schedule.decisions().iter().map(|it| (&*it.about, it.verb, it.time.as_millis())).collect()
}

#[test]
fn every_documented_fault_keeps_its_meaning() {
    use ScheduleAction::*;
    let schedule = read("4f94beab-every-fault.schedule");
    let expected = [
        ("request_vote 2 from 1 to 2", Waits, 40),
        ("append_entries 14 from 0 to 2", Again, 400),
        ("reply to append_entries 14 from 0 to 2", Lost, 0),
        ("2 after save 1", Crash, 20),
        ("2 soon after save 17", Cut, 500),
        ("2 after save 17", NewDisk, 500),
        ("0 at 1200 ms", Slow, 500),
        ("0 at 1300 ms", Down, 0),
        ("0 at 1400 ms", Restart, 0),
        ("0 to 2 at 1200 ms", Off, 0),
        ("0 to 2 at 1500 ms", Reconnect, 0),
        ("client at 1200 ms", Calls, 0),
    ];
    assert_eq!(decisions(&schedule), expected);
    assert_eq!(schedule.decisions()[11].text, "start a");
    assert_eq!((schedule.server_count(), schedule.has_only_listed_faults()), (Some(3), false));
}

#[test]
fn a_shrunk_schedule_allows_only_its_own_crashes() {
    let schedule = read("4f94beab-shrunk.schedule");
    let expected = ["crash 1 of 0", "crash 1 of 4"].map(|it| (it, ScheduleAction::Happens, 0));
    assert_eq!(decisions(&schedule), expected);
    assert!(schedule.has_only_listed_faults());
}

/// The simulator matches subjects as text, so only a run shows that it still recognises them.
#[test]
fn every_line_of_figure_8_takes_effect() {
    assert_eq!(read("figure-8.schedule").decisions().len(), 6);
    let file = argument("figure-8.schedule");
    let arguments = ["test", "TestFigure8Stage2C", "--seed=37", "--schedule", &file];
    let output = run_lab_expecting_code(0, &arguments);
    assert_contains_all(&output, &["runs: 1 passed"]);
    assert!(!output.contains("never reached"), "{output}");
}
