//! Measures the heap memory that a server holds.
//!
//! In the course, the server is a process of its own. Here it shares a process with its clerks and
//! the network, so the allocator marks each block that is allocated while a handler runs, and
//! counts the marked blocks until they are freed.

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    future::poll_fn,
    sync::atomic::{AtomicUsize, Ordering},
};

use labrpc::{Server, Service};

thread_local! {
    static IS_IN_SERVER: Cell<bool> = const { Cell::new(false) };
}

static SERVER_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The global allocator that the memory test needs. It appends one byte to each block, which says
/// whether the server allocated the block.
pub struct CountingAllocator;

/// Returns `layout` with one more byte, which marks whether the server allocated the block.
fn layout_with_owner_byte(layout: Layout) -> Option<Layout> {
    Layout::from_size_align(layout.size() + 1, layout.align()).ok()
}

// SAFETY: Every block comes from `System` with the requested alignment and one extra byte, and is
// returned to it with that same layout. Callers never access the extra byte.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let Some(marked) = layout_with_owner_byte(layout) else { return std::ptr::null_mut() };
        // SAFETY: The size of `marked` is not zero.
        let block = unsafe { System.alloc(marked) };
        if !block.is_null() {
            let is_in_server = IS_IN_SERVER.get();
            // SAFETY: This is the last byte of the new block.
            unsafe { block.add(layout.size()).write(u8::from(is_in_server)) };
            if is_in_server {
                SERVER_BYTES.fetch_add(layout.size(), Ordering::Relaxed);
            }
        }
        block
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: `alloc` has returned this block for this layout, so `layout_with_owner_byte` has
        // succeeded and the mark has been written.
        unsafe {
            if block.add(layout.size()).read() != 0 {
                SERVER_BYTES.fetch_sub(layout.size(), Ordering::Relaxed);
            }
            System.dealloc(block, layout_with_owner_byte(layout).unwrap_unchecked());
        }
    }
}

/// Returns the number of bytes that services wrapped by [`with_allocation_counting`] have allocated
/// and that are still in use.
pub(crate) fn server_heap_bytes() -> usize {
    SERVER_BYTES.load(Ordering::Relaxed)
}

/// Wraps a server's services so that the allocations of their handlers are counted.
pub(crate) fn with_allocation_counting(services: Server) -> Server {
    Server::new().with(Service::elsewhere(move |service, request| {
        let context = tarpc::context::current();
        let mut handler =
            count_allocations_as_server(|| services.try_dispatch(service, context, request))
                .unwrap_or_else(|error| panic!("labrpc: {error}"));
        Box::pin(poll_fn(move |task| count_allocations_as_server(|| handler.as_mut().poll(task))))
    }))
}

/// Calls `run`, and counts its allocations as the server's.
fn count_allocations_as_server<T>(run: impl FnOnce() -> T) -> T {
    IS_IN_SERVER.set(true);
    let output = run();
    IS_IN_SERVER.set(false);
    output
}
