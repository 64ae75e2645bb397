//! Who must authenticate, and who has special rights.

use super::ports::reaches_as_far_as_listen;
use crate::settings::zookeeper::zoo_cfg::draft::Draft;
use crate::settings::zookeeper::zoo_cfg::{jaas, kerberos};

pub(in crate::settings::zookeeper::zoo_cfg) fn translate(draft: &mut Draft, is_distributed: bool) {
    jaas::translate(draft);
    kerberos::translate(draft);
    sasl_rights(draft);
    ensemble_names(draft);
    enforce_schemes(draft);
    if let Some(algorithm) = draft.take("DigestAuthenticationProvider.digestAlg") {
        draft.set("digest-algorithm", algorithm.value);
    }
    if let Some(digest) = draft.take("DigestAuthenticationProvider.superDigest") {
        draft.set("super-digest", digest.value);
    }
    if draft.take_on("reconfigEnabled").is_some() {
        draft.set("reconfig", true);
    }
    let sasl = draft.take_on("quorum.auth.enableSasl");
    if let Some(sasl) = sasl.filter(|_| is_distributed) {
        if !draft.is_set("member-secret") && !draft.is_set("member-ca") {
            let why =
                "is not supported between members: set --member-secret or --member-ca instead";
            draft.refuse(&sasl, why);
        }
        let needs_certificate = draft.value("tls-client-auth").as_deref() == Some("need");
        let is_confined = draft.value("local-clients-only").as_deref() == Some("true");
        if !reaches_as_far_as_listen(draft)
            && !is_confined
            && !needs_certificate
            && !draft.is_set("enforce-auth")
        {
            let why = "keeps clients off the member port, but the HTTP API would serve them there: set \
                       --local-clients-only or --enforce-auth, or firewall that port and ignore this key";
            draft.refuse(&sasl, why);
        }
    }
}

fn sasl_rights(draft: &mut Draft) {
    for user in draft.take_all(|key| key == "superUser" || key.starts_with("superUser.")) {
        if !user.value.is_empty() {
            draft.push("sasl-super-user", user.value);
        }
    }
    match draft.take_on("allowSaslFailedClients") {
        Some(on) if on.value.eq_ignore_ascii_case("true") => draft.set("sasl-allow-failed", true),
        Some(other) => draft.note(&other, "is off: ZooKeeper accepts only `true`"),
        None => {}
    }
}

/// The scheme exists only with its provider, which accepts any name unless it is given some.
fn ensemble_names(draft: &mut Draft) {
    const PROVIDER: &str = "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider";
    let mut has_provider = false;
    for provider in draft.take_all(|key| key.starts_with("authProvider.")) {
        if provider.value == PROVIDER {
            has_provider = true
        } else {
            draft.add(provider)
        }
    }
    if !has_provider {
        return;
    }
    let Some(names) = draft.take("ensembleAuthName") else {
        return draft.set("ensemble-name", "*");
    };
    for name in names.value.split(',').map(str::trim) {
        match name {
            "*" => draft.refuse(
                &names,
                "contains the name *, which Otterkeeper would treat as a wildcard",
            ),
            name => draft.push("ensemble-name", name),
        }
    }
}

fn enforce_schemes(draft: &mut Draft) {
    if draft.take_on("sessionRequireClientSASLAuth").is_some() {
        draft.set("enforce-auth", "sasl");
    } else if let Some(enabled) = draft.take_on("enforce.auth.enabled")
        && !draft.is_given("enforce-auth")
    {
        let Some(schemes) = draft.take("enforce.auth.schemes") else {
            return draft.refuse(&enabled, "needs enforce.auth.schemes");
        };
        for scheme in schemes.value.trim_end_matches(',').split(',') {
            match &*scheme.trim().to_lowercase() {
                scheme @ ("digest" | "sasl" | "x509" | "ip") => draft.push("enforce-auth", scheme),
                _ => draft.refuse(&schemes, "may list only digest, sasl, x509 and ip"),
            }
        }
    }
    let providers = draft.take_all(|key| key.starts_with("authProvider."));
    let offers_sasl = providers
        .iter()
        .any(|provider| provider.value.ends_with(".SASLAuthenticationProvider"));
    providers
        .into_iter()
        .for_each(|provider| draft.add(provider));
    if (offers_sasl || draft.value("enforce-auth").as_deref() == Some("sasl"))
        && !draft.is_set("sasl-user")
        && !draft.is_set("kerberos-keytab")
    {
        let why = "SASL is enabled, but no users are configured: specify the JAAS file in \
         SERVER_JVMFLAGS, or set --sasl-user or --kerberos-keytab";
        draft.notes.push(why.into());
    }
}
