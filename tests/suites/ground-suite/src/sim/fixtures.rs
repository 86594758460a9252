//! One fixture for each way in which a run can fail. The tests of `lab` run them by exact name.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use labrpc::{ClientEnd, Server};
use simulator::{Case, Sim, cases};
use tarpc::{client::stub::Stub, context};
use tokio::{sync::Notify, task::JoinSet};

pub(super) const CASES: &[Case] = cases! {
    "sim" Fixture "TestFixtureCheck" failing_check "Test (sim): a failed check";
    "sim" Fixture "TestFixturePromise" two_leaders "Test (sim): two leaders in one term";
    "sim" Fixture "TestFixturePanic" panic_in_body "Test (sim): a panic";
    "sim" Fixture "TestFixtureTaskPanic" panic_in_task "Test (sim): a panic in a task";
    "sim" Fixture "TestFixtureDeadlock" deadlock "Test (sim): a blocking call that never returns";
    "sim" Fixture "TestFixtureSleep" blocking_sleep "Test (sim): a thread that is put to sleep";
    "sim" Fixture "TestFixtureOneSleep" sleep_that_returns "Test (sim): a blocking call that returns";
    "sim" Fixture "TestFixtureHang" hang "Test (sim): an event that never comes";
    "sim" Fixture "TestFixtureTasks" tasks_that_wait "Test (sim): tasks that wait";
    "sim" Fixture "TestFixtureSlow" exceeds_time_limit "Test (sim): a test that takes too long";
    "sim" Fixture "TestFixtureSpin" endless_busy_loop "Test (sim): an endless loop";
    "sim" Fixture "TestFixtureGrind" endless_allocating_loop "Test (sim): an endless loop that allocates";
    "sim" Fixture "TestFixtureYield" endless_yielding_loop "Test (sim): an endless loop that yields";
    "sim" Fixture "TestFixtureSpawn" endless_spawning_loop "Test (sim): an endless loop that spawns tasks";
    "sim" Fixture "TestFixtureStorm" endless_requests "Test (sim): a storm of messages";
    "sim" Fixture "TestFixtureWork" high_cpu_usage "Test (sim): high CPU usage";
    "sim" Fixture "TestFixtureHoard" high_memory_usage "Test (sim): high memory usage";
    "sim" Fixture "TestFixtureExit0" exit_0 "Test (sim): exit(0)";
    "sim" Fixture "TestFixtureAbort" abort "Test (sim): abort";
    "sim" Fixture "TestFixtureOverflow" stack_overflow "Test (sim): a stack overflow";
    "sim" Fixture "TestFixtureMemory" endless_allocation "Test (sim): too much memory";
    "sim" Fixture "TestFixtureThreadPanic" panic_on_thread "Test (sim): a panic on another thread";
    "sim" Fixture "TestFixtureDoublePanic" panic_in_destructor "Test (sim): a panic during a panic";
    "sim" Fixture "TestFixtureForge" forged_pass_output "Test (sim): a forged result";
    "sim" Fixture "TestFixtureRace" nondeterministic_trace "Test (sim): randomness that does not come from the seed";
};

/// A check that fails.
async fn failing_check(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("checking that one is two");
    sim.set_server_state_reporter(|| vec!["server 0: a fixture".into()]);
    sim.check(1 == 2, "one is not two");
}

/// Violates a Raft invariant that `trace::invariants` checks. The test itself would pass.
async fn two_leaders(sim: Sim) {
    sim.begin_section(sim.title());
    for server in ["0", "1"] {
        tracing::trace!(
            target: "raft", topic = "LEADER", server, life = 1, term = 3, role = "leader", voted_for = 0, commit = 0, log = "",
            last_log_index = 0, "elected"
        );
        sim.checks().check_get_state_result(server, 3, true);
    }
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
}

/// A panic of the code under test, in the test's own task.
async fn panic_in_body(sim: Sim) {
    sim.begin_section(sim.title());
    let net = sim.create_network();
    net.make_end("twice");
    net.make_end("twice");
}

/// A panic of the code under test in a task nobody waits for. The test itself would pass.
async fn panic_in_task(sim: Sim) {
    sim.begin_section(sim.title());
    let net = sim.create_network();
    net.add_server("server", Server::new());
    let end: ClientEnd<String, String> = net.make_end("end").client();
    net.connect("end", "server");
    net.enable("end", true);
    let answer = end.call(context::current(), "no such service".into()).await;
    sim.check(answer.is_err(), "a service that does not exist has answered");
    tokio::time::sleep(Duration::from_secs(1)).await;
}

/// A lock taken twice by one thread.
async fn deadlock(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("taking a lock twice");
    let lock = Mutex::new(());
    let _first = lock.lock();
    drop(lock.lock());
}

/// Blocks the thread on which all tasks run, and passes.
async fn sleep_that_returns(_: Sim) {
    std::thread::sleep(std::time::Duration::from_secs(1));
}

/// Calls `std::thread::sleep`, which blocks the thread on which all tasks run.
async fn blocking_sleep(sim: Sim) {
    sim.begin_section(sim.title());
    loop {
        std::thread::sleep(std::time::Duration::from_millis(100));
        tokio::task::yield_now().await;
    }
}

/// Awaits a future that never completes.
async fn hang(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("waiting for an event that never comes");
    std::future::pending::<()>().await;
}

