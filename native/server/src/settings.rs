//! The settings of a server, from flags, the environment and a TOML file, in that order of
//! precedence.
//!
//! `table` has one entry for each setting. All values are checked before the server touches its
//! data directory, and all errors are reported at once.

mod readable_secrets;
pub(crate) mod reload;
mod setting;
mod setup;
mod table;
pub(crate) mod zookeeper;

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::os::text_file;

use anyhow::{Context, bail};
use clap::builder::PossibleValuesParser;
use clap::{Arg, ArgAction, ArgMatches, Command};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::config::SHORT_REQUEST_BYTES;
use otterkeeper_node::members::Configuration;
use serde::Deserialize;

pub use self::setting::{Preset, Setting};
pub use self::setup::Setup;
pub use self::table::{SETTINGS, markdown};
pub use self::zookeeper::client_ports::ClientPorts;
pub(crate) use self::zookeeper::predecessor::Predecessor;
pub(crate) use self::zookeeper::service::{Service, check_sample};
pub use self::zookeeper::zoo_cfg::Surroundings;
pub use self::zookeeper::zoo_cfg::ZooCfg;
pub(crate) use self::zookeeper::zoo_cfg::ZooServer;
pub use self::zookeeper::zoo_cfg::control;
pub(crate) use self::zookeeper::zoo_cfg::{QuorumTls, Running};
pub use crate::security::{ClientCertificates, Part, Secret, Security};

use otterkeeper_node::service::tree::Tree;

use self::setting::Value;
use crate::driver::budget;
use crate::os::address::{host_of, is_any};
use crate::storage::identity::RandomId;

/// The key that marks settings of which some come from a file.
const FILE: &str = "config";

