//! `/v1/lab/faults`: checks a change, and passes it to the network or to the nodes.

use super::{
    OwnAddresses,
    network::Cuts,
    nodes::{Order, Transition},
};
use api_types::{DevNode, FaultChange, Faults};
use server::LabError;
use tokio::sync::{mpsc, oneshot, watch};

const UNCHANGED: &str = "nothing was changed";

/// Access of the lab's routes to the cluster of `trine dev`.
pub struct FaultControl {
    pub(super) own: OwnAddresses,
    pub(super) nodes: watch::Receiver<Vec<DevNode>>,
    pub(super) cuts: watch::Sender<Cuts>,
    pub(super) orders: mpsc::Sender<Order>,
}

impl FaultControl {
    pub fn faults(&self) -> Faults {
        let nodes = self.nodes.borrow().clone();
        let names = |&(from, to): &(usize, usize)| [from, to].map(|at| nodes[at].node.clone());
        let cut = self.cuts.borrow().iter().map(names).collect();
        Faults { lab: self.own.lab, redis: self.own.redis, nodes, cut }
    }

    /// Makes a change, and returns the faults after it.
    ///
    /// # Errors
    /// If a name is wrong, the node is not in the required state, or it cannot start.
    pub async fn change(&self, change: &FaultChange) -> Result<Faults, LabError> {
        match change {
            FaultChange::Cut { nodes, one_way } => {
                let directions = self.link(nodes)?.into_iter().take(if *one_way { 1 } else { 2 });
                self.cuts.send_modify(|cuts| cuts.extend(directions));
            }
            FaultChange::Split { nodes } => {
                let directions = self.border(nodes)?;
                self.cuts.send_modify(|cuts| cuts.extend(directions));
            }
            FaultChange::Heal { nodes: Some(nodes) } => {
                let directions = self.link(nodes)?;
                self.cuts.send_modify(|cuts| cuts.retain(|cut| !directions.contains(cut)));
            }
            FaultChange::Heal { nodes: None } => self.cuts.send_modify(Cuts::clear),
            FaultChange::Stop { node } => self.order(node, Transition::Stop).await?,
            FaultChange::Kill { node } => self.order(node, Transition::Kill).await?,
            FaultChange::Start { node } => self.order(node, Transition::Start).await?,
        }
        Ok(self.faults())
    }

    fn position(&self, name: &str) -> Result<usize, LabError> {
        let nodes = self.nodes.borrow();
        nodes.iter().position(|node| node.node == name).ok_or_else(|| {
            let names: Vec<&str> = nodes.iter().map(|node| node.node.as_str()).collect();
            let next = format!("name one of {}", names.join(", "));
            LabError::new(404, "not-found", UNCHANGED, format!("there is no node {name}"), next)
        })
    }

    /// Both directions between two nodes.
    fn link(&self, [a, b]: &[String; 2]) -> Result<[(usize, usize); 2], LabError> {
        let (from, to) = (self.position(a)?, self.position(b)?);
        if from == to {
            let why = format!("{a} has no link to itself");
            return Err(LabError::new(400, "invalid", UNCHANGED, why, "name two different nodes"));
        }
        Ok([(from, to), (to, from)])
    }

    /// All directions between these nodes and the rest.
    fn border(&self, side: &[String]) -> Result<Cuts, LabError> {
        let side = side.iter().map(|name| self.position(name)).collect::<Result<Vec<_>, _>>()?;
        let rest = (0..self.nodes.borrow().len()).filter(|node| !side.contains(node));
        let pairs = rest.flat_map(|other| side.iter().map(move |&node| (node, other)));
        let border: Cuts = pairs.flat_map(|(a, b)| [(a, b), (b, a)]).collect();
        if border.is_empty() {
            let (why, next) = ("a side of the split has no node", "name some nodes, but not all");
            return Err(LabError::new(400, "invalid", UNCHANGED, why, next));
        }
        Ok(border)
    }

    /// The order is carried out even if this future is dropped, as when a node ends its own
    /// client's connection.
    async fn order(&self, name: &str, transition: Transition) -> Result<(), LabError> {
        let (reply, outcome) = oneshot::channel();
        // After an error, the order is dropped with its `reply`.
        let _ = self.orders.send(Order { node: self.position(name)?, transition, reply }).await;
        outcome.await.unwrap_or_else(|_| {
            let why = "`trine dev` is stopping";
            Err(LabError::new(503, "stopping", UNCHANGED, why, "start it again"))
        })
    }
}
