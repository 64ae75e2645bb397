//! TLS for clients and between members, which ZooKeeper configures separately.

use super::ports::Clients;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};

/// A key store or a trust store.
#[derive(PartialEq, Eq)]
pub(in crate::settings::zookeeper::zoo_cfg) struct Store {
    pub(in crate::settings::zookeeper::zoo_cfg) location: String,
    /// In the form of a secret setting.
    pub(in crate::settings::zookeeper::zoo_cfg) password: Option<String>,
}

impl Store {
    fn set(&self, draft: &mut Draft, setting: &'static str, password_setting: &'static str) {
        draft.set(setting, &self.location);
        if let Some(password) = &self.password {
            draft.set(password_setting, password);
        }
    }
}

pub(in crate::settings::zookeeper::zoo_cfg) fn translate(
    draft: &mut Draft,
    clients: Clients,
    is_distributed: bool,
) {
    let members = draft.take_on("sslQuorum").filter(|_| is_distributed);
    let is_of_members = |key: &str| key.starts_with("ssl.quorum.");
    let (mut for_clients, mut for_members) = (None, None);
    match &clients.tls {
        Some(cause) => {
            for_clients = take_store(draft, cause, "ssl.keyStore", "tls-cert");
            trust_clients(draft, cause);
        }
        None => draft.drop_unused("no client port uses TLS", |key| {
            key.starts_with("ssl.") && !is_of_members(key)
        }),
    }
    match &members {
        Some(cause) => {
            for_members = take_store(draft, cause, "ssl.quorum.keyStore", "tls-cert");
            trust_members(draft, cause);
        }
        None => draft.drop_unused("TLS between servers is off", is_of_members),
    }
    if clients.tls.is_none() && members.is_none() {
        return;
    }
    if let Some(own) = for_members.as_ref().or(for_clients.as_ref()) {
        draft.set("tls-cert", &own.location);
        own.set(draft, "tls-key", "tls-key-password");
        if let Some(other) = for_clients.as_ref().filter(|other| *other != own) {
            other.set(draft, "zk-key-store", "zk-key-store-password");
        }
    }
    if let Some(mode) = clients.plain_port_tls {
        draft.set("zk-tls", mode);
    }
    // The HTTP port serves data too, so it is open only where ZooKeeper's plain port is.
    if clients.is_plain_at_listen {
        draft.push("allow-plain", "clients");
    } else if clients.tls.is_none() {
        draft.set("tls-client-auth", "need");
    }
    // The certificate for clients need not be one that members trust. This would switch off a guard
    // of the operator's.
    let is_guarded = draft.is_given("member-secret") || draft.is_given("member-ca");
    if is_distributed && members.is_none() && !is_guarded {
        draft.push("allow-plain", "members");
    }
}

fn trust_clients(draft: &mut Draft, cause: &Entry) {
    let mut mode = "need".to_owned();
    if let Some(entry) = draft.take("ssl.clientAuth") {
        match &*entry.value.to_lowercase() {
            "" => {}
            word @ ("none" | "want" | "need") => mode = word.to_owned(),
            _ => draft.refuse(&entry, "must be none, want or need"),
        }
    }
    draft.set("tls-client-auth", mode);
    match draft.value("tls-client-auth").as_deref() {
        Some("none") => return,
        Some("want") if !draft.has("ssl.trustStore.location") && !draft.is_given("tls-ca") => {
            return;
        }
        _ => {}
    }
    if let Some(trusted) = take_store(draft, cause, "ssl.trustStore", "tls-ca") {
        trusted.set(draft, "tls-ca", "tls-ca-password");
        draft.differs(
            "weak or unusual client certificates are refused: see \
         docs/from-zookeeper.md#certificates",
        );
    }
    if let Some(subject) = draft.take("X509AuthenticationProvider.superUser") {
        draft.set("admin-cert", subject.value);
    }
}

fn trust_members(draft: &mut Draft, cause: &Entry) {
    if let Some(trusted) = take_store(draft, cause, "ssl.quorum.trustStore", "member-ca") {
        trusted.set(draft, "member-ca", "member-ca-password");
    }
    if !verifies_member_hosts(draft) {
        return;
    }
    draft.set("member-verify-host", true);
    if draft
        .take_off("ssl.quorum.clientHostnameVerification")
        .is_some()
    {
        draft.set("member-verify-incoming", false);
    }
    if let Some(entry) = draft.take_off("ssl.quorum.allowReverseDnsLookup") {
        let why = "is not supported: a member's certificate is always allowed to match its reverse DNS name. If \
                   that is acceptable, ignore this key";
        draft.refuse(&entry, why);
    }
}

/// In FIPS mode ZooKeeper skips the check. That is the default of 3.9 only, so the key must say so.
pub(in crate::settings::zookeeper::zoo_cfg) fn verifies_member_hosts(draft: &mut Draft) -> bool {
    draft.take_off("ssl.quorum.hostnameVerification").is_none()
        && draft.take_on("fips-mode").is_none()
}

/// The store that `cause` needs, unless the operator has given `setting` in its place.
pub(in crate::settings::zookeeper::zoo_cfg) fn take_store(
    draft: &mut Draft,
    cause: &Entry,
    store: &str,
    setting: &str,
) -> Option<Store> {
    let [location, form, password, password_file] =
        ["location", "type", "password", "passwordPath"].map(|part| {
            let entry = draft.take(&format!("{store}.{part}"));
            entry.filter(|entry| !entry.value.is_empty())
        });
    if draft.is_given(setting) {
        return None;
    }
    let Some(location) = location else {
        draft.refuse(cause, format_args!("needs {store}.location or --{setting}"));
        return None;
    };
    let is_supported = match &form {
        Some(form) => ["PEM", "PKCS12", "JKS"].contains(&&*form.value.to_uppercase()),
        None => !location.value.ends_with(".bcfks"),
    };
    if !is_supported {
        let why = "must be PEM, PKCS12 or JKS: convert the store with `keytool -importkeystore`";
        draft.refuse(form.as_ref().unwrap_or(&location), why);
    }
    // Secrets are trimmed, so the space only keeps a password that starts with @ from being read as
    // a file name.
    let password = password.map(|entry| format!(" {}", entry.value));
    Some(Store {
        location: location.value,
        password: password_file
            .map(|file| format!("@{}", file.value))
            .or(password),
    })
}
