//! Scripts, property tests and tables of invalid input.

mod formats;
mod laws;
mod many;
mod patches;
mod refusals;
mod rollouts;
mod scripts;
