//! What travels over a connection between members: the handshake, credentials, queues of frames and
//! pings.

pub(super) mod compression;
pub(super) mod credentials;
pub(super) mod frames;
pub(super) mod handshake;
pub(super) mod held;
pub(super) mod lane;
pub(super) mod last_append;
pub(super) mod pulse;
pub(super) mod traffic;
