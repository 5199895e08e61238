//! Restores the warm-start snapshot of an earlier run of the node, a limited number of
//! registrations per step.

use super::{
    WarmStart,
    piece::{Section, StoredSilences, has_moved, needs_annex, open_annex, sections},
};
use crate::{
    InstanceAddress, ServiceKey,
    context::Context,
    ephemeral::{Ephemeral, key::RegistrationKey},
    preservation::deletions::Tombstone,
    service_ref::ServiceRef,
    view::Views,
};
use base::{Duration, HybridTime};
use distro::{Input, Record};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// A snapshot that is being restored.
#[derive(Debug)]
pub(super) struct Restore {
    pieces: Vec<Vec<u8>>,
    /// Whether the node was down for longer than the hold time.
    is_old: bool,
    deletions: VecDeque<Tombstone>,
    /// Positions of the newest sections of each service.
    services: BTreeMap<ServiceKey, Vec<Section>>,
    /// The service that is being restored, and its remaining sections.
    service: Option<(ServiceRef, VecDeque<Section>)>,
}

impl Restore {
    fn new(pieces: Vec<Vec<u8>>, is_old: bool) -> Self {
        let services = newest_sections(&pieces);
        let annexes = pieces.iter().filter_map(|piece| open_annex(piece));
        let deletions = annexes.flat_map(|(stored, _)| stored.deletions).collect();
        Self { pieces, is_old, deletions, services, service: None }
    }
}

/// Finds the newest complete list of each service. Unreadable pieces are skipped.
fn newest_sections(pieces: &[Vec<u8>]) -> BTreeMap<ServiceKey, Vec<Section>> {
    let mut services: BTreeMap<ServiceKey, Vec<Section>> = BTreeMap::new();
    // The former lists of services whose new ones are not complete yet.
    let mut former = BTreeMap::new();
    for (piece, bytes) in pieces.iter().enumerate() {
        for (service, begins, section) in sections(piece, bytes) {
            let list = services.entry(service.clone()).or_default();
            if begins && !list.is_empty() {
                former.insert(service.clone(), std::mem::take(list));
            }
            if !section.is_continued(pieces) && !section.has_fallbacks(pieces) {
                former.remove(&service);
            }
            if !section.is_empty() {
                list.push(section);
            }
        }
    }
    services.append(&mut former);
    services.retain(|_, list| !list.is_empty());
    services
}

/// 0.2.0 usually records no time but that of its hybrid clock. In a cluster, it refreshes that
/// twelve times per silence limit. A quiet single node never does, so no age rules out fallbacks.
fn estimate_stop_ms(context: &Context, high_water: HybridTime) -> u64 {
    let limit_ms = context.settings.silence_limit.as_millis() as u64;
    let earliest_ms = context.time.now().unix_ms.saturating_sub(limit_ms);
    earliest_ms.max(high_water.unix_ms() + limit_ms / 12)
}

impl WarmStart {
    /// Whether a snapshot is still being restored. Until then services may look smaller than they
    /// are.
    pub(crate) fn is_restoring(&self) -> bool {
        self.restore.is_some()
    }

    pub(crate) fn begin_restore(
        &mut self,
        context: &mut Context,
        mut pieces: Vec<Vec<u8>>,
        high_water: HybridTime,
    ) {
        if pieces.last().is_some_and(|piece| needs_annex(piece)) {
            pieces.pop();
        }
        let now = context.time.now();
        let stored = match pieces.last().and_then(|piece| open_annex(piece)) {
            Some((stored, _)) => stored,
            None => StoredSilences {
                at_ms: estimate_stop_ms(context, high_water),
                ..StoredSilences::default()
            },
        };
        let elapsed = Duration::from_millis(now.unix_ms.saturating_sub(stored.at_ms));
        context.silences.restore(now.instant, &stored.silences, elapsed);
        let left = Duration::from_millis(stored.mass_loss_left_ms).saturating_sub(elapsed);
        context.mass_loss.restore(now.instant, left);
        // The node may have run for one more interval after its last piece.
        let downtime = elapsed.saturating_sub(context.settings.warm_start_interval);
        if downtime <= context.settings.silence_limit {
            self.restore = Some(Restore::new(pieces, downtime > context.settings.hold_time));
        }
    }

    /// Restores the next registrations, as far as the budget allows.
    pub(crate) fn restore_piece(
        &mut self,
        context: &mut Context,
        views: &mut Views,
        ephemeral: &mut Ephemeral,
    ) {
        let Some(mut restore) = self.restore.take() else { return };
        while context.budget.has_room() {
            context.budget.spend(1);
            if let Some((key, version)) = restore.deletions.pop_front() {
                ephemeral.restore_deletion(context, key, version);
                continue;
            }
            let Some((service, sections)) = &mut restore.service else {
                let Some((key, sections)) = restore.services.pop_first() else { return };
                let key = views.intern(context.time.now(), ephemeral.clock(), &key);
                restore.service = Some((key, sections.into()));
                continue;
            };
            let Some(section) = sections.front_mut() else {
                restore.service = None;
                continue;
            };
            let Some((client, version, mut value)) = section.read_next(&restore.pieces) else {
                sections.pop_front();
                continue;
            };
            let instance = Arc::make_mut(&mut value.instance);
            context.pool.share(instance);
            let client = Arc::new(client);
            let address = Arc::new(InstanceAddress::of(instance));
            let mut key = RegistrationKey { service: service.clone(), address, client };
            ephemeral.share_key(context, &mut key, None);
            instance.ip = key.address.ip.clone();
            if restore.is_old || section.has_fallbacks(&restore.pieces) {
                let has_moved = !restore.is_old && has_moved(&key, version);
                ephemeral.restore_lost(context, &key, (version, value), has_moved);
                // Publishing removes the service again if the fallback was not kept.
                context.changes_of(key.service);
            } else {
                ephemeral
                    .step(context, Input::Restore(Record { key, version, value: Some(value) }));
            }
        }
        self.restore = Some(restore);
    }
}
