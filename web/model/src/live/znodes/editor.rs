//! The value of a znode in the editor: what is stored, and the visitor's draft with the version
//! that it started from.

use std::rc::Rc;

use bytes::Bytes;
use otterkeeper_sim::request::Stat;

use super::value::Notation;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum View {
    Json,
    Text,
    Hex,
}

/// One version of a znode.
#[derive(Clone)]
pub struct Value {
    pub data: Option<Bytes>,
    pub stat: Stat,
}

impl Value {
    pub fn bytes(&self) -> &[u8] {
        self.data.as_deref().unwrap_or_default()
    }
}

pub struct Editor {
    pub stored: Value,
    /// The version that the draft started from, and that a save may replace.
    pub base: Value,
    pub view: View,
    notation: Notation,
    pub text: Rc<str>,
    /// The text of `base`, to mark changed lines.
    pub base_text: Rc<str>,
    /// What a save would store; `None` while hexadecimal digits are invalid.
    pub draft: Option<Bytes>,
    /// What kind of bytes the draft has.
    pub kind: Notation,
    /// How many bytes the text shows, if it is not all of them.
    pub cut: Option<usize>,
}

impl Editor {
    pub(super) fn new(value: Value) -> Self {
        let start = value.bytes().strip_prefix(BOM).unwrap_or(value.bytes());
        let view = match start.trim_ascii_start().first() {
            Some(b'{' | b'[') => View::Json,
            _ => View::Text,
        };
        Self::showing(value, view)
    }

    fn showing(value: Value, view: View) -> Self {
        let kind = Notation::of(value.bytes());
        let view = if kind == Notation::Hex {
            View::Hex
        } else {
            view
        };
        let notation = if view == View::Hex {
            Notation::Hex
        } else {
            kind
        };
        let shown = notation.shown(value.bytes());
        let text = Rc::<str>::from(notation.write(shown));
        Self {
            cut: (shown.len() < value.bytes().len()).then_some(shown.len()),
            draft: Some(value.data.clone().unwrap_or_default()),
            base_text: text.clone(),
            base: value.clone(),
            stored: value,
            view,
            notation,
            text,
            kind,
        }
    }

    pub fn is_changed(&self) -> bool {
        self.draft.as_deref() != Some(self.base.bytes())
    }

    /// Whether another client has written since the draft began.
    pub fn is_stale(&self) -> bool {
        self.stored.stat.mzxid != self.base.stat.mzxid
    }

    pub fn has_bom(&self) -> bool {
        self.draft.as_ref().is_some_and(|all| all.starts_with(BOM))
    }

    /// Updates the stored value from the server, and keeps any draft.
    pub(super) fn store(&mut self, value: Value) {
        self.stored = value;
        if self.is_stale() && !self.is_changed() {
            self.discard();
        }
    }

    /// Records a successful save. The visitor may have kept typing meanwhile.
    pub(super) fn saved(&mut self, value: Value) {
        self.stored = value;
        self.rebase();
    }

    /// Lets the draft replace the stored version.
    pub fn rebase(&mut self) {
        self.base = self.stored.clone();
        self.mark_from_base();
    }

    fn mark_from_base(&mut self) {
        self.base_text = self.notation.write(self.base.bytes()).into();
    }

    pub fn discard(&mut self) {
        *self = Self::showing(self.stored.clone(), self.view);
    }

    pub fn edit(&mut self, text: &str) {
        if self.cut.is_none() {
            self.draft = self.notation.read(text).map(Bytes::from);
            self.kind = self.draft.as_deref().map_or(Notation::Hex, Notation::of);
            self.text = text.into();
        }
    }

    pub fn can_show(&self, view: View) -> bool {
        view == self.view || view == View::Hex || self.kind != Notation::Hex
    }

    pub fn show(&mut self, view: View) {
        if !self.is_changed() {
            *self = Self::showing(self.stored.clone(), view);
        } else if let Some(draft) = self.draft.as_ref().filter(|_| self.can_show(view)) {
            self.notation = if view == View::Hex {
                Notation::Hex
            } else {
                self.kind
            };
            (self.view, self.text) = (view, self.notation.write(draft).into());
            self.mark_from_base();
        }
    }
}

/// The byte order mark, which a text field keeps but does not show.
const BOM: &[u8] = "\u{feff}".as_bytes();

#[cfg(test)]
pub(super) fn value(data: &str, version: i32) -> Value {
    let stat = Stat {
        version,
        mzxid: otterkeeper_sim::base::id::Index(version as u64),
        ..Stat::default()
    };
    let data = Some(Bytes::from(data.to_owned()));
    Value { data, stat }
}

#[cfg(test)]
mod tests {
    use super::super::value::SHOWN;
    use super::*;

    #[test]
    fn a_draft_outlasts_another_write_and_an_untouched_value_follows_it() {
        let mut editor = Editor::new(value("one", 1));
        editor.store(value("two", 2));
        assert_eq!((&*editor.text, editor.is_stale()), ("two", false));
        editor.edit("mine");
        editor.store(value("three", 3));
        assert_eq!((&*editor.text, editor.base.stat.version), ("mine", 2));
        assert!(editor.is_stale());
        editor.discard();
        assert_eq!((&*editor.text, editor.is_changed()), ("three", false));
    }

    #[test]
    fn a_draft_keeps_its_bytes_in_every_view() {
        let mut editor = Editor::new(value("a\r\n", 0));
        editor.edit("b\n");
        editor.show(View::Hex);
        assert_eq!(&*editor.text, "62 0d 0a");
        for no_text in ["62 0", "62 00"] {
            editor.edit(no_text);
            editor.show(View::Text);
            assert_eq!((editor.view, &*editor.text), (View::Hex, no_text));
        }
        editor.edit("63 0d");
        editor.show(View::Text);
        editor.edit(&editor.text.clone());
        assert_eq!(editor.draft.as_deref(), Some(&b"c\r"[..]));
    }

    #[test]
    fn a_value_that_is_cut_takes_no_edit() {
        let mut editor = Editor::new(value(&"x".repeat(SHOWN + 1), 0));
        editor.edit("x");
        assert_eq!((editor.cut, editor.is_changed()), (Some(SHOWN), false));
    }
}
