//! What a running ZooKeeper process adds to its settings file: flags, and its version's defaults.

use std::fs;
use std::path::PathBuf;

use super::draft::{Draft, Entry};
use super::launchers::{OF_JAVA, words};
use crate::api::zookeeper::four_letter_words::Allowed;
use crate::os::java_process::JavaProcess;

const WHITELIST: &str = "4lw.commands.whitelist";
/// What 3.4 answers by default. Before 3.4.10, it also answered `wchc` and `wchp`.
const WORDS_OF_3_4: &str = "conf,cons,crst,dump,envi,isro,mntr,ruok,srst,srvr,stat,wchs";

pub(crate) struct Running {
    pub(crate) process: JavaProcess,
    /// The settings file that it was started with.
    pub(crate) file: PathBuf,
    pub(crate) version: Option<[u32; 3]>,
    /// The four-letter words that it was seen to answer.
    pub(crate) words: Vec<&'static str>,
    pub(super) flags: Vec<Entry>,
}

impl Running {
    /// # Errors
    /// If some of its flags cannot be read.
    pub(crate) fn new(process: JavaProcess, file: PathBuf) -> Result<Self, String> {
        let origin = format!("process {}", process.pid);
        let [first, second, last] =
            OF_JAVA.map(|name| words(process.variables.get(name).map_or("", |it| it), true));
        let mut flags = Vec::new();
        for flag in [first, second, process.arguments.clone(), last].concat() {
            let named = flag.strip_prefix("-XX:VMOptionsFile=");
            let Some(path) = named.or(flag.strip_prefix('@')) else {
                flags.push(flag);
                continue;
            };
            let unreadable = || format!("the flags of {origin} in {path} cannot be read");
            let text = fs::read_to_string(process.resolve(path)).map_err(|_| unreadable())?;
            for line in text.lines().filter(|it| !it.trim_start().starts_with('#')) {
                if line.contains(['\\', '#']) {
                    return Err(unreadable());
                }
                flags.extend(words(line, true));
            }
        }
        let entry = |flag: &String| Entry::new("the command line", flag, &origin);
        Ok(Self {
            flags: flags.iter().map(entry).collect(),
            process,
            file,
            version: None,
            words: Vec::new(),
        })
    }

    /// Whether the process may be running with an earlier version of its file.
    pub(crate) fn is_file_newer(&self) -> bool {
        let modified = fs::metadata(&self.file).and_then(|it| it.modified());
        modified.is_ok_and(|it| it > self.process.started)
    }

    /// Adds the keys that make ZooKeeper 3.9 behave as this process does.
    pub(super) fn amend(&self, draft: &mut Draft) {
        let origin = format!("process {}", self.process.pid);
        let mut list = match (self.version, draft.take(WHITELIST)) {
            (Some([3, 4, ..10] | [3, 5, ..3]), _) => format!("{WORDS_OF_3_4},wchc,wchp"),
            (_, Some(listed)) => listed.value,
            (Some([3, 4, _]), None) => WORDS_OF_3_4.into(),
            (_, None) => "srvr".into(),
        };
        for word in &self.words {
            if !Allowed::parse(&list).has(word) {
                list = format!("{list},{word}");
            }
        }
        draft.add(Entry::new(WHITELIST, &list, &origin));

        // 3.4 has no AdminServer, and later versions do without it if they lack Jetty.
        let mut port = Some(8080);
        if let Some(entry) = draft.take("admin.serverPort") {
            port = entry.value.parse().ok();
            draft.add(entry);
        }
        if port.is_some_and(|port| port != 0 && !self.process.listens_on(port)) {
            draft.add(Entry::new("admin.enableServer", "false", &origin));
        }
    }
}
