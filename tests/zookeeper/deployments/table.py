"""The deployments that are swapped. A row without `refusal` or `differs` must behave the same."""

from clients import WEAK, digest
from deployment import Row

PROVIDER = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
JAAS = {
    "/zk/jaas.conf": 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };'
}
LOGINS = f"-Djava.security.auth.login.config=/zk/jaas.conf -Dzookeeper.fips-mode=false -Dzookeeper.{PROVIDER}"
DEMAND = f"{LOGINS} -Dzookeeper.sessionRequireClientSASLAuth=true"
SUPER = f"-Dzookeeper.DigestAuthenticationProvider.superDigest={digest('super:secret')}"
ADMIN = "admin.enableServer=true\n"
LOGS = "dataLogDir=/zk/logs\n"
QUORUM_OF_ONE = "standaloneEnabled=false\nserver.1=127.0.0.2:2888:3888\n"
NETTY = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
STORES = "ssl.keyStore.location=/pki/issued.pem\nssl.trustStore.location=/pki/trust.pem\n"
TLS = NETTY + "secureClientPort=2281\n" + STORES
BACKUPS = "replace /commands/snapshot"
MEMBER_JAAS = {
    path: text
    + text.replace("Server", "QuorumServer")
    + text.replace("Server", "QuorumLearner").replace("user_ann", 'username="ann" password')
    for path, text in JAAS.items()
}
QUORUM_STORES = "ssl.quorum.keyStore.location=/pki/member{id}.pem\nssl.quorum.trustStore.location=/pki/trust.pem\n"
QUORUM_TLS = "sslQuorum=true\n" + QUORUM_STORES
ANY_HOST = QUORUM_TLS + "ssl.quorum.hostnameVerification=false\n"
CONSENT = "--allow-incomplete"
UNMOUNT, MOUNT = "mv /zk/data /zk/volume", "rm -rf /zk/data; mv /zk/volume /zk/data"


def append(line):
    return f"echo {line} | tee -a /zk/conf/zoo.cfg*"


def debian(name, environment="", default="", **rest):
    files = {
        "/etc/zookeeper/conf/environment": f'JAVA_OPTS="{environment}"\n',
        "/etc/default/zookeeper": default,
    }
    return Row(name, ADMIN, "debian", files=JAAS | files, **rest)


def script(name, text, **rest):
    return Row(name, files=JAAS | {"/zk/conf/java.env": text, "/zk/bin/zkServer.sh": ""}, **rest)


def kerberos(name, keytab, flags=""):
    jaas = f"""Server {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true
        isInitiator=false keyTab="/pki/{keytab}.keytab" principal="zookeeper/localhost@OTTER.TEST"; }};"""
    text = f'JVMFLAGS="{LOGINS} -Djava.security.krb5.conf=/pki/krb5.conf {flags}"'
    files = {"/zk/jaas.conf": jaas, "/zk/conf/java.env": text}
    return Row(name, "kerberos.removeRealmFromPrincipal=true", files=files, extras="kerberos")


LAYOUTS = [
    Row("apache", ADMIN),
    Row("ensemble", "dataLogDir=/zk/logs{id}", servers=3),
    debian("debian", mishap="echo put the ID here >/var/lib/zookeeper/myid"),
    debian("debian-environment", environment=DEMAND),
    debian("debian-default", environment=SUPER, default=f'JAVA_OPTS="{DEMAND}"'),
    Row("kafka", "maxClientCnxns=0", "kafka", {"KAFKA_OPTS": DEMAND}, JAAS),
    Row("kafka-extra-args", "", "kafka", {"EXTRA_ARGS": DEMAND}, JAAS),
    Row("official", "", "official", {"ZOO_MY_ID": "1"}),
    Row(
        "official-quorum",
        "",
        "official",
        {
            "ZOO_SERVERS": "server.1=0.0.0.0:2888:3888;2181",
            "ZOO_STANDALONE_ENABLED": "false",
            "JVMFLAGS": DEMAND,
        },
        JAAS,
    ),
    Row("bitnami", "", "bitnami", {"ZOO_SERVER_ID": "1", "ALLOW_ANONYMOUS_LOGIN": "yes"}),
    Row(
        "other-volume",
        "",
        "bitnami",
        {"ZOO_SERVER_ID": "1"},
        mishap="mv /bitnami/zookeeper/data /data",
        refusal="/data holds ZooKeeper's files",
        remedy="mv /data /bitnami/zookeeper/data",
    ),
]

