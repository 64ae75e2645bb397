//! One client keeps changing an ACL, while others create znodes that inherit it.

use core::net::Ipv4Addr;
use core::time::Duration;

use otterkeeper_client::request::{Acl, Op, Read, ReadKind, Request, Response};
use otterkeeper_client::{Client, CreateMode};
use tokio::time::sleep;

use super::Worker;
use crate::nemesis::history::Colour;
use crate::nemesis::order::Heir;

pub(super) const PARENT: &str = "/inherited";

/// A list that permits everything without being the open one, and shows its number as an address.
fn numbered_acl(number: u32) -> Vec<Acl> {
    let (scheme, id) = ("ip".into(), Ipv4Addr::from(number).to_string());
    let world = |perms| Acl {
        perms,
        ..Acl::open()
    };
    let marker = Acl {
        perms: Acl::READ,
        scheme,
        id,
    };
    vec![world(Acl::ALL - Acl::ADMIN), world(Acl::ADMIN), marker]
}

fn number_of(acl: &[Acl]) -> u32 {
    let marker = acl.iter().find(|entry| entry.scheme == "ip");
    marker
        .and_then(|entry| entry.id.parse::<Ipv4Addr>().ok())
        .map_or(0, u32::from)
}

impl Worker {
    pub(super) async fn change_acls(&mut self, client: &Client) {
        for number in 1.. {
            if self.must_stop() {
                return;
            }
            let (path, acl, version) = (PARENT.into(), numbered_acl(number), -1);
            // The data is set too, because no field of a Stat has the zxid of an ACL.
            let change = client.transaction().with(Op::SetAcl { path, acl, version });
            let results = change.set(PARENT, "", None).commit().await;
            if let Ok([_, Response::Stat(stat)]) = results.as_deref() {
                self.notes.order.acls.push((number, stat.mzxid.0));
            }
            sleep(Duration::from_millis(self.rng.between(5, 30))).await;
        }
    }

    /// Creates znodes in turn with our client and over HTTP, and records what they have inherited.
    pub(super) async fn inherit(&mut self, client: &Client) {
        for number in 0_usize.. {
            if self.must_stop() {
                return;
            }
            let (called, path) = (self.history.now(), format!("{PARENT}/{number}"));
            // The read below shows whether the create has succeeded.
            if number.is_multiple_of(2) {
                let create = Op::create(&path, None, CreateMode::Persistent).inheriting();
                let _ = client.call(Request::Write(create)).await;
            } else {
                self.http(number / 2, ("PUT", &path), None, String::new())
                    .await;
            }
            let reply = client
                .call(Request::Latest(Read::new(ReadKind::Acl, &path)))
                .await;
            if let Ok(Ok(Response::Acl { acl, stat })) = reply.map(|reply| reply.result) {
                let (czxid, acl) = (stat.czxid.0, number_of(&acl));
                self.notes.order.heirs.push(Heir { called, czxid, acl });
                self.note_call(called, Colour::Done, &format!("{path} inherits ACL {acl}"));
                let _ = client.delete(&path, None).await;
            }
            sleep(Duration::from_millis(self.rng.between(10, 50))).await;
        }
    }
}
