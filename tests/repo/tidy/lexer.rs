//! Splits Rust text into code, comments and tokens. It knows no grammar beyond brackets and modules.

/// A comment, or a run of line comments, without its markers.
pub(super) struct Comment {
    pub(super) line: usize,
    pub(super) text: String,
}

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

/// The code of `text`, with comments and the contents of literals removed but every line in place, and the comments.
pub(super) fn split(text: &str) -> (String, Vec<Comment>) {
    let (mut code, mut comments) = (String::new(), Vec::<Comment>::new());
    let (mut rest, mut line) = (text, 1);
    // The line on which another line comment would continue the last one.
    let mut continues = 0;
    while let Some(first) = rest.chars().next() {
        let length = if rest.starts_with("//") {
            let length = rest.find('\n').unwrap_or(rest.len());
            let text = rest[..length].trim_start_matches(['/', '!']).trim();
            match comments.last_mut() {
                Some(last) if continues == line => last.text.extend(["\n", text]),
                _ => comments.push(Comment {
                    line,
                    text: text.to_owned(),
                }),
            }
            continues = line + 1;
            length
        } else if rest.starts_with("/*") {
            let text = block_comment(rest);
            comments.push(Comment {
                line,
                text: text.to_owned(),
            });
            code.push(' ');
            code.extend(text.matches('\n'));
            continues = 0;
            text.len()
        } else if let Some(literal) = literal(rest) {
            // serde's attributes name functions in strings.
            let attribute = code.rsplit([']', ';', '}']).next().unwrap_or_default();
            if attribute.contains("#[serde(") && literal.contains("::") {
                code.push_str(literal);
            } else {
                code.push('"');
                code.extend(literal.matches('\n'));
                code.push('"');
            }
            literal.len()
        } else if rest.starts_with("r#") {
            "r#".len()
        } else {
            let indent = rest.len() - rest.trim_start().len();
            let length = word_length(rest).max(indent).max(first.len_utf8());
            code.push_str(&rest[..length]);
            if !first.is_whitespace() {
                continues = 0;
            }
            length
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    (code, comments)
}

/// The block comment at the start of `text`. Block comments nest.
fn block_comment(text: &str) -> &str {
    let (mut depth, mut at) = (0, 0);
    loop {
        match text.as_bytes().get(at..at + 2).expect("a comment ends") {
            b"/*" => (depth, at) = (depth + 1, at + 2),
            b"*/" if depth == 1 => return &text[..at + 2],
            b"*/" => (depth, at) = (depth - 1, at + 2),
            _ => at += 1,
        }
    }
}

/// The string or character literal at the start of `text`.
fn literal(text: &str) -> Option<&str> {
    let rest = text.strip_prefix(['b', 'c']).unwrap_or(text);
    let after = if let Some(raw) = rest.strip_prefix('r') {
        let quoted = raw.trim_start_matches('#');
        let inside = quoted.strip_prefix('"')?;
        let closing = format!("\"{}", &raw[..raw.len() - quoted.len()]);
        inside.split_once(&closing).expect("a raw string ends").1
    } else {
        let mut chars = rest.chars();
        let quote = chars.next().filter(|c| matches!(c, '"' | '\''))?;
        let is_escape = chars.as_str().starts_with('\\');
        if quote == '\'' && !is_escape && chars.clone().nth(1) != Some('\'') {
            return None; // A lifetime.
        }
        loop {
            match chars.next().expect("a literal ends") {
                '\\' => _ = chars.next(),
                c if c == quote => break chars.as_str(),
                _ => {}
            }
        }
    };
    Some(&text[..text.len() - after.len()])
}

fn word_length(text: &str) -> usize {
    text.find(|c: char| !c.is_alphanumeric() && c != '_')
        .unwrap_or(text.len())
}

/// The tokens of code that [`split`] returned.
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
        let (code, _) = split(&format!("before {hidden} r#after<'a> \"hidden\""));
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
