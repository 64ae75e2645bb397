//! The part of `serve --check` that looks at the systemd unit which the plan retires. Disabling it
//! is not enough, because systemd still starts it for any unit that depends on it.

use std::path::Path;

use anyhow::ensure;

use crate::os::process::ServerProcess;
use crate::os::systemd::unit_file::{UnitFile, ZOOKEEPER_UNIT};
use crate::os::systemd::{self, Dependent, OUR_UNIT};

/// The server that the plan replaces.
#[derive(Clone, Copy)]
pub(super) enum OldServer {
    /// A ZooKeeper, with its PID if that is visible.
    ZooKeeper(Option<i32>),
    /// An Otterkeeper member that moves to the packaged service, with its PID if that is visible.
    Member(Option<i32>),
}

#[derive(Default)]
pub(super) struct OldUnits {
    /// The unit that runs ZooKeeper, if it must be blocked from starting again.
    pub(super) to_block: Option<String>,
    /// The messages for the operator.
    pub(super) lines: Vec<String>,
}

impl OldUnits {
    /// Finds the old server's units, and checks what depends on them. `service_root` is present if
    /// the plan is for the packaged service.
    ///
    /// # Errors
    /// If another unit requires one of the old units, unless the operator accepts that.
    pub(super) fn check(
        server: OldServer,
        service_root: Option<&Path>,
        accepts_dependents: bool,
    ) -> anyhow::Result<Self> {
        let (mut this, root) = (Self::default(), service_root.unwrap_or(Path::new("/")));
        if !systemd::is_running(root) {
            return Ok(this);
        }
        let (OldServer::ZooKeeper(pid) | OldServer::Member(pid)) = server;
        let is_member = matches!(server, OldServer::Member(_));
        let own = pid.and_then(|pid| this.unit_of(pid));
        let has_usual = (is_member || own.is_none())
            && own.as_deref() != Some(ZOOKEEPER_UNIT)
            && UnitFile::read(root, ZOOKEEPER_UNIT).is_some()
            && !runs_java(ZOOKEEPER_UNIT);
        let usual = has_usual.then(|| (ZOOKEEPER_UNIT.to_owned(), false));
        for (name, runs_member) in own.map(|name| (name, is_member)).into_iter().chain(usual) {
            let file = UnitFile::read(root, &name);
            let is = |test: fn(&UnitFile) -> bool| file.as_ref().is_some_and(test);
            let runs_otterkeeper = runs_member || is(UnitFile::runs_otterkeeper);
            // Only the packaged service retires a unit that runs Otterkeeper.
            if is(UnitFile::is_ours) || runs_otterkeeper && service_root.is_none() {
                continue;
            }
            this.check_dependents(&name, service_root.is_some(), accepts_dependents)?;
            let is_harmless = runs_otterkeeper || is_member && is(UnitFile::is_blocked);
            if !is_harmless {
                this.to_block = Some(name);
            }
        }
        Ok(this)
    }

    /// The unit that exists to run this process. Any other, such as `cron`, must be left alone.
    fn unit_of(&mut self, pid: i32) -> Option<String> {
        let unit = systemd::service_of(Some(pid))?;
        // An init script has no main process.
        if unit.contains("zookeeper") || systemd::is_main_process(&unit, pid).unwrap_or(false) {
            return Some(unit);
        }
        self.lines.push(format!(
            "not verified: what starts process {pid}, because {unit} may run other programs too. \
             Make sure that it never starts the old server again"
        ));
        None
    }

    fn check_dependents(
        &mut self,
        unit: &str,
        is_for_service: bool,
        is_accepted: bool,
    ) -> anyhow::Result<()> {
        let dependents = match systemd::dependents(unit) {
            Ok(dependents) => dependents,
            Err(error) => {
                let line = format!("not verified: which units depend on {unit} ({error:#})");
                self.lines.push(line);
                return Ok(());
            }
        };
        if dependents.is_empty() {
            return Ok(());
        }
        let describe = |Dependent { unit, key }: &Dependent| format!("{unit} ({key}=)");
        // A mirror's old machines will not run our service.
        let remedy = if is_for_service {
            format!("replace it there by Wants={OUR_UNIT} and After={OUR_UNIT}")
        } else {
            "remove it there, or name the unit that will run Otterkeeper here".to_owned()
        };
        let finding = format!(
            "these units depend on {unit}: {}. With `systemctl edit --full`, {remedy}",
            Vec::from_iter(dependents.iter().map(describe)).join(", ")
        );
        ensure!(
            is_accepted || !dependents.iter().any(Dependent::is_hard),
            "{finding}. Otherwise they stop with it, or fail without it, and can start it again. \
             To go ahead anyway, pass --accept-dependents"
        );
        self.lines.push(format!("warning: {finding}"));
        Ok(())
    }
}

/// Whether a unit runs Java. Such a unit belongs to a ZooKeeper other than the one that the check
/// has found.
fn runs_java(unit: &str) -> bool {
    let (visible, _) = ServerProcess::java();
    let mut services = visible
        .iter()
        .map(|java| systemd::service_of(Some(java.pid)));
    services.any(|service| service.as_deref() == Some(unit))
}
