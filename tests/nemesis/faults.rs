//! What goes wrong. Faults of processes, links and membership have a schedule each, so they
//! overlap.

use otterkeeper_core::base::rng::Rng;

use super::machines::Part;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Fault {
    /// A member is killed, and started again.
    Kill,
    /// The leader is killed, and started again.
    KillLeader,
    /// All members that no other fault has claimed are killed at once, and started again.
    KillAll,
    /// A member loses power, and with it writes that it has not synced.
    PowerCut,
    /// All members lose power at once.
    Blackout,
    /// A member is stopped as an operator does, and started again.
    Restart,
    /// A member is paused for a while.
    Pause,
    /// A member reaches no other one.
    Isolate,
    /// A member's outgoing messages are lost, but it still receives.
    Mute,
    /// A member's links hold back everything until its clients give up, and then deliver it.
    Stall,
    /// A member's incoming messages are lost, but it can still send.
    Deafen,
    /// Two halves reach each other through one member alone.
    Bridge,
    /// A link breaks and comes back many times.
    Flap,
    /// All messages take longer.
    SlowLinks,
    /// The date of a member jumps.
    Clock,
    /// A member's disk becomes slow.
    SlowDisk,
    /// A member's disk is full for a while.
    FullDisk,
    /// The disk of a member fails. The member ends, and is started again with a new one that has
    /// the same files.
    FailingDisk,
    /// A member gets a new certificate, and another one, which is started again, must accept it.
    Renew,
    /// A byte on the disk of a member changes. The member is removed, and added with an empty disk.
    Damage,
    /// A member loses its disk, and is replaced without a removal.
    Replace,
    /// A member is replaced by a learner, which serves the lock's holder for a while and is then
    /// promoted.
    Learner,
    /// As `Learner`, but the learner is cut off for longer than a session.
    IsolateLearner,
    /// The member of the lock's holder is paused for longer than a session.
    LongPause,
    /// The member of the lock's holder reaches no other one for longer than a session.
    LongIsolate,
    /// The disk of the holder's member finishes no sync for longer than a session.
    HungDisk,
    /// As `HungDisk`, and then the member is cut off too.
    IsolateHungDisk,
    /// The member of the lock's holder is removed, and runs on for longer than a session. Then it
    /// is added with an empty disk.
    Remove,
}

use Fault::*;

const PROCESSES: &[Fault] = &[
    Kill,
    KillLeader,
    KillAll,
    PowerCut,
    Blackout,
    Restart,
    Pause,
    Clock,
    SlowDisk,
    FullDisk,
    FailingDisk,
    Renew,
];
const LINKS: &[Fault] = &[Isolate, Mute, Stall, Deafen, Bridge, Flap, SlowLinks];
/// An operator replaces one member at a time, and the lock has one holder, so these take turns.
const MEMBERS: &[Fault] = &[
    Damage,
    Replace,
    Learner,
    IsolateLearner,
    Remove,
    LongPause,
    LongIsolate,
    HungDisk,
    IsolateHungDisk,
];

impl Fault {
    /// The part of a machine that must be able to fail.
    pub(super) const fn needs(self) -> Option<Part> {
        match self {
            Clock => Some(Part::Clock),
            PowerCut | Blackout | SlowDisk | FullDisk | FailingDisk | HungDisk
            | IsolateHungDisk => Some(Part::Disk),
            _ => None,
        }
    }
}

/// Deals the faults of one schedule in random order, so that each gets the same number of turns.
pub(super) struct Deck {
    rng: Rng,
    all: Vec<Fault>,
    left: Vec<Fault>,
}

impl Deck {
    /// The three schedules, or one with only the fault of this name.
    pub(super) fn all(seed: u64, only: Option<&str>) -> Vec<Self> {
        let is_wanted = |fault: &Fault| only.is_none_or(|name| format!("{fault:?}") == name);
        let deck = |(faults, number): (&[Fault], u64)| Self {
            // The clients use the low streams.
            rng: Rng::stream(seed, u64::MAX - number),
            all: faults.iter().copied().filter(is_wanted).collect(),
            left: Vec::new(),
        };
        let decks = [PROCESSES, LINKS, MEMBERS].into_iter().zip(0..).map(deck);
        let decks = Vec::from_iter(decks.filter(|deck| !deck.all.is_empty()));
        assert!(!decks.is_empty(), "no fault is called {only:?}");
        decks
    }

    /// The next fault, and the randomness for it.
    pub(super) fn draw(&mut self) -> (Fault, Rng) {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
        }
        let place = self.rng.below(self.left.len() as u64) as usize;
        (self.left.swap_remove(place), Rng::new(self.rng.next_u64()))
    }
}
