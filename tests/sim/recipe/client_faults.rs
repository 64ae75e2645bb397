//! Client faults for a recipe's test: a period with faults, and then one without.

use super::*;

/// Injects faults at first. Then all clients resume, every fault is healed, and no new one starts.
pub(super) struct ClientFaults {
    calm: Time,
    end: Time,
    next_fault: Time,
    pub(super) is_calm: bool,
}

impl ClientFaults {
    pub(super) fn new(world: &World, rough: Span, calm: Span) -> Self {
        let now = world.sim.now();
        Self {
            calm: now + rough,
            end: now + rough + calm,
            next_fault: now,
            is_calm: false,
        }
    }

    /// Wakes the clients whose pause is over. Returns false at the end of the test.
    pub(super) fn advance(&mut self, world: &mut World) -> bool {
        wake(world);
        if !self.is_calm && self.calm <= world.sim.now() {
            self.is_calm = true;
            wake_all(world);
        }
        world.sim.now() < self.end
    }

    /// Whether it is time for a fault.
    pub(super) fn is_due(&mut self, world: &mut World) -> bool {
        let is_due = !self.is_calm && self.next_fault <= world.sim.now();
        if is_due {
            self.next_fault = world.sim.now() + Span::from_ms(world.rng.between(300, 2_000));
        }
        is_due
    }

    /// Whether the period with faults continues for longer than this.
    pub(super) fn is_rough_for(&self, world: &World, span: Span) -> bool {
        world.sim.now() + span < self.calm
    }

    /// Whether it has been calm for this long.
    pub(super) fn is_calm_for(&self, world: &World, span: Span) -> bool {
        self.calm + span <= world.sim.now()
    }
}

/// Pauses a client for up to `longest`, breaks its connection, or, if `dies` allows it, ends it.
pub(super) fn inject_fault(world: &mut World, longest: Span, dies: bool) -> Option<ClientId> {
    let client = ClientId(world.rng.between(1, u64::from(CLIENTS)) as u32);
    if world.paused.contains_key(&client) {
        return None;
    }
    match world.rng.below(10) {
        0..4 => {
            let span = world.rng.between(longest.0 / 4, longest.0);
            world.paused.insert(client, world.sim.now() + Span(span));
            world.sim.intervene(&SimAction::PauseClient(client));
            None
        }
        4..6 if dies => {
            world.sim.intervene(&SimAction::KillClient(client));
            world.open(client);
            Some(client)
        }
        _ => {
            world.sim.intervene(&SimAction::DropClient(client));
            None
        }
    }
}

pub(super) fn wake(world: &mut World) {
    let now = world.sim.now();
    let due: Vec<ClientId> = world
        .paused
        .iter()
        .filter(|(_, until)| **until <= now)
        .map(|(client, _)| *client)
        .collect();
    for client in due {
        world.paused.remove(&client);
        world.sim.intervene(&SimAction::ResumeClient(client));
    }
}

fn wake_all(world: &mut World) {
    for client in core::mem::take(&mut world.paused).into_keys() {
        world.sim.intervene(&SimAction::ResumeClient(client));
    }
    world.sim.intervene(&SimAction::Faults(false));
    heal(world);
}
