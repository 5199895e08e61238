//! Scripts, property tests, and tests with several nodes.

mod absent_nodes;
mod convergence;
mod formats;
mod forwarding;
mod handoff;
mod healing;
mod health_checks;
mod large_services;
mod lifetimes;
mod limits;
mod mass_loss;
mod model;
mod net;
mod quotas;
mod replicated_state;
mod scripts;
mod slow_clients;
mod two_nodes;
mod warm_start;
