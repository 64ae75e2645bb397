//! Draws the cluster and the faults of a seed. Each family of faults is left out of half of the
//! runs, so that a run stresses some things and not always all.

use alloc::string::String;
use alloc::{format, vec};

use strum::{IntoStaticStr, VariantArray};

use super::SeedOptions;
use crate::base::id::Index;
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{Faults, SimSettings, Workload};

/// The last entry in the snapshot of a cluster that starts on old data.
pub(super) const OLD_DATA: u64 = 1 << 40;

/// Families of faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Profile {
    /// The seed draws the families.
    Mixed,
    /// No faults.
    Calm,
    /// Messages are lost, repeated, delayed and held back.
    Lossy,
    /// Members are partitioned, cut off in one direction, or isolated several times.
    Partitions,
    /// Clocks drift and jump.
    Clocks,
    /// Processes end, alone and together.
    Crashes,
    /// Disks freeze or become slow, and processes are paused.
    Stalls,
    /// Logs are short and snapshots frequent.
    Snapshots,
    /// The configuration changes, and members lose their disks.
    Members,
    /// All families together.
    Storm,
}

impl Profile {
    /// All profiles.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on a command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The families of faults that a seed has.
struct Families {
    lossy: bool,
    partitions: bool,
    clocks: bool,
    crashes: bool,
    stalls: bool,
    snapshots: bool,
    members: bool,
}

impl Families {
    /// Draws the families that the profile leaves to chance, and appends the names of the enabled
    /// ones.
    fn draw(rng: &mut Rng, profile: Profile, names: &mut String) -> Self {
        let mut has = |family: Profile| {
            let drawn = rng.chance(500);
            let on = match profile {
                Profile::Mixed => drawn,
                Profile::Storm => true,
                other => other == family,
            };
            if on {
                *names += " ";
                *names += family.name();
            }
            on
        };
        Self {
            lossy: has(Profile::Lossy),
            partitions: has(Profile::Partitions),
            clocks: has(Profile::Clocks),
            crashes: has(Profile::Crashes),
            stalls: has(Profile::Stalls),
            snapshots: has(Profile::Snapshots),
            members: has(Profile::Members),
        }
    }

    /// Makes links and disks as unreliable as the families require.
    fn roughen(&self, config: &mut SimSettings, rng: &mut Rng) {
        if self.lossy {
            config.link.loss_per_mille = rng.between(1, 300) as u32;
            config.link.duplicate_per_mille = rng.between(0, 100) as u32;
            config.link.reorder_per_mille = rng.between(0, 300) as u32;
            config.link.delay_max = Span::from_ms(rng.between(15, 60));
        }
        if self.crashes {
            config.disk.max = Span::from_ms(rng.between(3, 40));
        }
    }

