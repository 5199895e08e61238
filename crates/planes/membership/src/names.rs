//! Names of nodes, for people. Protocols identify a node only by its id.
//!
//! Each node requests the name of its settings in the Raft log. So all nodes show the same names,
//! also for members that are down. If another node has the name, the requester gets a suffix:
//! `web-2`. It asks again when the name is free, for example after the removal of its predecessor.
//! A node without a name is shown by its id.

use crate::{Cluster, Command, Output};
use base::NodeId;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum length of a requested name, as for a label of a host name.
pub const NAME_CHARS_MAX: usize = 63;

/// Checks the name that a node requests. Names appear in paths of URLs, in lists and on command
/// lines.
///
/// # Errors
/// The rule that the name breaks.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if is_plain && name.len() <= NAME_CHARS_MAX && name.starts_with(char::is_alphanumeric) {
        return Ok(());
    }
    Err(format!(
        "a name has 1 to {NAME_CHARS_MAX} letters, digits, `-`, `_` and `.`, and begins with a letter or digit"
    ))
}

/// Name of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Name {
    pub(crate) requested: Arc<str>,
    /// The requested name, with a suffix if it was taken.
    pub(crate) granted: Arc<str>,
}

/// Names of the nodes. Removed nodes keep their entries, because journals and logs still mention
/// them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(pub(crate) Arc<BTreeMap<NodeId, Name>>);

impl Names {
    /// Name of a node, if it has one.
    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<&str> {
        self.0.get(&node).map(|name| &*name.granted)
    }

    /// Name of a node, or its id if it has none.
    #[must_use]
    pub fn of(&self, node: NodeId) -> String {
        self.get(node).map_or_else(|| node.to_string(), str::to_owned)
    }

    /// The names that identify a machine. If nodes share a name, as on one host, chance decides
    /// which gets a suffix.
    #[must_use]
    pub fn unambiguous(&self) -> BTreeMap<NodeId, &str> {
        let suffixed = self.0.values().filter(|name| name.granted != name.requested);
        let shared: BTreeSet<&str> = suffixed.map(|name| &*name.requested).collect();
        let all = self.0.iter().map(|(node, name)| (*node, &*name.requested));
        all.filter(|(_, name)| !shared.contains(name)).collect()
    }

    /// Names of several nodes, sorted.
    pub fn of_all<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<String> {
        let mut names: Vec<String> = nodes.into_iter().map(|node| self.of(*node)).collect();
        names.sort_unstable();
        names
    }

    /// Gives `node` the requested name, or the first free one with a suffix. The names of `removed`
    /// nodes are free.
    pub fn grant(&mut self, node: NodeId, requested: &Arc<str>, removed: &BTreeSet<NodeId>) {
        if self.is_settled(node, requested, removed) {
            return;
        }
        let others = self.0.iter().filter(|(other, _)| **other != node && !removed.contains(other));
        let taken: BTreeSet<&str> = others.map(|(_, name)| &*name.granted).collect();
        let suffixed = (2..).map(|number: u32| Arc::from(format!("{requested}-{number}")));
        let mut candidates = std::iter::once(Arc::clone(requested)).chain(suffixed);
        let granted = candidates.find(|name| !taken.contains(&**name)).expect("few are taken");
        self.insert(node, Name { requested: Arc::clone(requested), granted });
    }

    /// Whether `node` has the requested name, or has a suffix because another node still has that
    /// name.
    fn is_settled(&self, node: NodeId, requested: &Arc<str>, removed: &BTreeSet<NodeId>) -> bool {
        let Some(own) = self.0.get(&node).filter(|own| own.requested == *requested) else {
            return false;
        };
        own.granted == *requested
            || self
                .0
                .iter()
                .any(|(other, name)| name.granted == *requested && !removed.contains(other))
    }

    pub(crate) fn insert(&mut self, node: NodeId, name: Name) {
        Arc::make_mut(&mut self.0).insert(node, name);
    }
}

impl Cluster {
    /// Proposes the name of this node. A lost proposal is repeated at the next reconciliation.
    pub(crate) fn reconcile_name(&mut self) {
        if let Some(command) = self.name_change() {
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    /// Command that this node must propose to record the name and the address of its settings.
    pub(crate) fn name_change(&self) -> Option<Command> {
        let (node, name) = (self.me.node, self.settings.name.as_ref()?);
        let address = &self.settings.advertise;
        let is_recorded = self.replicated.names.is_settled(node, name, &self.replicated.removed)
            && self.replicated.addresses.get(&node) == Some(address);
        let can_propose = self.membership.leader.is_some() && self.membership.is_member(node);
        // A node that replaces a lost member waits for the removal of that member, which frees its
        // name.
        (!is_recorded && can_propose && !self.has_predecessor()).then(|| Command::Introduce {
            node,
            name: Arc::clone(name),
            address: address.clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn taken_name_gets_suffix_until_its_node_is_removed() {
        let mut names = Names::default();
        let mut grant = |node, name: &str, removed: &[u64]| {
            names.grant(NodeId(node), &name.into(), &removed.iter().copied().map(NodeId).collect());
            names.of(NodeId(node))
        };
        assert_eq!([7, 8, 9].map(|node| grant(node, "web", &[])), ["web", "web-2", "web-3"]);
        assert_eq!(grant(8, "web", &[]), "web-2", "a repeated request changes nothing");
        assert_eq!(grant(10, "web", &[7]), "web");
        assert_eq!(grant(9, "web-2", &[7]), "web-2-2");
        assert_eq!(grant(8, "web", &[7, 10]), "web", "the suffix ends when the name is free");
        assert_eq!(names.of_all(&[NodeId(7), NodeId(11)]), ["n11", "web"]);
    }

    #[test]
    fn name_must_be_a_plain_word() {
        assert_eq!(check_name("trine-0.eu_1"), Ok(()));
        for wrong in ["", "-a", ".", "a b", "a/1", "a,b", "节点", &"a".repeat(64)] {
            assert!(check_name(wrong).is_err(), "{wrong}");
        }
    }
}
