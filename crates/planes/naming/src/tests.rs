//! Scripts, property tests, and tests with several nodes.

mod convergence;
mod formats;
mod forwarding;
mod handoff;
mod health_checks;
mod limits;
mod model;
mod net;
mod replicated_state;
mod scans;
mod scripts;
mod two_nodes;
