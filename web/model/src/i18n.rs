//! The texts of the page. All of them come from `www/i18n/*.ftl`, and both languages are loaded
//! with the page, so that switching needs no network.

mod packed;
mod particle;

use otterkeeper_sim::base::id::{Index, NodeId, SessionId, Term};

/// The arguments of a text, named as in `format!`: `args![node, term = vote.term]`.
#[macro_export]
macro_rules! args {
    (@value $name:ident) => { $name };
    (@value $name:ident $value:expr) => { $value };
    ($($name:ident $(= $value:expr)?),* $(,)?) => {
        [$((stringify!($name), $crate::i18n::Word::from(args!(@value $name $($value)?)))),*]
    };
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lang {
    En,
    Ko,
}

impl Lang {
    pub const fn tag(self) -> &'static str {
        match self {
            Self::En => "en",
            Self::Ko => "ko",
        }
    }
}

/// The texts of one language.
pub struct Words {
    pub lang: Lang,
    keys: Vec<&'static str>,
    texts: Vec<&'static str>,
}

impl Words {
    pub fn new(lang: Lang) -> Self {
        let [keys, english, korean] = packed::texts();
        let texts = match lang {
            Lang::En => english,
            Lang::Ko => korean,
        };
        Self {
            lang,
            keys: keys.split('\n').collect(),
            texts: texts.split('\n').collect(),
        }
    }

    /// A text without arguments. If the key is missing, gives the key.
    pub fn get(&self, key: &str) -> String {
        self.with(key, &[])
    }

    /// A text that need not exist.
    pub fn find(&self, key: &str) -> Option<String> {
        self.text(key).map(|_| self.get(key))
    }

    /// A text with arguments. If the key is missing, gives the key. `|` separates the parts of a
    /// text with a number: the number's name, the text for one and the text for all others, as
    /// `web/model/texts.rs` writes them.
    pub fn with(&self, key: &str, arguments: &[(&str, Word)]) -> String {
        let Some(text) = self.text(key) else {
            return key.to_owned();
        };
        let argument = |name: &str| arguments.iter().find(|(given, _)| *given == name);
        let mut parts = text.split('|');
        let rest = match (parts.next(), parts.next(), parts.next()) {
            (Some(number), Some(one), Some(other)) => match argument(number) {
                Some((_, Word::Count(1))) => one,
                _ => other,
            },
            _ => text,
        };
        let filled = fill(rest, |name| argument(name).map(|(_, value)| value));
        match self.lang {
            Lang::En => filled,
            Lang::Ko => particle::fit(&filled),
        }
    }

    fn text(&self, key: &str) -> Option<&'static str> {
        let place = self.keys.binary_search(&key).ok()?;
        self.texts.get(place).copied()
    }
}

/// Substitutes the arguments for their placeholders. Unknown placeholders are left in place.
fn fill<'a>(mut text: &str, argument: impl Fn(&str) -> Option<&'a Word>) -> String {
    let mut filled = String::with_capacity(text.len());
    while let Some((before, rest)) = text.split_once('{')
        && let Some((name, after)) = rest.split_once('}')
    {
        filled += before;
        match argument(name) {
            Some(Word::Text(value)) => filled += value,
            // Digits are not grouped, so that numbers look the same in every language.
            Some(Word::Number(value) | Word::Count(value)) => filled += &value.to_string(),
            None => filled += name,
        }
        text = after;
    }
    filled + text
}

/// Microseconds as seconds with three decimals, the same in every language.
pub fn seconds(us: u64) -> String {
    format!("{}.{:03} s", us / 1_000_000, us / 1_000 % 1_000)
}

#[derive(Clone)]
pub enum Word {
    Text(String),
    Number(u64),
    /// A number that chooses between singular and plural.
    Count(u64),
}

macro_rules! words_from {
    ($($source:ty => $convert:expr,)*) => {
        $(impl From<$source> for Word {
            fn from(value: $source) -> Self {
                ($convert)(value)
            }
        })*
    };
}

words_from! {
    &str => |text: &str| Self::Text(text.to_owned()),
    String => Self::Text,
    u64 => Self::Number,
    NodeId => |NodeId(id)| Self::Number(id),
    SessionId => |SessionId(id)| Self::Number(id),
    Term => |Term(term)| Self::Number(term),
    Index => |Index(index)| Self::Number(index),
}

