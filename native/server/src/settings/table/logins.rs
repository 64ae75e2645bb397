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
        purpose: "Hash function for the digest scheme, such as SHA-256 or SHA3-256.",
        caution: "Use the same value on all members: hashes from another function never match.",
        value: Value::Text(|server, name| {
            server.security.logins.schemes.algorithm = name.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "super-digest",
        placeholder: "USER:HASH",
        default: Preset::Off,
        purpose: "Superuser that bypasses all ACLs, as printed by `otterkeeper acl digest \
                  USER:PASSWORD`, or `@FILE`.",
        caution: "This user can read and modify everything.",
        value: Value::Text(|server, digest| {
            let schemes = &mut server.security.logins.schemes;
            let is_file = digest.starts_with('@') && !schemes.algorithm.fits(digest);
            let file = is_file.then(|| Secret::read(digest)).transpose()?;
            let digest = file.as_ref().map_or(digest, Secret::text);
            if !schemes.algorithm.fits(digest) {
                return Err(
                    "is not USER:HASH for this --digest-algorithm; generate one with `otterkeeper \
                     acl digest USER:PASSWORD`"
                        .into(),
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
        purpose: "Allow ZooKeeper's reconfig through this server.",
        caution: "Any client that may write /zookeeper/config can then remove members.",
        value: Value::Flag(|server, on| server.node.reconfig = on),
    },
    Setting {
        name: "sasl-user",
        placeholder: "USER:PASSWORD",
        default: Preset::Off,
        purpose: "User who can authenticate with SASL DIGEST-MD5.",
        caution: "Prefer the environment variable or `@FILE`, with one user per line: other users \
                  of the machine may briefly see the command line.",
        value: Value::List(|server, user| {
            if user.starts_with('@') {
                let users = Secret::read(user)?;
                let mut users = users.text().lines().filter(|line| !line.trim().is_empty());
                users.try_for_each(|user| add_user(server, user.trim()))
            } else {
                add_user(server, user)
            }
        }),
    },
    Setting {
        name: "sasl-super-user",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "SASL identity that bypasses all ACLs, as reported by `whoAmI`.",
        caution: "This user can read and modify everything.",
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
        purpose: "Keep a client connected, without a SASL identity, if its login fails.",
        caution: "Has no effect if --enforce-auth includes sasl.",
        value: Value::Switch(|server, on| server.security.logins.keeps_failed = on),
    },
    Setting {
        name: "kerberos-keytab",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Keytab with the key for --kerberos-principal, reread for each login. Enables \
                  Kerberos.",
        caution: "Requires the MIT Kerberos library libgssapi_krb5.so.2.",
        value: Value::Path(|server, file| server.security.logins.keytab = Some(file)),
    },
    Setting {
        name: "kerberos-principal",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Kerberos principal of this server, usually zookeeper/HOST@REALM.",
        caution: "Clients request a ticket for the host name they connect to, which must match.",
        value: Value::Text(|server, name| {
            server.security.logins.principal = Some(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-config",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "The krb5.conf to use instead of KRB5_CONFIG or /etc/krb5.conf.",
        caution: "The DEFAULT rule maps principals of its default realm.",
        value: Value::Path(|server, file| server.security.logins.krb5_conf = Some(file)),
    },
    Setting {
        name: "kerberos-rules",
        placeholder: "RULES",
        default: Preset::Is("DEFAULT"),
        purpose: "Rules that map Kerberos principals to short names, in ZooKeeper's auth_to_local \
                  format.",
        caution: "A principal that matches no rule keeps its full name.",
        value: Value::Text(|server, rules| {
            server.security.logins.naming.rules = rules.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-remove-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Remove the host from a Kerberos client's identity.",
        caution: "A service then has the same permissions from every host.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_host = on),
    },
    Setting {
        name: "kerberos-remove-realm",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Remove the realm from a Kerberos client's identity.",
        caution: "A principal then has the same permissions as a --sasl-user with the same name.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_realm = on),
    },
    Setting {
        name: "ensemble-name",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Name of this cluster for the ensemble scheme, or `*` to accept any name.",
        caution: "A client that specifies a different name is disconnected; one that specifies \
                  none is accepted.",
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
        purpose: "Serve only administrators, and clients that have authenticated with one of these \
                  schemes: digest, sasl, x509 or ip.",
        caution: "`digest` and `ip` admit anyone, because every name and password is an identity.",
        value: Value::List(|server, scheme| {
            if !["digest", "sasl", "x509", "ip"].contains(&scheme) {
                return Err(format!("{scheme} is not digest, sasl, x509 or ip"));
            }
            server.node.enforce_auth.push(scheme.to_owned());
            Ok(())
        }),
    },
];

fn add_user(server: &Setup, user: &str) -> Result<(), String> {
    match user.split_once(':') {
        Some((name, password)) if !name.is_empty() && !name.contains(['"', '\\']) => {
            let users = &mut server.security.secrets.write().users;
            users.insert(name.to_owned(), password.to_owned());
            Ok(())
        }
        // Without the value, which may contain a password.
        _ => Err("has a value that is not USER:PASSWORD".into()),
    }
}
