//! One service, as readers and subscribers see it.

use super::{push::PushRound, subscription::Subscription};
use crate::{InstanceList, ServiceKey, ServiceKind, ServiceView};
use base::{ConnectionId, Instant};
use std::{collections::BTreeMap, sync::Arc};

/// A service that is listed or has subscribers.
#[derive(Debug)]
pub(crate) struct Service {
    /// The newest view. If the service is not listed, only its subscribers get the view.
    pub(crate) view: Arc<ServiceView>,
    /// Whether readers see the service. A subscription alone does not list it.
    pub(crate) is_listed: bool,
    pub(crate) subscribers: BTreeMap<ConnectionId, Subscription>,
    /// Time of the next push.
    pub(crate) push_at: Option<Instant>,
    /// Version of the first view with the current content.
    pub(crate) changed_at: u64,
    /// Time when the last push was finished.
    pub(super) pushed_at: Option<Instant>,
    /// The running push, if it is split into pieces.
    pub(super) push_round: Option<PushRound>,
    /// Kind of the instances. Kept after the last one has ended, until the service is removed from
    /// the lists.
    pub(crate) kind: Option<ServiceKind>,
    /// Time since which the service has no instances, no subscribers and no properties set by an
    /// operator.
    pub(crate) idle_since: Option<Instant>,
    /// Round of the warm-start snapshot in which the service was last queued; 0 if it was written
    /// since.
    pub(crate) snapshot_round: u64,
}

impl Service {
    /// A service without instances that is not listed yet.
    pub(super) fn new(key: &ServiceKey, version: u64) -> Self {
        let view = ServiceView::new(key.clone(), version, InstanceList::default(), None);
        Self {
            view: Arc::new(view),
            is_listed: false,
            subscribers: BTreeMap::new(),
            push_at: None,
            changed_at: version,
            pushed_at: None,
            push_round: None,
            kind: None,
            idle_since: None,
            snapshot_round: 0,
        }
    }
}