FILES = [
    Row("new-epoch", QUORUM_OF_ONE, restart="after"),
    Row("nested-copy", mishap="cd /zk/data/version-2; mkdir version-2; cp snapshot.0 version-2"),
    Row(
        "unnamed-logs",
        LOGS,
        mishap="sed -i /dataLogDir/d /zk/conf/zoo.cfg",
        is_live=True,
        refusal="check the dataLogDir",
        remedy=append(LOGS.strip()),
    ),
    Row(
        "no-logs",
        restart="after",
        mishap="rm /zk/data/version-2/log.*",
        refusal="no transaction log",
        remedy=CONSENT,
    ),
    Row("whole-logs", mishap="rm /zk/data/version-2/snapshot.*"),
    Row(
        "late-logs",
        QUORUM_OF_ONE + "snapshot.trust.empty=true",
        restart="before",
        mishap="rm /zk/data/version-2/snapshot.*",
        refusal="there is no snapshot",
        remedy=CONSENT,
    ),
    Row(
        "mixed-up",
        LOGS,
        mishap=r"printf 'dataDir=/zk/logs\ndataLogDir=/zk/data\n' >>/zk/conf/zoo.cfg",
        refusal="mixed up",
        remedy=append("dataDir=/zk/data") + ";" + append(LOGS.strip()),
    ),
    Row(
        "torn-snapshot",
        QUORUM_OF_ONE,
        restart="before",
        mishap="echo >/zk/data/version-2/snapshot.200000001",
        refusal="earlier epoch",
        remedy=CONSENT,
    ),
    Row(
        "empty-epoch",
        QUORUM_OF_ONE,
        mishap=">/zk/data/version-2/currentEpoch",
        refusal="no readable epoch",
        remedy=CONSENT,
    ),
    Row("doubtful-voter", servers=3, mishap="rm /zk/data/version-2/log.*"),
    Row(
        "datadir-autocreate",
        "datadir.autocreate=false",
        files={"/zk/data/version-2/.keep": ""},
        mishap=UNMOUNT,
        refusal="datadir.autocreate is false",
        remedy=MOUNT,
    ),
    Row(
        "autocreate-variable",
        env={"ZOO_DATADIR_AUTOCREATE_DISABLE": "1"},
        mishap=UNMOUNT,
        refusal="ZOO_DATADIR_AUTOCREATE_DISABLE",
        remedy=MOUNT,
    ),
    Row(
        "db-autocreate",
        "db.autocreate=false",
        files={"/zk/data/initialize": ""},
        mishap=UNMOUNT,
        refusal="db.autocreate is false",
        remedy=MOUNT,
    ),
]

READING = [
    Row("comment", "dataDir=/zk/data # snapshots"),
    Row("utf-8", "dataDir=/zk/donn\u00e9es"),
    Row("latin-1", "dataDir=/zk/donn\udce9es"),
    Row("password", TLS + "ssl.keyStore.location=/pki/store.p12\nssl.keyStore.password=one #two"),
    Row(
        "yes-is-false",
        "sessionRequireClientSASLAuth=yes",
        refusal="true or false",
        remedy=append("sessionRequireClientSASLAuth=false"),
    ),
    Row(
        "jaas-in-zoo-cfg",
        "java.security.auth.login.config=/zk/jaas.conf",
        files=JAAS,
        refusal="ignored by ZooKeeper",
        remedy="--zoo-cfg-ignore=java.security.auth.login.config",
    ),
    *(
        Row(it, env={it: DEMAND}, files=JAAS)
        for it in ("SERVER_JVMFLAGS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS")
    ),
    Row(
        "_JAVA_OPTIONS",
        env={
            "JVMFLAGS": DEMAND.replace("Auth=true", "Auth=false"),
            "_JAVA_OPTIONS": "'-Dzookeeper.sessionRequireClientSASLAuth=true'",
        },
        files=JAAS,
    ),
    Row(
        "unused-variable",
        env={"JAVA_OPTS": SUPER},
        refusal="JAVA_OPTS has flags",
        remedy="--zoo-cfg-ignore=JAVA_OPTS",
    ),
    script("zoobindir", f'JVMFLAGS="{DEMAND} {SUPER}"'.replace("/zk/", "$ZOOBINDIR/../")),
    script(
        "condition",
        f'true &&\nJVMFLAGS="{DEMAND}"',
        refusal="use literal values",
        remedy="sed -i 1d /zk/conf/java.env",
    ),
    kerberos(
        "backslashes",
        "current",
        r"-Dzookeeper.security.auth_to_local=RULE:[1:\$1@\$0](\w+@\QOTTER.TEST\E)s/@.*/-mapped/DEFAULT",
    ),
]

