//! The accounts of all connections, and the handles that wake their tasks.

use core::cell::Cell;
use core::task::Waker;
use std::collections::BTreeMap;
use std::rc::Rc;

use otterkeeper_node::flow::{AccountId, Accounts, Eviction, Limits};

pub(super) struct Ledger {
    pub(super) accounts: Accounts,
    pub(super) tasks: BTreeMap<AccountId, Rc<Task>>,
    pub(super) last_id: AccountId,
}

impl Ledger {
    pub(super) fn new(limits: &Limits) -> Self {
        Self {
            accounts: Accounts::new(limits),
            tasks: BTreeMap::new(),
            last_id: AccountId(0),
        }
    }
}

pub(super) struct Task {
    pub(super) waker: Waker,
    pub(super) eviction: Cell<Option<Eviction>>,
}
