//! The links and run files of each release open to what `tests/released` records for them.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use otterkeeper_sim::scenario::RunRecord;
use otterkeeper_web_model::i18n::Lang;
use otterkeeper_web_model::shared_run::{CORE, SharedRun};
use otterkeeper_web_model::state::{Model, Sheet};
use otterkeeper_web_model::view_state::Tab;

use super::pack::{swapped, value};
use super::{open, sheet};

/// The links of each release, how many there are, and its first run as a file.
const RELEASES: [(&str, usize, &[u8]); 8] = [
    (
        include_str!("../../../../tests/released/0.1.0/links.txt"),
        136,
        include_bytes!("../../../../tests/released/0.1.0/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.1/links.txt"),
        67,
        include_bytes!("../../../../tests/released/0.1.1/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.2/links.txt"),
        68,
        include_bytes!("../../../../tests/released/0.1.2/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.3/links.txt"),
        29,
        include_bytes!("../../../../tests/released/0.1.3/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.4/links.txt"),
        17,
        include_bytes!("../../../../tests/released/0.1.4/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.5/links.txt"),
        4,
        include_bytes!("../../../../tests/released/0.1.5/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.1.6/links.txt"),
        2,
        include_bytes!("../../../../tests/released/0.1.6/run.bin"),
    ),
    (
        include_str!("../../../../tests/released/0.2.0/links.txt"),
        3,
        include_bytes!("../../../../tests/released/0.2.0/run.bin"),
    ),
];

/// A page that has opened a link and executed its run.
fn opened(link: &str) -> Model {
    let mut model = Model::new(3, 7, Lang::En);
    open(&mut model, &unpacked(link));
    execute(&mut model);
    model
}

fn execute(model: &mut Model) {
    for _ in 0..10_000 {
        if model.replay.is_some() {
            model.frame(16.0);
        }
    }
    assert!(model.replay.is_none(), "the run has been executed");
}

/// The link as the browser gives it back, if it is deflated.
fn unpacked(link: &str) -> String {
    let Some(packed) = value(link, "z") else {
        return link.to_owned();
    };
    let packed = URL_SAFE_NO_PAD.decode(packed).expect("base64");
    let plain = miniz_oxide::inflate::decompress_to_vec(&packed).expect("deflated");
    swapped(link, "z", "i", &plain)
}

/// Compares the page's run with a script. Digests and times depend on the core, so they are
/// compared only if it is the core that made the link.
fn assert_run(model: &Model, script: &str, same_core: bool, link: &str) {
    let expected = RunRecord::parse(script).expect("a script that names each event");
    // As a script too, because scripts leave out settings that do not change a run.
    let found = RunRecord::parse(&model.record().script()).expect("a script");
    assert_eq!(found.config, expected.config, "{link}");
    assert_eq!(found.seed, expected.seed, "{link}");
    let made = |record: &RunRecord| {
        let made = record.interventions.iter();
        let made = made.map(|one| (one.event, one.intervention.clone()));
        made.collect::<Vec<_>>()
    };
    assert_eq!(made(&found), made(&expected), "{link}");
    if same_core {
        assert_eq!(found, expected, "{link}");
    }
}

#[test]
fn every_released_link_opens_what_it_names() {
    for (links, count, _) in RELEASES {
        assert_eq!(open_all(links), count);
    }
}

/// Checks each link against its meaning, and returns how many there were.
fn open_all(links: &str) -> usize {
    let mut blocks = links.trim().split("\n\n");
    let core = blocks.next().and_then(|line| line.strip_prefix("core "));
    let same_core = core == Some(CORE);
    let mut seen = 0;
    for block in blocks {
        let (link, meaning) = block.split_once('\n').expect("a link and its meaning");
        let (what, script) = meaning.split_once('\n').unwrap_or((meaning, ""));
        let model = opened(link);
        let words: Vec<&str> = what.split(' ').collect();
        match words[..] {
            ["run", form] => {
                assert!(form != "tree" || model.shows_tree(), "{link}");
                assert_run(&model, script, same_core, link);
                let shared = SharedRun::read(&unpacked(link).replace("#/embed/run", "#/run"));
                let view_state = shared.expect("a run").expect("a sane one").view_state;
                if let Some(tab) = view_state.tab.filter(|tab| *tab != Tab::Lesson) {
                    assert_eq!(model.ui.tab, tab, "{link}");
                }
                assert_eq!(model.view_state().branch, view_state.branch, "{link}");
            }
            ["lesson", name, "1"] if let Some(attempt) = &model.course.attempt => {
                assert_eq!(attempt.board.key(), format!("rule-{name}"), "{link}");
            }
            ["lesson", name, step] => {
                let progress = model.course.lesson.as_ref().expect("a lesson");
                assert_eq!(progress.lesson.name, name, "{link}");
                assert_eq!((progress.step + 1).to_string(), step, "{link}");
            }
            ["list", kind] => {
                assert!(
                    model.course.learning && model.course.lesson.is_none(),
                    "{link}"
                );
                assert_eq!(model.course.rules_first, kind == "rules", "{link}");
            }
            ["screen", name, screen] => {
                let progress = model.course.lesson.as_ref().expect("a lesson");
                assert_eq!(progress.lesson.name, name, "{link}");
                assert_eq!(progress.screen().name, screen, "{link}");
            }
            ["scene", name] => assert_eq!(model.scene().expect("a scene").name(), name, "{link}"),
            ["challenge", name, ref moves @ ..] => {
                let attempt = model.course.attempt.as_ref().expect("a challenge");
                assert_eq!(attempt.board.name(), name, "{link}");
                if moves == ["solution"] {
                    assert!(attempt.is_solution, "{link}");
                } else {
                    assert_eq!(attempt.moves, moves, "{link}");
                }
            }
            ["server"] => assert_eq!(sheet(link), Some(Sheet::Server), "{link}"),
            ["tree"] => assert!(model.shows_tree(), "{link}"),
            ["sandbox"] => assert!(model.course.lesson.is_none() && model.ui.notice.is_none()),
            _ => panic!("{link} means {what}"),
        }
        seen += 1;
    }
    seen
}

#[test]
fn a_released_file_opens_the_run_that_it_holds() {
    for (links, _, file) in RELEASES {
        let mut model = Model::new(3, 7, Lang::En);
        model.open_run(SharedRun::from_file(file).expect("a run"));
        execute(&mut model);
        let first = links.split("\n\n").nth(1).expect("a link");
        let script = first.splitn(3, '\n').nth(2).expect("a script");
        let same_core = links.starts_with(&format!("core {CORE}\n"));
        assert_run(&model, script, same_core, "run.bin");
    }
}