CLIENTS = [
    Row("ipv4-wildcard", "clientPortAddress=0.0.0.0"),
    Row("ipv6-wildcard", "clientPortAddress=::"),
    Row("loopback", ADMIN + "clientPortAddress=127.0.0.1\nadmin.serverAddress=127.0.0.1"),
    Row("ipv4-stack", ADMIN, env={"JVMFLAGS": "-Djava.net.preferIPv4Stack=true"}),
    Row("all-ips", QUORUM_OF_ONE + "quorumListenOnAllIPs=true"),
    Row("tls", TLS),
    Row("tls-want", TLS + "ssl.clientAuth=want"),
    *(
        Row(it, TLS, extras=it, differs={f"client {it}": "weak or unusual"}, logs=(why,))
        for it, why in WEAK.items()
    ),
    kerberos("other-kvno", "renumbered"),
    Row("huge-maxbuffer", env={"JVMFLAGS": f"-Djute.maxbuffer={100 << 20}"}, extras="large"),
    Row(
        "maxbuffer-in-zoo-cfg",
        "jute.maxbuffer=4000000",
        extras="large",
        differs={"large": "jute.maxbuffer takes effect"},
    ),
]

MEMBERS = [
    Row(
        "nat",
        QUORUM_TLS + "fips-mode=false\nssl.quorum.clientHostnameVerification=false",
        servers=2,
    ),
    Row(
        "nat-by-default",
        QUORUM_TLS,
        servers=2,
        refusal="come from 127.0.0.1",
        remedy=append("ssl.quorum.clientHostnameVerification=false"),
    ),
    Row(
        "server-only",
        ANY_HOST + "ssl.quorum.clientAuth=none\nssl.quorum.keyStore.location=/pki/server-only.pem",
        servers=2,
        refusal="valid only for servers",
        remedy="cp /pki/issued.pem /pki/server-only.pem",
    ),
    Row(
        "pinned-members",
        ANY_HOST + "portUnification=true\nssl.quorum.keyStore.location=/pki/self-signed.pem",
        servers=2,
    ),
]

