//! Tests of the whole translation, from files and variables to settings.

use std::fs;

use super::{Surroundings, ZooCfg};
use crate::settings::Settings;

const ALONE: &str = "dataDir=DIR\nclientPort=2181\n";
const THREE: &str =
    "dataDir=DIR\nserver.1=a:2888:3888\nserver.2=b:2889:3889\nserver.3=c:2888:3888\n";
const CLIENT_STORES: &str = "ssl.keyStore.location=own.pem\nssl.trustStore.location=clients.pem\n";
const MEMBER_STORES: &str = "sslQuorum=TRUE\nssl.quorum.keyStore.location=own.pem\nssl.quorum.trustStore.location=members.pem\n";

/// A folder with `myid` 2, whose path is `DIR` in all texts.
struct Case {
    folder: tempfile::TempDir,
    variables: Vec<(String, String)>,
    flags: toml::Table,
    ignored: Vec<String>,
}

impl Case {
    fn empty() -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            variables: Vec::new(),
            flags: toml::Table::new(),
            ignored: Vec::new(),
        }
    }

    fn of(parts: &[&str]) -> Self {
        let case = Self::empty().file("myid", "2\n");
        case.file("zoo.cfg", &parts.concat())
    }

    fn path(&self) -> &str {
        self.folder.path().to_str().unwrap()
    }

    fn file(self, name: &str, text: &str) -> Self {
        let text = text.replace("=DIR", &format!("={}", self.path()));
        self.bytes(name, text.as_bytes())
    }

    fn bytes(self, name: &str, bytes: &[u8]) -> Self {
        fs::write(self.folder.path().join(name), bytes).unwrap();
        self
    }

    fn variable(mut self, name: &str, value: &str) -> Self {
        let value = value.replace("DIR", self.path());
        self.variables.push((name.into(), value));
        self
    }

    fn flags(mut self, toml: &str) -> Self {
        self.flags.extend(toml.parse::<toml::Table>().unwrap());
        self
    }

    fn ignoring(mut self, key: &str) -> Self {
        self.ignored.push(key.into());
        self
    }

    fn run(
        &self,
        read: fn(&std::path::Path, &Surroundings) -> anyhow::Result<ZooCfg>,
    ) -> Result<(Settings, String), String> {
        let flags = Settings::try_from(self.flags.clone()).unwrap();
        let around = Surroundings {
            variables: self.variables.iter().cloned().collect(),
            ignored: &self.ignored,
            given: &|name| flags.given(name).map(str::to_owned),
        };
        let cfg = read(&self.folder.path().join("zoo.cfg"), &around);
        let cfg = cfg.map_err(|error| format!("{error:#}").replace(self.path(), "DIR"))?;
        Ok((
            flags.over_zoo_cfg(&cfg),
            [cfg.notes, cfg.unused_keys].concat().join("\n"),
        ))
    }

    /// Checks that the settings are valid, and have these values as `NAME=A,B`. An empty value
    /// means none.
    #[track_caller]
    fn gives(self, expected: &str) -> Self {
        let (settings, _) = self.run(ZooCfg::read).unwrap();
        for pair in expected.split_whitespace() {
            let (name, value) = pair.split_once('=').unwrap();
            let found = settings.0.get(name).cloned().unwrap_or_default().join(",");
            assert_eq!(found.replace(self.path(), "DIR"), value, "{name}");
        }
        settings.into_setup().unwrap();
        self
    }

    #[track_caller]
    fn notes(self, part: &str) -> Self {
        let (_, notes) = self.run(ZooCfg::read).unwrap();
        assert!(notes.contains(part), "{notes}");
        self
    }

    #[track_caller]
    fn refuses(self, part: &str) -> Self {
        let error = self.run(ZooCfg::read).unwrap_err();
        assert!(error.contains(part), "{error}");
        self
    }
}

