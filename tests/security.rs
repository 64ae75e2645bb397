//! Protected servers: TLS, certificates, logins and access control.

mod access;
pub(crate) mod administrators;
mod certificates;
mod defaults;
mod kerberos;
pub(crate) mod key_stores;
pub(crate) mod logins;
mod rotation;
mod secure;
