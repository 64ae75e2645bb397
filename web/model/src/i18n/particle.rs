//! Korean particles have forms that depend on the sound before them. Texts write both forms after
//! an argument, and this module chooses one. The forms are in `www/i18n/ko.particles`.

const PARTICLES: &str = include_str!("../../../../www/i18n/ko.particles");

/// The last sound of a word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Ending {
    Consonant,
    Vowel,
    Rieul,
}

/// The particles: what a text writes, and the forms after a consonant, a vowel and a rieul.
pub(super) fn particles() -> impl Iterator<Item = (&'static str, [&'static str; 3])> {
    let lines = PARTICLES.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| {
        let mut words = line.split(' ');
        let both = words.next()?;
        Some((both, [words.next()?, words.next()?, words.next()?]))
    })
}

pub(super) fn fit(text: &str) -> String {
    let mut fitted = String::with_capacity(text.len());
    let mut rest = text;
    loop {
        let found =
            particles().filter_map(|particle| rest.find(particle.0).map(|at| (at, particle)));
        let Some((at, (both, [consonant, vowel, rieul]))) = found.min_by_key(|(at, _)| *at) else {
            return fitted + rest;
        };
        fitted += &rest[..at];
        fitted += match ending(&fitted) {
            Ending::Consonant => consonant,
            Ending::Vowel => vowel,
            Ending::Rieul => rieul,
        };
        rest = &rest[at + both.len()..];
    }
}

/// The last sound of a text. Single Latin letters are read by their names, words by their sound.
fn ending(text: &str) -> Ending {
    const FIRST_SYLLABLE: char = '\u{ac00}';
    const LAST_SYLLABLE: char = '\u{d7a3}';
    // Full Unicode letter tables would add 2 kB to the page.
    let is_read = |letter: &char| {
        letter.is_ascii_alphanumeric() || (FIRST_SYLLABLE..=LAST_SYLLABLE).contains(letter)
    };
    let mut letters = text.chars().rev().skip_while(|letter| !is_read(letter));
    let Some(last) = letters.next() else {
        return Ending::Vowel;
    };
    let before = letters.next();
    let in_word = before.is_some_and(|letter| letter.is_ascii_alphabetic());
    match last {
        // A syllable's code point modulo 28 gives its final consonant: 0 is none, and 8 is a rieul.
        FIRST_SYLLABLE..=LAST_SYLLABLE => {
            match (u32::from(last) - u32::from(FIRST_SYLLABLE)) % 28 {
                0 => Ending::Vowel,
                8 => Ending::Rieul,
                _ => Ending::Consonant,
            }
        }
        '1' | '7' | '8' | 'l' | 'L' => Ending::Rieul,
        'r' | 'R' if !in_word => Ending::Rieul,
        'g' | 'G' if matches!(before, Some('n' | 'N')) => Ending::Consonant,
        'b' | 'B' | 'k' | 'K' | 'p' | 'P' if in_word => Ending::Consonant,
        '0' | '3' | '6' | 'm' | 'M' | 'n' | 'N' => Ending::Consonant,
        _ => Ending::Vowel,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn particles_follow_what_is_read() {
        assert_eq!(particles().count(), 5);
        let examples = include_str!("particle.examples");
        let mut seen = 0;
        for line in examples.lines().filter(|line| !line.starts_with('#')) {
            let (text, expected) = line.split_once(" = ").expect("a text and how it is read");
            assert_eq!(fit(text), expected);
            seen += 1;
        }
        assert_eq!(seen, 13);
    }
}
