//! The files of a crate do not import each other in a cycle. A file may use its ancestors, which
//! declare it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::imports::{Imports, expand, is_below, join, parent};
use super::repository::{Repository, Source};
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// The files of one crate, by module.
type Crate<'a> = BTreeMap<String, (&'a Source, Imports)>;
/// For each module, those that it imports, each with the first line that does.
type Graph<'a> = BTreeMap<&'a str, BTreeMap<&'a str, usize>>;

fn cycles(repository: &Repository) -> Vec<Complaint> {
    let mut crates: BTreeMap<&str, Crate> = BTreeMap::new();
    for source in &repository.sources {
        let files = crates.entry(&source.folder).or_default();
        files.insert(join("crate", &source.module), (source, Imports::of(source)));
    }
    let mut found = Vec::new();
    for files in crates.values() {
        let graph = graph(files);
        let mut reported = BTreeSet::new();
        for &module in graph.keys() {
            if !reported.contains(module)
                && let Some(cycle) = shortest_cycle(&graph, module)
            {
                let text = format!(
                    "import cycle: {}",
                    cycle.join(" -> ").replace("crate::", "")
                );
                found.push(complaint(
                    &files[module].0.path,
                    graph[module][cycle[1]],
                    &text,
                ));
                reported.extend(cycle);
            }
        }
    }
    found
}

fn graph<'a>(files: &'a Crate) -> Graph<'a> {
    let mut graph = Graph::new();
    for (module, (_, imports)) in files {
        let edges = graph.entry(module).or_default();
        for (line, path) in &imports.paths {
            if let Some(other) = home(files, path)
                && !is_below(module, other)
            {
                edges.entry(other).or_insert(*line);
            }
        }
    }
    graph
}

/// The file that `path` leads to. Re-exports of the crate's root are followed, or they would hide
/// every import.
fn home<'a>(files: &'a Crate, path: &str) -> Option<&'a str> {
    let exported = || {
        let names = &files.get("crate")?.1.names;
        let name = path
            .split("::")
            .nth(1)
            .filter(|_| is_below(path, "crate"))?;
        Some(expand(names.get(name)?, names) + &path["crate::".len() + name.len()..])
    };
    let path = exported().unwrap_or_else(|| path.to_owned());
    let mut module = path.as_str();
    while !module.is_empty() && !files.contains_key(module) {
        module = parent(module);
    }
    files
        .get_key_value(module)
        .map(|(module, _)| module.as_str())
}

/// The shortest path from `start` back to it, with `start` at both ends.
fn shortest_cycle<'a>(graph: &Graph<'a>, start: &'a str) -> Option<Vec<&'a str>> {
    let mut seen = BTreeSet::new();
    let mut ways = VecDeque::from([vec![start]]);
    while let Some(way) = ways.pop_front() {
        for &next in graph[way[way.len() - 1]].keys() {
            if next == start {
                return Some([way, vec![next]].concat());
            }
            if seen.insert(next) {
                ways.push_back([&way[..], &[next]].concat());
            }
        }
    }
    None
}

#[test]
fn no_files_import_each_other() {
    assert_holds(cycles);
}

#[test]
fn a_cycle_is_caught_in_any_crate() {
    for folder in ["web/src", "tests", "xtask/page"] {
        let [a, b, c] = ["a", "b", "c"].map(|name| format!("{folder}/{name}.rs"));
        let trial = Trial {
            rule: cycles,
            beside: &[(&b, "use crate::c::C;"), (&c, "use super::a::A;")],
        };
        trial.catches(&a, "use crate::b::B;", 1, "a -> b -> c -> a");
        trial.accepts(&a, "#[cfg(test)]\nmod tests { use crate::b::B; }");
        trial.accepts("other/src/a.rs", "use crate::b::B;");
    }
}

#[test]
fn a_cycle_through_a_re_export_is_caught() {
    let trial = Trial {
        rule: cycles,
        beside: &[
            ("src/lib.rs", "mod a;\nmod b;\nmod c;\npub use c::C;"),
            ("src/b.rs", "mod inner;\npub use inner::B;"),
            ("src/b/inner.rs", "use super::Shared;\nuse crate::a::A;"),
            ("src/c.rs", "use crate::a::A;"),
        ],
    };
    trial.catches("src/a.rs", "use crate::b::B;", 1, "a -> b -> b::inner -> a");
    trial.catches("src/a.rs", "use crate::C;", 1, "a -> c -> a");
    trial.accepts("src/a.rs", "");
}
