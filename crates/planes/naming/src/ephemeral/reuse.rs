//! Ends the preservation of an instance whose address another application has taken.
//!
//! A new pod can get the IP address of a dead one, and must not receive its calls. A registration
//! at an address that is new to its service is a *newcomer*. It ends every preserved instance at
//! its IP address and port in that namespace that has not been heard since.
//!
//! Records are not indexed by IP address, because that would cost memory on every day without a
//! fault. A scan finds them instead, and runs only while something is preserved.

use super::{Ephemeral, KeyedEntry, key::RegistrationKey};
use crate::{ClientId, InstanceAddress, context::Context};
use base::{Duration, Instant};
use distro::{Incarnation, Input, RecordState};
use journal::Kind;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Time in which the newcomer's process can register its other services, as Dubbo does one by one.
const WAIT_TIME: Duration = Duration::from_secs(10);
/// Time for which a newcomer is remembered. The client before it times out within this time.
const KEEP_TIME: Duration = Duration::from_secs(40);
/// Time within which one HTTP client registers several services.
const STARTUP_TIME: Duration = Duration::from_secs(1);
const SCAN_INTERVAL: Duration = Duration::from_secs(5);
/// Beyond this number, the oldest newcomer is forgotten.
const NEWCOMERS_MAX: usize = 4096;

/// Namespace, IP address and port: one listening process, in whichever service.
type Endpoint = (Arc<str>, Arc<str>, u16);

fn endpoint(key: &RegistrationKey) -> Endpoint {
    (key.service.namespace.clone(), key.address.ip.clone(), key.address.port)
}

#[derive(Clone, Debug)]
struct Newcomer {
    key: RegistrationKey,
    at: Instant,
    since: Incarnation,
}

impl Newcomer {
    fn displaces(&self, (key, entry): KeyedEntry<'_>) -> bool {
        let margin = if key.client == self.key.client { STARTUP_TIME } else { Duration::ZERO };
        entry.version.incarnation < self.since && entry.last_seen.after(margin) < self.at
    }
}

#[derive(Debug)]
struct Scan {
    newcomers: BTreeMap<Endpoint, Newcomer>,
    next_registration: Option<RegistrationKey>,
    next_fallback: Option<RegistrationKey>,
}

/// The recent newcomers. All times are on the activity clock.
#[derive(Debug, Default)]
pub(super) struct Newcomers {
    recent: VecDeque<Newcomer>,
    /// Their connections and addresses. A process with many services needs only one entry.
    connections: BTreeSet<(Arc<ClientId>, Arc<InstanceAddress>)>,
    scan: Option<Scan>,
    next_scan: Instant,
}

impl Newcomers {
    fn forget_old(&mut self, now: Instant) {
        while self.recent.len() > NEWCOMERS_MAX
            || self.recent.front().is_some_and(|it| now.since(it.at) > KEEP_TIME)
        {
            let Newcomer { key, .. } = self.recent.pop_front().expect("it is not empty");
            self.connections.remove(&(key.client, key.address));
        }
    }

    fn begin_scan(&mut self, now: Instant) -> Option<Scan> {
        self.forget_old(now);
        self.next_scan = now.after(SCAN_INTERVAL);
        let settled = self.recent.iter().take_while(|it| now.since(it.at) >= WAIT_TIME);
        let newcomers: BTreeMap<_, _> = settled.map(|it| (endpoint(&it.key), it.clone())).collect();
        (!newcomers.is_empty()).then(|| Scan {
            newcomers,
            next_registration: Some(RegistrationKey::first()),
            next_fallback: Some(RegistrationKey::first()),
        })
    }
}

impl Ephemeral {
    /// Notes a record that this node did not have. Its fallbacks must still be there.
    pub(super) fn note_newcomer(&mut self, context: &Context, key: &RegistrationKey) {
        let origin = (key.client.clone(), key.address.clone());
        if self.newcomers.connections.contains(&origin) {
            return;
        }
        let mut there = self.at_address(&key.service, &key.address);
        let (Some((_, entry)), None) = (there.next(), there.next()) else { return };
        let since = entry.version.incarnation;
        drop(there);
        // A node that catches up receives records that are new only to itself.
        let age_ms = self.clock().last().unix_ms().saturating_sub(since.at.unix_ms());
        if Duration::from_millis(age_ms) < WAIT_TIME
            && self.fallbacks.all_at(&key.service, &key.address).next().is_none()
        {
            let at = context.time.activity().instant;
            self.newcomers.recent.push_back(Newcomer { key: key.clone(), at, since });
            if let ClientId::Connection(_) = *key.client {
                self.newcomers.connections.insert(origin);
            }
            self.newcomers.forget_old(at);
        }
    }

    /// Time of the next `end_displaced`, on the activity clock.
    pub(super) fn reuse_deadline(&self, context: &Context) -> Option<Instant> {
        let now = context.time.activity().instant;
        if self.newcomers.scan.is_some() {
            return Some(now);
        }
        let settled_at = self.newcomers.recent.front()?.at.after(WAIT_TIME);
        let is_needed = context.absences.is_preserving()
            || !self.fallbacks.mass_loss_left(context.time.instant()).is_zero();
        is_needed.then(|| settled_at.max(self.newcomers.next_scan).max(now))
    }

    /// Begins or continues a scan, as far as the budget allows.
    pub(crate) fn end_displaced(&mut self, context: &mut Context) {
        let now = context.time.activity().instant;
        if self.reuse_deadline(context) != Some(now) {
            return;
        }
        let scan = self.newcomers.scan.take().or_else(|| self.newcomers.begin_scan(now));
        let Some(mut scan) = scan else { return };
        for key in self.scan_piece(context, &mut scan) {
            context.instance_event(Kind::Expired, &key.service, &key.address);
            // Only some nodes know when the client was last heard. The others follow the tombstone.
            self.step(context, Input::Revoke { key });
        }
        self.newcomers.scan = scan.next_fallback.is_some().then_some(scan);
    }

    /// Returns the displaced ones among the next records.
    fn scan_piece(&self, context: &mut Context, scan: &mut Scan) -> Vec<RegistrationKey> {
        let room = context.budget.left();
        let mut piece: Vec<KeyedEntry<'_>> = Vec::new();
        if let Some(first) = &scan.next_registration {
            piece.extend(self.registrations.from(first).take(room + 1));
            scan.next_registration = piece.get(room).map(|(key, _)| (*key).clone());
        } else if let Some(first) = &scan.next_fallback {
            let fallbacks = self.fallbacks.from(first).map(|(key, it)| (key, &it.entry));
            piece.extend(fallbacks.take(room + 1));
            scan.next_fallback = piece.get(room).map(|(key, _)| (*key).clone());
        }
        piece.truncate(room);
        context.budget.spend(piece.len());
        piece.retain(|&(key, entry)| {
            scan.newcomers.get(&endpoint(key)).is_some_and(|it| it.displaces((key, entry)))
                && match (entry.state, &*key.client) {
                    (RecordState::Orphan | RecordState::Hidden, _) => true,
                    (RecordState::Living, ClientId::Connection(_)) => false,
                    (RecordState::Living, ClientId::Address { .. }) => {
                        self.listing_of(context, (key, entry)).is_some()
                    }
                }
        });
        piece.into_iter().map(|(key, _)| key.clone()).collect()
    }
}
