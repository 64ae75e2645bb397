//! The machines of a ZooKeeper ensemble that has been stopped, each with its `zoo.cfg` and its
//! files.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use otterkeeper_rig::wire::op::{CREATE, SET_ACL};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Member, Process, http, serve_zoo_cfg, temp_folder, wait_until, wait_until_async,
};
use tempfile::TempDir;
use tokio::runtime::Builder;
use zookeeper_client::{Acls, Client, CreateMode, Error};

use crate::zookeeper::foreign::secured;

/// ZooKeeper preallocates its logs.
const LOG_BYTES: usize = 4_096;

pub(super) const fn zxid(epoch: u64, count: u64) -> u64 {
    epoch << 32 | count
}

fn int(number: i32) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}

fn buffer(bytes: &[u8]) -> Vec<u8> {
    [&int(bytes.len() as i32), bytes].concat()
}

/// A list that gives one identity all permissions.
fn acl(scheme: &str, id: &str) -> Vec<u8> {
    [
        int(1),
        int(31),
        buffer(scheme.as_bytes()),
        buffer(id.as_bytes()),
    ]
    .concat()
}

/// Servers are numbered from 1, and the voters come first.
pub(super) struct Site {
    folder: TempDir,
    credentials: Credentials,
    members: Vec<Member>,
}

impl Site {
    pub(super) fn new(voters: usize, observers: usize) -> Self {
        let count = voters + observers;
        let folder = temp_folder();
        let site = Self {
            members: (1..=count as u64)
                .map(|id| Member::new(id, folder.path()))
                .collect(),
            folder,
            credentials: Credentials::make("swap"),
        };
        let line = |id| {
            let role = if voters < id { ":observer" } else { "" };
            format!("server.{id}={}:3888{role}\n", site.quorum(id))
        };
        let lines: String = (1..=count).filter(|_| 1 < count).map(line).collect();
        for id in 1..=count {
            let [data, logs] = ["data", "logs"].map(|name| site.path(id, name));
            for directory in [&data, &logs] {
                fs::create_dir_all(directory.join("version-2")).expect("there is room");
            }
            let member = &site.members[id - 1];
            let (logs, tls) = (logs.display(), site.credentials.zoo_cfg());
            member.configure(&format!(
                "dataLogDir={logs}\n{}{lines}{tls}",
                member.client_lines()
            ));
        }
        site
    }

    pub(super) fn path(&self, id: usize, name: &str) -> PathBuf {
        self.folder.path().join(id.to_string()).join(name)
    }

    pub(super) fn cfg(&self, id: usize) -> PathBuf {
        self.path(id, "zoo.cfg")
    }

    pub(super) fn log_dir(&self, id: usize) -> PathBuf {
        self.path(id, "logs/version-2")
    }

    pub(super) fn own_dir(&self, id: usize) -> PathBuf {
        self.path(id, "data/otterkeeper")
    }

    pub(super) fn quorum(&self, id: usize) -> String {
        self.members[id - 1].http.clone()
    }

    pub(super) fn clients(&self, id: usize) -> String {
        self.members[id - 1].zk.clone()
    }

    /// Writes a log whose transactions create these znodes.
    pub(super) fn log(&self, id: usize, first: u64, paths: &[&str]) {
        let open = acl("world", "anyone");
        let create = |path: &&str| {
            let fields = [
                buffer(path.as_bytes()),
                int(0),
                open.clone(),
                vec![0],
                int(-1),
            ];
            [int(CREATE), fields.concat()].concat()
        };
        self.write_log(id, first, paths.iter().map(create));
    }

    /// Writes a log whose one transaction gives `/zookeeper/config` to a `digest` user.
    pub(super) fn restrict_config(&self, id: usize, zxid: u64, user: &str) {
        let path = buffer(b"/zookeeper/config");
        let change = [int(SET_ACL), path, acl("digest", user), int(1)];
        self.write_log(id, zxid, [change.concat()]);
    }

