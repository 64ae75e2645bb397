//! The thread that builds long replies, one at a time, so that other clients do not wait for them.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use bytes::Bytes;
use otterkeeper_node::base::id::{ConnId, Index};
use otterkeeper_node::members::Reader;
use otterkeeper_node::node::{Deferred, RefusalCause};
use otterkeeper_node::request::Reply;

use super::config_znode;
use super::disk_status::DiskStatus;
use super::traits::{Encoder, ListingEncoder};

pub(super) struct Job {
    pub(super) conn: ConnId,
    pub(super) deferred: Deferred,
    pub(super) reader: Reader,
    /// The data of `/zookeeper/config`, which a multi-read may include.
    pub(super) config: Option<Bytes>,
    pub(super) encoder: Option<Encoder>,
    /// With the tag of the request.
    pub(super) listing_encoder: Option<(ListingEncoder, u64)>,
}

impl Job {
    fn build(self) -> Built {
        if let Some((encode, tag)) = self.listing_encoder
            && let Some(listing) = self.deferred.listing().filter(config_znode::spares)
        {
            let mut bytes = Vec::new();
            encode(&mut bytes, tag, &listing);
            return Built::Encoded(listing.zxid, bytes);
        }
        let (reply, cause) = self.deferred.reply_with_cause();
        let reply = config_znode::shown(reply, self.reader, || self.config.clone());
        match self.encoder {
            // An encoder cannot report a cause, and a refusal is short anyway.
            Some(encode) if cause.is_none() => Built::Encoded(reply.zxid, encode(reply)),
            _ => Built::Plain(reply, cause),
        }
    }
}

pub(super) enum Built {
    Plain(Reply, Option<RefusalCause>),
    /// The reply's zxid and bytes.
    Encoded(Index, Vec<u8>),
}

/// The windows of the connections bound both queues. The thread ends when this is dropped.
pub(super) struct Builder {
    jobs: Sender<Job>,
    built: Receiver<(ConnId, Built)>,
}

impl Builder {
    /// Starts the thread, which wakes the driver for each reply.
    pub(super) fn start(status: Arc<DiskStatus>) -> std::io::Result<Self> {
        let ((jobs, queue), (done, built)) = (channel::<Job>(), channel());
        let work = move || {
            for job in queue {
                if done.send((job.conn, job.build())).is_err() {
                    return;
                }
                status.wakeup.notify_one();
            }
        };
        thread::Builder::new().name("replies".into()).spawn(work)?;
        Ok(Self { jobs, built })
    }

    /// Queues a reply. Returns false if the thread has died.
    pub(super) fn build(&self, job: Job) -> bool {
        self.jobs.send(job).is_ok()
    }

    /// The next finished reply, in the order of `build`.
    pub(super) fn next(&self) -> Option<(ConnId, Built)> {
        self.built.try_recv().ok()
    }
}
