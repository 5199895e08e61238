//! Budgets for request bodies that are still arriving.
//!
//! Senders that have not shown a valid token have a small budget of their own, so they cannot take
//! the memory of those who have. If a budget is full, the body that has made no progress for the
//! longest time is dropped, not the new one. So bodies that stall keep nobody else from sending.

use base::Limit;
use settings::limits::{self, Limits};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::oneshot;

/// A body has made progress whenever it has grown by this size. Single bytes must not keep a large
/// body alive.
const PROGRESS_BYTES: usize = 64 * 1024;

/// The sender of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sender {
    /// It has shown a valid token, or needs none.
    Known,
    Unknown(IpAddr),
}

/// The budgets of all connections.
#[derive(Default)]
pub(crate) struct BodyBudget(Mutex<Table>);

/// Position of a body in the order of the last progress. Never reused.
type Ticket = u64;

#[derive(Default)]
struct Table {
    last_ticket: Ticket,
    bodies: BTreeMap<Ticket, Body>,
    accounts: BTreeMap<Account, Balance>,
}

/// A group of bodies with a limit for their total size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Account {
    Known,
    Unknown,
    Address(IpAddr),
}

#[derive(Default)]
struct Balance {
    bytes: usize,
    /// The bodies that can be dropped.
    tickets: BTreeSet<Ticket>,
}

struct Body {
    sender: Sender,
    bytes: usize,
    /// Notifies the reader that its body was dropped. `None` once the body is complete.
    notice: Option<oneshot::Sender<Limit>>,
}

/// The room of one body in the budgets, until it is dropped.
pub(crate) struct BodyShare {
    budget: Arc<BodyBudget>,
    ticket: Ticket,
}

impl Sender {
    fn accounts(self) -> impl Iterator<Item = Account> {
        let accounts = match self {
            Self::Known => [Some(Account::Known), None],
            Self::Unknown(address) => [Some(Account::Address(address)), Some(Account::Unknown)],
        };
        accounts.into_iter().flatten()
    }
}

impl Account {
    /// An address may take half of the budget of unknown senders.
    fn limit(self, limits: &Limits) -> (usize, Limit) {
        match self {
            Self::Known => (limits.body_bytes_max, limits::BODIES),
            Self::Unknown => (limits.anonymous_body_bytes_max, limits::ANONYMOUS_BODIES),
            Self::Address(_) => (limits.anonymous_body_bytes_max / 2, limits::ANONYMOUS_BODIES),
        }
    }
}

impl Table {
    fn next_ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        self.last_ticket
    }

    fn insert(&mut self, ticket: Ticket, body: Body) {
        for account in body.sender.accounts() {
            let balance = self.accounts.entry(account).or_default();
            balance.bytes += body.bytes;
            balance.tickets.extend(body.notice.as_ref().map(|_| ticket));
        }
        self.bodies.insert(ticket, body);
    }

    fn remove(&mut self, ticket: Ticket) -> Option<Body> {
        let body = self.bodies.remove(&ticket)?;
        for account in body.sender.accounts() {
            let Some(balance) = self.accounts.get_mut(&account) else { continue };
            balance.bytes -= body.bytes;
            balance.tickets.remove(&ticket);
            if balance.bytes == 0 && balance.tickets.is_empty() {
                self.accounts.remove(&account);
            }
        }
        Some(body)
    }

    /// Drops the most stalled bodies of an account, until `bytes` more fit.
    fn make_room(&mut self, account: Account, bytes: usize, limits: &Limits) -> Result<(), Limit> {
        let (bytes_max, limit) = account.limit(limits);
        if bytes > bytes_max {
            return Err(limit);
        }
        while let Some(balance) = self.accounts.get(&account)
            && balance.bytes + bytes > bytes_max
        {
            let stalled = *balance.tickets.first().ok_or(limit)?;
            if let Some(notice) = self.remove(stalled).and_then(|body| body.notice) {
                // Fails if the reader has just ended.
                let _ = notice.send(limit);
            }
        }
        Ok(())
    }
}