/// Values that were given for settings, by the name of the setting and not yet checked.
#[derive(Deserialize, Default, Clone, Debug)]
#[serde(try_from = "toml::Table")]
pub struct Settings(BTreeMap<&'static str, Vec<String>>);

impl Settings {
    /// Adds the settings of the file at `path`. A setting that has a value already keeps it.
    ///
    /// # Errors
    /// If the file cannot be read, is not TOML, or has an unknown key or a value of the wrong type.
    pub fn over_file(self, path: Option<&PathBuf>) -> anyhow::Result<Self> {
        let Some(path) = path else { return Ok(self) };
        let text = text_file::read(path)
            .with_context(|| format!("the settings in {} cannot be read", path.display()))?;
        let mut file = parse(&text)
            .with_context(|| format!("the settings in {} are not valid", path.display()))?;
        let conflicts = SETTINGS.iter().filter(|setting| {
            self.0
                .get(setting.name)
                .zip(file.0.get(setting.name))
                .is_some_and(|(a, b)| !setting.is_same(a, b))
        });
        let conflicts = Vec::from_iter(
            conflicts.map(|setting| format!("--{} or {}", setting.name, setting.variable())),
        );
        if file.is_pinned() && !conflicts.is_empty() {
            bail!(
                "the settings in {} are pinned, but these contradict them:\n  {}\n\
                 unset those, or edit the file",
                path.display(),
                conflicts.join("\n  ")
            );
        }
        file.0.extend(self.0);
        file.0.insert(FILE, Vec::new());
        Ok(file)
    }

    /// Whether other sources must not change these settings.
    pub fn is_pinned(&self) -> bool {
        self.given("pinned") == Some("true")
    }

    /// The limit on a request, regardless of whether the other settings are complete.
    pub fn request_bytes(&self) -> u32 {
        let given = self.given("request-bytes");
        let given = given.and_then(|text| parse_size::parse_size(text).ok()?.try_into().ok());
        given.unwrap_or_else(|| Setup::new().node.request_bytes)
    }

    /// The longest session timeout, regardless of whether the other settings are complete.
    pub fn session_max(&self) -> Span {
        let given = self
            .given("session-max-ms")
            .and_then(|text| text.parse().ok());
        given.map_or_else(|| Setup::new().node.session_max, Span::from_ms)
    }

    /// The IDs in the peer list, unchecked.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> {
        let peers = self.0.get("peer").into_iter().flatten();
        peers.filter_map(|peer| Some(table::parse_peer(peer)?.0))
    }

    /// Adds the settings of a `zoo.cfg`. A setting that has a value already keeps it.
    pub fn over_zoo_cfg(self, cfg: &ZooCfg) -> Self {
        self.over(Self(cfg.settings.clone()))
    }

    /// Adds other settings. A setting that has a value already keeps it.
    pub fn over(self, mut other: Self) -> Self {
        other.0.extend(self.0);
        other
    }

    /// Closes the AdminServer's port if `zoo.cfg` only implies it, and returns its address.
    pub(crate) fn close_admin_server(&mut self, cfg: &ZooCfg) -> Option<String> {
        cfg.settings.get("commands-listen")?;
        self.0.remove("commands-listen")?.pop()
    }

    /// Adds a random token for administrators unless there is one. Returns whether it did.
    pub(crate) fn generate_admin_token(&mut self) -> std::io::Result<bool> {
        let is_missing = self.given("admin-token").is_none();
        if is_missing {
            self.0
                .insert("admin-token", vec![RandomId::draw()?.to_string()]);
        }
        Ok(is_missing)
    }

    /// The first value that was given for a setting, unchecked.
    pub fn given(&self, name: &str) -> Option<&str> {
        Some(self.0.get(name)?.first()?)
    }

    /// The settings as a TOML file. Secrets are left out.
    pub fn to_toml(&self) -> String {
        self.render(|setting| !setting.is_secret())
    }

    fn render(&self, is_shown: fn(&&Setting) -> bool) -> String {
        let lines = SETTINGS.iter().filter(is_shown).filter_map(|setting| {
            let values = self.0.get(setting.name)?;
            let quoted = |text: &String| toml::Value::String(text.clone()).to_string();
            let value = match setting.value {
                Value::List(_) => {
                    let items: Vec<String> = values.iter().map(quoted).collect();
                    format!("[{}]", items.join(", "))
                }
                // TOML has no leading zeros, and no integers of 64 unsigned bits.
                Value::Number(..) | Value::Size(..) => match values.concat().parse::<i64>() {
                    Ok(number) => number.to_string(),
                    Err(_) => quoted(values.first()?),
                },
                Value::Switch(_) | Value::Flag(_) => values.concat(),
                Value::Text(_) | Value::Path(_) | Value::Address(_) | Value::Secret(_) => {
                    quoted(values.first()?)
                }
            };
            Some(format!("{} = {value}\n", setting.name))
        });
        lines.collect()
    }

    /// Checks the settings and adds the defaults.
    ///
    /// # Errors
    /// A list of everything that is wrong.
    pub fn into_setup(self) -> anyhow::Result<Setup> {
        let mut setup = Setup::new();
        let mut wrong = Vec::new();
        for setting in SETTINGS {
            let given = self.0.get(setting.name);
            let default = match setting.default {
                Preset::Is(value) if given.is_none() => Some(value),
                Preset::Required if given.is_none() => {
                    wrong.push(format!("--{} is missing", setting.name));
                    None
                }
                _ => None,
            };
            let values = given.into_iter().flatten().map(String::as_str);
            for value in values.chain(default) {
                wrong.extend(setting.apply(value, &mut setup).err());
            }
        }
        check_together(&setup, &mut wrong);
        if !wrong.is_empty() {
            bail!("the settings are not valid:\n  {}", wrong.join("\n  "));
        }
        let server = &mut setup;
        let id = server.node.id;
        server.has_settings_file = self.0.contains_key(FILE);
        server.is_alone = server.members.is_empty() && !server.joins && server.cluster_id.is_none();
        server.joins |= !server.members.is_empty() && !server.members.contains_key(&id);
        let security = &mut server.security;
        security.readable_secrets = self.readable_secrets();
        let mistake = security.secrets.read().find_mistake();
        security.secrets.write().mistake = mistake;
        let own = server.advertise.as_ref().or(server.members.get(&id));
        server
            .members
            .insert(id, own.unwrap_or(&server.listen).clone());
        let own = [Some(&server.listen), server.members.get(&server.node.id)];
        let names = own.into_iter().flatten().map(|own| host_of(own).to_owned());
        server.host_names.extend(names);
        let node = &mut server.node;
        node.members = Configuration::of_voters(server.members.keys().copied());
        node.derive_limits();
        Ok(setup)
    }
}