# Keys without a translation, whose use in ZooKeeper's source touches data, access or availability.
UNTRANSLATED = [
    Row(
        "admin-snapshots",
        ADMIN,
        extras="snapshot restore",
        differs={"snapshot": BACKUPS, "restore": BACKUPS},
    ),
    Row(
        "no-admin-snapshots",
        ADMIN + "admin.snapshot.enabled=false\nadmin.restore.enabled=false",
        extras="snapshot",
        prints=("administrators can take backups",),
    ),
    Row(
        "forwarded-for",
        ADMIN + "IPAuthenticationProvider.usexforwardedfor=true",
        env={"JVMFLAGS": SUPER},
        extras="forwarded",
        differs={"forwarded": BACKUPS},
    ),
    Row(
        "config-acl",
        env={"JVMFLAGS": SUPER},
        extras="operator",
        administrator="/zookeeper/config, digest:ann:x:rw",
    ),
    Row("cert-reload", TLS + "client.certReload=true", extras="reload"),
    Row("member-cert-reload", ANY_HOST + "sslQuorumReloadCertFiles=true", servers=2),
    Row("unified", TLS + "client.portUnification=true", extras="unified"),
    Row(
        "unified-without-netty",
        STORES + "client.portUnification=true",
        extras="unified",
        refusal="unless serverCnxnFactory",
        remedy="--zoo-cfg-ignore=client.portUnification",
    ),
    Row(
        "sync-limit", "syncLimit=10", servers=2, extras="pause", differs={"pause": "not syncLimit"}
    ),
    Row(
        "member-timeouts",
        "cnxTimeout=9000\nelectionPortBindRetry=0",
        servers=2,
        prints=("within 2 s", "exits if it cannot open its port"),
    ),
    Row("unsynced-observer", "server.3=127.0.0.4:2888:3888:observer\nsyncEnabled=false", servers=3),
    Row(
        "reverse-dns",
        QUORUM_TLS
        + "fips-mode=false\nssl.quorum.clientHostnameVerification=false\nssl.quorum.allowReverseDnsLookup=false",
        servers=2,
        refusal="reverse DNS",
        remedy="--zoo-cfg-ignore=ssl.quorum.allowReverseDnsLookup",
    ),
    Row(
        "member-sasl",
        "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true",
        env={"JVMFLAGS": LOGINS},
        files=MEMBER_JAAS,
        servers=2,
        refusal="not supported between members",
        remedy="--member-secret=0123456789abcdef0123456789abcdef",
    ),
    Row(
        "several-addresses",
        "standaloneEnabled=false\nserver.1=127.0.0.2:2888:3888|127.0.0.3:2888:3888",
        env={"JVMFLAGS": "-Dzookeeper.multiAddress.enabled=true"},
        refusal="keep one",
        remedy=append("server.1=127.0.0.2:2888:3888"),
    ),
    Row(
        "kept-history",
        "autopurge.purgeInterval=0\nautopurge.snapRetainCount=9\naudit.impl.class=Sink",
        prints=("always deleted", "not kept", "only to --audit-log"),
    ),
    Row(
        "native-gss",
        env={"JVMFLAGS": "-Dsun.security.jgss.native=true"},
        prints=("JAAS file's keytab",),
    ),
    Row("features-off", extras="ttl quota", differs={"ttl": "TTL znodes", "quota": "hard quotas"}),
    Row(
        "features-on",
        "extendedTypesEnabled=true\nenforceQuota=true\nenableEagerACLCheck=true",
        extras="ttl quota",
    ),
    Row(
        "old-ttl",
        "extendedTypesEnabled=true\nemulate353TTLNodes=true",
        extras="ttl",
        refusal="would be lost",
        remedy="--zoo-cfg-ignore=emulate353TTLNodes",
    ),
    Row(
        "unused-containers",
        env={"JVMFLAGS": "-Dznode.container.maxNeverUsedIntervalMs=9999999"},
        extras="container",
        logs=("never had a child",),
    ),
    Row(
        "local-sessions",
        QUORUM_OF_ONE + "localSessionsEnabled=true",
        extras="ephemeral",
        differs={"ephemeral": "sessions are global"},
    ),
    Row(
        "leader-serves", "leaderServes=no", servers=2, differs={"serving": "leader serves clients"}
    ),
    Row(
        "observer-master",
        "observerMasterPort=219{id}",
        servers=2,
        differs={"port 2191": "that port is closed"},
    ),
    Row(
        "peer-type",
        QUORUM_OF_ONE + "peerType=observer\nmultiAddress.enabled=true\nsyncEnabled=false",
    ),
    Row("command-url", ADMIN + "admin.commandURL=/zk", differs={"commands": "are at /commands"}),
    Row(
        "admin-https",
        ADMIN + QUORUM_STORES + "admin.portUnification=true",
        extras="https",
        differs={"https": "takes HTTPS only"},
    ),
    *(Row(it, f"snapshot.compression.method={it}", restart="after") for it in ("gz", "snappy")),
    Row(
        "file-formats",
        "digest.enabled=false\ncloseSessionTxn.enabled=false\nserializeLastProcessedZxid.enabled=false",
        restart="after",
        extras="ephemeral",
    ),
    Row(
        "many-files",
        "snapCount=10\nforceSync=no\nflushDelay=2\nautopurge.purgeInterval=1",
        restart="after",
        prints=("slow disks",),
    ),
    Row("no-demand", NETTY + "requireClientAuthScheme=sasl", env={"JVMFLAGS": LOGINS}, files=JAAS),
    Row(
        "throttles",
        "globalOutstandingLimit=2\nconnection_throttle_tokens=100\nlargeRequestThreshold=50\n4lw.commands.whitelist=*",
    ),
]

