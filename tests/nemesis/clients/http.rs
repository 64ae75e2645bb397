//! A client of the HTTP API. It has no session, and retries a failed write at another member.

use core::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use otterkeeper_core::sim::linearizability::Reason;
use otterkeeper_tests::credentials::LOGIN;
use otterkeeper_tests::process::{self, Reply};
use tokio::time::sleep;

use super::Worker;
use super::registers::{Action, Answer, Request, Shown, value_of};

impl Worker {
    /// Uses the shared registers at any member, until it is told to stop.
    pub(super) async fn use_registers_over_http(&mut self) {
        while !self.must_stop() {
            let (member, request) = (self.rng.below(15) as usize, self.draw_request(true));
            self.call_with_retry(member, &request).await;
            sleep(Duration::from_millis(self.rng.between(10, 50))).await;
        }
    }

    /// Only writes, and to one member, so that a stall of that member always catches a write.
    pub(super) async fn write_over_http(&mut self) {
        while !self.must_stop() {
            for action in [Action::Set { version: None }, Action::Create] {
                let request = self.request(self.own_register(), action);
                let answer = self.call_with_retry(self.number as usize, &request).await;
                if !matches!(answer, Answer::Refused(Reason::Absent)) {
                    break;
                }
            }
            sleep(Duration::from_millis(self.rng.between(50, 150))).await;
        }
    }

    async fn call_with_retry(&mut self, member: usize, request: &Request) -> Answer {
        let answer = self.call_register(member, request).await;
        if matches!(answer, Answer::GivenUp | Answer::Unknown) {
            let retry = self.request(request.register, Action::Set { version: None });
            self.call_register(member + 1, &retry).await;
        }
        answer
    }

    async fn call_register(&mut self, member: usize, request: &Request) -> Answer {
        let (method, condition) = match &request.action {
            Action::Read => ("GET", None),
            Action::Create => ("PUT", Some("If-None-Match: *".to_owned())),
            Action::Set { version: None } => ("PUT", Some("If-Match: *".to_owned())),
            Action::Set {
                version: Some(version),
            } => ("PUT", Some(format!("If-Match: \"{version}\""))),
            Action::Replace(shown) => ("PUT", Some(format!("If-Match: {}", shown.etag))),
            Action::Delete => ("DELETE", None),
        };
        let (called, path) = (self.history.now(), request.path());
        let body = if method == "PUT" {
            request.value.to_string()
        } else {
            String::new()
        };
        let reply = self.http(member, (method, &path), condition, body).await;
        let answer = reply.map_or(Answer::Unknown, |reply| answer_of(&reply, request.value));
        let (colour, text) = self.note_answer(request, &answer);
        self.note_call(called, colour, &text);
        answer
    }

    /// Returns `None` if no whole reply arrives.
    pub(super) async fn http(
        &self,
        member: usize,
        (method, path): (&str, &str),
        header: Option<String>,
        body: String,
    ) -> Option<Reply> {
        let address = &self.machines.http[member % self.machines.count()];
        let login = BASE64_STANDARD.encode(format!("{}:{}", LOGIN.0, LOGIN.1));
        let request = process::Request::new(address, &format!("{method} /api/v1/znodes{path}"))
            .headers(
                header
                    .into_iter()
                    .chain([format!("Authorization: Basic {login}")]),
            )
            .body(body);
        let reply = request
            .send_with(Some(&self.machines.credentials.tls()))
            .await
            .ok()?;
        (reply.code == 204 || reply.body.trim_end().ends_with('}')).then_some(reply)
    }
}

fn answer_of(reply: &Reply, written: u64) -> Answer {
    if reply.code == 204 {
        return Answer::Done(None);
    }
    let json = reply.json();
    match json["error"].as_str() {
        Some("NO_NODE") => Answer::Refused(Reason::Absent),
        Some("NODE_EXISTS") => Answer::Refused(Reason::There),
        Some("BAD_VERSION") => Answer::Refused(Reason::Version),
        Some("OUTCOME_UNKNOWN") => Answer::GivenUp,
        Some(_) => Answer::Rejected,
        None => {
            let etag = reply
                .head
                .lines()
                .find_map(|line| line.strip_prefix("etag: "));
            let mzxid = json["stat"]["mzxid"]
                .as_str()
                .and_then(|text| text.parse().ok());
            Answer::Done(Some(Shown {
                value: json["data"]["text"]
                    .as_str()
                    .map_or(written, |data| value_of(data.as_bytes())),
                version: json["stat"]["version"]
                    .as_u64()
                    .expect("a Stat has a version"),
                mzxid: mzxid.expect("a Stat has an mzxid"),
                etag: etag.expect("a znode has an ETag").to_owned(),
            }))
        }
    }
}