impl BodyBudget {
    /// Adds an empty body. The receiver gets the limit for which the body was dropped. Its reader
    /// must then free the memory.
    pub(crate) fn add(self: &Arc<Self>, sender: Sender) -> (BodyShare, oneshot::Receiver<Limit>) {
        let (notice, dropped) = oneshot::channel();
        let mut table = self.table();
        let ticket = table.next_ticket();
        table.insert(ticket, Body { sender, bytes: 0, notice: Some(notice) });
        (BodyShare { budget: Arc::clone(self), ticket }, dropped)
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl BodyShare {
    /// Sets the size of the body, and its sender, who may have become known.
    ///
    /// # Errors
    /// The limit, if the body does not fit or was dropped before. It then has no room any more.
    pub(crate) fn resize(
        &mut self,
        sender: Sender,
        bytes: usize,
        limits: &Limits,
    ) -> Result<(), Limit> {
        let mut table = self.budget.table();
        let limit = if sender == Sender::Known { limits::BODIES } else { limits::ANONYMOUS_BODIES };
        let body = table.remove(self.ticket).ok_or(limit)?;
        sender.accounts().try_for_each(|account| table.make_room(account, bytes, limits))?;
        if bytes / PROGRESS_BYTES > body.bytes / PROGRESS_BYTES {
            self.ticket = table.next_ticket();
        }
        table.insert(self.ticket, Body { sender, bytes, ..body });
        Ok(())
    }

    /// Keeps the room of a complete body while its request runs. It can no longer be dropped.
    pub(crate) fn keep(&self) {
        let mut table = self.budget.table();
        if let Some(body) = table.remove(self.ticket) {
            table.insert(self.ticket, Body { notice: None, ..body });
        }
    }
}

impl Drop for BodyShare {
    fn drop(&mut self) {
        self.budget.table().remove(self.ticket);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNIT: usize = PROGRESS_BYTES;

    fn limits() -> Limits {
        Limits { body_bytes_max: 4 * UNIT, anonymous_body_bytes_max: 4 * UNIT, ..Limits::default() }
    }

    fn unknown(host: u8) -> Sender {
        Sender::Unknown([10, 0, 0, host].into())
    }

    fn add(
        budget: &Arc<BodyBudget>,
        sender: Sender,
        units: usize,
    ) -> (BodyShare, oneshot::Receiver<Limit>) {
        let (mut share, dropped) = budget.add(sender);
        assert_eq!(share.resize(sender, units * UNIT, &limits()), Ok(()));
        (share, dropped)
    }

    #[test]
    fn body_without_progress_is_dropped_first() {
        let budget = Arc::default();
        let [mut moving, mut trickling] = [(); 2].map(|()| add(&budget, Sender::Known, 1));
        assert_eq!(moving.0.resize(Sender::Known, 2 * UNIT, &limits()), Ok(()));
        assert_eq!(trickling.0.resize(Sender::Known, UNIT + 1, &limits()), Ok(()));
        let new = add(&budget, Sender::Known, 2);
        assert_eq!((moving.1.try_recv().ok(), trickling.1.try_recv()), (None, Ok(limits::BODIES)));
        drop((moving, trickling, new));
        assert!(budget.table().accounts.is_empty());
    }

    #[test]
    fn unknown_address_displaces_only_its_own_bodies() {
        let budget = Arc::default();
        let mut others = [add(&budget, Sender::Known, 4), add(&budget, unknown(1), 2)];
        let mut flood: Vec<_> = (0..3).map(|_| add(&budget, unknown(2), 2)).collect();
        let dropped: Vec<bool> = flood.iter_mut().map(|body| body.1.try_recv().is_ok()).collect();
        assert_eq!(dropped, [true, true, false]);
        assert!(others.iter_mut().all(|body| body.1.try_recv().is_err()));
        flood[2].0.keep();
        let (mut late, _) = budget.add(unknown(2));
        assert_eq!(late.resize(unknown(2), 1, &limits()), Err(limits::ANONYMOUS_BODIES));
    }
}
