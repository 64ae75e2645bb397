//! Finds the large subtrees among many siblings, without measuring each of them.

use alloc::string::String;
use alloc::vec::Vec;

use super::{Tree, bounds};
use crate::service::path;
use crate::service::quota::Usage;

/// This many siblings are measured together, and one by one only if their sum is large.
const GROUP: usize = 256;

impl Tree {
    /// The children of `path` whose subtrees are large, with their usage. If `is_large` accepts a
    /// usage, it must accept every higher one. This passes over all children, but searches the
    /// tree only once for hundreds of small ones.
    #[must_use]
    pub fn large_children(
        &self,
        path: &str,
        is_large: impl Fn(Usage) -> bool,
    ) -> Vec<(String, Usage)> {
        let depth = path::depth(path) as u64 + 1;
        let [_, after_all] = bounds(path);
        let mut firsts = self.children(path).step_by(GROUP).peekable();
        let mut found = Vec::new();
        while let Some(first) = firsts.next() {
            let start = first.to_path();
            let end = firsts.peek().map(|next| end_of(&start, next.to_path()));
            let weight = self.weight_between(depth, &start, end.as_ref().unwrap_or(&after_all));
            if is_large(Usage {
                count: weight.count as i64,
                bytes: weight.bytes as i64,
            }) {
                let group = self.children_from(path, first.name()).take(GROUP);
                let weighed = group.map(|znode| znode.to_path()).map(|path| {
                    let usage = self.usage(&path);
                    (path, usage)
                });
                found.extend(weighed.filter(|(_, usage)| is_large(*usage)));
            }
        }
        found
    }
}

/// A path after all descendants of the siblings from `first` up to `next`. That is not always
/// `next` itself: `/a/b` comes after `/a-1`.
fn end_of(first: &str, mut next: String) -> String {
    let pairs = first.bytes().zip(next.bytes());
    let shared = pairs.take_while(|(one, other)| one == other).count();
    if let Some(at) = next.bytes().skip(shared).position(|byte| byte < b'/') {
        next.truncate(shared + at);
        next.push('0');
    }
    next
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;
    use crate::service::tree::{Facts, Record};

    #[test]
    fn a_large_child_is_found_at_any_position() {
        let mut tree = Tree::new();
        let put = |tree: &mut Tree, path: &str, len| {
            tree.put(Record::new(
                path,
                &Facts::default(),
                Some(&[0; 5_000][..len]),
            ));
        };
        // The descendants of `/t/a` sort after those of more than a group of its siblings.
        let names = (0..600).flat_map(|number| [format!("/t/{number}"), format!("/t/a-{number}")]);
        let names = Vec::from_iter(names.chain(["/t/a".into(), "/t/z".into()]));
        for name in &names {
            put(&mut tree, name, 1);
        }
        for name in &names {
            let mut tree = tree.clone();
            put(&mut tree, &format!("{name}/queue"), 5_000);
            let found = tree.large_children("/t", |usage| usage.bytes > 5_000);
            assert_eq!(found, [(name.clone(), tree.usage(name))]);
        }
    }
}
