//! Which pages may show ours in a frame. The frame's requests have the server's own origin, so any
//! other site could trick an operator into pressing its buttons.

use axum::Router;
use axum::http::{HeaderValue, header};
use axum::middleware::map_response;
use axum::response::Response;

/// Lets only the server's own origin and these frame any response of the router.
pub fn restrict(router: Router, origins: &[String]) -> Router {
    let policy = policy(origins);
    router.layer(map_response(move |mut response: Response| {
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_SECURITY_POLICY, policy.clone());
        core::future::ready(response)
    }))
}

/// `otterkeeper dev` passes its flags on as they were typed, before a node has validated them.
fn policy(origins: &[String]) -> HeaderValue {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.:/[]".contains(letter);
    let mut policy = String::from("frame-ancestors 'self'");
    for origin in origins.iter().flat_map(|list| list.split(',')) {
        let origin = origin.trim().trim_end_matches('/');
        if origin.contains("://") && origin.chars().all(is_plain) {
            policy.extend([" ", origin]);
        }
    }
    // Only origins that pass `is_plain` were added.
    HeaderValue::try_from(policy).expect("it is printable ASCII")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_origins_enter_the_policy() {
        let flags = [
            "https://a.test/, http://b.test:81",
            "*",
            "https:",
            "http://c; x",
            "\n",
        ];
        assert_eq!(
            policy(&flags.map(String::from)),
            "frame-ancestors 'self' https://a.test http://b.test:81"
        );
    }
}
