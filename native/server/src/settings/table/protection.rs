//! TLS, and what members and administrators must prove.

use crate::os::address::host_port;
use crate::security::{ClientCertificates, Part};
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "tls-cert",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Certificate of this server in PEM, followed by those that lead to its authority. \
                  With it, both ports take TLS, and members connect to each other with TLS.",
        caution: "Clients refuse a server whose certificate does not have the name or the address \
                  that they connect to. The server reads the file again when it changes.",
        value: Value::Text(|server, file| {
            server.security.certificate = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-key",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Private key of --tls-cert in PEM. For a key store in PKCS12 or JKS, name it in both \
                  settings.",
        caution: "A program that can read it can pose as this server.",
        value: Value::Text(|server, file| {
            server.security.key = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-key-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --tls-key and --tls-cert, for a key store or an encrypted key.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| server.security.passwords.key = Some(secret)),
    },
    Setting {
        name: "zk-key-store",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Certificate and key that the ports for ZooKeeper's clients show in place of \
                  --tls-cert, in one file: PEM, PKCS12 or JKS.",
        caution: "It must hold exactly one key.",
        value: Value::Text(|server, file| {
            server.security.zk_key_store = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "zk-key-store-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --zk-key-store.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.zk_key_store = Some(secret)
        }),
    },
    Setting {
        name: "tls-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Authorities in PEM whose certificates clients may show. The subject of the \
                  certificate is then an identity of the client in the scheme x509.",
        caution: "These authorities decide which names clients have.",
        value: Value::Text(|server, file| {
            server.security.authorities = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --tls-ca, if that is a trust store in PKCS12 or JKS.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| server.security.passwords.authorities = Some(secret)),
    },
    Setting {
        name: "tls-client-auth",
        placeholder: "WORD",
        default: Preset::Is("want"),
        purpose: "Whether clients are asked for a certificate, in ZooKeeper's words: none, want or \
                  need.",
        caution: "With `need`, clients without a certificate get no answer but that of /healthz and \
                  /readyz.",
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
        purpose: "Programs that may connect without TLS although this server has a certificate: \
                  clients, members or both. With `members`, members need no secret and no certificate \
                  either.",
        caution: "It is for the time in which a running cluster changes over to TLS. What such \
                  connections carry can be read and changed on its way.",
        value: Value::List(|server, word| {
            match word {
                "clients" => server.security.allows_plain_clients = true,
                "members" => server.security.allows_plain_members = true,
                _ => return Err(format!("{word} is not clients or members")),
            }
            Ok(())
        }),
    },
    Setting {
        name: "member-secret",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Text by which the members recognise each other, the same on all of them. `@FILE` \
                  names a file that holds it.",
        caution: "Without it or --member-ca, every program that reaches --listen can pose as a \
                  member and change all data.",
        value: Value::Secret(|server, secret| server.security.member_secret = Some(secret)),
    },
    Setting {
        name: "member-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Authorities in PEM whose certificates only members have. The members then recognise \
                  each other by their --tls-cert.",
        caution: "Every program with a certificate of these authorities can pose as a member.",
        value: Value::Text(|server, file| {
            server.security.member_authorities = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "member-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --member-ca, if that is a trust store in PKCS12 or JKS.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.member_authorities = Some(secret)
        }),
    },
    Setting {
        name: "member-verify-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Accept a member's certificate only if it names the member's IP address or host \
                  name, like ZooKeeper's ssl.quorum.hostnameVerification.",
        caution: "The name of a member that connects comes from reverse DNS, so members behind NAT \
                  are refused.",
        value: Value::Switch(|server, is_on| server.security.verifies_member_hosts = is_on),
    },
    Setting {
        name: "admin-token",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Text that an HTTP request needs to change the members, or to get a backup or a recording. `@FILE` \
                  names a file that holds it. The command line has an option and a variable of the \
                  same name.",
        caution: "Without it, --admin-cert or --admin-listen, every program that reaches --listen can \
                  remove members.",
        value: Value::Secret(|server, secret| server.security.admin_token = Some(secret)),
    },
    Setting {
        name: "admin-cert",
        placeholder: "SUBJECT",
        default: Preset::Off,
        purpose: "Subject of a client's certificate that makes the client an administrator, whom no ACL \
                  restricts.",
        caution: "Write it as `otterkeeper whoami` shows it, as CN=ann,O=otter. In the variable, commas \
                  separate subjects: use the file for one with several parts.",
        value: Value::List(|server, subject| {
            server.security.admin_certificates.push(subject.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "admin-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a second HTTP port, which alone takes what administrators do. All \
                  members need one.",
        caution: "Without --admin-token and --admin-cert, every program that reaches it is an \
                  administrator.",
        value: Value::Text(|server, address| {
            server.security.admin_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "commands-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /commands, like ZooKeeper's AdminServer.",
        caution: "It needs no TLS. If the port is taken, the server warns and runs without it.",
        value: Value::Text(|server, address| {
            server.commands_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "metrics-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /metrics, like ZooKeeper's Prometheus provider.",
        caution: "It needs no TLS.",
        value: Value::Text(|server, address| {
            server.metrics_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "admin-only",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "What only administrators see, over HTTP and by four-letter words: metrics, page or status.",
        caution: "Monitoring then needs the token too.",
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
