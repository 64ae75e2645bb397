//! All that is known of the selected node, message or link. A changed value flashes, because each
//! value is an element of its own.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::cluster_view::MemberView;
use otterkeeper_sim::node::PeerState;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{DiskView, End, Packet, PacketBody};
use otterkeeper_sim::wire::message::PeerMessage;
use otterkeeper_web_model::command;
use otterkeeper_web_model::i18n::{Word, Words, seconds};
use otterkeeper_web_model::state::{Intervene, Model, Travel, is_up};
use otterkeeper_web_model::view_state::Selection;
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::model_handle::PanelProps;
use crate::view::front::elections::Elections;
use crate::view::panels::values::values;
use crate::view::widgets::term::{term_chip, term_class};

/// How many sessions of a node are listed.
const SESSIONS: usize = 12;

#[component]
pub(crate) fn Inspect(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let inside = match model.focus.selection {
        Some(Selection::Node(id)) => node(props, &model, id),
        Some(Selection::Message(_)) => match &model.focus.message {
            Some(flight) => message(props, &model, flight),
            None => html! { <p class="empty">{ words.get("message-gone") }</p> },
        },
        Some(Selection::Link(from, to)) => link(props, &model, from, to),
        None if model.is_simulated() => {
            html! { <>{ values(props, &model) }<Elections ..props.clone() /></> }
        }
        None => values(props, &model),
    };
    html! { <section class="panel right inspect" role="tabpanel" aria-label={words.get("tab-inspect")}>{ inside }</section> }
}

fn node(props: &PanelProps, model: &Model, id: NodeId) -> Html {
    let words = &model.words;
    let cluster = model.cluster();
    let disk = cluster.disk(id);
    let Some(member) = cluster.member(id) else {
        let on_disk = disk.map(|disk| ("fact-disk", disk_text(words, &disk)));
        return html! {
            <>
                { title(words, id, disk.map_or(0, |disk| disk.vote.term.0), &words.get(model.role_key(id))) }
                <p class="quote">{ words.get(if cluster.is_unknown(id) { "unknown-hint" } else { "down-hint" }) }</p>
                { facts(words, on_disk.into_iter().collect()) }
            </>
        };
    };
    let hint = if member.halted {
        Some("halted-hint")
    } else {
        cluster.is_paused(id).then_some("paused-hint")
    };
    let hint = hint.map(|hint| html! { <p class="quote">{ words.get(hint) }</p> });
    let frozen = disk.is_some_and(|disk| disk.frozen);
    let leader = model.leader();
    html! {
        <>
            { title(words, id, member.term.0, &role_text(words, &member)) }
            { for hint }
            { facts(words, node_facts(model, &member)) }
            { withheld(model, id) }
            { peers(model, id) }
            { sessions(model, id) }
            <div class="row">
                <button class="btn" data-testid="freeze" onclick={props.handle.on(Intervene::FreezeOrThawDisk)}>{ words.get(if frozen { "tool-thaw" } else { "tool-freeze" }) }</button>
                <button class="btn" data-testid="snapshot" onclick={props.handle.on(Intervene::TakeSnapshot)}>{ words.get("tool-snapshot") }</button>
                <button class="btn" data-testid="hand-over" disabled={leader.is_none_or(|leader| leader == id)} onclick={props.handle.on(Intervene::TransferLeadership)}>{ words.get("tool-transfer") }</button>
                <button class="btn danger" data-testid="wipe" onclick={props.handle.on(Intervene::Wipe)}>{ words.get("tool-wipe") }</button>
                <button class="btn" data-testid="add-again" disabled={leader.is_none()} onclick={props.handle.on(Intervene::AddAgain)}>{ words.get("tool-add-again") }</button>
            </div>
            { more(props, words, model.node_lines(id)) }
        </>
    }
}

/// The role of a node, and of a follower its leader.
fn role_text(words: &Words, member: &MemberView) -> String {
    let role = wording::role(words, member.role);
    match (member.role, member.leader) {
        _ if member.halted => words.get("role-halted"),
        (Role::Follower, Some(leader)) => {
            let follows = words.with("follows", &args![leader]);
            format!("{role}, {follows}")
        }
        (Role::Follower, None) => format!("{role}, {}", words.get("no-leader")),
        _ => role,
    }
}

