//! What an operator can do to the real cluster, as requests of its HTTP API.

use otterkeeper_api::members::{NewMember, NextLeader};
use otterkeeper_sim::base::id::NodeId;

use super::json::{Reply, body};

/// An operation that has started.
pub struct Task {
    pub operation: Operation,
    /// `None` while the operation runs. A success holds the message to show.
    pub result: Option<Reply<String>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operation {
    /// Transfers leadership to this member.
    Transfer(NodeId),
    Promote(NodeId),
    Remove(NodeId),
    /// Adds a member with this URL, as a learner or with a vote.
    Add {
        id: NodeId,
        url: String,
        learner: bool,
    },
    Backup,
    SaveRecording,
    /// Ends the session with this ID.
    EndSession(String),
}

impl Operation {
    /// The translation key of the operation's name.
    pub const fn key(&self) -> &'static str {
        match self {
            Self::Transfer(_) => "live-transfer",
            Self::Promote(_) => "live-promote",
            Self::Remove(_) => "live-remove",
            Self::Add { .. } => "live-add",
            Self::Backup => "live-backup",
            Self::SaveRecording => "live-flight-save",
            Self::EndSession(_) => "live-end",
        }
    }

    /// The ID of the member or the session that it is about.
    pub fn subject(&self) -> String {
        match self {
            Self::Transfer(id) | Self::Promote(id) | Self::Remove(id) | Self::Add { id, .. } => {
                id.to_string()
            }
            Self::EndSession(id) => id.clone(),
            Self::Backup | Self::SaveRecording => String::new(),
        }
    }

    /// Adds a member as the form describes it. `scheme` is for an address without one.
    ///
    /// # Errors
    /// Returns the translation key of a message that names the invalid field.
    pub fn add(id: &str, address: &str, scheme: &str, learner: bool) -> Result<Self, &'static str> {
        let id = id
            .trim()
            .parse()
            .ok()
            .filter(|id| *id <= NodeId::MAX_SERVER_ID);
        let (id, address) = (NodeId::of_server(id.ok_or("live-bad-id")?), address.trim());
        let scheme = if address.contains("://") { "" } else { scheme };
        let url = format!("{scheme}{address}");
        Ok(Self::Add { id, url, learner })
    }

    /// Method, path and body; `None` for a recording, which takes a request per member.
    pub fn request(&self) -> Option<(&'static str, String, String)> {
        let member = |id: &NodeId| format!("api/v1/members/{id}");
        Some(match self {
            Self::Transfer(id) => {
                let id = Some(id.server_id());
                ("POST", "api/v1/leader".into(), body(&NextLeader { id }))
            }
            Self::Promote(id) => ("POST", member(id) + "/promote", String::new()),
            Self::Remove(id) => ("DELETE", member(id), String::new()),
            Self::Add { id, url, learner } => {
                let new = NewMember {
                    url: url.clone(),
                    learner: *learner,
                    force: false,
                };
                ("PUT", member(id), body(&new))
            }
            Self::EndSession(id) => ("DELETE", format!("api/v1/sessions/{id}"), String::new()),
            Self::Backup => ("POST", "api/v1/backup".into(), String::new()),
            Self::SaveRecording => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_requests_of_the_api() {
        let body = "{\"url\":\"wss://10.0.0.4:8080\",\"learner\":true}";
        for address in ["10.0.0.4:8080", "wss://10.0.0.4:8080", " 10.0.0.4:8080 "] {
            let add = Operation::add("4 ", address, "wss://", true).unwrap();
            let (method, path, sent) = add.request().unwrap();
            assert_eq!((method, &*path, &*sent), ("PUT", "api/v1/members/4", body));
        }
        assert_eq!(Operation::add("four", "a:1", "", true), Err("live-bad-id"));
        let (_, path, body) = Operation::Transfer(NodeId(2)).request().unwrap();
        assert_eq!((&*path, &*body), ("api/v1/leader", "{\"id\":2}"));
    }
}
