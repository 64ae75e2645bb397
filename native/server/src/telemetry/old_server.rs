//! Warns a member on whose machine the ZooKeeper that it has replaced can still start.

use core::time::Duration;
use std::path::{Path, PathBuf, absolute};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::os::background;
use crate::os::systemd::{self, unit_file::UnitFile};

const LOOK_EVERY: Duration = Duration::from_secs(5);

static WARNING: Mutex<Option<String>> = Mutex::new(None);

/// Keeps the warning up to date while `has_replaced_zookeeper` holds.
pub(crate) async fn watch(data: PathBuf, has_replaced_zookeeper: impl Fn() -> bool) {
    loop {
        let data = data.clone();
        if has_replaced_zookeeper()
            && let Ok(now) = background::run("units", move || examine(&data)).await
        {
            let before = core::mem::replace(&mut *lock(), now.clone());
            if let Some(warning) = now.filter(|warning| before.as_ref() != Some(warning)) {
                tracing::warn!("{warning}");
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

pub(crate) fn warning() -> Option<String> {
    lock().clone()
}

fn lock() -> MutexGuard<'static, Option<String>> {
    WARNING.lock().unwrap_or_else(PoisonError::into_inner)
}

fn examine(data: &Path) -> Option<String> {
    // The root is `/`, except in tests.
    let data = absolute(data).ok()?;
    let root = data.ancestors().find(|root| systemd::is_running(root))?;
    let own = systemd::service_of(None);
    let mut units = UnitFile::of_zookeeper(root);
    units.retain(|unit| !unit.is_blocked() && Some(&unit.name) != own.as_ref());
    let names = Vec::from_iter(units.into_iter().map(|unit| unit.name));
    (!names.is_empty()).then(|| {
        format!(
            "{} can still start ZooKeeper with its old data, even if it is disabled: block it, as \
             docs/mirror.md#block-zookeeper describes",
            names.join(" and ")
        )
    })
}
