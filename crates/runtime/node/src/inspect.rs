//! A read-only view of the protocols of a node, for tools that show them at work.

use crate::{Node, command::Entry, planes::Command};
use base::LogIndex;

/// State of a node's protocols at one moment.
#[derive(Clone, Debug, PartialEq)]
pub struct Inspection {
    /// `None` until the node belongs to a cluster.
    pub consensus: Option<consensus::Inspection>,
    pub registry: naming::Inspection,
}

impl Node {
    /// Reads the state of the protocols, with the log from the index `from` on.
    #[must_use]
    pub fn inspect(&self, from: LogIndex) -> Inspection {
        Inspection {
            consensus: self.log.engine().map(|consensus| consensus.inspect(from)),
            registry: self.planes.naming.inspect(),
        }
    }

    /// Asserts the invariants of the consensus engine and of the plane `shards`. For tests and the
    /// simulator.
    ///
    /// # Panics
    /// If an invariant is broken.
    pub fn check_invariants(&self) {
        if let Some(consensus) = self.log.engine() {
            consensus.check_invariants();
        }
        self.planes.shards.check_invariants();
    }

    /// Config and revision of every row of the config history.
    pub fn history_rows(&self) -> impl Iterator<Item = (&config::ConfigKey, base::Revision)> {
        self.planes.config.history_rows()
    }

    /// Reads the events about a subject in the journal of this node, oldest first.
    #[must_use]
    pub fn events_of(&self, subject: &journal::Subject) -> Vec<journal::Event> {
        self.recorder.journal().select(usize::MAX, |event| event.subject == *subject)
    }
}

/// The changes of configs that the data of a log entry publishes. Empty for any other data.
#[must_use]
pub fn published_changes(data: &[u8]) -> Vec<config::StampedChange> {
    if let Ok(entry) = Entry::decode(data)
        && let Command::Config(config::Command::Write { write, .. }) = entry.command
        && let config::Action::Publish(changes) = write.action
        && write.review == config::Review::Direct
    {
        return changes;
    }
    Vec::new()
}
