//! The narration of real nodes and of recordings, which the page only observes.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::SimAction;

use super::Narration;
use crate::i18n::Word;
use crate::state::claims::headline::Move;
use crate::state::{Model, ObservedAction};

impl Model {
    /// The lines while there is a leader that can commit.
    pub(super) fn observed(&self, leader: NodeId) -> Narration {
        if let Some(rivalry) = self.two_leaders(leader) {
            return rivalry;
        }
        if self.islands().len() > 1 {
            return self.lines(["news-majority", "news-minority"], leader);
        }
        let (chronicle, dev) = (self.chronicle(), self.shown_dev());
        let election = chronicle
            .elections
            .last()
            .filter(|won| won.winner == leader);
        let cause = election.and_then(|won| won.after).map(|(action, _)| action);
        let key = match chronicle.last {
            // The page only samples real nodes, so it cannot time their election.
            Some(ObservedAction::Killed(_)) if cause == chronicle.last => "news-took-over",
            None if dev.is_some() => "news-first-real",
            Some(ObservedAction::Healed) if self.is_whole() => "news-whole",
            _ => "news-leads",
        };
        let demo = dev.and_then(|dev| dev.demo.as_ref());
        let measured = demo.and_then(|demo| Some((demo.lost?, demo.gap_ms)));
        let detail = match (chronicle.last, measured) {
            _ if dev.is_none() => {
                return Narration::new(self.line(key, leader), self.reach_of(leader)).about(leader);
            }
            (None, _) => "news-real",
            (_, Some((0, None))) => "news-all-there",
            (_, Some((0, _))) => "news-none-lost",
            (_, Some(_)) => "news-lost",
            _ if self.next_move() == Some(Move::Split) => "news-try-split",
            _ if self.repairs() == [SimAction::HealAll] => "news-try-links",
            _ if !self.is_whole() => "news-try-heal",
            _ => "news-try-write",
        };
        let (lost, gap) = measured.unwrap_or_default();
        let all = self.voters().len() as u64;
        let numbers = args![all, gap = gap.unwrap_or_default(), lost = Word::Count(lost)];
        Narration::new(self.line(key, leader), self.words.with(detail, &numbers)).about(leader)
    }
}
