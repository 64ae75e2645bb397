//! When the certificates of this server expire, and what the log, the metrics and the status say
//! about that.

use core::time::Duration;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Instant, SystemTime};

use humantime::format_rfc3339_seconds;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Warnings start this many days before a certificate expires. `deploy/monitoring/alerts.yml` has
/// the same number.
const NOTICE_DAYS: u32 = 30;
/// The setting that names the server's own chain.
pub(crate) const OWN: &str = "tls-cert";
/// The setting that names its chain for ZooKeeper's clients.
pub(crate) const ZK_OWN: &str = "zk-key-store";

/// A process has one set of certificates.
static IN_USE: Mutex<InUse> = Mutex::new(InUse {
    certificates: Vec::new(),
    logged: None,
});

struct InUse {
    certificates: Vec<Validity>,
    /// When the warnings were last logged, and what they were.
    logged: Option<(Instant, Vec<String>)>,
}

/// The period in which a certificate is valid.
#[derive(Clone)]
pub(crate) struct Validity {
    /// The setting that names its file.
    pub(crate) setting: &'static str,
    pub(crate) file: PathBuf,
    pub(crate) subject: String,
    /// The encoded names of its subject and its issuer.
    pub(crate) name: Vec<u8>,
    pub(crate) issuer: Vec<u8>,
    pub(crate) from: SystemTime,
    pub(crate) until: SystemTime,
}

impl Validity {
    fn is_own(&self) -> bool {
        [OWN, ZK_OWN].contains(&self.setting)
    }

    fn holds(&self, now: SystemTime) -> bool {
        (self.from..=self.until).contains(&now)
    }

    fn warning(&self, now: SystemTime) -> Option<String> {
        let (from, until) = (self.from, format_rfc3339_seconds(self.until));
        let renew = "renew it, for example with `otterkeeper certificate renew`";
        let state = if self.until < now {
            format!("expired at {until}: {renew}")
        } else if now < from {
            let from = format_rfc3339_seconds(from);
            format!("is not valid before {from}: check the clocks")
        } else if self.until < now + DAY * NOTICE_DAYS {
            format!("expires at {until}: {renew}")
        } else {
            return None;
        };
        let (subject, file) = (&self.subject, self.file.display());
        Some(format!("the certificate {subject:?} in {file} {state}"))
    }
}

/// Leaves out expired authorities beside valid ones, which every system's trust store has. The one
/// that issued this server's certificate counts until it has been renewed.
fn relevant(all: &[Validity], now: SystemTime) -> impl Iterator<Item = &Validity> {
    all.iter().filter(move |one| {
        if one.is_own() || one.until >= now {
            return true;
        }
        let is_our_issuer = all
            .iter()
            .any(|other| other.is_own() && other.issuer == one.name);
        let mut valid = all
            .iter()
            .filter(|other| other.setting == one.setting && other.holds(now));
        !valid.any(|other| !is_our_issuer || other.name == one.name)
    })
}

fn in_use() -> MutexGuard<'static, InUse> {
    IN_USE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Replaces the certificates in use, and logs their warnings.
pub(crate) fn track(certificates: Vec<Validity>) {
    *in_use() = InUse {
        certificates,
        logged: None,
    };
    remind();
}

/// Logs the warnings if they have changed, or were last logged a day ago.
pub(crate) fn remind() {
    let (now, warnings) = (SystemTime::now(), warnings());
    let mut in_use = in_use();
    if !is_due(in_use.logged.as_ref(), &warnings, Instant::now()) {
        return;
    }
    for certificate in relevant(&in_use.certificates, now) {
        match certificate.warning(now) {
            Some(warning) if certificate.holds(now) => tracing::warn!("{warning}"),
            Some(warning) => tracing::error!("{warning}"),
            None => {}
        }
    }
    in_use.logged = Some((Instant::now(), warnings));
}

fn is_due(logged: Option<&(Instant, Vec<String>)>, warnings: &[String], now: Instant) -> bool {
    logged.is_none_or(|(at, previous)| previous != warnings || *at + DAY <= now)
}

