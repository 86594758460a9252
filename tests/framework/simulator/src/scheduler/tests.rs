//! Tests that servers and messages behave as a schedule specifies.

use labrpc::Chooser as _;
use run_protocol::{FailureKind, SearchParameters};

use super::*;
use crate::context::Sim;

const MILLISECOND: Duration = Duration::from_millis(1);

#[tokio::test(start_paused = true)]
async fn a_schedule_injects_server_faults_after_saves() {
    let sim = Sim::new_with_schedule(
        "1 after save 3: crash for 20 ms\n2 after save 1: cut for 1 s\n0 after save 1: new disk after 2 ms\n",
    );
    assert_eq!(sim.fault_at("1 after save 3"), Some(Fault::Crash(Some(20 * MILLISECOND))));
    assert_eq!(sim.fault_at("2 after save 1"), Some(Fault::Cut(Some(1000 * MILLISECOND))));
    assert_eq!(sim.fault_at("0 after save 1"), Some(Fault::NewDisk(2 * MILLISECOND)));
    assert_eq!(sim.fault_at("1 after save 1"), None);
}

#[tokio::test(start_paused = true)]
async fn a_schedule_injects_server_faults_at_given_times() {
    let lines = [
        "crash for 5 ms",
        "new disk after 5 ms",
        "cut for 5 ms",
        "crash",
        "cut",
        "restart",
        "reconnect",
    ];
    let schedule: String = lines.iter().map(|act| format!("0 at 7 ms: {act}\n")).collect();
    let acts: Vec<TimedActionKind> =
        Sim::new_with_schedule(&schedule).timed_actions().into_iter().map(|due| due.act).collect();
    let expected = [
        Fault::Crash(Some(5 * MILLISECOND)),
        Fault::NewDisk(5 * MILLISECOND),
        Fault::Cut(Some(5 * MILLISECOND)),
        Fault::Crash(None),
        Fault::Cut(None),
        Fault::Restart,
        Fault::Reconnect,
    ];
    assert_eq!(acts, expected.map(TimedActionKind::Fault));
}

/// A slow server is slow in both directions and only for the given time, and no other server is
/// slow.
#[tokio::test(start_paused = true)]
async fn messages_to_and_from_a_slow_server_are_delayed() {
    let sim = Sim::new_with_schedule("2 at 10 ms: slow for 100 ms\n");
    let scheduler = sim.shared.scheduler.as_ref().expect("it is played");
    let takes = || {
        ["x 1 from 0 to 2", "x 1 from 2 to 0", "x 1 from 0 to 1"].map(|request| {
            let draw = Draw { drawn: Some(9 * MILLISECOND), calm: Some(MILLISECOND) };
            let time = scheduler.decide(&request.into(), false, Chance::Takes, draw);
            time.expect("every message has a delay").as_millis()
        })
    };
    assert_eq!(takes(), [1, 1, 1]);
    tokio::time::advance(50 * MILLISECOND).await;
    assert_eq!(takes(), [20, 20, 1]);
    tokio::time::advance(60 * MILLISECOND).await;
    assert_eq!(takes(), [1, 1, 1]);
    assert_eq!(
        scheduler.followed_schedule().expect("a schedule").unreached_decisions(),
        [""; 0],
        "every decision must have taken effect"
    );
}

/// A schedule can suppress all of a test's own faults except the listed ones.
#[tokio::test(start_paused = true)]
async fn a_test_injects_only_the_faults_that_the_schedule_lists() {
    let listed = "crash 2 of 0: happens\n";
    let crashes = |schedule: &str| {
        let sim = Sim::new_with_schedule(schedule);
        [(); 3].map(|()| sim.may_inject("crash", "0"))
    };
    assert_eq!(crashes(listed), [true; 3], "unlisted crashes must be allowed by default");
    assert_eq!(crashes(&format!("accidents: as listed\n{listed}")), [false, true, false]);
    assert!(
        Sim::new_without_watchdog(1).may_inject("crash", "0"),
        "without a schedule, every crash must be allowed"
    );
}

