//! Assembles snapshots from their parts, and keeps them until a later one is in force.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::StoreError;
use crate::base::id::Index;
use crate::node::{SavePart, SnapshotImage};
use crate::raft::message::SnapshotMeta;

/// The snapshots on a disk in memory.
#[derive(Clone, Default, Debug)]
pub struct SnapshotFiles {
    /// The snapshot that is being saved.
    pub unfinished: Option<SnapshotImage>,
    /// The complete snapshots, the latest last.
    pub finished: Vec<Arc<SnapshotImage>>,
}

impl SnapshotFiles {
    /// Adds a part. A first part abandons the unfinished snapshot.
    pub fn add(&mut self, part: SavePart) -> Result<(), StoreError> {
        let mut image = if part.number == 0 {
            SnapshotImage {
                meta: part.meta,
                parts: Vec::new(),
            }
        } else {
            self.unfinished
                .take_if(|unfinished| {
                    unfinished.meta == part.meta && unfinished.parts.len() == part.number as usize
                })
                .ok_or(StoreError::PartOutOfOrder)?
        };
        image.parts.push(part.bytes);
        if part.last {
            self.unfinished = None;
            self.finished.push(Arc::new(image));
        } else {
            self.unfinished = Some(image);
        }
        Ok(())
    }

    /// The latest complete copy of a snapshot.
    pub fn find(&self, meta: &SnapshotMeta) -> Result<Arc<SnapshotImage>, StoreError> {
        let file = self.finished.iter().rfind(|file| file.meta == *meta);
        file.cloned().ok_or(StoreError::SnapshotNotSaved)
    }

    /// Removes the complete snapshots that end before `index`.
    pub fn remove_before(&mut self, index: Index) {
        self.finished.retain(|file| file.meta.last.index >= index);
    }
}
