//! The markup in the texts of lessons: `*term*`, `[client]` and `` `code` ``. Nodes need none,
//! because a text names them as every sentence does.

use otterkeeper_sim::base::id::NodeId;

use crate::i18n::Words;

/// What a piece of a text stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Piece {
    Plain,
    /// A term that the lesson introduces.
    Term,
    Code,
    Client,
    Node(NodeId),
}

const MARKS: [(char, char, Piece); 3] = [
    ('*', '*', Piece::Term),
    ('`', '`', Piece::Code),
    ('[', ']', Piece::Client),
];

/// A text in pieces, without its marks.
pub fn pieces<'a>(words: &Words, text: &'a str) -> Vec<(Piece, &'a str)> {
    let noun = words.with("end-node", &args![node = ""]);
    let mut found = Vec::new();
    let (mut plain, mut next) = (0, 0);
    for (at, _) in text.char_indices() {
        let special = marked(&text[at..]).or_else(|| node(&noun, &text[at..]));
        if let Some((piece, inside, length)) = special.filter(|_| next <= at) {
            found.extend([(Piece::Plain, &text[plain..at]), (piece, inside)]);
            next = at + length;
            plain = next;
        }
    }
    found.push((Piece::Plain, &text[plain..]));
    found
}

/// The first node that a text names.
pub(crate) fn first_node(words: &Words, text: &str) -> Option<NodeId> {
    let mut pieces = pieces(words, text).into_iter();
    pieces.find_map(|(piece, _)| match piece {
        Piece::Node(id) => Some(id),
        _ => None,
    })
}

/// A text without its marks.
pub fn plain(words: &Words, text: &str) -> String {
    let pieces = pieces(words, text).into_iter();
    pieces.map(|(_, piece)| piece).collect()
}

/// The marked piece that a text begins with, and its length with the marks.
fn marked(text: &str) -> Option<(Piece, &str, usize)> {
    MARKS.into_iter().find_map(|(open, close, piece)| {
        let (inside, _) = text.strip_prefix(open)?.split_once(close)?;
        Some((piece, inside, inside.len() + 2))
    })
}

/// The node that a text begins with. The nodes of lessons have one digit.
fn node<'a>(noun: &str, text: &'a str) -> Option<(Piece, &'a str, usize)> {
    let name = text.get(..=noun.len())?;
    let (start, digit) = name.split_at_checked(noun.len())?;
    let id = NodeId(digit.parse().ok()?);
    let is_node = start.eq_ignore_ascii_case(noun);
    is_node.then_some((Piece::Node(id), name, name.len()))
}
