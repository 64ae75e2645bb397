//! The flags that reach Java: from its own variables, and through `zkServer.sh`, Debian's init
//! script or Kafka's launcher.

use std::path::{Path, PathBuf, absolute};

use super::draft::{Draft, Entry};
use super::latin1;
use super::shell::Shell;

/// The scripts of `zkServer.sh`, in its order.
pub(super) const SCRIPTS: [&str; 2] = ["zookeeper-env.sh", "java.env"];
/// Java applies the first two before its command line, and the last one after it.
pub(super) const OF_JAVA: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
const OF_ZOOKEEPER: [&str; 2] = ["SERVER_JVMFLAGS", "JVMFLAGS"];
const OF_KAFKA: [&str; 6] = [
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_OPTS",
    "EXTRA_ARGS",
];
/// The prefixes of the flags that must not be overlooked.
const RELEVANT: [&str; 4] = [
    "-Dzookeeper.",
    "-Djute.",
    "-Djava.security.auth.",
    "-Djava.security.krb5.",
];
const NO_AUTOCREATE: &str = "ZOO_DATADIR_AUTOCREATE_DISABLE";

/// Each flag as the value of its variable. Later ones take precedence.
pub(super) fn flags(draft: &mut Draft, zoo_cfg: &Path) -> anyhow::Result<Vec<Entry>> {
    let folder = match draft.variable("ZOOCFGDIR") {
        Some(folder) => absolute(folder)?,
        None => absolute(zoo_cfg)?.with_file_name("").components().collect(),
    };
    let (mut scripts, mut names) = (Vec::new(), OF_JAVA[..2].to_vec());
    if folder.join("environment").is_file() {
        scripts.push(folder.join("environment"));
        scripts.extend(
            folder
                .ancestors()
                .nth(2)
                .map(|etc| etc.join("default/zookeeper")),
        );
        names.push("JAVA_OPTS");
    }
    if zoo_cfg
        .extension()
        .is_some_and(|extension| extension == "properties")
    {
        names.extend(OF_KAFKA);
    }
    scripts.extend(SCRIPTS.map(|name| folder.join(name)));
    names.extend(OF_ZOOKEEPER.into_iter().chain([OF_JAVA[2]]));
    let shell = follow(draft, &folder, &scripts)?;

    let mut flags = Vec::new();
    if shell
        .values
        .get(NO_AUTOCREATE)
        .is_some_and(|value| !value.is_empty())
    {
        flags.push(Entry::new(
            NO_AUTOCREATE,
            "-Dzookeeper.datadir.autocreate=false",
            NO_AUTOCREATE,
        ));
    }
    names.retain(|name| {
        !draft.is_ignored(name) && (!OF_JAVA.contains(name) || shell.exported.contains(*name))
    });
    flags.extend(names.into_iter().flat_map(|name| split(&shell, name)));
    refuse_others(draft, &shell, &flags);
    Ok(flags)
}

/// Only Java honours quotes. A shell splits the value of a variable at every blank.
pub(super) fn words(text: &str, honours_quotes: bool) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    for next in text.chars() {
        match (next, quote) {
            _ if quote == Some(next) => quote = None,
            ('"' | '\'', None) if honours_quotes => quote = Some(next),
            (' ' | '\t' | '\n', None) => words.push(core::mem::take(&mut word)),
            _ => word.push(next),
        }
    }
    words.push(word);
    words
}

fn split(shell: &Shell, name: &str) -> Vec<Entry> {
    let origin = shell.origins.get(name).map_or(name, String::as_str);
    let text = shell.values.get(name).map_or("", String::as_str);
    words(text, OF_JAVA.contains(&name))
        .iter()
        .map(|word| Entry::new(name, word, origin))
        .collect()
}

/// It is unknown whether ZooKeeper got the flags in any other variable, and either guess could let
/// someone in.
fn refuse_others(draft: &mut Draft, shell: &Shell, counted: &[Entry]) {
    let is_missed = |flag: &Entry| {
        RELEVANT
            .iter()
            .any(|relevant| flag.value.contains(relevant))
            && !counted.iter().any(|known| {
                known.value.starts_with("-D")
                    && flag
                        .value
                        .trim_end_matches(['"', '\''])
                        .ends_with(known.value.trim_end_matches(['"', '\'']))
            })
    };
    let outer = Shell::new(draft.around.variables.clone());
    for name in OF_ZOOKEEPER
        .into_iter()
        .filter(|name| shell.origins.contains_key(*name))
    {
        if !draft.is_ignored(name)
            && let Some(flag) = split(&outer, name).into_iter().find(is_missed)
        {
            let origin = &shell.origins[name];
            draft.refuse_unless_inherited(&flag, format_args!("has flags for ZooKeeper that {origin} overwrites: move them there, or unset the \
             variable"));
        }
    }
    for name in shell
        .values
        .keys()
        .filter(|name| *name != "CLIENT_JVMFLAGS")
    {
        let can_reach_java = shell.exported.contains(name) || OF_JAVA.contains(&&**name);
        if can_reach_java
            && !draft.is_ignored(name)
            && let Some(flag) = split(shell, name).into_iter().find(is_missed)
        {
            draft.refuse_unless_inherited(
                &flag,
                "has flags for ZooKeeper that are not applied: if it ran with them, copy them \
             into SERVER_JVMFLAGS; otherwise ignore this variable",
            );
        }
    }
}

fn follow(draft: &mut Draft, folder: &Path, scripts: &[PathBuf]) -> anyhow::Result<Shell> {
    let mut shell = Shell::new(draft.around.variables.clone());
    let mut preset = |name: &str, path: &Path| {
        shell
            .values
            .entry(name.into())
            .or_insert(path.display().to_string());
    };
    preset("ZOOCFGDIR", folder);
    let beside =
        Some(folder.with_file_name("bin")).filter(|folder| folder.join("zkServer.sh").exists());
    if let Some(bin) = draft.variable("ZOOBINDIR").map(PathBuf::from).or(beside) {
        preset("ZOOBINDIR", &bin);
        preset("ZOOKEEPER_PREFIX", &bin.join(".."));
    }
    for path in scripts {
        let (name, file) = (
            path.file_name().unwrap_or_default().to_string_lossy(),
            path.display().to_string(),
        );
        if draft.is_ignored(&name) {
            if latin1::read(path)
                .is_ok_and(|text| RELEVANT.iter().any(|relevant| text.contains(relevant)))
            {
                draft.differs(format_args!(
                    "the flags for ZooKeeper in {file} are ignored"
                ));
            }
            continue;
        }
        let Some(script) = latin1::read_if_present(path)? else {
            continue;
        };
        let mut lenient = shell.clone();
        let mut outcome = shell.follow(&script, &file);
        if draft.predecessor.is_inherited && SCRIPTS.contains(&&*name) {
            outcome = lenient.follow_leniently(&script, &file);
            if OF_ZOOKEEPER
                .iter()
                .any(|name| lenient.values.get(*name) != shell.values.get(*name))
            {
                draft.note(
                    &Entry::new(&name, "", &file),
                    "is read as 0.1.2 read it, unlike a shell: use plain assignments with single \
                 quotes",
                );
            }
            shell.values = lenient.values;
        }
        if let Err(line) = outcome {
            draft.refuse(
                &Entry::new(&name, "", &format!("{file}:{line}")),
                "runs other code, has Windows line endings, or uses unsupported syntax: \
                 change that line, or copy all its flags into SERVER_JVMFLAGS and ignore the \
                 script",
            );
        }
    }
    Ok(shell)
}
