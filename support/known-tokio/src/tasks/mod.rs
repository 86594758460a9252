//! Tracks tasks, so that the report of a hanging run can show the line at which each one is
//! waiting.
//!
//! A waiting task has no stack until it is woken. [`waits`] therefore gives every tracked task a
//! spurious wake-up, which every future must tolerate. The future that the task waits for then
//! clones its waker, and the backtrace at that moment shows where the task is waiting (`leaf`).
//!
//! This module tracks tasks that this crate started, calls that are waiting for a reply, and
//! handlers that have not replied yet. Tracking is invisible to tests, because it emits no events
//! and uses no randomness or timers. It is off until [`know_all`] is called.

mod blocking;
mod cancelled;
mod leaf;

use std::{
    backtrace::Backtrace,
    cell::{Cell, RefCell},
    collections::BTreeMap,
    future::Future,
    mem,
    panic::Location,
    pin::Pin,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Waker},
    time::Duration,
};

pub use blocking::running_blocking_tasks;
pub(crate) use blocking::track_blocking_task;
pub use cancelled::{CancelledTasks, cancelled_tasks};
use leaf::BacktraceWaker;
use pin_project_lite::pin_project;
use real::time::Instant;

/// The maximum number of tasks that are asked where they wait. Asking more would only repeat the
/// same locations.
const QUERIED_TASKS_MAX: usize = 500;
/// The maximum number of times that the function `waits` yields until the woken tasks have been
/// polled.
const YIELDS_MAX: usize = 10_000;

static REGISTER: Mutex<TaskRegistry> =
    Mutex::new(TaskRegistry { next: 0, entries: BTreeMap::new() });
static IS_TRACKING: AtomicBool = AtomicBool::new(false);
static IS_QUERYING: AtomicBool = AtomicBool::new(false);
static RECORDS_SENDERS: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The server or client on whose behalf this thread is working.
    static OWNER: RefCell<TaskOwner> = const { RefCell::new(None) };
    /// Whether a tracked task is being polled.
    static INSIDE: Cell<bool> = const { Cell::new(false) };
    /// Whether the task that is being polled, if its owner is unknown, takes the owner of the
    /// client end through which it makes an RPC.
    static MAY_LEARN_OWNER: Cell<bool> = const { Cell::new(false) };
    /// The backtrace of the sender of the request that is being delivered.
    static SENT_AT: RefCell<Option<Arc<Backtrace>>> = const { RefCell::new(None) };
}

/// The name of the server or client that a task works for, or `None` if it is unknown.
type TaskOwner = Option<Arc<str>>;

/// All tracked futures that have had to wait, each under its own key.
struct TaskRegistry {
    next: u64,
    entries: BTreeMap<u64, RegistryEntry>,
}

/// The registry's entry for one tracked future.
struct RegistryEntry {
    owner: TaskOwner,
    nested: bool,
    waker: Waker,
    stacks: Option<Vec<Backtrace>>,
    idle: Duration,
    has_crashed: bool,
}

/// Locks and returns the global register of tracked futures.
fn lock_registry() -> MutexGuard<'static, TaskRegistry> {
    REGISTER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Turns task tracking on. Call this before starting the first task that `waits` should report.
pub fn know_all() {
    IS_TRACKING.store(true, Ordering::Relaxed);
}

/// A report on one waiting task: its owner, and the backtraces that show where it waits.
#[derive(Debug)]
pub struct Waiting {
    /// The name of the server or client that owns the task, if it is known.
    pub owner: Option<Arc<str>>,
    /// Whether this future is part of another one, which is also reported.
    pub nested: bool,
    /// The backtraces of what the task waits for. There are several if it waits for several things
    /// at once.
    pub stacks: Vec<Backtrace>,
    /// The time since the task was last polled, not counting the polls for this report.
    pub idle: Duration,
    /// Whether the task's server has crashed since the task began to wait.
    pub has_crashed: bool,
}

/// Records that `server` has crashed, so that reports can tell its present tasks from those that
/// it starts after a restart.
pub fn record_crash(server: &str) {
    for entry in lock_registry().entries.values_mut() {
        entry.has_crashed |= entry.owner.as_deref() == Some(server);
    }
}

/// Runs `act` on behalf of a server, so that tasks that it starts are attributed to that server.
pub fn on_behalf_of<T>(server: impl Into<Arc<str>>, act: impl FnOnce() -> T) -> T {
    let mut owner = Some(server.into());
    let _inside = OwnerGuard::enter(&mut owner);
    act()
}