/// A schedule is followed only on the virtual clock, where it gives the same run every time.
#[test]
fn faults_are_random_on_the_real_clock() {
    let spec = RunSpec { clock: Clock::Real, ..Sim::new_without_watchdog(1).shared.spec.clone() };
    assert!(
        Scheduler::for_run(&spec, Some("x 1 from 0 to 1: lost")).expect("a schedule").is_none()
    );
}

/// A random run can be replayed, because both the message faults and the test's server faults are
/// recorded. For a test with its own schedule, that schedule is the record.
#[test]
fn every_fault_is_recorded() {
    let file = std::env::temp_dir().join(format!("lab-noted-{}", std::process::id()));
    let spec = RunSpec {
        play: FaultSelection::Noted(file.clone()),
        ..Sim::new_without_watchdog(1).shared.spec.clone()
    };
    let noted = || fs::read_to_string(&file).expect("it is there");
    let own = "x 1 from 0 to 1: waits 5 ms\n";
    let scheduler = Scheduler::for_run(&spec, Some(own)).expect("a schedule").expect("it plays");
    assert_eq!(
        (send_next_request(&scheduler, Chance::Waits).1, noted().as_str()),
        (Some(5 * MILLISECOND), own)
    );
    assert_eq!(
        send_next_request(&scheduler, Chance::Lost).1,
        None,
        "a run with a schedule must not lose messages at random"
    );
    let scheduler = Scheduler::for_run(&spec, None).expect("nothing to read").expect("it notes");
    assert!(scheduler.may_inject("crash", "0"));
    let draws = [
        (Chance::Takes, Some(MILLISECOND), Some(MILLISECOND)),
        (Chance::Waits, None, None),
        (Chance::Lost, Some(MILLISECOND), None),
        (Chance::Again, Some(MILLISECOND), None),
    ];
    for (chance, drawn, calm) in draws {
        assert_eq!(
            scheduler.decide(&"x 1 from 0 to 1".into(), true, chance, Draw { drawn, calm }),
            drawn
        );
    }
    scheduler.finish_run(None);
    assert_eq!(
        noted(),
        "crash 1 of 0: happens\nreply to x 1 from 0 to 1: lost\nreply to x 1 from 0 to 1: again after 1 ms\n"
    );
    fs::remove_file(file).expect("it is ours");
}

/// Returns a one-minute search for this many faults, in which no fault is allowed yet.
fn search_parameters(faults: usize) -> SearchParameters {
    SearchParameters {
        faults,
        share: 0,
        shares: 1,
        part: 1.0,
        unreduced: false,
        seconds: 60.0,
        to_the_end: false,
        report: std::env::temp_dir().join(format!("lab-search-{}", std::process::id())),
        start: None,
    }
}

/// Returns a search with this base schedule.
fn search_scheduler(order: SearchParameters, schedule: &str) -> Scheduler {
    let mut search = ScheduleSearch::new(order).expect("shared memory can be allocated");
    search.base_schedule = parse_schedule(schedule).expect("a schedule");
    Scheduler { numbers: Lock::default(), mode: SchedulerMode::Searched(Box::new(search)) }
}

/// Returns the scheduler's decision for a request when the random draw says that `chance`, such as
/// a loss or a delay, happens.
fn decision_for(scheduler: &Scheduler, request: &Arc<str>, chance: Chance) -> Option<Duration> {
    scheduler.decide(request, false, chance, Draw { drawn: Some(9 * MILLISECOND), calm: None })
}

/// Sends the next request from server 0 to server 1, and returns its name and the decision for it.
fn send_next_request(scheduler: &Scheduler, chance: Chance) -> (Arc<str>, Option<Duration>) {
    let name = scheduler.name("0", "1", "Raft.x", &[]);
    let time = decision_for(scheduler, &name, chance);
    (name, time)
}

