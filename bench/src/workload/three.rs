//! Workloads with three nodes.

mod idle;
mod leader_lost;
mod listed;
mod node_lost;
mod push;

pub(crate) use self::{
    idle::run as idle, leader_lost::run as leader_lost, listed::run as listed,
    node_lost::run as node_lost, push::run as push,
};
