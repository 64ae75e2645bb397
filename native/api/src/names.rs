//! The fixed sets of names in replies: states, roles and reasons.

use core::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Defines an enum that JSON carries as a string. Reading it by hand takes much less code in the
/// page than a derive.
macro_rules! names {
    (#[doc = $doc:literal] $name:ident { $($variant:ident = $text:literal,)* }) => {
        #[doc = $doc]
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub enum $name {
            $($variant,)*
            /// A name that only a newer version knows, or none at all.
            #[default]
            Unknown,
        }

        impl $name {
            /// The name in JSON.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                    Self::Unknown => "unknown",
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.as_str())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.serialize_str(self.as_str())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                Ok(match &*String::deserialize(from)? {
                    $($text => Self::$variant,)*
                    _ => Self::Unknown,
                })
            }
        }

        #[cfg(feature = "openapi")]
        impl schemars::JsonSchema for $name {
            fn schema_name() -> alloc::borrow::Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!({ "type": "string", "description": $doc.trim(), "enum": [$($text),*] })
            }
        }
    };
}

names! {
    /// How much a finding matters. A problem affects clients.
    Level {
        Good = "ok",
        Warning = "warning",
        Problem = "problem",
    }
}

names! {
    /// Whether a server is part of a cluster. Only other members are ever `unreachable`.
    State {
        Forming = "forming",
        Joining = "joining",
        Running = "running",
        Removed = "removed",
        Unreachable = "unreachable",
    }
}

names! {
    /// A member's role in elections.
    Role {
        Follower = "follower",
        PreCandidate = "pre-candidate",
        Candidate = "candidate",
        Leader = "leader",
    }
}

names! {
    /// A member's role in the configuration. The last three occur only during a membership change.
    MemberRole {
        Voter = "voter",
        Learner = "learner",
        Incoming = "incoming",
        Outgoing = "outgoing",
        Demoted = "demoted",
    }
}

names! {
    /// How the leader sends the log to a member.
    Stream {
        Probe = "probe",
        Replicate = "replicate",
        Snapshot = "snapshot",
    }
}

names! {
    /// Why a member's role or term changed.
    Reason {
        ElectionTimeout = "election_timeout",
        Asked = "asked",
        PreVoteWon = "pre_vote_won",
        Won = "won",
        Lost = "lost",
        HigherTerm = "higher_term",
        LeaderFound = "leader_found",
        Voted = "voted",
        NoQuorum = "no_quorum",
        DiskStalled = "disk_stalled",
        Removed = "removed",
        LeadershipTransferred = "leadership_transferred",
    }
}

names! {
    /// What slows a member down.
    TroubleKind {
        SlowSyncs = "slow_syncs",
        Pauses = "pauses",
        LinkDelays = "link_delays",
    }
}

names! {
    /// Why a running member is unfit.
    Unfit {
        CorruptMemory = "corrupt_memory",
        FullDisk = "full_disk",
        WrongClock = "wrong_clock",
        DamagedFiles = "damaged_files",
        LostDirectory = "lost_directory",
    }
}