/// Buttons for rarer interventions, each as a script line.
fn more(props: &PanelProps, words: &Words, lines: Vec<(&'static str, String)>) -> Html {
    let buttons = lines.into_iter().map(|(key, line)| html! { <button {key} class="btn" data-testid={key} onclick={props.handle.on(Intervene::Script(line))}>{ words.get(key) }</button> });
    html! { <><h3>{ words.get("fault-more") }</h3><div class="row">{ for buttons }</div></> }
}

fn node_facts(model: &Model, member: &MemberView) -> Vec<(&'static str, String)> {
    let (words, cluster) = (&model.words, model.cluster());
    let now = cluster.clock(member.id);
    let (armed, due) = member.election_timer;
    let timer = match due {
        // A member that may not vote has no timer.
        Time::NEVER => words.get("fact-none"),
        due => {
            let [left, all] = [now, armed].map(|time| due.since(time).as_ms());
            words.with("fact-timer-value", &args![left, all])
        }
    };
    let timer_name = match member.role {
        Role::Leader => "fact-quorum-check",
        _ => "fact-timer",
    };
    let (first, last, term) = (member.first, member.last.index, member.last.term);
    let log = if last < first {
        words.get("fact-log-empty")
    } else {
        words.with("fact-log-value", &args![first, last, term])
    };
    let or = |value: Option<String>, none: &str| value.unwrap_or_else(|| words.get(none));
    let voted_for = member.voted_for.map(|id| id.to_string());
    let snapshot = member.snapshot.map(|last| last.to_string());
    let bytes = args![n = member.log_bytes];
    let ahead = (now.0 as i64 - cluster.now().0 as i64) / 1_000;
    let mut facts = vec![
        ("fact-voted", or(voted_for, "fact-none")),
        (timer_name, timer),
        ("fact-log", log),
        ("fact-committed", member.commit.to_string()),
        ("fact-applied", member.applied.to_string()),
        ("fact-durable", member.durable.to_string()),
        ("fact-snapshot", or(snapshot, "fact-none")),
        ("fact-bytes", words.with("fact-bytes-value", &bytes)),
    ];
    if let Some(disk) = cluster.disk(member.id) {
        facts.push(("fact-disk", disk_text(words, &disk)));
    }
    if let Some(service) = cluster.service(member.id) {
        facts.extend([
            ("fact-connections", service.connections.to_string()),
            ("fact-commands", service.pending_commands.to_string()),
            ("fact-sessions", service.sessions.to_string()),
            ("fact-znodes", service.znodes.to_string()),
            ("fact-digest", format!("{:016x}", service.digest)),
        ]);
    }
    facts.push(("fact-clock", format!("{ahead:+} ms")));
    facts
}

fn disk_text(words: &Words, disk: &DiskView) -> String {
    let state = if disk.frozen {
        words.get("fact-disk-frozen")
    } else if disk.waiting > 0 {
        let n = Word::Count(disk.waiting as u64);
        words.with("fact-disk-waiting", &args![n])
    } else {
        words.get("fact-disk-idle")
    };
    let (term, last) = (disk.vote.term, disk.last);
    let holds = words.with("fact-disk-holds", &args![term, last]);
    format!("{state}; {holds}")
}

/// Messages that wait for the disk.
fn withheld(model: &Model, id: NodeId) -> Html {
    let words = &model.words;
    let held = model.cluster().withheld(id);
    if held.is_empty() {
        return html! {};
    }
    let lines = held.iter().take(6).enumerate().map(|(key, held)| {
        let to = words.with("withheld-to", &args![node = held.to]);
        html! { <p {key} class="quote"><b>{ to }</b>{ ": " }{ wording::says(words, &held.message) }</p> }
    });
    html! { <><h3>{ words.get("withheld") }</h3><div>{ for lines }</div></> }
}

/// A leader's knowledge of the other nodes.
fn peers(model: &Model, id: NodeId) -> Html {
    let words = &model.words;
    let peers = model.cluster().peers(id);
    if peers.is_empty() {
        return html! {};
    }
    let rows = peers.iter().map(|peer| {
        let state = words.get(match peer.state {
            PeerState::Probe => "peer-probe",
            PeerState::Replicate => "peer-replicate",
            PeerState::Snapshot => "peer-snapshot",
        });
        html! {
            <tr key={peer.id.0}><td>{ peer.id.0 }</td><td>{ state }</td><td>{ peer.matched.0 }</td><td>{ peer.next.0 }</td><td>{ peer.inflight }</td></tr>
        }
    });
    html! {
        <>
            <h3>{ words.get("peers") }</h3>
            <table class="grid">
                <thead><tr><th>{ words.get("peer") }</th><th>{ words.get("peer-state") }</th><th>{ words.get("peer-matched") }</th><th>{ words.get("peer-next") }</th><th>{ words.get("peer-inflight") }</th></tr></thead>
                <tbody>{ for rows }</tbody>
            </table>
        </>
    }
}

/// The sessions that a node knows. A leader also knows how much is left of their timeouts.
fn sessions(model: &Model, id: NodeId) -> Html {
    let (words, cluster) = (&model.words, model.cluster());
    let now = cluster.clock(id);
    let rows = cluster.sessions(id).take(SESSIONS).map(|session| {
        let seconds = |span: Span| span.0 / 1_000_000;
        let left = session.deadline.map(|deadline| {
            // The leader adds a third to the timeout.
            let all = Span(session.timeout.0 / 3 * 4);
            let (left, all) = (seconds(deadline.since(now)), seconds(all));
            words.with("clients-left", &args![left, all])
        });
        html! {
            <tr key={session.id.0}><td>{ words.with("clients-session", &args![session = session.id.0]) }</td><td>{ words.with("end-node", &args![node = session.node]) }</td><td>{ left.unwrap_or_default() }</td></tr>
        }
    });
    let rows: Vec<Html> = rows.collect();
    if rows.is_empty() {
        return html! {};
    }
    html! { <><h3>{ words.get("fact-sessions") }</h3><table class="grid"><tbody>{ rows }</tbody></table></> }
}

/// A message. One in flight can be dropped, delayed, duplicated or delivered; from one that has
/// ended, a button leads back to a moment at which it was in flight.
fn message(props: &PanelProps, model: &Model, flight: &Packet) -> Html {
    let words = &model.words;
    let at = |time| seconds(model.run.since_start(time).0);
    let under_way = model.message().is_some();
    let trace = model.trace_of(flight.id);
    // A message that was lost or delivered by hand ended before it was due.
    let ended = trace.map_or(flight.arrives, |trace| trace.ended);
    let ends = match trace {
        Some(trace) if trace.lost => "way-lost",
        _ if under_way => "message-arrives",
        _ => "message-arrived",
    };
    let mut list = vec![
        ("message-from", wording::end(words, flight.from)),
        ("message-to", wording::end(words, flight.to)),
        ("message-sent", at(flight.sent)),
        (ends, at(ended)),
    ];
    let mut quote = String::new();
    let mut entries = Vec::new();
    match &flight.body {
        PacketBody::Peer(message) => {
            if let PeerMessage::Raft(raft) = &**message {
                quote = wording::says(words, raft);
                list.push(("message-term", raft.term().to_string()));
                if let otterkeeper_sim::raft::message::Message::Append {
                    entries: carried, ..
                } = raft
                {
                    entries = carried
                        .iter()
                        .take(12)
                        .map(|entry| (entry.id, command::label(entry)))
                        .collect();
                }
            }
        }
        PacketBody::Request { request, .. } => quote = command::typed(request),
        PacketBody::Reply { reply, .. } => {
            quote = match command::result_of(reply) {
                Ok(_) => format!("zxid {}", reply.zxid),
                Err(error) => command::error_name(error),
            }
        }
        PacketBody::Watch { event, .. } => {
            quote = format!("{} {}", command::event_name(event.kind), event.path)
        }
        PacketBody::End { reason, .. } => quote = wording::close_reason(words, *reason),
        _ => {}
    }
    let deal = |id: &'static str, key: &'static str, name: &'static str, action: Intervene| {
        html! { <button key={id} class="btn" data-testid={id} onclick={props.handle.on(action)}>{ words.get(name) }<kbd aria-hidden="true">{ key }</kbd></button> }
    };
    let boxes = entries.iter().map(|(id, label)| {
        html! { <div key={id.index.0} class={classes!("entry", term_class(id.term.0))}><b>{ id.term.0 }</b><span>{ format!("{} {label}", id.index) }</span></div> }
    });
    let took = ended.since(flight.sent).0;
    let middle = Span(model.run.since_start(flight.sent).0 + took / 2);
    html! {
        <>
            <div class="title">{ wording::kind(words, &flight.body) }</div>
            { if quote.is_empty() { html! {} } else { html! { <p class="quote">{ quote }</p> } } }
            { facts(words, list) }
            <div class="carried">{ for boxes }</div>
            { if under_way { html! {
                <div class="row">
                    { deal("drop", "X", "message-drop", Intervene::DropMessage) }
                    { deal("delay-message", "D", "message-delay", Intervene::DelayMessage) }
                    { deal("duplicate", "W", "message-duplicate", Intervene::DuplicateMessage) }
                    { deal("deliver", "N", "message-now", Intervene::DeliverMessage) }
                </div>
            } } else { html! {
                <div class="row"><button class="btn" data-testid="relive" onclick={props.handle.on(Travel::ToFlight(flight.id, middle))}>{ words.get("message-relive") }</button></div>
            } } }
        </>
    }
}