OLD = {"version": "3.4.14", "extras": "3.4", "saves": True}
OLD_SERVERS = {"ZOO_MY_ID": "1", "ZOO_SERVERS": "server.1=0.0.0.0:2888:3888"}
CIPHERS = ",".join(
    f"TLS_{exchange}{cipher}"
    for exchange in ("", "ECDHE_RSA_WITH_", "ECDHE_ECDSA_WITH_")
    for cipher in ("AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256", "AES_128_GCM_SHA256")
)

# What only the running process shows, and containers whose files do not survive the swap.
OBSERVED = [
    Row(
        "zkenv",
        flags=f"{DEMAND} {SUPER}",
        files=JAAS,
        losses="super-digest,sasl-user,enforce-auth",
        saves=True,
    ),
    Row(
        "argument-file",
        flags="@/zk/flags",
        files=JAAS | {"/zk/flags": f"# Logins\n{DEMAND}\n"},
        losses="sasl-user,enforce-auth",
        saves=True,
    ),
    Row(
        "pulsar",
        flags="-Djute.maxbuffer=10485760 '-Dzookeeper.4lw.commands.whitelist=*'",
        extras="large",
        losses="four-letter-words,request-bytes",
        saves=True,
    ),
    Row(
        "pulsar-tls",
        NETTY + "secureClientPort=2281",
        flags="-Dzookeeper.ssl.keyStore.location=/pki/store.p12 "
        "'-Dzookeeper.ssl.keyStore.password=one #two' "
        "-Dzookeeper.ssl.trustStore.location=/pki/trust.pem",
        saves=True,
    ),
    Row("ambari", losses="commands-listen,four-letter-words", **OLD),
    Row("ambari-ensemble", servers=3, losses="commands-listen,four-letter-words", **OLD),
    Row("official-3.4", "", "official", OLD_SERVERS, unsaved="no client port", **OLD),
    Row("zoo-port", "", "official", OLD_SERVERS | {"ZOO_PORT": "2181"}),
    Row("official-bare", "", "official", saves=True, unsaved="--save FILE"),
    Row(
        "official-stray",
        "",
        "official",
        {"ALLOW_ANONYMOUS_LOGIN": "yes", "ZOO_TLS_CLIENT_ENABLE": "true"},
        saves=True,
    ),
    Row(
        "bitnami-bare",
        "",
        "bitnami",
        {"ALLOW_ANONYMOUS_LOGIN": "yes"},
        saves=True,
        unsaved="--save FILE",
    ),
    Row("bitnami-auth", "", "bitnami", {"ZOO_ENABLE_AUTH": "yes"}, JAAS, flags=LOGINS, saves=True),
    Row(
        "confluent",
        "dataDir=/var/lib/zookeeper/data\ndataLogDir=/var/lib/zookeeper/log",
        "kafka",
        {"ZOO_MY_ID": "1", "KAFKA_OPTS": DEMAND},
        JAAS,
        saves=True,
    ),
    Row("saved-observer", "server.3=127.0.0.4:2888:3888:observer", servers=3, saves=True),
    Row(
        "overrides",
        TLS,
        env={"JVMFLAGS": DEMAND},
        files=JAAS,
        overrides={
            "--enforce-auth=ip": "enforce-auth",
            "--tls-client-auth=want": "tls-client-auth",
            "--zk-listen=127.0.0.1:2181": "zk-listen",
            "--zk-tls-listen=0.0.0.0:2282": "zk-tls-listen",
        },
    ),
    Row("client-key", "zookeeper.sasl.client=true"),
    Row("ciphers", f"{TLS}ssl.ciphersuites={CIPHERS}"),
]

ROWS = {
    row.name: row
    for row in LAYOUTS + FILES + READING + CLIENTS + MEMBERS + UNTRANSLATED + OBSERVED
}
