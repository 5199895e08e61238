//! The replicated state of a node that is not running.

use crate::{Input, Node, Output, Recording, Recovered, Settings, command::Entry, planes::Command};
use base::{LogIndex, NodeId, Now, Rng, Row};
use edge::Reply;
use membership::{Cluster, PROTOCOLS};
use std::collections::BTreeSet;

/// The planes of a node without a disk, peers or clients. It receives all rows first, and then log
/// entries.
pub struct OfflineState {
    pub(crate) node: Node,
}

impl Default for OfflineState {
    fn default() -> Self {
        let address = membership::Address::new("127.0.0.1:7848").expect("plain text");
        let settings = Settings {
            cluster: membership::Settings::alone(membership::Identity::fresh(NodeId(1)), address),
            journal_bytes_max: 0,
            log_bytes_max: 0,
            proposals_max: 0,
            election_timeout: consensus::ELECTION_TIMEOUT,
            naming: naming::Settings::default(),
            config: config::Settings::default(),
            access: access::Settings::default(),
            shards: shards::Settings::default(),
            has_cache_writes: false,
            webhooks: [].into(),
        };
        let node = Node::new(settings, Now::START, Rng::from_seed([0; 32]), Recovered::default());
        Self { node }
    }
}

impl OfflineState {
    /// Loads the next rows of the state tables.
    ///
    /// # Errors
    /// If a row is unreadable, or a newer version wrote it.
    pub fn restore(&mut self, rows: Vec<Row>) -> Result<(), String> {
        self.node.step(Now::START, Input::restore(rows));
        self.discard_outputs()
    }

    /// Puts the newest protocol version in use, and returns the changed rows. The planes read the
    /// rows of every release, so an [outdated](crate::DataAge) state needs nothing else.
    pub fn finalize(&mut self) -> Vec<Row> {
        let rows = self.node.planes.membership.use_protocol(PROTOCOLS.max);
        self.node.applied.add_rows::<Cluster>(rows);
        self.node.applied.take_rows()
    }

    /// Ends the loading of rows.
    ///
    /// # Errors
    /// If the rows contradict each other.
    pub fn finish_restore(&mut self) -> Result<(), String> {
        self.node.step(Now::START, Input::Restored);
        self.discard_outputs()
    }

    /// Applies a log entry, and returns the changed rows.
    ///
    /// # Errors
    /// If this build cannot read the entry.
    pub fn apply(&mut self, index: LogIndex, entry: &[u8]) -> Result<Vec<Row>, String> {
        self.apply_with_reply(index, entry, Recording::Changes).map(|(rows, _)| rows)
    }

    /// Like [`Self::apply`], and also returns the reply for the entry's client.
    ///
    /// # Errors
    /// As [`Self::apply`].
    pub fn apply_with_reply(
        &mut self,
        index: LogIndex,
        entry: &[u8],
        recording: Recording,
    ) -> Result<(Vec<Row>, Option<Reply>), String> {
        let reply = self.node.apply_and_record(index, Entry::decode(entry)?, recording);
        let rows = self.node.applied.take_rows();
        self.discard_outputs()?;
        Ok((rows, reply))
    }

    /// The users, roles and permissions.
    #[must_use]
    pub fn access(&self) -> &access::View {
        self.node.planes.access.view()
    }

    /// Permanently removes the nodes of a lost majority, and returns the changed rows.
    pub fn continue_without(&mut self, index: LogIndex, nodes: &[NodeId]) -> Vec<Row> {
        let Node { planes, applied, .. } = &mut self.node;
        let mut lost = BTreeSet::new();
        for &node in nodes {
            if !planes.membership.is_banned(node) {
                Command::Cluster(membership::Command::Remove(node)).apply(planes, applied, index);
                lost.insert(node);
            }
        }
        Command::Shards(shards::Command::Recover(lost)).apply(planes, applied, index);
        applied.take_rows()
    }

    fn discard_outputs(&mut self) -> Result<(), String> {
        while let Some(output) = self.node.poll() {
            if let Output::Halt(halt) = output {
                return Err(halt.reason);
            }
        }
        Ok(())
    }
}
