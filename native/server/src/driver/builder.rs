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
use super::traits::Encoder;

pub(super) struct Job {
    pub(super) conn: ConnId,
    pub(super) deferred: Deferred,
    pub(super) reader: Reader,
    /// The data of `/zookeeper/config`, which a multi-read may include.
    pub(super) config: Option<Bytes>,
    pub(super) encoder: Option<Encoder>,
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
    /// Starts the thread, which rings the driver's bell for each reply.
    pub(super) fn start(status: Arc<DiskStatus>) -> std::io::Result<Self> {
        let ((jobs, queue), (done, built)) = (channel::<Job>(), channel());
        let work = move || {
            for job in queue {
                let (reply, cause) = job.deferred.reply_with_cause();
                let reply = config_znode::shown(reply, job.reader, || job.config.clone());
                let built = match job.encoder {
                    Some(encode) => Built::Encoded(reply.zxid, encode(reply)),
                    None => Built::Plain(reply, cause),
                };
                if done.send((job.conn, built)).is_err() {
                    return;
                }
                status.bell.notify_one();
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
