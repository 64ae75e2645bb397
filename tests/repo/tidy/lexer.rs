//! Splits Rust text into tokens. It knows no grammar beyond brackets and modules.
//!
//! It uses the compiler's lexer rather than `syn`, which does not see inside macros.

use ra_ap_rustc_lexer::{FrontmatterAllowed, TokenKind, tokenize};

/// A word, a number, `::`, `..` or any other single character.
#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub(super) text: &'a str,
    pub(super) line: usize,
    offset: usize,
}

impl Token<'_> {
    pub(super) fn is_word(&self) -> bool {
        self.text
            .starts_with(|c: char| c.is_alphabetic() || c == '_')
    }
}

/// `text` without comments and the contents of literals, but with every line in place.
pub(super) fn code(text: &str) -> String {
    let (mut code, mut offset) = (String::new(), 0);
    for token in tokenize(text, FrontmatterAllowed::No) {
        let piece = &text[offset..][..token.len as usize];
        match token.kind {
            TokenKind::LineComment { .. } => {}
            TokenKind::BlockComment { .. } => {
                code.push(' ');
                code.extend(piece.matches('\n'));
            }
            TokenKind::Literal { .. } if piece.contains(['"', '\'']) => {
                // serde's attributes name functions in strings.
                let attribute = code.rsplit([']', ';', '}']).next().unwrap_or_default();
                if attribute.contains("#[serde(") && piece.contains("::") {
                    code.push_str(piece);
                } else {
                    code.push('"');
                    code.extend(piece.matches('\n'));
                    code.push('"');
                }
            }
            _ => code.push_str(piece.strip_prefix("r#").unwrap_or(piece)),
        }
        offset += piece.len();
    }
    code
}

fn word_length(text: &str) -> usize {
    text.find(|c: char| !c.is_alphanumeric() && c != '_')
        .unwrap_or(text.len())
}

/// The tokens of what [`code`] returned.
pub(super) fn tokens(code: &str) -> Vec<Token<'_>> {
    let is_number = |text: &str| text.starts_with(|c: char| c.is_ascii_digit());
    let mut found: Vec<Token> = Vec::new();
    let (mut offset, mut line) = (0, 1);
    while let Some(first) = code[offset..].chars().next() {
        let rest = &code[offset..];
        let mut length = word_length(rest).max(first.len_utf8());
        if rest.starts_with("::") || rest.starts_with("..") {
            length = 2;
        } else if is_number(rest)
            && let Some(fraction) = rest[length..].strip_prefix('.')
            && is_number(fraction)
            && found.last().is_none_or(|last| last.text != ".")
        {
            length += 1 + word_length(fraction);
        }
        if first == '\n' {
            line += 1;
        } else if !first.is_whitespace() {
            found.push(Token {
                text: &rest[..length],
                line,
                offset,
            });
        }
        offset += length;
    }
    found
}

/// Whether `tokens` begin with these texts.
fn starts_with(tokens: &[Token], texts: &[&str]) -> bool {
    let first = tokens.iter().take(texts.len());
    first.map(|token| token.text).eq(texts.iter().copied())
}

/// The index of the bracket that closes the one at index `open`.
pub(super) fn closing(tokens: &[Token], open: usize) -> usize {
    let mut depth = 0;
    let length = tokens[open..].iter().position(|token| {
        match token.text {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth -= 1,
            _ => {}
        }
        depth == 0
    });
    open + length.expect("brackets are balanced")
}

/// For each `#[cfg(test)] mod name`, the index of the token `name`.
pub(super) fn test_modules(tokens: &[Token]) -> Vec<usize> {
    let attribute = ["#", "[", "cfg", "(", "test", ")", "]"];
    let starts = (0..tokens.len())
        .filter(|&at| tokens[at].text == "#" && starts_with(&tokens[at..], &attribute));
    let name = |mut at: usize| loop {
        match tokens.get(at)?.text {
            "#" | "pub" => at += 1,
            "[" | "(" => at = closing(tokens, at) + 1,
            "mod" => return Some(at + 1),
            _ => return None,
        }
    };
    starts.filter_map(name).collect()
}

/// `code` without the bodies of its inline test modules, with every line in place.
pub(super) fn without_test_modules(code: &str) -> String {
    let tokens = tokens(code);
    let (mut kept, mut from) = (String::new(), 0);
    for open in test_modules(&tokens).into_iter().map(|name| name + 1) {
        let start = tokens[open].offset + 1;
        if tokens[open].text == "{" && from < start {
            kept.push_str(&code[from..start]);
            from = tokens[closing(&tokens, open)].offset;
            kept.extend(code[start..from].matches('\n'));
        }
    }
    kept + &code[from..]
}

#[test]
fn comments_and_literals_hide_their_contents_and_nothing_else() {
    for hidden in [
        "// hidden \"\n",
        "/* hidden \" /* nested\n */ hidden */",
        r#""hidden \" // \\""#,
        "\"hidden \\\n hidden\"",
        r##"r#"hidden " \"#"##,
        r#"br"hidden \""#,
        r##"cr#"hidden " "#"##,
        r#"'"'"#,
        r#"b'"'"#,
        r"'\''",
        "'{'",
    ] {
        let code = code(&format!("before {hidden} r#after<'a> \"hidden\""));
        let words = tokens(&code).into_iter().filter(Token::is_word);
        let words: Vec<_> = words.map(|word| (word.text, word.line)).collect();
        let line = 1 + hidden.matches('\n').count();
        assert_eq!(
            words,
            [("before", 1), ("after", line), ("a", line)],
            "{hidden}"
        );
    }
}

#[test]
fn only_the_bodies_of_inline_test_modules_are_left_out() {
    let kept = "#[cfg(test)]\nmod tests;\n#[cfg(test)]\nfn helper() { a }\nmod tests { b }\n";
    let head = "#[cfg(test)]\n#[allow(unused)]\npub(crate) mod checks {";
    let code = format!("{kept}{head}\n#[cfg(test)] mod inner {{ c }}\n}} d");
    assert_eq!(without_test_modules(&code), format!("{kept}{head}\n\n}} d"));
}
