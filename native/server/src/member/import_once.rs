//! `--import-once`: a file permits the import, and the server deletes it when it joins a cluster.
//! Unlike a record of the import, its absence survives the loss of a disk.

use std::fs::{self, File};
use std::io::{self, ErrorKind};

use anyhow::Context;

use crate::os::background;
use crate::settings::Setup;

/// Why an empty server must neither import nor found a cluster, if that is so.
pub(super) fn refusal(server: &Setup) -> Option<String> {
    let permit = server.import_once.as_ref().filter(|file| !file.exists())?;
    Some(format!(
        "{} is empty, and ZooKeeper's data has been imported before: mount or move this member's \
         data there, replace the member, or restore a backup. To import again and lose all later \
         writes, create the file {} on every server, and restart them",
        server.data.display(),
        permit.display()
    ))
}

/// Deletes the file that permits the import. Call it before the member serves a client.
pub(super) async fn spend(server: &Setup) -> anyhow::Result<()> {
    let Some(permit) = &server.import_once else {
        return Ok(());
    };
    let file = permit.clone();
    let delete = move || -> io::Result<()> {
        match fs::remove_file(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            removed => removed?,
        }
        File::open(std::path::absolute(&file)?.with_file_name("."))?.sync_all()
    };
    let deleted = background::run("import", delete).await.flatten();
    deleted.with_context(|| format!("cannot delete --import-once {}", permit.display()))
}
