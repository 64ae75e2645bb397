//! Every recipe against a real node, in every order in which the requests of a few rivals and the
//! edits of an operator can arrive, or with a lost reply, an expired session or a close. Each
//! scenario checks its recipe's guarantees after every step.
//!
//! Requests name znodes by path and version, so none can detect that its znode was deleted and
//! created again with the same version while it was in flight. The scenarios excuse only that, and
//! what their own comments state.

// The search.
mod client;
mod explorer;
mod operator;
mod server;
mod tree;

// The scenarios.
mod barrier;
mod counter;
mod group;
mod lock;
mod outcomes;
mod producer;
mod queue;
mod retry;
mod set;
mod settings;
mod subtree;
mod views;
