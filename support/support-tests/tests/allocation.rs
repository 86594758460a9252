//! Checks that decoding allocates memory in proportion to the input, even if the input claims huge
//! lengths. A counting allocator measures this, which requires `unsafe` and its own process.

// An allocator cannot be written without `unsafe`; this allocator only counts bytes and forwards
// each call.
#![allow(unsafe_code)]

#[path = "../../../labgob/tests/zoo/mod.rs"]
mod zoo;

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};

use labgob::{EMPTY_ELEMENTS_MAX, decode, encode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zoo::{Append, Scalars, Snapshot, Tree};

thread_local! {
    // The counters are per thread, so that parallel tests do not affect each other.
    static LIVE: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
}

/// An allocator that tracks the current and the peak number of allocated bytes.
struct CountingAllocator;

/// Adds `bytes`, which is negative for freed memory, to this thread's total, and updates the peak.
fn record_allocation(bytes: isize) {
    let live = LIVE.get() + bytes;
    LIVE.set(live);
    PEAK.set(PEAK.get().max(live));
}

// SAFETY: every call is forwarded unchanged to the system allocator, and counting does not
// allocate.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        record_allocation(layout.size() as isize);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        record_allocation(-(layout.size() as isize));
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // The old and the new block may exist at the same time.
        record_allocation(size as isize);
        record_allocation(-(layout.size() as isize));
        unsafe { System.realloc(pointer, layout, size) }
    }
}

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// Decodes `bytes` as `T`, and returns the peak allocation and whether decoding succeeded.
fn peak_allocation_of_decoding<T: DeserializeOwned>(bytes: &[u8]) -> (usize, bool) {
    let before = LIVE.get();
    PEAK.set(before);
    let decoded = decode::<T>(bytes).is_ok();
    (usize::try_from(PEAK.get() - before).unwrap(), decoded)
}

/// A fixed allowance for error messages and the initial capacity of a `Vec`.
const FIXED_ALLOWANCE_BYTES: usize = 4096;

/// The allowed overhead factor. A vector that doubles holds its old and new blocks at once, and a
/// hash table also leaves an eighth of its slots empty.
const OVERHEAD_FACTOR_MAX: usize = 4;

/// Decodes `body` as `T`, and checks the peak allocation. `element` is the largest in-memory size
/// that one byte of input can represent.
fn assert_allocation_is_bounded<T: Serialize + DeserializeOwned + Default>(
    element: usize,
    body: &[u8],
) {
    let bytes = [&encode(&T::default()).unwrap()[..4], body].concat();
    let (peak, _) = peak_allocation_of_decoding::<T>(&bytes);
    let allowed = OVERHEAD_FACTOR_MAX * element * bytes.len() + FIXED_ALLOWANCE_BYTES;
    let name = std::any::type_name::<T>();
    assert!(
        peak <= allowed,
        "{name}: {peak} bytes allocated for {} bytes of input: {bytes:02x?}",
        bytes.len()
    );
}

/// Decodes `body` as each of many types, and checks the peak allocation every time.
fn assert_allocation_is_bounded_for_all_types(body: &[u8]) {
    assert_allocation_is_bounded::<String>(1, body);
    assert_allocation_is_bounded::<bytes::Bytes>(1, body);
    assert_allocation_is_bounded::<Vec<u8>>(1, body);
    assert_allocation_is_bounded::<Vec<u64>>(8, body);
    assert_allocation_is_bounded::<Vec<[u64; 32]>>(256, body);
    assert_allocation_is_bounded::<Vec<Option<[u64; 32]>>>(264, body);
    assert_allocation_is_bounded::<Vec<Vec<Vec<String>>>>(24, body);
    assert_allocation_is_bounded::<HashMap<u64, String>>(33, body);
    // A node has room for eleven entries.
    assert_allocation_is_bounded::<BTreeMap<u64, Vec<u64>>>(400, body);
    assert_allocation_is_bounded::<(String, Vec<HashMap<u32, Vec<u8>>>)>(48, body);
    assert_allocation_is_bounded::<Scalars>(1, body);
    assert_allocation_is_bounded::<Tree>(size_of::<Tree>(), body);
    assert_allocation_is_bounded::<Append>(size_of::<zoo::Entry>(), body);
    assert_allocation_is_bounded::<Snapshot>(400, body);
}

