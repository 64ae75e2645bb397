//! Methods of [`NodeHandle`] that count its clients' traffic, and name the busiest clients.

use std::time::Instant;

use otterkeeper_api::Decimal;
use otterkeeper_api::top::{BusyClient, Rates};
use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::node::View;
use otterkeeper_node::service::acl;

use super::activity::Activity;
use super::handle::NodeHandle;

impl NodeHandle {
    pub(crate) fn activity(&self) -> &Activity {
        &self.shared.activity
    }

    /// Counts bytes that a connection has received or sent.
    pub(crate) fn count_bytes(&self, conn: ConnId, bytes: usize) {
        if let Some(client) = self.shared.clients.borrow_mut().get_mut(&conn) {
            client.meter.count(0, bytes);
        }
    }

    /// The `limit` sessions with the most requests, those with the most bytes, and the busiest
    /// addresses without a session.
    pub(crate) fn busiest_clients(&self, limit: usize, now: Instant) -> Vec<BusyClient> {
        let clients = self.shared.clients.borrow();
        let rates = clients
            .iter()
            .map(|(conn, client)| (*conn, client.meter.rates(now)));
        let mut rest = Vec::from_iter(rates.filter(|(_, rates)| *rates != Rates::default()));
        let mut busiest = take_largest(&mut rest, limit, |rates| rates.requests_per_second);
        busiest.extend(take_largest(&mut rest, limit, |rates| {
            rates.bytes_per_second
        }));
        self.with_view(|view| {
            let member = view.id().server_id();
            let sessions = busiest.into_iter().filter_map(|(conn, load)| {
                let address = clients.get(&conn)?.meter.address?.to_string();
                let (session, identities) = session_of(view, conn)?;
                Some(BusyClient {
                    session: Some(Decimal(session)),
                    address,
                    identities,
                    member,
                    load,
                })
            });
            let addresses = self.activity().addresses(now).into_iter();
            let addresses = addresses.map(|(address, load)| BusyClient {
                address,
                member,
                load,
                ..BusyClient::default()
            });
            sessions.chain(addresses).collect()
        })
    }
}

fn take_largest(
    all: &mut Vec<(ConnId, Rates)>,
    count: usize,
    rate: fn(&Rates) -> f64,
) -> Vec<(ConnId, Rates)> {
    let rest = all.len().saturating_sub(count);
    if rest < all.len() {
        all.select_nth_unstable_by(rest, |one, other| rate(&one.1).total_cmp(&rate(&other.1)));
    }
    all.split_off(rest)
}

/// A connection's session and its logins, without password hashes.
fn session_of(view: View<'_>, conn: ConnId) -> Option<(u64, Vec<String>)> {
    let (session, ids) = view.client(conn).filter(|(session, _)| session.0 != 0)?;
    let logins = ids.iter().filter(|id| id.scheme != "ip");
    let logins = logins.map(|id| format!("{}:{}", id.scheme, acl::user(id)));
    Some((session.0, logins.collect()))
}
