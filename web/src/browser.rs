//! The glue between the model and the browser's APIs.

pub(crate) mod address;
pub(crate) mod dom;
pub(crate) mod export;
pub(crate) mod frame;
mod history;
pub(crate) mod js;
pub(crate) mod keys;
pub(crate) mod local_storage;
pub(crate) mod panic_screen;
pub(crate) mod share;
pub(crate) mod test_api;
