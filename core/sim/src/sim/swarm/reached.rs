//! Counts the situations that come up in a run, because a run that never reaches a situation proves
//! nothing about it.

use super::Gathered;
use crate::node::{Note, SnapshotStage};
use crate::raft::note::{Note as RaftNote, Role, RoleReason, TransferEnd, TransferStage};
use crate::request::{CreateMode, Error, EventKind, Op, Reply, Request, Response};
use crate::sim::{ClientEvent, End, EventDetail, Fault, LossReason, PacketBody, Sim, SimAction};

macro_rules! situations {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// How often each situation came up.
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
        pub struct Reached {
            $($(#[$doc])* pub $name: u64,)*
        }

        impl Reached {
            /// Names and counts, in the order of declaration.
            pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
                [$((stringify!($name), self.$name)),*].into_iter()
            }

            /// Adds the counts of another run.
            pub fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }
        }
    };
}

situations! {
    /// Elections with a winner.
    elections,
    /// Leaders that stepped down.
    step_downs,
    /// Linearizable reads that the leader confirmed.
    reads_confirmed,
    /// Leadership transfers that succeeded.
    transfers,
    /// Members that entered a joint configuration.
    joint_phases,
    /// Members that entered a configuration that is not joint.
    settled_phases,
    /// Members that lost their disk.
    wipes,
    /// Messages that were refused because sender or receiver is no member.
    not_admitted,
    /// Votes and pre-votes that were refused.
    votes_refused,
    /// Uncommitted entries that gave way to those of a leader.
    truncations,
    /// Appends that did not fit the follower's log.
    refused_appends,
    /// Snapshots that came into force.
    snapshots_taken,
    /// Snapshots that were received from a leader.
    snapshots_installed,
    /// Processes that ended.
    crashes,
    /// Processes that ended and lost records that were not synced.
    torn_tails,
    /// Series of members that ended and restarted within moments.
    bounces,
    /// Processes that were paused.
    pauses,
    /// Disks that froze.
    freezes,
    /// Moments at which all processes ended.
    crashes_of_all,
    /// Disks that became slow.
    slow_disks,
    /// Directions of links that were cut.
    cuts,
    /// Partitions into two groups.
    partitions,
    /// Partitions into two groups with one member that reached both.
    bridges,
    /// Members that got no messages, or whose messages got nowhere.
    blind_members,
    /// Members that were isolated and rejoined several times.
    flapping_members,
    /// Leaders that were isolated.
    leaders_cut_off,
    /// Links that were clogged.
    clogs,
    /// Links that became slow.
    detours,
    /// Clocks that changed their rate.
    clock_drifts,
    /// Clocks that jumped.
    clock_jumps,
    /// Stalls of a leader that were forgiven, so that no session expired for them.
    stalls_forgiven,
    /// Messages that chance lost.
    losses,
    /// Messages that chance repeated.
    repetitions,
    /// Messages that chance let overtake others.
    overtakings,
    /// Clients that lost their connection.
    clients_dropped,
    /// Sessions that were opened.
    sessions_opened,
    /// Sessions that expired.
    sessions_expired,
    /// Sessions that were attached again on a new connection.
    sessions_moved,
    /// Calls with a reply.
    calls_answered,
    /// Calls whose outcome stayed unknown.
    calls_unknown,
    /// Changes that were repeated on another connection.
    changes_repeated,
    /// Repeated changes that had been made the first time, and got the reply of that time.
    first_answers,
    /// Runs with an order that explains all replies.
    orders_found,
    /// Linearizable reads.
    linearizable_reads,
    /// Syncs.
    syncs,
    /// Znodes that were created.
    creates,
    /// Znodes that were deleted.
    deletes,
    /// Replies with a Stat: data was set, or a znode existed.
    stats,
    /// Lists of children.
    lists,
    /// Multis that took effect.
    multis,
    /// Multis that failed as a whole.
    multis_refused,
    /// Writes that were refused because they wanted another version.
    versions_refused,
    /// Watches that fired for a create.
    watches_on_create,
    /// Watches that fired for a delete.
    watches_on_delete,
    /// Watches that fired for new data.
    watches_on_data,
    /// Watches that fired for children.
    watches_on_children,
    /// Clients that authenticated.
    proofs,
    /// Replies with a client's identities.
    identities,
    /// Access control lists that were set.
    lists_set,
    /// Access control lists that were read.
    lists_shown,
    /// Calls that an access control list forbade.
    calls_forbidden,
    /// TTL znodes that were created.
    znodes_with_ttl,
    /// Container znodes that were created.
    containers,
    /// Container and TTL znodes that were seen to be gone.
    mortals_gone,
    /// Persistent watches that were added.
    lasting_watches,
    /// Persistent watches that were added for a znode and all below it.
    recursive_watches,
    /// Persistent watches that `setWatches` registered again.
    watches_set_again,
    /// Persistent watches that were added again, with all changes that they had missed.
    watches_resumed,
    /// Persistent watches that were added again, when the server knew only some of the missed
    /// changes.
    watches_resumed_in_part,
    /// Persistent watches that were checked or removed.
    watches_asked_for,
    /// Requests with several reads.
    multi_reads,
    /// Moments at which the leader had a lease.
    leases_held,
    /// Clusters whose leaders read by lease.
    clusters_with_leases,
    /// Clusters whose clients mostly read.
    clusters_mostly_read,
    /// Clusters of one voter.
    clusters_of_1,
    /// Clusters of two voters.
    clusters_of_2,
    /// Clusters of three voters.
    clusters_of_3,
    /// Clusters of four voters.
    clusters_of_4,
    /// Clusters of five voters.
    clusters_of_5,
    /// Clusters of six voters.
    clusters_of_6,
    /// Clusters of seven voters.
    clusters_of_7,
}

