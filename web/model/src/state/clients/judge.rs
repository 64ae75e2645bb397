//! The core's linearizability verdict on all replies that clients have received so far.

use otterkeeper_sim::sim::judge::Judgement;

use crate::state::Model;

/// The wall time between two judgements while the run plays, in ms. Judging each frame would make
/// frames long.
const PAUSE_MS: f64 = 240.0;

pub struct Judged {
    pub order: Judgement,
    /// The branch and the event of the moment.
    of: Option<(usize, u64)>,
    /// How long ago it was made, in ms of wall time.
    age: f64,
}

impl Default for Judged {
    fn default() -> Self {
        Self {
            order: Judgement::Order {
                calls: 0,
                unchecked: 0,
                undecided: Vec::new(),
            },
            of: None,
            age: 0.0,
        }
    }
}

impl Model {
    /// Whether the judgement is that of the present moment.
    pub fn is_judged(&self) -> bool {
        self.judged.of == Some((self.run.branch, self.run.sim.events()))
    }

    /// Checks the present moment: at once while the run is paused, and periodically while it plays.
    pub fn judge_when_due(&mut self, ms: f64) {
        self.judged.age += ms;
        if !self.is_judged() && (!self.playback.playing || PAUSE_MS <= self.judged.age) {
            self.judge();
        }
    }

    pub(crate) fn judge(&mut self) {
        let order = self.run.sim.verdict();
        if order != self.judged.order {
            self.changed();
        }
        self.judged = Judged {
            order,
            of: Some((self.run.branch, self.run.sim.events())),
            age: 0.0,
        };
    }
}
