//! Replaces the operating system's randomness with a seeded stream for the code under test.
//!
//! Code that iterates a `HashMap`, uses an unbiased `tokio::select!` or calls `rand::rng()` asks
//! the system for random bytes. This file defines the C function that they call. On a thread that
//! was given a seed, it serves the run's own stream; on all other threads it asks the kernel.
//!
//! getrandom 0.2, which rand 0.8 uses, calls `syscall(2)` instead. `futex.rs` defines that function
//! and passes such calls on to `fill_from_seeded_stream`.

#![allow(unsafe_code, reason = "defining a C symbol and making a system call require unsafe code")]

use std::{cell::RefCell, ffi::c_void};

use rand::{Rng, SeedableRng, rngs::SmallRng};

thread_local! {
    static STREAM: RefCell<Option<SmallRng>> = const { RefCell::new(None) };
}

/// Makes all further requests for system randomness on this thread draw from `seed`. The thread
/// should be new, because `HashMap` and `rand::rng()` keep their first seed.
pub fn seed_this_thread(seed: u64) {
    STREAM.set(Some(SmallRng::seed_from_u64(seed)));
}

/// Returns whether the code under test really calls the functions that this file defines. If it
/// does not, equal seeds may give different runs, and the determinism check says so.
pub fn is_seedable() -> bool {
    let draw = |seed| {
        std::thread::spawn(move || {
            seed_this_thread(seed);
            (rand::random::<u64>(), std::hash::RandomState::new())
        })
    };
    let hash = |state: &std::hash::RandomState| std::hash::BuildHasher::hash_one(state, 1);
    match (draw(7).join(), draw(7).join()) {
        (Ok(a), Ok(b)) => a.0 == b.0 && hash(&a.1) == hash(&b.1),
        _ => false,
    }
}

/// Fills the buffer from the thread's stream. Returns `false` if the thread has no stream.
#[cfg_attr(not(any(target_os = "linux", target_os = "macos")), expect(dead_code))]
pub(super) fn fill_from_seeded_stream(buffer: *mut c_void, length: usize) -> bool {
    STREAM
        .try_with(|stream| {
            let mut stream = stream.borrow_mut();
            let Some(rng) = stream.as_mut() else { return false };
            // SAFETY: the caller of the C function guarantees `length` writable bytes at `buffer`.
            let bytes = unsafe { std::slice::from_raw_parts_mut(buffer.cast::<u8>(), length) };
            rng.fill_bytes(bytes);
            true
        })
        .unwrap_or(false)
}

/// Replaces the C library's `getrandom(2)`.
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
#[cfg(target_os = "linux")]
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(
    buffer: *mut c_void,
    length: usize,
    flags: std::ffi::c_uint,
) -> isize {
    if length > 0 && fill_from_seeded_stream(buffer, length) {
        return isize::try_from(length).unwrap_or(isize::MAX);
    }
    // SAFETY: the arguments are passed on unchanged.
    unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize }
}

/// macOS requests randomness through these two functions. They were written from its manual pages
/// and have not been tested there.
#[cfg(target_os = "macos")]
mod macos {
    use super::{c_void, fill_from_seeded_stream};

    /// Fills the buffer from `/dev/urandom`. Returns 0 on success and -1 on failure.
    fn fill_from_dev_urandom(buffer: *mut c_void, length: usize) -> i32 {
        use std::io::Read;
        // SAFETY: the caller of the C function guarantees `length` writable bytes at `buffer`.
        let bytes = unsafe { std::slice::from_raw_parts_mut(buffer.cast::<u8>(), length) };
        let read = std::fs::File::open("/dev/urandom").and_then(|mut file| file.read_exact(bytes));
        if read.is_ok() { 0 } else { -1 }
    }

    /// Replaces the C library's `getentropy(2)`.
    ///
    /// # Safety
    /// `buffer` must be valid for writes of `length` bytes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn getentropy(buffer: *mut c_void, length: usize) -> i32 {
        if fill_from_seeded_stream(buffer, length) {
            0
        } else {
            fill_from_dev_urandom(buffer, length)
        }
    }

    /// Replaces CommonCrypto's random source, which the standard library uses.
    ///
    /// # Safety
    /// `buffer` must be valid for writes of `length` bytes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn CCRandomGenerateBytes(buffer: *mut c_void, length: usize) -> i32 {
        if fill_from_seeded_stream(buffer, length) {
            0
        } else {
            fill_from_dev_urandom(buffer, length)
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn system_randomness_can_be_seeded_on_linux() {
        assert!(is_seedable());
    }

    /// Every bit of the seed matters, so no two seeds give the same run through truncation. The
    /// test flips each bit.
    #[test]
    fn every_bit_of_the_seed_affects_system_randomness() {
        let draw = |seed| {
            std::thread::spawn(move || {
                seed_this_thread(seed);
                rand::random::<u64>()
            })
            .join()
            .expect("the thread ends well")
        };
        let drawn: std::collections::BTreeSet<u64> =
            std::iter::once(0).chain((0..64).map(|bit| 1 << bit)).map(draw).collect();
        assert_eq!(drawn.len(), 65);
    }

    /// The raw `getrandom` system call must be seeded too, because rand 0.8 gets its seed that way.
    #[test]
    #[cfg(all(target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]
    fn the_raw_system_call_follows_the_seed() {
        let draw = |seed| {
            let thread = std::thread::spawn(move || {
                seed_this_thread(seed);
                let mut bytes = [0_u8; 16];
                // SAFETY: the buffer has the length that is passed.
                let filled = unsafe {
                    libc::syscall(libc::SYS_getrandom, bytes.as_mut_ptr(), bytes.len(), 0)
                };
                assert_eq!(filled, 16);
                bytes
            });
            thread.join().expect("the thread does not panic")
        };
        assert_eq!(draw(7), draw(7));
        assert_ne!(draw(7), draw(8));
    }

    #[test]
    fn unseeded_threads_get_real_randomness() {
        let draw = || std::thread::spawn(rand::random::<u64>).join().expect("the thread ends well");
        assert_ne!(draw(), draw());
    }
}
