//! Who still depends on `--allow-plain`. Shown only to those who may see the sessions.

use otterkeeper_api::clients::Sessions;
use otterkeeper_api::doctor::Level;
use otterkeeper_api::status::Warning;

use super::Finding;
use super::answers::{Answers, reachable};

/// How many clients are named.
pub const NAMED: usize = 20;

/// A member that has `--allow-plain`, if there is one.
pub fn allowed_at(answers: &Answers) -> Option<&String> {
    let allows_plain = |warning: &Warning| warning.kind == Warning::ALLOW_PLAIN;
    let mut members = reachable(answers).filter(|(_, status)| status.id.is_some());
    let (server, _) = members.find(|(_, status)| status.warnings.iter().any(allows_plain))?;
    Some(server)
}

/// Examines the connections without TLS, which `server` has gathered from the whole cluster.
pub fn examine(server: &str, plain: Result<Sessions, String>) -> Vec<Finding> {
    match plain {
        Ok(plain) => findings(&plain),
        Err(why) => {
            let text = format!("{server} did not report who still connects without TLS: {why}");
            vec![(Level::Warning, text)]
        }
    }
}

fn findings(plain: &Sessions) -> Vec<Finding> {
    let list = |ids: &[u64]| Vec::from_iter(ids.iter().map(|id| format!("member {id}"))).join(", ");
    let mut texts = Vec::new();
    let clients = plain.sessions.iter().filter_map(|session| {
        Some(format!(
            "{} at member {}",
            session.address.as_ref()?,
            session.member?
        ))
    });
    let clients = Vec::from_iter(clients).join(", ");
    if !clients.is_empty() {
        let more = if plain.more {
            ", and more: see /api/v1/sessions?plain"
        } else {
            ""
        };
        texts.push(format!(
            "clients are still connected without TLS: {clients}{more}"
        ));
    }
    let members = list(plain.plain_members.as_deref().unwrap_or_default());
    if !members.is_empty() {
        texts.push(format!(
            "members are still connected without TLS or the secret: {members}"
        ));
    }
    if !plain.missing.is_empty() {
        let missing = list(&plain.missing);
        texts.push(format!(
            "connections without TLS are unknown for {missing} (not responding)"
        ));
    }
    if texts.is_empty() {
        let text = "no session or member depends on --allow-plain at the moment";
        return vec![(Level::Good, text.to_owned())];
    }
    texts
        .into_iter()
        .map(|text| (Level::Warning, text))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_member_is_not_taken_as_proof() {
        let mut plain = Sessions::default();
        assert_eq!(findings(&plain)[0].0, Level::Good);
        plain.missing.push(3);
        let [(level, text)] = &findings(&plain)[..] else {
            panic!("one finding is expected")
        };
        assert!(
            *level == Level::Warning && text.contains("unknown for member 3"),
            "{text}"
        );
    }
}
