//! Notices voters that are too far away for the election timeout.

use core::time::Duration;

use otterkeeper_node::node::View;

use crate::peer::Peers;

/// A leader steps down if a heartbeat's round trip nears the longest election timeout.
pub(crate) fn distance_warning(peers: &Peers, view: View<'_>) -> Option<String> {
    let voters = view.voters().iter();
    let trips = voters.filter_map(|id| Some((peers.steady_round_trip(*id)?, id)));
    let (trip, id) = trips.max()?;
    let config = view.settings();
    let limit = (config.election_max().0 * 3 / 4).saturating_sub(config.heartbeat.0);
    (trip > Duration::from_micros(limit)).then(|| {
        format!(
            "a round trip to member {id} takes {} ms, which is too long to keep a leader \
             reliably: set --election-min-ms to {} on all members",
            trip.as_millis(),
            (4 * trip.as_millis()).next_multiple_of(500)
        )
    })
}