#[test]
fn a_member_keeps_its_addresses_and_limits() {
    Case::of(&[
        "tickTime=4000\ndataDir=DIR\nmaxClientCnxns=0\nsnapCount=1000\n4lw.commands.whitelist=*\n\
         server.1=a:2888:3888\nserver.2=[::1]:2889:3889:participant;2183\nserver.3=c:2888:3888:OBSERVER\n\
         maxSessionTimeout=90000\nreconfigEnabled=True\nclientPortListenBacklog=700",
    ])
    .gives(
        "data=DIR/otterkeeper id=2 listen=[::1]:2889 zk-listen=[::]:2183 peer=1=ws://a:2888,2=ws://[::1]:2889 \
         session-min-ms=8000 session-max-ms=90000 four-letter-words=* connections-per-address=0 reconfig=true",
    )
    .gives("zk-listen-backlog=700")
    .notes("zoo.cfg:4: snapCount has no effect")
    .file("myid", "3")
    .gives("learner=true peer=1=ws://a:2888,2=ws://[::1]:2889,3=ws://c:2888 listen=c:2888");
    Case::of(&[ALONE]).gives(
        "four-letter-words=srvr connections-per-address=60 session-min-ms=6000 session-max-ms=60000 reconfig=",
    );
    Case::of(&[ALONE, "clientPortListenBacklog=-1"]).gives("zk-listen-backlog=");
}

#[test]
fn a_server_listens_only_where_zookeeper_would() {
    let local = "clientPort=2182\nclientPortAddress=127.0.0.1\n";
    for (more, expected) in [
        ("", "listen=b:2889 zk-listen=off"),
        ("quorumListenOnAllIPs=true", "listen=0.0.0.0:2889"),
        (
            "server.2=0.0.0.0:1:2;3",
            "listen=0.0.0.0:1 zk-listen=0.0.0.0:3",
        ),
        (local, "zk-listen=127.0.0.1:2182"),
        (
            &*format!("{local}server.2=b:1:2;2182"),
            "zk-listen=127.0.0.1:2182",
        ),
        (
            &*format!("{local}server.2=b:1:2;0.0.0.0:2182"),
            "zk-listen=127.0.0.1:2182",
        ),
        ("server.2=b:1:2;[::1]:2182", "zk-listen=[::1]:2182"),
        ("clientPort=1\nclientPortAddress=::1", "zk-listen=[::1]:1"),
        ("clientPort=1\nclientPortAddress=", "zk-listen=127.0.0.1:1"),
    ] {
        Case::of(&[THREE, more]).gives(expected);
    }
    for (more, expected) in [
        (
            "",
            "listen=127.0.0.1:8080 commands-listen=0.0.0.0:8080 metrics-listen= zk-listen=0.0.0.0:2181",
        ),
        (
            "admin.serverPort=9090",
            "listen=127.0.0.1:9090 commands-listen=0.0.0.0:9090",
        ),
        (
            "admin.serverAddress=::1",
            "listen=[::1]:8080 commands-listen=",
        ),
        (
            "admin.enableServer=false\nadmin.forceHttps=true",
            "listen=127.0.0.1:0 commands-listen=",
        ),
        ("metricsProvider.httpPort=7001", "metrics-listen="),
        (
            "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
            "metrics-listen=0.0.0.0:7000",
        ),
        ("server.2=0.0.0.0:2888:3888", "listen=127.0.0.1:8080 peer="),
        (
            "server.2=b:1:2\nstandaloneEnabled=false",
            "listen=b:1 peer=2=ws://b:1",
        ),
    ] {
        Case::of(&[ALONE, more]).gives(expected);
    }
}

