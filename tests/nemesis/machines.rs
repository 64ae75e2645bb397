//! The machines of the members: their network, their clocks and disks, and the certificates of the members on them.

use std::path::PathBuf;
use std::{env, fs};

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::Cluster;

use super::links::Links;

/// What a member's machine has that can fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Part {
    Clock,
    Disk,
}

pub(super) struct Machines {
    pub(super) links: Links,
    pub(super) credentials: Credentials,
    /// Has a file for each part of each machine, which says what the part does.
    switches: PathBuf,
    /// The libraries that read these files. A machine without one has parts that do not fail.
    libraries: Vec<(Part, String)>,
}

impl Machines {
    pub(super) fn can_fail(&self, part: Part) -> bool {
        self.libraries.iter().any(|(has, _)| *has == part)
    }

    /// Tells a part of a member's machine what to do.
    pub(super) fn set(&self, part: Part, member: usize, state: &str) {
        let file = self.switches.join(format!("{part:?}-{}", member + 1));
        fs::write(file, state).expect("there is room");
    }
}

/// Starts a cluster whose members reach each other through `Links`, with TLS.
pub(super) fn start(members: usize) -> (Cluster, Machines) {
    let credentials = Credentials::make("nemesis");
    let mut flags = credentials.flags();
    flags.push("--allow-plain=clients".into());
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let mut cluster = Cluster::prepare(members, &flags);
    cluster.use_default_timers();
    let real = (0..members).map(|number| cluster.member(number).http.clone());
    let links = Links::open(real.collect());
    cluster.set_addresses(&links.addresses);

    let switches = cluster.folder().join("switches");
    fs::create_dir_all(&switches).expect("there is room");
    let parts = [
        (Part::Clock, "OTTERKEEPER_FAKETIME"),
        (Part::Disk, "OTTERKEEPER_BAD_DISK"),
    ];
    let machines = Machines {
        links,
        credentials,
        switches,
        libraries: parts
            .into_iter()
            .filter_map(|(part, library)| Some((part, env::var(library).ok()?)))
            .collect(),
    };
    for member in 0..members {
        machines.set(Part::Clock, member, "+0");
        machines.set(Part::Disk, member, "healthy");
    }
    let libraries = machines.libraries.iter();
    let libraries: Vec<&str> = libraries.map(|(_, library)| &**library).collect();
    let switch = |part: Part| {
        let file = machines.switches.join(format!("{part:?}-{{id}}"));
        file.display().to_string()
    };
    for (name, value) in [
        ("LD_PRELOAD", libraries.join(":")),
        ("OTTERKEEPER_DISK", switch(Part::Disk)),
        ("FAKETIME_TIMESTAMP_FILE", switch(Part::Clock)),
        ("FAKETIME_CACHE_DURATION", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        ("DONT_FAKE_MONOTONIC", "1".into()),
    ] {
        cluster.set_variable(name, &value);
    }
    cluster.run_all();
    cluster.wait_all();
    (cluster, machines)
}
