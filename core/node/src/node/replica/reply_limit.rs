//! The limit on one reply. A short multi-read could otherwise ask for gigabytes.

use alloc::string::String;
use alloc::vec::Vec;

use crate::node::cause::{Failure, RefusalCause};
use crate::request::{Error, Read, Response};
use crate::wire::json;

/// Limit on the data and names in the reply to a multi-read, whatever the memory.
const MULTI_READ_BYTES: usize = 64 << 20;
/// The share of the smallest budget that a server accepts.
const LEAST_SHARE: u64 = 16 << 20;
/// The estimated memory for one read of a multi-read and its result, without the data and names.
const RESULT_BYTES: usize = 768;

#[derive(Clone, Copy, Default)]
pub(in crate::node) struct ReplyLimit {
    /// The encoded length that the memory budget allows, if there is one.
    encoded: Option<u64>,
    /// Whether the reply is sent as JSON, whose escapes can make data six times as long.
    pub(in crate::node) is_json: bool,
}

impl ReplyLimit {
    /// The tree has one share too, so any znode fits, even in base64.
    pub(in crate::node) fn of_share(share: Option<u64>) -> Self {
        Self {
            encoded: share.map(|share| (share.max(LEAST_SHARE) / 2).saturating_mul(3)),
            is_json: false,
        }
    }

    /// The result of a multi-read, given a way to do one read.
    pub(in crate::node) fn multi_read(
        self,
        reads: &[Read],
        read: impl Fn(&Read) -> Result<Response, Error>,
    ) -> Result<Response, Failure> {
        let mut results = Vec::with_capacity(reads.len());
        let (mut content, mut encoded) = (0, 0);
        for result in reads.iter().map(read) {
            if let Ok(response) = &result {
                content += content_bytes(response, <[u8]>::len);
                encoded += self.encoded_bytes(response);
            }
            encoded += RESULT_BYTES;
            // Several results need three times their length until they are sent.
            let copies = if reads.len() > 1 { 3 } else { 1 };
            if content > MULTI_READ_BYTES || self.is_exceeded_by(copies * encoded) {
                return Err(RefusalCause::ReplyTooLong.into());
            }
            results.push(result);
        }
        Ok(Response::Multi(results))
    }

    /// Checks the result of a single read. Only escapes can make one too long.
    pub(in crate::node) fn single(self, response: Response) -> Result<Response, Failure> {
        if self.is_json && self.is_exceeded_by(self.encoded_bytes(&response)) {
            return Err(RefusalCause::ReplyTooLong.into());
        }
        Ok(response)
    }

    fn is_exceeded_by(self, bytes: usize) -> bool {
        self.encoded.is_some_and(|limit| bytes as u64 > limit)
    }

    fn encoded_bytes(self, response: &Response) -> usize {
        if self.is_json && self.encoded.is_some() {
            content_bytes(response, json::encoded_length)
        } else {
            content_bytes(response, <[u8]>::len)
        }
    }
}

/// The bytes of a reply's data or names, the latter with their separators.
fn content_bytes(response: &Response, length: impl Fn(&[u8]) -> usize) -> usize {
    match response {
        Response::Data { data, .. } => data.as_deref().map_or(0, length),
        Response::Children { names, .. } | Response::Paths(names) => {
            let with_separator = |name: &String| 4 + length(name.as_bytes());
            names.iter().map(with_separator).sum()
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use bytes::Bytes;

    use super::*;
    use crate::request::{ReadKind, Stat};

    const MIB: usize = 1 << 20;

    fn value(byte: u8, length: usize) -> Response {
        Response::Data {
            data: Some(Bytes::from(vec![byte; length])),
            stat: Stat::default(),
        }
    }

    fn limit(share_mib: Option<u64>, is_json: bool) -> ReplyLimit {
        let limit = ReplyLimit::of_share(share_mib.map(|mib| mib << 20));
        ReplyLimit { is_json, ..limit }
    }

    #[test]
    fn a_multi_read_fits_the_budget_as_it_is_encoded() {
        for (share_mib, is_json, byte, most) in [
            (None, true, 1, 64),
            (Some(1_000), false, 1, 64),
            (Some(16), false, 1, 7),
            (Some(1), false, 1, 7),
            (Some(16), true, 0xff, 5),
            (Some(16), true, 1, 1),
        ] {
            let response = value(byte, MIB);
            let fits = |count| {
                let reads = vec![Read::new(ReadKind::Data, "/a"); count];
                let result = limit(share_mib, is_json).multi_read(&reads, |_| Ok(response.clone()));
                result.is_ok()
            };
            assert!(fits(most) && !fits(most + 1), "{share_mib:?} {byte}");
        }
    }

    #[test]
    fn a_single_read_is_refused_only_for_its_escapes() {
        let fits = |is_json, response| limit(Some(16), is_json).single(response).is_ok();
        assert!(fits(false, value(1, 30 * MIB)) && fits(true, value(0xff, 16 * MIB)));
        assert!(!fits(true, value(1, 4 * MIB + 1)));
    }
}