/// A search tries faults on a repeated message again after anything that may have changed a server.
/// The test sends three identical messages, with a change before the last.
#[tokio::test(start_paused = true)]
async fn a_search_tries_faults_on_a_repeated_message_after_a_server_changes() {
    let changes: [fn(&Scheduler); 5] = [
        |_| (),
        |scheduler| assert_eq!(scheduler.fault_at("0 after save 1"), None),
        |scheduler| {
            scheduler.record_action_start(
                &scheduler.followed_schedule().expect("a schedule").timed_actions()[0],
            );
        },
        |scheduler| assert_eq!(scheduler.allow_faults(AllowedFaults::None), Duration::ZERO),
        |scheduler| {
            assert_eq!(decision_for(scheduler, &"y".into(), Chance::Lost), Some(Duration::ZERO));
        },
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let scheduler = search_scheduler(search_parameters(1), "0 at 5 ms: crash\ny: lost\n");
        let repeated = [(); 2].map(|()| send_next_request(&scheduler, Chance::Lost).0);
        change(&scheduler);
        let last = send_next_request(&scheduler, Chance::Lost).0;
        let SchedulerMode::Searched(search) = &scheduler.mode else { panic!("it searches") };
        let news = [&repeated[0], &repeated[1], &last].map(|name| search.may_find_new_state(name));
        assert_eq!(news, [true, false, number > 0], "change {number}");
    }
}

/// A search follows its base schedule until the run ends, even after it has injected its last
/// fault.
#[tokio::test(start_paused = true)]
async fn a_search_follows_its_base_schedule_until_the_run_ends() {
    let waits = search_scheduler(search_parameters(0), "x 1 from 0 to 1: waits 7 ms");
    assert_eq!(send_next_request(&waits, Chance::Waits).1, Some(7 * MILLISECOND));
    assert_eq!(
        waits.allow_faults(AllowedFaults::None),
        7 * MILLISECOND,
        "the test must wait for the delayed message"
    );
    assert_eq!(
        send_next_request(
            &search_scheduler(search_parameters(0), "0 at 0 ms: slow for 1 s"),
            Chance::Takes
        )
        .1,
        Some(20 * MILLISECOND)
    );
}

/// A test does not require progress until all delayed messages have arrived.
#[tokio::test(start_paused = true)]
async fn a_test_waits_for_the_longest_delayed_message() {
    for (schedule, late) in [
        ("", 0),
        ("a: waits 40 ms\nb: takes 90 ms\n", 40),
        ("a: again after 800 ms\nb: waits 5 ms\n", 800),
    ] {
        assert_eq!(
            Sim::new_with_schedule(schedule).allow_faults(AllowedFaults::None),
            late * MILLISECOND,
            "{schedule}"
        );
    }
    let schedules = ["", "0 at 1500 ms: crash\n0 at 3200 ms: restart", "0 at 1 s: slow for 5 s"];
    let duration = |text| Sim::new_with_schedule(text).scheduled_test_duration().as_millis();
    assert_eq!(schedules.map(duration), [2500, 5000, 7500]);
}

/// A search that ran out of time is not reported as complete, and a lack of machine resources is
/// not reported as a finding. The test ends a search's first run in each of these ways.
#[tokio::test(start_paused = true)]
async fn a_search_reports_its_results() {
    let fails = |kind| {
        let sim = Sim::new_without_watchdog(1);
        sim.note_failure(kind, "it fails".to_owned(), "", 0);
        sim.failure()
    };
    let no_time = SearchParameters { seconds: 0.0, ..search_parameters(1) };
    let all_in_no_time = SearchParameters { to_the_end: true, ..no_time.clone() };
    for (order, first, found, is_whole) in [
        (no_time, None, None, false),
        (all_in_no_time, None, Some(FailureKind::Machine), false),
        (search_parameters(0), fails(FailureKind::Machine), None, true),
        (search_parameters(0), fails(FailureKind::Check), Some(FailureKind::Check), false),
    ] {
        let report = order.report.clone();
        let scheduler = search_scheduler(order, "");
        scheduler.allow_faults(AllowedFaults::Network);
        assert_eq!(scheduler.fault_at("0 after save 1"), None);
        assert_eq!(scheduler.finish_run(first).map(|failure| failure.kind), found);
        let text = fs::read_to_string(&report).expect("the search has written its report");
        fs::remove_file(report).expect("it is ours");
        assert!(text.contains(&format!("\"is_whole\":{is_whole}")), "{text}");
    }
}
