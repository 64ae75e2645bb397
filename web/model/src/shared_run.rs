//! A run as links and files have it: a seed, a number of nodes and interventions, from which the
//! page reproduces the run. Input from outside can be hostile, so every number has a limit, and
//! each refusal has a text.

mod error;
mod file;
mod view_state;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::sim::{DRIFT_PER_MILLE, SimAction, TimedAction};
use serde::{Deserialize, Serialize};

pub use self::error::OpenError;
use crate::clusters::{self, WORKLOAD};
use crate::view_state::ViewState;

/// The name of this page's core: a hash of its sources and of the lock file.
pub const CORE: &str = env!("OTTERKEEPER_CORE");

/// The maximum length of a link's fragment, in characters.
pub const LINK: usize = 64 << 10;
const INTERVENTIONS: usize = 5_000;
const EVENTS: u64 = 5_000_000;
/// The maximum virtual duration of a run.
const SPAN: Span = Span::from_ms(3_600_000);
/// In version 1, an ordinary cluster has the simulator's default timings, and fewer actions exist.
const VERSION: u8 = 2;

/// A run up to a moment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SharedRun {
    version: u8,
    core: String,
    pub nodes: u8,
    pub seed: u64,
    /// The name of the cluster; `None` for an ordinary one.
    pub lesson: Option<String>,
    /// Each intervention, with the events and the microseconds since the one before.
    interventions: Vec<(u64, u64, SimAction)>,
    pub at_us: u64,
    pub event: u64,
    pub hash: Option<u64>,
    /// What the page showed. Links store it; files do not.
    #[serde(skip)]
    pub view_state: ViewState,
}

impl SharedRun {
    /// A run from its parts: the cluster; its start and the interventions; the present time and
    /// event.
    pub fn new(
        (nodes, seed, lesson): (u8, u64, Option<String>),
        (start, interventions): (Time, &[TimedAction]),
        (time, event): (Time, u64),
        hash: Option<u64>,
        view_state: ViewState,
    ) -> Self {
        let mut last = (0, start);
        let step = |one: &TimedAction| {
            let (events, span) = (one.event - last.0, one.time.since(last.1));
            last = (one.event, one.time);
            (events, span.0, one.intervention.clone())
        };
        Self {
            version: VERSION,
            core: CORE.to_owned(),
            nodes,
            seed,
            lesson,
            interventions: interventions.iter().map(step).collect(),
            at_us: time.since(start).0,
            event,
            hash,
            view_state,
        }
    }

    /// The interventions with their moments, in a run that begins at `start`.
    pub fn interventions(&self, start: Time) -> Vec<TimedAction> {
        let (mut event, mut time) = (0, start);
        let timed = |(events, us, intervention): &(u64, u64, SimAction)| {
            (event, time) = (event + events, time + Span(*us));
            TimedAction::new(event, time, intervention.clone())
        };
        self.interventions.iter().map(timed).collect()
    }

    /// Whether the run was made by this build of the core. Only then must the digests match.
    pub(crate) fn is_of_this_core(&self) -> bool {
        self.core == CORE
    }

    /// The fragment of the link to the run.
    pub fn fragment(&self) -> String {
        let interventions = postcard::to_allocvec(&self.interventions).unwrap_or_default();
        let hash = self
            .hash
            .map(|hash| format!("&h={hash:016x}"))
            .unwrap_or_default();
        let lesson = self
            .lesson
            .as_ref()
            .map(|name| format!("&l={name}"))
            .unwrap_or_default();
        format!(
            "#/run?v={VERSION}&core={}&n={}&seed={}{lesson}&i={}&t={}&e={}{hash}{}",
            self.core,
            self.nodes,
            self.seed,
            URL_SAFE_NO_PAD.encode(interventions),
            self.at_us,
            self.event,
            view_state::write(&self.view_state),
        )
    }

