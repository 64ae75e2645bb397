//! Parses lessons. A lesson has a cluster and steps. Each step has script lines that demonstrate
//! it, and checks that detect whether the user has completed it by any means. The page has each
//! lesson's translated texts, keyed by the names of the lesson and the step.
//!
//! ```text
//! lesson roles
//! nodes 3 seed 5
//! begin until leader
//!
//! step silence
//! do isolate leader
//! do until seen * is pre-candidate
//! check isolated 1
//! check seen * is pre-candidate
//! ```
//!
//! A check holds at this moment, or has been `seen` since the step began. In a pattern `*` stands
//! for one word. A number in front says how often, `most` how often at most, and `never` not at
//! all. A step with `nodes` of its own, and `begin` after it, begins another scene: a fresh cluster
//! for this step and those that follow. A step without lines is only read.

use alloc::borrow::ToOwned;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::format::describe;
use super::parse::condition::holds;
use super::parse::{number, span};
use crate::base::time::Span;
use crate::sim::{Sim, SimEvent};

/// A lesson.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lesson {
    /// The lesson's name in links and texts.
    pub name: String,
    /// Whether the lesson shows a rule by a planted bug that breaks it.
    pub rule: bool,
    /// The clusters of the lesson, at least one.
    pub scenes: Vec<Scene>,
    /// Whether the lesson begins with time paused.
    pub paused: bool,
    /// The part of the page that the lesson opens, if any.
    pub look: Option<String>,
    /// The steps, at least one.
    pub steps: Vec<Step>,
}

/// A cluster of a lesson.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scene {
    /// The line that sets the cluster up.
    pub nodes: String,
    /// What happens before the first step of the scene.
    pub begin: Vec<Order>,
}

/// A step of a lesson.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The step's name in links and texts.
    pub name: String,
    /// The index of the step's scene in the lesson.
    pub scene: usize,
    /// The lines that show how the step is done.
    pub actions: Vec<Order>,
    /// The conditions that must hold at once for the step to be done. A step that is only read has
    /// none.
    pub checks: Vec<String>,
}

/// A line that shows how a step is done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Order {
    /// Lets this much time pass.
    Run(Span),
    /// Lets time pass until a condition holds.
    Until(String),
    /// Intervenes, as [`parse_actions`](super::parse_actions) reads the line.
    Do(String),
}

impl Lesson {
    /// Reads a lesson.
    ///
    /// # Errors
    /// The line that cannot be read, and why.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut lesson = Self {
            name: String::new(),
            rule: false,
            scenes: Vec::new(),
            paused: false,
            look: None,
            steps: Vec::new(),
        };
        // Whether `begin` may still follow for the last scene.
        let mut opened = false;
        let lines = text.lines().map(str::trim).enumerate();
        for (place, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
            let wrong = |what: &str| format!("line {}: {what}: {line}", place + 1);
            let (scenes, step) = (&mut lesson.scenes, lesson.steps.last_mut());
            match (word, step) {
                ("lesson" | "rule", None) => {
                    lesson.name = rest.to_owned();
                    lesson.rule = word == "rule";
                }
                ("paused", None) => {
                    lesson.paused = true;
                    continue;
                }
                ("look", None) => lesson.look = Some(rest.to_owned()),
                ("nodes", step) => {
                    if let Some(step) = step.filter(|step| step.is_reading()) {
                        step.scene = scenes.len();
                    } else if !scenes.is_empty() {
                        return Err(wrong("it does not belong here"));
                    }
                    scenes.push(Scene {
                        nodes: line.to_owned(),
                        begin: Vec::new(),
                    });
                    opened = true;
                    continue;
                }
                ("begin", _) if opened => {
                    let scene = scenes
                        .last_mut()
                        .ok_or_else(|| wrong("`nodes` comes first"))?;
                    scene.begin.push(Order::parse(rest)?);
                    continue;
                }
                ("step", _) => lesson.steps.push(Step {
                    name: rest.to_owned(),
                    scene: scenes.len().saturating_sub(1),
                    actions: Vec::new(),
                    checks: Vec::new(),
                }),
                ("do", Some(step)) => step.actions.push(Order::parse(rest)?),
                ("check", Some(step)) => step.checks.push(rest.to_owned()),
                _ => return Err(wrong("it does not belong here")),
            }
            opened = false;
        }
        if lesson.name.is_empty() || lesson.scenes.is_empty() || lesson.steps.is_empty() {
            return Err("a lesson has a name, `nodes` and steps".into());
        }
        let unchecked = |step: &&Step| step.checks.is_empty() && !step.is_reading();
        match lesson.steps.iter().find(unchecked) {
            Some(step) => Err(format!("step {} checks nothing", step.name)),
            None => Ok(lesson),
        }
    }

    /// Whether a step begins with a cluster of its own.
    #[must_use]
    pub fn opens_scene(&self, step: usize) -> bool {
        let scene = |step: usize| self.steps.get(step).map(|step| step.scene);
        step == 0 || scene(step) != scene(step - 1)
    }

    /// The names of the invariants that steps break on purpose, as
    /// [`Property::named`](crate::sim::Property::named) reads them.
    pub fn breaks(&self) -> impl Iterator<Item = &str> {
        let checks = self.steps.iter().flat_map(|step| &step.checks);
        let actions = self.steps.iter().flat_map(|step| &step.actions);
        let awaited = actions.filter_map(|order| match order {
            Order::Until(condition) => Some(condition),
            _ => None,
        });
        let conditions = checks.chain(awaited);
        conditions.filter_map(|condition| condition.strip_prefix("broken "))
    }
}

