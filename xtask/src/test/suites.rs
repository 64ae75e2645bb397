//! Which Rust tests belong to which step, as filters in nextest's language. A test that none of
//! them matches runs in the main suite.

/// The modules that start servers. The main suite runs all but those in [`REST`].
pub(super) const PROCESSES: &str = "(package(otterkeeper-tests) - test(/^(sim|repo::tidy|\
    released::(golden|program|runs|upgrade)|storage::(busy|crash)|zookeeper::java)::/))";

/// Tests that only compute, and so can wait for CPU time as long as it takes.
pub(super) const SIMULATIONS: &str =
    "(package(/^otterkeeper-(protocol|node|sim|web|web-model)$/) | test(/^sim::/))";

/// The random clusters. The simulator has unit tests of the same name.
pub(super) const SWARM: &str = "package(otterkeeper-tests) & test(/^sim::swarm::/)";

/// The search with the bounds that take minutes.
pub(super) const DEEP_SEARCH: &str = "test(/^sim::explore::.*deeper/)";

/// Tests that compile the programs written for earlier releases.
pub(super) const PROGRAMS: &str = "test(/^released::program::/)";

/// Tests that need more than a debug server and kazoo. `--rest` runs all but those in [`LONG`].
pub(super) const REST: &str = "(package(otterkeeper-tests) & test(/^(\
    nemesis|\
    released::(downgrade|mixed_versions|rolling|swap)|\
    security::kerberos|\
    server::(faulty_host|monitoring|packages|slow_members)|\
    sim::wasm|\
    zookeeper::(clickhouse::chdb|deployments))::/))";

/// Tests that need the packages, or the server of a release before the last.
pub(super) const LONG: &str = "(test(/^(released::(downgrade|mixed_versions|rolling|swap)|\
    server::packages)::/) - test(last_release))";

/// Tests that need real ZooKeeper.
pub(super) const ZOOKEEPER: &str = "test(/^zookeeper::java::/)";
