//! Znodes over HTTP: `GET`, `PUT` and `DELETE /api/v1/znodes/app/x`.

mod changes;
mod etag;
mod read;
mod write;

use core::time::Duration;

use axum::extract::Path;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use headers::{CacheControl, HeaderMapExt};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::Response as Answer;
use otterkeeper_node::wire::json;

use self::etag::Format;
pub(in crate::api::http) use self::read::get;
pub(in crate::api::http) use self::write::{delete, put};
use crate::api::http::input::check_path;
use crate::api::http::refusal::Refusal;

/// The path of a request. The root has none after `/api/v1/znodes`.
fn znode(path: Option<Path<String>>) -> Result<String, Refusal> {
    let path = path.map_or_else(String::new, |Path(path)| path);
    let path = format!("/{}", path.strip_suffix('/').unwrap_or(&path));
    check_path(&path)?;
    Ok(path)
}

/// The path of a write. A final slash is usually followed by a variable that was empty.
fn written_znode(path: Option<Path<String>>) -> Result<String, Refusal> {
    if path.as_ref().is_some_and(|path| path.ends_with('/')) {
        return Err(Refusal::bad_request(
            "the path of a write must not end with a slash: is a name missing?",
        ));
    }
    znode(path)
}

/// Forbids proxies to keep a response, which they could serve after a change or to another user,
/// and to alter it with its ETag. Asks for a login where one is missing.
pub(in crate::api::http) async fn add_headers(mut response: Response) -> Response {
    let needs_login = response.status() == StatusCode::UNAUTHORIZED;
    let headers = response.headers_mut();
    headers.typed_insert(CacheControl::new().with_no_store().with_no_transform());
    if needs_login {
        let basic = HeaderValue::from_static("Basic realm=\"otterkeeper\"");
        headers.insert(header::WWW_AUTHENTICATE, basic);
    }
    response
}

/// Parses the value of a parameter, which must be from 1 ms to `longest`.
fn duration(name: &str, text: &str, longest: Duration) -> Result<Duration, Refusal> {
    let parsed = humantime::parse_duration(text).ok();
    let allowed = Duration::from_millis(1)..=longest;
    parsed.filter(|time| allowed.contains(time)).ok_or_else(|| {
        let longest = humantime::format_duration(longest);
        Refusal::bad_request(format!(
            "{name} must be a time with a unit, such as 30s, from 1ms to {longest}"
        ))
    })
}

/// A successful reply in the WebSocket API's format, with the path.
fn in_json(path: &str, zxid: Index, answer: Answer, format: Format) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "application/json".to_owned()),
        (header::ETAG, format.etag(path, &answer)),
    ];
    (headers, json::encode_znode(path, zxid, answer)).into_response()
}
