//! Membership of a store in a Redis Cluster.
//!
//! Two threads use the cluster bus of a store. The *bus task* drives a [`BusHost`], which has the connections to other
//! stores, and the store's thread runs `CLUSTER` commands on the bus. For all other commands, the store's thread checks
//! the slot and the write lease in a [`ClusterView`], which needs no lock.
//!
//! In the mode `auto`, the node takes the place of the bus (`shard.rs`). A running store can pass from one to the other
//! (`switch.rs`).

mod bus;
mod bus_host;
pub(crate) mod last_copy;
mod lease;
mod linearizable;
mod load;
pub(crate) mod loaded;
mod member;
mod move_request;
mod moves;
mod orders;
mod redirect;
mod settings;
mod shard;
mod single;
mod switch;
mod topology;
mod traffic;

pub use bus::{ClusterBus, ClusterView};
pub use bus_host::{BusHost, BusInput, BusNotice, BusOutput, BusRefusal, SEARCH_INTERVAL};
pub use member::{Membership, PreferredEndpoint};
pub use orders::Order;
pub use traffic::LinkTraffic;

pub(crate) use member::{Authority, Barrier, Member, ip};
pub(crate) use move_request::SlotMigration;
pub(crate) use moves::CHECK;
pub(crate) use redirect::Redirect;
pub(crate) use settings::{ClusterRow, parse_yes_no, yes_no};
pub(crate) use shard::Mark;
