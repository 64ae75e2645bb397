//! Replaces `tls` in a server that was built without the feature of that name.

use std::{io, net};

use tokio::net::TcpStream;

use super::stream::{Binding, Encrypted, Proof, Protocol};
use crate::security::{Security, StoreFile};

/// Uninhabited, because this build has no TLS.
pub(crate) enum Tls {}

impl Tls {
    pub(crate) fn load(security: &Security) -> io::Result<Option<Self>> {
        match security.certificate {
            None => Ok(None),
            Some(_) => Err(io::Error::other("this server was built without TLS")),
        }
    }

    pub(crate) fn flaw(&self) -> Option<String> {
        match *self {}
    }

    pub(crate) fn can_dial(&self) -> bool {
        match *self {}
    }

    pub(crate) fn is_for(&self, _: &str) -> bool {
        match *self {}
    }

    pub(crate) fn self_rejection(&self) -> Option<String> {
        match *self {}
    }

    pub(crate) fn adopt(&self, _: &Self) {
        match *self {}
    }

    pub(crate) async fn reread(&self) -> io::Result<Option<Self>> {
        match *self {}
    }

    pub(crate) async fn accept(
        &self,
        _: TcpStream,
        _: Protocol,
    ) -> io::Result<(Box<dyn Encrypted>, Proof)> {
        match *self {}
    }

    pub(crate) async fn connect(
        &self,
        _: TcpStream,
        _: &str,
    ) -> io::Result<(Box<dyn Encrypted>, Binding)> {
        match *self {}
    }
}

#[derive(Clone)]
pub(crate) enum QuorumConnector {}

impl QuorumConnector {
    pub(crate) fn load(_: &StoreFile, _: &StoreFile, _: bool) -> io::Result<Self> {
        Err(io::Error::other("this server was built without TLS"))
    }

    pub(crate) fn unverified(_: &StoreFile) -> io::Result<Self> {
        Err(io::Error::other("this server was built without TLS"))
    }

    pub(crate) fn connect(&self, _: net::TcpStream, _: &str) -> io::Result<net::TcpStream> {
        match *self {}
    }
}
