//! Every public name of `otterkeeper::config`, written by machine.

pub use otterkeeper::config as m0;
pub fn s1(v: otterkeeper::config::Server, base: otterkeeper::config::Server) -> otterkeeper::config::Server { let otterkeeper::config::Server { node, data, listen, zk_listen, members, joins, host_names, words, users, .. } = v; otterkeeper::config::Server { node, data, listen, zk_listen, members, joins, host_names, words, users, ..base } }
has!(otterkeeper::config::Server: Clone + std::fmt::Debug);
pub type T3 = otterkeeper::config::Settings;
pub fn f4(a0: otterkeeper::config::Settings, a1: Option<&std::path::PathBuf>) -> anyhow::Result<otterkeeper::config::Settings> { otterkeeper::config::Settings::over_file(a0, a1) }
pub fn f5(a0: otterkeeper::config::Settings) -> anyhow::Result<otterkeeper::config::Server> { otterkeeper::config::Settings::validate(a0) }
has!(otterkeeper::config::Settings: Clone + Default + serde::de::DeserializeOwned + std::fmt::Debug);
