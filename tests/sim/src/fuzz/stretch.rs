//! Long inputs from few bytes. Random bytes hardly ever make a long list, and a short one does not
//! show what a decoder allocates for each item.

use super::Draw;

/// How often an item is repeated, up to 2,048 times.
fn count(draw: &mut Draw<'_>) -> usize {
    let most = 1 << draw.below(12);
    most - usize::from(draw.byte()) % most
}

fn pick<T: Copy>(draw: &mut Draw<'_>, choices: &[T]) -> T {
    choices[usize::from(draw.byte()) % choices.len()]
}

/// One of `templates`, with a list in the place of its `@`. The items are one of `items`, or a
/// short JSON value, repeated.
pub(super) fn json(draw: &mut Draw<'_>, templates: &[&str], items: &[&str]) -> String {
    const SHORT: [&str; 8] = [
        "0",
        "\"\"",
        "{}",
        "[]",
        "[0]",
        "null",
        r#"{"":0}"#,
        r#""":0"#,
    ];
    let template = pick(draw, templates);
    let is_short = items.is_empty() || draw.is_one_in(2);
    let item = pick(draw, if is_short { &SHORT } else { items });
    let list = format!("{item},").repeat(count(draw) - 1) + item;
    template.replace('@', &list)
}

/// One of `heads`, the length of a list as `encode` writes it, that many copies of a short item,
/// and the rest of the bytes.
pub(super) fn binary(
    draw: &mut Draw<'_>,
    heads: &[&[u8]],
    items: &[&[u8]],
    encode: fn(usize) -> Vec<u8>,
) -> Vec<u8> {
    let (head, item, count) = (pick(draw, heads), pick(draw, items), count(draw));
    let claimed = if draw.is_one_in(8) {
        count << 16
    } else {
        count
    };
    let zeroes = vec![0; draw.below(24).into()];
    let rest = if draw.is_one_in(2) {
        draw.rest()
    } else {
        &zeroes
    };
    [head, &encode(claimed), &item.repeat(count), rest].concat()
}

/// A length in postcard, and in Snappy.
pub(super) fn varint(mut number: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// A length in Jute.
pub(super) fn int(number: usize) -> Vec<u8> {
    (number as u32).to_be_bytes().into()
}
