//! The names of earlier releases. They keep working, but new code does not use them.

use std::{fmt::Display, panic::Location, time::Duration};

use labrpc::{Latency, Network};
use run_protocol::{RuleStatistics, Section};
use trace::invariants::SaveCounts;

use crate::{
    AllowedFaults, Checks, FrameworkWorkGuard, PreemptedCallOutcome, Preempter, Sim, StepGuard,
    TestBodyFuture, TimedAction, TraceEventFilter,
};

#[doc(hidden)]
pub use crate::{
    AllowedFaults as Perils, PreemptedCallOutcome as Preempted, TimedActionKind as Act,
    suite_main as program,
};

#[doc(hidden)]
#[deprecated(note = "use `FrameworkWorkGuard`")]
pub type OwnWork = FrameworkWorkGuard;

#[doc(hidden)]
#[deprecated(note = "use `Preempter`")]
pub type Preemption = Preempter;

#[doc(hidden)]
#[deprecated(note = "use `StepGuard`")]
pub type Step = StepGuard;

#[doc(hidden)]
#[deprecated(note = "use `TestBodyFuture`")]
pub type Body = TestBodyFuture;

#[doc(hidden)]
#[deprecated(note = "use `TimedAction`")]
pub type Due = TimedAction;

#[doc(hidden)]
#[deprecated(note = "use `TraceEventFilter`")]
pub type Filter = TraceEventFilter;

#[doc(hidden)]
impl Checks {
    #[deprecated(note = "use `report_warning`")]
    pub fn found(&self, rule: &'static str, message: String) {
        self.report_warning(rule, message);
    }

    #[deprecated(note = "use `check_get_state_result`")]
    pub fn state(&self, server: &str, term: u64, is_leader: bool) {
        self.check_get_state_result(server, term, is_leader);
    }

    #[deprecated(note = "use `add_skipped_checks_reporter`")]
    pub fn advise_by(&self, adviser: impl Fn() -> Option<String> + Send + Sync + 'static) {
        self.add_skipped_checks_reporter(adviser);
    }

    #[deprecated(note = "use `add_rule_counter`")]
    pub fn count_by(&self, counter: impl Fn() -> Vec<RuleStatistics> + Send + Sync + 'static) {
        self.add_rule_counter(counter);
    }

    #[deprecated(note = "use `register_server_storage`")]
    pub fn storage(&self, server: &str, saves: impl Fn() -> SaveCounts + Send + Sync + 'static) {
        self.register_server_storage(server, saves);
    }

    #[deprecated(note = "use `add_failure_explainer`")]
    pub fn explain_by(
        &self,
        explainer: impl Fn(Duration) -> Option<String> + Send + Sync + 'static,
    ) {
        self.add_failure_explainer(explainer);
    }
}

#[doc(hidden)]
impl Sim {
    #[deprecated(note = "use `begin_framework_work`")]
    pub fn own_work(&self) -> FrameworkWorkGuard {
        self.begin_framework_work()
    }

    #[deprecated(note = "use `yield_randomly`")]
    pub async fn scatter(&self) {
        self.yield_randomly().await;
    }

    #[track_caller]
    #[deprecated(note = "use `begin_step`")]
    pub fn step(&self, what: impl Display) -> StepGuard {
        self.begin_step(what)
    }

    #[deprecated(note = "use `set_server_state_reporter`")]
    pub fn report_servers_by(&self, reporter: impl Fn() -> Vec<String> + Send + Sync + 'static) {
        self.set_server_state_reporter(reporter);
    }

    #[deprecated(note = "use `set_work_done_reporter`")]
    pub fn count_by(&self, counter: impl Fn() -> String + Send + Sync + 'static) {
        self.set_work_done_reporter(counter);
    }

    #[deprecated(note = "use `cpu_time`")]
    pub fn processor_time(&self) -> Duration {
        self.cpu_time()
    }

    #[deprecated(note = "use `begin_section`")]
    pub fn begin(&self, title: &str) {
        self.begin_section(title);
    }

    #[deprecated(note = "use `narrate`")]
    pub fn scene(&self, text: impl Display) {
        self.narrate(text);
    }

    #[deprecated(note = "use `report_section_passed`")]
    pub fn passed(&self, section: Section) {
        self.report_section_passed(section);
    }

    #[deprecated(note = "use `begin_step_at`")]
    pub fn step_at(&self, what: impl Display, at: &Location<'_>) -> StepGuard {
        self.begin_step_at(what, at)
    }

    #[deprecated(note = "use `new_without_watchdog`")]
    pub fn unwatched(seed: u64) -> Sim {
        Self::new_without_watchdog(seed)
    }