    /// Reads the fragment of a link. `None` if it does not link to a run.
    ///
    /// # Errors
    /// Why the link is refused.
    pub fn read(fragment: &str) -> Option<Result<Self, OpenError>> {
        let query = fragment.strip_prefix("#/run?")?;
        Some(Self::parse(query).and_then(Self::checked))
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        postcard::to_allocvec(self).unwrap_or_default()
    }

    /// # Errors
    /// Why the bytes are refused.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, OpenError> {
        let shared: Self = postcard::from_bytes(bytes).map_err(|_| OpenError::Damaged)?;
        shared.checked()
    }

    fn parse(query: &str) -> Result<Self, OpenError> {
        if query.len() > LINK {
            return Err(OpenError::TooLong);
        }
        let find = |name: &str| {
            query
                .split('&')
                .filter_map(|pair| pair.split_once('='))
                .find(|(key, _)| *key == name)
                .map(|(_, value)| value)
        };
        let number = |name: &str| {
            find(name)
                .and_then(|value| value.parse::<u64>().ok())
                .ok_or(OpenError::Damaged)
        };
        let version = u8::try_from(number("v")?)
            .ok()
            .filter(|version| (1..=VERSION).contains(version));
        let version = version.ok_or(OpenError::Version)?;
        let interventions = match find("i") {
            None | Some("") => Vec::new(),
            Some(text) => {
                let bytes = URL_SAFE_NO_PAD
                    .decode(text)
                    .map_err(|_| OpenError::Damaged)?;
                postcard::from_bytes(&bytes).map_err(|_| OpenError::Damaged)?
            }
        };
        let hash = match find("h") {
            None => None,
            Some(text) => Some(u64::from_str_radix(text, 16).map_err(|_| OpenError::Damaged)?),
        };
        Ok(Self {
            version,
            core: find("core").unwrap_or_default().to_owned(),
            nodes: u8::try_from(number("n")?).map_err(|_| OpenError::Nodes)?,
            seed: number("seed")?,
            lesson: find("l").map(ToOwned::to_owned),
            interventions,
            at_us: number("t")?,
            event: number("e").unwrap_or(u64::MAX),
            hash,
            view_state: view_state::read(find),
        })
    }

    fn checked(mut self) -> Result<Self, OpenError> {
        if !(1..=VERSION).contains(&self.version) {
            return Err(OpenError::Version);
        }
        match &self.lesson {
            None if (3..=9).contains(&self.nodes) => {}
            None => return Err(OpenError::Nodes),
            Some(name) => match clusters::named(name) {
                Some((config, _)) if config.nodes == self.nodes => {}
                Some(_) => return Err(OpenError::Nodes),
                None => return Err(OpenError::Lesson),
            },
        }
        if core::mem::replace(&mut self.version, VERSION) == 1 {
            let settings = format!("nodes_{}_seed_{}", self.nodes, self.seed);
            self.lesson.get_or_insert(settings);
        }
        let endless = self.event != u64::MAX && self.event > EVENTS;
        if self.interventions.len() > INTERVENTIONS || self.at_us > SPAN.0 || endless {
            return Err(OpenError::TooLong);
        }
        let (mut event, mut at) = (0_u64, 0_u64);
        for (events, us, intervention) in &self.interventions {
            event = event.checked_add(*events).ok_or(OpenError::Damaged)?;
            at = at.checked_add(*us).ok_or(OpenError::Damaged)?;
            if at > self.at_us || event > self.event || !is_sane(intervention, self.nodes) {
                return Err(OpenError::Damaged);
            }
        }
        Ok(self)
    }
}

