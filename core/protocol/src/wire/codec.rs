//! The encoding that all formats share: one byte of version, then the value in postcard.

use alloc::vec::Vec;

use bytes::{BufMut, Bytes};
use postcard::ser_flavors::{Flavor, Size};
use serde::{Deserialize, Serialize};

use super::format::{Format, WireError};

/// Appends the version of the format and then the value.
pub fn encode<T: Serialize>(format: Format, value: &T, out: &mut Vec<u8>) {
    out.push(format.version);
    append(value, out);
}

/// Appends a value without a version.
#[inline]
pub fn append(value: &impl Serialize, out: &mut impl BufMut) {
    let end = postcard::serialize_with_flavor(value, Append(out));
    // Fails only if a value refuses to be serialised or a sequence has no known length; ours do
    // neither.
    debug_assert!(end.is_ok());
}

/// As `encode`, in a buffer of exactly the right length: a command stays in the log for long, and a
/// buffer that grew would keep up to twice the memory.
pub fn encoded<T: Serialize>(format: Format, value: &T) -> Bytes {
    let body = postcard::serialize_with_flavor(value, Size::default()).unwrap_or_default();
    let mut out = Vec::with_capacity(1 + body);
    encode(format, value, &mut out);
    out.into()
}

/// The opposite of `encode`; the value must use all bytes.
pub fn decoded<'a, T: Deserialize<'a>>(format: Format, bytes: &'a [u8]) -> Result<T, WireError> {
    let body = body(format, bytes)?;
    let (value, rest) = postcard::take_from_bytes(body).map_err(|_| WireError::Malformed)?;
    if rest.is_empty() {
        Ok(value)
    } else {
        Err(WireError::Trailing)
    }
}

/// The bytes after the version, if this build supports that version.
#[inline]
pub fn body(format: Format, bytes: &[u8]) -> Result<&[u8], WireError> {
    let (&version, body) = bytes.split_first().ok_or(WireError::Empty)?;
    if version == format.version {
        Ok(body)
    } else {
        Err(WireError::Version(version))
    }
}

/// Lets postcard append to an existing buffer.
struct Append<'a, T>(&'a mut T);

impl<T: BufMut> Flavor for Append<'_, T> {
    type Output = ();

    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        self.0.put_slice(bytes);
        Ok(())
    }

    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.0.put_u8(byte);
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}