    #[deprecated(note = "use `new_with_schedule`")]
    pub fn playing(schedule: &str) -> Sim {
        Self::new_with_schedule(schedule)
    }

    #[deprecated(note = "use `take_violated_invariant`")]
    pub fn broken(&self) -> Option<&'static str> {
        self.take_violated_invariant()
    }

    #[deprecated(note = "use `describe_run`")]
    pub fn run_in_words(&self) -> String {
        self.describe_run()
    }

    #[deprecated(note = "use `replay_command`")]
    pub fn replay_line(&self) -> String {
        self.replay_command()
    }

    #[deprecated(note = "use `must_record_server_states`")]
    pub fn lacks_states(&self) -> bool {
        self.must_record_server_states()
    }

    #[deprecated(note = "use `declare_whether_servers_have_disks`")]
    pub fn have_disks(&self, is_so: bool) {
        self.declare_whether_servers_have_disks(is_so);
    }

    #[deprecated(note = "use `wait_until_due`")]
    pub async fn comes(&self, due: &TimedAction) {
        self.wait_until_due(due).await;
    }

    #[deprecated(note = "use `search_start_time`")]
    pub fn searches_from(&self) -> Option<Duration> {
        self.search_start_time()
    }

    #[deprecated(note = "use `allow_faults`")]
    pub fn may_go_wrong(&self, allowed: AllowedFaults) -> Duration {
        self.allow_faults(allowed)
    }

    #[deprecated(note = "use `mark_remaining_steps_as_repetitions`")]
    pub fn nothing_new(&self) {
        self.mark_remaining_steps_as_repetitions();
    }

    #[deprecated(note = "use `network_with_virtual_latency`")]
    pub fn network_with(&self, latency: Latency) -> Network {
        self.network_with_virtual_latency(latency)
    }

    #[deprecated(note = "use `network_with_latency_on_both_clocks`")]
    pub fn network_always_with(&self, latency: Latency) -> Network {
        self.network_with_latency_on_both_clocks(latency)
    }

    #[deprecated(note = "use `has_only_chosen_faults`")]
    pub fn is_steered(&self) -> bool {
        self.has_only_chosen_faults()
    }

    #[deprecated(note = "use `timed_actions`")]
    pub fn timetable(&self) -> Vec<TimedAction> {
        self.timed_actions()
    }

    #[deprecated(note = "use `scheduled_calls_by_client`")]
    pub fn calls(&self) -> Vec<(String, Vec<(TimedAction, String)>)> {
        self.scheduled_calls_by_client()
    }

    #[deprecated(note = "use `scheduled_test_duration`")]
    pub fn stage_time(&self) -> Duration {
        self.scheduled_test_duration()
    }

    #[deprecated(note = "use `scheduled_server_count`")]
    pub fn servers(&self) -> Option<usize> {
        self.scheduled_server_count()
    }

    #[deprecated(note = "use `create_network`")]
    pub fn network(&self) -> Network {
        self.create_network()
    }
}

#[doc(hidden)]
impl TraceEventFilter {
    #[deprecated(note = "use `inspect_text_field`")]
    pub fn see(&mut self, field: &str, text: &str) {
        self.inspect_text_field(field, text);
    }
}

#[doc(hidden)]
impl Preempter {
    #[deprecated(note = "use `run_with_preemption`")]
    pub async fn run<T: Send + 'static, M>(
        &self,
        nth: usize,
        call: impl Future<Output = T> + Send + 'static,
        meanwhile: impl Future<Output = M>,
    ) -> PreemptedCallOutcome<T, M> {
        self.run_with_preemption(nth, call, meanwhile).await
    }
}

/// The old names in [`crate::processes`].
#[doc(hidden)]
pub(crate) mod processes {
    use crate::processes::{
        EventFieldValue, intern_field_name, is_recording_all_events, record_server_event,
        wait_until_other_tasks_idle,
    };

    pub use crate::processes::{CpuTimeChargeGuard as Counted, EventFieldValue as Value};

    #[deprecated(note = "use `is_recording_all_events`")]
    pub fn are_taped() -> bool {
        is_recording_all_events()
    }

    #[deprecated(note = "use `wait_until_other_tasks_idle`")]
    pub async fn at_rest() {
        wait_until_other_tasks_idle().await;
    }

    #[deprecated(note = "use `record_server_event`")]
    pub fn hear<'a>(
        target: &str,
        fields: impl Iterator<Item = (&'static str, EventFieldValue<'a>)>,
    ) {
        record_server_event(target, fields);
    }

    #[deprecated(note = "use `intern_field_name`")]
    pub fn kept(name: &str) -> &'static str {
        intern_field_name(name)
    }
}
