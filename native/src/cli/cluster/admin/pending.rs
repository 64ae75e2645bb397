//! Waits for a membership change for as long as it makes progress, even across leaders.

use core::time::Duration;

use indicatif::{HumanBytes, HumanDuration};
use otterkeeper_api::members::{Member, Members, PendingChange, STILL_PENDING, still_pending};
use otterkeeper_api::names::MemberRole;
use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_server::diagnosis::verdict::outlook;
use tokio::time::{Instant, sleep, timeout};

use super::leader::Leader;
use super::operator::Failed;
use super::outcome::{Goal, Request};
use crate::cli::console::failure::{UNKNOWN, UNREACHABLE};
use crate::cli::console::print::errln;

const ASK_EVERY: Duration = Duration::from_millis(500);
const ASK_LIMIT: Duration = Duration::from_secs(2);
const PRINT_EVERY: Duration = Duration::from_secs(2);
/// A little more than the minute after which a server stops waiting, so that its reason is shown.
const NO_PROGRESS: Duration = Duration::from_secs(65);

fn role_of(members: &[Member], id: u64) -> Option<MemberRole> {
    members
        .iter()
        .find(|member| member.id == id)
        .map(|member| member.role)
}

struct Watch<'a> {
    leader: Leader<'a>,
    id: u64,
    request: Option<Request>,
    /// Whether the member that was asked has dropped the request, with an unknown outcome.
    is_dropped: bool,
    last: Option<PendingChange>,
    moved_at: Instant,
    /// When the last line was printed.
    printed_at: Instant,
    /// When the present copy was first seen, and how many bytes it lacked then.
    first: Option<(Instant, u64)>,
}

/// Sends the request for a change of member `id`, and waits for its outcome.
pub(super) async fn change(
    leader: &Leader<'_>,
    id: u64,
    goal: Goal,
    (method, path): (&str, &str),
    body: &str,
) -> Result<(), Failed> {
    let mut watch = Watch::new(leader, id);
    watch.request = leader
        .status()
        .await
        .map(|status| Request::new(id, goal, status));
    let failed = tokio::select! {
        reply = leader.ask_within(Duration::MAX, method, path, body) => match reply {
            Ok(_) => return Ok(()),
            Err(failed) => failed,
        },
        outcome = watch.follow() => return outcome,
    };
    // The change outlives the leader that was asked.
    let is_pending = watch.last.is_some()
        && (matches!(failed.0, UNKNOWN | UNREACHABLE) || failed.1.contains(STILL_PENDING));
    watch.is_dropped = watch.request.is_some() && is_outcome_unknown(&failed.1);
    if is_pending || watch.is_dropped {
        return watch.follow().await;
    }
    Err(failed)
}

/// Cancels the pending change of member `id`, and returns the leader that has confirmed it.
pub(super) async fn cancel<'a>(leader: &Leader<'a>, id: u64) -> Result<Leader<'a>, Failed> {
    let before = leader.status().await;
    let path = format!("/api/v1/members/{id}/cancel");
    let Err(failed) = leader.ask("POST", &path).await else {
        return Ok(leader.clone());
    };
    let mut watch = Watch::new(leader, id);
    watch.request = before
        .filter(|_| is_outcome_unknown(&failed.1))
        .map(|status| Request::new(id, Goal::Cancellation, status));
    while watch.request.is_some() && watch.moved_at.elapsed() < NO_PROGRESS {
        sleep(ASK_EVERY).await;
        watch.ask().await;
        if let Some(is_made) = watch.is_made().await {
            return is_made.then_some(watch.leader).ok_or_else(not_made);
        }
    }
    Err(failed)
}

fn not_made() -> Failed {
    let why = "the leader changed, and the new one has not made the change: run the command again";
    Failed(1, why.into())
}

/// Waits for the change that an earlier command began, if it is still making `id` a voter.
pub(super) async fn resume(leader: &Leader<'_>, id: u64) -> Option<Result<(), Failed>> {
    let Members {
        pending, waiting, ..
    } = leader.members().await.ok()?;
    let is_new = waiting.iter().any(|applicant| applicant.id == id);
    let mut watch = Watch::new(leader, id);
    watch.last = Some(
        pending
            .into_iter()
            .find(|change| change.id == id && change.role == Some(MemberRole::Voter) && !is_new)?,
    );
    Some(watch.follow().await)
}

