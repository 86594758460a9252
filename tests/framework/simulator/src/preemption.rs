//! Preempts a call when it unlocks a mutex and lets the rest of the run continue. This reproduces a
//! race between threads on the virtual clock.
//!
//! On a single thread, nothing runs between two statements. Code that checks a condition in one
//! critical section and acts on it in the next therefore never fails there, and on the real clock
//! it fails only by luck. Here the call gets a second thread, and the two threads take turns so
//! that only one runs at a time. The seed still determines the run, however busy the machine is,
//! and the interleaving is one that an operating system's scheduler could produce.
//!
//! An unlock is observable only if the mutex's owner had to wait for it (`system/futex.rs`). The
//! second thread therefore locks the mutex in advance, and unlocks it when the call begins to wait.

#![allow(clippy::disallowed_methods, reason = "this test needs a second thread")]

use std::{
    cell::Cell,
    future::poll_fn,
    io,
    pin::pin,
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc::{Receiver, Sender, channel},
    },
    task::{Context, Poll, Waker},
    thread,
    time::Duration,
};

use labrpc::tasks;
use rand::{RngExt, rngs::SmallRng};
use run_protocol::Clock;
use tokio::runtime::Handle;

use crate::{
    clock::with_real_time,
    context::Sim,
    lock::Lock,
    processes,
    system::{
        affinity, entropy,
        futex::{self, CONTENDED, ForeignMutex, FutexCall},
    },
};

/// The maximum number of rounds in `find_mutex`. If its two threads never wait for each
/// other in that time, they are assumed to share no mutex. One that is held for a thirtieth of the
/// time is missed in fewer than one of 10^14 searches.
const MUTEX_SEARCH_ROUNDS_MAX: usize = 1000;

/// Preempts calls at one mutex of the code under test.
pub struct Preempter {
    mutex: ForeignMutex,
    /// The closure that owns the mutex. Holding it keeps the mutex alive.
    owner: Arc<dyn Fn() + Send + Sync>,
    /// Generates the random seed for each thread that runs a preempted call.
    rng: Lock<SmallRng>,
}

/// The result of [`Preempter::run_with_preemption`].
pub struct PreemptedCallOutcome<T, M> {
    /// The call's return value.
    pub output: T,
    /// The output of the work that ran while the call was paused. `None` if the call did not unlock
    /// the mutex often enough to be preempted.
    pub meanwhile: Option<M>,
}

impl Sim {
    /// Finds the `std::sync::Mutex` that `locks` acquires. `locks` is called many times, must not
    /// change anything, and must own the mutex or a handle to it. Skips the test if there is no
    /// such mutex, or if this run does not support preemption. The search samples the calls, so
    /// `locks` must hold the mutex for a good part of its time: a thirtieth is enough.
    pub fn preemption(&self, locks: impl Fn() + Send + Sync + 'static) -> Preempter {
        self.try_preemption(locks).unwrap_or_else(|reason| self.skip_for_design(reason))
    }

    /// Like [`Sim::preemption`], for a test that can go on without preemption.
    ///
    /// # Errors
    /// Returns the reason for which `preemption` would skip the test.
    pub fn try_preemption(
        &self,
        locks: impl Fn() + Send + Sync + 'static,
    ) -> Result<Preempter, &'static str> {
        if self.clock() == Clock::Real || processes::has_server_processes() {
            return Err(
                "this test preempts a thread, which needs the virtual clock and all servers in one process",
            );
        }
        if !futex::IS_OBSERVABLE {
            return Err("this test preempts a thread, which needs 64-bit Linux with glibc");
        }
        let _own_work = self.begin_framework_work();
        let runtime = Handle::current();
        let search = || {
            // If `locks` prints, the search could mistake the mutex of stdout or stderr for its own.
            let stdout = find_mutex(&runtime, &|| drop(io::stdout().lock()), &[]);
            let stderr = find_mutex(&runtime, &|| drop(io::stderr().lock()), &[]);
            // Verify that the address belongs to a mutex. Anything else that a thread can wait for
            // is a counter, which does not return to the "unlocked" value.
            find_mutex(&runtime, &locks, &[stdout, stderr]).filter(|it| it.try_lock().is_some())
        };
        let mutex = affinity::on_one_cpu(search).ok_or(
            "this test pauses a thread when the thread unlocks a std::sync::Mutex, but found no such mutex in the code under test",
        )?;
        Ok(Preempter { mutex, owner: Arc::new(locks), rng: Lock::new(self.rng("preemption")) })
    }
}