/// Returns the name of the server or client on whose behalf this thread is working. Returns `None`
/// if it is unknown, or if tracking is off ([`know_all`]).
pub fn current() -> Option<Arc<str>> {
    current_owner()
}

/// Runs `act` on this thread with no owner. For tracking, `act` counts as being outside the current
/// task, and belongs to no server or client.
pub fn apart<T>(act: impl FnOnce() -> T) -> T {
    if !IS_TRACKING.load(Ordering::Relaxed) {
        return act();
    }
    let mut nobody = None;
    let _inside = OwnerGuard::enter(&mut nobody);
    INSIDE.set(false);
    act()
}

/// Wraps a future so that a report of a hang can show where it waits, and which server or client
/// created it.
pub fn watched<F: Future>(future: F) -> Watched<F> {
    Watched::new(future, current_owner())
}

/// Tracks a spawned task. If the server or client that owns the task is unknown, the task takes the
/// owner of the client end through which it made its latest RPC.
#[track_caller]
pub(crate) fn track_spawned_task<F: Future>(future: F) -> Watched<F> {
    let owner = current_owner();
    let learns = owner.is_none() || MAY_LEARN_OWNER.get();
    let mut task = Watched::new(future, owner);
    task.learns = learns;
    task.spawned_at = IS_TRACKING.load(Ordering::Relaxed).then_some(Location::caller());
    task
}

/// Tracks the wait for the reply to an RPC, so that a report can show who is waiting. If the
/// calling task's owner is unknown, `end_owner` provides it: the server or client that uses the
/// call's endpoint.
pub fn track_rpc_call<F: Future>(
    future: F,
    end_owner: impl FnOnce() -> Option<Arc<str>>,
) -> Watched<F> {
    let owner =
        if IS_TRACKING.load(Ordering::Relaxed) { current_owner_or_else(end_owner) } else { None };
    Watched::new(future, owner)
}

/// Tracks a server's handler for a request.
pub fn watched_handler<F: Future>(future: F, server: Arc<str>) -> Watched<F> {
    Watched::new(future, Some(server))
}

fn current_owner() -> TaskOwner {
    OWNER.with_borrow(Clone::clone)
}

/// Returns this thread's owner, or else the result of `end_owner`. A task that may learn its owner
/// always takes that result, because a task of a test may use one client after another.
fn current_owner_or_else(end_owner: impl FnOnce() -> TaskOwner) -> TaskOwner {
    if !MAY_LEARN_OWNER.get() {
        return current_owner().or_else(end_owner);
    }
    let owner = end_owner().or_else(current_owner);
    OWNER.set(owner.clone());
    owner
}

pin_project! {
    /// A wrapper around a future that lets a hang report show where the future is waiting.
    #[derive(Debug)]
    pub struct Watched<F> {
        #[pin]
        future: F,
        owner: TaskOwner,
        // Whether an RPC inside the future may determine which server or client owns the future.
        learns: bool,
        // The future's key in the register, which it gets when it first has to wait.
        key: Option<u64>,
        last_poll: Option<Instant>,
        // Where the future was spawned, if it is a task and has not finished.
        spawned_at: Option<&'static Location<'static>>,
    }

    impl<F> PinnedDrop for Watched<F> {
        fn drop(this: Pin<&mut Self>) {
            let entry = this.key.and_then(|key| lock_registry().entries.remove(&key));
            let has_crashed = entry.as_ref().is_some_and(|entry| entry.has_crashed);
            if let Some(spawned_at) = this.spawned_at.filter(|_| !has_crashed) {
                cancelled::record_cancelled_task(spawned_at);
            }
            // Drop the entry outside the lock, because dropping a task's last waker may drop the
            // task.
            drop(entry);
        }
    }
}

impl<F> Watched<F> {
    fn new(future: F, owner: TaskOwner) -> Self {
        Watched { future, owner, learns: false, key: None, last_poll: None, spawned_at: None }
    }
}

