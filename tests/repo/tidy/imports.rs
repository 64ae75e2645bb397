//! The paths that a source names, in `use` declarations and elsewhere, spelled out in full. It
//! knows no scopes: a name that is imported anywhere in a file counts in all of it.

use std::collections::BTreeMap;

use super::lexer::{self, Token};
use super::repository::Source;

/// The paths of a source outside its unit tests. Those within the crate begin with `crate`, and
/// globs end in `*`.
#[derive(Default)]
pub(super) struct Imports {
    /// Each path with its line.
    pub(super) paths: Vec<(usize, String)>,
    /// What the names of `use` and `mod` declarations stand for.
    pub(super) names: BTreeMap<String, String>,
}

impl Imports {
    pub(super) fn of(source: &Source) -> Self {
        let code = source.product();
        let tokens = lexer::tokens(&code);
        let mut imports = Self::default();
        // The modules around the current token, each with the index of its last token.
        let mut modules = vec![(join("crate", &source.module), tokens.len())];
        let mut at = 0;
        while at < tokens.len() {
            modules.retain(|(_, end)| at <= *end);
            let own = modules[modules.len() - 1].0.as_str();
            match tokens[at..] {
                [first, name, next, ..] if first.text == "mod" => {
                    let module = join(own, name.text);
                    imports.names.insert(name.text.to_owned(), module.clone());
                    if next.text == "{" {
                        modules.push((module, lexer::closing(&tokens, at + 2)));
                    }
                    at += 3;
                }
                [first, ..] if first.text == "use" => {
                    at = imports.read(&tokens, at + 1, "", own, true)
                }
                [first, ..] if first.is_word() => at = imports.read(&tokens, at, "", own, false),
                _ => at += 1,
            }
        }
        for (_, path) in &mut imports.paths {
            *path = expand(path, &imports.names);
        }
        imports
    }

    /// Reads one `a::{b, c::d as e}` below `base`, in the module `own`, and returns the index after
    /// it.
    fn read(&mut self, tokens: &[Token], at: usize, base: &str, own: &str, is_use: bool) -> usize {
        let text = |at: usize| tokens.get(at).map_or("", |token| token.text);
        let path = match (base, text(at)) {
            (_, "::") => return self.read(tokens, at + 1, base, own, is_use),
            (_, "{") => {
                let (mut next, end) = (at + 1, lexer::closing(tokens, at));
                while next < end {
                    next = self.read(tokens, next, base, own, is_use) + 1;
                }
                return end + 1;
            }
            ("", "self" | "super" | "crate") if text(at + 1) != "::" && !is_use => return at + 1,
            ("", "self") => own.to_owned(),
            ("", "super") => parent(own).to_owned(),
            (_, "self") => base.to_owned(),
            (_, "super") => parent(base).to_owned(),
            (_, name) => join(base, name),
        };
        if text(at + 1) == "::" && text(at + 2) != "<" {
            return self.read(tokens, at + 2, &path, own, is_use);
        }
        let is_renamed = is_use && text(at + 1) == "as";
        if is_use {
            let last = path.rsplit("::").next().unwrap_or_default();
            let name = if is_renamed { text(at + 2) } else { last };
            self.names.insert(name.to_owned(), path.clone());
        }
        self.paths.push((tokens[at].line, path));
        at + if is_renamed { 3 } else { 1 }
    }
}

/// `path` with its first segment replaced by what that name stands for. A lone word may be a
/// variable, and stays.
pub(super) fn expand(path: &str, names: &BTreeMap<String, String>) -> String {
    let expanded = path
        .split_once("::")
        .and_then(|(first, rest)| Some(join(names.get(first)?, rest)));
    expanded.unwrap_or_else(|| path.to_owned())
}

pub(super) fn join(base: &str, rest: &str) -> String {
    match (base, rest) {
        ("", path) | (path, "") => path.to_owned(),
        _ => format!("{base}::{rest}"),
    }
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once("::").map_or("", |(parent, _)| parent)
}

/// Whether `path` is `prefix` or lies within it.
pub(super) fn is_below(path: &str, prefix: &str) -> bool {
    path.strip_prefix(prefix)
        .is_some_and(|rest| prefix.is_empty() || rest.is_empty() || rest.starts_with("::"))
}

#[test]
fn paths_are_spelled_out_as_the_compiler_would() {
    let text = r#"
        use crate::{id::{*, NodeId as Id}, raft::{self as consensus, message::Message}};
        use super::log::Log; // crate::tree is only a remark
        use super::super::machine;
        mod votes;
        mod inline { use super::super::lease; }
        #[serde(with = "crate::packed")]
        pub(crate) struct S;
        fn f(&self) { crate::time::now::<votes::Vote>("crate::wire", consensus::halt::Halt, self::g) }
        macro_rules! m { () => { $crate::hash } }
        #[cfg(test)]
        mod tests { use crate::sim; }
    "#;
    let files = [("src/raft.rs", ""), ("src/raft/election.rs", text)];
    let files = files.map(|(path, text)| (path.to_owned(), text.to_owned()));
    let imports = Imports::of(&super::repository::Repository::new(files.into()).sources[1]);
    let paths = imports
        .paths
        .iter()
        .filter_map(|(_, path)| path.strip_prefix("crate::"));
    assert_eq!(
        paths.collect::<Vec<_>>(),
        [
            "id::*",
            "id::NodeId",
            "raft",
            "raft::message::Message",
            "raft::log::Log",
            "machine",
            "raft::lease",
            "packed",
            "time::now",
            "raft::election::votes::Vote",
            "raft::halt::Halt",
            "raft::election::g",
            "hash"
        ]
    );
}
