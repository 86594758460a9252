//! Tests that equal stamps count as concurrent, and that the counter never produces equal stamps.
use super::{expected_verdict, get, put};
use crate::kv::KvModel;
use crate::{Budget, Stamps, check};

/// Goal: if one operation is called at the timestamp at which another returns, they are concurrent,
/// so a stale read at the very end of a write is accepted. A clock that does not advance therefore
/// causes no false failure.
#[test]
fn operations_that_share_a_timestamp_are_concurrent() {
    for (call, legal) in [(9, true), (10, true), (11, false)] {
        let history = [put("k", "new", 0, 10), get("k", "", call, 20)];
        assert_eq!(
            check(&KvModel, &history, &Budget::default()).verdict,
            expected_verdict(legal),
            "called at {call}"
        );
    }
}

/// Goal: with [`Stamps`], a stale read that starts directly after a write is detected.
#[test]
fn unique_stamps_expose_a_stale_read_right_after_a_write() {
    let stamps = Stamps::new();
    let write = put("k", "new", stamps.next(), stamps.next());
    let stale = get("k", "", stamps.next(), stamps.next());
    assert!(write.ret < stale.call);
    assert_eq!(
        check(&KvModel, &[write, stale], &Budget::default()).verdict,
        expected_verdict(false)
    );
}

/// Goal: clones share one counter across threads. Method: four threads take stamps. All stamps must
/// differ, and each thread's stamps must increase.
#[test]
fn stamps_are_shared_by_clones() {
    let stamps = Stamps::new();
    let take = |stamps: Stamps| move || (0..1_000).map(|_| stamps.next()).collect::<Vec<_>>();
    let threads: Vec<_> = (0..4).map(|_| std::thread::spawn(take(stamps.clone()))).collect();
    let mut all = Vec::new();
    for thread in threads {
        let own = thread.join().expect("a thread that only counts");
        assert!(own.is_sorted_by(|a, b| a < b));
        all.extend(own);
    }
    all.sort_unstable();
    assert_eq!(all, (1..=4_000).collect::<Vec<u64>>());
}
