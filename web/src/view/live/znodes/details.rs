//! The browser's right side: the chosen znode's Stat, owner, watchers, ACL and quota.

use otterkeeper_api::clients::Watch;
use otterkeeper_sim::base::id::{Index, SessionId};
use otterkeeper_sim::request::{Acl, Error, Identity, SessionStatus, Stat};
use otterkeeper_sim::service::quota::lookup::Quota;
use otterkeeper_sim::service::{acl, path};
use otterkeeper_web_model::live::{ApiError, Contender, Dialog, Refusal, Side, Znodes, address};
use yew::prelude::*;

use super::Page;
use crate::browser::address::CLUSTER;
use crate::live;
use crate::view::live::as_of;
use crate::view::widgets::icon::{self, icon};

const PROMPT: &str = "M3.5 4.5 7 8l-3.5 3.5M9 11.5h3.5";
/// How many watchers are listed.
const WATCHERS: usize = 20;

/// The permissions, each with its letter and the key of its name.
pub(super) const PERMISSIONS: [(u32, &str, &str); 5] = [
    (Acl::CREATE, "C", "acl-create"),
    (Acl::READ, "R", "acl-read"),
    (Acl::WRITE, "W", "acl-write"),
    (Acl::DELETE, "D", "acl-delete"),
    (Acl::ADMIN, "A", "acl-admin"),
];

pub(super) fn side(page: Page) -> Html {
    let chosen = &page.znodes.chosen;
    let stat = chosen.stat();
    let is_ephemeral = |stat: &Stat| stat.ephemeral_owner.0 != 0;
    let exists = stat.is_some() || chosen.error == Some(Error::NoAuth);
    let parts = [
        (chosen.has_too_many || chosen.contender_count > 0).then(|| contenders(page)),
        stat.filter(is_ephemeral)
            .map(|stat| owner(page, stat.ephemeral_owner.0)),
        stat.map(|stat| self::stat(page, &stat)),
        // A znode that does not exist can be watched too.
        (page.znodes.watchers.path == chosen.path).then(|| watchers(page)),
        exists.then(|| access(page)),
        (stat.is_some() && !path::is_system(&chosen.path)).then(|| quota(page)),
    ];
    html! { <aside class="zb-details">{ for parts.map(Option::unwrap_or_default) }</aside> }
}

fn section(page: Page, key: &'static str, action: Option<Html>, body: Html) -> Html {
    html! { <section data-testid={key}><div class="zb-head"><h3>{ page.words.get(key) }</h3>{ for action }</div>{ body }</section> }
}

