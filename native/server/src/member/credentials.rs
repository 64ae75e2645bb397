//! Replaces a running server's certificates and secrets. Open links would hide a mistake until the
//! next reconnect, so new ones are first tried on the connected members.

use core::time::Duration;
use std::rc::Rc;

use anyhow::{anyhow, bail, ensure};
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::timeout;

use crate::net::transport::Reloaded;
use crate::os::address::host_of;
use crate::peer::Peers;
use crate::security::Secrets;
use crate::telemetry::certificate_expiry;

/// The time between two checks of the certificate files.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Keeps checking the certificate files. Notifying the result checks them at once.
pub(super) fn renew_certificates(peers: &Peers) -> Rc<Notify> {
    let asked = Rc::new(Notify::new());
    let (peers, notified) = (peers.clone(), Rc::clone(&asked));
    spawn_local(async move {
        loop {
            // A timeout is not an error here.
            let _ = timeout(CHECK_EVERY, notified.notified()).await;
            let failure = replace_certificates(&peers).await.err().map(|error| {
                format!("the certificates have changed, but the new ones cannot be used: {error:#}")
            });
            if peers
                .endpoint()
                .note_reload(Reloaded::Certificates, failure.clone())
                && let Some(failure) = failure
            {
                tracing::error!("{failure}");
            }
            certificate_expiry::remind();
        }
    });
    asked
}

async fn replace_certificates(peers: &Peers) -> anyhow::Result<()> {
    let endpoint = peers.endpoint();
    if let Some(renewed) = endpoint.with_changed_certificates().await? {
        let address = peers
            .lifecycle()
            .look(|own, _| own.settings().address.clone());
        let host = host_of(&address);
        ensure!(
            renewed.is_certified_for(host) || !endpoint.is_certified_for(host),
            "--tls-cert is no longer valid for {host}, so clients would reject it"
        );
        peers.try_credentials(&renewed).await.map_err(|why| {
            anyhow!(
                "{why}. Put the old files back. To replace the CA, first give all members both in \
                 --tls-ca or --member-ca, with their old certificates"
            )
        })?;
        endpoint.adopt_certificates(&renewed);
        tracing::info!("the certificates have changed, and new connections use them");
    }
    Ok(())
}

/// Returns whether the secrets differ from the current ones.
pub(super) async fn replace_secrets(peers: &Peers, new: Secrets) -> anyhow::Result<bool> {
    let endpoint = peers.endpoint();
    let old = endpoint.security().secrets.read().clone();
    if new == old {
        return Ok(false);
    }
    let are_set =
        |secrets: &Secrets| [&secrets.member_secret, &secrets.admin_token].map(Option::is_some);
    ensure!(
        are_set(&new) == are_set(&old),
        "adding or removing --member-secret or --admin-token needs a restart"
    );
    // A mistake that the cluster already has must be accepted for as long as it is being changed.
    if let (Some(mistake), None) = (&new.mistake, &old.mistake) {
        bail!("{mistake}");
    }
    peers.try_credentials(&endpoint.with_secrets(new.clone())).await.map_err(|why| {
        anyhow!("{why}. To change the secret, first give all members both, with --accept-member-secret")
    })?;
    *endpoint.security().secrets.write() = new;
    Ok(true)
}
