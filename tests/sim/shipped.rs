//! Scripts and random runs use the product as shipped.

use otterkeeper_core::scenario::parse_settings;
use otterkeeper_core::sim::SimSettings;
use otterkeeper_core::sim::swarm::{Profile, SeedOptions, plan_seed};

use super::script::as_shipped;

#[test]
fn scripts_can_name_it() {
    let line = as_shipped("nodes 3");
    let (config, _) = parse_settings(&Vec::from_iter(line.split_whitespace())).unwrap();
    assert_eq!(config, SimSettings::as_shipped(3));
}

#[test]
fn it_is_the_most_common_cluster_of_every_profile() {
    for profile in Profile::ALL {
        let options = SeedOptions {
            profile: *profile,
            ..SeedOptions::default()
        };
        let (mut shipped, mut older) = (0, 0);
        for seed in 1..=300 {
            let (config, _) = plan_seed(seed, &options);
            let mut expected = SimSettings::as_shipped(config.nodes);
            let is_newest = config.level == expected.level && config.begins_after.0 == 0;
            // Smaller sizes let a short run reach snapshots.
            let (node, drawn) = (&mut expected.node, &config.node);
            (node.compact_entries, node.compact_bytes) =
                (drawn.compact_entries, drawn.compact_bytes);
            (node.keep_entries, node.keep_bytes) = (drawn.keep_entries, drawn.keep_bytes);
            (node.snapshot_part_bytes, node.members) =
                (drawn.snapshot_part_bytes, drawn.members.clone());
            shipped += u32::from(is_newest && node == drawn);
            older += u32::from(!is_newest);
        }
        assert!(
            shipped > 135 && older > 45,
            "{profile:?}: {shipped} and {older} of 300"
        );
    }
}