/// Calls `locks` on two threads until the current thread has to wait for the other, and returns the
/// mutex that it waited for. A wait for an `ignored` mutex does not count.
///
/// Call this on one CPU. Each round then interrupts the other thread at a random place, and finds
/// the mutex if that thread holds it. If the threads run in parallel, a short critical section ends
/// while the waiting thread still spins, so that no wait is observed.
fn find_mutex(
    runtime: &Handle,
    locks: &(impl Fn() + Sync),
    ignored: &[Option<ForeignMutex>],
) -> Option<ForeignMutex> {
    let (is_over, calls, found) =
        (AtomicBool::new(false), AtomicU64::new(0), Rc::new(Cell::new(None)));
    let _inside = runtime.enter();
    thread::scope(|scope| {
        let rival = scope.spawn(|| {
            let _inside = runtime.enter();
            while !is_over.load(Ordering::Relaxed) {
                locks();
                calls.fetch_add(1, Ordering::Relaxed);
            }
        });
        let mut rounds = 0;
        while found.get().is_none() && rounds < MUTEX_SEARCH_ROUNDS_MAX && !rival.is_finished() {
            let before = calls.load(Ordering::Relaxed);
            // The other thread runs while this one sleeps, and is interrupted when it wakes up.
            with_real_time(|| thread::sleep(Duration::from_micros(20)));
            let (found, ignored) = (found.clone(), ignored.to_vec());
            let _observing = futex::install_observer(move |call| {
                if let FutexCall::Wait { address, expected: CONTENDED } = call
                    && !ignored.iter().flatten().any(|mutex| mutex.is_at(address))
                {
                    // SAFETY: `locks` owns the mutex, and the `Preempter` keeps it with the handle.
                    #[allow(unsafe_code, reason = "the mutex is known only by its address")]
                    found.set(Some(unsafe { ForeignMutex::from_address(address) }));
                }
            });
            locks();
            // Count this attempt only if the other thread made progress. On a busy machine it may
            // not have run at all.
            rounds += usize::from(calls.load(Ordering::Relaxed) > before);
        }
        is_over.store(true, Ordering::Relaxed);
    });
    found.get()
}

impl Preempter {
    /// Runs `call` on a second thread, which pauses after its `nth` unlock of the mutex (counting
    /// from 1) until `meanwhile` completes. It resumes earlier if the run needs another lock that
    /// it holds. Tasks that the call spawns are not preempted.
    pub async fn run_with_preemption<T: Send + 'static, M>(
        &self,
        nth: usize,
        call: impl Future<Output = T> + Send + 'static,
        meanwhile: impl Future<Output = M>,
    ) -> PreemptedCallOutcome<T, M> {
        let ((turns, their_turns), (their_stops, stops)) = (channel(), channel());
        let (mutex, owner, runtime) = (self.mutex, self.owner.clone(), Handle::current());
        let (seed, server) = (self.rng.lock().random(), tasks::current());
        let thread = thread::spawn(move || {
            entropy::seed_this_thread(seed);
            let (_owner, _inside) = (owner, runtime.enter());
            let unlocks_left = Cell::new(nth);
            let second = Rc::new(SecondThreadState {
                mutex,
                unlocks_left,
                turns: their_turns,
                stops: their_stops,
            });
            // Attribute the call's events and tasks to the same server as on the run's thread.
            match server {
                Some(server) => tasks::on_behalf_of(server, || second.run_to_completion(call)),
                None => second.run_to_completion(call),
            }
        });
        let first = Arc::new(Lock::new(RunThreadState { turns, stops, last: StopReason::Pending }));
        let mut done = None;
        if poll_fn(|cx| first.lock().poll(cx)).await == StopReason::Halted {
            let blocked = first.clone();
            let observing = futex::install_observer(move |call| {
                if let FutexCall::Wait { .. } = call {
                    blocked.lock().resume(ThreadCommand::ResumeUntilBlocked);
                }
            });
            done = Some(meanwhile.await);
            drop(observing);
            first.lock().resume(ThreadCommand::Resume);
            poll_fn(|cx| first.lock().poll(cx)).await;
        }
        let output = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        PreemptedCallOutcome {
            output: output.expect("the call was polled until it completed"),
            meanwhile: done,
        }
    }
}

