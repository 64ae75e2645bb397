//! Notices voters that are too far away for the election timeout.

use core::time::Duration;

use otterkeeper_node::node::View;

use super::Peers;

impl Peers {
    /// A leader steps down if a heartbeat's round trip nears the longest election timeout.
    pub(crate) fn distance_warning(&self, view: View<'_>) -> Option<String> {
        let trips = view.voters().iter().filter_map(|id| {
            let peer = self.peer(*id).filter(|it| it.is_up())?;
            Some((peer.traffic.steady_round_trip()?, id))
        });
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
}
