//! Every public name of both packages at 5701bd2, written by machine: each path in a `use`, each method and function in
//! one with its signature, each variant and field taken apart and put together, each trait that a type has. A match has
//! no arm for other variants where the client or a recipe gives the enum to programs.

#![allow(dead_code, type_alias_bounds, unreachable_patterns, unused_imports, unused_variables, clippy::all)]

/// A type has these traits.
macro_rules! has {
    ($type:ty: $($bounds:tt)+) => {
        const _: fn() = || {
            fn has<T: $($bounds)+>() {}
            has::<$type>();
        };
    };
}

mod core_acl;
mod core_client;
mod core_command;
mod core_config;
mod core_configuration;
mod core_halt;
mod core_hash;
mod core_id;
mod core_machine;
mod core_message;
mod core_node;
mod core_path;
mod core_quota;
mod core_raft;
mod core_recipe;
mod core_request;
mod core_rng;
mod core_scenario;
mod core_session;
mod core_sim;
mod core_time;
mod core_trace;
mod core_tree;
mod core_watch;
mod core_wire;
mod server_cli;
mod server_client;
mod server_config;
mod server_disk;
mod server_driver;
mod server_files;
mod server_http;
mod server_identity;
mod server_peer;
mod server_snapshots;
mod server_wal;
mod server_ws;
mod server_zk;