impl<T: Clone + Into<Self>> From<&T> for Word {
    fn from(value: &T) -> Self {
        value.clone().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fluent_bundle::{FluentArgs, FluentBundle, FluentResource};
    use std::collections::BTreeSet;

    /// The translation source files. The page itself uses a packed form.
    const SOURCES: [(Lang, &str); 2] = [
        (Lang::En, include_str!("../../../www/i18n/en.ftl")),
        (Lang::Ko, include_str!("../../../www/i18n/ko.ftl")),
    ];

    #[test]
    fn packed_texts_say_what_fluent_says() {
        let mut with_number = 0;
        for (lang, source) in SOURCES {
            let resource = FluentResource::try_new(source.to_owned()).unwrap();
            let mut bundle = FluentBundle::new(vec![lang.tag().parse().unwrap()]);
            bundle.set_use_isolating(false);
            bundle.add_resource(resource).unwrap();
            let words = Words::new(lang);
            for key in packed::texts()[0].lines() {
                let text = words.text(key).unwrap();
                with_number += usize::from(text.contains('|'));
                let names = text
                    .split('{')
                    .skip(1)
                    .filter_map(|rest| rest.split('}').next());
                let names: BTreeSet<&str> = names.chain(text.split('|').next()).collect();
                for number in [0, 1, 2, 1_000] {
                    let mut arguments = FluentArgs::new();
                    let mut ours = Vec::new();
                    for name in &names {
                        arguments.set(*name, number);
                        ours.push((*name, Word::Count(number)));
                    }
                    let pattern = bundle.get_message(key).unwrap().value().unwrap();
                    let mut errors = Vec::new();
                    let phrase = bundle.format_pattern(pattern, Some(&arguments), &mut errors);
                    assert!(errors.is_empty(), "{key}: {errors:?}");
                    let phrase = match lang {
                        Lang::En => phrase.into_owned(),
                        Lang::Ko => particle::fit(&phrase),
                    };
                    assert_eq!(words.with(key, &ours), phrase, "{key}");
                }
            }
        }
        assert!(with_number > 10, "{with_number}");
    }

    #[test]
    fn every_coloured_term_is_marked_in_a_lesson() {
        for (lang, source) in SOURCES {
            for key in ["terms-of-nodes", "terms-of-clients", "terms-in-gold"] {
                for term in Words::new(lang).get(key).split(", ") {
                    assert!(source.contains(&format!("*{term}*")), "{term}");
                }
            }
        }
    }

    #[test]
    fn no_korean_particle_takes_an_argument_for_granted() {
        let forms: BTreeSet<&str> = particle::particles().flat_map(|(_, forms)| forms).collect();
        for line in SOURCES[1].1.lines() {
            for behind in line.split('}').skip(1) {
                let end = behind.find(|letter: char| !('\u{ac00}'..='\u{d7a3}').contains(&letter));
                let word = &behind[..end.unwrap_or(behind.len())];
                let both = behind[word.len()..].starts_with('(');
                assert!(both || !forms.contains(word), "{line}");
            }
        }
    }

    #[test]
    fn every_key_in_the_sources_exists_and_every_key_is_used() {
        // Both the model and the page that draws it name keys.
        let model = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        let sources = ["src", "../src"]
            .map(|folder| sources(&model.join(folder)))
            .concat();
        let english: BTreeSet<&str> = packed::texts()[0].lines().collect();
        // All keys are whole literals in the sources.
        let mut used = BTreeSet::new();
        for literal in sources.split('"').skip(1).step_by(1) {
            if english.contains(literal) {
                used.insert(literal);
            }
        }
        // The keys of lessons are formed from the names of lessons and screens.
        let lessons = crate::clusters::lessons();
        let mut of_lessons: Vec<String> =
            lessons.iter().flat_map(|lesson| texts_of(lesson)).collect();
        for board in crate::boards::all() {
            let parts = ["", "-goal", "-hint", "-why"].map(|part| format!("{}{part}", board.key()));
            of_lessons.extend(parts.into_iter().take(if board.solution.is_empty() {
                1
            } else {
                4
            }));
            of_lessons.extend(board.buttons.iter().map(crate::boards::Button::key));
        }
        for key in &of_lessons {
            assert!(english.contains(key.as_str()), "no text for {key:?}");
            used.insert(key.as_str());
        }
        // Those of guarantees are formed from their names.
        let of_guarantees: Vec<String> = otterkeeper_sim::sim::Property::ALL
            .iter()
            .copied()
            .flat_map(|one| {
                ["invariant", "promise"].map(|kind| crate::wording::guarantee_key(kind, one))
            })
            .collect();
        for key in &of_guarantees {
            assert!(english.contains(key.as_str()), "no text for {key:?}");
            used.insert(key.as_str());
        }
        // A screen may ask for a guess, and a button may say what it does.
        let guesses = of_lessons.iter().map(|key| format!("{key}-guess"));
        let guesses: Vec<String> = guesses.collect();
        used.extend(guesses.iter().map(String::as_str));
        let says = |key: &&&str| {
            key.strip_suffix("-what")
                .is_some_and(|of| used.contains(of))
        };
        let meanings: Vec<&str> = english.iter().filter(says).copied().collect();
        used.extend(meanings);
        let unused: Vec<_> = english.iter().filter(|key| !used.contains(**key)).collect();
        assert!(unused.is_empty(), "never used: {unused:?}");
        for call in ["get(\"", "with(\"", "say(\"", "key: \""] {
            for rest in sources.split(call).skip(1) {
                let key = rest.split('"').next().unwrap_or_default();
                let shaped = key.contains('-') || english.contains(key);
                assert!(!shaped || english.contains(key), "no text for {key:?}");
            }
        }
    }

    fn texts_of(lesson: &otterkeeper_sim::scenario::Lesson) -> Vec<String> {
        let name = crate::clusters::key_of(lesson);
        let whole = [name.clone(), format!("{name}-goal")];
        let screens = crate::clusters::screens_of(lesson).concat();
        let screens = screens.iter().flat_map(|screen| {
            let parts: &[&str] = if screen.has_task() {
                &["", "-task", "-done"]
            } else {
                &[""]
            };
            let key = format!("{name}-{}", screen.name);
            parts.iter().map(move |part| format!("{key}{part}"))
        });
        whole.into_iter().chain(screens).collect()
    }

    fn sources(folder: &std::path::Path) -> String {
        let mut all = String::new();
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                all += &sources(&path);
            } else if !path.ends_with("i18n.rs") {
                all += &std::fs::read_to_string(path).unwrap();
            }
        }
        all
    }
}
