//! Packs the texts of `www/i18n` for the page: the keys once, and the texts of each language in
//! their order. So the page needs no reader of Fluent's format, which with its tables would take 30
//! kB of it.

use std::collections::BTreeMap;

use fluent_syntax::ast::{
    Entry, Expression, InlineExpression, Message, Pattern, PatternElement, Variant, VariantKey,
};
use fluent_syntax::parser;

/// Stands between the name of a number, the text for 1 and the text for other numbers.
const PART: char = '|';

/// Gives the keys, a line each, and for each language the texts in the same order. In a text
/// `{name}` stands for an argument. What the page cannot show is an error with the name of its key.
pub(crate) fn pack(languages: [&str; 2]) -> Result<(String, [String; 2]), String> {
    let [first, second] = languages.map(texts);
    let (first, second) = (first?, second?);
    if let Some(key) = first.keys().find(|key| !second.contains_key(*key)) {
        return Err(format!("{key}: only the first language has this text"));
    }
    if let Some(key) = second.keys().find(|key| !first.contains_key(*key)) {
        return Err(format!("{key}: only the second language has this text"));
    }
    let keys: Vec<&str> = first.keys().map(String::as_str).collect();
    let lines = |texts: &BTreeMap<String, String>| {
        let texts: Vec<&str> = texts.values().map(String::as_str).collect();
        texts.join("\n")
    };
    Ok((keys.join("\n"), [lines(&first), lines(&second)]))
}

fn texts(source: &str) -> Result<BTreeMap<String, String>, String> {
    let resource = parser::parse(source).map_err(|(_, errors)| format!("{errors:?}"))?;
    let mut texts = BTreeMap::new();
    for entry in resource.body {
        let message = match entry {
            Entry::Message(message) => message,
            Entry::Comment(_) | Entry::GroupComment(_) | Entry::ResourceComment(_) => continue,
            Entry::Term(_) | Entry::Junk { .. } => return Err(format!("not a text: {entry:?}")),
        };
        let key = message.id.name;
        let text = text(&message).map_err(|why| format!("{key}: {why}"))?;
        if texts.insert(key.to_owned(), text).is_some() {
            return Err(format!("{key}: there are two texts"));
        }
    }
    Ok(texts)
}

fn text(message: &Message<&str>) -> Result<String, String> {
    let pattern = message.value.as_ref().ok_or("no text")?;
    let number = pattern.elements.iter().find_map(|element| match element {
        PatternElement::Placeable {
            expression: Expression::Select { selector, .. },
        } => Some(argument(selector)),
        PatternElement::Placeable { .. } | PatternElement::TextElement { .. } => None,
    });
    let other = form(pattern, false)?;
    match number {
        None => Ok(other),
        Some(name) => Ok(format!(
            "{}{PART}{}{PART}{other}",
            name?,
            form(pattern, true)?
        )),
    }
}

/// The whole text for the number 1, or for the others.
fn form(pattern: &Pattern<&str>, for_one: bool) -> Result<String, String> {
    let mut form = String::new();
    for element in &pattern.elements {
        match element {
            PatternElement::TextElement { value } => form += plain(value)?,
            PatternElement::Placeable { expression } => match expression {
                // Spaces at an end of a text stand between quotes.
                Expression::Inline(InlineExpression::StringLiteral { value }) => {
                    form += plain(value)?
                }
                Expression::Inline(inline) => form += &format!("{{{}}}", argument(inline)?),
                Expression::Select { variants, .. } => {
                    let one = |variant: &&Variant<&str>| {
                        let (VariantKey::Identifier { name }
                        | VariantKey::NumberLiteral { value: name }) = &variant.key;
                        for_one && matches!(*name, "one" | "1")
                    };
                    let default = || variants.iter().find(|variant| variant.default);
                    let variant = variants.iter().find(one).or_else(default);
                    form +=
                        &self::form(&variant.ok_or("no text for other numbers")?.value, for_one)?;
                }
            },
        }
    }
    Ok(form)
}

fn plain(text: &str) -> Result<&str, String> {
    if text.contains(['{', '}', '\\', PART, '\n']) {
        Err(format!(
            "more than a line, or a character with a meaning: {text:?}"
        ))
    } else {
        Ok(text)
    }
}

fn argument<'a>(expression: &InlineExpression<&'a str>) -> Result<&'a str, String> {
    match expression {
        InlineExpression::VariableReference { id } => Ok(id.name),
        other => Err(format!("not an argument: {other:?}")),
    }
}
