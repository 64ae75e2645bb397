//! The options of `restore` and `recover` about the wait for the lost cluster's locks.

use core::time::Duration;

use anyhow::ensure;
use otterkeeper_node::internal::lock_wait_length;
use otterkeeper_server::settings::Settings;

/// A longer wait would come as a surprise, so the operator must ask for it.
const LONGEST_UNASKED: Duration = Duration::from_secs(5 * 60);

#[derive(clap::Args)]
pub(crate) struct LockWait {
    /// Serve clients at once. Safe only if the old cluster has been down for longer than 4/3 of its
    /// session-max-ms, so that none of its clients still holds a lock.
    #[arg(long)]
    no_wait: bool,
    /// Wait for the old cluster's locks, even if that takes more than five minutes.
    #[arg(long, conflicts_with = "no_wait")]
    wait: bool,
}

impl LockWait {
    pub(crate) const fn is_on(&self) -> bool {
        !self.no_wait
    }

    /// The line that announces the wait of a server with these settings, if there is one.
    ///
    /// # Errors
    /// If the wait is long, and no flag has chosen.
    pub(crate) fn notice(&self, settings: &Settings) -> anyhow::Result<String> {
        if self.no_wait {
            return Ok(String::new());
        }
        let length = Duration::from_secs(lock_wait_length(settings.session_max()).as_ms() / 1_000);
        let shown = humantime::format_duration(length);
        ensure!(
            self.wait || length <= LONGEST_UNASKED,
            "nothing was changed, because the new cluster would serve nobody for {shown} (4/3 of \
             session-max-ms), until clients of the old one have given up their locks. Pass \
             --no-wait if none of them can still hold one, or --wait to accept the wait"
        );
        Ok(format!(
            "\nOnce it could serve, the new cluster first waits for {shown} (4/3 of session-max-ms), \
             until clients of the old one have given up their locks. `otterkeeper cluster end-wait` \
             ends that."
        ))
    }
}
