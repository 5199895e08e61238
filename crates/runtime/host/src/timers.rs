//! Due times of the node, the sessions and the periodic tasks.
//!
//! The timers form two groups, which different threads process: those that consensus depends on,
//! and those that step sessions.
//!
//! A session that is parsing a call of several MB holds up the second group. Pushes and timeouts of
//! other clients are then late.

use crate::{
    Signal,
    mutex::{Mutex, lock},
};
use base::{ConnectionId, Instant};
use std::collections::BTreeSet;

/// A task with at most one due time.
#[derive(Clone, Copy)]
pub(crate) enum Timer {
    Node,
    /// The next `QueuedJob::Reclaim`.
    Reclaim,
    Links,
    Udp,
    /// The next batch of clients is moved to other nodes.
    Moves,
    /// A node that lags or is in a minority asks the next clients to move.
    Shedding,
    /// The next search for clients that read too slowly.
    SlowClients,
    /// Repeated logins and denials are recorded.
    Audit,
}

const NODE_TIMERS: [Timer; 3] = [Timer::Node, Timer::Reclaim, Timer::Links];
const SESSION_TIMERS: [Timer; 5] =
    [Timer::Udp, Timer::Moves, Timer::Shedding, Timer::SlowClients, Timer::Audit];

/// The timers that are due in `Host::wake_node`.
pub(crate) struct DueForNode {
    pub(crate) node: bool,
    pub(crate) reclaim: bool,
    pub(crate) links: bool,
    /// Whether a timer of the other group is due.
    pub(crate) sessions: bool,
}

/// The timers that are due in `Host::wake_sessions`.
pub(crate) struct DueForSessions {
    pub(crate) sessions: Vec<ConnectionId>,
    pub(crate) udp: bool,
    pub(crate) moves: bool,
    pub(crate) shedding: bool,
    pub(crate) slow_clients: bool,
    pub(crate) audit: bool,
}

/// All due times of a host.
#[derive(Default)]
pub struct Timers {
    schedule: Mutex<Schedule>,
    /// Raised when `deadline` becomes earlier than the last `alarm`.
    pub signal: Signal,
}

impl Timers {
    /// Time at which `Host::wake` must be called, if nothing else happens before.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        lock(&self.schedule).first()
    }

    /// Time until which a timer may sleep, unless `signal` is raised. It is `deadline`, or an
    /// earlier deadline that was withdrawn. So requests that each set and withdraw a deadline do
    /// not each wake the timer.
    #[must_use]
    pub fn alarm(&self, now: Instant) -> Option<Instant> {
        let mut schedule = lock(&self.schedule);
        schedule.alarm =
            schedule.alarm.filter(|at| *at > now).into_iter().chain(schedule.first()).min();
        schedule.alarm
    }

    /// Replaces the due time of a timer. `None` stops it.
    pub(crate) fn set(&self, timer: Timer, at: Option<Instant>) {
        self.change(|schedule| schedule.tasks[timer as usize] = at);
    }

    /// Sets a timer, unless it is due earlier already.
    pub(crate) fn set_no_later_than(&self, timer: Timer, at: Instant) {
        self.change(|schedule| {
            let due = &mut schedule.tasks[timer as usize];
            *due = Some(due.map_or(at, |due| due.min(at)));
        });
    }

    /// Sets the deadline of a session. `registered` is the deadline that the timers contain now.
    pub(crate) fn set_session(
        &self,
        session: ConnectionId,
        registered: &mut Option<Instant>,
        deadline: Option<Instant>,
    ) {
        // An earlier deadline stays in the timers, because waking too early is harmless: the
        // session then registers its real deadline again. This avoids a timer update for each
        // received message that postpones the deadline.
        if let (Some(registered), Some(at)) = (*registered, deadline)
            && registered <= at
        {
            return;
        }
        if *registered == deadline {
            return;
        }
        self.change(|schedule| {
            if let Some(at) = std::mem::replace(registered, deadline) {
                schedule.sessions.remove(&(at, session));
            }
            schedule.sessions.extend(deadline.map(|at| (at, session)));
        });
    }

    /// Finds the due timers of the node's group. `Reclaim` and `Links` stay due until their owners
    /// set them again.
    pub(crate) fn expire_for_node(&self, now: Instant) -> DueForNode {
        let mut schedule = lock(&self.schedule);
        let sessions = schedule.first_of_sessions().is_some_and(|at| at <= now);
        schedule.is_waking_sessions |= sessions;
        DueForNode {
            node: schedule.take_if_due(Timer::Node, now),
            reclaim: schedule.is_due(Timer::Reclaim, now),
            links: schedule.is_due(Timer::Links, now),
            sessions,
        }
    }

    /// Finds the due timers of the sessions' group. `Udp` and `Moves` stay due until their owners
    /// set them again. [`Self::sessions_woken`] must follow.
    pub(crate) fn expire_for_sessions(&self, now: Instant) -> DueForSessions {
        let mut schedule = lock(&self.schedule);
        let mut sessions = Vec::new();
        while let Some(&(at, session)) = schedule.sessions.first()
            && at <= now
        {
            schedule.sessions.pop_first();
            sessions.push(session);
        }
        DueForSessions {
            sessions,
            udp: schedule.is_due(Timer::Udp, now),
            moves: schedule.is_due(Timer::Moves, now),
            shedding: schedule.take_if_due(Timer::Shedding, now),
            slow_clients: schedule.take_if_due(Timer::SlowClients, now),
            audit: schedule.take_if_due(Timer::Audit, now),
        }
    }

    /// Lets the timers of the sessions' group count as deadlines again.
    pub(crate) fn sessions_woken(&self) {
        self.change(|schedule| schedule.is_waking_sessions = false);
    }

    #[cfg(test)]
    pub(crate) fn is_due(&self, timer: Timer, now: Instant) -> bool {
        lock(&self.schedule).is_due(timer, now)
    }

    fn change(&self, change: impl FnOnce(&mut Schedule)) {
        let mut schedule = lock(&self.schedule);
        change(&mut schedule);
        let closer =
            schedule.first().is_some_and(|at| schedule.alarm.is_none_or(|alarm| at < alarm));
        drop(schedule);
        if closer {
            self.signal.raise();
        }
    }
}

#[derive(Default)]
struct Schedule {
    /// Due time of each [`Timer`].
    tasks: [Option<Instant>; NODE_TIMERS.len() + SESSION_TIMERS.len()],
    sessions: BTreeSet<(Instant, ConnectionId)>,
    /// Whether `Host::wake_sessions` was requested and has not ended. Meanwhile its timers are no
    /// deadlines.
    is_waking_sessions: bool,
    /// The last result of [`Timers::alarm`].
    alarm: Option<Instant>,
}

impl Schedule {
    fn first(&self) -> Option<Instant> {
        let of_sessions = self.first_of_sessions().filter(|_| !self.is_waking_sessions);
        self.due_times(&NODE_TIMERS).chain(of_sessions).min()
    }

    fn first_of_sessions(&self) -> Option<Instant> {
        let session = self.sessions.first().map(|(at, _)| *at);
        self.due_times(&SESSION_TIMERS).chain(session).min()
    }

    fn due_times(&self, timers: &[Timer]) -> impl Iterator<Item = Instant> {
        timers.iter().filter_map(|timer| self.tasks[*timer as usize])
    }

    fn is_due(&self, timer: Timer, now: Instant) -> bool {
        self.tasks[timer as usize].is_some_and(|at| at <= now)
    }

    fn take_if_due(&mut self, timer: Timer, now: Instant) -> bool {
        self.tasks[timer as usize].take_if(|at| *at <= now).is_some()
    }
}
