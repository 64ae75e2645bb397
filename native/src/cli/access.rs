//! Commands for ACLs, identities, quotas and the owners of ephemeral znodes.

pub(crate) mod acl;
pub(crate) mod ephemerals;
pub(crate) mod get_acl;
pub(crate) mod quota;
pub(crate) mod set_acl;
pub(crate) mod whoami;
