//! Completes a survey with what one member knows of the others. Their addresses may be out of reach
//! from here, or lead to another cluster, as short names do in another Kubernetes namespace.

use otterkeeper_api::Decimal;
use otterkeeper_api::cluster::{Cluster, ClusterMember};
use otterkeeper_api::legacy::Status;
use otterkeeper_api::names::State;
use otterkeeper_api::status::Summary;
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use serde_json::json;

use super::{Answer, Answers, LIMIT, NoStatus, error_text, status_of, statuses};
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

const ELSEWHERE: &str = "from here, that address leads to a server of another cluster";

/// The survey that a member makes itself.
pub(crate) async fn cluster_of(access: &Access, server: &str) -> Result<Cluster, String> {
    let request = ("GET", "/api/v1/cluster");
    let cluster: Cluster = match exchange_within(2 * LIMIT, access, server, request, &[]).await? {
        (200, body) => serde_json::from_str(&body).map_err(|_| NOT_OTTERKEEPER)?,
        (_, body) => return Err(error_text(&body)),
    };
    if cluster.state != State::Running || cluster.members.is_empty() {
        return Err(format!("it is not a member (state: {})", cluster.state));
    }
    Ok(cluster)
}

/// The addresses that the user has given always speak for themselves.
pub(super) async fn complete(
    answers: &mut Answers,
    Servers {
        server: given,
        access,
    }: &Servers,
) {
    let entry =
        statuses(answers).find(|(at, it)| given.contains(at) && it.summary.cluster.is_some());
    let Some((entry, base)) = entry.map(|(at, it)| (at.clone(), it.clone())) else {
        return;
    };
    let is_ours = |status: &Status| status.summary.cluster == base.summary.cluster;
    let missing = Vec::from_iter(base.other_members.iter().filter(|member| {
        !given.contains(&member.http)
            && !statuses(answers).any(|(_, it)| is_ours(it) && it.summary.id == Some(member.id))
    }));
    if missing.is_empty() {
        return;
    }
    let cluster = cluster_of(access, &entry).await.ok();
    let Some(cluster) = cluster.filter(|it| it.cluster == base.summary.cluster) else {
        return;
    };
    let member = |id| cluster.members.iter().find(|it| Some(it.id) == id);
    let relayed = |id| status(member(Some(id))?, &base);
    let is_foreign = |answer: &Result<Answer, NoStatus>| {
        answer
            .as_ref()
            .is_ok_and(|it| it.status.summary.cluster.is_some() && !is_ours(&it.status))
    };

    // A stranger at the address of a running member proves that names mean something else here.
    // Without that proof it may be a rival cluster, which must be reported.
    let mut is_mixed_up = missing
        .iter()
        .any(|it| relayed(it.id).is_some() && answers.get(&it.http).is_some_and(is_foreign));
    if !is_mixed_up
        && answers.values().any(is_foreign)
        && let Some(own) = member(base.summary.id)
    {
        is_mixed_up = is_foreign(&status_of(access, &own.address).await.and_then(Answer::read));
    }
    if is_mixed_up {
        answers
            .retain(|at, it| given.contains(at) || it.as_ref().is_ok_and(|it| is_ours(&it.status)));
    }
    for member in missing {
        let answer = answers.entry(member.http.clone());
        let answer = answer.or_insert_with(|| Err(NoStatus::Down(ELSEWHERE.into())));
        if let (Err(why), Some(status)) = (&*answer, relayed(member.id)) {
            *answer = Ok(Answer {
                json: json!(status),
                status,
                relayed: Some(why.clone()),
            });
        }
    }
}

/// A member's report as a status. `base` supplies the configuration.
fn status(member: &ClusterMember, base: &Status) -> Option<Status> {
    let report = member.report.clone()?;
    // Up to 0.1.3, reports had no `status`.
    let summary = report.status.map(|it| *it).unwrap_or_else(|| Summary {
        state: member.state,
        lifecycle: report.lifecycle,
        version: report.version.unwrap_or_default(),
        cluster: base.summary.cluster.clone(),
        id: Some(member.id),
        role: report.role.unwrap_or_default(),
        leader: report.leader,
        applied: report.applied.unwrap_or_default(),
        znodes: report.znodes.unwrap_or_default(),
        sessions: report.sessions.unwrap_or_default(),
        disk_nearly_full: report.disk_nearly_full == Some(true),
        only_deletes: report.only_deletes == Some(true),
        ..Summary::default()
    });
    Some(Status {
        summary,
        term: Decimal(report.term?),
        commit: report.committed?,
        first_index: report.first?,
        last_index: report.last?,
        digest: report.digest?,
        peers: Vec::new(),
        other_members: Vec::new(),
        waits_for: None,
        ..base.clone()
    })
}
