//! A reply that fits nowhere in the order of the others. It is kept in parts, so that the page can
//! describe it in each language; `Display` gives one English sentence.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use crate::sim::ClientId;

/// A reply that no order explains together with those before it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Misfit {
    /// The client of the call.
    pub client: ClientId,
    /// The number of the call.
    pub tag: u64,
    /// What the call did or saw, by its reply.
    pub did: String,
    /// The states of the call's znodes in each possible order of the other calls. At most 8.
    pub met: Vec<Vec<Met>>,
    /// The parents of sequential znodes, with the highest sequence number that each had assigned
    /// before the call.
    pub highest: Vec<(String, u64)>,
}

/// The state of a znode that a call touches.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Met {
    /// The path of the znode.
    pub path: String,
    /// The znode's data and version. `None` if it does not exist.
    pub holds: Option<(String, u64)>,
}

impl fmt::Display for Met {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.holds {
            Some((data, version)) => write!(f, "{} as {data} in version {version}", self.path),
            None => write!(f, "{} as absent", self.path),
        }
    }
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (tag, client) = (self.tag, self.client.0);
        write!(
            f,
            "call {tag} of client {client} fits nowhere: {}",
            self.did
        )?;
        for (way, met) in self.met.iter().enumerate() {
            f.write_str(if way == 0 { "; it met " } else { ", or " })?;
            for (place, one) in met.iter().enumerate() {
                f.write_str(if place == 0 { "" } else { " with " })?;
                one.fmt(f)?;
            }
        }
        for (parent, number) in &self.highest {
            write!(f, "; under {parent} number {number} was given")?;
        }
        Ok(())
    }
}
