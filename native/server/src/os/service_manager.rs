//! What systemd, or another service manager that set `NOTIFY_SOCKET`, is told about this process.

use sd_notify::{NotifyState, notify};

/// Reports that the ports are open.
pub(crate) fn ready() {
    tell(NotifyState::Ready);
}

/// Reports the member's state in one sentence, which `systemctl status` shows.
pub(crate) fn show(message: &str) {
    tell(NotifyState::Status(message));
}

pub(crate) fn stopping() {
    tell(NotifyState::Stopping);
}

fn tell(state: NotifyState<'_>) {
    if let Err(error) = notify(&[state]) {
        tracing::debug!("cannot notify the service manager: {error}");
    }
}
