//! Methods of [`Connection`] for SASL. No mechanism is negotiated: the client's first token shows
//! which one it uses.

use core::fmt::Display;
use core::future::Future;
use core::mem;
use core::pin::Pin;
use core::task::{Context, Poll};
use std::sync::Arc;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::node::CloseReason;
use otterkeeper_node::request::Error;

use super::outbox::Phase;
use super::{Connection, Stage};
use crate::api::zookeeper::decode::op;
use crate::api::zookeeper::encode;
use crate::api::zookeeper::sasl::{Conversation, Failed, Step};
use crate::security::login::kerberos;
use crate::storage::identity::RandomId;
use crate::telemetry::incidents::{Incident, note};

type Check = Pin<Box<dyn Future<Output = Result<kerberos::Step, kerberos::Failure>>>>;

/// The state of a connection's single SASL login.
pub(super) enum Sasl {
    Digest(Conversation),
    /// A Kerberos client must send its next token.
    Kerberos(Box<kerberos::Login>),
    /// Another thread checks the token of the packet with this xid. Later packets wait.
    Checking(i32, Check),
}

impl Sasl {
    pub(super) const NEW: Self = Self::Digest(Conversation::New);
    const OVER: Self = Self::Digest(Conversation::Over);

    pub(super) const fn is_checking(&self) -> bool {
        matches!(self, Self::Checking(..))
    }
}

/// A random nonce for one SASL conversation; `None` if the system has no entropy.
fn nonce() -> Option<String> {
    Some(RandomId::draw().ok()?.to_string())
}

impl Connection {
    /// Handles one token. The identity that a login proves applies to all later requests.
    pub(super) fn converse(&mut self, id: ConnId, xid: i32, token: &[u8]) {
        let login = match mem::replace(&mut self.sasl, Sasl::OVER) {
            Sasl::Digest(Conversation::New) if kerberos::begins_login(token) => None,
            Sasl::Digest(conversation) => return self.digest_step(id, xid, conversation, token),
            Sasl::Kerberos(login) => Some(*login),
            Sasl::Checking(..) => return self.fail(id, xid, "it sent an unexpected token"),
        };
        let Some(acceptor) = &self.security.logins.acceptor else {
            let why = "it uses Kerberos, and this server has no --kerberos-keytab";
            return self.fail(id, xid, why);
        };
        let check = Arc::clone(acceptor).take(login, token.to_vec());
        self.sasl = Sasl::Checking(xid, Box::pin(check));
    }

    fn digest_step(&mut self, id: ConnId, xid: i32, mut conversation: Conversation, token: &[u8]) {
        let step = conversation.take(token, nonce, &self.security.secrets.read().users);
        match step {
            Ok(Step::Challenge(token)) => self.go_on(id, xid, Some(token.as_bytes())),
            Ok(Step::Done { token, user }) => self.log_in(id, xid, user, Some(token.as_bytes())),
            Err(Failed) => self.fail(id, xid, "its DIGEST-MD5 response matches no --sasl-user"),
        }
        self.sasl = Sasl::Digest(conversation);
    }

    /// Answers a Kerberos token if its check has ended, and returns whether it has.
    pub(super) fn poll_login(&mut self, cx: &mut Context<'_>) -> bool {
        let (Stage::Open(id), Sasl::Checking(xid, check)) = (self.stage, &mut self.sasl) else {
            return false;
        };
        let (xid, Poll::Ready(step)) = (*xid, check.as_mut().poll(cx)) else {
            return false;
        };
        self.sasl = Sasl::OVER;
        if self.out.borrow().phase != Phase::Open {
            return true;
        }
        match step {
            Ok(kerberos::Step::Challenge(token, login)) => {
                self.sasl = Sasl::Kerberos(Box::new(login));
                self.go_on(id, xid, Some(&token));
            }
            // Java's client waits for a last reply without a token.
            Ok(kerberos::Step::Done(user)) => self.log_in(id, xid, user, None),
            Err(failure) => self.fail(id, xid, failure),
        }
        true
    }

    fn go_on(&self, id: ConnId, xid: i32, token: Option<&[u8]>) {
        self.answer(id, xid, op::SASL, encode::sasl(Ok(token)), None);
    }

    fn log_in(&self, id: ConnId, xid: i32, user: String, token: Option<&[u8]>) {
        for identity in self.security.logins.sasl_identities(user) {
            self.server.node.identify(id, identity);
        }
        self.go_on(id, xid, token);
    }

    fn fail(&self, id: ConnId, xid: i32, why: impl Display) {
        note(Incident::FailedLogin, || {
            format!("the SASL login of {} failed: {why}", self.address)
        });
        let is_required = self.server.node.with_view(|view| {
            let mut schemes = view.settings().enforce_auth.iter();
            schemes.any(|scheme| scheme == "sasl")
        });
        let error = if is_required {
            Error::SessionClosedRequireSaslAuth
        } else if self.security.logins.keeps_failed {
            return self.go_on(id, xid, None);
        } else {
            Error::AuthFailed
        };
        let close = Some(CloseReason::AuthFailed);
        self.answer(id, xid, op::SASL, encode::sasl(Err(error)), close);
    }
}
