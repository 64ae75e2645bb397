//! The binary's allocator: mimalloc, because requests and log entries are small and short-lived.

use core::alloc::{GlobalAlloc, Layout};
use core::ffi::{c_int, c_long, c_void};

use mimalloc::MiMalloc;

unsafe extern "C" {
    safe fn mi_malloc(size: usize) -> *mut c_void;
    safe fn mi_zalloc(size: usize) -> *mut c_void;
    fn mi_option_set_default(option: c_int, value: c_long);
}

#[global_allocator]
static ALLOCATOR: Unpadded = Unpadded;

/// `MiMalloc` always requests an alignment, for which mimalloc 3 pads the size. The tree's blocks
/// fill their size class exactly, so each would land in the next one and waste up to a quarter.
struct Unpadded;

// SAFETY: mimalloc aligns every block to a word, and frees or resizes plain and aligned ones alike.
unsafe impl GlobalAlloc for Unpadded {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.align() <= size_of::<usize>() {
            return mi_malloc(layout.size()).cast();
        }
        // SAFETY: the caller has the same contract.
        unsafe { MiMalloc.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if layout.align() <= size_of::<usize>() {
            return mi_zalloc(layout.size()).cast();
        }
        // SAFETY: the caller has the same contract.
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller has the same contract.
        unsafe { MiMalloc.realloc(block, layout, size) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller has the same contract.
        unsafe { MiMalloc.dealloc(block, layout) }
    }
}

/// Lets the server choose when free memory is returned (`native/server/src/maintenance/memory.rs`).
/// The log grows and is cut within seconds, and getting its memory from the system each time would
/// be a twentieth of a server's work.
pub(crate) fn delay_purges() {
    const PURGE_DELAY: c_int = 15;
    const TEN_MINUTES_MS: c_long = 600_000;
    // SAFETY: no other thread runs yet, and the option has had this number since mimalloc 2.
    unsafe { mi_option_set_default(PURGE_DELAY, TEN_MINUTES_MS) };
}

#[cfg(test)]
mod tests {
    use super::*;

    unsafe extern "C" {
        fn mi_usable_size(block: *const c_void) -> usize;
    }

    #[test]
    fn a_block_that_fills_its_size_class_stays_in_it() {
        for size in [1_280, 1_536, 1_792, 2_560, 3_072, 3_584, 5_120] {
            let mut grown = vec![1_u64];
            grown.reserve_exact(size / 8 - 1);
            for words in [vec![1; size / 8], vec![0; size / 8], grown] {
                // SAFETY: the vector's memory comes from mimalloc.
                assert_eq!(unsafe { mi_usable_size(words.as_ptr().cast()) }, size);
            }
        }
    }

    #[test]
    fn every_alignment_is_respected() {
        for (shift, size) in
            (0..13).flat_map(|shift| [1, 24, 200, 2_560].map(|offset| (shift, offset)))
        {
            let layout = Layout::from_size_align(size, 1 << shift).unwrap();
            // SAFETY: the size is not zero, and each block is freed once.
            unsafe {
                for block in [Unpadded.alloc(layout), Unpadded.alloc_zeroed(layout)] {
                    assert_eq!(block.addr() % layout.align(), 0, "{layout:?}");
                    Unpadded.dealloc(block, layout);
                }
            }
        }
    }
}
