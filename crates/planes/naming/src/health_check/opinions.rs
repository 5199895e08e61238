//! Second opinions: a node whose check has failed asks the voters to repeat it.

use super::{CheckKey, verdict::Finding};
use crate::{context::Context, peers::PeerBody};
use base::{Duration, HybridTime, Instant, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Time for which a node waits for second opinions. A peer works through a full queue of requests
/// in less.
const OPINION_TIMEOUT: Duration = Duration::from_secs(3);

/// Asks a peer to check an instance once. The peer takes the target from its own replicated state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct OpinionRequest {
    number: u64,
    pub(super) key: CheckKey,
}

/// A peer's answer to an [`OpinionRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Opinion {
    Reached,
    Failed,
    /// The peer is too busy, or knows no check of this instance.
    Abstained,
}

/// A failed check that waits for second opinions.
#[derive(Debug)]
struct Inquiry {
    key: CheckKey,
    began: Instant,
    awaited: BTreeSet<NodeId>,
    failed: BTreeSet<NodeId>,
}

/// A check that waits for nothing more.
#[derive(Debug)]
pub(super) struct Conclusion {
    pub(super) key: CheckKey,
    pub(super) finding: Finding,
}

impl Inquiry {
    fn into_failure(self) -> Conclusion {
        Conclusion { key: self.key, finding: Finding::Failed(self.failed) }
    }
}

/// The open inquiries of this node.
#[derive(Debug)]
pub(super) struct Inquiries {
    last_number: u64,
    /// By number, so also in the order of their start.
    open: BTreeMap<u64, Inquiry>,
}

impl Inquiries {
    /// The numbers count from `generation`, so an opinion for an earlier run matches no inquiry.
    pub(super) fn new(generation: HybridTime) -> Self {
        Self { last_number: generation.0, open: BTreeMap::new() }
    }

    pub(super) fn count(&self) -> usize {
        self.open.len()
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.open.values().next().map(|inquiry| inquiry.began.after(OPINION_TIMEOUT))
    }

    /// Asks the peers about an instance that this node has failed to reach. Concludes at once if
    /// there is no one to ask.
    pub(super) fn begin(&mut self, context: &mut Context, key: CheckKey) -> Option<Conclusion> {
        let inquiry = Inquiry {
            key,
            began: context.time.instant(),
            awaited: context.nodes.second_checkers(),
            failed: BTreeSet::from([context.nodes.this]),
        };
        if inquiry.awaited.is_empty() {
            return Some(inquiry.into_failure());
        }
        self.last_number += 1;
        let request = OpinionRequest { number: self.last_number, key: inquiry.key.clone() };
        for peer in &inquiry.awaited {
            context.send(*peer, PeerBody::OpinionRequest(request.clone()));
        }
        self.open.insert(request.number, inquiry);
        None
    }

    /// Counts an opinion. The first success concludes the inquiry, and so does the last answer.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        request: &OpinionRequest,
        opinion: Opinion,
    ) -> Option<Conclusion> {
        let inquiry = self.open.get_mut(&request.number)?;
        inquiry.awaited.take(&from)?;
        match opinion {
            Opinion::Reached => {
                let Inquiry { key, .. } = self.open.remove(&request.number)?;
                return Some(Conclusion { key, finding: Finding::ReachedByPeer });
            }
            Opinion::Failed => {
                inquiry.failed.insert(from);
            }
            Opinion::Abstained => {}
        }
        if !inquiry.awaited.is_empty() {
            return None;
        }
        self.open.remove(&request.number).map(Inquiry::into_failure)
    }

    /// Concludes the oldest inquiry if its time is over.
    pub(super) fn take_expired(&mut self, now: Instant) -> Option<Conclusion> {
        self.deadline().filter(|at| *at <= now)?;
        self.open.pop_first().map(|(_, inquiry)| inquiry.into_failure())
    }
}