    /// The weights of all faults. Where leaders read by lease, clocks drift but do not jump,
    /// because a lease allows for drift only.
    fn faults(&self, rng: &mut Rng, leases: bool) -> Faults {
        let weight = |on: bool, weight: u32| if on { weight } else { 0 };
        Faults {
            every: Span::from_ms(rng.between(200, 1_500)),
            // In some runs faults outlast sessions.
            repair: if rng.chance(200) {
                Span::from_ms(rng.between(4_000, 8_000))
            } else {
                Span::from_ms(rng.between(200, 2_000))
            },
            crash: weight(self.crashes, 6),
            crash_all: weight(self.crashes, 1),
            pause: weight(self.stalls, 3),
            halves: weight(self.partitions, 3),
            bridge: weight(self.partitions, 2),
            one_way: weight(self.partitions, 2),
            blind: weight(self.partitions, 2),
            flap: weight(self.partitions, 2),
            isolate_leader: weight(self.partitions, 3),
            clog: weight(self.lossy, 3),
            detour: weight(self.lossy, 2),
            drift: weight(self.clocks, 3),
            jump: weight(self.clocks && !leases, 3),
            freeze: weight(self.stalls, 2),
            slow: weight(self.stalls, 2),
            drop_client: 2,
            snapshot: weight(self.snapshots, 2),
            campaign: 1,
            transfer: 1,
            members: weight(self.members, 4),
            least_voters: 3,
            wipe: weight(self.members, 2),
            bounce: weight(self.crashes, 3),
        }
    }
}

/// Draws the cluster and the faults of a seed, and describes them in one human-readable line.
#[must_use]
pub fn plan_seed(seed: u64, options: &SeedOptions) -> (SimSettings, String) {
    let mut rng = Rng::stream(seed, 9);
    let nodes = match rng.below(20) {
        0 => 1,
        1 => 2,
        2..9 => 3,
        9 | 10 => 4,
        11..17 => 5,
        17 => 6,
        _ => 7,
    };
    let nodes = options.nodes.unwrap_or(nodes);
    let spares = rng.between(0, 2) as u8;
    let mut config = SimSettings::as_shipped(nodes);
    config.checks = options.checks;
    config.record = options.record;
    config.planted = options.planted;
    let mut names = String::new();
    let families = Families::draw(&mut rng, options.profile, &mut names);
    if families.members {
        config.nodes = (nodes + spares).min(9);
        config.voters = Some(nodes);
    }
    families.roughen(&mut config, &mut rng);
    let settings = &mut Rng::stream(seed, 10);
    let is_server = settings.chance(650);
    if is_server {
        if settings.chance(500) {
            speed_up(&mut config);
        }
        // With a server's own sizes, a short run would never fill its log.
        if families.snapshots && (options.profile != Profile::Mixed || settings.chance(800)) {
            draw_snapshots(&mut config.node, settings);
        }
    } else {
        config.node = SimSettings::new(nodes).node;
        draw_options(&mut config.node, settings);
        draw_limits(&mut config.node, settings);
        if families.snapshots {
            draw_snapshots(&mut config.node, settings);
        }
    }
    let budget = if is_server {
        draw_budgets(&mut config, &mut Rng::stream(seed, 12), options.profile)
    } else {
        ""
    };
    let leases = config.node.lease_reads;
    let data = &mut Rng::stream(seed, 11);
    let age = if data.chance(220) {
        config.begins_after = Index(OLD_DATA);
        config.level = data.between(1, u64::from(FEATURE_LEVEL - 1)) as u32;
        format!(", data at level {}", config.level)
    } else {
        String::new()
    };
    let faults = families.faults(&mut rng, leases);
    config.faults = (options.profile != Profile::Calm).then_some(faults);
    let repeat = rng.chance(500);
    // Most services are read far more than written.
    let reads = rng.chance(300);
    let usual = Workload::default();
    config.workload = Some(Workload {
        repeat,
        write_per_mille: if reads { 100 } else { usual.write_per_mille },
        ..usual
    });
    let plan = format!(
        "{nodes} nodes,{}{}{budget}{}{}{}{}{}",
        if names.is_empty() { " calm" } else { &names },
        if is_server { ", server's settings" } else { "" },
        if config.mishaps { ", mishaps" } else { "" },
        age,
        if leases { ", leases" } else { "" },
        if repeat { ", repeats" } else { "" },
        if reads { ", mostly read" } else { "" }
    );
    (config, plan)
}

/// Gives every member a memory budget, and describes them. The workload's tree fills the smallest.
fn draw_budgets(config: &mut SimSettings, rng: &mut Rng, profile: Profile) -> &'static str {
    config.mishaps = matches!(profile, Profile::Mixed | Profile::Storm) && rng.chance(300);
    let small = |rng: &mut Rng| rng.between(2_000, 8_000) << rng.below(4);
    let (shares, name) = match rng.below(10) {
        _ if profile == Profile::Calm => (vec![AMPLE_SHARE], ""),
        0..3 => (vec![small(rng)], ", a small budget"),
        3..5 => {
            let shares = (0..config.nodes).map(|_| small(rng) << rng.below(3));
            (shares.collect(), ", unequal budgets")
        }
        _ => (vec![AMPLE_SHARE], ""),
    };
    config.shares = shares;
    name
}

