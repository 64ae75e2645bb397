//! What systemd, or another service manager that set `NOTIFY_SOCKET`, is told about this process.

use sd_notify::{NotifyState, notify};

/// Says that the ports are open.
pub(crate) fn ready() {
    tell(NotifyState::Ready);
}

/// Says in a sentence what the member does. `systemctl status` shows it.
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
