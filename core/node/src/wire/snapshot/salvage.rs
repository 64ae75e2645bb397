//! Builds what it can of a state from a snapshot that lacks some parts, and from the log after it.
//!
//! Nothing is guessed. A write whose outcome may depend on something lost is left out, and the
//! znodes that it names count as doubtful from then on.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use bytes::Bytes;

use super::{MARKED_ZNODE, Rebuild, TOTALS, Totals, ZNODE, take};
use crate::config::FEATURE_LEVEL;
use crate::raft::message::{Entry, Payload};
use crate::request::{Acl, CreateMode, Op};
use crate::service::command::{Applied, LogCommand};
use crate::service::machine::{Constants, Machine};
use crate::service::path;
use crate::service::tree::{Facts, Record};
use crate::wire::{WireError, apply_entry, decode_log_command};

/// A state that may be incomplete.
pub struct Salvage {
    /// The znodes that were saved.
    pub machine: Machine,
    /// What the state may lack.
    pub losses: Losses,
    lost_acls: BTreeSet<u32>,
    lacks_sessions: bool,
}

/// What a [`Salvage`] may lack.
#[derive(PartialEq, Eq, Default, Debug)]
pub struct Losses {
    /// The znodes between each pair are lost, in the order of depth and then path. `None` stands
    /// for the start or the end of the snapshot.
    pub ranges: Vec<[Option<String>; 2]>,
    /// How many znodes those are, if the snapshot's totals are readable.
    pub znodes: Option<u64>,
    /// Lost znodes that were recreated empty, because they have children. Only the superuser has
    /// access to them.
    pub placeholders: BTreeSet<String>,
    /// How many znodes have lost their ACL. Only the superuser has access to them.
    pub without_acl: u64,
    /// Znodes for which a write was left out.
    pub doubtful: BTreeSet<String>,
    /// Whether all parts were readable, but do not match the digest.
    pub has_wrong_digest: bool,
}

impl Default for Salvage {
    /// The state before the first entry.
    fn default() -> Self {
        Self {
            machine: Machine::new(),
            losses: Losses::default(),
            lost_acls: BTreeSet::new(),
            lacks_sessions: false,
        }
    }
}

impl Salvage {
    /// Reads the parts of a snapshot, in which `None` marks an unreadable range.
    pub fn of_snapshot(parts: impl Iterator<Item = Option<Bytes>>) -> Self {
        let (mut this, mut rebuild) = (Self::default(), Rebuild::new());
        for part in parts {
            if part.is_none_or(|part| this.add(&part, &mut rebuild).is_err()) {
                this.begin_gap(&mut rebuild);
            }
        }
        if this.losses.ranges.is_empty() {
            this.losses.has_wrong_digest = rebuild.check_totals().is_err();
        } else if let Some(totals) = rebuild.totals.as_ref().filter(|totals| totals.znodes > 0) {
            this.losses.znodes = Some(totals.znodes.saturating_sub(rebuild.znodes));
            this.lacks_sessions = totals.sessions != rebuild.machine.session_count();
        } else {
            this.lacks_sessions = true;
        }
        this.machine = rebuild.into_machine().0;
        if !this.losses.ranges.is_empty() {
            this.recreate_parents();
        }
        this
    }

    fn add(&mut self, part: &[u8], rebuild: &mut Rebuild) -> Result<(), WireError> {
        let mut rest = part.get(1..).ok_or(WireError::Empty)?;
        if rebuild.totals.is_none() && rest.first() != Some(&TOTALS) {
            self.begin_gap(rebuild);
        }
        while let Some((&kind, item)) = rest.split_first() {
            if matches!(kind, ZNODE | MARKED_ZNODE) {
                let (record, facts, _) =
                    Record::parse(take(item)?.0).ok_or(WireError::Malformed)?;
                if let Some([_, end @ None]) = self.losses.ranges.last_mut() {
                    *end = Some(record.path().into());
                }
                let tree = &mut rebuild.machine.tree;
                if facts.acl != 0 && tree.acl(facts.acl).is_none() {
                    tree.restore_acl(facts.acl, &nobody(facts.acl));
                    self.lost_acls.insert(facts.acl);
                }
                if self.lost_acls.contains(&facts.acl) && !path::is_system(record.path()) {
                    self.losses.without_acl += 1;
                }
            }
            rest = rebuild.item(kind, item)?;
        }
        Ok(())
    }

    fn begin_gap(&mut self, rebuild: &mut Rebuild) {
        if rebuild.totals.is_none() {
            rebuild.totals = Some(Totals::default());
            // Sessions that the log opens need some key. An export contains none of this.
            rebuild.machine.constants = Some(Constants {
                secret: [0; 32],
                features: FEATURE_LEVEL,
                max_depth: u32::MAX,
            });
        }
        if !matches!(self.losses.ranges.last(), Some([_, None])) {
            let last =
                (rebuild.znodes > 0).then(|| String::from_utf8_lossy(&rebuild.last_key.1).into());
            self.losses.ranges.push([last, None]);
        }
    }

    fn recreate_parents(&mut self) {
        let tree = &mut self.machine.tree;
        let mut children = BTreeMap::<String, u32>::new();
        if tree.get("/").is_none() {
            children.insert("/".into(), 0);
        }
        for znode in tree.iter() {
            let whole = znode.to_path();
            let mut child = &*whole;
            while child != "/" && tree.get(path::parent(child)).is_none() {
                child = path::parent(child);
                let count = children.entry(child.into()).or_default();
                *count += 1;
                if *count > 1 {
                    break;
                }
            }
        }
        for (path, num_children) in children {
            // An open ACL on the children does not prove that their parent's was open.
            let acl = tree.acl_number(&nobody(0));
            let facts = Facts {
                num_children,
                acl,
                ..Facts::default()
            };
            tree.put(Record::new(&path, &facts, None));
            self.losses.placeholders.insert(path);
        }
    }

