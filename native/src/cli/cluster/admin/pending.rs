//! Waits for a membership change for as long as it makes progress, even across leaders.

use core::time::Duration;

use indicatif::{HumanBytes, HumanDuration};
use otterkeeper_api::members::{Member, Members, PendingChange, STILL_PENDING, still_pending};
use otterkeeper_api::names::MemberRole;
use tokio::time::{Instant, sleep, timeout};

use super::leader::Leader;
use super::operator::Failed;
use crate::cli::console::failure::UNREACHABLE;

const ASK_EVERY: Duration = Duration::from_millis(500);
const ASK_LIMIT: Duration = Duration::from_secs(2);
const PRINT_EVERY: Duration = Duration::from_secs(2);
/// A little more than the minute after which a server stops waiting, so that its reason is shown.
const NO_PROGRESS: Duration = Duration::from_secs(65);
/// Below this feature level, a list of members does not show whether a change is complete.
const PENDING_LEVEL: u32 = 4;

/// A change that was asked for. No role means that the server is not a member.
#[derive(Clone, Copy)]
struct Request {
    leader: Option<u64>,
    before: Option<MemberRole>,
    goal: Option<MemberRole>,
}

impl Request {
    /// Whether a later leader shows the change as made. The one that was asked may never reply,
    /// for example if it was removed while it was cut off.
    fn is_completed_by(self, leader: Option<u64>, role: Option<MemberRole>) -> bool {
        leader != self.leader && role == self.goal && role != self.before
    }
}

fn role_of(members: &[Member], id: u64) -> Option<MemberRole> {
    members.iter().find(|it| it.id == id).map(|it| it.role)
}

struct Watch<'a> {
    leader: Leader<'a>,
    id: u64,
    request: Option<Request>,
    last: Option<PendingChange>,
    moved_at: Instant,
    /// When the last line was printed.
    printed_at: Instant,
    /// When the present copy was first seen, and how many bytes it lacked then.
    first: Option<(Instant, u64)>,
}

/// Sends the request that gives member `id` the role `goal`, or removes it, and waits for that.
pub(super) async fn change(
    leader: &Leader<'_>,
    id: u64,
    goal: Option<MemberRole>,
    path: &str,
) -> Result<(), Failed> {
    let mut watch = Watch::new(leader, id);
    if leader.level >= Some(PENDING_LEVEL)
        && let Ok(Ok(all)) = timeout(ASK_LIMIT, leader.members()).await
    {
        watch.request = Some(Request {
            leader: leader.id,
            before: role_of(&all.members, id),
            goal,
        });
    }
    let method = if goal.is_some() { "POST" } else { "DELETE" };
    let failed = tokio::select! {
        reply = leader.ask_within(Duration::MAX, method, path) => match reply {
            Ok(_) => return Ok(()),
            Err(failed) => failed,
        },
        outcome = watch.follow() => return outcome,
    };
    // The change outlives the leader that was asked.
    if watch.last.is_some() && (failed.0 == UNREACHABLE || failed.1.contains(STILL_PENDING)) {
        return watch.follow().await;
    }
    Err(failed)
}

/// Waits for the change that an earlier command began, if it is still making `id` a voter.
pub(super) async fn resume(leader: &Leader<'_>, id: u64) -> Option<Result<(), Failed>> {
    let Members {
        pending, waiting, ..
    } = leader.members().await.ok()?;
    let is_new = waiting.iter().any(|it| it.id == id);
    let mut watch = Watch::new(leader, id);
    watch.last = Some(
        pending
            .into_iter()
            .find(|it| it.id == id && it.role == Some(MemberRole::Voter) && !is_new)?,
    );
    Some(watch.follow().await)
}

/// What will happen to a member, and what that waits for.
pub(super) fn outlook(change: &PendingChange) -> String {
    let (what, condition) = match change.role {
        Some(role) => (format!("becomes a {role}"), "it has caught up"),
        None => (
            "is removed".into(),
            "the members that are joining have caught up",
        ),
    };
    if change.unreachable.is_empty() {
        return format!("{what} once {condition}");
    }
    let down = Vec::from_iter(change.unreachable.iter().map(u64::to_string)).join(" and member ");
    // Starting the voter is not enough if the learner is stuck too.
    let also = if change.role.is_some() {
        "it has caught up and "
    } else {
        ""
    };
    format!(
        "{what} once {also}the new voters have a majority, but the leader cannot reach member {down}"
    )
}

impl<'a> Watch<'a> {
    fn new(leader: &Leader<'a>, id: u64) -> Self {
        let now = Instant::now();
        Self {
            leader: leader.clone(),
            id,
            request: None,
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
            let is_completed = self
                .request
                .is_some_and(|it| it.is_completed_by(self.leader.id, role));
            match (pending.into_iter().find(|it| it.id == id), &self.last) {
                (None, None) if is_completed => return Ok(()),
                (None, None) => {}
                (Some(now), last) if last.as_ref().is_none_or(|it| it.role == now.role) => {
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
            Failed(UNREACHABLE, why.into())
        })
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
                .any(|it| it.leads && Some(it.id) == self.leader.id)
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
            .is_some_and(|it| !it.unreachable.is_empty());
        if !now.unreachable.is_empty() && !was_blocked {
            eprintln!("member {} {}", self.id, outlook(&now));
        }
        let position = |it: &PendingChange| (it.matched, it.copied_bytes);
        if self.last.as_ref().map(position) != Some(position(&now)) {
            self.moved_at = Instant::now();
        }
        if let Some((copied, total)) = now.copied_bytes.zip(now.total_bytes) {
            self.print(copied, total);
        }
        self.last = Some(now);
    }

    fn print(&mut self, copied: u64, total: u64) {
        // The rate at which the gap closes allows for the writes that go on meanwhile.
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
        let left = left.map_or_else(String::new, |it| {
            format!(", about {} left", HumanDuration(it))
        });
        eprintln!(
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
    fn only_a_new_role_under_a_new_leader_completes_a_request() {
        let (voter, learner) = (Some(MemberRole::Voter), Some(MemberRole::Learner));
        let request = |before, goal| Request {
            leader: Some(1),
            before,
            goal,
        };
        assert!(request(voter, None).is_completed_by(Some(2), None));
        assert!(!request(voter, None).is_completed_by(Some(1), None));
        assert!(!request(None, voter).is_completed_by(Some(2), learner));
        // A replacement looks the same before and after, and so does an unknown member.
        assert!(!request(voter, voter).is_completed_by(Some(2), voter));
        assert!(!request(None, None).is_completed_by(Some(2), None));
    }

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