    fn write_log(&self, id: usize, first: u64, changes: impl IntoIterator<Item = Vec<u8>>) {
        let mut log = [b"ZKLG".to_vec(), int(2), vec![0; 8]].concat();
        for (zxid, change) in (first..).zip(changes) {
            let transaction = [&[0; 12][..], &zxid.to_be_bytes(), &[0; 8], &change].concat();
            log.extend(u64::from(adler2::adler32_slice(&transaction)).to_be_bytes());
            log.extend(buffer(&transaction));
            log.push(b'B');
        }
        log.resize(LOG_BYTES, 0);
        fs::create_dir_all(self.log_dir(id)).expect("there is room");
        fs::write(self.log_dir(id).join(format!("log.{first:x}")), log).expect("there is room");
    }

    /// Flips a bit in the first transaction of a log.
    pub(super) fn damage(&self, id: usize, first: u64) {
        let file = self.log_dir(id).join(format!("log.{first:x}"));
        let mut log = fs::read(&file).expect("it is there");
        log[40] ^= 1;
        fs::write(file, log).expect("there is room");
    }

    pub(super) fn epoch(&self, id: usize, epoch: u64) {
        let file = self.path(id, "data/version-2/currentEpoch");
        fs::write(file, epoch.to_string()).expect("there is room");
    }

    fn directories(&self, id: usize) -> [PathBuf; 2] {
        [self.path(id, "data/version-2"), self.log_dir(id)]
    }

    /// ZooKeeper's files with their contents.
    pub(super) fn files(&self, id: usize) -> BTreeMap<PathBuf, Vec<u8>> {
        let list = |directory| fs::read_dir(directory).expect("it is there").flatten();
        let entries = self.directories(id).into_iter().flat_map(list);
        let read = |file: PathBuf| (file.clone(), fs::read(file).expect("it is there"));
        entries.map(|entry| read(entry.path())).collect()
    }

    pub(super) fn remove_files(&self, id: usize) {
        for directory in self.directories(id) {
            fs::remove_dir_all(&directory).expect("it is there");
        }
    }

    pub(super) fn start(&self, id: usize) -> Process {
        self.start_with(id, &[])
    }

    pub(super) fn start_with(&self, id: usize, flags: &[&str]) -> Process {
        let mut command = serve_zoo_cfg(&self.cfg(id));
        Process::logged(&format!("server {id}"), command.args(flags))
    }

    pub(super) fn start_all(&self) -> Vec<Process> {
        (1..=self.members.len()).map(|id| self.start(id)).collect()
    }

    pub(super) fn status(&self, id: usize) -> String {
        let (_, body) = http(&self.quorum(id), "GET", "/api/v1/status").expect("it runs");
        body
    }

    /// Repeats a request in new sessions until it succeeds.
    fn ask<T: core::fmt::Debug>(
        &self,
        id: usize,
        request: impl AsyncFn(&Client) -> Result<T, Error>,
    ) -> T {
        let runtime = Builder::new_current_thread().enable_all().build();
        let attempt = async || {
            let connector = secured(&self.credentials).with_fail_eagerly();
            request(&connector.secure_connect(&self.clients(id)).await?).await
        };
        let what = format!("server {id} serves");
        let answer = wait_until_async(&what, attempt, Result::is_ok);
        let answer = runtime.expect("a runtime").block_on(answer);
        answer.expect("it has succeeded")
    }

    /// The names of the znodes at the top, as soon as the server serves.
    pub(super) fn znodes(&self, id: usize) -> Vec<String> {
        let mut names = self.ask(id, async |client| client.list_children("/").await);
        names.retain(|name| name != "zookeeper");
        names.sort();
        names
    }

    pub(super) fn create(&self, id: usize, path: &str) {
        let mode = CreateMode::Persistent.with_acls(Acls::anyone_all());
        self.ask(id, async |client| {
            match client.create(path, b"", &mode).await {
                Ok(_) | Err(Error::NodeExists) => Ok(()),
                Err(error) => Err(error),
            }
        });
    }

    /// Waits until the server knows this many voters and observers.
    #[track_caller]
    pub(super) fn has_members(&self, id: usize, voters: usize, observers: usize) {
        let roles = || {
            let (text, _) = self.ask(id, async |client| client.get_config().await);
            let text = String::from_utf8_lossy(&text).into_owned();
            [":participant", ":observer"].map(|role| text.matches(role).count())
        };
        wait_until("all are members", roles, |roles| {
            *roles == [voters, observers]
        });
    }
}
