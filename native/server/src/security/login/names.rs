//! Turns Kerberos principals into SASL identities, by the rules of ZooKeeper's `auth_to_local`.

use core::str::FromStr;

use regex_lite::Regex;

/// ZooKeeper's grammar of one rule.
const RULE: &str =
    r"^\s*(?:DEFAULT|RULE:\[(\d*):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?)";

#[derive(Clone, Default, Debug)]
pub(crate) struct Naming {
    pub(crate) rules: Rules,
    pub(crate) removes_host: bool,
    pub(crate) removes_realm: bool,
}

impl Naming {
    /// The identity of an authenticated principal. One that the rules do not map keeps its full
    /// name.
    pub(super) fn identity(&self, principal: &str, default_realm: Option<&str>) -> String {
        let mapped = self.mapped(principal, default_realm);
        mapped.unwrap_or_else(|| principal.to_owned())
    }

    fn mapped(&self, principal: &str, default_realm: Option<&str>) -> Option<String> {
        let (name, realm) = principal.split_once('@')?;
        let parts: Vec<&str> = [realm].into_iter().chain(name.split('/')).collect();
        // A backslash may escape a separator, so the parts would not be the principal's.
        if 3 < parts.len() || principal.contains('\\') || realm.contains(['/', '@']) {
            return None;
        }
        let mut rules = self.rules.0.iter();
        let short = rules.find_map(|rule| rule.apply(&parts, default_realm));
        let mut identity = short.filter(|short| !short.contains(['/', '@']))?;
        if let Some(host) = parts.get(2).filter(|_| !self.removes_host) {
            identity = format!("{identity}/{host}");
        }
        if !self.removes_realm {
            identity = format!("{identity}@{realm}");
        }
        Some(identity)
    }
}

/// The first rule that applies gives the short name.
#[derive(Clone, Default, Debug)]
pub(crate) struct Rules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    /// The first component of a principal in the default realm.
    Default,
    Custom {
        components: usize,
        format: Template,
        filter: Option<Regex>,
        substitution: Option<Substitution>,
    },
}

#[derive(Clone, Debug)]
struct Substitution {
    from: Regex,
    to: Template,
    is_global: bool,
}

/// A string with references such as `$1`.
#[derive(Clone, Debug)]
struct Template(Vec<Piece>);

#[derive(Clone, Debug)]
enum Piece {
    Literal(char),
    Reference(usize),
}

impl FromStr for Rules {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let grammar = regex(RULE)?;
        let (mut rules, mut rest) = (Vec::new(), text.trim());
        while !rest.is_empty() {
            let found = grammar.captures(rest).ok_or_else(|| {
                format!(
                    "has {rest:?}, which is neither DEFAULT nor RULE:[N:FORMAT](REGEX)s/FROM/TO/"
                )
            })?;
            let rule = Rule::new(|group| found.get(group).map(|part| part.as_str()));
            rules.push(
                rule.map_err(|why| format!("has an invalid rule {}: {why}", found[0].trim()))?,
            );
            rest = &rest[found[0].len()..];
        }
        Ok(Self(rules))
    }
}

fn regex(pattern: &str) -> Result<Regex, String> {
    // Java takes the text between `\Q` and `\E` literally.
    let (mut plain, mut rest) = (String::new(), pattern);
    while let Some((before, after)) = rest.split_once('\\') {
        plain += before;
        if let Some(quoted) = after.strip_prefix('Q') {
            let (literal, tail) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
            plain += &regex_lite::escape(literal);
            rest = tail;
        } else {
            let mut tail = after.chars();
            plain.extend(['\\'].into_iter().chain(tail.next()));
            rest = tail.as_str();
        }
    }
    Regex::new(&(plain + rest)).map_err(|error| error.to_string())
}

impl Rule {
    /// Builds a rule from the groups of [`RULE`].
    fn new<'a>(group: impl Fn(usize) -> Option<&'a str>) -> Result<Self, String> {
        let (Some(components), Some(format)) = (group(1), group(2)) else {
            return Ok(Self::Default);
        };
        let components = components.parse().map_err(|_| "N must be a number")?;
        let filter = group(3).map(|filter| regex(&format!("^(?:{filter})$")));
        let substitution = group(4).zip(group(5)).map(|(from, to)| {
            let from = regex(from)?;
            Ok::<_, String>(Substitution {
                to: Template::new(to, from.captures_len() - 1, true)?,
                from,
                is_global: group(6).is_some(),
            })
        });
        Ok(Self::Custom {
            components,
            format: Template::new(format, components, false)?,
            filter: filter.transpose()?,
            substitution: substitution.transpose()?,
        })
    }

    /// `parts` are the realm and then the components.
    fn apply(&self, parts: &[&str], default_realm: Option<&str>) -> Option<String> {
        match self {
            Self::Default => (default_realm == Some(parts[0])).then(|| parts[1].to_owned()),
            Self::Custom { components, .. } if *components != parts.len() - 1 => None,
            Self::Custom {
                format,
                filter,
                substitution,
                ..
            } => {
                let text = format.fill(|number| parts[number]);
                if filter
                    .as_ref()
                    .is_some_and(|filter| !filter.is_match(&text))
                {
                    return None;
                }
                Some(
                    substitution
                        .as_ref()
                        .map(|substitution| substitution.apply(&text))
                        .unwrap_or(text),
                )
            }
        }
    }
}

