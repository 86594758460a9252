//! Counts the heap memory of this process, for the test of the server's memory use.

use std::{
    alloc::{GlobalAlloc, Layout, System},
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator(AtomicUsize::new(0));

/// Returns the number of bytes that have been allocated and not freed.
pub(crate) fn bytes_in_use() -> usize {
    ALLOCATOR.0.load(Relaxed)
}

struct CountingAllocator(AtomicUsize);

// SAFETY: Every call is passed on to `System` unchanged.
#[allow(unsafe_code, reason = "an allocator has no safe interface")]
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        self.0.fetch_add(layout.size(), Relaxed);
        // SAFETY: The caller meets the same requirements.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        self.0.fetch_sub(layout.size(), Relaxed);
        // SAFETY: The caller meets the same requirements.
        unsafe { System.dealloc(block, layout) }
    }
}
