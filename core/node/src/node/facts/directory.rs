//! A member whose data directory is gone can still write to its open files, but the next start
//! would find none of that. Its writes therefore wait as if the disk hung, and it acknowledges
//! nothing until the directory is back.

use crate::node::{Node, NodeOutput};

impl Node {
    /// Withholds this step's work for the disk while the directory is gone, and releases it after.
    pub(in crate::node) fn withhold_from_lost_directory(&mut self) {
        let (out, withheld) = (&mut self.replica.out, &mut self.facts.withheld);
        if self.replica.has_lost_directory {
            let is_for_disk = |output: &mut NodeOutput| {
                matches!(output, NodeOutput::Write { .. } | NodeOutput::Save { .. })
            };
            withheld.extend(out.extract_if(.., is_for_disk));
        } else if !withheld.is_empty() {
            out.splice(..0, withheld.drain(..));
        }
    }
}
