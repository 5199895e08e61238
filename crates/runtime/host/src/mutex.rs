//! The locks of this crate, and their order.
//!
//! Each lock has a [`rank`] in its type. A thread that holds a lock may take only locks of higher
//! ranks, so these locks cannot deadlock. Debug builds assert that on every acquisition, which lets
//! even the single thread of the simulator find a wrong order. Release builds check nothing.
//!
//! The locks ignore poisoning. After a panic, the data is still consistent enough to shut down the
//! node.

use std::{
    cell::Cell,
    ops::{Deref, DerefMut},
    sync::{self, PoisonError, TryLockError},
};

/// The ranks, in the order in which a thread takes their locks.
pub(crate) mod rank {
    /// The round of shedding, whose holder looks at one session after the other.
    pub(crate) const SHEDDING: u8 = 0;
    /// The node, or one session. They share a rank, so none of them ever waits for another.
    pub(crate) const MACHINE: u8 = 1;
    /// A table whose holder reads views or fills queues, such as that of the links.
    pub(crate) const TABLE: u8 = 2;
    /// The queues of the disk, which the links fill, and whose holder sets timers.
    pub(crate) const DISK: u8 = 3;
    /// The default. The holder takes no other lock, and raises no signal.
    pub(crate) const LEAF: u8 = 4;
}

#[derive(Debug, Default)]
pub(crate) struct Mutex<T, const RANK: u8 = { rank::LEAF }>(sync::Mutex<T>);

impl<T, const RANK: u8> Mutex<T, RANK> {
    pub(crate) fn new(value: T) -> Self {
        Self(sync::Mutex::new(value))
    }

    /// Takes the lock on behalf of an imaginary thread, so that it does not count for this one.
    #[cfg(test)]
    pub(crate) fn hold(&self) -> sync::MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[track_caller]
pub(crate) fn lock<T, const RANK: u8>(mutex: &Mutex<T, RANK>) -> MutexGuard<'_, T, RANK> {
    let held = Held::enter();
    Guard { inner: mutex.0.lock().unwrap_or_else(PoisonError::into_inner), _held: held }
}

/// Returns `None` if another thread holds the lock.
#[track_caller]
pub(crate) fn try_lock<T, const RANK: u8>(
    mutex: &Mutex<T, RANK>,
) -> Option<MutexGuard<'_, T, RANK>> {
    let held = Held::enter();
    let inner = match mutex.0.try_lock() {
        Ok(inner) => inner,
        Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
        Err(TryLockError::WouldBlock) => return None,
    };
    Some(Guard { inner, _held: held })
}

/// Always a leaf. Even two reads must not nest, because a waiting writer can block the second.
#[derive(Default)]
pub(crate) struct RwLock<T>(sync::RwLock<T>);

impl<T> RwLock<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(sync::RwLock::new(value))
    }
}

#[track_caller]
pub(crate) fn read<T>(lock: &RwLock<T>) -> Guard<sync::RwLockReadGuard<'_, T>> {
    let held = Held::enter();
    Guard { inner: lock.0.read().unwrap_or_else(PoisonError::into_inner), _held: held }
}

#[track_caller]
pub(crate) fn write<T>(lock: &RwLock<T>) -> Guard<sync::RwLockWriteGuard<'_, T>> {
    let held = Held::enter();
    Guard { inner: lock.0.write().unwrap_or_else(PoisonError::into_inner), _held: held }
}

pub(crate) type MutexGuard<'a, T, const RANK: u8 = { rank::LEAF }> =
    Guard<sync::MutexGuard<'a, T>, RANK>;

#[must_use]
pub(crate) struct Guard<G, const RANK: u8 = { rank::LEAF }> {
    inner: G,
    _held: Held<RANK>,
}

impl<G: Deref, const RANK: u8> Deref for Guard<G, RANK> {
    type Target = G::Target;

    fn deref(&self) -> &Self::Target {
        &self.inner
    }
}

impl<G: DerefMut, const RANK: u8> DerefMut for Guard<G, RANK> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.inner
    }
}

thread_local! {
    /// One bit for each rank of which this thread holds a lock.
    static HELD: Cell<u8> = const { Cell::new(0) };
}

/// Keeps the bit of a rank set in [`HELD`].
struct Held<const RANK: u8>;

impl<const RANK: u8> Held<RANK> {
    /// Precedes the wait for a lock, so that a wrong order panics instead of hanging.
    #[track_caller]
    fn enter() -> Self {
        if cfg!(debug_assertions) {
            let held = HELD.get();
            assert!(
                held >> RANK == 0,
                "lock order: rank {RANK} is taken while rank {} is held; see `host::mutex::rank`",
                held.ilog2()
            );
            HELD.set(held | (1 << RANK));
        }
        Self
    }
}

impl<const RANK: u8> Drop for Held<RANK> {
    fn drop(&mut self) {
        if cfg!(debug_assertions) {
            HELD.set(HELD.get() & !(1 << RANK));
        }
    }
}

#[cfg(test)]
#[cfg(debug_assertions)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Locks {
        node: Mutex<(), { rank::MACHINE }>,
        session: Mutex<(), { rank::MACHINE }>,
        queue: Mutex<()>,
        view: RwLock<()>,
    }

    #[test]
    #[should_panic(expected = "rank 1 is taken while rank 4 is held")]
    fn lower_rank_panics_even_after_its_release() {
        let locks = Locks::default();
        let node = lock(&locks.node);
        let _queue = lock(&locks.queue);
        drop(node);
        drop(lock(&locks.node));
    }

    #[test]
    #[should_panic(expected = "rank 1 is taken while rank 1 is held")]
    fn session_that_tries_the_node_panics() {
        let locks = Locks::default();
        let _session = lock(&locks.session);
        drop(try_lock(&locks.node));
    }

    #[test]
    #[should_panic(expected = "rank 4 is taken while rank 4 is held")]
    fn write_during_own_read_panics_instead_of_hanging() {
        let locks = Locks::default();
        let _view = read(&locks.view);
        drop(write(&locks.view));
    }

    #[test]
    fn failed_attempt_and_panic_leave_no_rank_held() {
        let locks = Locks::default();
        let busy = locks.node.hold();
        assert!(try_lock(&locks.node).is_none());
        drop(busy);
        let panicked = std::panic::catch_unwind(|| {
            let _node = lock(&locks.node);
            panic!("planted");
        });
        assert!(panicked.is_err());
        assert!(try_lock(&locks.node).is_some());
    }
}
