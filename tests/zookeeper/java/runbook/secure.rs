//! The same moves at sites with TLS and logins.

use std::fs;
use std::path::Path;
use std::process::Command;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::kdc::{Kdc, REALM};
use otterkeeper_tests::process::temp_folder;

use super::machines::{Machines, Site};
use super::{MIRROR, SWAP, go_back, move_over};

const PASSWORD: &str = "changeit";
const SERVICE: &str = "zookeeper/localhost";

/// Has `server.pem` for all machines. They all dial from 127.0.0.1.
fn credentials() -> Credentials {
    let credentials = Credentials::make("move");
    let hosts = "127.0.0.1 127.0.10.1 127.0.10.2 127.0.10.3 127.0.11.1 127.0.11.2 127.0.11.3";
    let issue = ["issue", "server"].into_iter().chain(hosts.split(' '));
    credentials.certificate(&issue.collect::<Vec<_>>());
    credentials
}

fn operator(credentials: &Credentials) -> Vec<(&'static str, String)> {
    vec![
        ("OTTERKEEPER_TLS_CA", credentials.path("authority.pem")),
        ("OTTERKEEPER_TLS_CERT", credentials.path("ann.pem")),
        ("OTTERKEEPER_TLS_KEY", credentials.path("ann-key.pem")),
    ]
}

/// Runs a line among the files of the credentials.
fn run(credentials: &Credentials, line: &str) {
    let mut shell = Command::new("bash");
    let shell = shell.current_dir(credentials.path("")).args(["-euc", line]);
    let output = shell.output().expect("bash runs");
    assert!(output.status.success(), "{line}: {output:?}");
}

/// The `ssl.*` keys for PKCS12 stores with the certificate of `name`.
fn stores(credentials: &Credentials, name: &str) -> Vec<String> {
    let export = format!("-in {name}.pem -inkey {name}-key.pem -out {name}.p12");
    run(
        credentials,
        &format!("openssl pkcs12 -export {export} -passout pass:{PASSWORD}"),
    );
    let import = format!("-file authority.pem -keystore {name}-trusts.p12");
    run(
        credentials,
        &format!("keytool -importcert -noprompt {import} -storepass {PASSWORD}"),
    );
    let keys = |(store, file): (&str, String)| {
        [
            format!("ssl.{store}.location={}", credentials.path(&file)),
            format!("ssl.{store}.password={PASSWORD}"),
        ]
    };
    let files = [
        ("keyStore", format!("{name}.p12")),
        ("trustStore", format!("{name}-trusts.p12")),
    ];
    files.into_iter().flat_map(keys).collect()
}

/// Writes a JAAS file with this section, and returns the flags with which Java logs in by it.
fn login(kdc: &Kdc, file: &Path, section: &str, principal: &str) -> Vec<String> {
    let text = format!(
        "{section} {{\n  com.sun.security.auth.module.Krb5LoginModule required\n  useKeyTab=true\n  keyTab=\"{}\"\n  \
         storeKey=true\n  useTicketCache=false\n  principal=\"{principal}@{REALM}\";\n}};\n",
        kdc.keytab(principal).display()
    );
    fs::write(file, text).expect("there is room");
    vec![
        format!("-Djava.security.auth.login.config={}", file.display()),
        format!("-Djava.security.krb5.conf={}", kdc.config().display()),
    ]
}

/// Follows a section and the way back, at a site whose clients use TLS and Kerberos.
fn move_securely(section: &str, site: Site, credentials: &Credentials) {
    let kdc = Kdc::start();
    let jaas = |section, principal| {
        let file = credentials.path(&format!("{section}.jaas"));
        login(&kdc, Path::new(&file), section, principal)
    };
    let mut machines = Machines::start(&Site {
        keys: format!(
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n\
             authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n\
             sessionRequireClientSASLAuth=true\n{}\n",
            site.keys
        ),
        java: jaas("Server", SERVICE),
        operator: operator(credentials),
        ..site
    });
    let mut properties = stores(credentials, "ann");
    properties.extend([
        "client.secure=true".to_owned(),
        "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty".to_owned(),
        "sasl.client=true".to_owned(),
        format!("server.principal={SERVICE}@{REALM}"),
    ]);
    let mut java = jaas("Client", "ann");
    java.extend(
        properties
            .iter()
            .map(|property| format!("-Dzookeeper.{property}")),
    );
    let outcome = move_over(&mut machines, section, &java);
    if section == MIRROR {
        machines.hand_over_to_the_service();
    }
    go_back(&mut machines, &outcome, &java);
    outcome.assert_sessions_survived();
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_site_with_tls_and_kerberos_is_swapped() {
    let credentials = credentials();
    let site = Site {
        has_secure_port: true,
        keys: stores(&credentials, "server").join("\n"),
        ..Site::default()
    };
    move_securely(SWAP, site, &credentials);
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_mirror_joins_servers_that_demand_tls_of_each_other() {
    let credentials = credentials();
    let stores = stores(&credentials, "server").join("\n");
    // ZooKeeper registers this by itself only for a `secureClientPort`.
    let x509 = "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider";
    let quorum = stores.replace("ssl.", "ssl.quorum.");
    let site = Site {
        has_firewall: true,
        keys: format!("client.portUnification=true\n{x509}\n{stores}\nsslQuorum=true\n{quorum}"),
        ..Site::default()
    };
    move_securely(MIRROR, site, &credentials);
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_mirror_keeps_the_login_that_only_javas_flags_demand() {
    let folder = temp_folder();
    let jaas = |section: &str, options: &str| {
        let file = folder.path().join(section);
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
        fs::write(
            &file,
            format!("{section} {{ {module} required {options}; }};"),
        )
        .unwrap();
        vec![
            format!("-Djava.security.auth.login.config={}", file.display()),
            "-Dzookeeper.fips-mode=false".to_owned(),
        ]
    };
    let mut server = jaas("Server", r#"user_ann="secret""#);
    server.push("-Dzookeeper.sessionRequireClientSASLAuth=true".into());
    let mut client = jaas("Client", r#"username="ann" password="secret""#);
    client.push("-Dzookeeper.sasl.client=true".into());
    let mut machines = Machines::start(&Site {
        has_firewall: true,
        keys: "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n".into(),
        java: server,
        ..Site::default()
    });
    let is_served = |machines: &Machines, server: &str, flags: &[String]| {
        let mut shell = machines.java();
        shell.args(flags).arg("org.apache.zookeeper.ZooKeeperMain");
        let output = shell.args(["-server", server, "ls", "/"]).output();
        String::from_utf8_lossy(&output.expect("Java runs").stdout).contains("zookeeper]")
    };
    let needs_login = |machines: &Machines, server: &str| {
        assert!(is_served(machines, server, &client), "{server}");
        assert!(!is_served(machines, server, &[]), "{server}");
    };
    needs_login(&machines, &machines.old_client_addresses()[0]);
    move_over(&mut machines, MIRROR, &client).assert_sessions_survived();
    for server in machines.new_client_addresses() {
        needs_login(&machines, &server);
    }
    machines.hand_over_to_the_service();
    needs_login(&machines, &machines.new_client_addresses()[0]);
}
