//! The recorded run that a visitor sees while the page loads. It is the beginning of the run that the page then goes on
//! with, so the test writes it anew when the core changes:
//! `OTTERKEEPER_REWRITE=1 cargo test -p otterkeeper-web-model first_look`.

use core::fmt::Write;
use std::collections::BTreeMap;
use std::{env, fs};

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::End;

use crate::i18n::Lang;
use crate::message::shape;
use crate::state::{Model, NODES, SEED};

/// How much of the run is recorded.
const LENGTH: Span = Span::from_ms(220);

#[test]
fn the_first_look_is_the_beginning_of_the_first_run() {
    let mut model = Model::new(NODES, SEED, Lang::En);
    let start = model.run.now().0;
    let mut flights = BTreeMap::new();
    let mut roles: Vec<(u64, (u64, bool, u64))> = Vec::new();
    while model.run.now().0 < start + LENGTH.0 && model.run.step() {
        let (now, cluster) = (model.run.now().0 - start, model.cluster());
        for flight in cluster.packets() {
            if let (End::Node(from), End::Node(to)) = (flight.from, flight.to) {
                let since = |at| model.run.since_start(at).0.saturating_sub(start);
                let shape = shape::of(&flight.cargo);
                let (sent, arrives) = (since(flight.sent), since(flight.arrives));
                flights.insert(
                    flight.id,
                    (from.0, to.0, sent, arrives, shape.class, shape.path),
                );
            }
        }
        for id in cluster.members() {
            let member = cluster.member(id).expect("every node runs");
            let state = (id.0, member.role == Role::Leader, member.term.0);
            let last = roles.iter().rev().find(|(_, (node, ..))| *node == id.0);
            if last.is_none_or(|(_, known)| *known != state) {
                roles.push((now, state));
            }
        }
    }
    let mut text = String::from(
        "// Written by the test in web/model/src/first_look.rs.\nexport const flights = [\n",
    );
    for (from, to, sent, arrives, class, path) in flights.values() {
        writeln!(
            text,
            "  [{from}, {to}, {sent}, {arrives}, \"{class}\", \"{path}\"],"
        )
        .expect("room");
    }
    text += "];\nexport const roles = [\n";
    for (at, (node, leads, term)) in &roles {
        writeln!(text, "  [{at}, {node}, {leads}, {term}],").expect("room");
    }
    text += "];\n";
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../www/first-run.js");
    if env::var_os("OTTERKEEPER_REWRITE").is_some() {
        fs::write(file, &text).expect("the file can be written");
    }
    assert!(
        roles.iter().any(|(_, (_, leads, _))| *leads),
        "a node is elected"
    );
    assert_eq!(
        fs::read_to_string(file).unwrap_or_default(),
        text,
        "OTTERKEEPER_REWRITE=1 writes it anew"
    );
}
