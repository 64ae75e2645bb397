//! Judges the calls of a long run in windows that end at quiet moments. Every call that began
//! before a quiet moment has returned before it. So all that remains of a window is the set of
//! possible states after it, which is most often a single one. Calls of unknown outcome carry over
//! into the next window, because they may still take effect.
//!
//! If the search takes too long, or leaves too many possible states, the window leaves out the
//! trees that cause it, with all trees that a transaction joins to them. The next window knows of
//! these trees only what its own replies show.

#[cfg(test)]
mod tests;

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use super::calls::Recorder;
use super::hidden::{Hidden, top};
use super::known::{Base, KNOWN};
use super::misfit::Misfit;
use crate::base::time::Time;
use crate::request::Request;
use crate::sim::ClientId;
use crate::sim::event::{Call, CallEnd};
use crate::sim::verify::linearizability::{
    BUDGET, Contradiction, Failure, Outcome, Outcomes, Start, Step, are_alike, get,
};

/// The most possible states that are kept at a quiet moment.
const WAYS: usize = 16;
/// The most calls of unknown outcome that carry over into the next window. Beyond that, the
/// subtrees of the oldest are abandoned.
const CARRIED: usize = 512;
/// How often a window is searched again without the trees that were too hard. After that it is left
/// out as a whole.
const RETRIES: u32 = 8;

/// A call with its client.
pub(crate) type Asked<'a> = (ClientId, &'a Call);

/// Whether one order explains all replies so far.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Judgement {
    /// One order explains them.
    Order {
        /// The number of calls in that order.
        calls: usize,
        /// The number of replies that were not checked: they came after their window had been
        /// judged, their tree was too hard to search, or their znodes have unknown names.
        unchecked: usize,
        /// Trees below the root that could not be searched since the last quiet moment.
        undecided: Vec<String>,
    },
    /// No order explains them.
    Broken {
        /// When the reply arrived that no order explains.
        at: Time,
        /// That reply, and the states that its call could have seen.
        why: Misfit,
    },
    /// Not known, because calls were lost before they were judged.
    Undecided,
}

/// All that is known of the calls before a quiet moment.
#[derive(Clone)]
pub(crate) struct Judge {
    /// The possible states. No other state can explain the calls.
    bases: Vec<Base>,
    /// Trees whose znodes are not all in these states.
    vague: BTreeSet<String>,
    /// Calls that may still take effect, oldest first.
    carried: Vec<(ClientId, Arc<Call>)>,
    hidden: Hidden,
    /// The number of calls in the order.
    placed: usize,
    /// The number of replies that were not checked.
    unchecked: usize,
    /// The final judgement, once there is one.
    end: Option<Judgement>,
}

impl Default for Judge {
    fn default() -> Self {
        Self {
            bases: vec![Base::default()],
            vague: BTreeSet::new(),
            carried: Vec::new(),
            hidden: Hidden::default(),
            placed: 0,
            unchecked: 0,
            end: None,
        }
    }
}

/// A window, translated into operations.
struct Window {
    recorder: Recorder,
    starts: Vec<Start>,
    /// The number of operations that come from the window before. They are the first ones.
    carried: usize,
}

/// Trees that are too hard to search at this moment.
struct Hard(BTreeSet<String>);

/// The result of a window.
struct Found {
    window: Window,
    outcomes: Result<Outcomes, Contradiction>,
    /// The trees that were left out.
    skipped: BTreeSet<String>,
}

