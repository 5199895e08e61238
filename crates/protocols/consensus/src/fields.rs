//! Named fields of nodes and messages, for tools that show them. A field has the name from its
//! protocol's paper, if there is one.

use base::NodeId;

/// A name and its value.
pub type Field = (&'static str, FieldValue);

/// Value of a [`Field`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldValue {
    /// A term, ballot, epoch, index or count.
    Number(u64),
    /// Yes or no.
    Flag(bool),
    /// A node, or nobody.
    Node(Option<NodeId>),
    /// Epoch and counter of a ZAB proposal.
    Zxid(u64, u64),
}

/// The variables of a node that are specific to its engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variables {
    /// The node's own state.
    pub own: Vec<Field>,
    /// On a leader: the replication progress of each follower.
    pub followers: Vec<(NodeId, Vec<Field>)>,
}