/// Returns length prefixes from small to huge. Those near `EMPTY_ELEMENTS_MAX` are the largest that
/// are not refused immediately.
fn length_prefixes() -> Vec<Vec<u8>> {
    let claimed =
        [3, 250, 4095, EMPTY_ELEMENTS_MAX as u64, 4097, 1 << 20, 1 << 32, 1 << 62, u64::MAX];
    claimed.iter().map(|claim| encode(claim).unwrap().split_off(4)).collect()
}

#[test]
fn a_false_length_causes_no_large_allocation() {
    for claim in length_prefixes() {
        for filler in [0, 1, 2, 250] {
            for len in [0, 1, 10, 100, 5000] {
                assert_allocation_is_bounded_for_all_types(
                    &[&claim[..], &vec![filler; len]].concat(),
                );
                assert_allocation_is_bounded_for_all_types(
                    &[&[1, 1], &claim[..], &vec![filler; len]].concat(),
                );
            }
        }
    }
}

/// Each level of a tree can claim as many children as there are bytes left. The memory reserved for
/// all levels together must still be bounded.
#[test]
fn nested_false_lengths_cause_no_large_allocation() {
    for claim in length_prefixes() {
        let level = [&[0], &claim[..]].concat();
        assert_allocation_is_bounded_for_all_types(&level.repeat(60));
        assert_allocation_is_bounded_for_all_types(&claim.repeat(60));
    }
    // Each of these nested lengths is plausible by itself, but their sum is not.
    assert_allocation_is_bounded_for_all_types(&[0, 120].repeat(125));
}

/// Measures valid input, to show that the allocator really counts.
#[test]
fn the_measured_allocation_matches_the_size_of_a_valid_value() {
    let text = "x".repeat(100_000);
    let (peak_text, decoded) = peak_allocation_of_decoding::<String>(&encode(&text).unwrap());
    assert!(
        decoded && (100_000..100_100).contains(&peak_text),
        "expected only the text to be allocated, but the peak was {peak_text} bytes"
    );
    let numbers = vec![7_u64; 100_000];
    let (peak_numbers, decoded) =
        peak_allocation_of_decoding::<Vec<u64>>(&encode(&numbers).unwrap());
    assert!(
        decoded && (800_000..800_100).contains(&peak_numbers),
        "expected one allocation, but the peak was {peak_numbers} bytes"
    );
    let lists = vec![vec![7_u64; 100]; 1000];
    let (peak_lists, decoded) =
        peak_allocation_of_decoding::<Vec<Vec<u64>>>(&encode(&lists).unwrap());
    let needed = 1000 * (size_of::<Vec<u64>>() + 100 * size_of::<u64>());
    assert!(
        decoded && (needed..needed + 100).contains(&peak_lists),
        "expected one allocation per list, but the peak was {peak_lists} bytes"
    );
}

/// Some elements take bytes in memory but none in the input. The limit on their number also limits
/// the memory that they use.
#[test]
fn elements_encoded_as_zero_bytes_use_limited_memory() {
    /// A struct that takes 64 bytes of memory, but is encoded as zero bytes because its only field
    /// is skipped.
    #[derive(PartialEq, Serialize, Deserialize)]
    struct Skipped {
        #[serde(skip)]
        large: [u64; 8],
    }
    let allowed =
        OVERHEAD_FACTOR_MAX * EMPTY_ELEMENTS_MAX * size_of::<Skipped>() + FIXED_ALLOWANCE_BYTES;
    for claim in length_prefixes() {
        let body = [&[120], &claim.repeat(120)[..]].concat();
        let bytes = [&encode(&Vec::<Vec<Skipped>>::new()).unwrap()[..4], &body].concat();
        let (peak, _) = peak_allocation_of_decoding::<Vec<Vec<Skipped>>>(&bytes);
        assert!(peak <= allowed, "{peak} bytes allocated, {allowed} allowed");
    }
}

/// After a large message has been dropped, no reused buffer may stay as large as that message.
#[test]
fn no_large_buffer_outlives_its_message() {
    let message = bytes::Bytes::from(vec![7; 1 << 20]);
    let uses: [fn(&bytes::Bytes); 3] = [
        |message| drop(encode(message).unwrap()),
        |message| drop(labgob::lent::encode(message).unwrap()),
        |message| drop(labgob::lent::decode::<bytes::Bytes>(encode(message).unwrap()).unwrap()),
    ];
    for (number, use_it) in uses.iter().enumerate() {
        let before = LIVE.get();
        use_it(&message);
        let kept = LIVE.get() - before;
        assert!(kept < 200_000, "case {number}: {kept} bytes are still allocated afterwards");
    }
}
