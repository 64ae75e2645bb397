//! Stories: each file in `scripts/` is a list of commands, with everything that happened written
//! under `----`. A change of behaviour shows as a change of a story. `OTTERKEEPER_REWRITE=1` writes
//! the files anew; the conditions after `expect` must hold then too.
//! `OTTERKEEPER_SCRIPT=late-append OTTERKEEPER_BUG=TruncateMatchingTail` shows a story with a
//! planted bug.

mod rule;
mod show;
mod stage;

use std::path::PathBuf;
use std::{env, fs};

use otterkeeper_core::config::Flaw;
use otterkeeper_core::scenario::ScriptError;
use otterkeeper_core::sim::Property;

pub(crate) use rule::caught_by_stories;
use stage::Stage;

#[test]
fn stories() {
    let only = env::var("OTTERKEEPER_SCRIPT").ok();
    let rewrite = env::var_os("OTTERKEEPER_REWRITE").is_some();
    let bug = chosen_bug();
    let mut failed = Vec::new();
    for (name, path) in scripts() {
        if only
            .as_ref()
            .is_some_and(|only| !name.contains(only.as_str()))
        {
            continue;
        }
        let text = fs::read_to_string(&path).expect("a script can be read");
        let story = tell(&text, bug);
        if bug.is_some() {
            println!("{}", story.text);
            let messages = story.complaints.iter().map(Complaint::message);
            println!("{name}:\n  {}", messages.collect::<Vec<_>>().join("\n  "));
            continue;
        }
        if !story.complaints.is_empty() {
            let texts: Vec<String> = story.complaints.into_iter().map(|c| c.text).collect();
            println!("{name}: {}", texts.join("\n  "));
            failed.push(name);
            if rewrite {
                fs::write(&path, story.text).expect("a script can be written");
            }
        } else if story.text != text {
            if rewrite {
                fs::write(&path, story.text).expect("a script can be written");
                continue;
            }
            println!("{name} tells another story now; OTTERKEEPER_REWRITE=1 writes it anew:");
            print_difference(&text, &story.text);
            failed.push(name);
        }
    }
    assert!(failed.is_empty(), "failed: {}", failed.join(", "));
}

/// The recorded text is that of the paper's settings. As shipped, a story's conditions must hold.
#[test]
fn stories_hold_as_shipped() {
    let only = env::var("OTTERKEEPER_SCRIPT").unwrap_or_default();
    let mut failed = Vec::new();
    for (name, path) in scripts().iter().filter(|(name, _)| name.contains(&only)) {
        let text = fs::read_to_string(path).expect("a script can be read");
        let story = tell(&as_shipped(&text), chosen_bug());
        if !only.is_empty() {
            println!("{}", story.text);
        }
        if let Some(first) = story.complaints.first() {
            failed.push(format!("{name}: {}", first.text));
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

fn chosen_bug() -> Option<Flaw> {
    let name = env::var("OTTERKEEPER_BUG").ok()?;
    Some(rule::bug_of(&name).expect("OTTERKEEPER_BUG is a known bug"))
}

/// The script on clusters as shipped. A story that needs an option off names it, as in `lean off`.
pub(crate) fn as_shipped(text: &str) -> String {
    let shipped = |line: &str| {
        let mut words: Vec<&str> = line.split(' ').collect();
        if words[0] != "nodes" {
            return line.to_owned() + "\n";
        }
        // The limits follow from the election timeout, and the script's own take precedence.
        let election = words.iter().position(|word| *word == "election");
        let election = election.map_or(Vec::new(), |at| words.drain(at..at + 2).collect());
        words.splice(2..2, election.into_iter().chain(["settings server"]));
        words.join(" ") + "\n"
    };
    text.lines().map(shipped).collect()
}

/// What fails in a script.
pub(crate) fn complaints(text: &str, bug: Option<Flaw>) -> Vec<String> {
    let complaints = tell(text, bug).complaints.into_iter();
    complaints.map(|complaint| complaint.text).collect()
}

/// All stories, by name: the path below `scripts/`, without the extension.
pub(crate) fn scripts() -> Vec<(String, PathBuf)> {
    let root = crate::root().join("tests/scripts");
    let (mut scripts, mut left) = (Vec::new(), vec![root.clone()]);
    while let Some(path) = left.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(path).expect("the folder can be read");
            left.extend(entries.map(|entry| entry.expect("it can be listed").path()));
        } else if path.extension().is_some_and(|extension| extension == "txt") {
            let name = path.strip_prefix(&root).expect("it was found there");
            scripts.push((name.with_extension("").display().to_string(), path));
        }
    }
    scripts.sort();
    scripts
}

struct Story {
    /// The script with everything that happened.
    text: String,
    /// Failures, in the order in which they showed.
    complaints: Vec<Complaint>,
}

/// A failure in a story.
#[derive(Clone)]
pub(crate) struct Complaint {
    pub(crate) by: By,
    /// Events that had happened.
    pub(crate) event: u64,
    pub(crate) text: String,
}

/// What failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum By {
    /// A command of the story could not be carried out.
    Command,
    /// A condition after `expect` does not hold.
    Expect,
    /// A condition after `until` does not come about.
    Until,
    /// The healed cluster does not recover.
    Recovery,
    /// An invariant is broken.
    Invariant(Property),
}

impl Complaint {
    /// The failure as a sentence.
    pub(crate) fn message(&self) -> String {
        match self.by {
            By::Invariant(_) => self.text.clone(),
            by => format!("{}: {}", by.name(), self.text),
        }
    }
}

impl By {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Command => "command",
            Self::Expect => "expect",
            Self::Until => "until",
            Self::Recovery => "liveness",
            Self::Invariant(invariant) => invariant.name(),
        }
    }
}

/// Plays all commands. The comments stay, and everything under `----` is written anew.
fn tell(text: &str, bug: Option<Flaw>) -> Story {
    let mut stage = Stage::new(bug);
    let mut story = String::new();
    let mut complaints = Vec::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        story += line;
        story += "\n";
        if line == "----" {
            while lines.peek().is_some_and(|line| !line.is_empty()) {
                lines.next();
            }
            stage.observe();
            story += &core::mem::take(&mut stage.out);
        } else if !line.is_empty() && !line.starts_with('#') && !rule::is_header(line) {
            let played = stage.play(line);
            complaints.extend(stage.violations());
            let event = stage.events();
            let mut complain = |by, text: String| {
                let text = format!("{line}: {text}");
                complaints.push(Complaint { by, event, text });
            };
            match played {
                Ok(()) => {}
                Err(miss) => {
                    let by = match miss {
                        ScriptError::Command(_) => By::Command,
                        ScriptError::Expect | ScriptError::Digest(_) => By::Expect,
                        ScriptError::Until(_) => By::Until,
                        ScriptError::Recovery(_) => By::Recovery,
                    };
                    complain(by, miss.text());
                }
            }
        }
    }
    Story {
        text: story,
        complaints,
    }
}

fn print_difference(old: &str, new: &str) {
    let (old, new): (Vec<_>, Vec<_>) = (old.lines().collect(), new.lines().collect());
    let same = old
        .iter()
        .zip(&new)
        .take_while(|(old, new)| old == new)
        .count();
    for line in old.iter().skip(same.saturating_sub(2)).take(8) {
        println!("  - {line}");
    }
    for line in new.iter().skip(same.saturating_sub(2)).take(8) {
        println!("  + {line}");
    }
}
