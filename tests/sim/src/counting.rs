//! The allocator of the test binary. It counts allocations, and the bytes that the current thread
//! holds, so that tests can tell what a structure or a request costs and what a decoder allocates
//! for its input.

use core::alloc::{GlobalAlloc, Layout};
use core::cell::Cell;

use mimalloc::MiMalloc;

/// The functions of this module count only where this is the global allocator.
pub struct Counting;

thread_local! {
    static LIVE: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
    static TURNOVER: Cell<usize> = const { Cell::new(0) };
    static ALLOCATIONS: Cell<u64> = const { Cell::new(0) };
}

/// Bytes that this thread has allocated and not freed.
pub fn live_bytes() -> isize {
    LIVE.with(Cell::get)
}

/// How often this thread has asked for memory.
pub fn allocations() -> u64 {
    ALLOCATIONS.with(Cell::get)
}

/// The most bytes that this thread held at once during `work`, beyond what it held before.
pub fn peak_bytes<R>(work: impl FnOnce() -> R) -> (R, usize) {
    let before = live_bytes();
    let outer = PEAK.replace(before);
    let result = work();
    let peak = PEAK.get();
    // This call may be part of another one's work.
    PEAK.set(peak.max(outer));
    (result, peak.abs_diff(before))
}

/// The bytes that this thread allocates plus those that it frees during `work`. Unlike time, this
/// measure of work does not depend on the machine.
pub fn turnover<R>(work: impl FnOnce() -> R) -> (R, usize) {
    let before = TURNOVER.get();
    (work(), TURNOVER.get() - before)
}

fn count(bytes: isize) {
    // A thread that is ending has no counters, and its last allocations are not counted.
    let _ = TURNOVER.try_with(|sum| sum.set(sum.get() + bytes.unsigned_abs()));
    let _ = LIVE.try_with(|live| {
        let now = live.get() + bytes;
        live.set(now);
        PEAK.try_with(|peak| peak.set(peak.get().max(now)))
    });
}

// SAFETY: all memory comes from the server's allocator, and the counters allocate nothing.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        let _ = ALLOCATIONS.try_with(|allocations| allocations.set(allocations.get() + 1));
        // SAFETY: the caller keeps the contract of `alloc`.
        unsafe { MiMalloc.alloc(layout) }
    }

    unsafe fn dealloc(&self, place: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        // SAFETY: the caller keeps the contract of `dealloc`.
        unsafe { MiMalloc.dealloc(place, layout) }
    }
}
