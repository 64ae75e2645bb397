//! Real servers, alone and in clusters: their interfaces, their membership, and what must not stop them.

mod addresses;
mod api;
mod applications;
mod causes;
pub(crate) mod copies;
mod dropped_requests;
mod faulty_host;
mod flight;
pub(crate) mod gathered;
mod guards;
mod joining;
pub(crate) mod lifecycle;
mod loading;
mod members;
mod monitoring;
mod one_address;
mod packages;
mod promises;
mod protocol;
mod recipes;
mod refusals;
mod rust_client;
mod shipped;
mod slow_members;
mod snapshots;
mod stays_up;
mod websocket;
