//! Removal of keys when the memory is full.
//!
//! Eviction samples the keys by segment, a part of a hash table with at most 128 keys. It picks a
//! random segment, and removes the key that the policy ranks lowest. If the segment has few keys,
//! further segments join the sample.

use crate::{
    access::Access,
    error::CommandError,
    growth::OVERDRAFT_BYTES,
    key_map::KeyLocation,
    keyspace::Keyspace,
    observers::Class,
    segment::{NEVER, Segment},
    value::Value,
};
use base::Rng;

/// Maximum number of keys that one command can evict. Later turns evict the rest.
const VICTIMS_MAX: usize = 16 * 1024;
/// Commands that need memory are refused while eviction is further behind than this.
const BACKLOG_BYTES_MAX: usize = OVERDRAFT_BYTES / 4;
/// Maximum number of keys that one turn evicts in the background.
const VICTIMS_PER_TURN: usize = 128;

/// Eviction examines random segments until it has seen this many keys and
/// `Keyspace::eviction_samples`, or `COMPARED_SEGMENTS` segments. The random policies examine only
/// one segment.
const COMPARED_KEYS: usize = 16;
const COMPARED_SEGMENTS: usize = 16;

/// Policy by which keys are removed when `max_memory` is reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EvictionPolicy {
    /// Evicts no keys. Commands that need memory are refused.
    #[default]
    NoEviction,
    /// The least recently used key.
    AllKeysLru,
    /// The least frequently used key.
    AllKeysLfu,
    /// A random key.
    AllKeysRandom,
    /// The least recently used key among the keys with an expiry.
    VolatileLru,
    /// The least frequently used key among the keys with an expiry.
    VolatileLfu,
    /// A random key among the keys with an expiry.
    VolatileRandom,
    /// The key that expires next.
    VolatileTtl,
}

use EvictionPolicy::{
    AllKeysLfu, AllKeysLru, AllKeysRandom, NoEviction, VolatileLfu, VolatileLru, VolatileRandom,
    VolatileTtl,
};

/// Policy names, as in the Redis setting `maxmemory-policy`.
const NAMES: [(&str, EvictionPolicy); 8] = [
    ("noeviction", NoEviction),
    ("allkeys-lru", AllKeysLru),
    ("allkeys-lfu", AllKeysLfu),
    ("allkeys-random", AllKeysRandom),
    ("volatile-lru", VolatileLru),
    ("volatile-lfu", VolatileLfu),
    ("volatile-random", VolatileRandom),
    ("volatile-ttl", VolatileTtl),
];

impl EvictionPolicy {
    /// Names of all policies.
    pub fn names() -> impl Iterator<Item = &'static str> {
        NAMES.iter().map(|(name, _)| *name)
    }

    /// Finds a policy by its name.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        NAMES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, policy)| *policy)
    }

    /// Name of the policy.
    #[must_use]
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|(_, policy)| *policy == self).map_or("", |(name, _)| *name)
    }

    /// Whether this is an LFU policy, which counts accesses. Other policies record only the time of
    /// the last access.
    pub(crate) fn counts_accesses(self) -> bool {
        matches!(self, AllKeysLfu | VolatileLfu)
    }

    /// Whether this policy evicts only keys with an expiry.
    #[must_use]
    pub fn needs_expiry(self) -> bool {
        matches!(self, VolatileLru | VolatileLfu | VolatileRandom | VolatileTtl)
    }

    /// Chooses the key to evict from a segment: the key with the lowest rank under this policy.
    /// Returns the rank and the index of the key in the segment.
    fn victim(self, segment: &Segment<Value>, rng: &mut Rng) -> Option<(u64, usize)> {
        let mut value = |number| match self {
            AllKeysLru | VolatileLru | AllKeysLfu | VolatileLfu => segment.access(number).rank(),
            VolatileTtl => segment.expires_at(number),
            NoEviction | AllKeysRandom | VolatileRandom => rng.next_u64(),
        };
        (0..segment.len())
            .filter(|number| !self.needs_expiry() || segment.expires_at(*number) != NEVER)
            .map(|number| (value(number), number))
            .min()
    }
}

impl Keyspace {
    /// Limits the memory of keys and values, in bytes. `None` removes the limit. If the store
    /// already uses more memory, it evicts keys in the next turns.
    pub fn limit_memory(&mut self, max_memory: Option<usize>, policy: EvictionPolicy) {
        self.max_memory = max_memory.unwrap_or(usize::MAX);
        self.eviction = policy;
        self.is_shrinking = self.heap_size() > self.max_memory;
        self.access = Access::new(self.now.instant, policy.counts_accesses());
    }

    /// Number of keys that have an expiry.
    #[must_use]
    pub fn expiring(&self) -> usize {
        self.key_maps().map(|(_, keys)| keys.expiring()).sum()
    }

    /// Returns the memory limit, if there is one, and the eviction policy.
    #[must_use]
    pub fn memory_limit(&self) -> (Option<usize>, EvictionPolicy) {
        ((self.max_memory != usize::MAX).then_some(self.max_memory), self.eviction)
    }

