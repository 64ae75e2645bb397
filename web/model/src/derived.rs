//! What the panels show, computed from the model or from a tree when they are drawn.

pub mod causality;
pub mod diagram;
pub mod rows;
pub mod values;
