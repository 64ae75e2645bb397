//! The operations of a multi or a multi-read. Each is converted as it is read, because its
//! [`Fields`] take a hundred times the memory of the shortest text.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use serde::de::{IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::shape::{Fields, Ops};
use super::{nothing_left, op, op_fields, read, read_fields};
use crate::request::{Op, Read};

impl Ops {
    pub(super) const fn new(writes: Vec<Op>, reads: Vec<Read>) -> Self {
        Self {
            writes: Ok(writes),
            reads: Ok(reads),
        }
    }
}

/// Adds an operation to a list that is still valid. `convert` takes no field of the other kind.
fn push<T>(
    list: &mut Result<Vec<T>, String>,
    fields: &mut Fields,
    convert: fn(&mut Fields) -> Result<T, String>,
) {
    let Ok(items) = list else { return };
    match convert(fields).and_then(|item| nothing_left(fields).map(|()| item)) {
        Ok(item) => items.push(item),
        Err(why) => *list = Err(why),
    }
}

impl Serialize for Ops {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let writes = self.writes.iter().flatten().map(op_fields);
        to.collect_seq(writes.chain(self.reads.iter().flatten().map(read_fields)))
    }
}

impl<'de> Deserialize<'de> for Ops {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_seq(Self::new(Vec::new(), Vec::new()))
    }
}

impl<'de> Visitor<'de> for Ops {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<Self, A::Error> {
        while let Some(mut fields) = list.next_element()? {
            push(&mut self.writes, &mut fields, op);
            push(&mut self.reads, &mut fields, read);
            if self.writes.is_err() && self.reads.is_err() {
                // The refusal needs the request's `id` and `op`, which may still follow.
                IgnoredAny.visit_seq(list)?;
                break;
            }
        }
        Ok(self)
    }
}
