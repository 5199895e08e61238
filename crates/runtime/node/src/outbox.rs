//! The outputs that the host has not polled yet. All parts append to this one queue, so their
//! outputs keep their order.

use crate::{Computed, DiskJob, Notice, Output};
use base::{ConnectionId, Deferred};
use edge::Notification;
use std::collections::VecDeque;

#[derive(Default)]
pub(crate) struct Outbox {
    outputs: VecDeque<Output>,
}

impl Outbox {
    pub(crate) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub(crate) fn pop(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.outputs.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.outputs.clear();
    }

    pub(crate) fn notify(&mut self, to: ConnectionId, notification: Notification) {
        self.push(Output::Notify { to, notification });
    }

    pub(crate) fn disk(&mut self, job: DiskJob) {
        self.push(Output::Disk(job));
    }

    /// Writes an event to the log that operators read.
    pub(crate) fn notice(&mut self, notice: Notice) {
        self.push(Output::Notice(notice));
    }

    pub(crate) fn compute(&mut self, computation: Deferred<Computed>) {
        self.push(Output::Compute(computation.map(Box::new)));
    }
}
