//! Completes a survey with what one member knows of the others. Their addresses may be out of reach
//! from here, or lead to another cluster, as short names do in another Kubernetes namespace.

use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::names::State;
use otterkeeper_api::status::Status;
use otterkeeper_server::diagnosis::answers::{Answer, Answers, NoStatus, reported, statuses};
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;

use super::{LIMIT, error_text, status_of};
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

/// Fills in the missing answers from one member's survey. The addresses that the user has given
/// always keep their own answers.
pub(super) async fn complete(
    answers: &mut Answers,
    Servers {
        server: given,
        access,
    }: &Servers,
) {
    let entry =
        statuses(answers).find(|(at, status)| given.contains(at) && status.cluster.is_some());
    let Some((entry, base)) = entry.map(|(at, status)| (at.clone(), status.clone())) else {
        return;
    };
    let is_ours = |status: &Status| status.cluster == base.cluster;
    let missing = Vec::from_iter(base.other_addresses().filter(|(id, address)| {
        given.iter().all(|server| server != address)
            && !statuses(answers).any(|(_, status)| is_ours(status) && status.id == Some(*id))
    }));
    if missing.is_empty() {
        return;
    }
    let cluster = cluster_of(access, &entry).await.ok();
    let Some(cluster) = cluster.filter(|report| report.cluster == base.cluster) else {
        return;
    };
    let member = |id| cluster.members.iter().find(|member| Some(member.id) == id);
    let relayed = |id| reported(member(Some(id))?);
    let is_foreign = |answer: &Result<Answer, NoStatus>| {
        answer
            .as_ref()
            .is_ok_and(|answer| answer.status.cluster.is_some() && !is_ours(&answer.status))
    };

    // A foreign server at a running member's address proves that names resolve differently here.
    // Without that proof it may be a rival cluster, which must be reported.
    let mut is_mixed_up = missing.iter().any(|(id, address)| {
        relayed(*id).is_some() && answers.get(*address).is_some_and(is_foreign)
    });
    if !is_mixed_up
        && answers.values().any(is_foreign)
        && let Some(own) = member(base.id)
    {
        is_mixed_up = is_foreign(&status_of(access, &own.address).await.and_then(Answer::read));
    }
    if is_mixed_up {
        answers.retain(|at, result| {
            given.contains(at) || result.as_ref().is_ok_and(|answer| is_ours(&answer.status))
        });
    }
    for (id, address) in missing {
        let answer = answers.entry(address.to_owned());
        let answer = answer.or_insert_with(|| Err(NoStatus::Down(ELSEWHERE.into())));
        if let (Err(why), Some(status)) = (&*answer, relayed(id)) {
            *answer = Ok(Answer {
                relayed: Some(why.clone()),
                ..status.into()
            });
        }
    }
}
