//! The options of the commands whose recipes create znodes.

use std::process::ExitCode;

use crate::cli::access::set_acl::{AclList, list};
use crate::cli::console::failure::Failure;
use crate::cli::remote::{Remote, Session};

#[derive(clap::Args)]
pub(crate) struct RecipeRemote {
    #[command(flatten)]
    remote: Remote,
    /// ACL of the znodes that this command creates, such as `auth::cdrwa`. By default they get
    /// their parent's ACL, plus all permissions for you.
    #[arg(long, env = "OTTERKEEPER_ACL", hide_env_values = true, value_name = "ACL", value_parser = list)]
    acl: Option<AclList>,
}

impl RecipeRemote {
    pub(crate) fn into_remote(mut self) -> Remote {
        self.remote.default_acl = self.acl.map(|AclList(acl)| acl);
        self.remote
    }

    pub(crate) fn run(
        self,
        work: impl AsyncFnOnce(&mut Session) -> Result<(), Failure>,
    ) -> anyhow::Result<ExitCode> {
        self.into_remote().run(work)
    }
}