#[test]
fn refusals_name_the_line_and_can_be_overridden_by_key() {
    for (line, why) in [
        ("skipACL=yes", "ACLs always apply"),
        ("weight.1=2", "one vote each"),
        ("letAnySaslUserDoX=anyone", "matches one identity"),
        (
            "DigestAuthenticationProvider.enabled=false",
            "always enabled",
        ),
        (
            "authProvider.1=com.example.Provider",
            "x509 schemes are available",
        ),
        ("audit.enable=true", "--audit-log"),
        ("enforce.auth.enabled=true", "needs enforce.auth.schemes"),
        ("quorum.auth.enableSasl=true", "--member-secret"),
        ("sessionRequireClientSASLAuth=ture", "true or false"),
        ("sessionRequireClientSaslAuth=true", "is unknown"),
        ("zookeeper.enforce.auth.enabled=true", "is unknown"),
        ("clientPort=65536", "must be a port"),
        ("tickTime=soon", "must be a number"),
        ("sessionRequireClientSASLAuth=yes", "true or false"),
        ("tickTime=2000 # ms", "a # after a value"),
        ("emulate353TTLNodes=true", "would be lost"),
        ("server.-1=d:1:2", "non-negative"),
        ("server.4=0.0.0.0:1:2", "wildcard"),
        ("server.4=d:1:2|e:1:2", "several addresses"),
        ("server.4=d:1:2;;2281", "must be HOST:PORT:PORT"),
        ("server.4=d:1:2:observr", "must be HOST:PORT:PORT"),
    ] {
        let key = line.split('=').next().unwrap();
        Case::of(&[THREE, line])
            .refuses(&format!("DIR/zoo.cfg:5: {key} "))
            .refuses(why)
            .ignoring(key)
            .gives("id=2")
            .notes("is ignored because of --zoo-cfg-ignore");
    }
}

#[test]
fn what_zookeeper_starts_with_works() {
    for (lines, expected) in [
        ("jute.maxbuffer=0x400000", "request-bytes=4194304"),
        ("jute.maxbuffer=0x7fffffff", "request-bytes=67108864"),
        (
            "tickTime=10\nminSessionTimeout=-1\nmaxSessionTimeout=-1",
            "session-min-ms=20 session-max-ms=200",
        ),
        ("readonlymode.enabled=TRUE", "read-only-mode=true"),
        (
            "quorum.auth.enableSasl=false\nquorum.auth.learner.saslLoginContext=L",
            "id=2",
        ),
        (
            "ssl.keyStore.location=a.jks\nssl.crl=true\nssl.quorum.ciphersuites=x",
            "tls-cert=",
        ),
        ("skipACL=no\naudit.enable=false\ncolour=blue", "id=2"),
        (
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "id=2",
        ),
    ] {
        Case::of(&[THREE, lines]).gives(expected);
    }
    Case::empty()
        .bytes("zoo.cfg", b"# f\xFCr\ndataDir=/none/\xE9")
        .variable("ZOO_TICK_TIME", "1")
        .gives("data=/none/\u{e9}/otterkeeper id=1 session-min-ms=6000");
}

#[test]
fn a_login_is_demanded_when_zookeeper_demands_it() {
    let schemes = "enforce.auth.schemes=sasl, digest\n";
    for (switch, expected) in [
        ("", "enforce-auth="),
        ("enforce.auth.enabled=false", "enforce-auth="),
        ("enforce.auth.enabled=true", "enforce-auth=sasl,digest"),
        (
            "enforce.auth.enabled=true\nsessionRequireClientSASLAuth=true",
            "enforce-auth=sasl",
        ),
    ] {
        Case::of(&[ALONE, schemes, switch]).gives(expected);
    }
    Case::of(&[
        THREE,
        "quorum.auth.enableSasl=true\nclientPort=1\nclientPortAddress=127.0.0.1",
    ])
    .flags("member-secret = 'x'")
    .gives("local-clients-only=true")
    .flags("local-clients-only = false")
    .refuses("keeps clients off")
    .flags("enforce-auth = ['digest']")
    .gives("id=2");
    Case::of(&[THREE, "quorum.auth.enableSasl=true\nclientPort=1"])
        .flags("member-secret = 'x'")
        .gives("id=2");
}