fn link(props: &PanelProps, model: &Model, from: NodeId, to: NodeId) -> Html {
    let (words, cluster) = (&model.words, model.cluster());
    let up = is_up(cluster, from, to);
    let mut list = Vec::new();
    if let Some(link) = cluster.link(from, to) {
        let state = if link.clogged {
            "link-clogged"
        } else if link.up {
            "stage-link-up"
        } else {
            "stage-link-cut"
        };
        let (min, max) = (link.profile.delay_min, link.profile.delay_max);
        let delay = args![min = min.as_ms(), max = max.as_ms()];
        let percent = |per_mille| format!("{} %", wording::percent(per_mille));
        list = vec![
            ("peer-state", words.get(state)),
            ("delay", words.with("delay-value", &delay)),
            ("loss", percent(link.profile.loss_per_mille)),
            ("link-twice", percent(link.profile.duplicate_per_mille)),
            ("link-overtake", percent(link.profile.reorder_per_mille)),
        ];
    }
    let ends = (End::Node(from), End::Node(to));
    let flights = cluster
        .packets()
        .filter(|flight| (flight.from, flight.to) == ends);
    list.push(("link-under-way", flights.count().to_string()));
    html! {
        <>
            <div class="title">{ words.with("link-title", &args![from, to]) }</div>
            { facts(words, list) }
            <div class="row"><button class="btn" data-testid="cut" onclick={props.handle.on(Intervene::CutOrHeal(from, to))}>{ words.get(if up { "link-cut" } else { "link-heal" }) }</button></div>
            { more(props, words, model.link_lines(from, to)) }
        </>
    }
}

fn title(words: &Words, id: NodeId, term: u64, role: &str) -> Html {
    html! {
        <div class="title">
            <span>{ format!("{} {id}", words.get("tool-node")) }</span>
            { term_chip(words, term) }
            <small>{ role }</small>
        </div>
    }
}

fn facts(words: &Words, list: Vec<(&'static str, String)>) -> Html {
    let rows = list.into_iter().map(|(key, value)| {
        html! { <div {key}><dt>{ words.get(key) }</dt><dd key={value.clone()} class="changed">{ value }</dd></div> }
    });
    html! { <dl class="facts">{ for rows }</dl> }
}
