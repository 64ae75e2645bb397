//! Membership changes: the state machine checks a change and remembers it, and the leader carries
//! it out.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Machine;
use super::members::{Members, Pending};
use crate::base::id::{Index, NodeId, ReplicaId, SessionId};
use crate::config::{ANY_ID_LEVEL, LASTING_CHANGES_LEVEL, REMOVALS_LEVEL};
use crate::members::{self, BadChange, Configuration, Member};
use crate::request::{Acl, Error, Identity, Reconfig, Response};
use crate::service::command::{Applied, Asker, Change, Origin, Reconfigure};
use crate::service::path;

impl Machine {
    /// The members, and the pending change.
    #[must_use]
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Whether an operator's change lasts until it is met or cancelled, and can be amended.
    #[must_use]
    fn has_lasting_changes(&self) -> bool {
        self.features() >= LASTING_CHANGES_LEVEL
    }

    /// The version that an operator's next change must name. Naming that of a pending change
    /// amends it, or cancels it if it is a client's.
    #[must_use]
    pub fn members_revision(&self) -> Index {
        let pending = self
            .members
            .pending()
            .filter(|_| self.has_lasting_changes());
        pending.map_or(self.members.version, |pending| pending.at)
    }

    /// Whether a change is pending that must end before members can be added.
    #[must_use]
    pub fn blocks_additions(&self) -> bool {
        self.members
            .pending()
            .is_some_and(|pending| pending.is_by_client() || !self.has_lasting_changes())
    }

    /// Records a finished step of a lasting change, so that all views of the members agree.
    fn settle_step(
        &mut self,
        moment: (Index, u64),
        step: &Configuration,
        changes: &mut Vec<Change>,
    ) {
        let members = Arc::make_mut(&mut self.members);
        let Some(pending) = &mut members.pending else {
            return;
        };
        // A cancellation can come too late for a removal. The removed replica may be lost, so it is
        // not added back.
        let mut wanted = pending.target.members().to_vec();
        wanted.retain(|member| step.has_replica(member) || !members.settled.has_replica(member));
        let wanted = Configuration::new(wanted);
        let wanted = if wanted.is_sound() {
            wanted
        } else {
            step.clone()
        };
        pending.target = wanted.clone();
        if wanted != *step {
            members.note_removals(&wanted);
            // No client waits for this result.
            let _ = self.settle_members(moment, step.clone(), changes);
        }
    }

    /// Notes that the configuration in the entry at `index` is committed. This finishes the pending
    /// change if the configuration is its target.
    pub fn configured(
        &mut self,
        moment: (Index, u64),
        configuration: &Configuration,
        changes: &mut Vec<Change>,
    ) -> Applied {
        if !self.blocks_additions() && !configuration.is_joint() {
            self.settle_step(moment, configuration, changes);
        }
        let reached = |pending: &mut Pending| pending.target == *configuration;
        let remembers_removals = REMOVALS_LEVEL <= self.features();
        let members = Arc::make_mut(&mut self.members);
        let Some(pending) = members.pending.take_if(reached) else {
            return Applied::Nothing;
        };
        if remembers_removals {
            members.note_removals(&pending.target);
        }
        Applied::Reconfigured {
            asker: pending.asker,
            result: self.settle_members(moment, pending.target, changes),
        }
    }

    /// Whether a client with these identities may change the members.
    #[must_use]
    pub fn may_reconfigure(&self, ids: &[Identity]) -> bool {
        self.open_znode(path::CONFIG, Acl::WRITE, ids) != Err(Error::NoAuth)
    }

    /// Whether the feature level allows a member with this ID. Earlier versions refuse all above
    /// 255.
    #[must_use]
    pub fn allows_member(&self, id: NodeId) -> bool {
        id.0 <= 255 || ANY_ID_LEVEL <= self.features()
    }

