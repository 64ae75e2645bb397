//! The quota of the chosen znode: its limits, how much of them is used, and how they are set. As the command line does, the
//! page refuses a quota above or below another one, because the servers count a znode for one of them only.

use bytes::Bytes;
use otterkeeper_sim::request::{CreateMode, Error, Op, Read, ReadKind, Request, Response};
use otterkeeper_sim::service::path;
use otterkeeper_sim::service::quota::{Limits, Usage, limits_path, stats_path};

use crate::command::create;

#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Quota {
    /// The limits, and the version of the znode that holds them.
    limits: Option<(Limits, i32)>,
    pub used: Usage,
    /// A subtree above or below that has a quota too.
    pub other: Option<String>,
}

/// The parts of a quota, each of which is a znode.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Part {
    Limits,
    Used,
    /// The quota of this subtree above.
    Above(String),
    Below,
}

/// The requests for the quota of a subtree, each with the part that it asks for.
pub(super) fn look(subtree: &str) -> Vec<(Part, Request)> {
    let read = |part, kind, path| {
        let watch = false;
        (part, Request::Read(Read { kind, path, watch }))
    };
    if subtree == "/" {
        return Vec::new();
    }
    let own = limits_path(subtree);
    let mut asks = vec![
        read(Part::Limits, ReadKind::Data, own.clone()),
        read(Part::Used, ReadKind::Data, stats_path(subtree)),
        read(
            Part::Below,
            ReadKind::Children,
            path::parent(&own).to_owned(),
        ),
    ];
    let mut above = path::parent(subtree);
    while above != "/" {
        let part = Part::Above(above.to_owned());
        asks.push(read(part, ReadKind::Exists, limits_path(above)));
        above = path::parent(above);
    }
    asks
}

impl Quota {
    pub fn limits(&self) -> Limits {
        self.limits
            .map_or_else(Limits::default, |(limits, _)| limits)
    }

    pub(super) fn take(&mut self, part: &Part, result: Result<Response, Error>) {
        match (part, result) {
            (Part::Limits, Ok(Response::Data { data, stat })) => {
                let limits = Limits::parse(&data.unwrap_or_default());
                self.limits = Some((limits, stat.version));
            }
            (Part::Used, Ok(Response::Data { data, .. })) => {
                self.used = Usage::parse(&data.unwrap_or_default());
            }
            (Part::Above(subtree), Ok(_)) => self.other = Some(subtree.clone()),
            (Part::Below, Ok(Response::Children { names, .. })) => {
                let mut below = names.iter().filter(|name| !name.starts_with("zookeeper_"));
                self.other = below
                    .next()
                    .map(|name| format!("\u{2026}/{name}"))
                    .or(self.other.take());
            }
            _ => {}
        }
    }

    /// The requests that set hard limits; `None` for no limit. Only the last one may not fail.
    pub(super) fn set(
        &self,
        subtree: &str,
        count: Option<i64>,
        bytes: Option<i64>,
    ) -> Vec<Request> {
        let limits = Limits {
            hard: (count, bytes),
            ..self.limits()
        };
        let text = limits.to_string();
        let place = limits_path(subtree);
        if let Some((_, version)) = self.limits {
            let set = Op::set_data(place, Some(Bytes::from(text)), version);
            return vec![Request::Write(set)];
        }
        let mut parents = Vec::new();
        let mut at = path::parent(&place);
        while at != path::QUOTA {
            let make = create(at.to_owned(), "", CreateMode::Persistent).inheriting();
            // Those that exist stay as they are.
            parents.push(Request::Write(make));
            at = path::parent(at);
        }
        parents.reverse();
        let used = Usage::default().to_string();
        let make = vec![
            create(place, &text, CreateMode::Persistent).inheriting(),
            create(stats_path(subtree), &used, CreateMode::Persistent).inheriting(),
        ];
        parents.push(Request::Multi(make));
        parents
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_first_quota_makes_its_place_and_a_later_one_keeps_soft_limits() {
        let asks = Quota::default().set("/app/mail", Some(9), None);
        let paths: Vec<&str> = asks
            .iter()
            .flat_map(|request| match request {
                Request::Write(op) => vec![op.path()],
                Request::Multi(ops) => ops.iter().map(Op::path).collect(),
                _ => Vec::new(),
            })
            .collect();
        let place = "/zookeeper/quota/app/mail";
        let own = ["/zookeeper_limits", "/zookeeper_stats"].map(|end| format!("{place}{end}"));
        assert_eq!(paths, ["/zookeeper/quota/app", place, &own[0], &own[1]]);
        let soft = Limits::parse(b"count=5,bytes=-1");
        let known = Quota {
            limits: Some((soft, 3)),
            ..Quota::default()
        };
        let asks = known.set("/app/mail", None, Some(100));
        let [Request::Write(Op::SetData { data, version, .. })] = &asks[..] else {
            panic!("{asks:?}");
        };
        let written = Limits::parse(data.as_deref().unwrap_or_default());
        assert_eq!(
            (written.soft, written.hard.1, *version),
            (soft.soft, Some(100), 3)
        );
    }
}
