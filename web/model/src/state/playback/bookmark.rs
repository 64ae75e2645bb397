//! Moments that the visitor has marked.

use otterkeeper_sim::base::time::Span;

use crate::state::Model;

/// The limit of marks in one run.
const BOOKMARKS: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bookmark {
    pub branch: usize,
    pub event: u64,
    pub at: Span,
}

impl Model {
    /// Marks this moment, or removes its mark.
    pub(crate) fn toggle_bookmark(&mut self) {
        let here = Bookmark {
            branch: self.run.branch,
            event: self.sim().events(),
            at: self.run.now(),
        };
        let before = self.bookmarks.len();
        let same = |mark: &Bookmark| (mark.branch, mark.event) == (here.branch, here.event);
        self.bookmarks.retain(|mark| !same(mark));
        if self.bookmarks.len() == before && before < BOOKMARKS {
            self.bookmarks.push(here);
            self.bookmarks.sort_by_key(|mark| (mark.branch, mark.event));
        }
    }

    pub(crate) fn go_to_bookmark(&mut self, place: usize) {
        let Some(mark) = self.bookmarks.get(place).copied() else {
            return;
        };
        self.playback.playing = false;
        self.travel(|run| {
            if run.branch != mark.branch {
                run.switch(mark.branch);
            }
            run.go_to_event(mark.event);
        });
    }
}
