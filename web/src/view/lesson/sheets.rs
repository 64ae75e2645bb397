//! Documents for print: the summary of a lesson, the page for teachers, and how to run a real
//! cluster.

use otterkeeper_sim::scenario::{Lesson, Order};
use otterkeeper_web_model::boards::challenges;
use otterkeeper_web_model::clusters::{key_of, lessons};
use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::screens::{ANSWER, BREAK, QUESTION};
use otterkeeper_web_model::state::{Model, SOLUTION, Sheet, transcript};
use otterkeeper_web_model::wording::markup;
use yew::prelude::*;

use crate::browser::{address, dom};

/// What each lesson is about in the literature. "Raft" is Ongaro and Ousterhout, 2014, "ZooKeeper"
/// is Hunt et al., 2010.
const PAPERS: &[(&str, &str)] = &[
    ("problem", "Raft 1, 2"),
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
/// The assumed words read per minute, and tasks done per minute.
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

#[derive(PartialEq, Eq, Properties)]
pub(crate) struct DocumentProps {
    pub(crate) sheet: Sheet,
    pub(crate) lang: Lang,
}

/// A component of its own, because drawing it plays the lessons.
#[component]
pub(crate) fn Document(props: &DocumentProps) -> Html {
    let words = &Words::new(props.lang);
    let inside = match &props.sheet {
        Sheet::Teachers => teachers(words),
        Sheet::Server => server(words),
        Sheet::Lesson(name)
            if let Some(board) = challenges().find(|board| board.name() == name) =>
        {
            let text = |part| markup::plain(words, &words.get(&format!("{}-{part}", board.key())));
            html! { <><h1>{ words.get(board.key()) }</h1><p>{ ["goal", "hint", "why"].map(text).join(" ") }</p></> }
        }
        Sheet::Lesson(name) => {
            let lesson = lessons().into_iter().find(|lesson| lesson.name == *name);
            lesson.map_or_else(
                || html! { <p>{ words.get("link-lesson") }</p> },
                |lesson| summary(words, &lesson),
            )
        }
    };
    let print = Callback::from(|_: MouseEvent| {
        // A sandboxed frame may refuse the dialog.
        let _ = web_sys::window().map(|window| window.print());
    });
    let print = (props.sheet != Sheet::Server).then(|| html! { <button class="btn" data-testid="print-now" onclick={print}>{ words.get("sheet-print") }</button> });
    html! { <main key="sheet" class="sheet" lang={words.lang.tag()} data-testid="sheet"><p class="back"><a href="#/learn">{ words.get("sheet-back") }</a>{ for print }</p>{ inside }</main> }
}

pub(crate) fn server_link(model: &Model) -> Html {
    let target = model.ui.embedded.then_some("_blank");
    html! { <a href={address::SERVER} {target} data-testid="run-server">{ model.words.get("real") }</a> }
}

fn server(words: &Words) -> Html {
    let steps = [
        ("real-start", "cargo xtask play"),
        (
            "real-use",
            "target/play/otterkeeper create /motd hello\ntarget/play/otterkeeper get /motd",
        ),
        (
            "real-clients",
            "127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183",
        ),
    ];
    let steps = steps.map(|(key, code)| html! { <li>{ words.get(key) }<pre>{ code }</pre></li> });
    // Whoever publishes the page sets the URL of the project's source.
    let source = dom::element("source").and_then(|element| element.get_attribute("href"));
    let source = source.map(|href| html! { <a {href}>{ words.get("real-source") }</a> });
    html! { <><h1>{ words.get("real") }</h1><p>{ words.get("real-intro") }</p>{ for source }<ol>{ for steps }</ol></> }
}

/// For each step all that its screens say, and its tasks. Then the three closing screens.
fn texts(words: &Words, lesson: &Lesson) -> (Vec<(String, Vec<String>)>, [String; 3]) {
    let mut steps = vec![(String::new(), Vec::new()); lesson.steps.len()];
    let mut closing: [String; 3] = Default::default();
    for passage in transcript(lesson, words.lang) {
        let place = [QUESTION, ANSWER, BREAK]
            .iter()
            .position(|screen| *screen == passage.screen);
        if let Some(place) = place {
            closing[place] = passage.text;
            continue;
        }
        let (text, tasks) = &mut steps[passage.step];
        text.extend([&passage.text, " "]);
        if let Some((task, outcome)) = passage.task {
            text.extend(["(", &task, ") ", &outcome, " "]);
            tasks.push(task);
        }
    }
    (steps, closing)
}

fn summary(words: &Words, lesson: &Lesson) -> Html {
    let key = key_of(lesson);
    let (steps, [question, answer, further]) = texts(words, lesson);
    let steps = steps
        .into_iter()
        .map(|(text, _)| html! { <li>{ text }</li> });
    html! {
        <><h1>{ words.get(&key) }</h1><ol>{ for steps }</ol><h2>{ words.get("lesson-question") }</h2><p>{ question }</p><p>{ answer }</p><h2>{ words.get("lesson-break") }</h2><p>{ further }</p></>
    }
}

fn teachers(words: &Words) -> Html {
    let lessons = lessons()
        .into_iter()
        .zip(0..)
        .map(|(lesson, number)| of_teachers(words, &lesson, number));
    let other = Words::new(match words.lang {
        Lang::En => Lang::Ko,
        Lang::Ko => Lang::En,
    });
    let glossary = GLOSSARY.iter().map(|key| html! { <tr><td>{ words.get(key) }</td><td lang={other.lang.tag()}>{ other.get(key) }</td></tr> });
    html! {
        <><h1>{ words.get("teach") }</h1><p>{ words.get("teach-intro") }</p>
        { for lessons }
        { of_challenges(words, false) }{ of_challenges(words, true) }
        <h2>{ words.get("teach-differences") }</h2><p>{ words.get("teach-differences-text") }</p>
        <h2>{ words.get("teach-glossary") }</h2><table>{ for glossary }</table></>
    }
}

/// A lesson for teachers: its goal, how long it takes, what to read, and how each task is done.
fn of_teachers(words: &Words, lesson: &Lesson, number: u64) -> Html {
    let key = key_of(lesson);
    let (texts, [question, answer, _]) = texts(words, lesson);
    let count = texts.iter().map(|(text, _)| text.split(' ').count());
    let tasks: usize = texts.iter().map(|(_, tasks)| tasks.len()).sum();
    let minutes = count.sum::<usize>().div_ceil(WORDS) + tasks.div_ceil(TASKS);
    let paper = PAPERS.iter().find(|(name, _)| *name == lesson.name);
    let steps = lesson.steps.iter().enumerate().zip(&texts);
    let solutions = steps.filter_map(|((place, step), (_, tasks))| {
        let lines = step.actions.iter().filter_map(|order| match order {
            Order::Do(line) => Some(line.as_str()),
            _ => None,
        });
        let lines: Vec<&str> = lines.collect();
        let address = format!("#/learn/{}/{}", lesson.name, place + 1);
        (!tasks.is_empty()).then(|| html! { <li value={(place + 1).to_string()}><a href={address}>{ tasks.join("; ") }</a>{ " " }<code>{ lines.join("; ") }</code></li> })
    });
    let about = args![
        minutes = minutes as u64,
        paper = paper.map_or("", |(_, paper)| paper)
    ];
    html! {
        <section><h2>{ words.with("lesson-number", &args![n = number]) }{ ": " }{ words.get(&key) }</h2><p>{ words.get(&format!("{key}-goal")) }{ " " }{ words.with("teach-about", &about) }{ " " }{ summary_link(words, &lesson.name) }</p><ol>{ for solutions }</ol>
        <p><b>{ question }</b>{ " " }{ answer }</p></section>
    }
}

/// The challenges on correct Raft or those with a planted bug, each with its goal and solution.
fn of_challenges(words: &Words, is_rule: bool) -> Html {
    let [title, hint] = if is_rule {
        ["rules", "rules-hint"]
    } else {
        ["challenges", "challenges-hint"]
    };
    let items = challenges().filter(|board| board.is_rule() == is_rule).map(|board| {
        let address = format!("#/challenge/{}", board.name());
        let goal = markup::plain(words, &words.get(&format!("{}-goal", board.key())));
        html! {
            <li><a href={address.clone()}>{ words.get(board.key()) }</a>{ ": " }{ goal }{ " " }
            <a href={format!("{address}/{SOLUTION}")}>{ words.get("teach-solution") }</a>{ " \u{b7} " }{ summary_link(words, board.name()) }</li>
        }
    });
    html! { <><h2>{ words.get(title) }</h2><p>{ words.get(hint) }</p><ol>{ for items }</ol></> }
}

fn summary_link(words: &Words, name: &str) -> Html {
    html! { <a href={format!("#/print/{name}")} data-testid={format!("print-{name}")}>{ words.get("lesson-print") }</a> }
}
