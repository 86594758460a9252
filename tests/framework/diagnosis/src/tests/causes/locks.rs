//! Locks that two clients hold, or that nobody gets.

use Outcome::{Done, Found, Maybe, NoKey, WrongVersion};

use super::*;

families![two_holders, stuck_locks];

const RIVAL: &str = "client 1";

impl TraceBuilder {
    fn begin_acquire(&mut self, user: &str, lock: &str) -> &mut Self {
        self.begin(&format!("lock of {user}"), &Operation::Acquire { lock, user })
    }

    fn begin_release(&mut self, user: &str) -> &mut Self {
        self.begin(&format!("lock of {user}"), &Operation::Release { lock: "l", user })
    }

    fn finish_lock_call(&mut self, user: &str) -> &mut Self {
        self.finish(&format!("lock of {user}"), Done)
    }

    fn write_lock(
        &mut self,
        user: &str,
        value: &str,
        version: u64,
        outcome: Outcome<'_>,
    ) -> &mut Self {
        self.begin(user, &Operation::Put { key: "l", value, version })
            .exchange(user, SERVER, "")
            .finish(user, outcome)
    }

    fn read_lock(&mut self, user: &str, outcome: Outcome<'_>) -> &mut Self {
        self.begin(user, &Operation::Get { key: "l" })
            .exchange(user, SERVER, "")
            .finish(user, outcome)
    }
}

/// Returns a run in which the rival has taken the lock `l` by writing `rival`.
fn held_run() -> TraceBuilder {
    let mut run = versioned_run("lock1");
    run.begin_acquire(RIVAL, "l")
        .write_lock(RIVAL, "rival", 0, Done)
        .finish_lock_call(RIVAL)
        .clone()
}

fn two_holders() -> Runs {
    let acquiring = || held_run().begin_acquire(CLIENT, "l").clone();
    let end = |run: &mut TraceBuilder| run.finish_lock_call(CLIENT).fail(Symptom::Other);
    let taken = Found("rival", 1);
    let mut freed = held_run();
    freed
        .begin_release("client 2")
        .write_lock("client 2", "", 1, Done)
        .finish_lock_call("client 2");
    vec![
        ("acquire_trusts_maybe", end(acquiring().write_lock(CLIENT, "own", 0, Maybe))),
        ("acquire_ignores_rejection", end(acquiring().write_lock(CLIENT, "own", 0, WrongVersion))),
        (
            "lock_id_not_unique",
            end(acquiring().write_lock(CLIENT, "rival", 0, Maybe).read_lock(CLIENT, taken)),
        ),
        (
            "acquire_accepts_other_holder",
            end(acquiring().write_lock(CLIENT, "own", 0, Maybe).read_lock(CLIENT, taken)),
        ),
        ("acquire_overwrites_holder", end(acquiring().write_lock(CLIENT, "own", 1, Done))),
        (
            "release_frees_other_holder",
            end(freed.begin_acquire(CLIENT, "l").write_lock(CLIENT, "own", 2, Done)),
        ),
        (NO_CAUSE, end(&mut acquiring())),
    ]
}

fn stuck_locks() -> Runs {
    let poll = |run: &mut TraceBuilder, outcome| {
        for _ in 0..4 {
            run.read_lock(CLIENT, outcome);
        }
        run.fail(Symptom::Waiting)
    };
    let first = || versioned_run("lock1").begin_acquire(CLIENT, "l").clone();
    let uncertain = || first().write_lock(CLIENT, "own", 0, Maybe).clone();
    let mut repeating = held_run();
    repeating.begin_acquire(CLIENT, "l").write_lock(CLIENT, "own", 0, WrongVersion).write_lock(
        CLIENT,
        "own",
        0,
        WrongVersion,
    );
    let (taken, own) = (Found("rival", 1), Found("own", 1));
    let releasing = || {
        first()
            .write_lock(CLIENT, "own", 0, Done)
            .finish_lock_call(CLIENT)
            .begin_release(CLIENT)
            .clone()
    };
    let mut overtaken = releasing();
    overtaken.write_lock(CLIENT, "", 1, Maybe).begin_acquire(RIVAL, "l");
    overtaken.write_lock(RIVAL, "rival", 2, Done).finish_lock_call(RIVAL);
    vec![
        // The rival still holds the lock.
        (NO_CAUSE, poll(held_run().begin_acquire(CLIENT, "l"), taken)),
        ("locks_share_key", poll(held_run().begin_acquire(CLIENT, "other"), taken)),
        (
            "release_has_no_effect",
            poll(
                held_run().begin_release(RIVAL).finish_lock_call(RIVAL).begin_acquire(CLIENT, "l"),
                taken,
            ),
        ),
        ("lock_repeats_version", poll(&mut repeating, taken)),
        ("lock_key_never_created", poll(&mut first(), NoKey)),
        ("acquire_waits_for_itself", poll(&mut uncertain(), own)),
        ("lock_id_not_unique", poll(uncertain().write_lock(RIVAL, "own", 0, WrongVersion), own)),
        ("release_waits_for_next_holder", poll(&mut overtaken, Found("rival", 3))),
        // The client still holds the lock itself.
        (NO_CAUSE, poll(&mut releasing(), own)),
    ]
}

#[test]
fn a_holder_that_is_stuck_in_release_comes_before_those_that_wait_for_it() {
    let mut run = held_run();
    run.begin_acquire(CLIENT, "l").begin_release(RIVAL);
    for _ in 0..4 {
        run.read_lock(CLIENT, Found("rival", 1)).read_lock(RIVAL, Found("rival", 1));
    }
    let summary = diagnose(&run.fail(Symptom::Waiting).trace()).expect("a diagnosis").summary;
    assert!(summary.contains("release"), "{summary}");
}