impl Judge {
    /// The judgement if these calls follow the last quiet moment, each client's in order.
    pub(crate) fn verdict(&self, calls: &[Asked<'_>]) -> Judgement {
        if let Some(end) = &self.end {
            return end.clone();
        }
        let Found {
            window,
            outcomes,
            skipped,
        } = self.judged(calls, (Time::NEVER, Time::NEVER), 1);
        match outcomes {
            Ok(outcomes) => Judgement::Order {
                calls: self.placed + outcomes.order.len(),
                unchecked: self.unchecked + window.recorder.left_out,
                undecided: skipped.into_iter().map(shown).collect(),
            },
            Err(why) => window.judgement(&why),
        }
    }

    /// The judgement if some of the calls since the last quiet moment are lost.
    pub(crate) fn verdict_of_some(&self) -> Judgement {
        self.end.clone().unwrap_or(Judgement::Undecided)
    }

    /// Finalises the judgement of all calls before `cut`. Replies from `until` on do not count.
    pub(crate) fn close(&mut self, calls: &[Asked<'_>], (cut, until): (Time, Time)) {
        if self.end.is_some() {
            return;
        }
        let Found {
            window,
            outcomes,
            skipped,
        } = self.judged(calls, (cut, until), WAYS);
        let outcomes = match outcomes {
            Ok(outcomes) => outcomes,
            Err(why) => {
                self.end = Some(window.judgement(&why));
                return;
            }
        };
        let recorded = &window.recorder.recorded;
        let mut kept = kept(&window, &outcomes);
        let excess = kept.len().saturating_sub(CARRIED);
        let lost: Vec<usize> = kept.drain(..excess).collect();
        self.placed += outcomes.order.len();
        self.unchecked += window.recorder.left_out;
        self.hidden = window.recorder.hidden.clone();
        for top in recorded.tops(lost) {
            self.hidden.give_up(&top);
        }
        let new = &recorded.calls[window.carried..];
        let still_to_come = |(client, call): &&Asked<'_>| {
            let comes = match call.end {
                None => until < Time::NEVER,
                Some(CallEnd::Returned { time, .. }) => until <= time,
                Some(CallEnd::Unknown { .. }) => false,
            };
            comes && new.contains(&(*client, call.tag))
        };
        self.unchecked += calls.iter().filter(still_to_come).count();
        self.bases.clear();
        for way in &outcomes.all {
            let base = recorded.base(way, &kept, &skipped);
            if !self.bases.contains(&base) {
                self.bases.push(base);
            }
        }
        self.vague.extend(skipped);
        // These are in the order of the calls.
        let mut kept = kept.iter().map(|number| recorded.calls[*number]).peekable();
        let mut goes_on = |client, call: &Call| kept.next_if_eq(&(client, call.tag)).is_some();
        self.carried.retain(|(client, call)| goes_on(*client, call));
        for (client, call) in calls {
            if goes_on(*client, call) {
                let mut call = (*call).clone();
                call.end = None;
                self.carried.push((*client, Arc::new(call)));
            }
        }
        self.forget();
    }

    /// Abandons subtrees until the remembered state fits its limit.
    fn forget(&mut self) {
        while let Some(most) = self.bases.iter().find_map(Base::excess) {
            self.hidden.give_up(&most);
            for base in &mut self.bases {
                base.cells.retain(|known| top(&known.path) != most);
                base.counters.retain(|(path, _)| top(path) != most);
            }
        }
        if !self.hidden.fits() || KNOWN < self.vague.len() {
            self.lose();
        }
    }

    /// Unjudged calls are lost.
    pub(crate) fn lose(&mut self) {
        self.end.get_or_insert(Judgement::Undecided);
    }

    /// Finds the last quiet moment up to `now`. After `must`, settles for the moment with the
    /// fewest calls in flight, which then count as never answered. Also returns the time from which
    /// replies are ignored.
    pub(crate) fn quiet(&self, calls: &[Asked<'_>], now: Time, must: Time) -> Option<(Time, Time)> {
        // Znodes that are hidden only at this moment count as well.
        let mut recorder = Recorder::new(&self.hidden, &self.vague, &BTreeSet::new());
        let mut moments: Vec<(u64, bool, usize)> = Vec::new();
        for (at, (client, call)) in calls.iter().enumerate() {
            let before = neighbour(calls, *client, at.wrapping_sub(1));
            let is_last = neighbour(calls, *client, at + 1).is_none();
            if let Some(from) = recorder.counts(call, before, is_last) {
                moments.push((from.0, false, at));
                if let Some(CallEnd::Returned { time, .. }) = call.end
                    && time < now
                    && !matches!(call.request, Request::Sync { .. })
                {
                    moments.push((time.0, true, at));
                }
            }
        }
        // Calls come before returns of the same moment.
        moments.sort_unstable();
        moments.push((now.0, false, 0));
        let (mut open, mut least, mut last) = (0_usize, usize::MAX, 0);
        let mut quiet = None;
        for (moment, is_return, _) in moments {
            if last < moment && (open == 0 || must.0 <= moment && open <= least) {
                if must.0 <= moment {
                    least = open;
                }
                let cut = Time(moment);
                quiet = Some((cut, if open == 0 { Time::NEVER } else { cut }));
            }
            last = moment;
            if is_return { open -= 1 } else { open += 1 }
        }
        quiet
    }

    /// Judges a window, without the trees that are too hard.
    fn judged(&self, calls: &[Asked<'_>], ends: (Time, Time), most: usize) -> Found {
        let mut skipped = BTreeSet::new();
        let mut budget = BUDGET;
        let mut tries = 0;
        loop {
            let window = self.window(calls, ends, &skipped);
            match self.search(&window, most, &mut budget) {
                Err(Hard(tops)) => {
                    tries += 1;
                    skipped.extend(tops);
                    if RETRIES < tries {
                        let recorded = &window.recorder.recorded;
                        skipped.extend(recorded.tops(0..recorded.calls.len()));
                    }
                }
                Ok(outcomes) => {
                    return Found {
                        window,
                        outcomes,
                        skipped,
                    };
                }
            }
        }
    }

    fn window(
        &self,
        calls: &[Asked<'_>],
        (cut, until): (Time, Time),
        skipped: &BTreeSet<String>,
    ) -> Window {
        let mut recorder = Recorder::new(&self.hidden, &self.vague, skipped);
        let within = || calls.iter().filter(|(_, call)| call.invoked < cut);
        within().for_each(|(_, call)| recorder.look(call, until));
        for (client, call) in &self.carried {
            recorder.take(*client, call, None, until);
        }
        let carried = recorder.recorded.calls.len();
        for (at, (client, call)) in calls.iter().enumerate() {
            if call.invoked < cut {
                let before = neighbour(calls, *client, at.wrapping_sub(1));
                recorder.take(*client, call, before, until);
            }
        }
        let mut starts = Vec::new();
        for start in recorder.starts(&self.bases) {
            if !starts.contains(&start) {
                starts.push(start);
            }
        }
        Window {
            starts,
            recorder,
            carried,
        }
    }

    /// The possible states after a window: one, or all if `most` is above 1.
    fn search(
        &self,
        window: &Window,
        most: usize,
        budget: &mut u64,
    ) -> Result<Result<Outcomes, Contradiction>, Hard> {
        let recorded = &window.recorder.recorded;
        let history = &recorded.history;
        let mut outcomes = Outcomes {
            all: Vec::new(),
            order: Vec::new(),
        };
        let mut furthest: Option<Contradiction> = None;
        for start in &window.starts {
            match history.outcomes(start.clone(), most, budget) {
                Ok(found) => {
                    if outcomes.all.is_empty() {
                        outcomes.order = found.order;
                    }
                    for way in found.all {
                        if !outcomes.all.contains(&way) {
                            outcomes.all.push(way);
                        }
                    }
                }
                Err(Failure::Broken(why)) => {
                    let comes = |why: &Contradiction| history.operations[why.operation].returned;
                    if furthest.as_ref().is_none_or(|far| comes(far) < comes(&why)) {
                        furthest = Some(why);
                    }
                }
                Err(Failure::Hard(operations)) => return Err(Hard(recorded.tops(operations))),
            }
            if most == 1 && !outcomes.all.is_empty() {
                break;
            }
            if most < outcomes.all.len() {
                return Err(Hard(recorded.differing(&outcomes.all)));
            }
        }
        match furthest.filter(|_| outcomes.all.is_empty()) {
            Some(why) if self.is_in_doubt(window) => Err(Hard(recorded.tops([why.operation]))),
            Some(why) => Ok(Err(why)),
            None => Ok(Ok(outcomes)),
        }
    }

    /// Whether a read shows a value of a call from an earlier window, and another call may have
    /// taken effect there instead.
    fn is_in_doubt(&self, window: &Window) -> bool {
        let history = &window.recorder.recorded.history;
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let shown = history.shown(&all);
        let carried = &history.operations[..window.carried];
        let mut wrote = carried.iter().flat_map(|one| one.what.steps());
        self.bases.iter().any(|base| !base.gone.is_empty())
            && wrote.any(|step| step.writes().is_some_and(|wrote| shown.contains(&wrote)))
    }
}

impl Window {
    fn judgement(&self, why: &Contradiction) -> Judgement {
        let recorded = &self.recorder.recorded;
        Judgement::Broken {
            at: Time(recorded.history.operations[why.operation].returned),
            why: recorded.describe(why),
        }
    }
}

/// The operations of unknown outcome that carry over: those that have not taken effect in every
/// possible state, and those that are interchangeable with another.
fn kept(window: &Window, outcomes: &Outcomes) -> Vec<usize> {
    let history = &window.recorder.recorded.history;
    let steps = |number: usize| history.operations[number].what.steps();
    let is_done = |number: usize| outcomes.all.iter().all(|way| way.gone.contains(&number));
    let all: Vec<usize> = (0..history.operations.len()).collect();
    let shown = history.shown(&all);
    let unknown = |number: &usize| matches!(history.operations[*number].what, Outcome::Unknown(_));
    let unknown: Vec<usize> = all.into_iter().filter(unknown).collect();
    let is_shown = |number: usize| {
        let mut wrote = steps(number).iter().filter_map(Step::writes);
        wrote.any(|wrote| shown.contains(&wrote))
    };
    let is_held = |number: usize| {
        let mut wrote = steps(number).iter().filter_map(Step::writes);
        wrote.any(|(key, value)| {
            let mut cells = outcomes.all.iter().filter_map(|way| get(&way.cells, key));
            cells.any(|cell| cell.value == value)
        })
    };
    let has_double = |number: usize| {
        let mut others = unknown.iter().filter(|other| **other != number);
        others.any(|other| {
            let counts = !is_done(*other) || is_held(*other) || is_held(number);
            counts && are_alike(steps(number), steps(*other))
        })
    };
    let goes_on = |number: &usize| !is_done(*number) || !is_shown(*number) && has_double(*number);
    unknown.iter().copied().filter(goes_on).collect()
}

/// A tree as clients know it, with the root as `/`.
fn shown(top: String) -> String {
    if top.is_empty() { "/".into() } else { top }
}

/// The call at this index, if it belongs to the same client.
fn neighbour<'a>(calls: &[Asked<'a>], client: ClientId, at: usize) -> Option<&'a Call> {
    let (whose, call) = calls.get(at)?;
    (*whose == client).then_some(*call)
}
