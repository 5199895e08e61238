//! Whether the node is ready, has left its cluster, or has halted.

use crate::{
    Signal, ViewStore,
    mutex::{Mutex, lock},
};
use base::NodeId;
use edge::Views;
use node::Halt;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// The stage that the node has reached. Having left and having halted are final.
pub struct Lifecycle {
    id: NodeId,
    halted: Mutex<Option<Halt>>,
    left: AtomicBool,
    /// Raised when the readiness, the health or the name of the node changes, when it has loaded or
    /// left, when its survey has a finding, and when it halts.
    pub signal: Signal,

    views: Arc<ViewStore>,
}

impl Lifecycle {
    pub(crate) fn new(id: NodeId, views: &Arc<ViewStore>) -> Self {
        Self {
            id,
            halted: Mutex::default(),
            left: AtomicBool::new(false),
            signal: Signal::default(),
            views: Arc::clone(views),
        }
    }

    /// Whether the node has read its disk and has not halted. It may still wait for other nodes.
    #[must_use]
    pub fn is_loaded(&self) -> bool {
        self.views.read_status().loaded && self.halted().is_none()
    }

    /// Whether the node answers the clients that reach it.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.views.read_status().ready && self.halted().is_none()
    }

    /// Whether the node has applied everything that was committed before its start, and has not
    /// found its own removal.
    #[must_use]
    pub fn is_confirmed_member(&self) -> bool {
        self.views.read_status().caught_up
            && self.views.cluster().is_some_and(|view| !view.removed.contains(&self.id))
    }

    /// Current result of the node's survey.
    #[must_use]
    pub fn finding(&self) -> Option<membership::Finding> {
        self.views.cluster()?.finding
    }

    /// Health of the node, as `/readyz` reports it.
    #[must_use]
    pub fn health(&self) -> Arc<edge::Health> {
        self.views.health()
    }

    /// Reason why the node halted, or `None` while it runs.
    #[must_use]
    pub fn halted(&self) -> Option<Halt> {
        lock(&self.halted).clone()
    }

    /// Whether the preparations of `Host::leave` are complete.
    #[must_use]
    pub fn has_left(&self) -> bool {
        self.left.load(Ordering::Relaxed)
    }

    pub(crate) fn finish_leaving(&self) {
        self.left.store(true, Ordering::Relaxed);
        self.signal.raise();
    }

    /// Records the first reason to halt. `close` already sees it, and the signal is raised only
    /// afterwards.
    pub(crate) fn halt(&self, halt: Halt, close: impl FnOnce()) {
        lock(&self.halted).get_or_insert(halt);
        close();
        self.signal.raise();
    }
}
