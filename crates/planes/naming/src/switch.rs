//! The switch of the lists to the state of a Raft snapshot.
//!
//! Steps update a *draft* of each list, a few addresses at a time. The drafts are published when
//! all are complete, because a mixture of both states could lack every usable instance. Other
//! changes meanwhile go to the list and to its draft.

use crate::{InstanceAddress, Naming, ServiceKey, ephemeral::Source};
use std::sync::Arc;

impl Naming {
    /// Whether the lists still lack changes of a Raft snapshot, although `Input::Restored` has
    /// ended it. Until then, the node must not confirm a read.
    #[must_use]
    pub fn is_switching(&self) -> bool {
        self.replicated.has_outdated() || !self.drafts.is_empty()
    }

    pub(crate) fn end_restore(&mut self) {
        self.replicated.end_restore();
        self.continue_switch();
    }

    pub(crate) fn continue_switch(&mut self) {
        while self.context.budget.has_room() {
            if let Some((service, address)) = self.replicated.next_outdated() {
                self.update_draft(service, address);
            } else if let Some((service, draft)) = self.drafts.pop_first() {
                self.context.changes_of(service.into()).draft = Some(draft);
            } else {
                return;
            }
            self.context.budget.spend(1);
        }
    }

    fn update_draft(&mut self, service: ServiceKey, address: Option<InstanceAddress>) {
        let key = self.views.intern(self.context.time.now(), self.ephemeral.clock(), &service);
        let change = address.map(Arc::new).map(|address| {
            self.review_address(&key, &address);
            (self.shared_instance_at(&key, &address), address)
        });
        let listed = || self.views.get(&key).expect("it is interned").view.instances.clone();
        let draft = self.drafts.entry(service).or_insert_with(listed);
        let Some((shown, address)) = change else { return };
        let is_new =
            shown.as_ref().is_some_and(|it| !it.ephemeral) && draft.get(&address).is_none();
        draft.set(&address, shown);
        if is_new && !self.ephemeral.lost().is_empty() {
            self.ephemeral.note_persistent(&self.context, key, address, Source::Snapshot);
        }
    }
}
