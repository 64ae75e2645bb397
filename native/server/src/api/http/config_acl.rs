//! The ACL of `/zookeeper/config`, which names administrators.

use core::time::Duration;

use otterkeeper_node::node::View;
use otterkeeper_node::request::{Acl, Identity, Op};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::service::{acl, path};
use tokio::time::sleep;

use super::input::Caller;
use super::refusal::Refusal;
use super::v1::visit::Visit;
use crate::driver::NodeHandle;
use crate::storage::new_cluster::is_inherited;

const POLL: Duration = Duration::from_millis(10);
/// The pause after a failed repair, each of which adds a session to the log.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// The maximum number of entries that the status lists.
const WRITERS_LISTED: usize = 100;

/// The entries that grant any of these permissions.
fn granting(machine: &Machine, permissions: u32) -> Vec<Acl> {
    let open = [Acl::open()];
    let list = machine.stored_at(path::CONFIG).and_then(|znode| znode.acl);
    let entries = list.unwrap_or(&open).iter();
    entries
        .filter(|entry| entry.perms & permissions != 0)
        .cloned()
        .collect()
}

/// Whether a client's credentials are the reason that it may write the znode. `world` and `ip`
/// entries do not count, because they also match a client with a made-up password.
pub(super) fn names_administrator(machine: &Machine, ids: &[Identity]) -> bool {
    let mut entries = granting(machine, Acl::WRITE);
    entries.retain(|entry| !matches!(&*entry.scheme, "world" | "ip"));
    let is_named = |id: &Identity| {
        entries
            .iter()
            .any(|entry| entry.scheme == id.scheme && entry.id == id.id)
    };
    ids.iter().any(|id| id.scheme == acl::SUPER || is_named(id))
}

/// The entries that may write the znode or change its ACL, without password hashes.
pub(super) fn writers(machine: &Machine, shows_names: bool) -> Vec<String> {
    let entries = acl::masked(&granting(machine, Acl::WRITE | Acl::ADMIN));
    let text = |mut entry: Acl| {
        if !shows_names && entry.scheme != "world" {
            entry.id = "(hidden)".into();
        }
        acl::text(&[entry])
    };
    entries.into_iter().take(WRITERS_LISTED).map(text).collect()
}

/// Makes the znode read-only if an import by 0.1.1 or 0.1.2 left it open, so that any client could
/// make itself an administrator. The repair is an ordinary `setACL`, which every release applies.
pub(crate) async fn repair(node: NodeHandle) {
    while !node.with_view(|view| view.machine().initialised()) {
        sleep(POLL).await;
    }
    while node.with_view(is_as_imported) {
        if !node.with_view(accepts_repair) {
            sleep(POLL).await;
            continue;
        }
        match make_read_only(&node).await {
            Ok(()) => {
                tracing::warn!("/zookeeper/config was open to everyone, and is now read-only")
            }
            // Another member was faster.
            Err(_) if !node.with_view(is_as_imported) => {}
            Err(Refusal { message, .. }) => {
                tracing::warn!("cannot make /zookeeper/config read-only yet: {message}");
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

fn accepts_repair(view: View<'_>) -> bool {
    let machine = view.machine();
    view.outage().is_none() && !machine.is_mirror() && machine.accepts_sessionless_writes()
}

fn is_as_imported(view: View<'_>) -> bool {
    let znode = view.machine().stored_at(path::CONFIG);
    is_inherited(view.applied())
        && znode.is_some_and(|znode| znode.acl.is_none() && znode.stat.aversion == 0)
}

async fn make_read_only(node: &NodeHandle) -> Result<(), Refusal> {
    // `enforce-auth` applies to this write too.
    let schemes = node.with_view(|view| view.settings().enforce_auth.clone());
    let own = |scheme| Identity {
        scheme,
        id: "otterkeeper".into(),
    };
    let caller = Caller {
        address: String::new(),
        verified: schemes.into_iter().map(own).collect(),
        proofs: Vec::new(),
    };
    let set_acl = Op::SetAcl {
        path: path::CONFIG.into(),
        acl: acl::read_only(),
        // An ACL that an operator sets meanwhile takes precedence.
        version: 0,
    };
    let mut visit = Visit::open(node.clone(), caller).await?;
    let reply = visit.write(set_acl, None).await?;
    reply
        .result
        .map(drop)
        .map_err(|error| Refusal::of(error, path::CONFIG))
}
