//! DIGEST-MD5 (RFC 2831) in the form that ZooKeeper's clients use: service `zookeeper`, host
//! `zk-sasl-md5`, quality of protection `auth`. Each connection has one conversation, whose outcome
//! is the name of the user.

use crate::security::Users;
use core::mem;
use std::collections::BTreeMap;

use md5::{Digest, Md5};

/// Realm and host that ZooKeeper's clients expect.
const HOST: &str = "zk-sasl-md5";
/// Limit on the length of a client's token in bytes. Valid ones have about 300.
const TOKEN_LIMIT: usize = 4_096;

/// Authentication has failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Failed;

/// The server's next step in a conversation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// A challenge that requires the user's password.
    Challenge(String),
    /// The user is authenticated. The token proves that the server knows the password too.
    Done { token: String, user: String },
}

/// One attempt to authenticate. The first token may have any contents, as in ZooKeeper.
#[derive(Default)]
pub(super) enum Conversation {
    #[default]
    /// No token has been received.
    New,
    /// The client must answer the challenge with this nonce.
    Asked(String),
    /// The conversation has ended.
    Over,
}

impl Conversation {
    /// Handles the client's next token. `nonce` supplies a fresh one.
    ///
    /// # Errors
    /// If authentication fails. The conversation has ended then.
    pub(super) fn take(
        &mut self,
        token: &[u8],
        nonce: impl FnOnce() -> Option<String>,
        users: &Users,
    ) -> Result<Step, Failed> {
        // Each nonce allows one attempt.
        let nonce = match mem::replace(self, Self::Over) {
            Self::New => {
                let nonce = nonce().ok_or(Failed)?;
                let challenge =
                    format!("realm=\"{HOST}\",nonce=\"{nonce}\",charset=utf-8,algorithm=md5-sess");
                *self = Self::Asked(nonce);
                return Ok(Step::Challenge(challenge));
            }
            Self::Asked(nonce) => nonce,
            Self::Over => return Err(Failed),
        };
        let text = core::str::from_utf8(token).map_err(|_| Failed)?;
        let fields = (token.len() <= TOKEN_LIMIT).then(|| fields(text)).flatten();
        let fields = fields.ok_or(Failed)?;
        let field = |name| fields.get(name).map(String::as_str);
        let user = field("username").ok_or(Failed)?;
        let uri = field("digest-uri").ok_or(Failed)?;
        let right = field("nonce") == Some(&nonce)
            && field("realm").unwrap_or_default() == HOST
            && field("qop").unwrap_or("auth") == "auth"
            && field("nc") == Some("00000001")
            && field("authzid").is_none_or(|authzid| authzid == user)
            && uri.split('/').next() == Some("zookeeper");
        let password = users.get(user).ok_or(Failed)?;
        let secrets = secrets(user, password);
        let proof = Proof {
            nonce: &nonce,
            cnonce: field("cnonce").ok_or(Failed)?,
            uri,
            authzid: field("authzid"),
        };
        let response = field("response").ok_or(Failed)?;
        let fits = |secret: &&Secret| is_same(&proof.response(secret, "AUTHENTICATE"), response);
        let secret = secrets.iter().find(fits).filter(|_| right).ok_or(Failed)?;
        Ok(Step::Done {
            token: format!("rspauth={}", proof.response(secret, "")),
            user: user.to_owned(),
        })
    }
}

/// Whether a token answers a challenge of a server with one user. The fuzzers call this.
#[must_use]
pub fn read_sasl_token(token: &[u8]) -> bool {
    let users = [("otter".into(), "raft".into())].into();
    let mut conversation = Conversation::Asked("nonce".into());
    conversation.take(token, || None, &users).is_ok()
}

/// The hash of user, realm and password.
type Secret = [u8; 16];

/// The RFC and Java hash a name or password in Latin-1 if it fits. Python's clients always hash
/// UTF-8.
fn secrets(user: &str, password: &str) -> [Secret; 2] {
    let latin_1 = |text: &str| {
        let bytes: Result<Vec<u8>, _> = text.chars().map(u8::try_from).collect();
        bytes.unwrap_or_else(|_| text.into())
    };
    let parts = [user, HOST, password];
    [parts.map(latin_1), parts.map(Vec::from)].map(|parts| Md5::digest(parts.join(&b':')).into())
}

/// The other values that both sides hash.
struct Proof<'a> {
    nonce: &'a str,
    cnonce: &'a str,
    uri: &'a str,
    authzid: Option<&'a str>,
}

impl Proof<'_> {
    fn response(&self, secret: &Secret, method: &str) -> String {
        let Self {
            nonce,
            cnonce,
            uri,
            authzid,
        } = self;
        let mut session = Md5::new();
        session.update(secret);
        session.update(format!(":{nonce}:{cnonce}"));
        if let Some(authzid) = authzid {
            session.update(format!(":{authzid}"));
        }
        let first = hex::encode(session.finalize());
        let second = hex::encode(Md5::digest(format!("{method}:{uri}")));
        hex::encode(Md5::digest(format!(
            "{first}:{nonce}:00000001:{cnonce}:auth:{second}"
        )))
    }
}