impl<F: Future> Future for Watched<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        if !IS_TRACKING.load(Ordering::Relaxed) {
            return this.future.poll(cx);
        }
        let nested = INSIDE.get();
        let asked = this
            .key
            .filter(|key| IS_QUERYING.load(Ordering::Relaxed) && needs_more_backtraces(*key));
        // If this future is nested in another one, the outer future records this location too.
        let leaf = asked.map(|_| BacktraceWaker::new(cx.waker().clone()));
        let polled = {
            let _inside = OwnerGuard::enter(this.owner);
            MAY_LEARN_OWNER.set(*this.learns);
            match &leaf {
                Some(leaf) => this.future.poll(&mut Context::from_waker(&leaf.waker())),
                None => this.future.poll(cx),
            }
        };
        if polled.is_ready() {
            *this.spawned_at = None;
        } else if let (Some(key), Some(leaf)) = (asked, leaf) {
            let idle = this.last_poll.map(|poll| poll.elapsed()).unwrap_or_default();
            move_backtraces_to_registry(key, this.owner, idle, &leaf);
        } else {
            *this.last_poll = Some(Instant::now());
            // Register only futures that wait. Most handlers never do.
            this.key.get_or_insert_with(|| register_task(this.owner, cx.waker(), nested));
        }
        polled
    }
}

/// Returns whether the task has room for more backtraces. A task that is polled repeatedly while
/// others are still being queried gives the same backtrace each time.
fn needs_more_backtraces(key: u64) -> bool {
    let register = lock_registry();
    let stacks = register.entries.get(&key).and_then(|entry| entry.stacks.as_ref());
    stacks.is_none_or(|stacks| stacks.len() < leaf::BACKTRACES_PER_TASK_MAX)
}

/// Moves the backtraces that `leaf` has captured to the task's registry entry, and updates the
/// entry's owner and idle time.
fn move_backtraces_to_registry(key: u64, owner: &TaskOwner, idle: Duration, leaf: &BacktraceWaker) {
    if let Some(entry) = lock_registry().entries.get_mut(&key) {
        // The task may have learned its owner since it was registered.
        entry.owner.clone_from(owner);
        entry.idle = idle;
        entry.stacks.get_or_insert_default().extend(leaf.take_backtraces());
    }
}

fn register_task(owner: &TaskOwner, waker: &Waker, nested: bool) -> u64 {
    let mut register = lock_registry();
    let key = register.next;
    register.next += 1;
    let entry = RegistryEntry {
        owner: owner.clone(),
        nested,
        waker: waker.clone(),
        stacks: None,
        idle: Duration::ZERO,
        has_crashed: false,
    };
    register.entries.insert(key, entry);
    key
}

/// A guard that makes its thread work on behalf of `owner` until it is dropped.
struct OwnerGuard<'a> {
    owner: &'a mut TaskOwner,
    was_inside: bool,
    was_learning: bool,
}

impl<'a> OwnerGuard<'a> {
    fn enter(owner: &'a mut TaskOwner) -> Self {
        OWNER.with_borrow_mut(|current| mem::swap(current, owner));
        Self {
            owner,
            was_inside: INSIDE.replace(true),
            was_learning: MAY_LEARN_OWNER.replace(false),
        }
    }
}

impl Drop for OwnerGuard<'_> {
    fn drop(&mut self) {
        OWNER.with_borrow_mut(|current| mem::swap(current, self.owner));
        INSIDE.set(self.was_inside);
        MAY_LEARN_OWNER.set(self.was_learning);
    }
}

/// Makes every further request capture its sender's backtrace. This costs more than the request
/// itself.
pub fn remember_senders() {
    RECORDS_SENDERS.store(true, Ordering::Relaxed);
}

/// Captures the backtrace for a request that is being sent, if that is enabled.
pub fn sender() -> Option<Arc<Backtrace>> {
    RECORDS_SENDERS.load(Ordering::Relaxed).then(|| Arc::new(Backtrace::force_capture()))
}

/// Runs `act`, which delivers a request to its handler. While `act` runs, the function `sent_at`
/// returns the given backtrace of the request's sender.
pub fn hand_over<T>(sent_at: Option<Arc<Backtrace>>, act: impl FnOnce() -> T) -> T {
    struct ClearOnDrop;
    impl Drop for ClearOnDrop {
        fn drop(&mut self) {
            SENT_AT.set(None);
        }
    }
    SENT_AT.set(sent_at);
    let _over = ClearOnDrop;
    act()
}

/// Returns the sender's backtrace for the request that this thread is delivering, for use in a
/// panic report. It is available only if [`remember_senders`] was called.
pub fn sent_at() -> Option<Arc<Backtrace>> {
    SENT_AT.with_borrow(Clone::clone)
}

/// Returns whether a call of `waits` is in progress, which wakes the tracked tasks to find out
/// where they wait.
pub fn are_asked() -> bool {
    IS_QUERYING.load(Ordering::Relaxed)
}

