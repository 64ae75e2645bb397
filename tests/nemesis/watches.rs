//! Compares what watches reported with the writes that were acknowledged. One client changes the
//! watched znode, one write after the other.

pub(super) const WATCHED: &str = "/watched";

/// A write's zxid and the version that it made; `None` if its outcome is unknown.
pub(super) type Change = Option<(u64, i32)>;

/// What a watch reported without announcing a gap.
#[derive(Default)]
pub(super) struct Stretch {
    /// The zxids of the events.
    pub(super) events: Vec<u64>,
    /// A change that the watcher has seen in a reply since, or 0.
    pub(super) until: u64,
}

pub(super) fn judge(changes: &[Change], stretches: &[Stretch]) -> Vec<String> {
    let mut wrong = Vec::new();
    // The version counts the writes that took effect.
    let (mut last, mut unknown) = (0, 0);
    for change in changes {
        match *change {
            None => unknown += 1,
            Some((_, version)) => {
                if version <= last {
                    wrong.push(format!(
                        "an acknowledged write is lost: version {version} after {last}"
                    ));
                } else if version > last + 1 + unknown {
                    wrong.push(format!(
                        "a write happened twice: version {version} after {last}"
                    ));
                }
                (last, unknown) = (version, 0);
            }
        }
    }

    let acknowledged = Vec::from_iter(changes.iter().flatten().map(|(zxid, _)| *zxid));
    let unknown = changes.len() - acknowledged.len();
    for Stretch { events, until } in stretches {
        let (Some(first), Some(last)) = (events.first(), events.last()) else {
            continue;
        };
        if let Some(pair) = events.windows(2).find(|pair| pair[0] >= pair[1]) {
            wrong.push(format!(
                "the event of zxid {} came after {}",
                pair[1], pair[0]
            ));
            continue;
        }
        let range = first..=last.max(until);
        let due = Vec::from_iter(acknowledged.iter().filter(|zxid| range.contains(zxid)));
        if let Some(zxid) = due.iter().find(|zxid| events.binary_search(zxid).is_err()) {
            wrong.push(format!("a watch missed the write of zxid {zxid}"));
        } else if events.len() > due.len() + unknown {
            wrong.push(format!(
                "a watch reported more changes than were made after zxid {first}"
            ));
        }
    }
    wrong
}

#[test]
fn lost_doubled_and_invented_events_are_noticed() {
    let changes = [Some((10, 1)), Some((20, 2)), None, Some((40, 4))];
    let verdict = |changes: &[Change], events: &[u64], until| {
        let events = events.to_vec();
        judge(changes, &[Stretch { events, until }]).concat()
    };
    assert_eq!(verdict(&changes, &[10, 20, 30, 40], 40), "");
    assert_eq!(verdict(&changes, &[20], 0), "");
    for (events, until, expected) in [
        (&[10, 40][..], 0, "missed the write of zxid 20"),
        (&[10, 20], 40, "missed the write of zxid 40"),
        (&[10, 20, 20], 0, "came after"),
        (&[10, 15, 20, 30], 0, "more changes"),
    ] {
        assert!(
            verdict(&changes, events, until).contains(expected),
            "{events:?}"
        );
    }
    assert!(verdict(&[Some((10, 1)), Some((20, 1))], &[], 0).contains("is lost"));
    assert!(verdict(&[Some((10, 1)), Some((20, 3))], &[], 0).contains("twice"));
}