/// Compares two strings in constant time.
fn is_same(a: &str, b: &str) -> bool {
    let apart = a
        .bytes()
        .zip(b.bytes())
        .fold(0, |apart, (a, b)| apart | (a ^ b));
    a.len() == b.len() && apart == 0
}

/// Parses `key=value,key="value"`, where a backslash quotes the next character. `None` if the text
/// is invalid or repeats a key.
fn fields(text: &str) -> Option<BTreeMap<&str, String>> {
    let mut fields = BTreeMap::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (key, behind) = rest.split_once('=')?;
        let mut value = String::new();
        rest = match behind.strip_prefix('"') {
            None => {
                let (plain, behind) = behind.split_once(',').unwrap_or((behind, ""));
                value.push_str(plain.trim());
                behind
            }
            Some(quoted) => {
                let mut chars = quoted.char_indices();
                let end = loop {
                    match chars.next()? {
                        (at, '"') => break at,
                        (_, '\\') => value.push(chars.next()?.1),
                        (_, char) => value.push(char),
                    }
                };
                let behind = quoted[end + 1..].trim_start();
                behind
                    .strip_prefix(',')
                    .or(behind.is_empty().then_some(""))?
            }
        }
        .trim_start();
        if fields.insert(key.trim(), value).is_some() {
            return None;
        }
    }
    Some(fields)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn users() -> Users {
        [("otter".to_owned(), "raft".to_owned())].into()
    }

    fn answer(user: &str, password: &str, nonce: &str) -> String {
        let proof = Proof {
            nonce,
            cnonce: "c",
            uri: "zookeeper/zk-sasl-md5",
            authzid: None,
        };
        format!(
            "charset=utf-8,username=\"{user}\",realm=\"zk-sasl-md5\",nonce=\"{nonce}\",nc=00000001,cnonce=\"c\",\
             digest-uri=\"zookeeper/zk-sasl-md5\",maxbuf=65536,response={},qop=auth",
            proof.response(&secrets(user, password)[0], "AUTHENTICATE")
        )
    }

    fn asked() -> Conversation {
        let mut conversation = Conversation::default();
        let challenge = conversation.take(b"", || Some("n".into()), &users());
        let expected = "realm=\"zk-sasl-md5\",nonce=\"n\",charset=utf-8,algorithm=md5-sess";
        assert_eq!(challenge, Ok(Step::Challenge(expected.into())));
        conversation
    }

    #[test]
    fn the_right_answer_is_taken_once() {
        let mut conversation = asked();
        let token = answer("otter", "raft", "n");
        let done = conversation.take(token.as_bytes(), || None, &users());
        assert!(
            matches!(done, Ok(Step::Done { user, token }) if user == "otter" && token.starts_with("rspauth="))
        );
        let again = conversation.take(token.as_bytes(), || None, &users());
        assert_eq!(again, Err(Failed));
    }

    #[test]
    fn everything_else_is_refused() {
        for token in [
            answer("otter", "wrong", "n"),
            answer("beaver", "raft", "n"),
            answer("otter", "raft", "another"),
            answer("otter", "raft", "n").replace("zk-sasl-md5\",nonce", "elsewhere\",nonce"),
            answer("otter", "raft", "n").replace("nc=00000001", "nc=00000002"),
            answer("otter", "raft", "n") + ",username=\"otter\"",
            answer("otter", "raft", "n") + ",authzid=\"beaver\"",
            "username=\"otter".into(),
            "nonsense".into(),
            String::new(),
            "x".repeat(TOKEN_LIMIT + 1),
        ] {
            let taken = asked().take(token.as_bytes(), || None, &users());
            assert_eq!(taken, Err(Failed), "{token}");
        }
        let unasked = Conversation::default().take(b"x", || Some("n".into()), &users());
        assert!(matches!(unasked, Ok(Step::Challenge(_))), "{unasked:?}");
    }

    /// RFC 2831, section 4, has an example with another realm. The expected values were computed
    /// with Python's hashlib for this realm.
    #[test]
    fn hashes_are_those_of_the_rfc() {
        let [secret, _] = secrets("chris", "secret");
        let proof = Proof {
            nonce: "OA6MG9tEQGm2hh",
            cnonce: "OA6MHXh6VqTrRk",
            uri: "imap/elwood.innosoft.com",
            authzid: None,
        };
        assert_eq!(
            proof.response(&secret, "AUTHENTICATE"),
            "735619b305f481a0dee42c34fa7e7c6a"
        );
        assert_eq!(
            proof.response(&secret, ""),
            "8da0ad0179febf80a103ab04bcab090c"
        );
    }
}
