//! Measures the memory of a data set, and the CPU time of the operations on it.

use super::{CPU, MEMORY, store::Store, values::scramble};
use crate::{
    load,
    problem::Problem,
    resp::{Pipeline, Resp},
    row::Row,
    workload::CONNECTIONS,
};
use std::time::Duration;

const PIPELINE_DEPTH: u64 = 16;
/// Limits of the requests that are encoded in advance, so that the client keeps up with the server.
const PREPARED_OPERATIONS_MAX: u64 = 100_000;
const PREPARED_BYTES_MAX: usize = 32 << 20;

/// Adds the commands for the key with this number.
pub(super) type Commands = fn(&mut Pipeline, u64);

/// Keys of one shape, and what applications do with them.
pub(super) struct DataSet {
    /// Describes the keys, in the plural.
    pub(super) name: &'static str,
    pub(super) keys: u64,
    pub(super) create: Commands,
    /// They run in this order, so those that change the data come last.
    pub(super) operations: &'static [Operation],
}

impl DataSet {
    pub(super) async fn measure(
        &self,
        store: &Store,
        length: Duration,
    ) -> Result<Vec<Row>, Problem> {
        let empty = store.memory_after(length).await?;
        store.load(0..self.keys, self.create).await?;
        let added = store.memory_after(length).await?.saturating_sub(empty);
        store.connect().await?.call(&[&["DBSIZE"]], &format!(":{}\r\n", self.keys)).await?;

        let name = format!("memory of {} {}", self.keys, self.name);
        let memory = Row::of(&name, added as f64 / self.keys as f64, "B/key");
        let mut rows = vec![Row { categories: &[MEMORY], ..memory }];
        for operation in self.operations {
            rows.push(operation.measure(store, self.keys, length).await?);
        }
        Ok(rows)
    }
}

/// One or a few commands. Their replies must stay as expected when several clients repeat them.
pub(super) struct Operation {
    name: &'static str,
    commands: Commands,
    /// Number of operations that a client sends before it waits for replies.
    depth: u64,
}

impl Operation {
    pub(super) const fn pipelined(name: &'static str, commands: Commands) -> Self {
        Self { name, commands, depth: PIPELINE_DEPTH }
    }

    pub(super) const fn single(name: &'static str, commands: Commands) -> Self {
        Self { name, commands, depth: 1 }
    }

    /// Repeats the operation on random keys below `keys`. Latencies are those of whole pipelines.
    pub(super) async fn measure(
        &self,
        store: &Store,
        keys: u64,
        length: Duration,
    ) -> Result<Row, Problem> {
        let pipelines = self.prepare(keys);
        let mut clients = Vec::new();
        for _ in 0..CONNECTIONS {
            clients.push(store.connect().await?);
        }
        let send = async move |client: &mut Resp, number: u64| {
            client.send(&pipelines[number as usize % pipelines.len()]).await
        };
        let row = load::closed_loop_on(&[store.pid()], length, clients, send).await?;
        let suffix = if self.depth == 1 { ", no pipeline" } else { "" };
        Ok(Row {
            categories: &[CPU],
            operations: row.operations * self.depth,
            per_second: row.per_second.map(|rate| rate * self.depth as f64),
            cpu_micros: row.cpu_micros.map(|micros| micros / self.depth as f64),
            ..row.with_name(&format!("{}{suffix}", self.name))
        })
    }

    fn prepare(&self, keys: u64) -> Vec<Pipeline> {
        let mut pipelines = Vec::new();
        let mut operations = 0;
        let mut bytes = 0;
        while operations < keys.min(PREPARED_OPERATIONS_MAX) && bytes < PREPARED_BYTES_MAX {
            let mut pipeline = Pipeline::default();
            for _ in 0..self.depth {
                (self.commands)(&mut pipeline, scramble(operations) % keys);
                operations += 1;
            }
            bytes += pipeline.bytes();
            pipelines.push(pipeline);
        }
        pipelines
    }
}
