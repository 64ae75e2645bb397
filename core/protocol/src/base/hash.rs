//! The hash of the service's state: 64 bits, the same on every target, and frozen, because members
//! and recordings compare digests.
//!
//! The hash finds replicas that differ. It does not resist an attacker who looks for collisions.
//!
//! There are two cheaper mixers elsewhere. `raft::log` folds an entry into a rolling hash with one
//! multiplication a word, and `sim::hash` does the same for the digest of a whole simulated
//! cluster. Their values are part of recorded digests too, so that merging the three would make
//! every recorded run diverge.

const A: u64 = 0xA076_1D64_78BD_642F;
const B: u64 = 0xE703_7ED1_A0B4_28DB;
const C: u64 = 0x8EBC_6AF0_9C88_C6E3;
/// The bytes that one step consumes.
const CHUNK: usize = 16;

/// The hash of some bytes.
#[must_use]
#[inline]
pub fn of_bytes(bytes: &[u8]) -> u64 {
    finish(begin(bytes.len()), bytes)
}

/// The hash of `one`, and that of `head` followed by `tail`. Each step of a hash depends on the
/// previous one, so a processor can interleave two hashes in about the time of one.
#[doc(hidden)]
#[must_use]
pub fn of_two(one: &[u8], [head, tail]: [&[u8]; 2]) -> [u64; 2] {
    let mut states = [one.len(), head.len() + tail.len()].map(begin);
    let filling = (CHUNK - head.len() % CHUNK).min(tail.len());
    let (head, tail) = ([head, &tail[..filling]].concat(), &tail[filling..]);
    if tail.is_empty() {
        return [of_bytes(one), of_bytes(&head)];
    }
    states[1] = head.as_chunks().0.iter().fold(states[1], absorb);
    let pairs = one.as_chunks().0.iter().zip(tail.as_chunks().0);
    let done = pairs.len() * CHUNK;
    for (first, second) in pairs {
        states = [absorb(states[0], first), absorb(states[1], second)];
    }
    [
        finish(states[0], &one[done..]),
        finish(states[1], &tail[done..]),
    ]
}

#[inline]
const fn begin(len: usize) -> u64 {
    mix(len as u64 ^ A, B)
}

#[inline]
const fn absorb(state: u64, chunk: &[u8; CHUNK]) -> u64 {
    let both = u128::from_le_bytes(*chunk);
    mix(both as u64 ^ A, (both >> 64) as u64 ^ state)
}

#[inline]
fn finish(state: u64, bytes: &[u8]) -> u64 {
    let (chunks, rest) = bytes.as_chunks();
    let state = chunks.iter().fold(state, absorb);
    let (low, high) = rest.split_at(rest.len().min(8));
    let state = mix(word(low) ^ B, word(high) ^ state);
    mix(state ^ C, A)
}

/// The hash of some numbers.
#[must_use]
#[inline]
pub fn of_words(words: &[u64]) -> u64 {
    let mut state = mix(words.len() as u64 ^ C, B);
    for &word in words {
        state = mix(word ^ A, state ^ B);
    }
    mix(state ^ C, A)
}

/// Both halves of the product, combined as in wyhash.
#[inline]
const fn mix(a: u64, b: u64) -> u64 {
    let product = (a as u128) * (b as u128);
    product as u64 ^ (product >> 64) as u64
}

/// Up to eight bytes as a little-endian number; missing bytes count as zero.
#[inline]
fn word(bytes: &[u8]) -> u64 {
    if let Some(&whole) = bytes.first_chunk::<8>() {
        return u64::from_le_bytes(whole);
    }
    // The two halves may overlap. The shared bytes land on the same bits, so OR is harmless.
    if let (Some(&low), Some(&high)) = (bytes.first_chunk(), bytes.last_chunk()) {
        let [low, high] = [low, high].map(|half| u64::from(u32::from_le_bytes(half)));
        return low | high << (8 * (bytes.len() - 4));
    }
    bytes
        .iter()
        .rev()
        .fold(0, |word, &byte| word << 8 | u64::from(byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_bytes_of_a_word_are_zero() {
        for len in 0..=8 {
            let mut bytes = [0xF1, 2, 0x83, 4, 5, 0xC6, 7, 8];
            bytes[len..].fill(0);
            assert_eq!(word(&bytes[..len]), u64::from_le_bytes(bytes));
        }
    }

    #[test]
    fn two_hashes_at_once_equal_those_taken_alone() {
        let text: [u8; 70] = core::array::from_fn(|i| (i * 37) as u8);
        for len in 0..=text.len() {
            for (at, other) in (0..=len).flat_map(|at| [0, 15, 32, 69].map(|length| (at, length))) {
                let (one, two) = (&text[1..=other], &text[..len]);
                let both = of_two(one, [&two[..at], &two[at..]]);
                assert_eq!(both, [of_bytes(one), of_bytes(two)]);
            }
        }
    }

    #[test]
    fn is_fixed_for_ever() {
        let text: [u8; 40] = core::array::from_fn(|i| i as u8);
        let all: [u64; 5] = [0, 1, 8, 17, 40].map(|len| of_bytes(&text[..len]));
        let golden: [u64; 5] = [
            5_828_689_926_391_974_893,
            2_545_240_659_507_766_158,
            15_578_566_034_491_919_958,
            15_267_029_474_862_205_175,
            17_993_098_300_304_860_825,
        ];
        assert_eq!(all, golden);
        assert_eq!(of_words(&[1, 2]), 4_757_873_494_029_568_227);
    }
}