impl Step {
    /// Whether the step is only read, and has nothing to do.
    #[must_use]
    pub fn is_reading(&self) -> bool {
        self.actions.is_empty() && self.checks.is_empty()
    }
}

impl Order {
    fn parse(line: &str) -> Result<Self, String> {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        Ok(match word {
            "run" => Self::Run(span(rest)?),
            "until" => Self::Until(rest.to_owned()),
            _ => Self::Do(line.to_owned()),
        })
    }
}

/// Tracks a set of conditions over time. It must be given every event from its creation on.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    conditions: Vec<Condition>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Condition {
    /// A condition about this moment.
    Now(Vec<String>),
    /// A pattern that must still be seen `missing` times.
    Seen { pattern: Vec<String>, missing: u64 },
    /// A pattern that may still be seen `left` times.
    Most {
        pattern: Vec<String>,
        left: u64,
        late: bool,
    },
}

impl Progress {
    /// The conditions at the beginning, before any event.
    ///
    /// # Errors
    /// The condition that cannot be read, and why.
    pub fn new<'a>(conditions: impl IntoIterator<Item = &'a str>) -> Result<Self, String> {
        let conditions = conditions.into_iter().map(|line| {
            let words: Vec<String> = line.split_whitespace().map(ToOwned::to_owned).collect();
            Ok(match words.first().map(String::as_str) {
                Some("seen") => match words.get(1).and_then(|word| number(word).ok()) {
                    Some(times) if 2 < words.len() => Condition::Seen {
                        pattern: words[2..].to_vec(),
                        missing: times,
                    },
                    _ => Condition::Seen {
                        pattern: words[1..].to_vec(),
                        missing: 1,
                    },
                },
                Some("never") => Condition::Most {
                    pattern: words[1..].to_vec(),
                    left: 0,
                    late: false,
                },
                Some("most") => {
                    let [_, times, pattern @ ..] = &words[..] else {
                        return Err(format!("{line}: `most` how often?"));
                    };
                    Condition::Most {
                        pattern: pattern.to_vec(),
                        left: number(times)?,
                        late: false,
                    }
                }
                Some(_) => Condition::Now(words),
                None => return Err("an empty condition".into()),
            })
        });
        Ok(Self {
            conditions: conditions.collect::<Result<_, String>>()?,
        })
    }

    /// Counts an event.
    pub fn count(&mut self, event: &SimEvent) {
        let Some(text) = describe(&event.what, true) else {
            return;
        };
        for condition in &mut self.conditions {
            match condition {
                Condition::Seen { pattern, missing } if 0 < *missing && fits(pattern, &text) => {
                    *missing -= 1;
                }
                Condition::Most {
                    pattern,
                    left,
                    late,
                } if fits(pattern, &text) => {
                    *late |= *left == 0;
                    *left = left.saturating_sub(1);
                }
                _ => {}
            }
        }
    }

    /// Whether each condition holds at this moment. One that cannot be judged, such as a condition
    /// about a member that is down, does not hold.
    #[must_use]
    pub fn each(&self, sim: &Sim) -> Vec<bool> {
        let one = |condition: &Condition| match condition {
            Condition::Seen { missing, .. } => *missing == 0,
            Condition::Most { late, .. } => !late,
            Condition::Now(words) => {
                let words: Vec<&str> = words.iter().map(String::as_str).collect();
                holds(sim, &words).unwrap_or(false)
            }
        };
        self.conditions.iter().map(one).collect()
    }

    /// Whether the conditions can no longer be met, because a pattern was seen too often.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        let mut conditions = self.conditions.iter();
        conditions.any(|one| matches!(one, Condition::Most { late: true, .. }))
    }

    /// Whether all conditions hold at this moment.
    #[must_use]
    pub fn is_done(&self, sim: &Sim) -> bool {
        self.each(sim).into_iter().all(|holds| holds)
    }
}

/// Whether a line begins with these words, where `*` stands for any word, or for a client without a
/// letter.
fn fits(pattern: &[String], text: &str) -> bool {
    let words: Vec<&str> = text.split_whitespace().take(pattern.len() + 8).collect();
    begins(pattern, &words)
}

fn begins(pattern: &[String], words: &[&str]) -> bool {
    let Some((wanted, pattern)) = pattern.split_first() else {
        return true;
    };
    match words {
        ["client", number, rest @ ..]
            if wanted == "*" && number.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            begins(pattern, rest) || begins(pattern, &words[1..])
        }
        [word, rest @ ..] => (wanted == "*" || wanted == word) && begins(pattern, rest),
        [] => false,
    }
}