    /// Checks whether commands that need memory can run. Evicts keys if the memory is full.
    ///
    /// # Errors
    /// If the memory is still full afterwards.
    pub fn check_memory(&mut self) -> Result<(), CommandError> {
        self.ensure_memory(0)
    }

    /// Memory of keys and values beyond the limit.
    pub(crate) fn excess_bytes(&self) -> usize {
        self.heap_size().saturating_sub(self.max_memory)
    }

    /// Memory that keys and values can still take.
    #[must_use]
    pub fn free_bytes(&self) -> usize {
        self.max_memory.saturating_sub(self.heap_size())
    }

    /// Whether the memory is full and the policy can evict no key.
    #[must_use]
    pub fn is_out_of_memory(&self) -> bool {
        self.heap_size() > self.max_memory && self.evictable() == 0
    }

    /// Whether the policy may evict each of the present keys.
    #[must_use]
    pub fn evicts_any_key(&self) -> bool {
        self.eviction != NoEviction && self.evictable() == self.len()
    }

    fn evictable(&self) -> usize {
        match self.eviction {
            NoEviction => 0,
            policy if policy.needs_expiry() => self.expiring(),
            _ => self.len(),
        }
    }

    /// Sets the LRU time or LFU counter of a restored key. LRU policies use `idle`, the seconds
    /// since the last access. LFU policies use `frequency`, the access counter.
    pub(crate) fn restore_access(
        &self,
        at: KeyLocation,
        key: &[u8],
        idle: Option<u64>,
        frequency: Option<u8>,
    ) {
        let access = self.access;
        let stamp = if access.counts {
            frequency.map(|count| access.with_count(count))
        } else {
            idle.map(|seconds| access.with_idle(seconds))
        };
        if let (Some(stamp), Some(found)) = (stamp, self.keys.find(at, key)) {
            found.restore_access(stamp);
        }
    }

    /// Evicts keys until `needed` more bytes fit into the memory limit.
    pub(crate) fn ensure_memory(&mut self, needed: usize) -> Result<(), CommandError> {
        // A store that loads its log or follows a primary replays writes that have already
        // succeeded. Evicting keys now would change the results of later writes.
        if self.is_loading || self.is_replica {
            return Ok(());
        }
        let is_full =
            |keyspace: &Self| keyspace.heap_size().saturating_add(needed) > keyspace.max_memory;
        if needed > self.max_memory {
            return Err(CommandError::OutOfMemory);
        }
        for _ in 0..VICTIMS_MAX {
            if !is_full(self) {
                return Ok(());
            }
            if !self.evict() {
                self.last_out_of_memory = Some(self.now.instant);
                return Err(CommandError::OutOfMemory);
            }
        }
        self.is_shrinking = true;
        let backlog = (self.heap_size() + needed).saturating_sub(self.max_memory);
        if backlog > BACKLOG_BYTES_MAX { Err(CommandError::OutOfMemory) } else { Ok(()) }
    }

    /// Lets the next turns evict what a transaction or script has stored beyond the limit.
    pub fn schedule_eviction(&mut self) {
        self.is_shrinking |= self.eviction != NoEviction && self.excess_bytes() > 0;
    }

    /// Evicts a batch of keys in each turn until the store is within its memory limit. Write
    /// commands then have fewer keys to evict themselves.
    pub(crate) fn shrink(&mut self) {
        if self.is_paused {
            return;
        }
        for _ in 0..VICTIMS_PER_TURN {
            self.is_shrinking = self.is_shrinking
                && !self.is_replica
                && self.heap_size() > self.max_memory
                && self.evict();
            if !self.is_shrinking {
                return;
            }
            self.effects.end_group();
        }
    }

    /// Evicts one key. Returns false if there is no key that the policy may evict.
    fn evict(&mut self) -> bool {
        let mut least = None;
        self.in_all_databases(|keyspace| {
            let victim = keyspace.choose_victim().map(|it| (it, keyspace.databases.selected));
            least = least.take().into_iter().chain(victim).min();
        });
        let Some(((_, key), database)) = least else { return false };
        self.evicted_keys += 1;
        self.in_database(database, |it| {
            it.remove_unasked(it.locate(&key), &key, Class::Evicted, "evicted")
        })
    }

    /// A key of the selected database, with its rank.
    fn choose_victim(&mut self) -> Option<(u64, Box<[u8]>)> {
        let mut least: Option<(u64, Box<[u8]>)> = None;
        let mut compared = 0;
        for _ in 0..COMPARED_SEGMENTS {
            let (_, segment) = match self.eviction {
                NoEviction => None,
                policy if policy.needs_expiry() && self.keys.expiring() == 0 => None,
                policy if policy.needs_expiry() => self.keys.random_expiring_segment(&mut self.rng),
                _ => self.keys.random_segment(&mut self.rng),
            }?;
            let victim = self.eviction.victim(segment, &mut self.rng);
            if let Some((value, number)) = victim
                && least.as_ref().is_none_or(|(least, _)| value < *least)
            {
                least = Some((value, segment.key(number).into()));
            }
            compared += segment.len();
            if compared >= COMPARED_KEYS.max(self.eviction_samples)
                || matches!(self.eviction, AllKeysRandom | VolatileRandom)
            {
                break;
            }
        }
        least
    }
}
