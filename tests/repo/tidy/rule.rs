//! What a rule is, and the assertions that run one on this repository and on planted violations.

use std::collections::BTreeMap;

use super::repository::Repository;

pub(super) type Rule = fn(&Repository) -> Vec<Complaint>;

/// A violation, as `path:line: what is wrong`.
pub(super) type Complaint = String;

/// What may precede a violation without hiding it.
const PREAMBLES: [&str; 4] = [
    "",
    "#[cfg(test)]\nmod tests;\n",
    "#[cfg(test)]\nmod tests {\n    const BRACES: (char, &str) = ('{', \"{\");\n}\n",
    "/* \" */\nconst BACKSLASH: &[u8] = br\"\\\";\n",
];

/// The packages of every made-up repository: folder and name.
const MEMBERS: [(&str, &str); 9] = [
    ("core", "otterkeeper-core"),
    ("core/protocol", "otterkeeper-protocol"),
    ("core/node", "otterkeeper-node"),
    ("core/sim", "otterkeeper-sim"),
    ("native", "otterkeeper"),
    ("native/server", "otterkeeper-server"),
    ("native/client", "otterkeeper-client"),
    ("web", "otterkeeper-web"),
    ("web/model", "otterkeeper-web-model"),
];

/// The path and text of a made-up package's manifest, which ends with `rest`.
pub(super) fn manifest(name: &str, rest: &str) -> (String, String) {
    let member = MEMBERS.iter().find(|member| member.1 == name);
    let (folder, _) = member.expect("it is one of the members");
    let text = format!("[package]\nname = \"{name}\"\n{rest}");
    (format!("{folder}/Cargo.toml"), text)
}

pub(super) fn complaint(path: &str, line: usize, text: &str) -> Complaint {
    format!("{path}:{line}: {text}")
}

#[track_caller]
pub(super) fn assert_holds(rule: Rule) {
    let complaints = rule(&Repository::read());
    assert!(complaints.is_empty(), "\n{}", complaints.join("\n"));
}

/// A rule and a made-up repository in which to plant one more file.
pub(super) struct Trial<'a> {
    pub(super) rule: Rule,
    pub(super) beside: &'a [(&'a str, &'a str)],
}

impl Trial<'_> {
    pub(super) fn run(&self, path: &str, text: &str) -> Vec<Complaint> {
        let files = self.beside.iter().copied().chain([(path, text)]);
        let files = files.map(|(path, text)| (path.to_owned(), text.to_owned()));
        let members = format!(
            "[workspace]\nmembers = {:?}",
            MEMBERS.map(|member| member.0)
        );
        let mut all = BTreeMap::from(MEMBERS.map(|(_, name)| manifest(name, "")));
        all.insert("Cargo.toml".to_owned(), members);
        all.extend(files);
        (self.rule)(&Repository::new(all))
    }

    #[track_caller]
    pub(super) fn accepts(&self, path: &str, text: &str) {
        assert_eq!(self.run(path, text), [""; 0], "{text}");
    }

    /// The rule complains once, at this line of `violation` and in these words, whatever precedes
    /// it in the file.
    #[track_caller]
    pub(super) fn catches(&self, path: &str, violation: &str, line: usize, words: &str) {
        for preamble in PREAMBLES {
            let text = format!("//! Planted.\n{preamble}{violation}");
            let place = complaint(path, 1 + preamble.lines().count() + line, "");
            let found = self.run(path, &text);
            assert!(
                matches!(&found[..], [one] if one.starts_with(&place) && one.contains(words)),
                "expected {place}{words}, found {found:?} in:\n{text}"
            );
        }
    }
}
