//! Combines the flags of a running member with those of the check that saves its settings.

use anyhow::ensure;

use crate::os::process::ServerProcess;
use crate::settings::{SETTINGS, Settings};

impl Settings {
    /// Adds the member's `flags`, which include its variables. A setting that has a value already
    /// keeps it, and paths become independent of the working directory.
    ///
    /// # Errors
    /// If the member hides a secret that is neither given again nor among the `accepted` losses.
    pub(crate) fn over_member(
        mut self,
        mut flags: Self,
        process: &ServerProcess,
        accepted: &[String],
    ) -> anyhow::Result<Self> {
        // It has only identified the member, and another spelling would contradict a pinned file.
        self.0.remove("data");
        self.resolve_paths()?;
        let mut missing = Vec::new();
        for setting in SETTINGS.iter().filter(|setting| setting.is_secret()) {
            let name = setting.name;
            // A server overwrites each secret among its arguments with this letter.
            let is_hidden = |value: &str| value.bytes().all(|letter| letter == b'x');
            if flags.given(name).is_some_and(is_hidden) {
                flags.0.remove(name);
                if !self.0.contains_key(name) && !accepted.iter().any(|loss| loss == name) {
                    missing.push(name);
                }
            }
        }
        ensure!(
            missing.is_empty(),
            "the running member (process {}) hides the value of --{}: pass the same again. To do \
             without, pass --accept-loss {}",
            process.pid,
            missing.join(" and --"),
            missing.join(",")
        );
        flags.0.extend(self.0);
        Ok(flags)
    }

    /// Adds what the member's Kerberos library reads from the environment.
    pub(crate) fn keep_kerberos_config(&mut self, process: &ServerProcess) {
        let file = process.variables.get("KRB5_CONFIG");
        if let Some(file) = file.filter(|_| self.0.contains_key("kerberos-keytab")) {
            let values = vec![file.clone()];
            self.0.entry("kerberos-config").or_insert(values);
        }
    }
}
