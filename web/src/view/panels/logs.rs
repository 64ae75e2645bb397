//! The logs: a row for each node, and a box for each entry with its term as a number and a colour. The box of
//! an entry that is not committed is dashed, and that of a truncated entry sinks. Without all panels only the writes of
//! clients are shown.

use otterkeeper_sim::base::id::{Index, NodeId};
use otterkeeper_sim::cluster_view::MemberView;
use otterkeeper_web_model::command;
use otterkeeper_web_model::sentence;
use otterkeeper_web_model::state::{Copies, Model, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::stage::form;
use crate::view::widgets::icon::{self, icon};
use crate::view::widgets::term::term_class;

/// The number of columns.
const COLUMNS: u64 = 8;
/// How far back writes are looked for.
const SEARCHED: u64 = 60;

#[derive(Clone, PartialEq)]
enum Cell {
    Empty,
    Snapshot,
    /// An entry of a node that is down, which the page has not seen.
    OnDisk,
    Entry {
        term: u64,
        label: String,
        committed: bool,
        durable: bool,
    },
}

#[derive(Clone, PartialEq)]
struct Box {
    cell: Cell,
    /// Whether this is the commit index of the node.
    edge: bool,
    lost: Option<(u64, String)>,
}

#[derive(Clone, PartialEq, Properties)]
struct Row {
    handle: ModelHandle,
    id: NodeId,
    form: &'static str,
    role: AttrValue,
    selected: bool,
    boxes: Vec<Box>,
    /// The states of a box in words: in the snapshot, not committed, waiting for the disk, committed, on disk.
    states: [AttrValue; 5],
    caption: Option<Html>,
}

#[component]
pub(crate) fn Logs(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let cluster = model.cluster();
    let ids = cluster.members();
    let members = ids.iter().filter_map(|id| cluster.member(*id));
    let last = members.map(|member| member.last.index.0).max().unwrap_or(0);
    let furthest = last.saturating_sub(COLUMNS);
    let back = model.ui.log_back.min(furthest);
    let first = furthest - back + 1;
    // A split groups the rows by side, and gives each side a caption.
    let sides = if model.ui.more {
        vec![ids]
    } else {
        model.islands()
    };
    let has_captions = 1 < sides.len() && !props.narrow;
    let columns: Vec<u64> = match model.ui.more {
        true => (first..first + COLUMNS).collect(),
        false => writes(
            &model,
            last,
            if props.narrow || has_captions { 3 } else { 6 },
        ),
    };
    let states = [
        words.get("log-snapshot"),
        words.get("log-open"),
        words.get("log-wet"),
        words.get("log-committed"),
        words.get("log-on-disk"),
    ]
    .map(AttrValue::from);
    let rows = sides
        .iter()
        .flat_map(|side| side.iter().map(move |id| (*id, side)));
    let rows = rows.map(|(id, side)| {
        let member = cluster.member(id);
        let row = Row {
            handle: props.handle.clone(),
            id,
            form: member.map_or("down", |member| form(member.role)),
            role: match member {
                Some(_) if model.old_leader() == Some(id) => words.get("role-old-leader").into(),
                Some(member) => sentence::role(words, member.role).into(),
                None => words.get("role-down").into(),
            },
            selected: model.focus.selection == Some(Selection::Node(id)),
            boxes: boxes(&model, id, &columns),
            states: states.clone(),
            caption: (has_captions && id == side[0])
                .then(|| caption(&model, side))
                .flatten(),
        };
        html! { <LogRow key={id.0} ..row /> }
    });
    let rows: Vec<Html> = rows.collect();
    let pager = |by: i64, key: &str, path: &'static str, disabled: bool| {
        html! { <button class="tiny" {disabled} aria-label={words.get(key)} title={words.get(key)} onclick={props.handle.on(Ui::ScrollLog(by))}>{ icon(path) }</button> }
    };
    let head = model.ui.more.then(|| html! {
        <thead><tr>
            <th class="pager">{ pager(4, "log-older", icon::BACK, back >= furthest) }{ pager(-4, "log-newer", icon::NEXT, back == 0) }{ words.get("log") }</th>
            { for columns.iter().map(|index| html! { <th scope="col">{ index }</th> }) }
        </tr></thead>
    });
    let title = (!model.ui.more).then(|| html! {
        <h2>{ words.get("logs") }<span>{ words.get(if columns.is_empty() { "logs-none" } else { "logs-writes" }) }</span>
            { for model.course.lesson.is_none().then(|| html! { <button class="link" data-testid="all-entries" onclick={props.handle.on(Ui::ToggleMore)}>{ words.get("logs-all") }</button> }) }
        </h2>
    });
    html! {
        <section class={classes!("logs", (!model.ui.more).then_some("brief"))} aria-label={words.get("logs")}>
            { for title }<table>{ for head }<tbody>{ rows }</tbody></table>
        </section>
    }
}

