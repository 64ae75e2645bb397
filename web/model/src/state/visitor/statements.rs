//! Plays every lesson by its button, and checks what each screen states against the simulator and
//! against the picture. `statements.txt` has the statements.

use std::collections::BTreeMap;

use otterkeeper_sim::scenario::Progress;

use super::Findings;
use crate::clusters::lessons;
use crate::i18n::Lang;
use crate::screens::BREAK;
use crate::state::{Cell, Learn, LessonProgress, Model, Phase, Travel};
use crate::wording::client_name;

pub(super) fn progress(model: &Model) -> &LessonProgress {
    model.course.lesson.as_ref().unwrap()
}

/// All that the stage and the logs show, one fact in each line.
pub(super) fn picture(model: &Model) -> Vec<String> {
    let mut facts = Vec::new();
    facts.extend(
        model
            .parcels()
            .iter()
            .map(|parcel| format!("message {}", parcel.text)),
    );
    let speech = model.speech().into_iter();
    facts.extend(speech.map(|speech| format!("message {}", speech.text)));
    let table = model.log_table();
    for row in table
        .rows
        .iter()
        .filter(|_| progress(model).screen().shows_logs)
    {
        for (place, cell) in row.cells.iter().enumerate() {
            facts.push(match cell {
                Cell::Entry(..)
                    if table
                        .columns
                        .get(place)
                        .is_some_and(|column| !column.is_labelled) =>
                {
                    continue;
                }
                Cell::Entry(_, label, status) => {
                    format!(
                        "log {} {} {status:?}",
                        row.node,
                        crate::command::short(label)
                    )
                }
                _ => format!("log {} {cell:?}", row.node),
            });
        }
    }
    let (layout, guests) = model.tree_layout();
    for guest in &guests {
        let (name, card) = (client_name(guest.id), model.card(*guest));
        let shown = if model.shows_tree() {
            let token = card.token.map(|_| "padlock".to_owned());
            vec![
                Some(card.doing),
                Some(card.session),
                card.news.map(|news| news.1),
                token,
            ]
        } else {
            let report = model.call_report(*guest).into_iter();
            report
                .flat_map(|report| [Some(report.verdict), Some(report.detail)])
                .collect()
        };
        facts.extend(
            shown
                .into_iter()
                .flatten()
                .map(|text| format!("{name} {text}")),
        );
    }
    for it in model.threads(&layout, &guests) {
        facts.push(format!(
            "{} {:?} {}",
            client_name(it.client),
            it.tie,
            model.znode_name(&it.path)
        ));
    }
    let deleted = model.deleted_znodes().into_iter().map(|znode| znode.path());
    let drawn = deleted.filter(|path| layout.boxes.iter().any(|placed| placed.path == *path));
    facts.extend(drawn.map(|path| format!("deleted {}", model.znode_name(path))));
    for storage in model.storages() {
        let shown = [storage.value, storage.fence]
            .into_iter()
            .chain(storage.write.map(|write| write.1));
        facts.extend(shown.map(|text| format!("storage {text}")));
    }
    facts
}

/// `since` is the event at which the latest task began.
pub(super) fn is_true(model: &Model, statement: &str, since: u64) -> bool {
    if let Some(opposite) = statement.strip_prefix("not ") {
        return !is_true(model, opposite, since);
    }
    if statement.contains("$each") {
        let of = |id| statement.replace("$each", &format!("{id}"));
        return model.sim().nodes().all(|id| is_true(model, &of(id), since));
    }
    let is_of_picture = statement.starts_with("shows ");
    let filled = progress(model)
        .names
        .iter()
        .fold(statement.to_owned(), |text, (name, who)| {
            text.replace(
                &format!("${name}"),
                &if is_of_picture {
                    who.clone()
                } else {
                    who.to_lowercase()
                },
            )
        });
    if let Some(fact) = filled.strip_prefix("shows ") {
        return picture(model).iter().any(|shown| shown.starts_with(fact));
    }
    let mut condition = Progress::new([filled.as_str()]).unwrap();
    model
        .run
        .journal_after(since)
        .iter()
        .for_each(|event| condition.count(event));
    condition.is_done(model.sim())
}

/// The screen as a link opens it.
fn linked(model: &Model) -> Model {
    let (here, mut reader) = (progress(model), Model::new(3, 1, Lang::En));
    reader.teach(&here.lesson.name, here.step);
    reader.skip_to_screen(here.screen().name, here.phase() == Phase::Done);
    reader
}

/// The statements of each text, by its key.
pub(super) fn statements() -> BTreeMap<&'static str, &'static str> {
    let lines = include_str!("statements.txt").lines();
    lines
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(": "))
        .collect()
}

#[test]
fn every_screen_states_what_is_so_and_shows_it() {
    let mut left = statements();
    let mut findings = Findings::default();
    for lesson in &lessons() {
        let (mut model, mut since) = (Model::new(3, 1, Lang::En), 0);
        model.teach(&lesson.name, 0);
        model.update(Travel::Speed(0));
        while progress(&model).screen().name != BREAK {
            let key = progress(&model).text_key();
            let statements = left.remove(&key["lesson-".len()..]);
            let is_outcome = key != progress(&model).screen_key();
            assert!(
                statements.is_some() || !is_outcome,
                "{key} has no statements"
            );
            for statement in statements.into_iter().flat_map(|all| all.split("; ")) {
                if !is_true(&model, statement, since) {
                    let seen = format!("{} {:?}", progress(&model).address(), picture(&model));
                    findings.add(&model, &format!("{key}: {statement}"), &seen);
                }
            }
            let moment = |model: &Model| {
                (
                    model.digest(),
                    progress(model).text(&model.words, &progress(model).text_key()),
                )
            };
            if moment(&linked(&model)) != moment(&model) {
                findings.add(
                    &model,
                    &format!("{}: a link opens another moment", lesson.name),
                    &key,
                );
            }
            if progress(&model).phase() == Phase::Done {
                model.update(Learn::Next);
            } else {
                since = model.events();
                model.update(Learn::Show);
            }
            findings.watch(&mut model, 200);
            assert!(
                matches!(progress(&model).phase(), Phase::Ready | Phase::Done),
                "{key}"
            );
        }
    }
    findings.assert_none();
    assert!(left.is_empty(), "no such screens: {:?}", left.keys());
}
