//! A checker is trusted once it has caught a bug. Each known bug is planted in every member of
//! simulated clusters, and a named invariant, the clients' oracle or the demand for recovery must
//! notice it: in a story, or else in random runs (`by_seed`).

mod by_seed;

use otterkeeper_core::config::Flaw;

use super::script::caught_by_stories;

#[test]
fn every_planted_bug_fails_a_story_or_is_hunted_by_seed() {
    let mut survivors = Vec::new();
    println!("{:<32} {:<26} {:>6}  how", "bug", "caught by", "events");
    for &bug in Flaw::ALL.iter().filter(|bug| !Flaw::RETIRED.contains(bug)) {
        let name = format!("{bug:?}");
        let mut is_caught = by_seed::must_catch(bug);
        for (story, failure) in caught_by_stories(bug) {
            let Some(failure) = failure else { continue };
            let (by, event, text) = (failure.by.name(), failure.event, failure.text);
            println!("{name:<32} {by:<26} {event:>6}  scripts/{story}.txt: {text}");
            is_caught = true;
        }
        if !is_caught {
            survivors.push(name);
        }
    }
    assert!(survivors.is_empty(), "survived: {}", survivors.join(", "));
}