#[test]
fn the_member_port_serves_data_no_further_than_a_client_port() {
    for (lines, is_confined) in [
        ("clientPort=1", false),
        ("server.2=b:1:2;b:3", false),
        ("secureClientPort=1", false),
        ("server.2=b:1:2;127.0.0.1:3\nsecureClientPort=4", false),
        ("", true),
        ("clientPort=1\nclientPortAddress=127.0.0.1", true),
        ("server.2=b:1:2;127.0.0.1:3", true),
        ("server.2=b:1:2;b:3\nquorumListenOnAllIPs=true", true),
        ("secureClientPort=1\nsecureClientPortAddress=other", true),
    ] {
        let value = if is_confined { "true" } else { "" };
        let case =
            Case::of(&[THREE, CLIENT_STORES, lines]).gives(&format!("local-clients-only={value}"));
        if !is_confined && lines.contains("secure") {
            case.gives("allow-plain=members tls-client-auth=need");
        }
    }
    Case::of(&[ALONE, "clientPortAddress=127.0.0.1"]).gives("local-clients-only=");
}

#[test]
fn each_side_keeps_its_own_tls() {
    let (secure, token) = ("secureClientPort=2281\n", "admin-token = 'x'");
    Case::of(&[THREE, secure, CLIENT_STORES, MEMBER_STORES])
        .flags(token)
        .gives("tls-cert=own.pem tls-ca=clients.pem member-ca=members.pem tls-client-auth=need allow-plain=");
    Case::of(&[THREE, "server.2=b:1:2;2181\n", CLIENT_STORES, MEMBER_STORES])
        .flags(token)
        .gives("zk-listen=0.0.0.0:2181 allow-plain=clients tls-ca= member-ca=members.pem");
    Case::of(&[THREE, secure, CLIENT_STORES, "ssl.clientAuth=WANT"])
        .gives("zk-listen=0.0.0.0:2281 allow-plain=members member-ca= tls-client-auth=want")
        .flags("member-secret = 'x'")
        .gives("allow-plain=");
    Case::of(&[
        ALONE,
        CLIENT_STORES,
        "client.portUnification=true\n",
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
    ])
    .gives("tls-cert=own.pem allow-plain=clients tls-client-auth=need");
    Case::of(&[ALONE, secure, CLIENT_STORES])
        .gives("zk-listen=0.0.0.0:2181 zk-tls=off zk-tls-listen=0.0.0.0:2281")
        .ignoring("clientPort")
        .gives("zk-listen=0.0.0.0:2281 allow-plain=");
    for (line, expected) in [
        ("", "zk-key-store= member-verify-host=true"),
        (
            "ssl.quorum.keyStore.location=other.jks",
            "tls-cert=other.jks zk-key-store=own.pem",
        ),
        (
            "ssl.trustStore.password=a\nssl.trustStore.passwordPath=DIR/myid",
            "tls-ca-password=@DIR/myid",
        ),
        (
            "ssl.quorum.hostnameVerification=false",
            "member-verify-host=",
        ),
        ("server.2=b:1:2;127.0.0.1:12181", "zk-tls=off allow-plain="),
    ] {
        Case::of(&[THREE, secure, CLIENT_STORES, MEMBER_STORES, line])
            .flags(token)
            .gives(expected);
    }
    Case::of(&[THREE, MEMBER_STORES, "ssl.quorum.trustStore.location="])
        .flags(token)
        .refuses("needs ssl.quorum.trustStore")
        .flags("member-ca = 'a'")
        .gives("allow-plain= tls-client-auth=need");
    for line in ["ssl.crl=true", "ssl.enabledProtocols=TLSv1.3"] {
        Case::of(&[THREE, secure, CLIENT_STORES, line]).refuses("not supported");
    }
}