    /// Applies the next entry, unless it depends on something that is lost.
    ///
    /// # Errors
    /// If the entry is of a later version.
    pub fn apply(&mut self, entry: &Entry) -> Result<(), WireError> {
        if self.losses.ranges.is_empty() {
            return apply_entry(&mut self.machine, entry);
        }
        // An export has no members.
        let Payload::Command(bytes) = &entry.payload else {
            return Ok(());
        };
        let command = decode_log_command(bytes)?;
        let uses = uses_of(&command);
        if uses
            .iter()
            .any(|(path, kind)| self.is_doubtful(path, *kind))
        {
            // The session's next write runs only if this one has used up its number.
            if let Some((session, epoch, number)) = command.write_id() {
                self.machine.sessions.begin_write(session, epoch, number);
            }
            self.doubt(uses);
            return Ok(());
        }
        let applied = self
            .machine
            .execute(entry.id.index, entry.stamp, &command, &mut Vec::new());
        if self.lacks_sessions && applied == Applied::Nothing {
            self.doubt(uses);
        }
        Ok(())
    }

    /// The znodes as a state that a cluster can start from. It has no sessions, which may be lost,
    /// and so no ephemeral znodes.
    #[must_use]
    pub fn to_whole(&self) -> Machine {
        let (old, is_lost) = (&self.machine, |path| {
            self.losses.placeholders.contains(path)
        });
        let znodes = old.tree.iter().zip(old.stored());
        let kept = znodes.filter(|(znode, stored)| {
            znode.mode() != CreateMode::Ephemeral
                && !(path::is_system(stored.path) && is_lost(stored.path))
        });
        let max_depth = old.constants.as_ref().map_or(u32::MAX, |own| own.max_depth);
        let uncounted = Machine::of_stored([0; 32], max_depth, kept.map(|(_, stored)| stored));
        let counted = uncounted.stored().map(|mut znode| {
            znode.stat.num_children = uncounted.tree.children(znode.path).count() as u32;
            znode
        });
        Machine::of_stored([0; 32], max_depth, counted)
    }

    /// Records which znodes an entry writes, when it cannot be applied because an earlier entry is
    /// lost.
    pub fn skip(&mut self, entry: &Entry) {
        if let Payload::Command(bytes) = &entry.payload
            && let Ok(command) = decode_log_command(bytes)
        {
            self.doubt(uses_of(&command));
        }
    }

    fn doubt(&mut self, uses: Vec<(&str, Use)>) {
        for (path, kind) in uses {
            if kind != Use::Check {
                self.losses.doubtful.insert(path.into());
            }
            if !matches!(kind, Use::Check | Use::Change) {
                self.losses.doubtful.insert(path::parent(path).into());
            }
        }
    }

    fn is_doubtful(&self, path: &str, kind: Use) -> bool {
        let tree = &self.machine.tree;
        let lacks_children = || {
            tree.get(path)
                .is_some_and(|znode| znode.stat().num_children > 0)
                && tree.children(path).next().is_none()
        };
        self.is_unknown(path)
            || match kind {
                // A znode that exists does not depend on its parent.
                Use::Check | Use::Change if tree.get(path).is_some() => false,
                Use::Delete if lacks_children() => true,
                Use::DeleteSubtree => true,
                _ => self.is_unknown(path::parent(path)),
            }
    }

    fn is_unknown(&self, path: &str) -> bool {
        let losses = &self.losses;
        let is_inside = |[after, before]: &[Option<String>; 2]| {
            after.as_ref().is_none_or(|last| order(last) < order(path))
                && before.as_ref().is_none_or(|next| order(path) < order(next))
        };
        losses.doubtful.contains(path)
            || losses.ranges.iter().any(is_inside)
            || self
                .machine
                .tree
                .get(path)
                .is_some_and(|znode| self.lost_acls.contains(&znode.open().0.acl))
    }
}

/// What an operation does with a znode.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    Check,
    Change,
    Create,
    Delete,
    DeleteSubtree,
}

fn uses_of(command: &LogCommand) -> Vec<(&str, Use)> {
    let uses = command
        .operations()
        .iter()
        .map(|op| (op.path(), use_of(op)));
    let sources = command.operations().iter().filter_map(|op| match op {
        Op::Create { acl, .. } => Some((Acl::source(acl)?, Use::Check)),
        _ => None,
    });
    uses.chain(sources)
        .filter(|(path, _)| path.starts_with('/'))
        .collect()
}

const fn use_of(op: &Op) -> Use {
    match op {
        Op::Create { .. } | Op::CreateIfNotExists { .. } => Use::Create,
        Op::Delete { .. } => Use::Delete,
        Op::RemoveRecursive { .. } => Use::DeleteSubtree,
        Op::SetData { .. } | Op::SetAcl { .. } | Op::RaiseCounter { .. } => Use::Change,
        Op::Check { .. } | Op::Require { .. } | Op::CheckNotExists { .. } | Op::Invalid => {
            Use::Check
        }
    }
}

fn order(path: &str) -> (usize, &str) {
    (path::depth(path), path)
}

/// A stand-in for the lost ACL with this number. No password has its hash.
fn nobody(number: u32) -> Vec<Acl> {
    vec![Acl {
        scheme: "digest".into(),
        id: format!("lost-acl-{number}:none"),
        ..Acl::open()
    }]
}
