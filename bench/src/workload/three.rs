//! Workloads with three nodes.

mod cost;
mod idle;
mod leader_lost;
mod listed;
mod node_lost;
mod push;

pub(crate) use self::{
    cost::run as cost, idle::run as idle, leader_lost::run as leader_lost, listed::run as listed,
    node_lost::run as node_lost, push::run as push,
};