/// Gives a cluster the latencies of a data center, for which a server's timers are made.
fn speed_up(config: &mut SimSettings) {
    for span in [
        &mut config.link.delay_min,
        &mut config.link.delay_max,
        &mut config.disk.min,
        &mut config.disk.max,
    ] {
        span.0 /= 10;
    }
}

fn draw_options(node: &mut NodeConfig, rng: &mut Rng) {
    node.container_check = Span::from_ms(rng.between(200, 1_500));
    node.lease_reads = rng.chance(400);
    node.gives_way = rng.chance(500);
    node.spares_messages = rng.chance(500);
    node.read_only_mode = rng.chance(200);
    node.server_mode = rng.chance(200);
    node.outage_grace = Span::from_ms([0, 2_000, 10_000][rng.between(0, 2) as usize]);
    // Simulated disks and links are slower than those of servers.
    if rng.chance(400) {
        node.batch_wait = Span::from_ms(20);
    }
    if rng.chance(600) {
        node.reserve_wait = Span::from_ms(150);
        node.apply_later_from = 2;
    }
    if rng.chance(300) {
        node.election_min = Span::from_ms(rng.between(150, 400));
        node.election_spread = Span::from_ms(rng.between(150, 400));
        node.heartbeat = Span::from_ms(rng.between(30, 75));
        node.retry = Span::from_ms(rng.between(100, 400));
        node.session_min = Span::from_ms(rng.between(1_000, 4_000));
    }
    node.derive_limits();
}

/// Makes each limit small in some runs.
fn draw_limits(node: &mut NodeConfig, rng: &mut Rng) {
    let mut small = |least, most| rng.chance(200).then(|| rng.between(least, most));
    for (limit, least, most) in [
        (&mut node.inflight_bytes, 100, 4_000),
        (&mut node.append_bytes, 1, 1_000),
        (&mut node.uncommitted_bytes, 500, 4_000),
        (&mut node.unapplied_bytes, 500, 4_000),
        (&mut node.withheld_bytes, 100, 1_000),
        (&mut node.pending_bytes, 100, 2_000),
        (&mut node.watch_history_bytes, 100, 2_000),
        (&mut node.explain_bytes, 0, 2_000),
        (&mut node.digest_every, 8, 64),
    ] {
        *limit = small(least, most).unwrap_or(*limit);
    }
    for (limit, least, most) in [
        (&mut node.inflight_messages, 1, 8),
        (&mut node.forward_streams, 1, 3),
        (&mut node.waiting_reads, 1, 3),
        (&mut node.requests_per_connection, 4, 32),
        (&mut node.connections, 12, 20),
        (&mut node.requests_per_second, 50, 200),
        (&mut node.watches_per_connection, 4, 32),
        (&mut node.ephemerals_per_session, 1, 8),
        (&mut node.request_bytes, 1_000, 4_000),
        (&mut node.max_depth, 4, 8),
        (&mut node.identity_bytes, 300, 1_000),
    ] {
        *limit = small(least, most).map_or(*limit, |small| small as u32);
    }
    for (limit, least, most) in [
        (&mut node.change_limit, 5_000, 15_000),
        (&mut node.farewell, 200, 2_000),
    ] {
        *limit = small(least, most).map_or(*limit, Span::from_ms);
    }
}

/// Makes logs short and snapshots frequent.
fn draw_snapshots(node: &mut NodeConfig, rng: &mut Rng) {
    node.compact_entries = rng.between(20, 150);
    // A tree that is larger than this has its snapshots paced.
    node.compact_bytes = if rng.chance(500) {
        rng.between(500, 2_000)
    } else {
        rng.between(2_000, 40_000)
    };
    node.keep_entries = rng.between(0, 20);
    node.keep_bytes = rng.between(0, 4_000);
    node.snapshot_part_bytes = rng.between(200, 2_000);
}
