//! Orders a module's functions so that similar ones are neighbours, which compresses better.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Context, Result};
use wasm_encoder::{NameMap, NameSection, Section};
use wasmparser::{Parser, Payload, TypeRef};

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
    let mut names = NameMap::new();
    for (function, rank) in ranks {
        names.append(u32::try_from(imports + function)?, &format!("z{rank:06}"));
    }
    let mut section = NameSection::new();
    section.functions(&names);
    section.append_to(module);
    Ok(())
}

/// Starts with the first function, and keeps adding the one that is most like the last few.
fn chain(bodies: &[&[u8]]) -> Vec<usize> {
    let runs: Vec<BTreeSet<&[u8]>> = bodies
        .iter()
        .map(|body| body.windows(RUN).collect())
        .collect();
    let mut users: HashMap<&[u8], Vec<usize>> = HashMap::new();
    for (function, runs) in runs.iter().enumerate() {
        for run in runs {
            users.entry(run).or_default().push(function);
        }
    }
    let mut left: BTreeSet<usize> = (0..bodies.len()).collect();
    let (mut order, mut best) = (Vec::new(), Vec::<(usize, f64)>::new());
    while let Some(next) = best.first().map(|best| best.0).or(left.first().copied()) {
        left.remove(&next);
        order.push(next);
        let carried = best.iter().take(CARRIED.0).skip(1);
        let mut scores: BTreeMap<_, _> = carried
            .map(|(other, was)| (*other, was * CARRIED.1))
            .collect();
        let shared = runs[next].iter().map(|run| &users[run]);
        for users in shared.filter(|users| users.len() <= COMMON) {
            for other in users.iter().filter(|other| left.contains(other)) {
                let weight = users.len() as f64 * (bodies[*other].len() as f64).sqrt();
                *scores.entry(*other).or_default() += weight.recip();
            }
        }
        best = scores.into_iter().collect();
        best.sort_by(|a, b| b.1.total_cmp(&a.1));
    }
    order
}

/// The number of imported functions, and the bodies of the others.
fn functions(module: &[u8]) -> wasmparser::Result<(usize, Vec<&[u8]>)> {
    let (mut imports, mut bodies) = (0, Vec::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => {
                for import in section.into_imports() {
                    imports += usize::from(matches!(import?.ty, TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            _ => {}
        }
    }
    Ok((imports, bodies))
}

#[cfg(test)]
mod tests {
    use wasm_encoder::{CodeSection, EntityType, FunctionSection, ImportSection, Module};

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
    fn functions_are_named_by_rank_and_numbered_after_the_imports() {
        let mut imports = ImportSection::new();
        imports.import("host", "call", EntityType::Function(0));
        let (mut types, mut code) = (FunctionSection::new(), CodeSection::new());
        for body in ["the otter swims", "a raft floats", "the otter dives"] {
            types.function(0);
            code.raw(body.as_bytes());
        }
        let mut module = Module::new();
        module.section(&imports).section(&types).section(&code);
        let plain = module.finish();

        let mut named = plain.clone();
        name_by_similarity(&mut named).unwrap();
        let names = b"\0\x23\x04name\x01\x1c\x03\x01\x07z000000\x02\x07z000002\x03\x07z000001";
        assert_eq!(named, [&plain[..], names].concat());
        assert!(name_by_similarity(&mut plain[..plain.len() - 1].to_vec()).is_err());
    }
}