#[test]
fn an_ensemble_never_becomes_a_single_server() {
    Case::of(&[THREE])
        .file("myid", "30")
        .refuses("there is no server.30")
        .flags("join = true")
        .gives("id=30");
    Case::empty()
        .file("zoo.cfg", THREE)
        .refuses("DIR/myid is missing");
    Case::empty().refuses("no such file");
    let with_variables = || Case::empty().variable("ZOO_DATA_DIR", "DIR");
    with_variables()
        .bytes("zoo.cfg", b"\xFF\xFEa\0")
        .refuses("UTF-16");
    for name in ["zoo.cfg", "myid", "java.env"] {
        let case = with_variables();
        std::os::unix::fs::symlink("absent", case.folder.path().join(name)).unwrap();
        case.refuses(&format!("DIR/{name} cannot be read"));
    }
    Case::of(&[ALONE, "dynamicConfigFile=DIR/dynamic"])
        .refuses("DIR/dynamic cannot be read")
        .file("dynamic", "server.1=a:1:2\nserver.2=b:1:2\nversion=1")
        .gives("peer=1=ws://a:1,2=ws://b:1")
        .file("dynamic", "server.2=b:1:2\nclientPort=1")
        .refuses("DIR/dynamic:2: clientPort");
}

#[test]
fn flags_win_and_give_what_the_file_lacks() {
    Case::of(&[THREE])
        .flags("id = 3")
        .gives("id=3 listen=c:2888");
    Case::of(&["server.1=a:1:2\nserver.2=b:3:4"])
        .refuses("dataDir is missing")
        .flags("data = 'x'\nid = 2")
        .gives("data=x listen=b:3")
        .flags("listen = '0.0.0.0:8080'")
        .notes("tells the other members to use port 3");
    Case::of(&["dataDir=E:/zk"]).refuses("Windows path");
}

#[test]
fn commands_that_open_no_port_need_only_number_and_directory() {
    let case = Case::of(&[THREE, "skipACL=yes"]);
    assert_eq!(case.run(ZooCfg::place).unwrap().0.given("id"), Some("2"));
    assert!(case.file("myid", "9").run(ZooCfg::place).is_err());
}

#[test]
fn the_variables_of_the_official_image_count_without_a_file() {
    let image = || Case::empty().variable("ZOO_DATA_DIR", "DIR");
    image().gives("id=1 zk-listen=0.0.0.0:2181 session-min-ms=4000");
    image()
        .variable("ZOO_MY_ID", "2")
        .variable("ZOO_PORT", "tcp://10.0.0.1:2181")
        .variable(
            "ZOO_SERVERS",
            "server.1=a:1:2;2181 server.2=0.0.0.0:1:2;2182",
        )
        .variable("ZOO_CFG_EXTRA", "reconfigEnabled=true")
        .gives("id=2 peer=1=ws://a:1,2=ws://0.0.0.0:1 zk-listen=0.0.0.0:2182 reconfig=true")
        .variable("ZOO_REQUIRE_LOGIN", "yes")
        .refuses("ZOO_REQUIRE_LOGIN is unknown");
}

#[test]
fn the_variables_of_the_bitnami_image_count_without_a_file() {
    Case::empty()
        .variable("ZOO_DATA_DIR", "DIR")
        .variable("ZOO_SERVER_ID", "2")
        .variable("ZOO_PORT_NUMBER", "2182")
        .variable("ZOO_CFG_maxCnxns", "7")
        .variable("ZOO_SERVERS", "a:1:2,b:1:2")
        .gives("id=2 peer=1=ws://a:1,2=ws://b:1 zk-listen=0.0.0.0:2182 connections=7")
        .variable("ZOO_SERVERS", "a:1:2::2 [::1]:1:2::5 c:1:2:observer::6")
        .gives("listen=a:1 peer=2=ws://a:1,5=ws://[::1]:1")
        .variable("ZOO_ENABLE_AUTH", "yes")
        .variable("ZOO_SERVER_USERS", "ann,bob")
        .refuses("one password per user")
        .file("passwords", "x,y\n")
        .variable("ZOO_SERVER_PASSWORDS_FILE", "DIR/passwords")
        .refuses("the ACL of /")
        .flags("enforce-auth = ['sasl']")
        .gives("sasl-user=ann:x,bob:y")
        .variable("ZOO_TLS_CLIENT_ENABLE", "true")
        .variable("ZOO_TLS_CLIENT_KEYSTORE_FILE", "own.pem")
        .variable("ZOO_TLS_CLIENT_AUTH", "none")
        .ignoring("clientPort")
        .gives("zk-listen=0.0.0.0:3181 tls-cert=own.pem");
}

