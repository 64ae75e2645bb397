//! What a server records about itself: its log, the audit log, counters, timings and the flight
//! recorder.

pub(crate) mod audit;
#[cfg_attr(not(feature = "tls"), allow(dead_code))]
pub(crate) mod certificate_expiry;
pub(crate) mod damage;
pub(crate) mod disconnections;
pub(crate) mod durations;
pub(crate) mod flight_recorder;
pub(crate) mod foreign_folder;
pub(crate) mod incidents;
pub(crate) mod log_limit;
pub(crate) mod logging;
pub(crate) mod members;
pub(crate) mod old_server;
pub(crate) mod pauses;
pub(crate) mod refused_writes;
pub(crate) mod serving_thread;
pub(crate) mod step_delay;
pub(crate) mod troubles;
pub(crate) mod zookeeper_metrics;
