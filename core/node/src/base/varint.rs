//! LEB128: numbers in as few bytes as they need, seven bits in each, the lowest first. Records of
//! znodes, the history of changes and the commands in the log hold their numbers in this form.

use alloc::vec::Vec;

/// The maximum encoded length of a 64-bit number.
pub(crate) const LONGEST: usize = 10;

/// Appends a number.
pub(crate) fn put(mut number: u64, out: &mut Vec<u8>) {
    while 0x7F < number {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// The bytes that a number takes.
pub(crate) const fn length(number: u64) -> usize {
    // A seventh of the bits, rounded up: exact for all numbers of 64 bits, and without a division.
    let highest_bit = (number | 1).ilog2() as usize;
    (9 * highest_bit + 73) / 64
}

/// Writes a number to the front of a buffer, in which `LONGEST` bytes are free. Returns its length.
#[inline]
pub(crate) fn write(mut number: u64, out: &mut [u8]) -> usize {
    let mut len = 0;
    for place in out {
        len += 1;
        if number < 0x80 {
            *place = number as u8;
            break;
        }
        *place = number as u8 | 0x80;
        number >>= 7;
    }
    len
}

/// An inline buffer for up to `N` bytes of varints, which avoids an allocation.
pub(crate) struct Numbers<const N: usize> {
    bytes: [u8; N],
    len: usize,
}

impl<const N: usize> Numbers<N> {
    pub(crate) const fn new() -> Self {
        Self {
            bytes: [0; N],
            len: 0,
        }
    }

    /// Appends a number. There must be room for `LONGEST` more bytes.
    #[inline]
    pub(crate) fn put(&mut self, number: u64) {
        // Most numbers are below 128.
        if number < 0x80 {
            self.bytes[self.len] = number as u8;
            self.len += 1;
        } else {
            self.len += write(number, &mut self.bytes[self.len..]);
        }
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

/// Reads numbers and bytes from the front of what is left.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    /// The next number; `None` if it is truncated, or if it has more than 64 bits.
    #[inline]
    pub(crate) fn number(&mut self) -> Option<u64> {
        // Most numbers are below 128.
        if let Some((&byte, rest)) = self.0.split_first()
            && byte < 0x80
        {
            self.0 = rest;
            return Some(u64::from(byte));
        }
        self.number_of_several_bytes()
    }

    #[inline]
    fn number_of_several_bytes(&mut self) -> Option<u64> {
        let mut number = 0;
        for (at, &byte) in self.0.iter().enumerate().take(LONGEST) {
            number |= u64::from(byte & 0x7F) << (7 * at);
            if byte < 0x80 {
                // Only one bit of the tenth byte fits into 64 bits.
                let fits = at < LONGEST - 1 || byte < 2;
                self.0 = &self.0[at + 1..];
                return fits.then_some(number);
            }
        }
        None
    }

    /// The next `len` bytes; `None` if there are fewer.
    pub(crate) fn bytes(&mut self, len: u64) -> Option<&'a [u8]> {
        let (bytes, rest) = self.0.split_at_checked(usize::try_from(len).ok()?)?;
        self.0 = rest;
        Some(bytes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        #[test]
        fn numbers_of_all_lengths_are_read_back(bits in 0..=64_u32, ones in any::<u64>(), behind in 0..9_usize) {
            let number = ones.checked_shr(64 - bits).unwrap_or(0);
            let mut bytes = Vec::new();
            put(number, &mut bytes);
            prop_assert_eq!(length(number), bytes.len());
            prop_assert!(bytes.len() <= LONGEST);
            let mut written = [0xAA; LONGEST];
            let len = write(number, &mut written);
            prop_assert_eq!(&written[..len], &bytes[..]);
            let part = &bytes[..bytes.len() - 1];
            prop_assert_eq!(Reader(part).number(), None);
            bytes.extend(core::iter::repeat_n(0xFF, behind));
            let mut reader = Reader(&bytes);
            prop_assert_eq!(reader.number(), Some(number));
            prop_assert_eq!(reader.0.len(), behind);
        }
    }

    #[test]
    fn numbers_of_more_than_64_bits_are_refused() {
        let mut bytes = [0xFF; 12];
        assert_eq!(Reader(&bytes).number(), None);
        bytes[9] = 2;
        assert_eq!(Reader(&bytes).number(), None);
        bytes[9] = 1;
        assert_eq!(Reader(&bytes).number(), Some(u64::MAX));
    }
}
