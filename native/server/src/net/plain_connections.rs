//! The connections that only `--allow-plain` lets in, so that an operator can see when that flag is
//! safe to remove.

use std::collections::BTreeSet;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use otterkeeper_node::base::id::NodeId;

/// Limit on the members that are remembered, because anyone can send a handshake.
const MEMBERS: usize = 1_024;

/// A remote IP:PORT and its socket. One address can be connected to several ports of this server.
type Connection = (String, RawFd);

#[derive(Clone, Default)]
pub(crate) struct Plain(Arc<Mutex<Known>>);

#[derive(Default)]
struct Known {
    connections: BTreeSet<Connection>,
    /// The members whose last handshake lacked TLS, the secret or a member's certificate.
    members: BTreeSet<NodeId>,
}

/// Keeps a connection listed until it is dropped.
pub(crate) struct Listed {
    plain: Plain,
    connection: Connection,
}

impl Plain {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn list(&self, address: &str, socket: RawFd) -> Listed {
        let connection = (address.to_owned(), socket);
        self.known().connections.insert(connection.clone());
        let plain = self.clone();
        Listed { plain, connection }
    }

    /// The remote addresses of the listed connections.
    pub(crate) fn addresses(&self) -> BTreeSet<String> {
        let known = self.known();
        known
            .connections
            .iter()
            .map(|(address, _)| address.clone())
            .collect()
    }

    pub(crate) fn note_handshake(&self, member: NodeId, is_protected: bool) {
        let members = &mut self.known().members;
        if is_protected {
            members.remove(&member);
        } else if members.len() < MEMBERS {
            members.insert(member);
        }
    }

    /// The members whose last handshake was not protected. They may have disconnected since.
    pub(crate) fn members(&self) -> Vec<NodeId> {
        self.known().members.iter().copied().collect()
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        self.plain.known().connections.remove(&self.connection);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_listed_until_its_last_connection_ends() {
        let plain = Plain::default();
        let (first, second) = (
            plain.list("10.0.0.7:5000", 8),
            plain.list("10.0.0.7:5000", 9),
        );
        drop(first);
        assert!(plain.addresses().contains("10.0.0.7:5000"));
        drop(second);
        assert!(plain.addresses().is_empty());
    }
}
