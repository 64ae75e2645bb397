//! The keytab in a JAAS file, and the keys that turn principals into identities.

use super::draft::{Draft, Entry};

/// Takes the options of a `Krb5LoginModule` in the JAAS file that `file` names.
pub(super) fn add_keytab(draft: &mut Draft, file: &Entry, options: &[(String, String)]) {
    if draft.settings.contains_key("kerberos-keytab") {
        return draft.refuse(file, "has several Kerberos logins for the server: keep one");
    }
    let option = |name: &str| {
        let found = options.iter().rfind(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    };
    let uses_keytab = option("useKeyTab").is_some_and(|on| on.eq_ignore_ascii_case("true"));
    let keytab = option("keyTab").filter(|_| uses_keytab);
    let keytab = keytab.map(|path| path.strip_prefix("file:").unwrap_or(path));
    let principal = option("principal").filter(|name| *name != "*");
    for (setting, value, needed) in [
        ("kerberos-keytab", keytab, "useKeyTab=true and keyTab"),
        ("kerberos-principal", principal, "a principal"),
    ] {
        match value.filter(|value| !value.contains("${")) {
            Some(value) => draft.set(setting, value),
            None if draft.is_given(setting) => {}
            None => draft.refuse(
                file,
                format_args!(
                    "needs {needed} for Kerberos, without property references: add that, or set \
                     --{setting}"
                ),
            ),
        }
    }
}

/// Without a keytab, the keys stay for `keys` to note.
pub(super) fn translate(draft: &mut Draft) {
    if !draft.is_set("kerberos-keytab") {
        return;
    }
    for (key, setting) in [
        ("java.security.krb5.conf", "kerberos-config"),
        ("security.auth_to_local", "kerberos-rules"),
    ] {
        if let Some(entry) = draft.take(key) {
            draft.set(setting, entry.value);
        }
    }
    for (key, setting) in [
        ("kerberos.removeHostFromPrincipal", "kerberos-remove-host"),
        ("kerberos.removeRealmFromPrincipal", "kerberos-remove-realm"),
    ] {
        match draft.take_on(key) {
            Some(entry) if entry.value == "true" => draft.set(setting, true),
            Some(entry) => draft.note(&entry, "is off: ZooKeeper accepts only lowercase `true`"),
            None => {}
        }
    }
    if let Some(realm) = draft.take("java.security.krb5.realm") {
        let why = "is not supported: make it the default_realm of krb5.conf, and ignore this key";
        draft.refuse(&realm, why);
    }
}
