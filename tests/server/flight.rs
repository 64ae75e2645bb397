//! The flight recorders of real servers: a leader is killed under load, and the recordings of the
//! others tell of the election, without any data of clients.

use core::time::Duration;
use std::fs;
use std::process::Command;
use std::thread::sleep;

use otterkeeper_core::base::id::{NodeId, Term};
use otterkeeper_core::node::Note;
use otterkeeper_core::raft::note::{Note as RaftNote, Role, RoleReason};
use otterkeeper_core::sim::{EventDetail, SimEvent};
use otterkeeper_sim::cluster_view::{ClusterView, leader};
use otterkeeper_sim::playback::recording::Recording;
use otterkeeper_tests::process::{
    Cluster, Process, binary, metric, otterkeeper, temp_folder, wait_while_changing,
};

/// Records of usual messages that a test reads.
const MOST: usize = 2_000_000;

const PASSWORD: &str = "correct-horse-battery";
const PAYLOAD: &str = "what-only-the-client-knows";

/// Starts a load that runs until the returned value is dropped.
fn load(cluster: &Cluster) -> Process {
    let mut bench = Command::new(binary());
    bench.args(["bench", "--zk", &cluster.zk_hosts()]);
    bench.args(["-c", "6", "-w", "4", "--seconds", "600"]);
    Process::logged("the load", &mut bench)
}

/// Saves the recordings of a cluster, and returns the bytes of the file and what the command said.
fn save(cluster: &Cluster, at: usize, args: &[&str]) -> (Vec<u8>, String, String) {
    let folder = temp_folder();
    let file = folder.path().join("saved.flight");
    let path = file.to_str().expect("an ASCII path");
    let server = &cluster.member(at).http;
    let output = otterkeeper(&[&["flight", "save", path, "--server", server], args].concat());
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (out, errors) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{out}{errors}");
    let bytes = fs::read(&file).expect("it was written");
    (bytes, out, errors)
}

fn has(bytes: &[u8], text: &str) -> bool {
    bytes
        .windows(text.len())
        .any(|part| part == text.as_bytes())
}

/// All events of a recording.
fn events(recording: &mut Recording) -> Vec<SimEvent> {
    let mut events = Vec::new();
    recording.rewind();
    while recording.advance(&mut events) {}
    events
}

/// The leaders that an event names, with their terms.
fn elected(event: &SimEvent) -> Option<(NodeId, Term)> {
    match event.what {
        EventDetail::Note {
            node,
            note:
                Note::Raft(RaftNote::Role {
                    role: Role::Leader,
                    term,
                    why: RoleReason::Won,
                }),
        } => Some((node, term)),
        _ => None,
    }
}

#[test]
fn the_election_after_a_killed_leader_is_in_the_recording() {
    let mut cluster = Cluster::start(3);
    let user = format!("digest:ann:{PASSWORD}");
    let server = cluster.member(0).http.clone();
    let create = ["create", "/secret", PAYLOAD, "--auth", &user];
    let created = otterkeeper(&[&create[..], &["--server", &server]].concat());
    assert!(created.status.success(), "{created:?}");
    let load = load(&cluster);
    cluster.wait_for_entries(1_000);
    let old = cluster.wait_for_leader();
    cluster.kill(old);
    let new = cluster.wait_for_leader();
    // A recording shows a member as dead only after two seconds of silence.
    sleep(Duration::from_secs(2));
    let follower = 3 - old - new;
    let (bytes, output, errors) = save(&cluster, follower, &[]);
    drop(load);
    assert_eq!(output.lines().count(), 2, "{output}");
    assert!(errors.contains(&cluster.member(old).http), "{errors}");
    for secret in [PASSWORD, PAYLOAD, "/secret"] {
        assert!(!has(&bytes, secret), "{secret} is in the recording");
    }

    let id = |place: usize| NodeId(place as u64 + 1);
    let mut recording = Recording::read(&bytes, MOST).expect("it was just written");
    let events = events(&mut recording);
    let died =
        |event: &&SimEvent| matches!(event.what, EventDetail::Died { node, .. } if node == id(old));
    let died = events.iter().find(died).expect("nobody hears it any more");
    let (elected, term) = events
        .iter()
        .rev()
        .find_map(elected)
        .expect("one was elected");
    assert_eq!(elected, id(new));
    // A crash is dated by the last message that any member received. A busy follower may receive
    // that after the other one has seen its link close, so the election can start first.
    let asks = |event: &&SimEvent| {
        matches!(
            &event.what,
            EventDetail::Note {
                node,
                note: Note::Raft(RaftNote::Role {
                    role: Role::PreCandidate,
                    why: RoleReason::ElectionTimeout,
                    term: before,
                }),
            } if *node == elected && before.next() == term
        )
    };
    let asked = events.iter().find(asks).expect("the reason is recorded");

    // Seek to the moment before, once forwards and once backwards.
    for _ in 0..2 {
        recording.go_to_event(died.number.min(asked.number) - 1);
        assert_eq!(leader(&recording), Some(id(old)));
        let before = recording.member(id(old)).expect("others heard it").term;
        assert!(before < term);
        recording.go_to(recording.end());
        assert_eq!(leader(&recording), Some(elected));
        assert_eq!(recording.member(id(old)), None);
        assert_eq!(
            recording.member(id(follower)).map(|one| one.term),
            Some(term)
        );
    }
}