/// The boxes of a node's row, one for each column.
fn boxes(model: &Model, id: NodeId, columns: &[u64]) -> Vec<Box> {
    let member = model.cluster().member(id);
    let boxes = columns.iter().map(|&index| {
        let mut lost = model.mirror.lost.iter();
        let lost = lost.find(|lost| lost.node == id && lost.index == index);
        Box {
            cell: cell(model, id, member, index),
            edge: member.is_some_and(|member| member.commit.0 == index),
            lost: lost.map(|lost| (lost.term.0, lost.label.clone())),
        }
    });
    // Where one node has a write, another may have an entry of its own leader.
    let boxes = boxes.filter(|it| match &it.cell {
        Cell::Entry { label, .. } => model.ui.more || is_write(label) || it.lost.is_some(),
        _ => true,
    });
    let blank = Box {
        cell: Cell::Empty,
        edge: false,
        lost: None,
    };
    boxes
        .chain(core::iter::repeat(blank))
        .take(columns.len())
        .collect()
}

/// What became of the newest write on one side of a split.
fn caption(model: &Model, side: &[NodeId]) -> Option<Html> {
    let Copies {
        value,
        count,
        is_committed,
    } = model.newest_write(side)?;
    let (key, class) = match is_committed {
        true => ("logs-committed", "fine"),
        false => ("logs-open", "waits"),
    };
    let all = model.cluster().members().len() as u64;
    let words = [
        ("value", value.into()),
        ("n", count.into()),
        ("all", all.into()),
    ];
    Some(html! {
        <td class={classes!("caption", class)} rowspan={side.len().to_string()} data-testid={key}>
            <b>{ model.words.with(key, &words) }</b>{ " " }<span>{ model.words.with("logs-copies", &words) }</span>
        </td>
    })
}

/// The last indexes at which some node has a client's write, or has just lost one.
fn writes(model: &Model, last: u64, most: usize) -> Vec<u64> {
    let (cluster, ids) = (model.cluster(), model.cluster().members());
    let has_write = |index: &u64| {
        let has = |id: &NodeId| match model.mirror.remembered(*id, *index) {
            Some((_, label)) => is_write(label),
            None => cluster
                .entry(*id, Index(*index))
                .is_some_and(|it| is_write(&command::label(it))),
        };
        let mut lost = model.mirror.lost.iter();
        ids.iter().any(has) || lost.any(|lost| lost.index == *index && is_write(&lost.label))
    };
    let newest = (last.saturating_sub(SEARCHED) + 1..=last).rev();
    let mut found: Vec<u64> = newest.filter(has_write).take(most).collect();
    found.reverse();
    found
}

fn is_write(label: &str) -> bool {
    let verb = label.split(' ').next();
    matches!(verb, Some("create" | "set" | "delete" | "multi" | "setAcl"))
}

/// A write to the otters' znode is its value alone.
fn short(label: &str) -> String {
    command::otter_value(label).map_or_else(|| command::short(label), str::to_owned)
}

/// What the log of a node has at an index.
fn cell(model: &Model, id: NodeId, member: Option<MemberView>, index: u64) -> Cell {
    let cluster = model.cluster();
    let remembered = model.mirror.remembered(id, index);
    let Some(member) = member else {
        // A node that is down has what is on its disk.
        let last = cluster.disk(id).map_or(0, |disk| disk.last.0);
        return match remembered {
            _ if last < index => Cell::Empty,
            Some((term, label)) => Cell::Entry {
                term: term.0,
                label: label.to_owned(),
                committed: true,
                durable: true,
            },
            None => Cell::OnDisk,
        };
    };
    match cluster.entry(id, Index(index)) {
        Some(entry) => Cell::Entry {
            term: entry.id.term.0,
            label: remembered.map_or_else(|| command::label(entry), |(_, label)| label.to_owned()),
            committed: index <= member.commit.0,
            durable: index <= member.durable.0,
        },
        None if index < member.first.0 => Cell::Snapshot,
        None => Cell::Empty,
    }
}

#[component]
fn LogRow(row: &Row) -> Html {
    // Cells have no keys: under load all indexes change between two drawings, and reusing the elements is much cheaper.
    let cells = row.boxes.iter().map(|cell| {
        let inside = match &cell.cell {
            Cell::Empty => html! {},
            Cell::Snapshot => html! { <span class="snap" title={row.states[0].clone()}>{ row.states[0].clone() }</span> },
            Cell::OnDisk => html! { <span class="snap">{ row.states[4].clone() }</span> },
            Cell::Entry { term, label, committed, durable } => {
                let class = classes!("entry", term_class(*term), (!committed).then_some("open"), (!durable).then_some("wet"));
                let state = match (committed, durable) {
                    (true, _) => &row.states[3],
                    (false, true) => &row.states[1],
                    (false, false) => &row.states[2],
                };
                html! { <div {class} title={format!("{label}: {state}")}><b>{ term }</b><span>{ short(label) }</span></div> }
            }
        };
        let lost = match &cell.lost {
            None => html! {},
            Some((term, label)) => html! { <div class="entry lost" title={label.clone()}><b>{ term }</b><span>{ short(label) }</span></div> },
        };
        html! { <td class={classes!(cell.edge.then_some("edge"))}>{ inside }{ lost }</td> }
    });
    html! {
        <tr class={classes!(row.form, row.selected.then_some("sel"))}>
            <th scope="row"><button class="rowname" onclick={row.handle.on(Ui::Select(Some(Selection::Node(row.id))))}><b>{ row.id.0 }</b>{ row.role.clone() }</button></th>
            <>{ for cells }</>{ for row.caption.clone() }
        </tr>
    }
}
