//! The units of systemd, as its running manager knows them. `unit_file` reads their files instead,
//! which also works in a service's sandbox.

pub(crate) mod unit_file;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};

use super::{ControlGroup, control_groups};

/// The unit of our package.
pub(crate) const OUR_UNIT: &str = "otterkeeper.service";

/// The dependencies that stop a unit together with another, or keep it from running without it.
const HARD: [&str; 4] = ["Requires", "Requisite", "BindsTo", "PartOf"];
/// Those that only start the other unit.
const SOFT: [&str; 2] = ["Wants", "Upholds"];

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Dependent {
    pub(crate) unit: String,
    /// The key under which it names the other unit.
    pub(crate) key: &'static str,
}

impl Dependent {
    pub(crate) fn is_hard(&self) -> bool {
        HARD.contains(&self.key)
    }
}

/// Whether systemd manages the system whose files are below `root`.
pub(crate) fn is_running(root: &Path) -> bool {
    // `/var` has a link to `/run`, but is not a root.
    root.join("run/systemd/system").is_dir() && root.join("etc/systemd").is_dir()
}

/// The system service of a process, or of this one. It may run other programs too, as `ssh` does.
pub(crate) fn service_of(pid: Option<i32>) -> Option<String> {
    service_in(&control_groups(pid)?)
}

fn service_in(groups: &[ControlGroup]) -> Option<String> {
    let of = |name| groups.iter().find(|(controllers, _)| controllers == name);
    let (_, path) = of("name=systemd").or_else(|| of(""))?;
    let mut units = path.rsplit('/');
    let unit = units.find(|name| name.ends_with(".service") || name.ends_with(".scope"))?;
    (unit.ends_with(".service") && !path.contains("/user@")).then(|| unit.to_owned())
}

/// Whether the unit was started to run this process.
pub(crate) fn is_main_process(unit: &str, pid: i32) -> anyhow::Result<bool> {
    let main = systemctl(&["show", "--property=MainPID", "--value", "--", unit])?;
    Ok(main.trim().parse() == Ok(pid))
}

/// The units that depend on this one, apart from the targets that enable it.
pub(crate) fn dependents(unit: &str) -> anyhow::Result<BTreeSet<Dependent>> {
    // The reverse dependencies, such as `RequiredBy`, lack the units that are not loaded.
    let files = systemctl(&["list-unit-files", "--no-legend", "--full"])?;
    let names = files.lines().filter_map(|line| line.split(' ').next());
    let properties = format!("--property=Id,{},{}", HARD.join(","), SOFT.join(","));
    let mut arguments = vec!["show", &properties, "--", "*"];
    arguments.extend(names.filter(|name| name.contains('.') && !name.contains("@.")));
    Ok(dependents_in(&systemctl(&arguments)?, unit))
}

fn dependents_in(shown: &str, unit: &str) -> BTreeSet<Dependent> {
    let mut found = BTreeSet::new();
    for block in shown.split("\n\n") {
        let values = BTreeMap::from_iter(block.lines().filter_map(|line| line.split_once('=')));
        let Some(id) = values.get("Id") else { continue };
        let names_unit = |key: &&str| {
            let names = values.get(key).copied().unwrap_or_default();
            names.split(' ').any(|name| name == unit)
        };
        let soft = SOFT.into_iter().filter(|_| !id.ends_with(".target"));
        let key = HARD.into_iter().chain(soft).find(names_unit);
        found.extend(key.map(|key| Dependent {
            unit: (*id).to_owned(),
            key,
        }));
    }
    found
}

/// Makes systemd read the units' files again.
pub(crate) fn reload() -> anyhow::Result<()> {
    systemctl(&["daemon-reload"]).map(drop)
}

fn systemctl(arguments: &[&str]) -> anyhow::Result<String> {
    let mut command = Command::new("systemctl");
    let output = command.arg("--no-ask-password").args(arguments).output();
    let output = output.context("cannot run systemctl")?;
    ensure!(
        output.status.success(),
        "`systemctl {}` failed: {}",
        arguments[0],
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_system_service_counts_as_the_service_of_a_process() {
        let service = |groups: &[(&str, &str)]| {
            let owned = groups
                .iter()
                .map(|&(name, path)| (name.into(), path.into()));
            service_in(&Vec::from_iter(owned))
        };
        for (path, expected) in [
            ("/system.slice/zk.service", Some("zk.service")),
            ("/system.slice/zk.service/payload", Some("zk.service")),
            ("/user.slice/user-0.slice/session-3.scope", None),
            ("/system.slice/docker.service/docker-1.scope", None),
            ("/user.slice/user@0.service/app.slice/zk.service", None),
        ] {
            assert_eq!(service(&[("", path)]).as_deref(), expected);
        }
        let own = ("name=systemd", "/system.slice/zk@1.service");
        let hybrid = service(&[("cpu", "/a.service"), own, ("", "/")]);
        assert_eq!(hybrid.as_deref(), Some("zk@1.service"));
    }
}