fn facts<const N: usize>(page: Page, facts: [(&'static str, Option<Html>); N]) -> Html {
    let known = facts
        .into_iter()
        .filter_map(|(key, value)| Some((key, value?)));
    html! { <dl>{ for known.map(|(key, value)| html! { <div {key}><dt>{ page.words.get(key) }</dt><dd data-testid={key}>{ value }</dd></div> }) }</dl> }
}

fn stat(page: Page, stat: &Stat) -> Html {
    let text = |text: String| Some(html! { text });
    let zxid = |zxid: Index| {
        Some(html! { <code title={zxid.0.to_string()}>{ format!("{:#x}", zxid.0) }</code> })
    };
    let author = page.znodes.chosen.last.as_ref().map(|last| {
        let ids = last
            .ids
            .iter()
            .map(|id| html! { <div>{ format!("{}:{}", id.scheme, id.id) }</div> });
        html! { <code>{ format!("{:#x}", last.session.0) }{ for ids }</code> }
    });
    let modified = date(stat.mtime_ms)
        .map(|date| html! { <><b>{ age(page, stat.mtime_ms) }</b><div>{ date }</div></> });
    let all = [
        ("browser-modified", modified),
        ("browser-made", date(stat.ctime_ms).and_then(text)),
        ("live-author", author),
        ("browser-version", text(stat.version.to_string())),
        ("browser-acl-version", text(stat.aversion.to_string())),
        ("browser-child-version", text(stat.cversion.to_string())),
        (
            "browser-size",
            text(page.count("browser-bytes", stat.data_length as usize)),
        ),
        ("browser-children", text(stat.num_children.to_string())),
        ("browser-czxid", zxid(stat.czxid)),
        ("browser-mzxid", zxid(stat.mzxid)),
        ("browser-pzxid", zxid(stat.pzxid)),
    ];
    section(page, "browser-stat", None, facts(page, all))
}

/// Formats a time as logs do. The system znodes have none.
fn date(ms: u64) -> Option<String> {
    let date = js_sys::Date::new(&(ms as f64).into());
    let iso =
        (ms != 0 && date.get_time().is_finite()).then(|| String::from(date.to_iso_string()))?;
    Some(format!("{} UTC", iso.split('.').next()?.replace('T', " ")))
}

/// How long ago a time was by the server's clock, since the visitor's may be wrong.
fn age(page: Page, ms: u64) -> String {
    let now = page.live.cluster.at_ms;
    let minutes = (now.saturating_sub(ms) / 60_000) as usize;
    match minutes {
        _ if now == 0 || page.live.silence.is_some() => String::new(),
        0 => page.words.get("browser-just-now"),
        1..60 => page.count("browser-minutes-ago", minutes),
        60..1_440 => page.count("browser-hours-ago", minutes / 60),
        _ => page.count("browser-days-ago", minutes / 1_440),
    }
}

/// A link to a session in the list of sessions, which has its address and can end it.
fn session_link(page: Page, session: SessionId) -> Html {
    let id = format!("{session:#x}");
    let filter = id.clone();
    let onclick = page
        .handle
        .listener(move |handle, _: MouseEvent| live::show(handle, Side::Sessions, &filter));
    html! { <a class="zb-link" href={CLUSTER} data-testid="browser-session" {onclick}>{ id }</a> }
}

fn contenders(page: Page) -> Html {
    let (words, chosen) = (page.words, &page.znodes.chosen);
    let row = |Contender {
                   name,
                   session,
                   holds,
               }: &Contender| {
        let href = address(&format!("{}{name}", path::prefix(&chosen.path)));
        let number = name
            .rsplit(['_', '-'])
            .next()
            .unwrap_or_default()
            .to_owned();
        let state = words.get(if *holds {
            "browser-holds"
        } else {
            "browser-waits"
        });
        html! { <div class="zb-entry" data-testid="browser-contender"><a {href}><code>{ number }</code></a><span class={holds.then_some("zb-chip")}>{ state }</span><code>{ session_link(page, *session) }</code></div> }
    };
    let note = match chosen.contender_count - chosen.contenders.len() {
        _ if chosen.has_too_many => words.get("browser-contenders-many"),
        0 => String::new(),
        more => page.count("browser-watchers-more", more),
    };
    let body = html! { <>{ for chosen.contenders.iter().map(row) }<small>{ note }</small></> };
    section(page, "browser-contenders", None, body)
}

fn owner(page: Page, session: u64) -> Html {
    let Page { words, znodes, .. } = page;
    let address = znodes
        .chosen
        .owner_address
        .as_ref()
        .filter(|(of, _)| *of == session);
    let served = match znodes.chosen.owner {
        Some(SessionStatus::Alive {
            member, timeout_ms, ..
        }) => {
            let arguments = args![node = member.server_id(), ms = u64::from(timeout_ms)];
            words.with("browser-owner-served", &arguments)
        }
        _ => String::new(),
    };
    let body = html! {
        <>
            <div class="zb-client"><span class="zb-owner">{ icon(PROMPT) }</span>
                <div><code>{ session_link(page, SessionId(session)) }{ " " }{ for address.map(|(_, address)| address.clone()) }</code><small>{ served }</small></div>
            </div>
            <small>{ words.get("browser-owner-ends") }</small>
        </>
    };
    section(page, "browser-owner", None, body)
}

fn watchers(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let (known, path) = (&znodes.watchers, &znodes.chosen.path);
    let all = known.covering(path);
    let one = |watch: &&Watch| {
        let kind = match &*watch.kind {
            "data" => "browser-watch-data",
            "children" => "browser-watch-children",
            "persistent_recursive" => "browser-watch-recursive",
            _ => "browser-watch-persistent",
        };
        let kind = words.with(kind, &args![path = watch.path.as_str()]);
        html! { <div class="zb-client"><span class="zb-watcher">{ icon(icon::BELL) }</span><div><code>{ session_link(page, SessionId(watch.session.0)) }{ " " }{ watch.address.clone() }</code><small>{ kind }</small></div></div> }
    };
    let note = match &known.refusal {
        Some(why) => why.text(words),
        None if known.is_partial => words.get("browser-watchers-partial"),
        None if WATCHERS < all.len() => page.count("browser-watchers-more", all.len() - WATCHERS),
        None if all.is_empty() => words.get("browser-watchers-none"),
        None => String::new(),
    };
    let action = match known.refusal {
        Some(ApiError::AdminsOnly) => {
            page.button("browser-enter-token", "zb-link", None, page.sign_in())
        }
        _ => page.button(
            "browser-refresh",
            "zb-link",
            None,
            page.on(Znodes::renew_watchers),
        ),
    };
    let body = html! { <>{ for all.iter().take(WATCHERS).map(one) }<small>{ note }{ " " }{ for (!known.is_whole && known.refusal.is_none()).then(|| as_of(words, znodes.watchers_ms)) }</small></> };
    section(page, "browser-watchers", Some(action), body)
}

fn access(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let entry = |entry: &Acl| {
        let granted = PERMISSIONS
            .iter()
            .filter(|(bit, ..)| entry.perms & bit != 0);
        let names: Vec<String> = granted.map(|(.., key)| words.get(key)).collect();
        let letters = PERMISSIONS.map(|(bit, letter, key)| match entry.perms & bit {
            0 => html! { <i>{ "\u{b7}" }</i> },
            _ => html! { <b title={words.get(key)}>{ letter }</b> },
        });
        let (scheme, id) = (entry.scheme.clone(), entry.id.clone());
        let who = format!("{}:{}", entry.scheme, acl::user(&Identity { scheme, id }));
        html! { <div class="zb-entry"><code>{ who }</code><span class="zb-perms" role="img" aria-label={names.join(", ")}>{ for letters }</span></div> }
    };
    let list = znodes.chosen.acl.iter().flat_map(|(list, _)| list);
    let (action, note) = match Dialog::acl(&znodes.chosen) {
        Some(_) => {
            let edit = page.on(|znodes| znodes.open(Dialog::acl(&znodes.chosen)));
            (
                page.button("browser-edit-acl", "zb-link", None, page.unlocked(edit)),
                "browser-acl-letters",
            )
        }
        None => (
            page.button("browser-other-user", "zb-link", None, page.sign_in()),
            "browser-acl-locked",
        ),
    };
    let body = html! { <>{ for list.map(entry) }<small>{ words.get(note) }</small></> };
    section(page, "browser-acl", Some(action), body)
}

fn quota(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let lookup = match &znodes.chosen.quotas {
        Some(Ok(lookup)) => lookup,
        Some(Err(error)) => {
            let why = Refusal::Error(*error).text(words);
            return section(page, "live-quota", None, html! { <small>{ why }</small> });
        }
        None => return html! {},
    };
    let usage = lookup.covering.first().map(|quota| {
        let Quota { limits, used, .. } = quota;
        let row = |used: i64, hard: Option<i64>, soft: Option<i64>| {
            let soft = soft.map(|limit| words.with("live-quota-soft", &args![limit = limit.to_string()]));
            Some(html! { <>{ used.to_string() }{ for hard.map(|limit| format!(" / {limit}")) }{ " " }{ for soft }</> })
        };
        let all = [
            ("live-quota-count", row(used.count, limits.hard.0, limits.soft.0)),
            ("live-quota-bytes", row(used.bytes, limits.hard.1, limits.soft.1)),
        ];
        facts(page, all)
    });
    let other = lookup.overlapping().next();
    let note = match other {
        Some(path) => {
            let is_above = path.len() < znodes.chosen.path.len();
            let key = if is_above {
                "live-quota-above"
            } else {
                "live-quota-below"
            };
            html! { <small>{ words.get(key) }{ " " }<a class="zb-link" href={address(path)}>{ path.clone() }</a></small> }
        }
        None if usage.is_none() => html! { <small>{ words.get("live-no-limit") }</small> },
        None => html! {},
    };
    let edit = (other.is_none() || lookup.own().is_some()).then(|| {
        let edit = page.on(|znodes| znodes.open(Some(Dialog::quota(&znodes.chosen))));
        page.button("browser-edit-quota", "zb-link", None, page.unlocked(edit))
    });
    section(
        page,
        "live-quota",
        edit,
        html! { <>{ note }{ for usage }</> },
    )
}