/// A warning if a tree exceeds the memory budget, whether or not the settings are complete.
#[must_use]
pub fn memory_warning(settings: &Settings, tree: &Tree) -> Option<String> {
    let given = settings.given("memory-bytes");
    let given = given.and_then(|text| parse_size::parse_size(text).ok());
    budget::excess(given, tree.counted_bytes())
}

/// Parses a file. The parser's own error is not passed on, because it quotes the line, which may
/// hold a secret.
fn parse(text: &str) -> anyhow::Result<Settings> {
    let table: toml::Table = toml::from_str(text).map_err(|error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        let line = 1 + before.filter(|byte| *byte == b'\n').count();
        anyhow::anyhow!("line {line}: {}", error.message())
    })?;
    Settings::try_from(table).map_err(anyhow::Error::msg)
}

/// Adds an error to `wrong` for each conflict between settings that are valid on their own.
fn check_together(server: &Setup, wrong: &mut Vec<String>) {
    let (node, members) = (&server.node, &server.members);
    let is_unlisted =
        node.id != NodeId(0) && !members.is_empty() && !members.contains_key(&node.id);
    if is_unlisted && server.advertise.is_none() && is_any(&server.listen) {
        wrong.push(format!(
            "member {} is not in --peer, so the other members cannot find its address: add it, or \
             set --advertise",
            node.id
        ));
    }
    if server.auto_join
        && (!server.security.guards_members() || server.security.allows_plain_members)
    {
        wrong.push(
            "--auto-join needs --member-secret or --member-ca, and cannot be used with \
             --allow-plain members: otherwise anyone could become a voter. To enable TLS, use \
             --allow-plain members-with-secret"
                .into(),
        );
    }
    if server.zk_advertise.is_some() && server.zk_listen.is_none() {
        wrong.push("--zk-advertise cannot be used when --zk-listen is off".into());
    }
    if server.zk_tls_listen.is_some()
        && (server.security.certificate.is_none() || server.zk_listen.is_none())
    {
        wrong.push(
            "--zk-tls-listen is a second port: it needs --zk-listen, --tls-cert and --tls-key"
                .into(),
        );
    }
    server.security.check(wrong);
    wrong.extend(server.backups.conflict(&server.data));
    if node.election_min < node.heartbeat.times(2) {
        wrong.push(
            "--election-min-ms must be at least twice --heartbeat-ms, or followers will start \
             elections while the leader is healthy"
                .into(),
        );
    }
    if node.session_max < node.session_min {
        wrong.push("--session-max-ms must be at least --session-min-ms".into());
    }
    // A request is in memory several times on its way through the log.
    let least_memory = budget::LEAST_BYTES.max(16 * u64::from(node.request_bytes));
    if server
        .memory_bytes
        .is_some_and(|bytes| (1..least_memory).contains(&bytes))
    {
        wrong.push("--memory-bytes must be at least 128MiB and 16 times --request-bytes, or 0 for no limit".into());
    }
    let least_reserve = 2 * u64::from(node.request_bytes);
    if SHORT_REQUEST_BYTES < node.request_bytes && (1..least_reserve).contains(&server.disk_reserve)
    {
        wrong.push(format!(
            "--disk-reserve-bytes must be at least {least_reserve} (twice --request-bytes), or a \
             single write and its snapshot could fill the disk"
        ));
    }
}

impl TryFrom<toml::Table> for Settings {
    type Error = String;

    fn try_from(table: toml::Table) -> Result<Self, String> {
        let values = table.into_iter().map(|(key, value)| {
            let setting = SETTINGS.iter().find(|setting| setting.name == key);
            let setting = setting.ok_or_else(|| format!("unknown setting `{key}`"))?;
            let values = texts(&setting.value, value)
                .ok_or_else(|| format!("`{key}` must be {}", type_name(&setting.value)))?;
            Ok((setting.name, values))
        });
        values.collect::<Result<_, _>>().map(Self)
    }
}

