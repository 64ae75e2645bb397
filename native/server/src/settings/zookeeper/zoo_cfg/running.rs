//! What a running ZooKeeper process adds to its settings file: flags, and its version's defaults.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use super::draft::{Draft, Entry};
use super::launchers::{OF_JAVA, words};
use super::placement::Placement;
use super::{argument_file, jaas};
use crate::api::zookeeper::four_letter_words::Allowed;
use crate::os::process::ServerProcess;

const WHITELIST: &str = "4lw.commands.whitelist";
/// What 3.4 answers by default. Before 3.4.10, it also answered `wchc` and `wchp`.
const WORDS_OF_3_4: &str = "conf,cons,crst,dump,envi,isro,mntr,ruok,srst,srvr,stat,wchs";

pub(crate) struct Running {
    pub(crate) process: ServerProcess,
    /// The settings file that it was started with, as it names it.
    pub(crate) name: String,
    /// Where the check reads that file.
    pub(crate) file: PathBuf,
    pub(crate) placement: Placement,
    pub(crate) version: Option<[u32; 3]>,
    /// The four-letter words that it was seen to answer.
    pub(crate) words: Vec<&'static str>,
    /// Why it may have other flags or logins than those that were read.
    pub(crate) doubts: Vec<String>,
    pub(super) flags: Vec<Entry>,
}

/// The arguments of a process, with those in the files that they name.
struct Arguments<'a> {
    process: &'a ServerProcess,
    doubts: Vec<String>,
}

impl<'a> Arguments<'a> {
    fn new(process: &'a ServerProcess) -> Self {
        let doubts = Vec::new();
        Self { process, doubts }
    }

    /// Replaces each argument that begins with `prefix` by those in the file that it names.
    fn expand(
        &mut self,
        arguments: &[String],
        prefix: &str,
        parse: fn(&str) -> Vec<String>,
    ) -> Vec<String> {
        let mut all = Vec::new();
        for argument in arguments {
            let Some(path) = argument.strip_prefix(prefix) else {
                all.push(argument.clone());
                continue;
            };
            match fs::read(self.process.resolve(path)) {
                Ok(bytes) => {
                    self.check_age("argument file", path);
                    all.extend(parse(&String::from_utf8_lossy(&bytes)));
                }
                Err(error) => self
                    .doubts
                    .push(format!("the argument file {path} cannot be read: {error}")),
            }
        }
        all
    }

    fn command_line(&mut self) -> Vec<String> {
        self.expand(&self.process.arguments, "@", argument_file::parse)
    }

    fn check_age(&mut self, kind: &str, path: &str) {
        if self.process.predates(&self.process.resolve(path)) {
            let doubt = format!("the {kind} {path} has changed since ZooKeeper started");
            self.doubts.push(doubt);
        }
    }
}

impl Running {
    /// The settings file of a process, which every launcher passes as the last argument.
    pub(crate) fn settings_file(process: &ServerProcess) -> Option<String> {
        let last = Arguments::new(process).command_line().pop();
        last.filter(|argument| !argument.ends_with(".jar") && process.resolve(argument).is_file())
    }

    /// `conf` is the server's answer to that word, if it has one.
    ///
    /// # Errors
    /// If its settings file cannot be read.
    pub(crate) fn new(process: ServerProcess, conf: &str) -> Result<Self, String> {
        let origin = format!("process {}", process.pid);
        let name = Self::settings_file(&process)
            .ok_or_else(|| format!("{origin} names no settings file that exists"))?;
        let [first, second, last] =
            OF_JAVA.map(|name| words(process.variables.get(name).map_or("", |value| value), true));
        let mut arguments = Arguments::new(&process);
        let second = arguments.expand(&second, "@", argument_file::parse);
        let flags = [first, second, arguments.command_line(), last].concat();
        let flags = arguments.expand(&flags, "-XX:VMOptionsFile=", |text| {
            text.lines().flat_map(|line| words(line, true)).collect()
        });
        let property = format!("-D{}=", jaas::PROPERTY);
        if let Some(value) = flags
            .iter()
            .rev()
            .find_map(|flag| flag.strip_prefix(&property))
        {
            arguments.check_age("JAAS file", jaas::path_in(value));
        }
        let entry = |flag: &String| Entry::new("the command line", flag, &origin);
        Ok(Self {
            flags: flags.iter().map(entry).collect(),
            doubts: arguments.doubts,
            placement: Placement::read(&process, &name, conf)?,
            file: process.resolve(&name),
            name,
            process,
            version: None,
            words: Vec::new(),
        })
    }

    /// The ports that stay the same when it restarts, each with its purpose if that is evident.
    /// The others were chosen by the system, as JMX does for its internal ones.
    pub(crate) fn fixed_ports(&self) -> BTreeMap<u16, Option<&'static str>> {
        let ports = self.process.sockets.iter().filter_map(|socket| {
            let (port, number) = (socket.port(), socket.port().to_string());
            let names_it = |text: &&String| {
                let mut numbers = text.split(|letter: char| !letter.is_ascii_digit());
                numbers.any(|digits| digits == number)
            };
            let flag = self.flags.iter().map(|flag| &flag.value).find(names_it);
            let purpose = match flag {
                _ if self.placement.election_port == Some(port) => Some("elections"),
                Some(flag) if flag.starts_with("-Dcom.sun.management.jmxremote") => Some("JMX"),
                Some(flag) if flag.starts_with("-javaagent:") => Some("a Java agent"),
                _ => None,
            };
            let is_named = flag
                .or(self.placement.values.iter().find(names_it))
                .is_some();
            (is_named || !self.process.ephemeral_ports.contains(&port)).then_some((port, purpose))
        });
        ports.collect()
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
