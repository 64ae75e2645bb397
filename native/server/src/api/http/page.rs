//! The page, which is embedded in the binary. Browsers get it compressed, and only if it has
//! changed.

use axum::http::HeaderMap;
#[cfg(any(feature = "page", feature = "draft", test))]
use axum::http::header;
use axum::response::Response;

/// Supported content codings (RFC 9110, section 8.4.1), best first, with the suffix of the
/// compressed files.
#[cfg(any(feature = "page", feature = "draft", test))]
const PACKINGS: [(&str, &str); 2] = [("br", ".br"), ("gzip", ".gz")];

#[cfg(any(feature = "page", feature = "draft"))]
#[derive(rust_embed::RustEmbed)]
#[cfg_attr(packaged_page, folder = "page")]
#[cfg_attr(all(feature = "page", not(packaged_page)), folder = "../../target/www")]
#[cfg_attr(not(feature = "page"), folder = "../../target/draft")]
struct Files;

/// Responds with a file of the page.
#[cfg(any(feature = "page", feature = "draft"))]
pub fn file(path: &str, headers: &HeaderMap) -> Response {
    use axum::http::{HeaderValue, StatusCode};
    use axum::response::IntoResponse;

    let Some(plain) = Files::get(path) else {
        return (StatusCode::NOT_FOUND, "there is no such file\n").into_response();
    };
    let packed = accepted(headers).find_map(|(name, suffix)| {
        let file = Files::get(&format!("{path}{suffix}"))?;
        Some((name, file))
    });
    let kind = match path.rsplit_once('.').map(|(_, extension)| extension) {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("wasm") => "application/wasm",
        Some("svg") => "image/svg+xml",
        Some("txt") => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    };
    let (packing, file) = packed.map_or((None, plain), |(name, file)| (Some(name), file));
    let hash = file.metadata.sha256_hash();
    let hash = u64::from_be_bytes(core::array::from_fn(|place| hash[place]));
    let tag = format!("\"{hash:016x}\"");
    let common = [
        (header::CACHE_CONTROL, "no-cache"),
        (header::VARY, "accept-encoding"),
        (header::ETAG, tag.as_str()),
    ];
    if is_known(headers, &tag) {
        return (StatusCode::NOT_MODIFIED, common).into_response();
    }
    let mut answer = (common, [(header::CONTENT_TYPE, kind)], file.data).into_response();
    if let Some(name) = packing {
        let name = HeaderValue::from_static(name);
        answer.headers_mut().insert(header::CONTENT_ENCODING, name);
    }
    answer
}

/// Says how to get the page, which this binary does not contain.
#[cfg(not(any(feature = "page", feature = "draft")))]
pub fn file(path: &str, _: &HeaderMap) -> Response {
    use axum::http::StatusCode;
    use axum::response::IntoResponse;

    if path != "index.html" {
        return (StatusCode::NOT_FOUND, "there is no such file\n").into_response();
    }
    "Otterkeeper is running. This binary was built without the page; `cargo xtask play` builds and serves it.\n"
        .into_response()
}

/// The content codings that the client accepts (RFC 9110, section 12.5.3), best first. Only a
/// weight of 0 counts: the smallest file is the best choice for every client.
#[cfg(any(feature = "page", feature = "draft", test))]
fn accepted(headers: &HeaderMap) -> impl Iterator<Item = (&'static str, &'static str)> {
    let offers = |name: &str| {
        texts(headers, &header::ACCEPT_ENCODING).any(|item| {
            let mut parts = item.split(';').map(str::trim);
            let named = parts
                .next()
                .is_some_and(|part| part.eq_ignore_ascii_case(name));
            let refused = parts
                .filter_map(|part| part.strip_prefix("q="))
                .any(|weight| weight.parse() == Ok(0.0));
            named && !refused
        })
    };
    PACKINGS.into_iter().filter(move |(name, _)| offers(name))
}

/// Whether the client has this version of the file already (RFC 9110, section 13.1.2).
#[cfg(any(feature = "page", feature = "draft", test))]
fn is_known(headers: &HeaderMap, tag: &str) -> bool {
    use headers::{HeaderMapExt, IfNoneMatch};

    let known = headers.typed_get::<IfNoneMatch>().zip(tag.parse().ok());
    known.is_some_and(|(known, tag)| !known.precondition_passes(&tag))
}

/// Items of a header that holds a list. Values that are not text are skipped.
#[cfg(any(feature = "page", feature = "draft", test))]
fn texts<'a>(headers: &'a HeaderMap, name: &header::HeaderName) -> impl Iterator<Item = &'a str> {
    let values = headers.get_all(name).into_iter();
    let lists = values.filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',').map(str::trim))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(name: header::HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, value.parse().expect("a header"))])
    }

    #[test]
    fn a_file_is_packed_as_the_browser_can_open_it() {
        let packed = |value| {
            let headers = headers(header::ACCEPT_ENCODING, value);
            accepted(&headers).map(|(name, _)| name).collect::<Vec<_>>()
        };
        assert_eq!(packed("gzip, deflate, br, zstd"), ["br", "gzip"]);
        assert_eq!(packed("gzip, deflate"), ["gzip"]);
        assert_eq!(packed("br;q=0, GZIP;q=0.5"), ["gzip"]);
        assert_eq!(packed("identity"), [""; 0]);
        assert_eq!(packed("gzipped"), [""; 0]);
        assert_eq!(accepted(&HeaderMap::new()).count(), 0);
    }

    #[test]
    fn what_the_browser_has_is_not_sent_again() {
        let known = |value| is_known(&headers(header::IF_NONE_MATCH, value), "\"ab\"");
        assert!(known("\"ab\""));
        assert!(known("\"cd\", W/\"ab\""));
        assert!(known("*"));
        assert!(!known("\"cd\""));
        assert!(!known("ab"));
        assert!(!is_known(&HeaderMap::new(), "\"ab\""));
    }
}
