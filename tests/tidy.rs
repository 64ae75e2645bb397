//! Rules for the sources that a reviewer would otherwise check by eye. Each rule is a function from a repository to
//! complaints. It runs on this repository, where it must find nothing, and on planted violations, which it must find.

// Reading sources.
mod imports;
mod lexer;
mod repository;
mod rule;

// The rules.
mod boundaries;
mod comments;
mod cycles;
mod features;
mod functions;
mod layers;
mod text;

/// Which module of the core may import which, from the lowest layer up: a room, and what it may name besides
/// itself. A path stands for everything below it, and what is not listed is forbidden. Where rooms nest, the
/// longest one counts.
const ROOMS: &[(&str, &[&str])] = &[
    // Small tools.
    ("base", &[]),
    // What every layer speaks of.
    ("raft::configuration", &["base"]),
    ("raft::halt", &["base"]),
    ("client::config", &["base"]),
    ("config", &["base", "raft::configuration", "client::config"]),
    ("request", &["base", "config"]),
    // Consensus. It knows no znode.
    ("raft", &["base", "config"]),
    // The service. It knows no term.
    ("service", &["base", "config", "request"]),
    ("service::stored", &["base", "request"]),
    (
        "service::command",
        &["base", "request", "raft::configuration", "service::stored"],
    ),
    (
        "service::machine",
        &[
            "base",
            "config",
            "request",
            "raft::configuration",
            "service",
        ],
    ),
    // Bytes of all of these.
    ("wire::message", &["base", "raft::message", "raft::storage"]),
    (
        "wire",
        &[
            "base",
            "config",
            "request",
            "raft::configuration",
            "raft::message",
            "raft::storage",
            "service",
        ],
    ),
    (
        "wire::trace",
        &[
            "base",
            "config",
            "request",
            "raft::configuration",
            "raft::message",
            "node",
            "wire",
            "trace",
        ],
    ),
    // Flow control around a node.
    (
        "flow",
        &[
            "base",
            "config",
            "request",
            "raft::message",
            "service::tree",
            "wire::message",
        ],
    ),
    // One member of a cluster, the only place where Raft and the service meet.
    (
        "node",
        &[
            "base", "config", "request", "raft", "service", "wire", "flow",
        ],
    ),
    // What stands on the service.
    ("client", &["base", "config", "request", "wire"]),
    ("recipe", &["base", "config", "request", "wire", "client"]),
    // Whole clusters in virtual time. They see a node through step, read and view, and what goes over the wire.
    ("trace", &["base", "config", "node", "wire"]),
    (
        "sim",
        &[
            "base",
            "config",
            "request",
            "raft::configuration",
            "raft::halt",
            "raft::message",
            "raft::note",
            "raft::view",
            "wire",
            "flow",
            "node",
            "client",
            "recipe",
            "trace",
        ],
    ),
    // What servers record, as values and as bytes.
    (
        "flight",
        &[
            "base",
            "node",
            "raft::configuration",
            "raft::message",
            "raft::note",
            "wire::message",
        ],
    ),
    ("wire::flight", &["base", "flight", "wire"]),
    (
        "flight::replayed",
        &[
            "base",
            "flight",
            "raft::message",
            "service::machine",
            "wire",
        ],
    ),
    (
        "flight::recording",
        &[
            "base",
            "cluster_view",
            "flight",
            "raft::message",
            "raft::note",
            "sim",
            "wire",
        ],
    ),
    // What a page shows of any cluster, and how a simulated one gives it.
    (
        "cluster_view",
        &[
            "base",
            "request",
            "raft::message",
            "raft::note",
            "raft::view",
            "service::tree",
            "node",
            "recipe",
            "sim",
        ],
    ),
    // The paths of earlier versions lead there.
    ("sim::earlier", &["sim", "scenario"]),
    (
        "scenario",
        &[
            "base",
            "config",
            "request",
            "raft::configuration",
            "raft::message",
            "raft::note",
            "raft::view",
            "service::command",
            "wire",
            "node",
            "client",
            "recipe",
            "trace",
            "sim",
        ],
    ),
];