/// Whether an intervention from outside stays within what the page itself offers.
pub(crate) fn is_sane(intervention: &SimAction, nodes: u8) -> bool {
    let node = |id: &NodeId| (1..=u64::from(nodes)).contains(&id.0);
    let ends = |link: &Option<(NodeId, NodeId)>| {
        link.as_ref()
            .is_none_or(|(from, to)| node(from) && node(to))
    };
    let spans = |min: &Span, max: &Span| min <= max && max.0 <= 60_000_000;
    match intervention {
        SimAction::Kill(id)
        | SimAction::Unplug(id)
        | SimAction::Crash { node: id, .. }
        | SimAction::Restart(id)
        | SimAction::Pause(id)
        | SimAction::Resume(id)
        | SimAction::Isolate(id)
        | SimAction::Rejoin(id)
        | SimAction::FreezeDisk(id)
        | SimAction::ThawDisk(id)
        | SimAction::Campaign(id)
        | SimAction::TakeSnapshot(id)
        | SimAction::Members { node: id, .. }
        | SimAction::Wipe(id)
        | SimAction::CopyDisk(id)
        | SimAction::PutBackDisk(id)
        | SimAction::CancelTransfer(id) => node(id),
        SimAction::Transfer { from, to } => node(from) && to.as_ref().is_none_or(node),
        SimAction::Cut { from, to }
        | SimAction::Heal { from, to }
        | SimAction::Clog { from, to }
        | SimAction::Unclog { from, to } => node(from) && node(to),
        SimAction::ClockRate {
            node: id,
            per_mille,
        } => node(id) && per_mille.abs_diff(1_000) <= DRIFT_PER_MILLE,
        SimAction::ClockJump { node: id, by } => node(id) && by.0 <= 60_000_000,
        SimAction::Loss { link, per_mille }
        | SimAction::Duplicate { link, per_mille }
        | SimAction::Reorder { link, per_mille } => ends(link) && *per_mille <= 1_000,
        SimAction::Delay { link, min, max } => ends(link) && spans(min, max),
        SimAction::SlowDisk { node: id, min, max } => node(id) && spans(min, max),
        SimAction::DelayFlight { by, .. } => by.0 <= 60_000_000,
        SimAction::OpenClient { client, node: id } => node(id) && client.0 < WORKLOAD,
        SimAction::OpenClientWith {
            client,
            servers,
            timeout_ms,
            ..
        } => {
            let few = servers.len() <= usize::from(nodes);
            few && servers.iter().all(node) && client.0 < WORKLOAD && *timeout_ms <= 60_000
        }
        SimAction::Store {
            client,
            path,
            value,
            ..
        } => client.0 < WORKLOAD && path.len() <= 1_000 && value.len() <= 1_000,
        SimAction::Client { client, .. }
        | SimAction::CloseClient(client)
        | SimAction::KillClient(client)
        | SimAction::DropClient(client)
        | SimAction::CutClient(client)
        | SimAction::HealClient(client)
        | SimAction::PauseClient(client)
        | SimAction::ResumeClient(client)
        | SimAction::Recipe { client, .. } => client.0 < WORKLOAD,
        SimAction::Loop { client, work, .. } => client.0 < WORKLOAD && work.0 <= 60_000_000,
        SimAction::Workload { ops_per_second } => *ops_per_second <= 1_000,
        SimAction::HealAll
        | SimAction::DropFlight(_)
        | SimAction::DuplicateFlight(_)
        | SimAction::DeliverFlight(_)
        | SimAction::RaiseLevel(_)
        | SimAction::Faults(_) => true,
        // A link may contain only what has been checked above.
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view_state::{Selection, Tab};
    use otterkeeper_sim::sim::{ClientId, FlightId};

    fn shared_run() -> SharedRun {
        SharedRun {
            version: VERSION,
            core: CORE.to_owned(),
            nodes: 5,
            seed: 42,
            lesson: None,
            interventions: vec![
                (100, 250_000, SimAction::Kill(NodeId(3))),
                (7, 1_000, SimAction::HealAll),
            ],
            at_us: 900_000,
            event: 400,
            hash: Some(0xAB),
            view_state: ViewState::default(),
        }
    }

    #[test]
    fn a_link_says_the_same_as_its_shared_run() {
        assert_eq!(
            SharedRun::read(&shared_run().fragment()),
            Some(Ok(shared_run()))
        );
        assert_eq!(
            SharedRun::from_bytes(&shared_run().to_bytes()),
            Ok(shared_run())
        );
        assert_eq!(SharedRun::read("#/"), None);
    }

    #[test]
    fn a_link_says_what_was_shown_and_nonsense_about_it_is_left_out() {
        let mut shared = shared_run();
        let plain = shared.fragment();
        let name = "what if? 50% & \u{c655}#";
        shared.view_state = ViewState {
            is_tree: true,
            tab: Some(Tab::Clients),
            selection: Some(Selection::Link(NodeId(2), NodeId(4))),
            at: Some(NodeId(3)),
            client: Some(ClientId(7)),
            diagram: Some(true),
            branch: Some(name.to_owned()),
        };
        let link = shared.fragment();
        assert!(
            link.starts_with(&plain),
            "the readable part comes last: {link}"
        );
        assert_eq!(link.matches(['#', '?']).count(), 2, "{link}");
        assert_eq!(SharedRun::read(&link), Some(Ok(shared.clone())));
        for (selection, word) in [
            (Selection::Node(NodeId(3)), "&sel=n3"),
            (Selection::Message(FlightId(118)), "&sel=m118"),
        ] {
            shared.view_state.selection = Some(selection);
            assert!(shared.fragment().contains(word));
            assert_eq!(
                SharedRun::read(&shared.fragment()),
                Some(Ok(shared.clone()))
            );
        }
        for nonsense in [
            "&tab=&sel=&at=&client=&view=&b=%",
            "&tab=none&sel=q1&at=-1&client=99999999999&view=<b>&b=%ff",
            "&sel=n&sel=m-&b=%e",
            "&sel=n1-2-3&at=1e9&b=%+1",
            "&sel=99999999999999999999&b=%c3%28",
        ] {
            let read = SharedRun::read(&(plain.clone() + nonsense));
            let view_state = read.expect("a link").expect("a good one").view_state;
            assert_eq!(view_state, ViewState::default(), "{nonsense}");
        }
    }

    #[test]
    fn a_hundred_interventions_fit_into_a_kilobyte() {
        let mut long = shared_run();
        let intervention = |number: u64| {
            let node = NodeId(number / 2 % 5 + 1);
            let what = match number % 2 {
                0 => SimAction::Kill(node),
                _ => SimAction::Restart(node),
            };
            (200 + 17 * number, 300_000 + 9_999 * number, what)
        };
        long.interventions = (0..100).map(intervention).collect();
        (long.at_us, long.event) = (90_000_000, 110_000);
        let link = long.fragment();
        assert_eq!(SharedRun::read(&link), Some(Ok(long)));
        assert!(link.len() <= 1_024, "{} characters", link.len());
    }

    #[test]
    fn hostile_links_are_refused_with_a_reason() {
        let good = shared_run().fragment();
        let bad = |from: &str, to: &str| SharedRun::read(&good.replace(from, to));
        assert_eq!(bad("n=5", "n=200"), Some(Err(OpenError::Nodes)));
        assert_eq!(bad("n=5", "n=2"), Some(Err(OpenError::Nodes)));
        assert_eq!(bad("v=2", "v=9"), Some(Err(OpenError::Version)));
        assert_eq!(bad("&i=", "&l=none&i="), Some(Err(OpenError::Lesson)));
        assert_eq!(
            bad("t=900000", "t=99999999999"),
            Some(Err(OpenError::TooLong))
        );
        assert_eq!(bad("t=900000", "t=1"), Some(Err(OpenError::Damaged)));
        assert_eq!(bad("e=400", "e=99999999999"), Some(Err(OpenError::TooLong)));
        assert_eq!(bad("&i=", "&i=!!"), Some(Err(OpenError::Damaged)));
        assert_eq!(bad("&h=", "&h=zz"), Some(Err(OpenError::Damaged)));
        assert_eq!(bad("seed=42", "seed="), Some(Err(OpenError::Damaged)));
        assert_eq!(
            SharedRun::read(&format!("#/run?{}", "x".repeat(LINK + 1))),
            Some(Err(OpenError::TooLong))
        );
    }
}
