//! Documents for print: the summary of a lesson, and the page for teachers.

use otterkeeper_sim::scenario::{Lesson, Order};
use otterkeeper_web_model::clusters::{key_of, lessons, screens_of};
use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::screens::{ANSWER, BREAK, QUESTION, Screen};
use otterkeeper_web_model::sentence::markup;
use otterkeeper_web_model::state::{CLIENT_NAMES, Model, NODE_NAMES, Sheet};
use yew::prelude::*;

/// What each lesson is about in the literature. "Raft" is Ongaro and Ousterhout, 2014, "ZooKeeper" is Hunt et al., 2010.
const PAPERS: [(&str, &str); 12] = [
    ("roles", "Raft 5.1, 5.2"),
    ("majority", "Raft 5.3"),
    ("catching-up", "Raft 5.3, 6, 7"),
    ("votes", "Raft 5.2, 5.4.1"),
    ("old-leader", "Raft 5.3, 8"),
    ("split-vote", "Raft 5.2, 9.3"),
    ("zookeeper", "ZooKeeper 2.1, 2.2"),
    ("queue", "ZooKeeper 2.4"),
    ("configuration", "ZooKeeper 2.4"),
    ("membership", "ZooKeeper 2.4"),
    ("lock", "ZooKeeper 2.4"),
    ("cap", "Gilbert and Lynch, 2002"),
];
/// How many words are read in a minute, and how many tasks are done.
const WORDS: usize = 180;
const TASKS: usize = 2;
/// Words that both languages have, for the glossary.
const GLOSSARY: [&str; 12] = [
    "role-leader",
    "role-follower",
    "role-candidate",
    "invariant-election-safety",
    "invariant-log-matching",
    "invariant-leader-completeness",
    "invariant-state-machine-safety",
    "invariant-linearizable",
    "legend-watch",
    "recipe-lock",
    "recipe-election",
    "log-committed",
];

pub(crate) fn sheet(model: &Model, sheet: &Sheet) -> Html {
    let words = &model.words;
    let inside = match sheet {
        Sheet::Teachers => teachers(words),
        Sheet::Lesson(name) => {
            let lesson = lessons().into_iter().find(|lesson| lesson.name == *name);
            lesson.map_or_else(
                || html! { <p>{ words.get("link-lesson") }</p> },
                |lesson| summary(words, &lesson),
            )
        }
    };
    html! { <main key="sheet" class="sheet" lang={words.lang.tag()} data-testid="sheet"><p class="back"><a href="#/learn">{ words.get("sheet-back") }</a></p>{ inside }</main> }
}

/// A text for paper, with N for a node and X for a client: which ones they are differs from run to run.
fn printed(words: &Words, key: &str) -> String {
    let nodes = NODE_NAMES.map(|name| (name, "N".into()));
    let clients = CLIENT_NAMES.map(|name| (name, "X".into()));
    let names: Vec<_> = nodes.into_iter().chain(clients).collect();
    markup::plain(words, &words.with(key, &names))
}

/// For each step all that its screens say, and its tasks.
fn texts(words: &Words, lesson: &Lesson) -> Vec<(String, Vec<String>)> {
    let of_step = |screens: Vec<Screen>| {
        let (mut said, mut tasks) = (Vec::new(), Vec::new());
        let is_closing =
            |screen: &Screen| !lesson.rule && [QUESTION, ANSWER, BREAK].contains(&screen.name);
        for screen in screens.iter().filter(|screen| !is_closing(screen)) {
            let key = format!("{}-{}", key_of(lesson), screen.name);
            said.push(printed(words, &key));
            if screen.has_task() {
                let task = printed(words, &format!("{key}-task"));
                said.push(format!("({task})"));
                tasks.push(task);
            }
            if screen.has_task() && !lesson.rule {
                said.push(printed(words, &format!("{key}-done")));
            }
        }
        (said.join(" "), tasks)
    };
    screens_of(lesson).into_iter().map(of_step).collect()
}

fn summary(words: &Words, lesson: &Lesson) -> Html {
    let key = key_of(lesson);
    let part = |part: &str| printed(words, &format!("{key}-{part}"));
    let steps = texts(words, lesson)
        .into_iter()
        .map(|(text, _)| html! { <li>{ text }</li> });
    html! {
        <><h1>{ words.get(&key) }</h1><ol>{ for steps }</ol><h2>{ words.get("lesson-question") }</h2><p>{ part(QUESTION) }</p><p>{ part(ANSWER) }</p><h2>{ words.get("lesson-break") }</h2><p>{ part(BREAK) }</p></>
    }
}

fn teachers(words: &Words) -> Html {
    let lessons = lessons().into_iter().filter(|lesson| !lesson.rule);
    let lessons = lessons.map(|lesson| of_teachers(words, &lesson));
    let other = Words::new(match words.lang {
        Lang::En => Lang::Ko,
        Lang::Ko => Lang::En,
    });
    let glossary = GLOSSARY.iter().map(|key| html! { <tr><td>{ words.get(key) }</td><td lang={other.lang.tag()}>{ other.get(key) }</td></tr> });
    html! {
        <><h1>{ words.get("teach") }</h1><p>{ words.get("teach-intro") }</p>
        { for lessons }
        <h2>{ words.get("teach-differences") }</h2><p>{ words.get("teach-differences-text") }</p>
        <h2>{ words.get("teach-glossary") }</h2><table>{ for glossary }</table></>
    }
}

/// A lesson for teachers: its goal, how long it takes, what to read, and how each task is done.
fn of_teachers(words: &Words, lesson: &Lesson) -> Html {
    let key = key_of(lesson);
    let texts = texts(words, lesson);
    let count = texts.iter().map(|(text, _)| text.split(' ').count());
    let tasks: usize = texts.iter().map(|(_, tasks)| tasks.len()).sum();
    let minutes = count.sum::<usize>().div_ceil(WORDS) + tasks.div_ceil(TASKS);
    let paper = PAPERS.iter().find(|(name, _)| *name == lesson.name);
    let steps = lesson.steps.iter().enumerate().zip(&texts);
    let solutions = steps.filter_map(|((place, step), (_, tasks))| {
        let lines = step.deeds.iter().filter_map(|order| match order {
            Order::Do(line) => Some(line.as_str()),
            _ => None,
        });
        let lines: Vec<&str> = lines.collect();
        let address = format!("#/learn/{}/{}", lesson.name, place + 1);
        (!tasks.is_empty()).then(|| html! { <li value={(place + 1).to_string()}><a href={address}>{ tasks.join("; ") }</a>{ " " }<code>{ lines.join("; ") }</code></li> })
    });
    let about = [
        ("minutes", (minutes as u64).into()),
        ("paper", paper.map_or("", |(_, paper)| paper).into()),
    ];
    html! {
        <section><h2>{ words.get(&key) }</h2><p>{ words.get(&format!("{key}-goal")) }{ " " }{ words.with("teach-about", &about) }</p><ol>{ for solutions }</ol>
        <p><b>{ printed(words, &format!("{key}-{QUESTION}")) }</b>{ " " }{ printed(words, &format!("{key}-{ANSWER}")) }</p></section>
    }
}
