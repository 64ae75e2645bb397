//! What an operator can do to the real cluster, as requests of its HTTP API.

use otterkeeper_api::members::{NewMember, NextLeader};
use otterkeeper_sim::base::id::NodeId;

use super::json::body;

/// An operation, which waits for its confirmation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operation {
    /// The member is to lead.
    Transfer(NodeId),
    Promote(NodeId),
    Remove(NodeId),
    /// Adds a member with this address, as a learner or with a vote.
    Add {
        id: NodeId,
        address: String,
        learner: bool,
    },
    Backup,
    /// Ends the session with this ID.
    EndSession(String),
}

impl Operation {
    /// The key of the text that says what it will do.
    pub const fn key(&self) -> &'static str {
        match self {
            Self::Transfer(_) => "live-transfer-will",
            Self::Promote(_) => "live-promote-will",
            Self::Remove(_) => "live-remove-will",
            Self::Add { learner: true, .. } => "live-learner-will",
            Self::Add { .. } => "live-add-will",
            Self::Backup => "live-backup-will",
            Self::EndSession(_) => "live-end-will",
        }
    }

    pub const fn member(&self) -> u64 {
        match self {
            Self::Transfer(id) | Self::Promote(id) | Self::Remove(id) | Self::Add { id, .. } => {
                id.0
            }
            Self::Backup | Self::EndSession(_) => 0,
        }
    }

    /// Method, path and body.
    pub fn request(&self) -> (&'static str, String, String) {
        let member = |id: &NodeId| format!("api/v1/members/{id}");
        match self {
            Self::Transfer(id) => (
                "POST",
                "api/v1/leader".into(),
                body(&NextLeader { id: Some(id.0) }),
            ),
            Self::Promote(id) => ("POST", member(id) + "/promote", String::new()),
            Self::Remove(id) => ("DELETE", member(id), String::new()),
            Self::Add {
                id,
                address,
                learner,
            } => {
                // Quotes and backslashes cannot be part of an address.
                let address = address.replace(['"', '\\'], "");
                let scheme = if address.contains("://") { "" } else { "ws://" };
                let new = NewMember {
                    url: format!("{scheme}{address}"),
                    learner: *learner,
                    force: false,
                };
                ("PUT", member(id), body(&new))
            }
            Self::EndSession(id) => ("DELETE", format!("api/v1/sessions/{id}"), String::new()),
            Self::Backup => ("POST", "api/v1/backup".into(), String::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_requests_of_the_api() {
        let add = |address: &str| Operation::Add {
            id: NodeId(4),
            address: address.to_owned(),
            learner: true,
        };
        let body = "{\"url\":\"ws://10.0.0.4:8080\",\"learner\":true}";
        for address in ["10.0.0.4:8080", "ws://10.0.0.4:8080", "10.0.0.4\":8080"] {
            let (method, path, sent) = add(address).request();
            assert_eq!((method, &*path), ("PUT", "api/v1/members/4"));
            assert_eq!(sent, body);
        }
        let (_, path, body) = Operation::Transfer(NodeId(2)).request();
        assert_eq!((&*path, &*body), ("api/v1/leader", "{\"id\":2}"));
    }
}
