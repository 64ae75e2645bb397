//! `/api/v1/doctor`: the findings of `otterkeeper doctor`, from the reports that this server gets.

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::HeaderMap;
use otterkeeper_api::clients::Sessions;
use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::doctor::{Diagnosis, Finding};
use otterkeeper_api::names::State as ServerState;
use otterkeeper_api::status::Status;
use otterkeeper_api::top::{LONGEST_TOP, Order, TopQuery};
use serde_json::{from_value, json};

use super::clients::admit;
use super::cluster::Stage;
use super::status;
use crate::api::cluster_report::{self, SessionFilter};
use crate::api::http::arrival::Arrival;
use crate::api::http::guard::{check_reach, may_see_paths, permit};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node};
use crate::diagnosis::answers::{Answer, Answers, NoStatus, reported};
use crate::diagnosis::{self, clients, examine, examine_outsider, plain, settled_cluster};
use crate::security::access_table::Access;

/// The name of a server that has no member's address.
const THIS_SERVER: &str = "this server";

pub(in crate::api::http) async fn show(
    State(site): State<SiteHandle>,
    Extension(stage): Extension<Stage>,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
) -> Result<Json<Diagnosis>, Refusal> {
    let own = status::seen_by(&site, &arrival, &headers).await?;
    let own: Status = from_value(json!(own)).unwrap_or_default();
    if matches!(own.state, ServerState::Removed | ServerState::Joining) {
        return Ok(reply(examine_outsider((&THIS_SERVER.to_owned(), &own))));
    }
    let answers = answers(&own, &stage.cluster().await?);
    let cluster = settled_cluster(&own, &answers, || async { stage.cluster().await.ok() }).await;
    let mut findings = examine(&answers, &cluster);
    if clients::is_busy(&cluster)
        && may_see_paths(&site, &arrival, &headers).await
        && let Ok(_search) = admit(&site, &headers).await
    {
        let (limit, by) = (LONGEST_TOP, Order::Either);
        let top = on_node(&site, async move |site, _| {
            Ok(cluster_report::top(&site.peers, TopQuery { limit, by }).await)
        });
        findings.extend(top.await.iter().flat_map(clients::findings));
    }
    if let Some(server) = plain::allowed_at(&answers) {
        let sessions = plain_sessions(&site, &arrival, &headers).await;
        let sessions = sessions.map_err(|refusal| refusal.message);
        findings.extend(plain::examine(server, sessions));
    }
    Ok(reply(findings))
}

fn reply(findings: Vec<diagnosis::Finding>) -> Json<Diagnosis> {
    let findings = findings.into_iter();
    let findings = findings
        .map(|(level, message)| Finding { level, message })
        .collect();
    Json(Diagnosis { findings })
}

/// The statuses of all members, and of this server if it is not a member.
fn answers(own: &Status, cluster: &Cluster) -> Answers {
    let mut answers = Answers::new();
    let mut address = THIS_SERVER;
    for member in &cluster.members {
        if Some(member.id) == own.id {
            address = &member.address;
        } else {
            let why = || NoStatus::Down(member.why.clone().unwrap_or_default());
            let mut status = reported(member);
            // A report has only what anyone may see.
            if let Some(status) = status.as_mut().filter(|_| own.id.is_some()) {
                status.quotas_exceeded.clone_from(&own.quotas_exceeded);
            }
            let answer = status.map(Answer::from).ok_or_else(why);
            answers.insert(member.address.clone(), answer);
        }
    }
    answers.insert(address.to_owned(), Ok(own.clone().into()));
    answers
}

async fn plain_sessions(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<Sessions, Refusal> {
    let access = Access::Clients("cons");
    check_reach(access.reach("GET"), site, arrival, headers).await?;
    permit(access, site, arrival, headers).await?;
    let _search = admit(site, headers).await?;
    let filter = SessionFilter {
        after: 0,
        limit: plain::NAMED,
        address: None,
    };
    on_node(site, async move |site, _| {
        Ok(cluster_report::sessions(&site.peers, filter, None, true).await)
    })
    .await
}
