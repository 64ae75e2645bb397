//! The option of `restore` and `recover` that skips the wait for the lost cluster's locks.

#[derive(clap::Args)]
pub(crate) struct LockWait {
    /// Serve clients at once. Safe only if the old cluster has been down for longer than 4/3 of its
    /// session-max-ms, so that none of its clients still holds a lock.
    #[arg(long)]
    no_wait: bool,
}

impl LockWait {
    pub(crate) const fn is_on(&self) -> bool {
        !self.no_wait
    }

    /// The line that announces the wait, if there is one.
    pub(crate) const fn notice(&self) -> &'static str {
        if self.no_wait {
            return "";
        }
        "\nOnce it could serve, the new cluster first waits for 4/3 of session-max-ms (53 s by \
         default), until clients of the old one have given up their locks."
    }
}
