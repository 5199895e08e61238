//! Who assigns the slots and the role of a store, and whether it may serve a command. The rest of
//! the store uses [`Cluster`], which hides the mode.
//!
//! Two threads use the cluster bus of a store. The *bus task* drives a [`BusHost`], which has the
//! connections to other stores, and the store's thread runs `CLUSTER` commands on the bus. For all
//! other commands, the store's thread checks the slot and the write lease in a [`ClusterView`],
//! which needs no lock.
//!
//! In the mode `auto`, the node takes the place of the bus (`shard.rs`). A running store can pass
//! from one to the other (`switch.rs`).

mod bus;
mod bus_host;
mod bus_orders;
mod last_copy;
mod lease;
mod linearizable;
mod load;
pub(crate) mod loaded;
mod manual;
mod member;
mod mode;
mod move_request;
mod moves;
mod outbox;
mod redirect;
mod settings;
mod shard;
mod single;
mod switch;
mod topology;
mod traffic;

pub use bus::{ClusterBus, ClusterView};
pub use bus_host::{BusHost, BusInput, BusNotice, BusOutput, BusRefusal, SEARCH_INTERVAL};
pub use bus_orders::BusOrder;
pub use member::{Membership, PreferredEndpoint};
pub use traffic::LinkTraffic;

pub(crate) use linearizable::may_commit_expiry;
pub(crate) use member::{Member, ip};
pub(crate) use mode::{Barrier, Identity};
pub(crate) use move_request::SlotMigration;
pub(crate) use moves::{CHECK, MoveHandler};
pub(crate) use redirect::Redirect;
pub(crate) use settings::{ClusterRow, parse_yes_no, yes_no};

/// The place of a store among others. `mode.rs` has the differences between the modes.
#[derive(Default)]
pub(crate) struct Cluster {
    /// `None` if the store is on its own, and serves all slots.
    member: Option<Member>,
}
