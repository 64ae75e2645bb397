//! The members of the real cluster: the table of all of them, what one reports, and what an
//! operator can do.

use core::ops::RangeInclusive;

use otterkeeper_sim::raft::note::Role;
use otterkeeper_web_model::derived::values::value;
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::live::{Live, Member, Operation, Report, Settings};
use otterkeeper_web_model::state::{Model, Timeline, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use super::{button, bytes, operations};
use crate::live;
use crate::model_handle::PanelProps;
use crate::view::stage::form_of;
use crate::view::widgets::term::term_chip;

/// The most nodes that the playground shows.
const MOST_NODES: usize = 9;
/// The columns of the table, as the keys of their names.
const COLUMNS: [&str; 10] = [
    "message-term",
    "fact-committed",
    "fact-applied",
    "live-durable",
    "live-round-trip",
    "live-traffic",
    "fact-connections",
    "live-writes",
    "live-memory",
    "live-version",
];

pub(super) fn table(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let words = &model.words;
    let heads = COLUMNS
        .iter()
        .map(|key| html! { <th key={*key} scope="col">{ words.get(key) }</th> });
    let rows = live.cluster.members.iter().map(|member| {
        let id = member.id;
        let (class, role) = (form_of(&live.cluster, id), words.get(model.role_key(id)));
        let cells: Vec<String> = match &member.report {
            Some(report) => cells(model, live, report),
            None => vec!["\u{2013}".to_owned(); COLUMNS.len()],
        };
        let cells = cells.into_iter().enumerate();
        let cells = cells.map(|(key, text)| html! { <td {key} class="num">{ text }</td> });
        let chosen = model.focus.target() == Some(id);
        let select = props.handle.on(Ui::Select(Some(Selection::Node(id))));
        html! {
            <tr key={id.0} class={classes!(class, chosen.then_some("sel"))} data-testid={format!("live-member-{id}")}>
                <th scope="row"><button class="rowname" onclick={select}><b>{ id.0 }</b>{ role }</button></th>{ for cells }
            </tr>
        }
    });
    html! {
        <table class="live-table">
            <thead><tr><th scope="col">{ words.get("live-members") }</th>{ for heads }</tr></thead>
            <tbody>{ for rows }</tbody>
        </table>
    }
}

fn cells(model: &Model, live: &Live, report: &Report) -> Vec<String> {
    let id = report.view.id;
    let (view, unknown) = (&report.view, || "\u{2013}".to_owned());
    // For a follower, show the round trip to its leader.
    let trips = report.links.iter().filter(|link| link.up);
    let to_leader = trips.clone().find(|link| Some(link.to) == view.leader);
    let slowest = trips.filter_map(|link| link.round_trip_us).max();
    let trip = match view.role {
        Role::Leader => slowest,
        _ => to_leader.and_then(|link| link.round_trip_us),
    };
    let traffic = report.links.iter().filter_map(|link| link.rates);
    let traffic = traffic.reduce(|all, one| [all[0] + one[0], all[1] + one[1]]);
    let leads = live.cluster.report(id).map(|one| one.view.role) == Some(Role::Leader);
    let writes = report.rates.filter(|_| leads).map(|[_, writes, _]| writes);
    vec![
        view.term.0.to_string(),
        view.commit.0.to_string(),
        match value(model, id, "value-lag").filter(|lag| lag != "0") {
            None => view.applied.0.to_string(),
            Some(lag) => model
                .words
                .with("live-behind", &args![index = view.applied, lag]),
        },
        view.durable.0.to_string(),
        trip.map_or_else(unknown, milliseconds),
        traffic.map_or_else(unknown, |[sent, received]| {
            format!("\u{2191}{} \u{2193}{}", bytes(sent), bytes(received))
        }),
        report.service.connections.to_string(),
        writes.map_or_else(unknown, |writes| format!("{writes}/s")),
        report.memory_bytes.map_or_else(unknown, bytes),
        report.version.clone(),
    ]
}

pub(super) fn side(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let (handle, words) = (&props.handle, &model.words);
    let chosen = model.focus.target().and_then(|id| live.cluster.get(id));
    html! {
        <>
            { match chosen {
                Some(member) => one(props, model, member),
                None => html! { <p class="empty">{ words.get("live-choose") }</p> },
            } }
            <h3>{ words.get("live-operate") }</h3>
            { operations::of_members(handle, words, live, chosen) }
            <h3>{ words.get("live-flight") }</h3>
            <p class="sub">{ words.get("live-flight-what") }</p>
            <div class="row">{ button(handle, "live-flight-save", "", |handle| live::carry_out(handle, Operation::SaveRecording)) }</div>
            { operations::results(handle, words, live, |operation| *operation == Operation::SaveRecording) }
            <h3>{ words.get("live-rehearse") }</h3>
            <p class="sub">{ words.get("live-rehearse-what") }</p>
            <div class="row">{ rehearse(props, live) }</div>
        </>
    }
}

/// What a member reports.
fn one(props: &PanelProps, model: &Model, member: &Member) -> Html {
    let words = &model.words;
    let id = member.id;
    let close = html! { <button class="btn icon quiet" aria-label={words.get("close")} onclick={props.handle.on(Ui::Select(None))}>{ "\u{d7}" }</button> };
    let title = words.with("end-node", &args![node = id]);
    let Some(report) = &member.report else {
        let age = words.with("live-silent-for", &args![s = member.age_ms / 1_000]);
        return html! { <><div class="title">{ title }<small>{ words.get("live-silent") }</small>{ close }</div><p class="quote bad">{ age }{ " " }{ member.why.clone() }</p></> };
    };
    let (view, service) = (&report.view, &report.service);
    let mut facts = vec![
        ("live-address", member.address.clone()),
        (
            "fact-voted",
            view.voted_for.map_or_else(String::new, |id| id.to_string()),
        ),
        ("value-last", view.last.index.to_string()),
        (
            "value-lag",
            value(model, id, "value-lag").unwrap_or_default(),
        ),
        (
            "live-snapshot",
            view.snapshot
                .map_or_else(String::new, |last| last.to_string()),
        ),
        ("fact-bytes", bytes(view.log_bytes)),
        (
            "header-znodes",
            format!("{}, {}", service.znodes, bytes(report.data_bytes)),
        ),
        ("live-sessions", service.sessions.to_string()),
        ("znodes-watches", service.watches.to_string()),
        ("fact-digest", format!("{:016x}", service.digest)),
    ];
    if let Some([reads, writes, syncs]) = report.rates {
        facts.push(("live-rates", format!("{reads} / {writes} / {syncs}")));
    }
    facts.retain(|(_, value)| !value.is_empty());
    let facts = facts.into_iter().map(
        |(key, value)| html! { <div {key}><dt>{ words.get(key) }</dt><dd>{ value }</dd></div> },
    );
    let warnings = [
        (view.halted, "role-halted"),
        (report.disk_nearly_full, "live-disk-full"),
        (report.only_deletes, "live-only-deletes"),
    ];
    let warnings = warnings.into_iter().filter(|(is_so, _)| *is_so);
    let warnings =
        warnings.map(|(_, key)| html! { <p {key} class="quote bad">{ words.get(key) }</p> });
    let waits = report.waits.iter().map(
        |waits| html! { <p key="waits" class="quote">{ super::waiting(words, id.0, waits) }</p> },
    );
    let warnings: Vec<Html> = warnings.chain(waits).collect();
    html! {
        <><div class="title">{ title }{ term_chip(words, view.term.0) }<small>{ words.get(model.role_key(id)) }</small>{ close }</div>{ warnings }<dl class="facts">{ for facts }</dl>{ links(words, report) }</>
    }
}

/// The links of a member to the others.
fn links(words: &Words, report: &Report) -> Html {
    let unknown = || "\u{2013}".to_owned();
    let rows = report.links.iter().map(|link| {
        let [sent, received] = match link.rates {
            Some(rates) => rates.map(bytes),
            None => [unknown(), unknown()],
        };
        let trip = match (link.up, link.round_trip_us) {
            (false, _) => words.get("stage-link-cut"),
            (true, trip) => trip.map_or_else(unknown, milliseconds),
        };
        html! { <tr key={link.to.0}><td>{ link.to.0 }</td><td>{ trip }</td><td>{ format!("\u{2191}{sent} \u{2193}{received}") }</td></tr> }
    });
    html! {
        <table class="grid" data-testid="live-links">
            <thead><tr><th scope="col">{ words.get("live-link") }</th><th scope="col">{ words.get("live-round-trip") }</th><th scope="col">{ words.get("live-traffic") }</th></tr></thead>
            <tbody>{ for rows }</tbody>
        </table>
    }
}

fn milliseconds(us: u64) -> String {
    format!("{}.{:02} ms", us / 1_000, us / 10 % 100)
}

/// Opens the playground with as many voters and learners as the real cluster has, with its timeouts
/// and a server's options.
fn rehearse(props: &PanelProps, live: &Live) -> Html {
    let voters = live.cluster.voters().len().clamp(1, MOST_NODES);
    let nodes = live.cluster.members.len().clamp(voters, MOST_NODES);
    let Settings {
        election,
        heartbeat,
        session,
    } = live.cluster.settings;
    let spread = election.1.saturating_sub(election.0);
    let settings = format!(
        "nodes_{nodes}_voters_{voters}_seed_42_election_{}ms+{spread}ms_heartbeat_{heartbeat}ms_sessions_{}ms..{}ms_settings_server",
        election.0, session.0, session.1,
    );
    let list =
        |ids: RangeInclusive<usize>| ids.map(|id| id.to_string()).collect::<Vec<_>>().join(",");
    let script = if voters < nodes {
        format!(
            "members leader to {} learners {}",
            list(1..=voters),
            list(voters + 1..=nodes)
        )
    } else {
        String::new()
    };
    button(
        &props.handle,
        "live-rehearse-go",
        "primary",
        move |handle| {
            live::change(handle, |live| live.shown = false);
            let (settings, script) = (settings.clone(), script.clone());
            handle.act(Timeline::Rehearse { settings, script });
        },
    )
}