    /// Applies an operator's change, once for each origin.
    pub(super) fn operate(
        &mut self,
        index: Index,
        origin: Origin,
        request: &Reconfigure,
    ) -> Applied {
        if !self.initialised() || !self.sessions.take_ticket(origin) {
            return Applied::Nothing;
        }
        let asker = Asker::Operator(origin);
        self.reconfigure(index, asker, request.version, Some(&request.change), true)
    }

    /// Applies a client's `reconfig`, which names the members in ZooKeeper's text form.
    pub(super) fn reconfig(
        &mut self,
        index: Index,
        asker: Asker,
        ids: &[Identity],
        request: &Reconfig,
    ) -> Applied {
        let mut change = members::parse(&request.joining, &request.leaving, &request.members);
        if let Some(
            members::Change::Incremental { joining, .. } | members::Change::Replace(joining),
        ) = &mut change
        {
            introduce(joining, &request.met);
        }
        let may = self.may_reconfigure(ids);
        self.reconfigure(index, asker, request.version, change.as_ref(), may)
    }

    /// Checks a change in ZooKeeper's order, with one exception: a client without the permission is
    /// refused before any wait for a quorum.
    pub(super) fn reconfigure(
        &mut self,
        index: Index,
        asker: Asker,
        version: Option<Index>,
        change: Option<&members::Change>,
        may: bool,
    ) -> Applied {
        let refused = |error| Applied::Reconfigured {
            asker,
            result: Err(error),
        };
        let is_current = version.is_none_or(|version| version == self.members_revision());
        let amends =
            self.has_lasting_changes() && matches!(asker, Asker::Operator(_)) && is_current;
        if self.members.pending.is_some() && !amends {
            return refused(Error::ReconfigInProgress);
        }
        if !is_current {
            return refused(Error::BadVersion);
        }
        let change = change.filter(|change| {
            let (members::Change::Incremental { joining, .. } | members::Change::Replace(joining)) =
                change;
            joining.iter().all(|member| self.allows_member(member.id))
        });
        let client = self
            .members
            .pending()
            .filter(|pending| pending.is_by_client())
            .map(|pending| pending.asker);
        let base = if client.is_some() {
            self.members.settled()
        } else {
            self.members.wanted()
        };
        let target = change.map(|change| base.changed(change));
        let target = match target {
            None | Some(Err(BadChange::Invalid)) => return refused(Error::BadArguments),
            Some(_) if !may => return refused(Error::NoAuth),
            Some(Err(BadChange::UnknownReplica)) => return refused(Error::NewConfigNoQuorum),
            Some(Ok(target)) => target,
        };
        Arc::make_mut(&mut self.members).pending = Some(Pending {
            at: index,
            target,
            asker,
        });
        match client {
            Some(asker) => Applied::Reconfigured {
                asker,
                result: Err(Error::NewConfigNoQuorum),
            },
            None => Applied::Pending(asker),
        }
    }

    pub(super) fn abandon(&mut self, change: Index) -> Applied {
        let members = Arc::make_mut(&mut self.members);
        match members.pending.take_if(|pending| pending.at == change) {
            Some(pending) => Applied::Reconfigured {
                asker: pending.asker,
                result: Err(Error::NewConfigNoQuorum),
            },
            None => Applied::Nothing,
        }
    }

    pub(super) fn settle_members(
        &mut self,
        moment: (Index, u64),
        members: Configuration,
        changes: &mut Vec<Change>,
    ) -> Result<Response, Error> {
        let version = moment.0;
        let text = members.text(version);
        let own = Arc::make_mut(&mut self.members);
        (own.settled, own.version) = (members, version);
        let mut transaction = self.transaction(moment, SessionId(0), &[], changes);
        let (data, stat) = transaction.configure(&text).ok_or(Error::NoNode)?;
        Ok(Response::Data {
            data: Some(data),
            stat,
        })
    }
}

/// Fills in the replica ids of new members.
fn introduce(joining: &mut [Member], met: &[(NodeId, ReplicaId)]) {
    for member in joining {
        if let Some((_, replica)) = met.iter().find(|(id, _)| *id == member.id) {
            member.replica = *replica;
        }
    }
}