#[test]
fn a_log_applied_again_comes_to_the_digests_of_the_members() {
    let cluster = Cluster::start_with(3, &["--compact-entries", "2000"]);
    let server = cluster.member(0).http.clone();
    let load = load(&cluster);
    let snapshots = cluster.data(0).join("snapshots");
    let count = || fs::read_dir(&snapshots).map_or(0, Iterator::count);
    let progress = || (count(), metric(&server, "applied_index"));
    wait_while_changing("there is a snapshot", progress, |(count, _)| *count > 0);
    let create = ["create", "/secret", PAYLOAD, "--server", &server];
    let created = otterkeeper(&create);
    assert!(created.status.success(), "{created:?}");
    // Members exchange digests now and then, and only those after the latest snapshot can be
    // compared.
    let mut saved = None;
    let replay = || {
        let (bytes, ..) = save(&cluster, 1, &["--with-data"]);
        let recording = Recording::read(&bytes, MOST).expect("it was just written");
        let data = recording.data.clone().expect("it was asked for");
        let replayed = data.replay(&recording.digests).expect("it can be read");
        assert_eq!(replayed.differs, None);
        let found = (
            has(&bytes, PAYLOAD),
            data.snapshot.is_some(),
            replayed.equal,
            replayed.applied,
        );
        saved = Some((recording, data));
        found
    };
    let what = "a recording has the payload, a snapshot and digests to compare";
    wait_while_changing(what, replay, |found| matches!(found, (true, true, 1.., _)));
    drop(load);
    let (recording, data) = saved.expect("one was saved");
    // Another digest would have been noticed.
    let digests = recording
        .digests
        .iter()
        .map(|(index, digest)| (*index, digest ^ 1));
    let replayed = data.replay(&digests.collect()).expect("it can be read");
    assert!(replayed.differs.is_some());
}

/// A recording of an earlier day, which the test of the page opens too.
#[test]
fn a_saved_incident_shows_the_same_forth_and_back() {
    let bytes = include_bytes!("../browser/incident.flight");
    let mut recording = Recording::read(bytes, MOST).expect("its format has not changed");
    let all = events(&mut recording);
    let terms = |all: &[SimEvent]| all.iter().filter_map(elected).collect::<Vec<_>>();
    let elections = terms(&all);
    let [.., (new, term)] = elections[..] else {
        panic!("nobody was elected");
    };
    assert_eq!(leader(&recording), Some(new));
    let died = |event: &&SimEvent| matches!(event.what, EventDetail::Died { .. });
    let died = all.iter().find(died).expect("its leader was killed");
    recording.go_to_event(died.number - 1);
    let old = leader(&recording).expect("it was heard");
    assert!(old != new && recording.member(old).is_some_and(|old| old.term < term));

    // Every message arrives after it was sent, and each moment is the same however it is reached.
    for event in &all {
        if let EventDetail::Delivered { sent, .. } = event.what {
            assert!(sent <= event.time);
        }
    }
    assert!(all.is_sorted_by_key(|event| event.time));
    let state = |recording: &Recording| {
        let members = recording.members().into_iter();
        let members: Vec<_> = members.map(|id| recording.member(id)).collect();
        (recording.now(), recording.events(), members)
    };
    let here = state(&recording);
    recording.go_to(recording.end());
    recording.go_to_event(here.1);
    assert_eq!(state(&recording), here);

    let data = recording.data.clone().expect("it was saved with data");
    let replayed = data.replay(&recording.digests).expect("it can be read");
    assert_eq!((replayed.differs, 0 < replayed.equal), (None, true));
}

#[test]
fn replay_says_where_a_flight_recording_opens() {
    let (bytes, ..) = save(&Cluster::start(1), 0, &[]);
    let folder = temp_folder();
    let file = folder.path().join("saved");
    fs::write(&file, bytes).expect("it can be written");
    let output = otterkeeper(&["replay", &file.to_string_lossy()]);
    assert_eq!(output.status.code(), Some(1));
    assert!(has(&output.stderr, "is a flight recording"), "{output:?}");
}
