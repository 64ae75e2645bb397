//! Warnings for a server's operator. The status lists them, and `doctor` prints them.

use core::time::Duration;

use otterkeeper_api::status::Warning;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::node::{Outage, View};

use super::{limit_warnings, memory};
use crate::maintenance::backup;
use crate::membership;
use crate::peer::Peers;
use crate::security::Security;
use crate::telemetry::damage::Damage;
use crate::telemetry::{certificate_expiry, foreign_folder, old_server};

/// Everything that this server warns of at the moment.
pub(crate) fn current(peers: &Peers) -> Vec<Warning> {
    let mut warnings = of_settings(peers.endpoint().security());
    let of_kind = |kind| move |message: String| Warning::new(kind, &message);
    warnings.extend(
        certificate_expiry::warnings()
            .into_iter()
            .map(of_kind("certificate")),
    );
    let failed_reloads = peers.endpoint().failed_reloads();
    warnings.extend(failed_reloads.map(of_kind(Warning::FAILED_RELOAD)));
    warnings.extend(backup::warning().map(of_kind("backup")));
    warnings.extend(foreign_folder::warning().map(of_kind("foreign_folder")));
    warnings.extend(old_server::warning().map(of_kind("zookeeper_can_start")));
    for &damage in Damage::ALL {
        let kind = if damage.is_open() {
            Warning::DAMAGE
        } else {
            "repaired_damage"
        };
        warnings.extend(damage.warning().map(of_kind(kind)));
    }
    warnings.extend(of_member_port(peers));
    warnings.extend(
        peers
            .failed_lookups()
            .into_iter()
            .map(of_kind(Warning::FAILED_LOOKUP)),
    );
    if let Some(node) = peers.lifecycle().node() {
        warnings.extend(limit_warnings::current(&node));
        warnings.extend(node.clock_step().map(of_clock));
    }
    let budget = peers.budget();
    peers.lifecycle().look(|lifecycle, node| {
        warnings.extend(node.and_then(|node| memory::warning(budget, node)));
        let distance = node.and_then(|node| membership::distance_warning(peers, node));
        warnings.extend(distance.map(of_kind("distance")));
        warnings.extend(lifecycle.twin_alarm().map(of_kind("twin")));
        warnings.extend(lifecycle.weaker_members().map(of_kind("weaker_member")));
        let stale = node.and_then(|node| lifecycle.stale_peer_list(node));
        warnings.extend(stale.map(of_kind("stale_peer_list")));
        let risk = node.and_then(|node| lifecycle.founding_risk(node));
        warnings.extend(risk.map(of_kind(Warning::COULD_FOUND_RIVAL)));
        warnings.extend(lifecycle.rival_alarm().map(of_kind(Warning::RIVAL_CLUSTER)));
        warnings.extend(
            lifecycle
                .late_write_alarm()
                .map(of_kind(Warning::LATE_WRITE)),
        );
    });
    // The leader speaks for all members, but a server with the leader's own ID greets only the
    // others.
    let leader = peers.lifecycle().with_view(|view| view.leader()).flatten();
    let mut applicants = membership::applicants(peers);
    applicants
        .retain(|applicant| [Some(peers.own_id()), Some(applicant.member.id)].contains(&leader));
    let advice = applicants
        .iter()
        .map(|applicant| membership::advice_on(peers, applicant));
    warnings.extend(advice.map(of_kind("waiting_server")));
    warnings
}

fn of_clock(ahead_us: i64) -> Warning {
    let seconds = ahead_us.unsigned_abs() / 1_000_000;
    let direction = if ahead_us > 0 { "forward" } else { "back" };
    let message = format!(
        "the system clock was set {direction}, so new timestamps are {seconds} s off until this \
         server has adjusted: if the new time is right, restart the members one at a time"
    );
    Warning::new("stepped_clock", message)
}

/// The warning of a member whose peers a stranger can impersonate.
pub(crate) fn of_member_port(peers: &Peers) -> Option<Warning> {
    let is_open = !peers.endpoint().security().guards_members()
        && peers
            .lifecycle()
            .look(|lifecycle, node| lifecycle.has_peers(node) && !lifecycle.demands_local_token());
    let message = "anyone who can reach this server, even through a proxy, can impersonate a \
        member: restart each member with the same --member-secret and --allow-plain members, and \
        then each without the latter";
    is_open.then(|| Warning::new(Warning::UNPROTECTED_MEMBERSHIP, message))
}

/// Why a member serves no clients. For the wait after a restore, that includes the time left.
pub(crate) fn explain_outage(outage: Outage, view: View<'_>, now: Time) -> String {
    let Some(end) = view.lock_wait_end().filter(|_| outage == Outage::OldLocks) else {
        return outage.to_string();
    };
    let left = Duration::from_secs(end.since(now).as_ms().div_ceil(1_000));
    format!(
        "{outage}, for another {}. If none of them is left, run `otterkeeper cluster end-wait`",
        humantime::format_duration(left)
    )
}

/// The warnings that follow from the settings alone. They are also logged at start.
pub(crate) fn of_settings(security: &Security) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let readable = security.readable_secrets.as_ref();
    warnings.extend(readable.map(|message| Warning::new("readable_secret", message)));
    let nobody = security.lack_of_administrator();
    warnings.extend(nobody.map(|message| Warning::new("no_administrator", message)));
    if security.secrets.read().mistake.is_some() {
        // Anyone may read the status, so it does not say which secret can be guessed.
        let message = "the settings have a mistake that weakens this server's protection: see the \
            start of its log, or `otterkeeper serve --check`";
        warnings.push(Warning::new(Warning::UNSAFE_SETTING, message));
    }
    if security.allows_plain_clients {
        let message =
            "--allow-plain lets clients connect without TLS: remove it once they all use TLS";
        warnings.push(Warning::new(Warning::ALLOW_PLAIN, message));
    }
    if security.allows_plain_members {
        let message = "--allow-plain lets any program pose as a member, without TLS or the secret: remove it once all members have them";
        warnings.push(Warning::new(Warning::ALLOW_PLAIN, message));
    } else if security.allows_plain_members_with_secret {
        let message =
            "--allow-plain lets members connect without TLS: remove it once they all use TLS";
        warnings.push(Warning::new(Warning::ALLOW_PLAIN, message));
    }
    warnings
}