impl<'a> Watch<'a> {
    fn new(leader: &Leader<'a>, id: u64) -> Self {
        let now = Instant::now();
        Self {
            leader: leader.clone(),
            id,
            request: None,
            is_dropped: false,
            last: None,
            moved_at: now,
            printed_at: now,
            first: None,
        }
    }

    async fn follow(&mut self) -> Result<(), Failed> {
        let (id, mut has_leader) = (self.id, false);
        while self.moved_at.elapsed() < NO_PROGRESS {
            sleep(ASK_EVERY).await;
            let members = self.ask().await;
            has_leader = members.is_some();
            let Some(Members {
                members, pending, ..
            }) = members
            else {
                continue;
            };
            let role = role_of(&members, id);
            match (
                pending.into_iter().find(|change| change.id == id),
                &self.last,
            ) {
                (None, None) => match self.is_made().await {
                    Some(true) => return Ok(()),
                    // A member that has not replied may yet pass the request on.
                    Some(false) if self.is_dropped => return Err(not_made()),
                    _ => {}
                },
                (Some(now), last) if last.as_ref().is_none_or(|last| last.role == now.role) => {
                    self.note(now)
                }
                (None, Some(last)) if last.role == role => return Ok(()),
                _ => {
                    return Err(Failed(
                        1,
                        format!("the change of member {id} was cancelled"),
                    ));
                }
            }
        }
        Err(if has_leader && self.last.is_some() {
            Failed(1, still_pending(id))
        } else {
            let why = "timed out; `otterkeeper cluster status` shows whether the change was made";
            Failed(UNKNOWN, why.into())
        })
    }

    async fn is_made(&mut self) -> Option<bool> {
        let request = self.request.as_mut()?;
        request.is_made(&self.leader.status().await?)
    }

    /// The members according to the leader. If it no longer leads, the next call asks its
    /// successor.
    async fn ask(&mut self) -> Option<Members> {
        let reply = timeout(ASK_LIMIT, self.leader.members())
            .await
            .ok()
            .and_then(Result::ok);
        let reply = reply.filter(|all| {
            all.members
                .iter()
                .any(|member| member.leads && Some(member.id) == self.leader.id)
        });
        if reply.is_none()
            && let Some(next) = self.leader.successor().await
        {
            self.leader = next;
        }
        reply
    }

    fn note(&mut self, now: PendingChange) {
        let was_blocked = self
            .last
            .as_ref()
            .is_some_and(|last| !last.unreachable.is_empty());
        if !now.unreachable.is_empty() && !was_blocked {
            errln!("member {} {}", self.id, outlook(&now));
        }
        let position = |change: &PendingChange| (change.matched, change.copied_bytes);
        if self.last.as_ref().map(position) != Some(position(&now)) {
            self.moved_at = Instant::now();
        }
        if let Some((copied, total)) = now.copied_bytes.zip(now.total_bytes) {
            self.print(copied, total);
        }
        self.last = Some(now);
    }

    fn print(&mut self, copied: u64, total: u64) {
        // Use the rate at which the gap closes, which accounts for the writes that continue
        // meanwhile.
        let missing = total.saturating_sub(copied);
        self.first.take_if(|(_, then)| missing > *then);
        let (since, then) = *self.first.get_or_insert((Instant::now(), missing));
        if self.printed_at.elapsed() < PRINT_EVERY {
            return;
        }
        self.printed_at = Instant::now();
        let left = (then > missing).then(|| {
            since
                .elapsed()
                .mul_f64(missing as f64 / (then - missing) as f64)
        });
        let left = left.map_or_else(String::new, |left| {
            format!(", about {} left", HumanDuration(left))
        });
        errln!(
            "member {} has copied {} of {}{left}",
            self.id,
            HumanBytes(copied),
            HumanBytes(total)
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_promotion_names_both_conditions() {
        let change = PendingChange {
            role: Some(MemberRole::Voter),
            unreachable: vec![2],
            ..PendingChange::default()
        };
        assert_eq!(
            outlook(&change),
            "becomes a voter once it has caught up and the new voters have a majority, but the \
             leader cannot reach member 2"
        );
    }
}
