//! The space that each actor uses in one category.

use crate::Record;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// It depends only on the present records, so a restored node makes the same decisions.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    bytes: usize,
    by_actor: BTreeMap<Arc<str>, Share>,
    by_size: BTreeSet<(usize, Arc<str>)>,
}

#[derive(Debug, Default)]
struct Share {
    ids: BTreeSet<u64>,
    bytes: usize,
}

impl Usage {
    pub(crate) fn add(&mut self, id: u64, record: &Record) {
        self.bytes += record.bytes();
        self.change_share(&record.event.actor, |share| {
            share.ids.insert(id);
            share.bytes += record.bytes();
        });
    }

    pub(crate) fn remove(&mut self, id: u64, record: &Record) {
        self.bytes -= record.bytes();
        self.change_share(&record.event.actor, |share| {
            share.ids.remove(&id);
            share.bytes -= record.bytes();
        });
    }

    /// The ids of the actor that uses the most space, if all actors together exceed `bytes_max`.
    pub(crate) fn eviction_candidates(&self, bytes_max: usize) -> Option<&BTreeSet<u64>> {
        let (_, actor) = self.by_size.last().filter(|_| self.bytes > bytes_max)?;
        Some(&self.by_actor[actor].ids)
    }

    fn change_share(&mut self, actor: &str, change: impl FnOnce(&mut Share)) {
        let known = self.by_actor.remove_entry(actor);
        let (actor, mut share) = known.unwrap_or_else(|| (actor.into(), Share::default()));
        self.by_size.remove(&(share.bytes, Arc::clone(&actor)));
        change(&mut share);
        if !share.ids.is_empty() {
            self.by_size.insert((share.bytes, Arc::clone(&actor)));
            self.by_actor.insert(actor, share);
        }
    }
}
