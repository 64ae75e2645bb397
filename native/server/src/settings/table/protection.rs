//! TLS, and what members and administrators must prove.

use crate::security::Secret;
use crate::security::{ClientCertificates, Part};
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "tls-cert",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "This server's certificate in PEM format, followed by any intermediate \
                  certificates. Enables TLS on both ports and between members.",
        caution: "It must cover the host name or address that clients use. The file is reloaded \
                  when it changes.",
        value: Value::Path(|server, file| server.security.certificate = Some(file)),
    },
    Setting {
        name: "tls-key",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Private key for --tls-cert, in PEM format. Pass a PKCS12 or JKS key store to \
                  both settings.",
        caution: "Anyone who can read the key can impersonate this server.",
        value: Value::Path(|server, file| server.security.key = Some(file)),
    },
    Setting {
        name: "tls-key-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password for --tls-key and --tls-cert, if they are encrypted.",
        caution: "Read once, at startup.",
        value: Value::Secret(|server, secret| server.security.passwords.key = Some(secret)),
    },
    Setting {
        name: "zk-key-store",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "PEM, PKCS12 or JKS file with the certificate and key for the ZooKeeper ports, \
                  instead of --tls-cert.",
        caution: "It must contain exactly one key.",
        value: Value::Path(|server, file| server.security.zk_key_store = Some(file)),
    },
    Setting {
        name: "zk-key-store-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password for --zk-key-store.",
        caution: "Read once, at startup.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.zk_key_store = Some(secret)
        }),
    },
    Setting {
        name: "tls-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "CA certificates for verifying clients. A client's subject becomes its identity \
                  in the x509 scheme.",
        caution: "These CAs control which identities clients can claim.",
        value: Value::Path(|server, file| server.security.authorities = Some(file)),
    },
    Setting {
        name: "tls-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password for --tls-ca, if it is a trust store.",
        caution: "Read once, at startup.",
        value: Value::Secret(|server, secret| server.security.passwords.authorities = Some(secret)),
    },
    Setting {
        name: "tls-client-auth",
        placeholder: "WORD",
        default: Preset::Is("want"),
        purpose: "Whether to ask clients for a certificate: none, want or need.",
        caution: "With `need`, clients without one can access only /healthz and /readyz.",
        value: Value::Text(|server, word| {
            server.security.client_certificates = match word {
                "none" => ClientCertificates::None,
                "want" => ClientCertificates::Want,
                "need" => ClientCertificates::Need,
                _ => return Err("must be none, want or need".into()),
            };
            Ok(())
        }),
    },
    Setting {
        name: "allow-plain",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "Who may connect without TLS while a cluster migrates to it: clients, \
                  members-with-secret or members. With `members`, they need no secret or \
                  certificate either.",
        caution: "Plaintext can be read and modified in transit.",
        value: Value::List(|server, word| {
            match word {
                "clients" => server.security.allows_plain_clients = true,
                "members" => server.security.allows_plain_members = true,
                "members-with-secret" => server.security.allows_plain_members_with_secret = true,
                _ => {
                    return Err(format!(
                        "{word} is not clients, members-with-secret or members"
                    ));
                }
            }
            Ok(())
        }),
    },
    Setting {
        name: "member-secret",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Secret that all members share to authenticate each other, or `@FILE`.",
        caution: "Without this or --member-ca, a new cluster must be on loopback, and run by one \
                  user.",
        value: Value::Secret(|server, secret| {
            server.security.secrets.write().member_secret = Some(secret)
        }),
    },
    Setting {
        name: "accept-member-secret",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "File with another secret to accept, while --member-secret is being changed.",
        caution: "It works until you remove it here.",
        value: Value::List(|server, file| {
            server
                .security
                .secrets
                .write()
                .other_member_secrets
                .push(secret_in(file)?);
            Ok(())
        }),
    },
    Setting {
        name: "member-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Certificates of CAs that sign only for members, which then authenticate each \
                  other with their --tls-cert.",
        caution: "Anyone with a certificate from these CAs can impersonate a member.",
        value: Value::Path(|server, file| server.security.member_authorities = Some(file)),
    },
    Setting {
        name: "member-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password for --member-ca, if it is a trust store.",
        caution: "Read once, at startup.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.member_authorities = Some(secret)
        }),
    },
    Setting {
        name: "member-verify-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Accept a member's certificate only if it matches the member's IP address or host \
                  name.",
        caution: "Incoming connections are checked by reverse DNS, so members behind NAT need \
                  --member-verify-incoming=false.",
        value: Value::Switch(|server, is_on| server.security.verifies_member_hosts = is_on),
    },
    Setting {
        name: "member-verify-incoming",
        placeholder: "BOOL",
        default: Preset::Is("true"),
        purpose: "Apply --member-verify-host to incoming connections too.",
        caution: "If it is off, any certificate from --member-ca can connect as a member.",
        value: Value::Switch(|server, is_on| server.security.skips_incoming_hosts = !is_on),
    },
    Setting {
        name: "admin-token",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Token that administrators must present, or `@FILE`. Client commands have the \
                  same flag and variable.",
        caution: "Without this or --admin-cert, a server on loopback accepts its user's local \
                  token, and any other refuses administration.",
        value: Value::Secret(|server, secret| {
            server.security.secrets.write().admin_token = Some(secret)
        }),
    },
    Setting {
        name: "accept-admin-token",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "File with another token to accept, while --admin-token is being changed.",
        caution: "It works until you remove it here.",
        value: Value::List(|server, file| {
            let secret = secret_in(file)?;
            secret.token()?;
            server
                .security
                .secrets
                .write()
                .other_admin_tokens
                .push(secret);
            Ok(())
        }),
    },
    Setting {
        name: "admin-cert",
        placeholder: "SUBJECT",
        default: Preset::Off,
        purpose: "Subject of a client certificate that grants administrator access and bypasses \
                  all ACLs.",
        caution: "Write it as `otterkeeper whoami` prints it, such as CN=ann,O=otter. Commas \
                  separate subjects in the environment variable, so put such a subject in the \
                  configuration file.",
        value: Value::List(|server, subject| {
            server.security.admin_certificates.push(subject.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "admin-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a second HTTP port, the only one that then accepts administration. \
                  Set it on all members.",
        caution: "Administrators still need their token or certificate there.",
        value: Value::Address(|server, address| server.security.admin_listen = Some(address)),
    },
    Setting {
        name: "local-clients-only",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "On --listen, serve znodes only to this machine, and status and administration \
                  only to the members' machines, unless a request has --admin-token or a member's \
                  certificate.",
        caution: "A proxy on this machine makes all of its clients local.",
        value: Value::Switch(|server, is_on| server.security.local_clients_only = is_on),
    },
    Setting {
        name: "commands-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /commands, like ZooKeeper's AdminServer.",
        caution: "It does not require TLS. If it is in use, the server warns and runs without it.",
        value: Value::Address(|server, address| server.commands_listen = Some(address)),
    },
    Setting {
        name: "metrics-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /metrics, like ZooKeeper's Prometheus provider.",
        caution: "It does not require TLS.",
        value: Value::Address(|server, address| server.metrics_listen = Some(address)),
    },
    Setting {
        name: "admin-only",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "What to restrict to administrators, over HTTP and in four-letter words: metrics, \
                  page or status.",
        caution: "Monitoring systems then need the token too.",
        value: Value::List(|server, word| {
            server.security.closed.push(match word {
                "metrics" => Part::Metrics,
                "page" => Part::Page,
                "status" => Part::Status,
                _ => return Err(format!("{word} is not metrics, page or status")),
            });
            Ok(())
        }),
    },
];

/// Only files are allowed: a list in a variable is split at commas, so each fragment of a literal
/// secret would be accepted.
fn secret_in(file: &str) -> Result<Secret, String> {
    if !file.starts_with('@') {
        return Err("takes @FILE, not the secret itself".into());
    }
    Secret::read(file)
}