/// An instruction from the run's thread to the second thread, which runs the preempted call.
enum ThreadCommand {
    Poll(Waker),
    Resume,
    /// Resume the call, but pause again as soon as it blocks. This is used when the run's thread
    /// waits for a lock, because that thread may hold another lock that the call will need.
    ResumeUntilBlocked,
}

/// Why the thread that runs the preempted call returned control to the run's thread.
#[derive(Clone, Copy, PartialEq)]
enum StopReason {
    Pending,
    /// The call was paused in the middle of a poll.
    Halted,
    Ended,
}

/// The channels through which the run's thread passes control to the preempted call's thread and
/// gets it back.
struct RunThreadState {
    turns: Sender<ThreadCommand>,
    stops: Receiver<StopReason>,
    last: StopReason,
}

impl RunThreadState {
    /// Sends an instruction to the second thread, and blocks until that thread returns control.
    fn send_command_and_wait(&mut self, turn: ThreadCommand) {
        // Errors on either channel mean that the second thread has ended.
        self.turns.send(turn).ok();
        // Without `with_real_time`, this wait would be recorded as the solution's blocking call.
        self.last = with_real_time(|| self.stops.recv()).unwrap_or(StopReason::Ended);
    }

    /// Lets the second thread poll the call once. Returns `Ready` if the call has been paused or
    /// has ended.
    fn poll(&mut self, cx: &Context<'_>) -> Poll<StopReason> {
        self.send_command_and_wait(ThreadCommand::Poll(cx.waker().clone()));
        if self.last == StopReason::Pending { Poll::Pending } else { Poll::Ready(self.last) }
    }

    /// Lets the second thread continue if it is paused.
    fn resume(&mut self, turn: ThreadCommand) {
        if self.last == StopReason::Halted {
            self.send_command_and_wait(turn);
        }
    }
}

/// The state of the second thread, which runs the preempted call, and its channels to the run's
/// thread.
struct SecondThreadState {
    mutex: ForeignMutex,
    unlocks_left: Cell<usize>,
    turns: Receiver<ThreadCommand>,
    stops: Sender<StopReason>,
}

impl SecondThreadState {
    /// Runs the call to completion. Returns `None` if the run ends first.
    fn run_to_completion<T>(self: Rc<Self>, call: impl Future<Output = T>) -> Option<T> {
        let mut call = pin!(call);
        while let Ok(ThreadCommand::Poll(waker)) = self.turns.recv() {
            let observing = futex::install_observer(self.clone().unlock_counting_observer());
            let polled = call.as_mut().poll(&mut Context::from_waker(&waker));
            drop(observing);
            if let Poll::Ready(output) = polled {
                return Some(output);
            }
            self.stops.send(StopReason::Pending).ok()?;
        }
        None
    }

    /// Returns a futex observer that counts the call's unlocks of the mutex during one poll, and
    /// pauses the thread after the chosen unlock.
    fn unlock_counting_observer(self: Rc<Self>) -> impl FnMut(FutexCall) {
        let mut in_advance = self.lock_in_advance();
        let mut until_blocked = false;
        move |call| match call {
            FutexCall::Wait { address, .. }
                if self.mutex.is_at(address) && in_advance.is_some() =>
            {
                in_advance = None;
            }
            FutexCall::Wait { .. } if until_blocked => until_blocked = self.pause_until_resumed(),
            FutexCall::Wake { address }
                if self.mutex.is_at(address) && self.unlocks_left.get() > 0 =>
            {
                self.unlocks_left.update(|left| left - 1);
                in_advance = self.lock_in_advance();
                if self.unlocks_left.get() == 0 {
                    until_blocked = self.pause_until_resumed();
                }
            }
            FutexCall::Wait { .. } | FutexCall::Wake { .. } => {}
        }
    }

    /// Locks the mutex before the call does, so that the call has to wait and its later unlock
    /// becomes observable. Returns `None` if no more unlocks are counted or the mutex is already
    /// locked.
    fn lock_in_advance(&self) -> Option<futex::ForeignMutexGuard> {
        if self.unlocks_left.get() > 0 { self.mutex.try_lock() } else { None }
    }

