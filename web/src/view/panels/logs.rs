//! The logs: a row for each node, and a box for each entry with its term as a number and a colour.
//! An entry that is not committed is dashed, and one that was discarded or failed is struck out.

use otterkeeper_web_model::command;
use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::state::{Cell, Column, Copies, EntryStatus, LogRow, Model, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::stage::form_of;
use crate::view::widgets::term::term_class;

#[derive(Clone, PartialEq, Properties)]
struct RowProps {
    handle: ModelHandle,
    row: LogRow,
    columns: Vec<Column>,
    name: String,
    /// Whether its name selects the node, for the inspector.
    is_button: bool,
    form: &'static str,
    role: String,
    selected: bool,
    lang: Lang,
}

#[component]
pub(crate) fn Logs(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let (words, table) = (&model.words, model.log_table());
    let has_tools = model.ui.more && model.course.attempt.is_none();
    let legend = table
        .rows
        .iter()
        .any(|row| row.edge.is_some())
        .then(|| html! { <span class="edge-key">{ words.get("logs-edge") }</span> });
    let rows = table.rows.into_iter().map(|row| {
        let (id, form) = (row.node, form_of(model.cluster(), row.node));
        let row = RowProps {
            handle: props.handle.clone(),
            row,
            columns: table.columns.clone(),
            name: if table.is_roomy {
                words.with("otter-name", &args![node = id])
            } else {
                id.to_string()
            },
            is_button: has_tools,
            form,
            role: words.get(model.role_key(id)),
            selected: model.focus.selection == Some(Selection::Node(id)),
            lang: words.lang,
        };
        html! { <Row key={id.0} ..row /> }
    });
    let head = html! {
        <thead><tr>
            <th>{ words.get("log-index") }</th>
            { for table.columns.iter().map(heading) }
            { for (table.discarded > 0).then(|| html! { <th scope="col" colspan={table.discarded.to_string()}>{ words.get("log-discarded") }</th> }) }
        </tr></thead>
    };
    let toggle = has_tools.then(|| html! {
        <button class="link" data-testid="all-entries" onclick={props.handle.on(Ui::ToggleEntries)}>{ words.get(if model.ui.all_entries { "logs-writes" } else { "logs-all" }) }</button>
    });
    html! {
        <section id="logs" class={classes!("logs", "brief", table.is_roomy.then_some("roomy"))} aria-label={words.get("logs")}>
            <h2>{ words.get("logs") }{ for legend }{ for toggle }</h2>
            <table>{ head }<tbody>{ for rows }</tbody></table>
        </section>
    }
}

fn heading(column: &Column) -> Html {
    if column.is_sliver {
        html! { <th scope="col" class="sliver"><span class="sr">{ column.heading() }</span></th> }
    } else {
        html! { <th scope="col">{ column.heading() }</th> }
    }
}

#[component]
fn Row(props: &RowProps) -> Html {
    let (model, row) = (props.handle.read(), &props.row);
    // Cells have no keys: under load all indexes change between two drawings, and reusing the
    // elements is much cheaper.
    let cells = row.cells.iter().enumerate().map(|(place, shown)| {
        let width = match props.columns.get(place) {
            Some(column) if column.is_sliver => "narrow sliver",
            Some(column) if column.first < column.last => "narrow folded",
            Some(column) if !column.is_labelled => "narrow",
            _ => "labelled",
        };
        html! { <td class={classes!(width, (row.edge == Some(place)).then_some("edge"))}>{ cell(&model.words, shown) }</td> }
    });
    let select = props.handle.on(Ui::Select(Some(Selection::Node(row.node))));
    let name = html! { <><b>{ &props.name }</b>{ " " }{ &props.role }</> };
    let name = if props.is_button {
        html! { <button class="rowname" onclick={select}>{ name }</button> }
    } else {
        name
    };
    html! {
        <tr class={classes!(props.form, props.selected.then_some("sel"))}>
            <th scope="row">{ name }</th>
            <>{ for cells }</>{ for row.caption.as_ref().map(|(copies, rows)| caption(&model, copies, *rows)) }
        </tr>
    }
}

fn cell(words: &Words, cell: &Cell) -> Html {
    let hatched = |key| html! { <span class="snap" title={words.get(key)}><span>{ words.get(key) }</span></span> };
    let (term, label, status) = match cell {
        Cell::Empty => return html! {},
        Cell::Snapshot => return hatched("log-snapshot"),
        Cell::OnDisk => return hatched("log-on-disk"),
        Cell::Entry(id, label, status) => (id.term.0, label, status),
    };
    let (class, key) = match status {
        EntryStatus::Unsynced => ("entry open wet", "log-wet"),
        EntryStatus::Open => ("entry open", "log-open"),
        EntryStatus::Committed => ("entry", "log-committed"),
        EntryStatus::Failed => ("entry void", "log-failed"),
        EntryStatus::Discarded => ("entry lost", "log-discarded"),
    };
    html! {
        <div class={classes!(class, term_class(term))} title={format!("{label}: {}", words.get(key))}>
            <b>{ term }</b><span>{ command::short(label) }</span>
        </div>
    }
}

/// The status of the newest write on one side of a split.
fn caption(model: &Model, copies: &Copies, rows: usize) -> Html {
    let (key, class) = if copies.is_committed {
        ("logs-committed", "fine")
    } else {
        ("logs-open", "waits")
    };
    let all = model.cluster().members().len() as u64;
    let words = args![value = copies.value.as_str(), n = copies.count, all];
    html! {
        <td class={classes!("caption", class)} rowspan={rows.to_string()} data-testid={key}>
            <b>{ model.words.with(key, &words) }</b>{ " " }<span>{ model.words.with("logs-copies", &words) }</span>
        </td>
    }
}
