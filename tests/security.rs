//! Protected servers: TLS, certificates, logins and access control.

mod access;
pub(crate) mod administrators;
mod certificates;
pub(crate) mod key_stores;
pub(crate) mod logins;
mod secure;
