//! The nodes file (`nodes.conf`), in which a store keeps its view of the cluster. Redis and Valkey
//! read and write the same format.

mod error;
mod line;

pub use error::{NodesFileError, NodesFileProblem};

use crate::{NodeDescription, NodeFlags, SlotSet, StoreId};
use alloc::vec::Vec;
use core::fmt;

/// Content of a nodes file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodesFile {
    /// All known stores. Exactly one has the flag `myself`.
    pub nodes: Vec<NodeDescription>,
    /// Highest epoch that the store has seen.
    pub current_epoch: u64,
    /// Epoch of its last vote.
    pub last_vote_epoch: u64,
    /// Stores whose claims the store acts on, beginning with itself. Empty in a file of another
    /// server. Redis ignores them.
    pub trusted: Vec<StoreId>,
    /// The label of [`crate::Bus::seal`]. Redis ignores it.
    pub sealed: Option<u64>,
}

impl NodesFile {
    /// Parses a nodes file.
    ///
    /// # Errors
    /// If a line is invalid or contradicts another one.
    pub fn parse(text: &[u8]) -> Result<Self, NodesFileError> {
        let mut file = Self::default();
        let mut owned = SlotSet::default();
        for (index, line) in text.split(|byte| *byte == b'\n').enumerate() {
            let at = |problem| NodesFileError { line: index + 1, problem };
            let line = core::str::from_utf8(line).map_err(|_| at(NodesFileProblem::Text))?;
            let fields: Vec<&str> = line.split_whitespace().collect();
            match fields[..] {
                [] => {}
                ["vars", ref pairs @ ..] => file.read_variables(pairs).map_err(at)?,
                _ => {
                    let node = line::parse(&fields).map_err(at)?;
                    file.check_new(&node, &owned).map_err(at)?;
                    owned = &owned | &node.slots;
                    file.nodes.push(node);
                }
            }
        }
        file.check_references()?;
        Ok(file)
    }

    /// Parses a file that a server has saved. Every server ends it with the line `vars`.
    ///
    /// # Errors
    /// Also if the file is truncated. The rest may be valid, but would lack slots, votes or the
    /// seal.
    pub fn parse_saved(text: &[u8]) -> Result<Self, NodesFileError> {
        let lines = || text.trim_ascii_end().split(|byte| *byte == b'\n');
        let has_variables = lines().next_back().is_some_and(|line| line.starts_with(b"vars "));
        if !has_variables || !text.ends_with(b"\n") {
            return Err(NodesFileError {
                line: lines().count(),
                problem: NodesFileProblem::Truncated,
            });
        }
        Self::parse(text)
    }

    /// The store that wrote the file.
    #[must_use]
    pub fn myself(&self) -> Option<&NodeDescription> {
        self.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))
    }

    fn check_new(&self, node: &NodeDescription, owned: &SlotSet) -> Result<(), NodesFileProblem> {
        if self.nodes.iter().any(|other| other.id == node.id) {
            return Err(NodesFileProblem::DuplicateNode(node.id));
        }
        if node.flags.any(NodeFlags::MYSELF) && self.myself().is_some() {
            return Err(NodesFileProblem::DuplicateMyself);
        }
        match (owned & &node.slots).iter().next() {
            Some(slot) => Err(NodesFileProblem::DuplicateSlot(slot)),
            None => Ok(()),
        }
    }

    /// Checks that every store that a line refers to has its own line. The error points to the line
    /// after the last store.
    fn check_references(&self) -> Result<(), NodesFileError> {
        let line = self.nodes.len() + 1;
        if self.myself().is_none() {
            return Err(NodesFileError { line, problem: NodesFileProblem::NoMyself });
        }
        let named = self.nodes.iter().flat_map(|node| {
            node.primary.iter().chain(node.migrating.values()).chain(node.importing.values())
        });
        for id in named {
            if !self.nodes.iter().any(|node| node.id == *id) {
                let problem = NodesFileProblem::UnknownNode(*id);
                return Err(NodesFileError { line, problem });
            }
        }
        Ok(())
    }

    /// Reads pairs of names and values. Unknown names are skipped, as Redis does.
    fn read_variables(&mut self, pairs: &[&str]) -> Result<(), NodesFileProblem> {
        let (pairs, rest) = pairs.as_chunks();
        if !rest.is_empty() {
            return Err(NodesFileProblem::Variables);
        }
        for [name, value] in pairs {
            match *name {
                "currentEpoch" => self.current_epoch = line::epoch(value)?,
                "lastVoteEpoch" => self.last_vote_epoch = line::epoch(value)?,
                "trusted" => self.trusted.push(line::parse_id(value)?),
                "sealed" => self.sealed = Some(line::epoch(value)?),
                _ => {}
            }
        }
        Ok(())
    }
}

impl fmt::Display for NodesFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.nodes.iter().try_for_each(|node| writeln!(f, "{node}"))?;
        write!(
            f,
            "vars currentEpoch {} lastVoteEpoch {}",
            self.current_epoch, self.last_vote_epoch
        )?;
        self.trusted.iter().try_for_each(|id| write!(f, " trusted {id}"))?;
        self.sealed.iter().try_for_each(|label| write!(f, " sealed {label}"))?;
        writeln!(f)
    }
}
