//! What the files of a systemd service say: what it runs, and whether it can start.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use super::OUR_UNIT;

/// The folders of unit files, highest precedence first.
const FOLDERS: [&str; 5] = [
    "etc/systemd/system",
    "run/systemd/system",
    "usr/local/lib/systemd/system",
    "usr/lib/systemd/system",
    "lib/systemd/system",
];
/// systemd makes a service of each script here.
const INIT_SCRIPTS: &str = "etc/init.d";
/// The name that the manual and most packages use.
pub(crate) const ZOOKEEPER_UNIT: &str = "zookeeper.service";
/// ZooKeeper's own script, Kafka's, and the main classes.
const LAUNCHERS: [&str; 4] = [
    "zkServer",
    "zookeeper-server-start",
    "QuorumPeerMain",
    "ZooKeeperServerMain",
];
const SCRIPT_BYTES: u64 = 64 << 10;

pub(crate) struct UnitFile {
    pub(crate) name: String,
    /// The file that the name leads to, which differs for an alias or a masked unit.
    target: PathBuf,
    /// With its drop-ins.
    text: String,
    root: PathBuf,
}

impl UnitFile {
    /// The service with this name on the system whose files are below `root`.
    pub(crate) fn read(root: &Path, name: &str) -> Option<Self> {
        let stem = name.strip_suffix(".service")?;
        let template = stem
            .split_once('@')
            .map(|(base, _)| format!("{base}@.service"));
        let names = [Some(name), template.as_deref()].into_iter().flatten();
        let mut files = names.flat_map(|name| FOLDERS.map(|folder| root.join(folder).join(name)));
        let (target, mut text) = match files.find_map(|file| file.canonicalize().ok()) {
            Some(file) => (file.clone(), fs::read_to_string(file).unwrap_or_default()),
            None => (
                root.join(INIT_SCRIPTS).join(stem).canonicalize().ok()?,
                format!("ExecStart=/{INIT_SCRIPTS}/{stem}"),
            ),
        };
        let mut drop_ins = BTreeMap::new();
        for folder in FOLDERS.map(|folder| root.join(folder).join(format!("{name}.d"))) {
            for file in names_in(&folder).filter(|file| file.ends_with(".conf")) {
                drop_ins.entry(file.clone()).or_insert(folder.join(file));
            }
        }
        for drop_in in drop_ins.values().flat_map(fs::read_to_string) {
            text = format!("{text}\n{drop_in}");
        }
        Some(Self {
            name: name.to_owned(),
            target,
            text: text.replace("\\\n", " "),
            root: root.to_owned(),
        })
    }

    /// The services that are named after ZooKeeper and run it.
    pub(crate) fn of_zookeeper(root: &Path) -> Vec<Self> {
        let units = FOLDERS
            .iter()
            .flat_map(|folder| names_in(&root.join(folder)));
        let scripts = names_in(&root.join(INIT_SCRIPTS)).map(|script| script + ".service");
        let mut names = BTreeSet::from_iter(units.chain(scripts));
        names.retain(|name| name.contains("zookeeper") || name.starts_with("zk"));
        // A template cannot start by itself.
        names.retain(|name| !name.contains("@."));
        let mut units = Vec::from_iter(names.iter().filter_map(|name| Self::read(root, name)));
        units.retain(|unit| {
            let runs_launcher = || LAUNCHERS.iter().any(|launcher| unit.runs(launcher));
            (unit.name == ZOOKEEPER_UNIT || runs_launcher()) && !unit.runs_otterkeeper()
        });
        units
    }

    /// Whether this is another name for our own unit.
    pub(crate) fn is_ours(&self) -> bool {
        self.target.ends_with(OUR_UNIT)
    }

    pub(crate) fn runs_otterkeeper(&self) -> bool {
        self.is_ours() || self.runs("otterkeeper")
    }

    /// Whether it is masked, or has a condition that a path must not exist although it does.
    pub(crate) fn is_blocked(&self) -> bool {
        let stem = self.name.trim_end_matches(".service");
        let conditions = self.values("ConditionPathExists").into_iter();
        let mut forbidden = conditions.filter_map(|condition| condition.strip_prefix('!'));
        self.target == Path::new("/dev/null")
            || forbidden.any(|path| Path::new(&path.replace("%N", stem)).exists())
    }

    /// Whether its command mentions a program: directly, through a link, or in a script.
    fn runs(&self, program: &str) -> bool {
        let commands = self.values("ExecStart").into_iter();
        let mut words = commands.flat_map(|command| command.split([' ', '"', '\'']));
        words.any(|word| {
            let path = word.trim_start_matches(['-', '@', ':', '+', '!']);
            let file = path.strip_prefix('/').map(|path| self.root.join(path));
            word.contains(program) || file.is_some_and(|file| leads_to(&file, program))
        })
    }

    /// The last value of a key, which overrides earlier ones.
    pub(crate) fn value(&self, key: &str) -> Option<&str> {
        self.values(key).pop()
    }

    /// The values of a list, which an empty one resets.
    fn values(&self, key: &str) -> Vec<&str> {
        let pairs = self.text.lines().filter_map(|line| line.split_once('='));
        let mut values = Vec::new();
        for (_, value) in pairs.filter(|(name, _)| name.trim() == key) {
            match value.trim() {
                "" => values.clear(),
                value => values.push(value),
            }
        }
        values
    }
}

/// Whether a file is that program, or a script that mentions it outside of comments.
fn leads_to(file: &Path, program: &str) -> bool {
    // A command may also name a device or a pipe, which must not be opened.
    let Some(file) = file.canonicalize().ok().filter(|file| file.is_file()) else {
        return false;
    };
    let mut bytes = Vec::new();
    let read = File::open(&file).and_then(|file| file.take(SCRIPT_BYTES).read_to_end(&mut bytes));
    let text = String::from_utf8_lossy(&bytes);
    let mut code = text.lines().filter(|line| !line.trim().starts_with('#'));
    file.ends_with(program)
        || read.is_ok() && text.starts_with("#!") && code.any(|line| line.contains(program))
}

fn names_in(folder: &Path) -> impl Iterator<Item = String> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.flat_map(|entry| entry.file_name().into_string())
}
