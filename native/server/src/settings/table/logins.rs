//! How clients authenticate.

use crate::security::Secret;
use crate::settings::setting::{Preset, Setting, Value};
use crate::settings::setup::Setup;

pub(super) const SETTINGS: &[Setting] = &[
    // This comes first, because the check of `super-digest` depends on it.
    Setting {
        name: "digest-algorithm",
        placeholder: "NAME",
        default: Preset::Is("SHA-1"),
        purpose: "Hash function of the digest scheme, such as SHA-256 or SHA3-256.",
        caution: "Give all members the same one. ACLs with hashes of another function match \
                  nobody.",
        value: Value::Text(|server, name| {
            server.security.logins.schemes.algorithm = name.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "super-digest",
        placeholder: "USER:HASH",
        default: Preset::Off,
        purpose: "A user that no ACL restricts, in the form that `otterkeeper acl digest \
                  USER:PASSWORD` prints.",
        caution: "The user may read and change everything on this server.",
        value: Value::Text(|server, digest| {
            let schemes = &mut server.security.logins.schemes;
            if !schemes.algorithm.fits(digest) {
                return Err(
                    "is not USER:HASH by --digest-algorithm; `otterkeeper acl digest USER:PASSWORD` makes one".into(),
                );
            }
            schemes.super_digest = Some(digest.to_owned());
            server.node.super_digest = Some(digest.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "reconfig",
        placeholder: "",
        default: Preset::Is("false"),
        purpose: "Let ZooKeeper's clients change the members of the cluster through this server, \
                  if the ACL of /zookeeper/config permits it.",
        caution: "A client with that permission can remove members.",
        value: Value::Flag(|server, on| server.node.reconfig = on),
    },
    Setting {
        name: "sasl-user",
        placeholder: "USER:PASSWORD",
        default: Preset::Off,
        purpose: "A user who can authenticate by SASL with DIGEST-MD5. Give one for each user.",
        caution: "Prefer the variable or `@FILE`, a file with one user a line: other users of the \
                  machine may see the arguments of a process before it has hidden them.",
        value: Value::List(|server, user| match user.starts_with('@') {
            true => {
                let users = Secret::read(user)?;
                let mut users = users.text().lines().filter(|line| !line.trim().is_empty());
                users.try_for_each(|user| add_user(server, user.trim()))
            }
            false => add_user(server, user),
        }),
    },
    Setting {
        name: "sasl-super-user",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "A SASL identity that no ACL restricts, as `whoAmI` shows it.",
        caution: "The user may read and change everything on this server.",
        value: Value::List(|server, name| {
            if name.is_empty() {
                return Err("is empty".into());
            }
            server.security.logins.super_users.push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "sasl-allow-failed",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Keep a client whose SASL login fails connected, without a SASL identity.",
        caution: "It has no effect if --enforce-auth lists sasl.",
        value: Value::Switch(|server, on| server.security.logins.keeps_failed = on),
    },
    Setting {
        name: "kerberos-keytab",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Keytab with the key of --kerberos-principal. With it, clients can log in by SASL \
                  with Kerberos.",
        caution: "The server then needs MIT's library libgssapi_krb5.so.2. It reads the keytab \
                  again for each login.",
        value: Value::Text(|server, file| {
            server.security.logins.keytab = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-principal",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Kerberos principal of this server, usually zookeeper/HOST@REALM.",
        caution: "Clients ask for a ticket for the host name that they connect to, and tickets for \
                  other principals are refused.",
        value: Value::Text(|server, name| {
            server.security.logins.principal = Some(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-config",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "The krb5.conf to read instead of KRB5_CONFIG or /etc/krb5.conf.",
        caution: "Its default realm decides which principals the rule DEFAULT maps.",
        value: Value::Text(|server, file| {
            server.security.logins.krb5_conf = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-rules",
        placeholder: "RULES",
        default: Preset::Is("DEFAULT"),
        purpose: "Rules that give Kerberos principals their short names, in the form of \
                  ZooKeeper's auth_to_local.",
        caution: "A principal that no rule maps keeps its full name.",
        value: Value::Text(|server, rules| {
            server.security.logins.naming.rules = rules.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-remove-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Leave the host out of the identity of a Kerberos client.",
        caution: "A service then has the same rights from all hosts.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_host = on),
    },
    Setting {
        name: "kerberos-remove-realm",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Leave the realm out of the identity of a Kerberos client.",
        caution: "A principal then has the rights of a --sasl-user with the same name.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_realm = on),
    },
    Setting {
        name: "ensemble-name",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "A name of this cluster for the ensemble scheme, or `*` for any.",
        caution: "A client that names another cluster is disconnected. One that names none is \
                  served.",
        value: Value::List(|server, name| {
            server
                .security
                .logins
                .schemes
                .ensembles
                .push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "enforce-auth",
        placeholder: "SCHEME",
        default: Preset::Off,
        purpose: "Serve only clients that have authenticated by this scheme: digest, sasl, x509 \
                  or ip. With several schemes, one of them is enough.",
        caution: "The connection of a client is closed if it sends requests before it has authenticated.",
        value: Value::List(|server, scheme| {
            if !["digest", "sasl", "x509", "ip"].contains(&scheme) {
                return Err(format!("{scheme} is not digest, sasl, x509 or ip"));
            }
            server.node.enforce_auth.push(scheme.to_owned());
            Ok(())
        }),
    },
];

fn add_user(server: &mut Setup, user: &str) -> Result<(), String> {
    match user.split_once(':') {
        Some((name, password)) if !name.is_empty() && !name.contains(['"', '\\']) => {
            server.users.insert(name.to_owned(), password.to_owned());
            Ok(())
        }
        // Without the value, which may contain a password.
        _ => Err("has a value that is not USER:PASSWORD".into()),
    }
}