    /// Pauses this thread until the run's thread lets it continue. Returns `true` if it must pause
    /// again as soon as it blocks.
    fn pause_until_resumed(&self) -> bool {
        self.stops.send(StopReason::Halted).ok();
        matches!(self.turns.recv(), Ok(ThreadCommand::ResumeUntilBlocked))
    }
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests {
    use std::{collections::HashSet, sync::RwLock};

    use super::*;

    type SharedList = Arc<Lock<Vec<u32>>>;

    fn preemption(list: &SharedList) -> Preempter {
        let list = list.clone();
        Sim::new_without_watchdog(1).preemption(move || drop(list.lock()))
    }

    /// A call is paused after exactly the requested unlock, even if that unlock follows an await.
    /// The call pushes 1, 2 and 3 onto a list, and the run pushes 0 during the pause.
    #[tokio::test(start_paused = true)]
    async fn a_call_is_preempted_after_each_of_its_unlocks() {
        let list = SharedList::default();
        let preemption = preemption(&list);
        let wanted: [&[u32]; 4] = [&[1, 0, 2, 3], &[1, 2, 0, 3], &[1, 2, 3, 0], &[1, 2, 3]];
        for (nth, wanted) in (1..).zip(wanted) {
            let theirs = list.clone();
            let call = async move {
                theirs.lock().push(1);
                theirs.lock().push(2);
                tokio::time::sleep(Duration::from_secs(1)).await;
                theirs.lock().push(3);
            };
            let meanwhile = async {
                tokio::time::sleep(Duration::from_secs(10)).await;
                list.lock().push(0);
            };
            let preempted = preemption.run_with_preemption(nth, call, meanwhile).await;
            assert_eq!(std::mem::take(&mut *list.lock()), wanted);
            assert_eq!(preempted.meanwhile.is_some(), nth <= 3);
        }
    }

    /// Preemption does not make correct code deadlock. The run needs a lock that the paused call
    /// holds, and holds a lock that the call needs afterwards.
    #[tokio::test(start_paused = true)]
    async fn the_threads_alternate_when_they_need_each_others_locks() {
        let [list, outer, later]: [SharedList; 3] = Default::default();
        let theirs = [&list, &outer, &later].map(Arc::clone);
        let call = async move {
            let [list, outer, later] = theirs;
            let mut outer = outer.lock();
            drop(list.lock());
            outer.push(1);
            drop(outer);
            later.lock().push(3);
        };
        let meanwhile = async {
            let mut later = later.lock();
            later.append(&mut outer.lock());
            later.push(2);
        };
        preemption(&list).run_with_preemption(1, call, meanwhile).await;
        assert_eq!(*later.lock(), [1, 2, 3]);
    }

    /// A preempted handler's events are attributed to its server. The call checks its server before
    /// and after it is paused.
    #[tokio::test(start_paused = true)]
    async fn a_preempted_call_still_belongs_to_its_server() {
        let list = SharedList::default();
        let preemption = preemption(&list);
        let call = async move {
            let before = tasks::current();
            drop(list.lock());
            [before, tasks::current()]
        };
        let mut run = pin!(preemption.run_with_preemption(1, call, async {}));
        let preempted = poll_fn(|cx| tasks::on_behalf_of("2", || run.as_mut().poll(cx))).await;
        assert_eq!(preempted.output, [Some("2".into()), Some("2".into())]);
        assert!(preempted.meanwhile.is_some());
    }

    /// The search makes a varying number of calls, which on the run's thread would change a replay.
    #[tokio::test(start_paused = true)]
    async fn the_search_makes_no_call_on_the_thread_of_the_run() {
        let callers = Arc::new(Lock::new(HashSet::new()));
        let theirs = callers.clone();
        let locks = move || _ = theirs.lock().insert(thread::current().id());
        Sim::new_without_watchdog(1).preemption(locks);
        assert!(!callers.lock().contains(&thread::current().id()));
    }

    /// The search does not mistake another kind of lock for a mutex. Preemption writes to the
    /// mutex's memory, which would corrupt such a lock.
    #[tokio::test(start_paused = true)]
    async fn the_search_ignores_other_kinds_of_lock_and_the_locks_for_printing() {
        let (sim, lock) = (Sim::new_without_watchdog(1), RwLock::new(0));
        assert!(sim.try_preemption(|| ()).is_err());
        assert!(sim.try_preemption(move || drop(lock.write())).is_err());
        assert!(sim.try_preemption(|| drop(io::stdout().lock())).is_err());
        assert!(sim.try_preemption(|| drop(io::stderr().lock())).is_err());
    }
}
