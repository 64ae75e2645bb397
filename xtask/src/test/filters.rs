//! Which Rust tests belong to which step, in nextest's filter language. The steps of the main suite
//! take whatever no other step claims, so a new test always runs.

/// Unit tests that only compute, and so can wait for CPU time as long as it takes.
const CORE_UNIT: &str = "package(/^otterkeeper-(protocol|node)$/)";
/// Unit tests with large trees or many random runs, which take most of the time without
/// optimisation.
const HEAVY_UNIT: &str = "(package(otterkeeper-node) & test(/^(\
    base::(batch|map)|\
    node::clients::tree_limit|\
    node::tests::flow::(large|memory)|\
    raft::tests::chaos|\
    service::machine::tests::total|\
    service::tree)::/) | test(many_distinct_acls_survive_an_export))";
/// The packages that only the step `more-unit` compiles the tests of.
pub(super) const MORE_UNIT: &str = "package(/^otterkeeper-(sim|web|web-model)$/)";

const SIMULATIONS: &str = "package(otterkeeper-sim-tests)";
pub(super) const SWARM: &str = "(package(otterkeeper-sim-tests) & test(/^swarm::/))";
pub(super) const LIFECYCLES: &str = "(package(otterkeeper-sim-tests) & test(/^lifecycle::/))";
const STRESS: &str =
    "(package(otterkeeper-sim-tests) & test(/^(cost|fuzzing|linear|tree_size)::/))";
pub(super) const PLANTED: &str = "(package(otterkeeper-sim-tests) & test(/^mutant::by_seed::/))";
pub(super) const SEARCH: &str = "(package(otterkeeper-sim-tests) & test(/^explore::/))";
pub(super) const DEEP_SEARCH: &str = "package(otterkeeper-sim-tests) & test(/^explore::.*deeper/)";

/// The modules that start servers, unless they need real ZooKeeper or the last manual.
const SERVERS: &str = "(package(otterkeeper-tests) - test(/^(repo::tidy|\
    released::(golden|programs|runs|traces|upgrade)|storage::busy|zookeeper::(debian|java))::/))";

/// The tests of the documentation follow the last release's manual if they are given one.
pub(super) const PROGRAMS: &str =
    "test(/^(released::programs|repo::documentation::(commands|runbooks))::/)";
pub(crate) const NEMESIS: &str = "test(/^nemesis::/)";
pub(super) const ROLLOUT: &str = "test(/^released::rolling::/)";
pub(super) const PACKAGES: &str = "test(/^server::packages::/)";
pub(super) const ZOOKEEPER: &str = "test(/^zookeeper::java::/)";
pub(super) const SWAP: &str = "test(java_properties) | test(every_deployment)";
pub(super) const DEBIAN: &str = "test(/^zookeeper::debian::/)";

/// The slowest tests with real servers. They need nothing beyond the main suite's programs.
pub(super) const MORE_PROCESSES: &str = "test(/^(\
    cli::supervision|\
    released::data|\
    repo::documentation::(commands|runbooks)|\
    server::(copies|degraded|placement|snapshots)|\
    storage::(memory|scrub|voters)|\
    zookeeper::(growing|migration|swap))::/)";

/// Tests that need more than a debug server and kazoo.
pub(super) const INTEGRATIONS: &str = "(test(=wasm::wasm_and_native_agree) | package(otterkeeper-tests) & test(/^(\
    security::kerberos|\
    server::(faulty_host|monitoring|slow_members)|\
    zookeeper::(clickhouse::chdb|deployments))::/))";

pub(super) fn unit() -> String {
    format!("not ({CORE_UNIT} | {HEAVY_UNIT} | {SIMULATIONS} | {SERVERS})")
}

pub(super) fn core_unit() -> String {
    format!("{CORE_UNIT} - {HEAVY_UNIT}")
}

pub(super) fn stress() -> String {
    format!("{STRESS} | {HEAVY_UNIT}")
}

pub(super) fn scripts() -> String {
    format!(
        "{SIMULATIONS} - ({SWARM} | {LIFECYCLES} | {STRESS} | {PLANTED} | {SEARCH} | {INTEGRATIONS})"
    )
}

pub(super) fn processes() -> String {
    format!(
        "({}) - ({MORE_PROCESSES} | {NEMESIS} | {ROLLOUT} | {INTEGRATIONS})",
        on_release_build()
    )
}

/// All tests with real servers that CI runs.
pub(super) fn on_release_build() -> String {
    format!("({SERVERS} - {PACKAGES}) | {INTEGRATIONS}")
}
