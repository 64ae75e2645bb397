//! A node that requires a login of all clients.

use super::*;
use crate::request::Identity;

fn demanding() -> Alone {
    Alone::with(|config| config.enforce_auth = vec!["x509".into()])
}

fn identify(alone: &mut Alone, conn: ConnId) {
    let identity = Identity {
        scheme: "x509".into(),
        id: "CN=otter".into(),
    };
    alone.step(vec![NodeInput::ClientIdentified { conn, identity }]);
}

#[test]
fn a_request_without_a_login_is_refused_and_closes_the_connection() {
    let mut alone = demanding();
    let (conn, ..) = alone.open();
    let refused = alone.ask(conn, write("create /a"));
    assert_eq!(refused, Err(Error::SessionClosedRequireSaslAuth));
    assert!(matches!(alone.heard[..], [Heard::Bye(..)]));
}

#[test]
fn an_identity_that_the_driver_has_verified_is_a_login() {
    let mut alone = demanding();
    let (conn, ..) = alone.open();
    identify(&mut alone, conn);
    assert!(alone.ask(conn, write("create /a")).is_ok());
    let (scheme, proof) = ("x509".into(), Bytes::new());
    assert!(alone.ask(conn, Request::Auth { scheme, proof }).is_ok());
}

/// A server accepts long messages only from such a connection.
#[test]
fn a_connection_is_admitted_once_it_has_a_session_and_a_login() {
    let mut alone = demanding();
    let conns = [alone.dial(), alone.open().0, alone.open().0];
    identify(&mut alone, conns[0]);
    identify(&mut alone, conns[2]);
    let admitted = conns.map(|conn| alone.node().view().is_admitted(conn));
    assert_eq!(admitted, [false, false, true]);
}