#[test]
fn the_flags_of_java_count() {
    Case::of(&[ALONE, "maxCnxns=5\njute.maxbuffer=1000"])
        .variable(
            "SERVER_JVMFLAGS",
            "-Xmx1g -Djute.maxbuffer=2000 -Dzookeeper.maxCnxns=6 -Dzookeeper.reconfigEnabled=true",
        )
        .gives("request-bytes=2000 connections=5 reconfig=")
        .variable("JVMFLAGS", "-Djute.maxbuffer=3000")
        .file(
            "java.env",
            "export JVMFLAGS=\"$JVMFLAGS -Xloggc:gc-$(date).log \\\n -Dzookeeper.sessionRequireClientSASLAuth=true\"",
        )
        .gives("request-bytes=3000 enforce-auth=sasl");
    for (script, why) in [
        (
            "\nJVMFLAGS=-Dzookeeper.skipACL=yes",
            "DIR/java.env:2: skipACL",
        ),
        ("JVMFLAGS=-Djava.security.krb5.other=x", "is unknown"),
        ("JVMFLAGS=$(cat flags)", "use literal values"),
        (
            "JVMFLAGS=-Djute.maxbuffer=`cat size`",
            "use a literal value",
        ),
        ("source other", "runs other code"),
    ] {
        let case = Case::of(&[ALONE]).file("java.env", script);
        case.refuses(why).ignoring("java.env").gives("id=2");
    }
}

#[test]
fn flags_that_a_script_overwrites_are_not_dropped_silently() {
    Case::of(&[ALONE])
        .variable(
            "SERVER_JVMFLAGS",
            "-Dzookeeper.sessionRequireClientSASLAuth=true",
        )
        .file("java.env", "export SERVER_JVMFLAGS=-Xmx1g")
        .refuses("DIR/java.env:1 overwrites");
}

#[test]
fn users_come_from_the_jaas_file() {
    let with = |jaas: &str| {
        let script = "JVMFLAGS=-Djava.security.auth.login.config=$ZOOCFGDIR/jaas";
        Case::of(&[ALONE])
            .file("java.env", script)
            .file("jaas", jaas)
    };
    with(
        "/* a */ Server { // b\n a.DigestLoginModule required\n user_ann=\"x;\\\"//\" user_bob = y; };\n\
         Other { a.DigestLoginModule required user_eve=\"z\"; };",
    )
    .gives("sasl-user=ann:x;\"//,bob:y")
    .file("zoo.cfg", "dataDir=DIR\nsasl.serverconfig=Other")
    .gives("sasl-user=eve:z");
    for (jaas, why) in [
        (
            "Server { a.Krb5LoginModule required useKeyTab=true; };",
            "Kerberos",
        ),
        (
            "Server { a.DigestLoginModule required user_a=\"${b}\"; };",
            "from a property",
        ),
        (
            "Server { a.DigestLoginModule required user_a=\"otter\" };",
            "not a JAAS file",
        ),
    ] {
        let error = with(jaas).run(ZooCfg::read).unwrap_err();
        assert!(error.contains(why) && !error.contains("otter"), "{error}");
    }
}

#[test]
fn all_servers_are_listed_whatever_their_numbers() {
    let case =
        Case::of(&["clientPort=2181\nserver.0=a:1:2\nserver.300=b:3:4:observer;c:5\nskipACL=yes"]);
    let servers = ZooCfg::servers(&case.folder.path().join("zoo.cfg")).unwrap();
    let found = [0, 300].map(|id| {
        let server = &servers[&id];
        (&*server.quorum, server.is_observer)
    });
    assert_eq!(found, [("a:1", false), ("b:3", true)]);
}
