//! Random visitors in the scenes. Once their faults end, each application must get its work done.

use otterkeeper_sim::base::rng::Rng;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::{ClientEvent, SimAction};

use super::{Findings, button, follow_own_link, go_on, pick, use_a_menu};
use crate::boards;
use crate::i18n::Lang;
use crate::state::{Intervene, Model, Travel, client_event};

fn pass(model: &mut Model, seconds: u64) {
    model
        .run
        .advance(model.run.now() + Span::from_ms(seconds * 1_000), u64::MAX);
}

fn children(model: &Model, path: &str) -> Vec<String> {
    let children = model.newest_tree().unwrap().children(path);
    children.map(|child| child.path().to_owned()).collect()
}

fn makes_progress(model: &mut Model, scene: &str) -> bool {
    pass(model, 10);
    let guests = model.tree_layout().1.into_iter();
    let doings = Vec::from_iter(guests.map(|guest| model.card(guest).doing));
    let count = |doing: &str| doings.iter().filter(|other| *other == doing).count();
    match scene {
        "queue" => {
            model.run_script_line("c kill");
            pass(
                model,
                10 + 3 * children(model, "/queue/entries").len() as u64,
            );
            children(model, "/queue/entries").is_empty()
        }
        "configuration" => {
            let stored = model.newest_tree().unwrap().get("/config/rules").unwrap();
            count(&format!(
                "uses {}",
                String::from_utf8_lossy(stored.data().unwrap())
            )) == 3
        }
        "membership" => {
            let servers = children(model, "/servers").len();
            (count("is the master"), count("waiting its turn"), servers) == (1, 2, 3)
        }
        _ => {
            let since = model.events();
            pass(model, 12);
            let writers = model.run.journal_after(since).iter().filter_map(|event| {
                match client_event(&event.what)? {
                    (client, ClientEvent::Stored { refused: None, .. }) => Some(client),
                    _ => None,
                }
            });
            std::collections::BTreeSet::from_iter(writers).len() == 3
        }
    }
}

#[test]
fn every_application_recovers_from_a_random_visitor() {
    let mut findings = Findings::default();
    for (seed, scene) in (0..super::visitors()).zip(Vec::from_iter(boards::scenes()).iter().cycle())
    {
        let (mut rng, mut model) = (Rng::new(seed), Model::new(3, 1, Lang::En));
        model.open_scene(scene.name());
        for _ in 0..15 {
            match rng.below(10) {
                0..3 => model.update(button(&model, pick(&mut rng, [0, 2, 2]))),
                3..5 => go_on(&mut model, &mut rng),
                _ => use_a_menu(&mut model, &mut rng),
            }
            model.update(Travel::Speed(pick(&mut rng, [-3, 0, 3])));
            findings.watch(&mut model, rng.below(10));
        }
        follow_own_link(&mut model, &mut findings);
        model.act(model.sim().nodes().map(SimAction::ThawDisk).collect());
        // The first press repairs the links, and the second the processes.
        (0..2).for_each(|_| model.update(Intervene::Recover));
        if !makes_progress(&mut model, scene.name()) {
            findings.add(&model, scene.key(), &format!("seed {seed} is stuck"));
        }
        model.judge();
        assert_eq!(model.broken_guarantee(), None, "seed {seed}");
    }
    findings.assert_none();
}
