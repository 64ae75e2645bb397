//! Znodes that have just been deleted. The ZooKeeper stage shows them dashed before they go.

use crate::state::Model;

/// How long a deleted znode stays, in ms of wall time while the run plays.
const SHOWN_MS: f64 = 2_500.0;

#[derive(Default)]
pub(crate) struct Deleted {
    /// The znodes that were on the stage at the last look.
    seen: Vec<String>,
    /// Those that have gone since, and for how long.
    gone: Vec<(String, f64)>,
}

impl Deleted {
    pub(crate) fn age(&mut self, ms: f64) {
        self.gone.retain_mut(|(_, age)| {
            *age += ms;
            *age < SHOWN_MS
        });
    }

    pub(crate) fn paths(&self) -> Vec<&str> {
        self.gone.iter().map(|(path, _)| path.as_str()).collect()
    }
}

impl Model {
    pub(crate) fn note_deleted(&mut self) {
        let Deleted { seen, mut gone } = core::mem::take(&mut self.deleted);
        // A node that has just restarted lacks znodes that nobody has deleted.
        let is_current = self.shows_tree() && self.leader().is_some();
        let Some(tree) = self.newest_tree().filter(|_| is_current) else {
            return;
        };
        gone.extend(seen.into_iter().map(|path| (path, 0.0)));
        gone.retain(|(path, _)| tree.get(path).is_none());
        let boxes = self.tree_layout().0.boxes.into_iter();
        let seen = boxes.map(|one| one.path).filter(|path| !path.is_empty());
        let seen = seen.collect();
        self.deleted = Deleted { seen, gone };
    }
}

#[cfg(test)]
mod tests {
    use crate::i18n::Lang;
    use crate::state::{Client, Model, Travel, Ui};

    #[test]
    fn a_deleted_znode_keeps_its_place_for_a_while() {
        let mut model = Model::new(3, 1, Lang::En);
        model.update(Ui::Simulate { tree: true });
        model.update(Travel::Speed(0));
        let mut after = |lines: &[&str], frames| {
            for line in lines {
                model.update(Client::Command((*line).into()));
            }
            (0..frames).for_each(|_| model.frame(100.0));
            let boxes = model.tree_layout().0.boxes.into_iter();
            boxes.map(|one| one.path).collect::<Vec<_>>()
        };
        after(&[], 10);
        assert_eq!(after(&["create /a x", "create /b x"], 10), ["/a", "/b"]);
        assert_eq!(after(&["delete /a"], 10), ["/a", "/b"]);
        assert_eq!(after(&[], 20), ["/b"]);
    }
}