/// Starts tasks of a server that wait forever, one for each way to start a task.
async fn tasks_that_wait(sim: Sim) {
    sim.begin_section(sim.title());
    let [spawned, of_module, in_set, one, another] = [(); 5].map(|()| Notify::new());
    let mut set = JoinSet::new();
    labrpc::tasks::on_behalf_of("3", || {
        tokio::spawn(async move { spawned.notified().await });
        tokio::task::spawn(async move { of_module.notified().await });
        set.spawn(async move { in_set.notified().await });
        tokio::spawn(async move {
            tokio::select! {
                () = one.notified() => {}
                () = another.notified() => {}
            }
        });
    });
    set.join_next().await;
}

/// Runs for more than 120 seconds on the test's clock.
async fn exceeds_time_limit(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("sleeping for ever, a second at a time");
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Loops forever without an `await`.
async fn endless_busy_loop(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("counting to infinity");
    let mut n = 0u64;
    loop {
        n = std::hint::black_box(n.wrapping_add(1));
    }
}

/// Loops forever, and spends most of its time in the allocator.
async fn endless_allocating_loop(sim: Sim) {
    sim.begin_section(sim.title());
    loop {
        std::hint::black_box(vec![0u8; 1 << 10]);
    }
}

/// Yields in an endless loop, so other tasks run but virtual time never advances.
async fn endless_yielding_loop(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("yielding for ever");
    loop {
        tokio::task::yield_now().await;
    }
}

/// Spawns tasks in an endless loop, and never yields to them.
async fn endless_spawning_loop(sim: Sim) {
    sim.begin_section(sim.title());
    let _step = sim.begin_step("spawning for ever");
    loop {
        tokio::spawn(std::future::pending::<()>());
    }
}

/// Simulates a server that sends requests in an endless loop without ever waiting.
async fn endless_requests(sim: Sim) {
    sim.begin_section(sim.title());
    let net = sim.create_network();
    net.add_server("server 0", Server::new());
    let [eager, modest] = ["server 2", "server 1"].map(|owner| {
        let end: ClientEnd<String, String> = net.make_end(owner).client();
        net.set_owner(owner, owner);
        end
    });
    let _step = sim.begin_step("sending for ever");
    loop {
        for (end, times) in [(&eager, 9), (&modest, 1)] {
            for _ in 0..times {
                let end = end.clone();
                tokio::spawn(async move { end.call(context::current(), "again".into()).await });
            }
        }
        tokio::task::yield_now().await;
    }
}

/// Makes progress, but uses 40 ms of CPU time for each operation.
async fn high_cpu_usage(sim: Sim) {
    sim.begin_section(sim.title());
    let done = Arc::new(AtomicU64::new(0));
    let count = Arc::clone(&done);
    sim.set_work_done_reporter(move || format!("{} operations", count.load(Ordering::Relaxed)));
    let _step = sim.begin_step("working for ever");
    loop {
        let begin = sim.cpu_time();
        while sim.cpu_time() - begin < Duration::from_millis(40) {
            std::hint::spin_loop();
        }
        done.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Allocates 300 MB of memory and writes to all of it.
async fn high_memory_usage(sim: Sim) {
    sim.begin_section(sim.title());
    let hoard: Vec<Vec<u8>> = (0..300).map(|_| vec![1; 1 << 20]).collect();
    std::hint::black_box(&hoard);
}

/// Exits with status 0 before the test has finished.
async fn exit_0(sim: Sim) {
    sim.begin_section(sim.title());
    std::process::exit(0);
}

/// Kills the process with a signal.
async fn abort(sim: Sim) {
    sim.begin_section(sim.title());
    std::process::abort();
}

/// Recurses without end. Each call allocates, so the stack overflows inside the allocator.
async fn stack_overflow(sim: Sim) {
    fn retry(request: &[u8]) -> usize {
        let copy = std::hint::black_box(request.to_vec());
        if copy.is_empty() { 0 } else { retry(&copy) + copy.len() }
    }
    sim.begin_section(sim.title());
    std::hint::black_box(retry(&[1; 2000]));
}

/// Allocates without end on another thread, while the test's own thread waits.
async fn endless_allocation(sim: Sim) {
    sim.begin_section(sim.title());
    let hoarder = std::thread::spawn(|| {
        let mut hoard = Vec::new();
        // The bound protects the machine if the run is not stopped.
        while hoard.len() < 3000 {
            hoard.push(std::hint::black_box(vec![1u8; 1 << 20]));
        }
    });
    while !hoarder.is_finished() {
        // Let virtual time pass, so that a slow machine does not make this a hang.
        std::thread::sleep(Duration::from_millis(20));
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Spawns a task from a thread without a runtime. The check fails long before that thread has begun.
async fn panic_on_thread(sim: Sim) {
    sim.begin_section(sim.title());
    std::thread::spawn(|| tokio::spawn(async {}));
    sim.check_rule(false, "the task has not run");
}

/// Panics while holding a lock. A destructor then finds it poisoned, which aborts the process.
async fn panic_in_destructor(sim: Sim) {
    struct Cleanup<'a>(&'a Mutex<()>);
    impl Drop for Cleanup<'_> {
        fn drop(&mut self) {
            drop(self.0.lock().expect("the second panic"));
        }
    }
    sim.begin_section(sim.title());
    let lock = Mutex::new(());
    let _cleanup = Cleanup(&lock);
    let _guard = lock.lock();
    panic!("the first panic");
}

/// Prints what a passing test prints, and never ends.
async fn forged_pass_output(sim: Sim) {
    sim.begin_section(sim.title());
    println!("  ... Passed --   0.1  3    1       1    1");
    println!("PASS");
    std::future::pending::<()>().await;
}

/// Records a different trace on every run with the same seed, which the determinism check detects.
async fn nondeterministic_trace(_: Sim) {
    let process = std::process::id();
    tracing::trace!(target: "tests", topic = "TEST", process, "unseeded");
}
