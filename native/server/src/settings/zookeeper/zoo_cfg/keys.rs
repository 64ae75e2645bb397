//! Every key that the server of ZooKeeper 3.9 reads from `zoo.cfg` or from a system property, and
//! how it is handled.

use self::Verdict::{Differs, Harmless, Refused, Translated};
use self::When::{Always, NotGiven, Off, On, Unless};
use super::draft::{Draft, Entry};

enum Verdict {
    /// A step of the translation takes the key if it is in use.
    Translated,
    /// Clients or operators can notice that it is left out, but no data is lost and nobody new gets
    /// in.
    Differs(When, &'static str),
    /// Leaving it out affects neither data, access nor availability, for this reason.
    Harmless(&'static str),
    /// The reason and the remedy.
    Refused(When, &'static str),
}

enum When {
    Always,
    On,
    Off,
    /// Unless the value passes this test.
    Unless(fn(&str) -> bool),
    /// If the key is on, and this setting does not take its place.
    NotGiven(&'static str),
}

/// Space-separated keys, and their verdict. The first match counts, and a star matches any suffix.
const KEYS: &[(&str, Verdict)] = &[
    (
        "dataDir dynamicConfigFile server.* standaloneEnabled quorumListenOnAllIPs reconfigEnabled \
         clientPort clientPortAddress secureClientPort secureClientPortAddress client.portUnification \
         admin.enableServer admin.serverAddress admin.serverPort \
         metricsProvider.className metricsProvider.httpHost metricsProvider.httpPort \
         ssl.keyStore.password* ssl.trustStore.password* ssl.quorum.keyStore.password* ssl.quorum.trustStore.password* \
         sslQuorum ssl.clientAuth ssl.keyStore.location ssl.keyStore.type ssl.trustStore.location ssl.trustStore.type \
         ssl.quorum.keyStore.location ssl.quorum.keyStore.type ssl.quorum.trustStore.location \
         ssl.quorum.trustStore.type ssl.quorum.hostnameVerification X509AuthenticationProvider.superUser \
         sessionRequireClientSASLAuth enforce.auth.enabled enforce.auth.schemes quorum.auth.enableSasl \
         java.security.auth.login.config sasl.serverconfig DigestAuthenticationProvider.superDigest \
         DigestAuthenticationProvider.digestAlg ensembleAuthName superUser superUser.* allowSaslFailedClients \
         kerberos.removeHostFromPrincipal kerberos.removeRealmFromPrincipal security.auth_to_local \
         java.security.krb5.conf java.security.krb5.realm \
         tickTime minSessionTimeout maxSessionTimeout maxClientCnxns maxCnxns jute.maxbuffer \
         serverCnxnFactory ssl.quorum.allowReverseDnsLookup admin.snapshot.enabled admin.restore.enabled \
         ssl.quorum.clientHostnameVerification fips-mode datadir.autocreate db.autocreate dataLogDir \
         4lw.commands.whitelist readonlymode.enabled znode.container.checkIntervalMs \
         clientPortListenBacklog",
        Translated,
    ),
    (
        "group* weight* oraclePath",
        Refused(
            Always,
            "a quorum is always a majority of the voters, with one vote each, so remove this key",
        ),
    ),
    (
        "skipACL",
        Refused(
            Unless(|value| value != "yes"),
            "ACLs always apply, so remove this key, and set --super-digest if a user must bypass \
             them",
        ),
    ),
    (
        "kerberos.canonicalizeHostNames kerberos.minReLoginTimeMs kinit requireKerberosConfig java.security.krb5.kdc \
         sun.security.jgss.lib sun.security.jgss.debug",
        Harmless("the server verifies tickets with its keytab alone and never contacts a KDC"),
    ),
    (
        "SASLAuthenticationProvider.superPassword",
        Refused(
            Always,
            "the SASL user super has no special privileges, so use --sasl-user with \
             --sasl-super-user",
        ),
    ),
    (
        "letAnySaslUserDoX",
        Refused(
            Always,
            "a sasl entry matches one identity, so list the users in the ACLs",
        ),
    ),
    (
        "DigestAuthenticationProvider.enabled",
        Refused(
            Off,
            "the digest scheme is always enabled, so use --enforce-auth to require a different \
             one",
        ),
    ),
    (
        "authProvider.*",
        Refused(Unless(is_built_in), ONLY_BUILT_IN),
    ),
    (
        "ssl.authProvider",
        Refused(Unless(|value| value == "x509"), ONLY_BUILT_IN),
    ),
    (
        "audit.enable",
        Refused(
            NotGiven("audit-log"),
            "Java's logging configuration is not read, so specify the file with --audit-log",
        ),
    ),
    (
        "ZOO_ENABLE_AUTH",
        Refused(
            NotGiven("enforce-auth"),
            "the image restricts the ACL of / on first start, but this server does not, so set \
             --enforce-auth sasl, or ignore this key once the ACL of / is set",
        ),
    ),
    (
        "ssl.crl ssl.ocsp ssl.quorum.crl ssl.quorum.ocsp com.sun.net.ssl.checkRevocation",
        Refused(
            On,
            "certificate revocation is not checked, so use short-lived certificates",
        ),
    ),
    (
        "ssl.protocol ssl.enabledProtocols ssl.quorum.protocol ssl.quorum.enabledProtocols",
        Refused(
            Unless(|value| value.contains("TLSv1.2") || !value.contains("TLSv1.3")),
            "TLS 1.2 and 1.3 are always both enabled, so ignore this key if that is acceptable",
        ),
    ),
    (
        "ssl.ciphersuites ssl.quorum.ciphersuites",
        Refused(Unless(has_our_ciphers), FIXED_CIPHERS),
    ),
    (
        "ssl.context.supplier.class ssl.quorum.context.supplier.class",
        Refused(Always, FIXED_CIPHERS),
    ),
    (
        "ssl.clientHostnameVerification",
        Refused(
            On,
            "client certificates are not checked against the client's address, so restrict \
             addresses with ip ACLs",
        ),
    ),
    (
        "admin.forceHttps admin.needClientAuth",
        Refused(
            On,
            "the AdminServer port also accepts plaintext connections, so protect it with \
             --admin-only and ignore this key",
        ),
    ),
    (
        "ssl.hostnameVerification ssl.allowReverseDnsLookup ssl.handshakeDetectionTimeoutMillis ssl.sslProvider \
         netty.* nio.* clientTcpKeepAlive \
         tcpKeepAlive leader.nodelay follower.nodelay",
        Harmless("it tunes Java's networking"),
    ),
    (
        "emulate353TTLNodes",
        Refused(
            On,
            "TTL znodes in the format of 3.5.3 would be lost, so create them again, and \
             ignore this key",
        ),
    ),
    (
        "localSessionsEnabled",
        Differs(
            On,
            "local sessions expire at the swap, and all new sessions are global",
        ),
    ),
    (
        "znode.container.maxNeverUsedIntervalMs",
        Differs(
            Unless(|value| value == "0"),
            "containers that never had a child are kept",
        ),
    ),
    (
        "observerMasterPort",
        Differs(
            Always,
            "that port is closed, and learners follow the leader",
        ),
    ),
    (
        "admin.commandURL",
        Differs(
            Unless(|value| value == "/commands"),
            "the AdminServer's commands are at /commands",
        ),
    ),
    (
        "admin.portUnification",
        Differs(
            On,
            "the AdminServer's port takes HTTPS only with --tls-cert",
        ),
    ),
    (
        "sun.security.jgss.native",
        Differs(
            On,
            "tickets are verified with the JAAS file's keytab, not the system's",
        ),
    ),
    (
        "audit.impl.class",
        Differs(Always, "audit events go only to --audit-log"),
    ),
    (
        "electionPortBindRetry",
        Differs(
            Always,
            "the server exits if it cannot open its port, so have it restarted",
        ),
    ),
    (
        "cnxTimeout quorumCnxnTimeoutMs connectToLearnerMasterLimit \
         ssl.quorum.handshakeDetectionTimeoutMillis",
        Differs(Always, "members must connect and shake hands within 2 s"),
    ),
    (
        "autopurge.snapRetainCount",
        Differs(
            Unless(|value| value == "3"),
            "old snapshots are not kept, so use `otterkeeper backup`",
        ),
    ),
    (
        "autopurge.purgeInterval",
        Differs(
            Unless(|value| value != "0"),
            "old snapshots and logs are always deleted",
        ),
    ),
    (
        "portUnification ssl.quorum.clientAuth",
        Differs(
            Unless(|value| ["false", "need"].contains(&&*value.to_lowercase())),
            "with TLS, members always need a certificate, unless --allow-plain includes members",
        ),
    ),
    (
        "sslQuorumReloadCertFiles client.certReload",
        Harmless("certificates are reloaded when they change"),
    ),
    (
        "quorum.auth.*",
        Harmless("members authenticate each other with --member-secret or --member-ca"),
    ),
    (
        "requireClientAuthScheme jaasLoginRenew",
        Harmless("ZooKeeper does not read it either; use --enforce-auth to require authentication"),
    ),
    (
        "client.secure clientCnxnSocket sasl.client* disableAutoWatchReset request.timeout",
        Harmless("it is a ZooKeeper client setting"),
    ),
    (
        "initLimit syncLimit electionAlg fastleader.* quorum.cnxn.threads.size \
         leaderConnectDelayDuringRetryMs",
        Harmless("elections have their own settings, such as --election-min-ms"),
    ),
    (
        "version leader.* learner.* follower.* observer.* observerMaster.* syncEnabled forceSnapshotSync \
         forward_learner_requests_to_commit_processor_disabled closeSessionTxn.enabled digest.enabled \
         serializeLastProcessedZxid.enabled messageTracker.* testingonly.initialZxid test.allowDiscontinuousProposals",
        Harmless("it tunes ZooKeeper's replication protocol"),
    ),
    (
        "peerType multiAddress.*",
        Harmless("the server.N line defines each member's role and its only address"),
    ),
    (
        "leaderServes",
        Differs(
            Unless(|value| value != "no"),
            "the leader serves clients too",
        ),
    ),
    (
        "snapCount preAllocSize txnLogSizeLimitInKb snapSizeLimitInKb snapshot.* snapshotSizeFactor \
         commitLogCount",
        Harmless(
            "the log and snapshots are stored in --data, and --compact-bytes controls when \
             snapshots are taken",
        ),
    ),
    (
        "forceSync",
        Differs(
            Unless(|value| value != "no"),
            "every write waits for the disks of a majority, so slow disks make writes slower",
        ),
    ),
    (
        "fsync.* flushDelay maxBatchSize maxWriteQueuePollTime",
        Harmless("every write is synced to disk on a majority before it is acknowledged"),
    ),
    (
        "admin.httpVersion admin.idleTimeout admin.rateLimiterIntervalInMS \
         IPAuthenticationProvider.usexforwardedfor",
        Harmless("AdminServer commands are served at /commands on --commands-listen"),
    ),
    (
        "metricsProvider.* jvm.pause.* jmx.* pathStats.*",
        Harmless("metrics are served at /metrics on --listen and --metrics-listen"),
    ),
    (
        "log.* root.logger console.threshold tracelog.*",
        Harmless("logging is configured with --log-level and --audit-log"),
    ),
    (
        "enableEagerACLCheck localSessions* znode.container.*",
        Harmless("containers and ACLs are always enabled, and all sessions are global"),
    ),
    (
        "globalOutstandingLimit connection_throttle_* request_throttle* request_stale_* throttled_op_wait_time \
         largeRequest*",
        Harmless("clients are limited by --connections, --requests-per-second and --unsent-bytes"),
    ),
    (
        "commitProcessor.* maxResponseCacheSize maxGetChildrenResponseCacheSize watchManagerName watcherClean* \
         maxInProcessingDeadWatchers bitHashCacheSize intBufferStartingSizeBytes jute.maxbuffer.extrasize",
        Harmless("it tunes ZooKeeper's threads and caches"),
    ),
];
const FIXED_CIPHERS: &str = "the ciphers are always AES-GCM and ChaCha20 with forward secrecy, so \
    ignore this key if that is acceptable";
const ONLY_BUILT_IN: &str = "only the digest, ensemble, ip, sasl and x509 schemes are available, so move the clients to \
    one of them";
/// Parts of an unknown key which suggest that it concerns security, addresses or membership.
const SENSITIVE: &str = "acl addr admin allow audit auth bind cert cipher client cnxn crypt deny digest dynamic \
                         enforce ensemble host jaas kerberos key krb list login member observer pass peer port \
                         principal quorum reconfig require sasl secret secur serv ssl standalone store super tls \
                         token trust user x509";

/// Reports the differences in defaults, which apply even if no key is set.
pub(super) fn compare_defaults(draft: &mut Draft, is_distributed: bool) {
    if is_distributed {
        draft.differs(
            "members wait for each other for --election-min-ms, not syncLimit or initLimit",
        );
    }
    let mut is_on = |key| {
        draft
            .take(key)
            .is_some_and(|entry| entry.value.eq_ignore_ascii_case("true"))
    };
    let (has_quotas, has_ttls) = (is_on("enforceQuota"), is_on("extendedTypesEnabled"));
    draft.predecessor.ignores_quotas = !has_quotas;
    if !has_ttls {
        let how = "clients can create TTL znodes";
        draft.predecessor.minor_differences.push(how.into());
    }
}

/// Notes or refuses each key that the translation has left.
pub(super) fn judge_rest(draft: &mut Draft) {
    for entry in draft.take_all(|_| true) {
        match verdict(&entry.key) {
            Some(Translated) => draft.unused(&entry, "the other settings do not use it"),
            Some(Harmless(why)) => draft.unused(&entry, why),
            // It concerns only the import, which is already done.
            Some(Refused(..))
                if draft.predecessor.is_inherited && entry.key == "emulate353TTLNodes" =>
            {
                draft.note(&entry, "has no effect: such TTL znodes were not imported");
            }
            Some(Refused(when, why)) if applies(when, &entry, draft) => {
                draft.refuse(&entry, format_args!("is not supported: {why}"));
            }
            Some(Differs(when, how)) if applies(when, &entry, draft) => {
                draft.differs(format_args!("{} has no effect: {how}", entry.key));
            }
            Some(Refused(..) | Differs(..)) => {}
            None if is_sensitive(&entry.key) => draft.refuse(
                &entry,
                "is unknown, and may affect security, addresses or membership: check its spelling",
            ),
            None => draft.unused(&entry, "ZooKeeper 3.9 has no such key"),
        }
    }
}

fn verdict(key: &str) -> Option<&'static Verdict> {
    let matches = |known: &str| match known.strip_suffix('*') {
        Some(start) => key.starts_with(start),
        None => key == known,
    };
    let row = KEYS.iter().find(|(keys, _)| keys.split(' ').any(matches));
    // In the file, the prefix makes ZooKeeper ignore a key. That matters unless it is harmless.
    let unprefixed = || verdict(key.strip_prefix("zookeeper.")?);
    row.map(|(_, verdict)| verdict)
        .or_else(|| unprefixed().filter(|verdict| matches!(verdict, Harmless(_))))
}

/// A value that is neither true nor false is refused either way.
fn applies(when: &When, entry: &Entry, draft: &Draft) -> bool {
    match when {
        Always => true,
        On => entry.truth() != Some(false),
        Off => entry.truth() != Some(true),
        Unless(is_fine) => !is_fine(&entry.value),
        NotGiven(setting) => entry.truth() != Some(false) && !draft.is_given(setting),
    }
}

fn has_our_ciphers(list: &str) -> bool {
    let ours = ["AES_128_GCM", "AES_256_GCM", "CHACHA20_POLY1305"];
    ours.iter().all(|cipher| list.contains(cipher))
}

fn is_built_in(class: &str) -> bool {
    let name = class.strip_prefix("org.apache.zookeeper.server.auth.");
    let scheme = name.and_then(|name| name.strip_suffix("AuthenticationProvider"));
    matches!(scheme, Some("Digest" | "IP" | "SASL" | "X509"))
}

fn is_sensitive(key: &str) -> bool {
    let key = key.to_lowercase();
    SENSITIVE.split(' ').any(|part| key.contains(part))
}
