//! Refuses changes that would cost the cluster its majority, alone or with those that are pending.

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::members::{Change, Configuration};

use crate::api::http::site::Site;
use crate::driver::NodeHandle;

/// Checks a change of member `id`, which by itself leads to `target`.
pub(super) fn check_change(
    site: &Site,
    hub: &NodeHandle,
    id: NodeId,
    change: &Change,
    target: &Configuration,
) -> Result<(), String> {
    site.peers.check_quorum(target)?;
    let Some((settled, wanted)) = with_pending(hub, change) else {
        return Ok(());
    };
    if votes(&settled, id)
        && !votes(target, id)
        && site.peers.reaches(id)
        && let Some(learner) = wanted.voters().find(|it| !votes(&settled, *it))
    {
        return Err(format!(
            "the promotion of member {learner} is pending, so the cluster still needs the vote of \
             member {id}: wait for it, run `otterkeeper cluster cancel {learner}`, or use --force"
        ));
    }
    check_cancel(site, hub, id, change)
}

/// Checks that giving up on the vote of member `id` leaves a majority for the pending removals.
pub(super) fn check_cancel(
    site: &Site,
    hub: &NodeHandle,
    id: NodeId,
    change: &Change,
) -> Result<(), String> {
    let Some((settled, wanted)) = with_pending(hub, change) else {
        return Ok(());
    };
    // Pending promotions may never complete, so they do not count.
    let left = Configuration::of_voters(wanted.voters().filter(|it| votes(&settled, *it)));
    if !votes(&wanted, id)
        && let Some(leaving) = settled
            .voters()
            .find(|it| *it != id && !votes(&wanted, *it))
        && site.peers.check_quorum(&left).is_err()
    {
        return Err(format!(
            "the removal of member {leaving} is pending, and too few of the other voters are \
             reachable to form a majority: run `otterkeeper cluster cancel {leaving}` first"
        ));
    }
    Ok(())
}

/// The present members, and those after both the pending change and this one. `None` unless this
/// one can amend the pending one.
fn with_pending(hub: &NodeHandle, change: &Change) -> Option<(Configuration, Configuration)> {
    hub.with_view(|view| {
        let members = view.machine().members();
        let wanted = members.pending()?.target.changed(change).ok()?;
        (!view.machine().blocks_additions()).then(|| (members.settled().clone(), wanted))
    })
}

fn votes(configuration: &Configuration, id: NodeId) -> bool {
    configuration.voters().any(|voter| voter == id)
}
