//! The znodes that have been deleted since the last intervention. The ZooKeeper stage draws them
//! dashed, so that the effect of an action is still in the picture when time stops.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::service::tree::{Tree, Znode};

use super::effects::most_applied;
use crate::layout::tree::is_drawn;
use crate::state::{LessonProgress, Model, Phase};

/// How many znodes are compared. The stage has room for far fewer.
const COMPARED: usize = 100;
const SHOWN_IN_SCENES: Span = Span::from_ms(8_000);

/// The tree just before the last intervention.
#[derive(Default)]
pub(crate) struct EarlierTree {
    /// The branch and the event of that intervention.
    moment: Option<(usize, u64)>,
    tree: Option<Tree>,
}

impl Model {
    pub(crate) fn recall_tree(&mut self) {
        let last = self
            .run
            .interventions()
            .last()
            .filter(|_| self.shows_tree());
        let moment = last.map(|one| (self.run.branch, one.event));
        if moment != self.earlier.moment {
            let sim = last.and_then(|one| self.run.before(one.event + 1));
            let node = sim.as_ref().and_then(most_applied);
            let tree = node.map(|node| node.machine().tree().clone());
            self.earlier = EarlierTree { moment, tree };
        }
    }

    pub(crate) fn deleted_znodes(&self) -> Vec<Znode<'_>> {
        let has_moved_on = |progress: &LessonProgress| progress.phase() == Phase::Ready;
        let node = most_applied(self.sim());
        let Some((before, node)) = self.earlier.tree.as_ref().zip(node) else {
            return Vec::new();
        };
        if self.course.lesson.as_ref().is_some_and(has_moved_on) {
            return Vec::new();
        }
        // A node that has just restarted lacks znodes that nobody has deleted.
        let is_deleted = |znode: &Znode<'_>| {
            znode.stat().czxid <= node.applied()
                && node.machine().tree().get(znode.path()).is_none()
        };
        // A scene deletes znodes all the time, so it keeps only those that a fault has just
        // removed.
        let last = self.run.interventions().last();
        let is_recent =
            last.is_some_and(|event| self.sim().now().since(event.time) < SHOWN_IN_SCENES);
        let is_shown = |znode: &Znode<'_>| {
            let owner = znode.stat().ephemeral_owner;
            let has_expired = owner.0 != 0 && node.machine().session(owner).is_none();
            self.scene().is_none() || is_recent && has_expired
        };
        before
            .iter()
            .take(COMPARED)
            .filter(|znode| is_drawn(znode.path()))
            .filter(is_deleted)
            .filter(is_shown)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::i18n::Lang;
    use crate::state::{Client, Model, Travel, Ui};

    #[test]
    fn a_deleted_znode_keeps_its_place_until_the_next_action() {
        let mut model = Model::new(3, 1, Lang::En);
        model.update(Ui::Simulate { tree: true });
        model.update(Travel::Speed(0));
        let mut after = |lines: &[&str]| {
            for line in lines {
                model.update(Client::Command((*line).into()));
            }
            (0..10).for_each(|_| model.frame(100.0));
            let boxes = model.tree_layout().0.boxes.into_iter();
            boxes.map(|one| one.path).collect::<Vec<_>>()
        };
        after(&[]);
        assert_eq!(after(&["create /a x", "create /b x"]), ["/a", "/b"]);
        assert_eq!(after(&["delete /a"]), ["/a", "/b"]);
        assert_eq!(after(&["get /b"]), ["/b"]);
    }
}
