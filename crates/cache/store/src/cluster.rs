//! Membership of a store in a Redis Cluster.
//!
//! Two threads use the cluster bus of a store. The *bus task* in the `server` crate runs the connections to other
//! stores, and the store's thread runs `CLUSTER` commands on the bus. For all other commands, the store's thread checks
//! the slot and the write lease in a [`ClusterView`], which needs no lock.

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
