//! Orders a module's functions so that similar ones are neighbours, which compresses better.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Context, Result};

const IMPORT_SECTION: u8 = 2;
const CODE_SECTION: u8 = 10;
/// Two functions are alike if they share runs of this many bytes.
const RUN: usize = 7;
/// A run that occurs in more functions than this says nothing about them.
const COMMON: usize = 24;
/// How many candidates are carried over to the next choice, and with what weight.
const CARRIED: (usize, f64) = (40, 0.6);

/// Appends a name section to a module that has none. Sorting by these names gives the order.
pub(super) fn name_by_similarity(module: &mut Vec<u8>) -> Result<()> {
    let (imports, bodies) = functions(module).context("the page's module is malformed")?;
    let mut ranks: Vec<_> = chain(&bodies).into_iter().zip(0..).collect();
    ranks.sort_unstable();
    let mut names = number(ranks.len());
    for (function, rank) in ranks {
        names.extend(number(imports + function));
        names.extend(sized(format!("z{rank:06}").as_bytes()));
    }
    // A custom section, whose first subsection names the functions.
    module.push(0);
    module.extend(sized(&[sized(b"name"), vec![1], sized(&names)].concat()));
    Ok(())
}

/// Starts with the first function, and keeps adding the one that is most like the last few.
fn chain(bodies: &[&[u8]]) -> Vec<usize> {
    let runs: Vec<BTreeSet<&[u8]>> = bodies.iter().map(|it| it.windows(RUN).collect()).collect();
    let mut users: HashMap<&[u8], Vec<usize>> = HashMap::new();
    for (function, runs) in runs.iter().enumerate() {
        for run in runs {
            users.entry(run).or_default().push(function);
        }
    }
    let mut left: BTreeSet<usize> = (0..bodies.len()).collect();
    let (mut order, mut best) = (Vec::new(), Vec::<(usize, f64)>::new());
    while let Some(next) = best.first().map(|it| it.0).or(left.first().copied()) {
        left.remove(&next);
        order.push(next);
        let carried = best.iter().take(CARRIED.0).skip(1);
        let mut scores: BTreeMap<_, _> = carried.map(|(it, was)| (*it, was * CARRIED.1)).collect();
        let shared = runs[next].iter().map(|run| &users[run]);
        for users in shared.filter(|users| users.len() <= COMMON) {
            for other in users.iter().filter(|it| left.contains(it)) {
                let weight = users.len() as f64 * (bodies[*other].len() as f64).sqrt();
                *scores.entry(*other).or_default() += weight.recip();
            }
        }
        best = scores.into_iter().collect();
        best.sort_by(|a, b| b.1.total_cmp(&a.1));
    }
    order
}

/// The number of imports, which are all functions, and the bodies of the other functions.
fn functions(module: &[u8]) -> Option<(usize, Vec<&[u8]>)> {
    let (mut rest, mut imports) = (module.get(8..)?, 0);
    loop {
        let id = *rest.split_off_first()?;
        let mut section = take_sized(&mut rest)?;
        if id == IMPORT_SECTION {
            imports = take_number(&mut section)?;
        } else if id == CODE_SECTION {
            let bodies = (0..take_number(&mut section)?).map(|_| take_sized(&mut section));
            return Some((imports, bodies.collect::<Option<_>>()?));
        }
    }
}

/// Reads an unsigned LEB128 number.
fn take_number(bytes: &mut &[u8]) -> Option<usize> {
    let last = bytes.iter().position(|byte| *byte < 0x80)?;
    let digits = bytes.split_off(..=last)?.iter().rev();
    Some(digits.fold(0, |sum, byte| sum << 7 | usize::from(byte & 0x7f)))
}

fn take_sized<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_number(bytes)?;
    bytes.split_off(..length)
}

fn number(value: usize) -> Vec<u8> {
    match value {
        ..0x80 => vec![value as u8],
        _ => [vec![value as u8 | 0x80], number(value >> 7)].concat(),
    }
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&number(bytes.len()), bytes].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_that_share_bytes_become_neighbours() {
        let bodies: [&[u8]; 4] = [
            b"the otter swims",
            b"a raft floats",
            b"the otter dives",
            b"",
        ];
        assert_eq!(chain(&bodies), [0, 2, 1, 3]);
    }

    #[test]
    fn numbers_are_leb128() {
        assert_eq!(number(624_485), [0xe5, 0x8e, 0x26]);
        assert_eq!(take_number(&mut &[0xe5, 0x8e, 0x26, 9][..]), Some(624_485));
    }
}
