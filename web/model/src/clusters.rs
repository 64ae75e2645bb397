//! The clusters that a run can start from: ordinary ones, those of the lessons, and any other by
//! its settings.

use std::rc::Rc;

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::scenario::write as tell;
use otterkeeper_sim::scenario::{self, Lesson};
use otterkeeper_sim::sim::{SimSettings, Workload};

use crate::boards;
use crate::screens::{self, Screen};

/// The lessons in the order in which they are taught.
const SOURCES: &[&str] = &[
    include_str!("../../../www/lessons/00-problem.scenario"),
    include_str!("../../../www/lessons/01-roles.scenario"),
    include_str!("../../../www/lessons/02-majority.scenario"),
    include_str!("../../../www/lessons/03-catching-up.scenario"),
    include_str!("../../../www/lessons/04-votes.scenario"),
    include_str!("../../../www/lessons/05-old-leader.scenario"),
    include_str!("../../../www/lessons/06-split-vote.scenario"),
    include_str!("../../../www/lessons/07-zookeeper.scenario"),
    include_str!("../../../www/lessons/08-queue.scenario"),
    include_str!("../../../www/lessons/09-configuration.scenario"),
    include_str!("../../../www/lessons/10-membership.scenario"),
    include_str!("../../../www/lessons/11-lock.scenario"),
    include_str!("../../../www/lessons/12-cap.scenario"),
];

/// How much of its audit log a simulated node keeps: some two hundred changes. Each checkpoint has
/// a log of its own.
const EXPLAIN_BYTES: u64 = 32 << 10;

/// Clients from this number on belong to the workload.
pub(crate) const WORKLOAD: u32 = 1_000;

/// A cluster without faults, whose workload is idle.
pub fn plain(nodes: u8) -> SimSettings {
    let mut config = SimSettings::new(nodes);
    config.node.explain_bytes = EXPLAIN_BYTES;
    // Timeouts vary by much more than a vote takes, so there is usually only one candidate.
    config.node.election_min = Span::from_ms(150);
    config.node.election_spread = Span::from_ms(420);
    (config.link.delay_min, config.link.delay_max) = (Span::from_ms(3), Span::from_ms(9));
    config.workload = Some(Workload {
        ops_per_second: 0,
        ..Workload::default()
    });
    config
}

/// The cluster of the first screen. As in the Raft paper, it has three roles and no PreVote.
pub(crate) fn classic(nodes: u8) -> SimSettings {
    let mut config = plain(nodes);
    config.planted = Some(Flaw::NoPreVote);
    config
}

pub fn lessons() -> Vec<Rc<Lesson>> {
    thread_local! {
        // A test makes sure that every lesson can be parsed.
        static LESSONS: Vec<Rc<Lesson>> =
            SOURCES.iter().filter_map(|text| Lesson::parse(text).ok()).map(Rc::new).collect();
    }
    LESSONS.with(Vec::clone)
}

/// Whether the clients of the cluster with this name write to the storage behind a lock.
pub(crate) fn has_storage(name: &str) -> bool {
    matches!(name, "lock" | "scene-lock" | "challenge-two-holders")
}

/// The screens of each step of a lesson.
pub fn screens_of(lesson: &Lesson) -> Vec<Vec<Screen>> {
    let place = lessons().iter().position(|one| one.name == lesson.name);
    place.map_or_else(Vec::new, |place| screens::parse(SOURCES[place]))
}

/// The prefix of the keys of a lesson's texts.
pub fn key_of(lesson: &Lesson) -> String {
    format!("lesson-{}", lesson.name)
}

/// The name of a scene of a lesson in links: `roles` is the first scene, `cap.2` the third.
pub(crate) fn scene_name(lesson: &Lesson, scene: usize) -> String {
    match scene {
        0 => lesson.name.clone(),
        _ => format!("{}.{scene}", lesson.name),
    }
}

/// Replaces spaces when a cluster's settings are written into a link.
const BLANK: char = '_';
/// Limits on settings from links and files, so that no input can keep the page busy.
const CLIENTS: u32 = 50;
const RATE: u32 = 1_000;
const LONGEST: Span = Span::from_ms(600_000);

/// The name in links of a cluster that is not an ordinary one: that of a lesson's scene, or else
/// its settings.
pub(crate) fn name_of(config: &SimSettings, seed: u64) -> String {
    let of_lesson = lessons().into_iter().find_map(|lesson| {
        let mut scenes = (0..lesson.scenes.len()).map(|scene| scene_name(&lesson, scene));
        scenes.find(|name| is_named(name, config, seed))
    });
    of_lesson.unwrap_or_else(|| spelled_out(config, seed))
}

pub(crate) fn is_named(name: &str, config: &SimSettings, seed: u64) -> bool {
    named(name).is_some_and(|(mut other, own_seed)| {
        other.workload = other.workload.or(config.workload);
        (&other, own_seed) == (config, seed)
    })
}

/// A name that consists of a cluster's settings.
pub(crate) fn spelled_out(config: &SimSettings, seed: u64) -> String {
    tell::settings_line(config, seed).replace(' ', &BLANK.to_string())
}

/// The configuration and the seed of a cluster with a name.
pub fn named(name: &str) -> Option<(SimSettings, u64)> {
    if name.starts_with("nodes") {
        let words: Vec<&str> = name.split(BLANK).collect();
        let (mut config, seed) = scenario::parse_settings(&words).ok()?;
        config.node.explain_bytes = EXPLAIN_BYTES;
        return is_sane(&config).then_some((config, seed));
    }
    let (lesson, scene) = name.split_once('.').unwrap_or((name, "0"));
    let mut released = include_str!("../../../www/rules/released.txt").lines();
    if let Some(line) = released.find_map(|line| line.strip_prefix(&format!("{lesson}.{scene}: ")))
    {
        return scenario::parse_settings(&Vec::from_iter(line.split(' '))).ok();
    }
    let lessons = lessons();
    let taught = lessons
        .iter()
        .find(|one| one.name == lesson)
        .map(Rc::as_ref);
    let lesson =
        taught.or_else(|| Some(&boards::all().find(|board| board.key() == lesson)?.lesson))?;
    let scene = lesson.scenes.get(scene.parse::<usize>().ok()?)?;
    let words: Vec<&str> = scene.nodes.split_whitespace().collect();
    scenario::parse_settings(&words).ok()
}

fn is_sane(config: &SimSettings) -> bool {
    let node = &config.node;
    let busy = |workload: Workload| CLIENTS < workload.clients || RATE < workload.ops_per_second;
    let spans = [
        node.election_min,
        node.election_spread,
        config.link.delay_max,
        config.disk.max,
        node.disk_stall_limit,
        node.container_check,
        node.heartbeat,
        node.session_min,
    ];
    let short = spans.iter().all(|span| *span <= LONGEST);
    // A zero interval would produce endless events without advancing time.
    let steps = [
        node.election_min,
        node.heartbeat,
        config.link.delay_max,
        node.container_check,
    ];
    let moves = steps.iter().all(|span| 0 < span.0);
    short && moves && !config.workload.is_some_and(busy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_sessions_are_taken_and_standstill_is_refused() {
        for (setting, is_taken) in [
            ("sessions_4s..86400s", true),
            ("sessions_86400s..86400s", false),
            ("heartbeat_0ms", false),
        ] {
            let name = format!("nodes_3_{setting}");
            assert_eq!(named(&name).is_some(), is_taken, "{name}");
        }
    }

    #[test]
    fn every_lesson_can_be_read() {
        assert_eq!(lessons().len(), SOURCES.len());
    }
}
