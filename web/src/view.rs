//! The components. They draw the model, send it actions, and keep no state of their own, except
//! what is being typed.

pub(crate) mod controls;
pub(crate) mod front;
pub(crate) mod lesson;
pub(crate) mod live;
pub(crate) mod panels;
pub(crate) mod stage;
pub(crate) mod widgets;
