//! Locates a single flipped bit by the CRC-32C that it has broken.

const POLYNOMIAL: u32 = 0x82F6_3B78;
/// Other damage looks like a single flipped bit with a probability of bits / 2^32, which is 0.4 %
/// at this size.
const MOST_BYTES: usize = 2 << 20;

/// Corrects `bytes`, which end the checksummed data, if one bit explains the `difference` (XOR)
/// between their checksum and the stored one. That bit may be in the stored checksum.
pub(super) fn correct(bytes: &mut [u8], difference: u32) -> bool {
    if difference.is_power_of_two() {
        return true;
    }
    if bytes.len() > MOST_BYTES {
        return false;
    }
    // A CRC is linear, so the effect of a bit depends only on its distance from the end.
    let mut effect = 1_u32;
    for bit in (0..8 * bytes.len()).rev() {
        effect = (effect >> 1) ^ (POLYNOMIAL * (effect & 1));
        if effect == difference {
            bytes[bit / 8] ^= 1 << (bit % 8);
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use crc32c::crc32c;

    use super::*;

    #[test]
    fn one_bit_is_corrected_and_two_are_not() {
        let sound = Vec::from_iter(0..100);
        for bit in 8..800 {
            for second in [0, 1] {
                let mut bytes = sound.clone();
                bytes[bit / 8] ^= 1 << (bit % 8);
                bytes[0] ^= second;
                let difference = crc32c(&bytes) ^ crc32c(&sound);
                assert_eq!(correct(&mut bytes, difference), second == 0);
                assert_eq!(bytes == sound, second == 0);
            }
        }
    }
}
