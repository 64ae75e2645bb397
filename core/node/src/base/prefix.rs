//! The common beginning of two keys. Neighbouring paths share most of their bytes, so eight are compared at once.

/// How many bytes the two have in common at their beginning.
#[inline]
pub(crate) fn shared(a: &[u8], b: &[u8]) -> usize {
    let words = a.chunks_exact(8).zip(b.chunks_exact(8));
    let same = 8 * words.take_while(|(a, b)| a == b).count();
    let rest = a[same..].iter().zip(&b[same..]);
    same + rest.take_while(|(a, b)| a == b).count()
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
