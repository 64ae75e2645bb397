//! Which ACL a client asks for where its caller names none. The member applies the rule.
// See docs/access.md#new-znodes.

use alloc::vec::Vec;
use core::slice;

use crate::request::{Acl, Op, Request};

/// How a client protects the znodes of its recipes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum Protection {
    /// The client has no credentials. They inherit their ACL, or are open if the server cannot do
    /// that.
    #[default]
    Open,
    /// They inherit their ACL, or are refused if the server cannot do that.
    Inherit,
    /// They get the client's default ACL.
    Fixed(Vec<Acl>),
}

impl Protection {
    /// Notes that the client has credentials.
    pub fn authenticate(&mut self) {
        if *self == Self::Open {
            *self = Self::Inherit;
        }
    }

    /// Protects the znodes that a recipe's request creates.
    pub(super) fn apply(&self, request: &mut Request) {
        let ops = match request {
            Request::Write(op) => slice::from_mut(op),
            Request::Multi(ops) => ops,
            _ => &mut [],
        };
        for op in ops {
            if let Op::Create { acl, .. } = op
                && *acl == [Acl::open()]
            {
                *acl = match self {
                    Self::Open => Acl::inherited(),
                    Self::Inherit => Acl::inherited_or_refused(),
                    Self::Fixed(own) => own.clone(),
                };
            }
        }
    }
}
