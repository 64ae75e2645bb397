//! Logs membership changes.

use core::cell::RefCell;

use otterkeeper_node::members::{Configuration, Member, MemberRole};

/// The last configuration that was logged.
#[derive(Default)]
pub(crate) struct ChangeLog(RefCell<Configuration>);

impl ChangeLog {
    /// Logs how an applied configuration differs from the previous one, once a change is complete.
    pub(crate) fn note(&self, configuration: &Configuration) {
        if !configuration.is_joint() {
            let logged = self.0.replace(configuration.clone());
            for message in differences(&logged, configuration) {
                tracing::info!("{message}");
            }
        }
    }
}

/// What has changed between two configurations, a sentence for each member.
fn differences(before: &Configuration, after: &Configuration) -> Vec<String> {
    let of = |member: &Member| {
        let id = member.id;
        let role = match member.role {
            MemberRole::Learner => "learner",
            _ => "voter",
        };
        // The first member of a restored cluster has no address yet.
        let at = if member.address.is_empty() {
            ""
        } else {
            " at "
        };
        let joins = format!(
            "member {id} joined the cluster as a {role}{at}{}",
            member.address
        );
        match before.member(id) {
            None => Some(joins),
            Some(had) if had.replica != member.replica => Some(joins),
            Some(had) if had.address.is_empty() && !member.address.is_empty() => Some(joins),
            Some(had) if had.role != member.role => Some(format!("member {id} is now a {role}")),
            Some(had) if had.address != member.address => Some(format!(
                "member {id} has moved from {} to {}",
                had.address, member.address
            )),
            Some(had) if had.clients != member.clients => {
                Some(format!("member {id} serves clients at {}", member.clients))
            }
            Some(_) => None,
        }
    };
    let has_left = |member: &&Member| after.member(member.id).is_none();
    let left = before.members().iter().filter(has_left);
    let left = left.map(|member| format!("member {} was removed from the cluster", member.id));
    left.chain(after.members().iter().filter_map(of)).collect()
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::{NodeId, ReplicaId};

    use super::*;

    fn configuration(members: &[(u64, u128, &str, MemberRole)]) -> Configuration {
        let member = |(id, replica, address, role): &(u64, u128, &str, MemberRole)| Member {
            id: NodeId(*id),
            replica: ReplicaId(*replica),
            address: (*address).to_owned(),
            clients: String::new(),
            role: *role,
        };
        Configuration::new(members.iter().map(member).collect())
    }

    #[test]
    fn each_change_of_a_member_has_a_message() {
        use MemberRole::{Learner, Voter};
        let before = [
            (1, 1, "a:1", Voter),
            (2, 2, "b:1", Learner),
            (3, 3, "c:1", Voter),
            (4, 4, "d:1", Voter),
        ];
        let before = configuration(&before);
        let after = [
            (1, 1, "a:2", Voter),
            (2, 2, "b:1", Voter),
            (4, 5, "d:1", Learner),
        ];
        let expected = [
            "member 3 was removed from the cluster",
            "member 1 has moved from a:1 to a:2",
            "member 2 is now a voter",
            "member 4 joined the cluster as a learner at d:1",
        ];
        assert_eq!(differences(&before, &configuration(&after)), expected);
        assert!(differences(&before, &before).is_empty());
    }
}
