//! The page's lessons agree with the core: the interventions of each step are made here, and its
//! checks must fail before them and hold after them.

use std::fs;

use otterkeeper_core::scenario::format::{describe, moment};
use otterkeeper_core::scenario::{self, Lesson, Order, Progress, Step, WAIT_LIMIT};
use otterkeeper_core::sim::{Counterexample, Property, Sim, SimEvent};

#[test]
fn every_step_of_every_lesson_can_be_done_and_is_noticed() {
    let mut wrong = Vec::new();
    let lessons = lessons();
    for lesson in &lessons {
        if let Err(complaint) = teach(lesson) {
            wrong.push(format!("{}: {complaint}", lesson.name));
        }
    }
    let steps: usize = lessons.iter().map(|lesson| lesson.steps.len()).sum();
    println!("* {} lessons, {steps} steps", lessons.len());
    assert!(0 < steps && wrong.is_empty(), "{}", wrong.join("\n"));
}

fn www() -> std::path::PathBuf {
    crate::root().join("www")
}

fn lessons() -> Vec<Lesson> {
    let mut paths: Vec<_> = fs::read_dir(www().join("lessons"))
        .expect("the folder is there")
        .map(|file| file.expect("it can be listed").path())
        .collect();
    paths.sort();
    let read = |path| {
        let text = fs::read_to_string(path).expect("a lesson can be read");
        Lesson::parse(&text).unwrap_or_else(|wrong| panic!("{path:?}: {wrong}"))
    };
    paths.iter().map(read).collect()
}

/// Performs a lesson as a visitor does who presses *Show me* at each step.
fn teach(lesson: &Lesson) -> Result<(), String> {
    let mut sim = scene(lesson, lesson.steps[0].scene)?;
    for (place, step) in lesson.steps.iter().enumerate() {
        if 0 < place && lesson.opens_scene(place) {
            sim = scene(lesson, step.scene)?;
        }
        let mut events = Vec::new();
        let transcript = |events: &[SimEvent], sim: &Sim| {
            let start = sim.settings().start;
            let lines = events.iter().filter_map(|event| {
                let text = describe(&event.what, true)?;
                Some(format!("    {} {text}\n", moment(start, event.time)))
            });
            lines.collect::<String>()
        };
        sim.take_events();
        if !step.is_reading() && is_done(step, &events, &sim)? {
            return Err(format!("{} is done before anything is", step.name));
        }
        for order in &step.actions {
            carry_out(&mut sim, order, &mut events).map_err(|wrong| {
                let transcript = transcript(&events, &sim);
                format!("{}: {order:?}: {wrong}\n{transcript}", step.name)
            })?;
        }
        if !is_done(step, &events, &sim)? {
            let each = progress(step, &events)?.each(&sim);
            let open = step.checks.iter().zip(each).filter(|(_, holds)| !holds);
            let open: Vec<&String> = open.map(|(check, _)| check).collect();
            let transcript = transcript(&events, &sim);
            return Err(format!(
                "{}: {open:?} does not hold\n{transcript}",
                step.name
            ));
        }
        println!("{} {}: {} events", lesson.name, step.name, events.len());
        let expected = |broken: &&Counterexample| {
            let mut names = lesson.breaks();
            names.any(|name| Property::named(name) == Some(broken.property))
        };
        let broken = sim
            .counterexamples()
            .iter()
            .filter(|broken| !expected(broken));
        let broken: Vec<&Counterexample> = broken.collect();
        if !broken.is_empty() {
            return Err(format!("{}: {broken:?}", step.name));
        }
    }
    Ok(())
}

/// The state in which the first step of a scene finds the cluster.
fn scene(lesson: &Lesson, scene: usize) -> Result<Sim, String> {
    let scene = &lesson.scenes[scene];
    let words: Vec<&str> = scene.nodes.split_whitespace().collect();
    if !words.contains(&"settings") {
        return Err("a scene names its settings: `settings paper` or `settings server`".into());
    }
    let (config, seed) = scenario::parse_settings(&words)?;
    let mut sim = Sim::launch(config, seed);
    for order in &scene.begin {
        carry_out(&mut sim, order, &mut Vec::new())
            .map_err(|wrong| format!("begin {order:?}: {wrong}"))?;
    }
    Ok(sim)
}

fn is_done(step: &Step, events: &[SimEvent], sim: &Sim) -> Result<bool, String> {
    Ok(progress(step, events)?.is_done(sim))
}

fn progress(step: &Step, events: &[SimEvent]) -> Result<Progress, String> {
    seen(step.checks.iter().map(String::as_str), events)
}

fn seen<'a>(
    conditions: impl IntoIterator<Item = &'a str>,
    events: &[SimEvent],
) -> Result<Progress, String> {
    let mut progress = Progress::new(conditions)?;
    events.iter().for_each(|event| progress.count(event));
    Ok(progress)
}

fn carry_out(sim: &mut Sim, order: &Order, events: &mut Vec<SimEvent>) -> Result<(), String> {
    match order {
        Order::Run(time) => {
            let until = sim.now() + *time;
            sim.run_until(until, u64::MAX);
            events.extend(sim.take_events());
        }
        Order::Until(condition) => {
            let deadline = sim.now() + WAIT_LIMIT;
            let mut progress = seen([condition.as_str()], events)?;
            while !progress.is_done(sim) {
                if deadline < sim.now() || !sim.step_event() {
                    return Err("it does not come".into());
                }
                let new = sim.take_events();
                new.iter().for_each(|event| progress.count(event));
                events.extend(new);
            }
        }
        Order::Do(line) => {
            let words: Vec<&str> = line.split_whitespace().collect();
            for action in scenario::parse_actions(sim, &words)? {
                sim.intervene(&action);
            }
            events.extend(sim.take_events());
        }
    }
    Ok(())
}