impl Reached {
    /// Counts what only a finished run shows.
    pub(super) fn close(&mut self, sim: &Sim) {
        self.mortals_gone += sim.oracle.expirables_gone();
        self.clusters_with_leases += u64::from(sim.settings().node.lease_reads);
        let workload = sim.settings().workload;
        let reads = workload.is_some_and(|workload| workload.write_per_mille <= 100);
        self.clusters_mostly_read += u64::from(reads);
        let (repeats, first_answers) = sim.oracle.repeats();
        self.changes_repeated += repeats;
        self.first_answers += first_answers;
        self.overtakings += sim.net.overtook;
        self.repetitions += sim.net.repeated;
        for (fault, drawn) in sim.faults_drawn() {
            let situation = match fault {
                Fault::CrashAll => &mut self.crashes_of_all,
                Fault::Bounce => &mut self.bounces,
                Fault::Slow => &mut self.slow_disks,
                Fault::Halves => &mut self.partitions,
                Fault::Bridge => &mut self.bridges,
                Fault::Blind => &mut self.blind_members,
                Fault::Flap => &mut self.flapping_members,
                Fault::IsolateLeader => &mut self.leaders_cut_off,
                Fault::Clog => &mut self.clogs,
                Fault::Detour => &mut self.detours,
                Fault::Drift => &mut self.clock_drifts,
                Fault::Jump => &mut self.clock_jumps,
                Fault::DropClient => &mut self.clients_dropped,
                // The events of these faults are counted.
                Fault::Crash
                | Fault::Pause
                | Fault::OneWay
                | Fault::Freeze
                | Fault::Snapshot
                | Fault::Campaign
                | Fault::Transfer
                | Fault::Members
                | Fault::Wipe => continue,
            };
            *situation += drawn;
        }
        let size = match sim.settings().voters.unwrap_or(sim.settings().nodes) {
            1 => &mut self.clusters_of_1,
            2 => &mut self.clusters_of_2,
            3 => &mut self.clusters_of_3,
            4 => &mut self.clusters_of_4,
            5 => &mut self.clusters_of_5,
            6 => &mut self.clusters_of_6,
            _ => &mut self.clusters_of_7,
        };
        *size += 1;
    }

    fn answer(&mut self, reply: &Reply) {
        self.calls_answered += 1;
        let situation = match &reply.result {
            Ok(Response::Created { .. }) => &mut self.creates,
            Ok(Response::Deleted) => &mut self.deletes,
            Ok(Response::Stat(_)) => &mut self.stats,
            Ok(Response::Children { .. }) => &mut self.lists,
            Ok(Response::Synced { .. }) => &mut self.syncs,
            Ok(Response::Authenticated) => &mut self.proofs,
            Ok(Response::Identities(_)) => &mut self.identities,
            Ok(Response::Acl { .. }) => &mut self.lists_shown,
            Ok(Response::WatchesFound | Response::WatchesRemoved) => &mut self.watches_asked_for,
            Err(Error::NoAuth) => &mut self.calls_forbidden,
            Ok(Response::Multi(results)) if results.iter().any(Result::is_err) => {
                &mut self.multis_refused
            }
            Ok(Response::Multi(_)) => &mut self.multis,
            Err(Error::BadVersion) => &mut self.versions_refused,
            _ => return,
        };
        *situation += 1;
    }

    /// Counts a request whose reply does not tell its kind.
    fn call(&mut self, request: &Request) {
        let situation = match request {
            Request::Latest(_) => &mut self.linearizable_reads,
            Request::MultiRead(_) => &mut self.multi_reads,
            Request::AddWatch {
                since: None, mode, ..
            } => {
                self.recursive_watches += *mode as u64;
                &mut self.lasting_watches
            }
            Request::Write(Op::SetAcl { .. }) => &mut self.lists_set,
            Request::Write(Op::Create { mode, .. }) => match mode {
                CreateMode::Container => &mut self.containers,
                CreateMode::Ttl { .. } => &mut self.znodes_with_ttl,
                _ => return,
            },
            _ => return,
        };
        *situation += 1;
    }

