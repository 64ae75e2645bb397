//! A lesson's texts for print. The lesson is played for that, so that they name the same nodes and
//! clients as the screens do.

use crate::clusters::screens_of;
use crate::i18n::Lang;
use crate::state::{Learn, Model};
use crate::wording::markup;

/// What a screen says.
pub struct Passage {
    pub step: usize,
    pub screen: &'static str,
    pub text: String,
    /// The button, and the text that follows it.
    pub task: Option<(String, String)>,
}

pub fn transcript(lesson: &otterkeeper_sim::scenario::Lesson, lang: Lang) -> Vec<Passage> {
    let mut model = Model::new(3, 1, lang);
    model.teach(&lesson.name, 0);
    let say = |model: &Model, suffix: &str| {
        let progress = model.course.lesson.as_ref()?;
        let key = format!("{}{suffix}", progress.screen_key());
        model.words.find(&key)?;
        Some(markup::plain(
            &model.words,
            &progress.text(&model.words, &key),
        ))
    };
    let mut passages = Vec::new();
    for (step, screens) in screens_of(lesson).into_iter().enumerate() {
        for screen in screens {
            let text = say(&model, "").unwrap_or_default();
            let task = say(&model, "-task").map(|button| {
                model.skip_to_screen(screen.name, true);
                (button, say(&model, "-done").unwrap_or_default())
            });
            passages.push(Passage {
                step,
                screen: screen.name,
                text,
                task,
            });
            model.update(Learn::Next);
        }
    }
    passages
}