impl Substitution {
    /// Unlike Rust's `replace_all`, Java's also replaces an empty match right after another match.
    fn apply(&self, text: &str) -> String {
        let (mut result, mut copied, mut next) = (String::new(), 0, Some(0));
        while let Some(found) = next.and_then(|at| self.from.captures_at(text, at))
            && let Some(whole) = found.get(0)
        {
            result += &text[copied..whole.start()];
            result += &self
                .to
                .fill(|n| found.get(n).map_or("", |group| group.as_str()));
            copied = whole.end();
            next = match (self.is_global, whole.is_empty()) {
                (false, _) => None,
                (true, false) => Some(copied),
                (true, true) => text[copied..]
                    .chars()
                    .next()
                    .map(|letter| copied + letter.len_utf8()),
            };
        }
        result + &text[copied..]
    }
}

impl Template {
    /// References go up to `last`. As in Java, further digits belong to one only while it stays
    /// within that.
    fn new(text: &str, last: usize, has_escapes: bool) -> Result<Self, String> {
        let digit = |next: &char| next.to_digit(10).map(|digit| digit as usize);
        let (mut pieces, mut rest) = (Vec::new(), text.chars().peekable());
        while let Some(next) = rest.next() {
            pieces.push(match next {
                '\\' if has_escapes => Piece::Literal(rest.next().ok_or("TO ends in a backslash")?),
                '$' => {
                    let first = rest
                        .next()
                        .as_ref()
                        .and_then(digit)
                        .filter(|group| *group <= last);
                    let mut number =
                        first.ok_or_else(|| format!("{text} may refer only to $0 to ${last}"))?;
                    while let Some(longer) =
                        rest.peek().and_then(digit).map(|next| number * 10 + next)
                        && longer <= last
                    {
                        number = longer;
                        rest.next();
                    }
                    Piece::Reference(number)
                }
                other => Piece::Literal(other),
            });
        }
        Ok(Self(pieces))
    }

    fn fill<'a>(&self, value: impl Fn(usize) -> &'a str) -> String {
        let mut text = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Literal(literal) => text.push(*literal),
                Piece::Reference(number) => text.push_str(value(*number)),
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(rules: &str, (removes_host, removes_realm): (bool, bool), name: &str) -> String {
        let naming = Naming {
            rules: rules.parse().unwrap(),
            removes_host,
            removes_realm,
        };
        naming.identity(name, Some("HOME"))
    }

    #[test]
    fn host_and_realm_stay_unless_they_are_removed() {
        for (removes, expected) in [
            ((false, false), "hbase/a@HOME"),
            ((true, false), "hbase@HOME"),
            ((false, true), "hbase/a"),
            ((true, true), "hbase"),
        ] {
            assert_eq!(identity("DEFAULT", removes, "hbase/a@HOME"), expected);
        }
    }

    #[test]
    fn the_first_rule_that_applies_gives_the_name() {
        let two = "RULE:[2:$1@$0](nn@AWAY)s/.*/hdfs/ RULE:[1:$1@$0](.*@AWAY)s/@.*//\nDEFAULT";
        for (rules, principal, expected) in [
            (two, "nn/a@AWAY", "hdfs"),
            (two, "ann@AWAY", "ann"),
            (two, "nn/a@HOME", "nn"),
            ("RULE:[2:$2-$1]DEFAULT", "nn/a@HOME", "a-nn"),
            ("RULE:[1:$1]s/n/m/", "ann@HOME", "amn"),
            ("RULE:[1:$1]s/n/m/g", "ann@HOME", "amm"),
            ("RULE:[1:$1]s/.*/x/g", "ann@HOME", "xx"),
            (r"RULE:[1:$1]s/(a)(n+)/$2x$10\$/", "ann@HOME", "nnxa0$"),
        ] {
            assert_eq!(identity(rules, (true, true), principal), expected);
        }
    }

    #[test]
    fn a_principal_that_no_rule_maps_keeps_its_full_name() {
        for (rules, principal) in [
            ("DEFAULT", "ann@AWAY"),
            ("DEFAULT", "a/b/c@HOME"),
            ("DEFAULT", r"ann\@HOME@AWAY"),
            ("DEFAULT", r"ann\/x@HOME"),
            ("", "ann@HOME"),
            ("RULE:[1:$1](an|nn)", "ann@HOME"),
            ("RULE:[1:$1]", "ann/a@HOME"),
            ("RULE:[1:$1@x] DEFAULT", "ann@HOME"),
        ] {
            assert_eq!(identity(rules, (true, true), principal), principal);
        }
    }

    #[test]
    fn bad_rules_are_named() {
        for (rules, why) in [
            ("default", "neither DEFAULT nor"),
            ("RULE:[1:$1]s/a/b/L", "has \"L\""),
            ("RULE:[:$1]", "must be a number"),
            ("RULE:[1:$2]", "only to $0 to $1"),
            ("RULE:[1:$1]s/a/$1/", "only to $0 to $0"),
            ("DEFAULT RULE:[1:$1]([)", "invalid rule RULE:[1:$1]([):"),
            ("RULE:[1:$1]s/(?=a)//", "look-around"),
        ] {
            let error = rules.parse::<Rules>().unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }
}
