//! Auth requests that the node cannot check: digests that do not use SHA-1, and ensemble names.
//! Every API passes credentials through `Schemes` before the node sees them.

use core::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_node::node::digest_id;
use otterkeeper_node::request::{Identity, Request};
use otterkeeper_node::service::acl::SUPER;
use sha2::Digest;

use crate::security::identity;

/// The scheme that replaces one which was already checked here. The node confirms it in request
/// order, and adds no identity for it.
pub(crate) const SETTLED: &str = "ip";

type Hash = fn(&[u8]) -> Vec<u8>;

/// Java's algorithms, except MD2 and the node's own SHA-1.
const HASHES: [(&str, Hash); 11] = [
    ("SHA-224", hash::<sha2::Sha224>),
    ("SHA-256", hash::<sha2::Sha256>),
    ("SHA-384", hash::<sha2::Sha384>),
    ("SHA-512", hash::<sha2::Sha512>),
    ("SHA-512/224", hash::<sha2::Sha512_224>),
    ("SHA-512/256", hash::<sha2::Sha512_256>),
    ("SHA3-224", hash::<sha3::Sha3_224>),
    ("SHA3-256", hash::<sha3::Sha3_256>),
    ("SHA3-384", hash::<sha3::Sha3_384>),
    ("SHA3-512", hash::<sha3::Sha3_512>),
    ("MD5", hash::<md5::Md5>),
];

fn hash<D: Digest>(bytes: &[u8]) -> Vec<u8> {
    D::digest(bytes).to_vec()
}

/// The hash function of the digest scheme, by default SHA-1.
#[derive(Clone, Copy, Default, Debug)]
pub struct Algorithm(Option<Hash>);

impl FromStr for Algorithm {
    type Err = String;

    /// Like Java, this accepts any letter case, and `SHA256` for `SHA-256`.
    fn from_str(name: &str) -> Result<Self, String> {
        let plain = |name: &str| name.replace('-', "").to_uppercase();
        if matches!(&*plain(name), "SHA" | "SHA1") {
            return Ok(Self(None));
        }
        let found = HASHES.iter().find(|(known, _)| plain(known) == plain(name));
        found.map(|(_, hash)| Self(Some(*hash))).ok_or_else(|| {
            let known = HASHES.map(|(known, _)| known).join(", ");
            format!("must be one of SHA-1, {known}")
        })
    }
}

impl Algorithm {
    pub fn all() -> impl Iterator<Item = Self> {
        let others = HASHES.into_iter().map(|(_, hash)| Self(Some(hash)));
        others.chain([Self::default()])
    }

    /// The id of a digest user in ACLs: `user:` and the hash of `user:password`.
    pub fn id(self, user_and_password: &str) -> String {
        let Some(hash) = self.0 else {
            return digest_id(user_and_password);
        };
        let user = user_and_password.split(':').next().unwrap_or_default();
        let hash = BASE64.encode(hash(user_and_password.as_bytes()));
        format!("{user}:{hash}")
    }

    /// Whether an id has the form that [`Self::id`] gives.
    pub fn fits(self, id: &str) -> bool {
        let length = |id: &str| id.split_once(':').map(|(_, hash)| hash.len());
        length(id) == length(&self.id(""))
    }
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Schemes {
    pub(crate) algorithm: Algorithm,
    pub(crate) super_digest: Option<String>,
    /// The names of this cluster, where `*` matches any. Without one, the `ensemble` scheme is
    /// unknown.
    pub(crate) ensembles: Vec<String>,
}

/// The client expects the cluster of this name. Its credentials stay as they are, so the node would
/// refuse them.
pub(crate) struct WrongEnsemble(pub(crate) String);

impl Schemes {
    /// Like [`Self::settle`], for any request.
    pub(crate) fn screen(&self, request: &mut Request) -> Result<Vec<Identity>, WrongEnsemble> {
        match request {
            Request::Auth { scheme, proof } => self.settle(scheme, proof),
            _ => Ok(Vec::new()),
        }
    }

    /// Checks credentials instead of the node where necessary, and then changes their scheme so
    /// that the node only confirms them. Returns the identities that the caller must give the
    /// client.
    pub(crate) fn settle(
        &self,
        scheme: &mut String,
        proof: &[u8],
    ) -> Result<Vec<Identity>, WrongEnsemble> {
        let proof = String::from_utf8_lossy(proof);
        let mut ids = Vec::new();
        match scheme.as_str() {
            "digest" if self.algorithm.0.is_some() => {
                let id = self.algorithm.id(&proof);
                if self.super_digest.as_ref() == Some(&id) {
                    ids.push(identity(SUPER, ""));
                }
                ids.push(identity("digest", id));
            }
            "ensemble" if !self.ensembles.is_empty() => {
                let is_meant = |name: &String| name == "*" || *name == proof;
                if !proof.is_empty() && !self.ensembles.iter().any(is_meant) {
                    return Err(WrongEnsemble(proof.chars().take(100).collect()));
                }
            }
            _ => return Ok(ids),
        }
        SETTLED.clone_into(scheme);
        Ok(ids)
    }
}
