//! The server's logins in a JAAS file: a keytab, or users for DIGEST-MD5 as in
//! `Server { MODULE required user_NAME="PASSWORD"; };`.

use std::path::Path;

use super::draft::{Draft, Entry};
use super::{kerberos, latin1};

/// The system property that names the file.
pub(super) const PROPERTY: &str = "java.security.auth.login.config";
/// Login modules that do nothing but carry the users.
const WITH_PASSWORDS: [&str; 2] = [".DigestLoginModule", ".PlainLoginModule"];
const WITH_KEYTAB: &str = ".Krb5LoginModule";

#[derive(PartialEq, Eq)]
enum Token {
    Text(String),
    Sign(char),
}

struct Module {
    section: String,
    class: String,
    options: Vec<(String, String)>,
}

/// The path in a value of [`PROPERTY`].
pub(super) fn path_in(value: &str) -> &str {
    // A second equals sign tells Java to read no other file.
    let path = value.trim_start_matches('=');
    path.strip_prefix("file:").unwrap_or(path)
}

pub(super) fn translate(draft: &mut Draft) {
    let Some(file) = draft.take(PROPERTY) else {
        return;
    };
    let section = draft.take("sasl.serverconfig");
    let section = section.map_or("Server".into(), |entry| entry.value);
    let path = path_in(&file.value);
    let text = match latin1::read(Path::new(path)) {
        Ok(text) => text,
        Err(error) => return draft.refuse(&file, format_args!("is not usable: {error:#}")),
    };
    let Some(mut modules) = tokens(&text).as_deref().and_then(modules) else {
        return draft.refuse(
            &file,
            format_args!("refers to {path}, which is not a JAAS file"),
        );
    };
    modules.retain(|module| module.section == section);
    if modules.is_empty() {
        let why = format_args!("has no effect: {path} has no section {section}");
        draft.note(&file, why);
    }
    let uses_kerberos = modules
        .iter()
        .any(|module| module.class.ends_with(WITH_KEYTAB));
    for Module { class, options, .. } in modules {
        if class.ends_with(WITH_KEYTAB) {
            kerberos::add_keytab(draft, &file, &options);
        } else if !WITH_PASSWORDS.iter().any(|end| class.ends_with(end)) {
            let why =
                "custom logins are not supported, so use Kerberos, DIGEST-MD5 or certificates";
            draft.refuse(&file, format_args!("uses {class} in {path}: {why}"));
        }
        for (option, password) in options {
            match option.strip_prefix("user_") {
                Some(name) if uses_kerberos => draft.note(
                    &file,
                    format_args!("defines the user {name}, which ZooKeeper ignores when Kerberos is configured: see --sasl-user"),
                ),
                Some(name) if password.contains("${") => draft.refuse(
                    &file,
                    format_args!("reads the password for {name} from a property: use a literal value"),
                ),
                Some(name) => add_user(draft, &file, name, &password),
                None => {}
            }
        }
    }
}

pub(super) fn add_user(draft: &mut Draft, source: &Entry, name: &str, password: &str) {
    // In `--sasl-user`, these would name a file or begin the password.
    if name.is_empty() || name.starts_with('@') || name.contains([':', '"', '\\']) {
        let why =
            format_args!("defines the user {name:?}, whose name is not supported: rename the user");
        return draft.refuse(source, why);
    }
    if name == "super" {
        let why =
            "defines the user super, which has no special privileges here: see --sasl-super-user";
        draft.note(source, why);
    }
    draft.push("sasl-user", format_args!("{name}:{password}"));
}

/// `None` if a quotation or a comment does not end.
fn tokens(mut rest: &str) -> Option<Vec<Token>> {
    const SIGNS: [char; 4] = ['{', '}', ';', '='];
    let mut tokens = Vec::new();
    loop {
        rest = rest.trim_start();
        let mut characters = rest.chars();
        let Some(first) = characters.next() else {
            return Some(tokens);
        };
        rest = if let Some(comment) = rest.strip_prefix("/*") {
            comment.split_once("*/")?.1
        } else if first == '/' {
            rest.split_once('\n').map_or("", |(_, rest)| rest)
        } else if SIGNS.contains(&first) {
            tokens.push(Token::Sign(first));
            characters.as_str()
        } else if first == '"' || first == '\'' {
            let mut text = String::new();
            loop {
                text.push(match characters.next()? {
                    '\\' => match characters.next()? {
                        'n' => '\n',
                        'r' => '\r',
                        't' => '\t',
                        other => other,
                    },
                    next if next == first => break,
                    next => next,
                });
            }
            tokens.push(Token::Text(text));
            characters.as_str()
        } else {
            let ends = |next: char| next.is_whitespace() || next == '/' || SIGNS.contains(&next);
            let (word, rest) = rest.split_at(rest.find(ends).unwrap_or(rest.len()));
            tokens.push(Token::Text(word.to_owned()));
            rest
        };
    }
}

fn modules(mut tokens: &[Token]) -> Option<Vec<Module>> {
    use Token::{Sign, Text};
    let mut modules = Vec::new();
    while let [Text(section), Sign('{'), rest @ ..] = tokens {
        tokens = rest;
        while let [Text(class), Text(_), rest @ ..] = tokens {
            tokens = rest;
            let mut options = Vec::new();
            while let [Text(name), Sign('='), Text(value), rest @ ..] = tokens {
                options.push((name.clone(), value.clone()));
                tokens = rest;
            }
            tokens = tokens.strip_prefix(&[Sign(';')])?;
            modules.push(Module {
                section: section.clone(),
                class: class.clone(),
                options,
            });
        }
        tokens = tokens.strip_prefix(&[Sign('}'), Sign(';')])?;
    }
    tokens.is_empty().then_some(modules)
}
