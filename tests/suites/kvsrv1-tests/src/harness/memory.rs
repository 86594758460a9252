//! Measures the heap memory that a server holds.
//!
//! In the course, the server is a process of its own. Here it shares a process with its clerks and
//! the network, so the allocator marks each block that is allocated while one of the server's
//! handlers or tasks runs, and counts the marked blocks until they are freed. With `ISOLATE=1`, the
//! server's process measures its whole heap instead.

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use labrpc::{Server, Service, tasks};
use simulator::processes::{HEAP_SERVICE, has_server_processes};

use crate::SERVER_NAME;

thread_local! {
    /// Whether this thread has run a handler. It then belongs to the runtime, and so does not exit
    /// during a measurement.
    static IS_RUNTIME_THREAD: Cell<bool> = const { Cell::new(false) };
}

static IS_MEASURING: AtomicBool = AtomicBool::new(false);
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
            let is_in_server = is_server_running();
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

/// Returns whether this thread is running code of the measured server. It allocates nothing.
fn is_server_running() -> bool {
    // The first two conditions rule out a thread that is exiting, on which `current` would panic.
    IS_MEASURING.load(Ordering::Relaxed)
        && IS_RUNTIME_THREAD.get()
        && tasks::current().is_some_and(|owner| &*owner == SERVER_NAME)
}

/// Counts the allocations of the server named [`SERVER_NAME`], until it is dropped.
pub(crate) struct HeapMeasurement(Arc<Server>);

impl HeapMeasurement {
    /// Starts to count. Also returns the services to add to the network in place of `services`.
    pub(crate) fn start(services: Server) -> (HeapMeasurement, Server) {
        IS_MEASURING.store(true, Ordering::Relaxed);
        let services = Arc::new(services);
        let measurement = HeapMeasurement(services.clone());
        let counted = Service::elsewhere(move |service, request| {
            // The request is decoded on the server's behalf, because the server may keep its parts.
            tasks::on_behalf_of(SERVER_NAME, || {
                IS_RUNTIME_THREAD.set(true);
                let handler = services.try_dispatch(service, tarpc::context::current(), request);
                handler.unwrap_or_else(|error| panic!("labrpc: {error}"))
            })
        });
        (measurement, Server::new().with(counted))
    }

    /// Waits for a second, as the course does, and returns how many counted bytes are still in use.
    pub(crate) async fn settled_bytes(&self) -> usize {
        tokio::time::sleep(Duration::from_secs(1)).await;
        if !has_server_processes() {
            return SERVER_BYTES.load(Ordering::Relaxed);
        }
        let reply = self.0.try_dispatch(HEAP_SERVICE, tarpc::context::current(), Vec::new());
        let reply = reply.unwrap_or_else(|error| panic!("labrpc: {error}"));
        labgob::decode(&reply.await).expect("the process replies with a number")
    }
}

impl Drop for HeapMeasurement {
    fn drop(&mut self) {
        IS_MEASURING.store(false, Ordering::Relaxed);
    }
}
