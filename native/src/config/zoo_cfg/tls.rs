//! TLS for clients and between members. ZooKeeper configures the two apart; this server has one certificate for both.

use std::fs;

use super::access::demand_admin_guard;
use super::draft::{Draft, Entry};
use super::ports::Clients;

const CONVERT_KEYS: &str = "convert it with `keytool -importkeystore -srckeystore STORE -destkeystore own.p12 \
                            -deststoretype PKCS12` and `openssl pkcs12 -in own.p12 -nodes -out own.pem`";
const CONVERT_TRUST: &str = "convert it with `keytool -list -rfc -keystore STORE > trusted.pem`";

pub(super) fn translate(draft: &mut Draft, clients: Clients, is_distributed: bool) {
    let members = draft.take_on("sslQuorum").filter(|_| is_distributed);
    let is_of_members = |key: &str| key.starts_with("ssl.quorum.");
    let mut own = None;
    match &clients.tls {
        Some(cause) => {
            own = take_store(draft, cause, "ssl.keyStore", "tls-cert");
            trust_clients(draft, cause);
        }
        None => draft.drop_unused("no port for clients has TLS", |key| {
            key.starts_with("ssl.") && !is_of_members(key)
        }),
    }
    match &members {
        Some(cause) => {
            let other = take_store(draft, cause, "ssl.quorum.keyStore", "tls-cert");
            if let (Some(own), Some(other)) = (&own, &other)
                && !is_same_file(&own.value, &other.value)
            {
                draft.refuse(
                    other,
                    "differs from ssl.keyStore.location, but a server has one certificate here: set --tls-cert and \
                     --tls-key to one that both clients and members trust",
                );
            }
            own = own.or(other);
            trust_members(draft, cause);
            demand_admin_guard(draft, cause);
        }
        None => draft.drop_unused("there is no TLS between servers", is_of_members),
    }
    if clients.tls.is_none() && members.is_none() {
        return;
    }
    if let Some(own) = own {
        draft.set("tls-cert", &own.value);
        draft.set("tls-key", &own.value);
    }
    if clients.is_plain {
        draft.push("allow-plain", "clients");
    }
    // The certificate for clients need not be one that members trust. This would switch off a guard of the operator's.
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
        draft.set("tls-ca", trusted.value);
    }
    if let Some(subject) = draft.take("X509AuthenticationProvider.superUser") {
        draft.set("admin-cert", subject.value);
    }
}

/// ZooKeeper also compares a member's certificate with its host name, which this server does not.
fn trust_members(draft: &mut Draft, cause: &Entry) {
    let checks_names = draft.take_off("ssl.quorum.hostnameVerification").is_none();
    let Some(trusted) = take_store(draft, cause, "ssl.quorum.trustStore", "member-ca") else {
        return;
    };
    draft.set("member-ca", &trusted.value);
    if !checks_names || draft.is_given("member-secret") {
        return;
    }
    match draft.value("tls-ca") {
        Some(of_clients) if is_same_file(&of_clients, &trusted.value) => draft.refuse(
            &trusted,
            "also trusts the clients, who could pose as members because host names are not verified here: set \
             --member-secret",
        ),
        _ => draft.note(
            &trusted,
            "admits every certificate of its authorities, whatever the host name: set --member-secret if others have one",
        ),
    }
}

/// The location of a store that `cause` needs, unless the operator has given `setting` in its place.
fn take_store(draft: &mut Draft, cause: &Entry, store: &str, setting: &str) -> Option<Entry> {
    let mut take = |part: &str| {
        let entry = draft.take(&format!("{store}.{part}"));
        entry.filter(|entry| !entry.value.is_empty())
    };
    let (location, form) = (take("location"), take("type"));
    if draft.is_given(setting) {
        return None;
    }
    let Some(location) = location else {
        draft.refuse(cause, format_args!("needs {store}.location or --{setting}"));
        return None;
    };
    let is_pem = match form {
        Some(form) => form.value.eq_ignore_ascii_case("PEM"),
        None => location.value.to_lowercase().ends_with(".pem"),
    };
    if !is_pem {
        let how = match store.ends_with("keyStore") {
            true => CONVERT_KEYS,
            false => CONVERT_TRUST,
        };
        let why = format_args!("is a Java key store, but only PEM is supported: {how}");
        draft.refuse(&location, why);
    }
    Some(location)
}

fn is_same_file(one: &str, other: &str) -> bool {
    one == other || matches!((fs::read(one), fs::read(other)), (Ok(one), Ok(other)) if one == other)
}
