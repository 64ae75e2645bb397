//! What a rule is, and the assertions that run one on this repository and on planted violations.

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
        (self.rule)(&Repository::new(files.collect()))
    }

    #[track_caller]
    pub(super) fn accepts(&self, path: &str, text: &str) {
        assert_eq!(self.run(path, text), [""; 0], "{text}");
    }

    /// The rule complains once, at this line of `violation` and in these words, whatever precedes it in the file.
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
