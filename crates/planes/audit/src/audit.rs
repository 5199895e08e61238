//! The state machine.

use crate::{
    Command, Input, Output, Record,
    queue::Queue,
    records::Records,
    rows::{self, Read},
};
use base::{Duration, HybridTime, Instant, NodeId, Now, Row};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// A node gives up a proposal within this time, so only one copy of a batch is pending.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The audit log of one node.
#[derive(Debug)]
pub struct Audit {
    me: NodeId,
    records: Records,
    /// The last applied batch of each node.
    applied: BTreeMap<NodeId, u64>,
    queue: Queue,
    /// Number of this node's newest batch.
    batch: u64,
    /// That batch until it is applied, with the time of its next proposal.
    proposed: Option<(Instant, Command)>,
    outputs: VecDeque<Output>,
}

impl Audit {
    /// Batch numbers start at `generation`. It grows faster than they do, so they exceed those of
    /// earlier runs.
    #[must_use]
    pub fn new(me: NodeId, generation: HybridTime) -> Self {
        Self {
            me,
            records: Records::default(),
            applied: BTreeMap::new(),
            queue: Queue::default(),
            batch: generation.0,
            proposed: None,
            outputs: VecDeque::new(),
        }
    }

    /// Processes one input.
    pub fn step(&mut self, now: Now, input: Input) {
        match input {
            Input::Request { from, id, request } => {
                let reply = self.records.search(&request);
                self.outputs.push_back(Output::Reply { to: from, id, reply });
            }
            Input::Submit(record) => {
                self.queue.push(record);
                self.propose(now.instant);
            }
            Input::Restore(rows) => {
                if let Err(reason) = rows.iter().try_for_each(|row| self.restore(row)) {
                    self.outputs.push_back(Output::Halt(reason));
                }
            }
            Input::Reset => {
                self.records = Records::default();
                self.applied.clear();
            }
            Input::Wake => self.propose(now.instant),
        }
    }

    /// Next output, in order.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Time at which the plane needs [`Input::Wake`]. After an entry was applied, an earlier one
    /// begins the next batch.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.proposed.as_ref().map(|(due, _)| *due)
    }

    /// Applies a committed command. Returns the changed rows.
    pub fn apply(&mut self, command: Command) -> Vec<Row> {
        let Command::Append { node, batch, records } = command else { return Vec::new() };
        if self.is_applied(node, batch) {
            return Vec::new();
        }
        self.applied.insert(node, batch);
        let changed = records.into_iter().flat_map(|record| self.records.append(record));
        changed.chain([rows::batch(node, batch)]).collect()
    }

    /// Adds the record of a committed entry of another plane. Returns the changed rows.
    pub fn append(&mut self, record: Arc<Record>) -> Vec<Row> {
        self.records.append(record)
    }

    fn is_applied(&self, node: NodeId, batch: u64) -> bool {
        self.applied.get(&node).is_some_and(|applied| *applied >= batch)
    }

    /// Proposes the pending batch again, or the next one. Only one is pending, so batches are
    /// applied in order.
    fn propose(&mut self, now: Instant) {
        if self.proposed.is_none() || self.is_applied(self.me, self.batch) {
            self.proposed = self.next_batch().map(|command| (now, command));
        }
        if let Some((due, command)) = &mut self.proposed
            && *due <= now
        {
            *due = now.after(RETRY_INTERVAL);
            self.outputs.push_back(Output::ProposeInternal(command.clone()));
        }
    }

    fn next_batch(&mut self) -> Option<Command> {
        let records = self.queue.take_batch();
        if records.is_empty() {
            return None;
        }
        self.batch += 1;
        Some(Command::Append { node: self.me, batch: self.batch, records })
    }

    fn restore(&mut self, row: &Row) -> Result<(), String> {
        let restored = rows::read(row).and_then(|read| match read {
            Read::Record(id, record) => self.records.restore(id, record),
            Read::Batch(node, batch) => {
                self.applied.insert(node, batch);
                Ok(())
            }
        });
        restored.map_err(|why| {
            format!(
                "audit table {}, row {}: {why}; upgrade this node, or restore it from its peers or a backup",
                row.table,
                row.key.escape_ascii()
            )
        })
    }
}
