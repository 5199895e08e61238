//! Scripts, property tests and tables of invalid input.

mod fan_out;
mod formats;
mod laws;
mod many;
mod many_clients;
mod own_keys;
mod patches;
mod refusals;
mod retention;
mod reverts;
mod review;
mod rollouts;
mod scripts;
mod writes;
