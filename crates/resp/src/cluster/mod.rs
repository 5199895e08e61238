//! Membership of a store in a Redis Cluster.
//!
//! Two threads use the cluster bus of a store. A task of the server connects it to other stores, and the thread of the
//! store runs `CLUSTER` commands on it. To check the slot and the write lease of other commands, the store's thread
//! reads a [`ClusterView`], without a lock.

mod bus;
mod member;
mod outputs;
mod redirect;
mod settings;
mod traffic;

pub use bus::{ClusterBus, PendingOutputs};
pub use member::PreferredEndpoint;
pub use traffic::LinkTraffic;

pub(crate) use bus::ClusterView;
pub(crate) use member::{Member, ip};
pub(crate) use redirect::Redirect;
pub(crate) use settings::{ClusterRow, parse_yes_no, yes_no};
