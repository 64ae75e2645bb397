//! The Otterkeeper server: it runs one node of the core with real clocks, disks and sockets.
//!
//! This package serves the `otterkeeper` package, which re-exports the parts that are stable. Programs that talk to a
//! cluster need only `otterkeeper-client`.
//!
//! Each module uses only those above it in this table.
//!
//! | Module | Job |
//! |---|---|
//! | `os` | The clock, files, addresses and limits of the operating system |
//! | `telemetry` | The log, the audit log, counters and the flight recorder |
//! | `storage` | The data directory: identity, write-ahead log and snapshots |
//! | `security` | Secrets, logins and the access table |
//! | `net` | Accepting and dialling connections, with TLS or without |
//! | `driver` | The task that owns the node, and the threads that write for it |
//! | `peer` | Connections between members, and forming a cluster |
//! | `api` | HTTP, the WebSocket and ZooKeeper's protocol |
//! | `settings` | Flags, variables, the TOML file and `zoo.cfg` |
//! | `migration` | ZooKeeper's files, and mirroring a running ensemble |
//! | `member` | Assembles all of these and runs them |

pub mod api;
mod compat;
pub mod driver;
pub mod member;
pub mod migration;
pub mod net;
pub mod os;
pub mod peer;
pub mod security;
pub mod settings;
pub mod storage;
mod telemetry;
