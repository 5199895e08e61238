//! Slots. A slot holds one session together with its queued inputs; it is unrelated to the hash
//! slots of Redis.

use super::{
    Sessions,
    audited_requests::AuditedRequests,
    connection::{Connection, take},
};
use crate::{
    HostCounters, Limits,
    mutex::{Mutex, MutexGuard, lock, rank},
};
use base::{ConnectionId, Instant, Now};
use edge::{Session, SessionEvent};
use std::{
    collections::{BTreeMap, VecDeque},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, atomic::Ordering},
};

/// Integration of the sessions of one edge into the host.
pub(crate) trait HostedSession: Session<Input: Send> + Sized + Send + 'static {
    /// Values of a session that are included in the metrics.
    type Metrics: Default + Send;

    /// Creates the session. Called when the client uses this edge for the first time on a
    /// connection.
    fn begin(limits: &Limits, connection: &Connection, id: ConnectionId) -> Self;

    /// Returns the field of `sessions` that holds the session of this edge.
    fn among(sessions: &mut EdgeSessions) -> &mut Option<Arc<Slot<Self>>>;

    /// Carries out the outputs of a session.
    fn carry_out(sessions: &Sessions, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>);

    /// Updates the metrics after the session was stepped or has ended. In the latter case,
    /// `state.closed` is set.
    fn update_metrics(counters: &HostCounters, state: &mut SessionState<Self>);
}

/// Sessions of one connection: at most one for each edge.
#[derive(Clone, Default)]
pub(crate) struct EdgeSessions {
    pub(crate) nacos: Option<Arc<Slot<nacos::Session>>>,
    pub(crate) console: Option<Arc<Slot<api::Session>>>,
    pub(crate) account: Option<Arc<Slot<store::AccountSession>>>,
}

impl EdgeSessions {
    pub(crate) fn all(&self) -> impl Iterator<Item = Arc<dyn AnySlot>> + use<> {
        let nacos = self.nacos.clone().map(|slot| slot as Arc<dyn AnySlot>);
        let console = self.console.clone().map(|slot| slot as Arc<dyn AnySlot>);
        let account = self.account.clone().map(|slot| slot as Arc<dyn AnySlot>);
        nacos.into_iter().chain(console).chain(account)
    }
}

/// A session with its queued inputs.
pub(crate) struct Slot<S: HostedSession> {
    id: ConnectionId,
    connection: Arc<Connection>,
    inbox: Mutex<VecDeque<S::Input>>,
    state: Mutex<SessionState<S>, { rank::MACHINE }>,
    audited: AuditedRequests,
}

pub(crate) struct SessionState<S: HostedSession> {
    pub(crate) session: S,
    /// Deadline of this session in the host's timers.
    pub(crate) deadline: Option<Instant>,
    /// Whether the node knows this session as a client that can own instances and subscriptions.
    pub(crate) announced: bool,
    pub(crate) closed: bool,
    pub(crate) metrics: S::Metrics,
}

/// Slot of a session of any edge.
pub(crate) trait AnySlot: Send + Sync {
    /// Id by which the node knows this session.
    fn id(&self) -> ConnectionId;
    fn connection(&self) -> &Connection;
    fn audited(&self) -> &AuditedRequests;
    /// Queues an event for the session.
    fn post(&self, event: SessionEvent);
    /// Queues `SessionEvent::Wake`. Called after the session's deadline has passed and has been
    /// removed from the host's timers.
    fn wake(&self);
    /// Steps the session with its queued inputs, and carries out its outputs.
    fn step(&self, sessions: &Sessions, now: Now);
    /// Ends the session, because its connection is closed.
    fn end(&self, sessions: &Sessions);
}

/// Slots with queued inputs.
pub(crate) type Ready = BTreeMap<ConnectionId, Arc<dyn AnySlot>>;

impl<S: HostedSession> Slot<S> {
    pub(crate) fn new(id: ConnectionId, connection: Arc<Connection>, session: S) -> Self {
        let state = SessionState {
            session,
            deadline: None,
            announced: false,
            closed: false,
            metrics: S::Metrics::default(),
        };
        Self {
            id,
            connection,
            inbox: Mutex::default(),
            state: Mutex::new(state),
            audited: AuditedRequests::default(),
        }
    }

    /// Queues an input.
    pub(crate) fn receive(&self, input: S::Input) {
        let mut inbox = lock(&self.inbox);
        if inbox.capacity() == 0 {
            inbox.reserve_exact(1);
        }
        inbox.push_back(input);
    }

    /// Takes the next input. The inbox has its own lock, so that inputs can be queued while the
    /// session is stepped.
    fn take_input(&self) -> Option<S::Input> {
        take(&mut lock(&self.inbox))
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, SessionState<S>, { rank::MACHINE }> {
        lock(&self.state)
    }
}

impl<S: HostedSession> AnySlot for Slot<S> {
    fn id(&self) -> ConnectionId {
        self.id
    }

    fn connection(&self) -> &Connection {
        &self.connection
    }

    fn audited(&self) -> &AuditedRequests {
        &self.audited
    }

    fn post(&self, event: SessionEvent) {
        if let SessionEvent::Reply { id, reply } = &event {
            self.audited.answer(*id, reply);
        }
        self.receive(event.into());
    }

    fn wake(&self) {
        self.state().deadline = None;
        self.post(SessionEvent::Wake);
    }

    fn step(&self, sessions: &Sessions, now: Now) {
        let mut state = self.state();
        while let Some(input) = self.take_input() {
            if state.closed {
                continue;
            }
            let session = &mut state.session;
            let agreed = sessions.views.agreed(now);
            let stepped =
                catch_unwind(AssertUnwindSafe(|| session.step(agreed, &*sessions.views, input)));
            if stepped.is_err() {
                // The session has panicked. Closing its connection is enough, because a session
                // holds only the state of its own client.
                sessions.broken_count.fetch_add(1, Ordering::Relaxed);
                state.closed = true;
                self.connection.close();
                if self.connection.answers.is_some() {
                    // Removes the slot here. A session that answers a peer's query has no client
                    // socket, so no call of `Host::close` would remove it.
                    sessions.slots.remove(self.id);
                }
                continue;
            }
            S::carry_out(sessions, now, self, &mut state);
        }
        let deadline = if state.closed { None } else { state.session.deadline() };
        sessions.timers.set_session(self.id, &mut state.deadline, deadline);
        if !state.closed {
            S::update_metrics(&sessions.counters, &mut state);
        }
        drop(state);
        self.audited.record_answered(&sessions.auditor, now);
        sessions.slow_clients.watch_output(now);
        self.connection.signal.raise();
    }

    fn end(&self, sessions: &Sessions) {
        let mut state = self.state();
        state.closed = true;
        sessions.timers.set_session(self.id, &mut state.deadline, None);
        sessions.slots.unwatch_access(self.id);
        S::update_metrics(&sessions.counters, &mut state);
    }
}