/// Returns where all tracked tasks are waiting, in the order in which they began to wait. Await
/// this at the end of a run. It wakes each task spuriously and does not affect what the task waits
/// for.
pub async fn waits() -> Vec<Waiting> {
    IS_QUERYING.store(true, Ordering::Relaxed);
    let asked: Vec<(u64, Waker)> = lock_registry()
        .entries
        .iter()
        .take(QUERIED_TASKS_MAX)
        .map(|(key, entry)| (*key, entry.waker.clone()))
        .collect();
    let keys: Vec<u64> = asked.iter().map(|(key, _)| *key).collect();
    asked.into_iter().for_each(|(_, waker)| waker.wake());
    for _ in 0..YIELDS_MAX {
        real::task::yield_now().await;
        let register = lock_registry();
        let answered =
            |key: &u64| register.entries.get(key).is_none_or(|entry| entry.stacks.is_some());
        if keys.iter().all(answered) {
            break;
        }
    }
    IS_QUERYING.store(false, Ordering::Relaxed);
    let mut register = lock_registry();
    let waiting = keys.iter().filter_map(|key| {
        let entry = register.entries.get_mut(key)?;
        let stacks = entry.stacks.take()?;
        let RegistryEntry { nested, idle, has_crashed, .. } = *entry;
        Some(Waiting { owner: entry.owner.clone(), nested, stacks, idle, has_crashed })
    });
    waiting.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spawn;

    fn mentions_this_file(stack: &Backtrace) -> bool {
        stack.to_string().contains("src/tasks/mod.rs:")
    }

    // This is a single test, because the register is global. A real run has its own process.
    #[real::test(crate = "real")]
    async fn waiting_tasks_are_found_and_still_wake_up() {
        know_all();
        the_report_shows_the_line_at_which_a_task_waits().await;
        a_task_in_a_select_still_gets_the_first_event().await;
        only_a_task_without_an_owner_is_named_after_its_latest_call().await;
        only_unfinished_tasks_of_living_servers_count_as_cancelled().await;
    }

    async fn only_unfinished_tasks_of_living_servers_count_as_cancelled() {
        let (mut set, line) = (crate::task::JoinSet::new(), line!() + 3);
        for (server, seconds) in [("finishes", 0), ("lives", 600), ("crashes", 600)] {
            let task = real::time::sleep(Duration::from_secs(seconds));
            on_behalf_of(server, || set.spawn(task));
        }
        set.join_next().await;
        record_crash("crashes");
        set.shutdown().await;
        let here = cancelled_tasks()
            .into_iter()
            .find(|tasks| (tasks.spawned_at.file(), tasks.spawned_at.line()) == (file!(), line));
        assert_eq!(here.map(|tasks| tasks.count), Some(1));
    }

    async fn only_a_task_without_an_owner_is_named_after_its_latest_call() {
        let call_as_two_clients = || async {
            for client in ["first", "second"] {
                track_rpc_call(async {}, || Some(client.into())).await;
            }
            current()
        };
        let tasks =
            [spawn(call_as_two_clients()), on_behalf_of("7", || spawn(call_as_two_clients()))];
        for (task, expected) in tasks.into_iter().zip(["second", "7"]) {
            assert_eq!(task.await.expect("the task ends").as_deref(), Some(expected));
        }
    }

    async fn the_report_shows_the_line_at_which_a_task_waits() {
        let (never, waits_for) = real::sync::oneshot::channel::<()>();
        let task = on_behalf_of("7", || {
            spawn(async move {
                drop(waits_for.await);
            })
        });
        real::task::yield_now().await;
        let found = waits().await;
        let found: Vec<&Waiting> =
            found.iter().filter(|waiting| waiting.owner.as_deref() == Some("7")).collect();
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(
            !found[0].stacks.is_empty() && found[0].stacks.iter().all(mentions_this_file),
            "{found:?}"
        );
        // After the spurious wake-up, the task still wakes for the real event.
        drop(never);
        task.await.expect("the task ends");
        assert!(waits().await.iter().all(|waiting| waiting.owner.as_deref() != Some("7")));
    }

    async fn a_task_in_a_select_still_gets_the_first_event() {
        let (sender, mut receiver) = real::sync::mpsc::unbounded_channel();
        let task = spawn(async move {
            real::select! {
                got = receiver.recv() => got,
                () = std::future::pending() => None,
            }
        });
        real::task::yield_now().await;
        waits().await;
        sender.send(5).expect("the task waits");
        assert_eq!(task.await.expect("the task ends"), Some(5));
    }
}