    fn watch(&mut self, kind: EventKind) {
        *match kind {
            EventKind::NodeCreated => &mut self.watches_on_create,
            EventKind::NodeDeleted => &mut self.watches_on_delete,
            EventKind::NodeDataChanged => &mut self.watches_on_data,
            EventKind::NodeChildrenChanged => &mut self.watches_on_children,
        } += 1;
    }
}

/// Counts the events since the last call.
pub(super) fn count(sim: &mut Sim, gathered: &mut Gathered) {
    let reached = &mut gathered.reached;
    let leader = sim.leader_view();
    reached.leases_held += u64::from(leader.is_some_and(|leader| leader.lease().is_some()));
    if 2 * gathered.keep < gathered.last.len() {
        gathered.last.drain(..gathered.last.len() - gathered.keep);
    }
    for event in sim.take_events() {
        match &event.what {
            EventDetail::Note { note, .. } => count_note(note, reached),
            // The core's client sends `setWatches` by itself.
            EventDetail::Delivered {
                body: PacketBody::Reply { reply, .. },
                ..
            } => {
                let are_set = matches!(reply.result, Ok(Response::WatchesSet { .. }));
                reached.watches_set_again += u64::from(are_set);
            }
            EventDetail::Lost {
                why: LossReason::Chance,
                from: End::Node(_),
                ..
            } => reached.losses += 1,
            EventDetail::Lost {
                why: LossReason::NotAdmitted,
                ..
            } => reached.not_admitted += 1,
            EventDetail::Died { lost, .. } => {
                reached.crashes += 1;
                reached.torn_tails += u64::from(*lost != 0);
            }
            EventDetail::Intervened(intervention) => {
                gathered.faults.push((event.time, intervention.clone()));
                match intervention {
                    SimAction::Pause(_) => reached.pauses += 1,
                    SimAction::FreezeDisk(_) => reached.freezes += 1,
                    SimAction::Cut { .. } => reached.cuts += 1,
                    SimAction::Wipe(_) => reached.wipes += 1,
                    _ => {}
                }
            }
            EventDetail::Client { client, event } => match event {
                ClientEvent::Called { request, tag } => {
                    reached.call(request);
                    resumes(request).then(|| gathered.resuming.insert((*client, *tag)));
                    reads(request).then(|| gathered.reading.insert((*client, *tag)));
                }
                ClientEvent::Returned { reply, tag } => {
                    let call = (*client, *tag);
                    match &reply.result {
                        Ok(Response::Multi(_)) if gathered.reading.remove(&call) => {}
                        Ok(Response::Watching { complete }) if gathered.resuming.remove(&call) => {
                            if *complete {
                                reached.watches_resumed += 1
                            } else {
                                reached.watches_resumed_in_part += 1
                            }
                        }
                        _ => reached.answer(reply),
                    }
                }
                ClientEvent::Unknown { .. } => reached.calls_unknown += 1,
                ClientEvent::Watch(event) => reached.watch(event.kind),
                ClientEvent::Attached { .. } => reached.sessions_moved += 1,
                _ => {}
            },
            _ => {}
        }
        gathered.last.push(event);
    }
}

fn count_note(note: &Note, reached: &mut Reached) {
    match note {
        Note::Raft(RaftNote::Role { role, why, .. }) => {
            let gave_up = matches!(why, RoleReason::NoQuorum | RoleReason::DiskStalled);
            reached.elections += u64::from(*role == Role::Leader);
            reached.step_downs += u64::from(gave_up);
        }
        Note::Raft(RaftNote::Voted {
            refused: Some(_), ..
        }) => reached.votes_refused += 1,
        Note::Raft(RaftNote::Transfer {
            stage: TransferStage::Ended(TransferEnd::Done),
            ..
        }) => reached.transfers += 1,
        Note::Raft(RaftNote::Configured { joint: true, .. }) => reached.joint_phases += 1,
        Note::Raft(RaftNote::Configured { joint: false, .. }) => reached.settled_phases += 1,
        Note::Raft(RaftNote::ReadConfirmed { .. }) => reached.reads_confirmed += 1,
        Note::Raft(RaftNote::Truncated { .. }) => reached.truncations += 1,
        Note::Raft(RaftNote::Refused { .. }) => reached.refused_appends += 1,
        Note::Snapshot {
            stage: SnapshotStage::InForce,
            ..
        } => reached.snapshots_taken += 1,
        Note::Snapshot {
            stage: SnapshotStage::Installed,
            ..
        } => reached.snapshots_installed += 1,
        Note::StallForgiven { .. } => reached.stalls_forgiven += 1,
        Note::SessionOpened { .. } => reached.sessions_opened += 1,
        Note::SessionClosed { expired: true, .. } => reached.sessions_expired += 1,
        _ => {}
    }
}

/// Whether the request registers a watch again, with all that it has missed.
const fn resumes(request: &Request) -> bool {
    matches!(request, Request::AddWatch { since: Some(_), .. })
}

/// Whether the reply has the results of several reads.
const fn reads(request: &Request) -> bool {
    matches!(request, Request::MultiRead(_))
}
