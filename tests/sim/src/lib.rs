//! What the simulations share with the fuzz targets.

pub mod counting;
pub mod fuzz;