/// A warning for each certificate in use that is not valid, or expires soon.
pub(crate) fn warnings() -> Vec<String> {
    let now = SystemTime::now();
    let warning = |certificate: &Validity| certificate.warning(now);
    relevant(&in_use().certificates, now)
        .filter_map(warning)
        .collect()
}

/// Why the certificates make this server unfit for clients, if they do.
pub(crate) fn outage() -> Option<String> {
    outage_of(&in_use().certificates, SystemTime::now())
}

/// An expired authority next to a valid one is only a leftover, and must not take every server out
/// of service at once.
fn outage_of(all: &[Validity], now: SystemTime) -> Option<String> {
    let has_valid = |setting| {
        all.iter()
            .any(|one| one.setting == setting && one.holds(now))
    };
    let is_fatal = |one: &&Validity| !one.holds(now) && (one.is_own() || !has_valid(one.setting));
    // Anyone may ask /readyz, so this names neither file nor subject.
    let setting = all.iter().find(is_fatal)?.setting;
    Some(format!(
        "a certificate in --{setting} has expired or is not valid yet"
    ))
}

/// For each setting that names certificates, when the first of them expires.
pub(crate) fn earliest() -> Vec<(&'static str, SystemTime)> {
    let end = |one: &Validity| (one.setting, one.until);
    let mut ends: Vec<_> = relevant(&in_use().certificates, SystemTime::now())
        .map(end)
        .collect();
    ends.sort_unstable();
    ends.dedup_by_key(|(setting, _)| *setting);
    ends
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u32) -> SystemTime {
        SystemTime::UNIX_EPOCH + DAY * number
    }

    fn valid(setting: &'static str, until: u32) -> Validity {
        Validity {
            setting,
            file: "a.pem".into(),
            subject: "CN=a".into(),
            name: b"other".into(),
            issuer: b"ours".into(),
            from: day(10),
            until: day(until),
        }
    }

    #[test]
    fn warnings_start_thirty_days_ahead() {
        let says = |now| valid(OWN, 100).warning(day(now)).unwrap_or_default();
        assert!(says(9).contains("not valid before 1970-01-11"));
        assert_eq!(says(70), "");
        assert!(says(71).contains("\"CN=a\" in a.pem expires at 1970-04-11"));
        assert!(says(101).contains("expired at 1970-04-11"));
    }

    #[test]
    fn the_log_is_reminded_daily_and_of_news() {
        let (start, previous) = (Instant::now(), vec!["expires".to_owned()]);
        let logged = (start, previous.clone());
        assert!(is_due(None, &previous, start));
        assert!(!is_due(Some(&logged), &previous, start + DAY / 2));
        assert!(is_due(Some(&logged), &previous, start + DAY));
        assert!(is_due(Some(&logged), &["expired".to_owned()], start));
    }

    #[test]
    fn a_leftover_authority_is_no_outage() {
        let is_out = |all: &[Validity]| outage_of(all, day(50)).is_some();
        let (own, old, new) = (valid(OWN, 60), valid("tls-ca", 40), valid("tls-ca", 60));
        assert!(!is_out(&[own.clone(), old.clone(), new.clone()]));
        assert!(is_out(&[own.clone(), old]));
        assert!(is_out(&[own, valid(OWN, 40), new]));
    }

    #[test]
    fn an_expired_root_is_reported_only_if_it_is_needed() {
        let root = |until| valid("tls-ca", until);
        let ours = |until| Validity {
            name: b"ours".into(),
            ..root(until)
        };
        for (roots, earliest) in [
            ([root(20), ours(90)], 90),
            ([ours(20), ours(90)], 90),
            ([ours(20), root(90)], 20),
            ([root(20), root(30)], 20),
        ] {
            let all = [&roots[..], &[valid(OWN, 100)]].concat();
            let ends = relevant(&all, day(50)).map(|certificate| certificate.until);
            assert_eq!(ends.min(), Some(day(earliest)));
        }
    }
}
