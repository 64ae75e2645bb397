//! The common prefix of two keys. Neighbouring paths share most of their bytes, so eight are
//! compared at once.

/// The length of the common prefix, in bytes.
#[inline]
pub(crate) fn shared(a: &[u8], b: &[u8]) -> usize {
    let len = a.len().min(b.len());
    if len < 8 {
        return a.iter().zip(b).take_while(|(a, b)| a == b).count();
    }
    let word = |bytes: &[u8]| {
        bytes
            .first_chunk()
            .map_or(0, |head| u64::from_le_bytes(*head))
    };
    let difference = |at: usize| word(&a[at..len]) ^ word(&b[at..len]);
    let mut at = 0;
    while at < len - 8 && difference(at) == 0 {
        at += 8;
    }
    // The last word overlaps the one before it.
    let at = at.min(len - 8);
    at + difference(at).trailing_zeros() as usize / 8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_of_all_lengths_are_counted() {
        let a = [7; 30];
        for same in 0..30 {
            let mut b = a;
            b[same] = 8;
            assert_eq!(shared(&a, &b), same);
            assert_eq!(shared(&a[..same], &b), same);
            assert_eq!(shared(&b, &a[..same]), same);
        }
    }
}