/// The strings of a TOML value, if it has the type of the setting.
fn texts(wanted: &Value, value: toml::Value) -> Option<Vec<String>> {
    let text = match (wanted, value) {
        (Value::Number(..) | Value::Size(..), toml::Value::Integer(number)) => number.to_string(),
        (Value::Switch(_) | Value::Flag(_), toml::Value::Boolean(on)) => on.to_string(),
        (
            Value::Text(_)
            | Value::Path(_)
            | Value::Address(_)
            | Value::Secret(_)
            | Value::Size(..),
            toml::Value::String(text),
        ) => text,
        (Value::List(_), toml::Value::Array(items)) => {
            return items.into_iter().map(|item| item.try_into().ok()).collect();
        }
        _ => return None,
    };
    Some(vec![text])
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Number(..) => "a number",
        Value::Size(..) => "a number, or a string such as \"64MiB\"",
        Value::Switch(_) | Value::Flag(_) => "true or false",
        Value::Text(_) | Value::Path(_) | Value::Address(_) | Value::Secret(_) => "a string",
        Value::List(_) => "an array of strings",
    }
}

impl clap::Args for Settings {
    fn augment_args(command: Command) -> Command {
        command.args(table::GROUPS.iter().flat_map(|(heading, settings)| {
            settings
                .iter()
                .map(|setting| arg(setting).help_heading(*heading))
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for Settings {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut settings = Self::default();
        settings.update_from_arg_matches(matches)?;
        Ok(settings)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        for setting in SETTINGS {
            let values = match setting.value {
                Value::Flag(_) if matches.get_flag(setting.name) => vec!["true".into()],
                Value::Flag(_) => continue,
                _ => match matches.get_many::<String>(setting.name) {
                    Some(values) => values.cloned().collect(),
                    None => continue,
                },
            };
            self.0.insert(setting.name, values);
        }
        Ok(())
    }
}

/// The flag of a setting.
fn arg(setting: &Setting) -> Arg {
    let default = match setting.default {
        Preset::Is(value) => format!(" [default: {value}]"),
        Preset::Required | Preset::Off => String::new(),
    };
    let help = format!("{}{default}", setting.purpose);
    let arg = Arg::new(setting.name)
        .long(setting.name)
        // clap keeps the name until the process ends.
        .env(&*setting.variable().leak())
        .hide_env_values(true)
        .long_help(format!("{help}\n{}", setting.caution))
        .help(help);
    match setting.value {
        Value::Flag(_) => arg.action(ArgAction::SetTrue),
        Value::Switch(_) => arg
            .value_parser(PossibleValuesParser::new(["true", "false"]))
            .value_name(setting.placeholder)
            .num_args(0..=1)
            .default_missing_value("true"),
        Value::List(_) => arg
            .value_name(setting.placeholder)
            .value_delimiter(',')
            .action(ArgAction::Append),
        Value::Number(..)
        | Value::Size(..)
        | Value::Text(_)
        | Value::Path(_)
        | Value::Address(_)
        | Value::Secret(_) => arg.value_name(setting.placeholder),
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::config::NodeConfig;

    use super::*;
    use crate::api::zookeeper::four_letter_words;

    fn check(file: &str, expected: &[&str]) {
        let settings: Settings = toml::from_str(file).unwrap();
        match settings.into_setup() {
            Ok(_) => assert!(expected.is_empty(), "{expected:?}"),
            Err(error) => {
                let text = error.to_string();
                assert_eq!(text.lines().count(), expected.len() + 1, "{text}");
                expected
                    .iter()
                    .for_each(|part| assert!(text.contains(part), "{text}"));
            }
        }
    }

    #[test]
    fn everything_wrong_is_listed() {
        check("id = 1\ndata = 'x'", &[]);
        check(
            "id = 1\ndata = 'x'\npeer = ['1=ws://a:1', '2=ws://b:2/peer']",
            &[],
        );
        check("", &["--id is missing", "--data is missing"]);
        check(
            "id = -1\ndata = 'x'\nlisten = 'nonsense'\npeer = ['2=http://a:1', '3=ws://b:1', '3=ws://c:1']",
            &[
                "--id -1",
                "--listen nonsense",
                "2=http://a:1",
                "member 3 twice",
            ],
        );
        check(
            "id = 1\ndata = 'x'\npeer = ['1=ws://a:1', '2=ws://a:1/peer']",
            &["a:1 for both members 1 and 2"],
        );
        check(
            "id = 1\ndata = 'x'\nheartbeat-ms = 150\nsession-min-ms = 50000",
            &["--election-min-ms", "--session-max-ms"],
        );
        check(
            "id = 1\ndata = 'x'\nsuper-digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='\nenforce-auth = ['sasl']",
            &[],
        );
        check(
            "id = 1\ndata = 'x'\nsuper-digest = 'super:test'\nenforce-auth = ['none']",
            &["--super-digest is not USER:HASH", "--enforce-auth none"],
        );
        check("id = 4\ndata = 'x'\njoin = true", &[]);
        check("id = 1\ndata = 'x'\nrequest-bytes = 67108864", &[]);
        check(
            "id = 1\ndata = 'x'\nrequest-bytes = 9000000\ndisk-reserve-bytes = 10000000",
            &["--disk-reserve-bytes must be at least 18000000"],
        );
        check(
            "id = 1\ndata = 'x'\nzk-listen = '[::]:2181'\nzk-advertise = 'zk1.example:2181'",
            &[],
        );
        check(
            "id = 1\ndata = 'x'\nzk-advertise = '0.0.0.0:2181'",
            &["--zk-advertise 0.0.0.0:2181"],
        );
        check(
            "id = 1\ndata = 'x'\nzk-advertise = 'a:2181'\nzk-listen = 'off'",
            &["when --zk-listen is off"],
        );
        check(
            "id = 3\ndata = 'x'\nlisten = '0.0.0.0:1'\npeer = ['1=ws://a:1', '2=ws://b:1']",
            &["member 3 is not in --peer"],
        );
        check(
            "id = 1\ndata = 'x'\nheartbeat-ms = 0\nrequest-bytes = 67108865\nsasl-user = ['secret']",
            &[
                "--heartbeat-ms 0",
                "--request-bytes 67108865",
                "--sasl-user has a value that is not",
            ],
        );
        let auto_join = "id = 1\ndata = 'x'\nauto-join = true";
        check(auto_join, &["--auto-join needs"]);
        let protected = format!("{auto_join}\nmember-secret = 'otter'");
        check(&protected, &[]);
        let plain = "allow-plain = ['members-with-secret']";
        check(&format!("{protected}\n{plain}"), &[]);
        check(
            &format!("id = 1\ndata = 'x'\n{plain}"),
            &["needs --member-secret"],
        );
        check(
            &format!("{protected}\naccept-member-secret = ['a']"),
            &["takes @FILE"],
        );
        check(
            &format!("{protected}\nallow-plain = ['members']"),
            &["--auto-join needs"],
        );
    }

    #[test]
    fn an_unlisted_server_waits_under_the_address_that_it_advertises() {
        let own = |more: &str| {
            let file =
                format!("data = 'x'\nlisten = 'l:1'\npeer = ['1=ws://a:1', '2=ws://b:1']\n{more}");
            let server = toml::from_str::<Settings>(&file)
                .unwrap()
                .into_setup()
                .unwrap();
            (server.joins, server.members[&server.node.id].clone())
        };
        assert_eq!(own("id = 2"), (false, "b:1".into()));
        assert_eq!(own("id = 2\njoin = true"), (true, "b:1".into()));
        assert_eq!(own("id = 3"), (true, "l:1".into()));
        assert_eq!(own("id = 3\nadvertise = 'c:1'"), (true, "c:1".into()));
    }

    #[test]
    fn its_own_names_are_the_servers_names() {
        let names = |file: &str| {
            let settings: Settings = toml::from_str(file).unwrap();
            settings.into_setup().unwrap().host_names
        };
        let file = "id = 1\ndata = 'x'\nlisten = 'zk1:8080'\nhost-name = ['keeper.example']\n\
                    peer = ['1=ws://zk1.lan:8080', '2=ws://zk2.lan:8080']";
        assert_eq!(names(file), ["keeper.example", "zk1", "zk1.lan"]);
    }

    #[test]
    fn the_sample_file_of_the_documentation_is_valid() {
        let page = include_str!("../../../docs/settings.md");
        let sample = page
            .split("```toml\n")
            .nth(1)
            .and_then(|rest| rest.split("```").next());
        let sample = sample.expect("there is a sample").replace("\"@", "\"");
        let setup = parse(&sample).unwrap().into_setup().unwrap();
        assert_eq!(setup.members.len(), 3);
        assert!(setup.security.guards_members());
    }

    #[test]
    fn flags_win_over_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("settings");
        // With a byte-order mark and CRLF, as Windows editors save it.
        let text = "\u{FEFF}id = 1\r\ndata = 'file'\r\nheartbeat-ms = 20\r\n\r\n";
        std::fs::write(&path, text).unwrap();
        let flags = Settings([("data", vec!["flag".into()])].into());
        let server = flags.over_file(Some(&path)).unwrap().into_setup().unwrap();
        assert_eq!(
            (server.data, server.node.heartbeat),
            ("flag".into(), Span::from_ms(20))
        );
    }

    #[test]
    fn defaults_are_those_of_the_core() {
        let settings: Settings = toml::from_str("id = 1\ndata = 'x'").unwrap();
        let server = settings.into_setup().unwrap();
        let expected = NodeConfig::new(NodeId(1), vec![NodeId(1)]).for_server();
        assert_eq!(server.node, expected);
        assert_eq!(server.words, four_letter_words::Allowed::default());
    }

    #[test]
    fn settings_are_shown_as_a_file_without_secrets() {
        let file =
            "id = 1\nlisten = \"a:1\"\npeer = [\"1=ws://a:1\", \"2=ws://b:1\"]\njoin = true\n";
        let secret = "member-secret = \"x\"\nsasl-user = [\"ann:x\"]\n";
        let settings: Settings = toml::from_str(&format!("{file}{secret}")).unwrap();
        let shown = settings.to_toml();
        assert_eq!(shown.lines().count(), file.lines().count(), "{shown}");
        assert!(file.lines().all(|line| shown.contains(line)), "{shown}");
    }

    #[test]
    fn files_have_known_keys_and_the_right_types() {
        for (file, part) in [
            ("heartbeat = 50", "unknown setting `heartbeat`"),
            ("heartbeat-ms = '50'", "`heartbeat-ms` must be a number"),
            ("peer = '1=ws://a:1'", "`peer` must be an array of strings"),
            ("join = 'true'", "`join` must be true or false"),
        ] {
            let error = toml::from_str::<Settings>(file).unwrap_err().to_string();
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn flags_and_variables_are_those_of_the_table() {
        let command = <Settings as clap::Args>::augment_args(Command::new("serve"));
        let words = "serve --id 1 --data x --join --peer 1=ws://a:1,2=ws://b:1 --peer 3=ws://c:1 --reconfig";
        let matches = command.clone().get_matches_from(words.split(' '));
        let settings = <Settings as clap::FromArgMatches>::from_arg_matches(&matches).unwrap();
        assert_eq!(
            (settings.0["peer"].len(), &*settings.0["join"][0]),
            (3, "true")
        );
        assert_eq!(settings.0["reconfig"], ["true"]);
        let arg = command
            .get_arguments()
            .find(|arg| *arg.get_id() == "heartbeat-ms");
        let variable = arg.and_then(Arg::get_env).unwrap();
        assert_eq!(variable, "OTTERKEEPER_HEARTBEAT_MS");
    }

    #[test]
    fn sizes_take_units() {
        let read = |value: &str| {
            let settings = parse(&format!("id = 1\ndata = 'd'\nmemory-bytes = {value}"))?;
            parse(&settings.to_toml())?
                .into_setup()
                .map(|setup| setup.memory_bytes)
        };
        for (value, bytes) in [
            ("0", 0),
            ("'400MiB'", 400 << 20),
            ("'1.5Gi'", 3 << 29),
            ("'2 GB'", 2_000_000_000),
        ] {
            assert_eq!(read(value).unwrap(), Some(bytes), "{value}");
        }
        for value in ["400", "-1", "'much'", "''", "'1,5GiB'"] {
            assert!(
                read(value)
                    .unwrap_err()
                    .to_string()
                    .contains("--memory-bytes"),
                "{value}"
            );
        }
    }
}
