//! Pushes by UDP. One `UdpSession` serves all UDP subscribers of the node.

use crate::{
    HostCounters, Settings, Signal, Timers, ViewStore,
    lanes::Lanes,
    limits,
    mutex::{Mutex, lock, rank},
    timers::Timer,
    wiring::Shared,
};
use base::{Instant, Limit, Now};
use bytes::Bytes;
use edge::{Reply, Request, Unavailable};
use nacos::{UdpInput, UdpOutput, UdpSession};
use node::Input;
use std::{
    collections::{BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Default maximum number of datagrams that wait to be sent. Further datagrams are dropped, as a
/// congested network would drop them.
pub const DATAGRAMS_LEN_MAX: usize = 4_096;

/// A datagram to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Datagram {
    pub to: SocketAddr,
    pub bytes: Bytes,
}

/// The datagrams that wait to be sent.
struct Outbox {
    datagrams: VecDeque<Datagram>,
    len_max: usize,
}

impl Outbox {
    fn new(len_max: usize) -> Self {
        Self { datagrams: VecDeque::new(), len_max }
    }

    fn push(&mut self, datagram: Datagram) -> Result<(), Limit> {
        if self.datagrams.len() >= self.len_max {
            return Err(limits::DATAGRAMS);
        }
        self.datagrams.push_back(datagram);
        Ok(())
    }
}

/// The UDP session with its queues.
pub struct Udp {
    /// The session, and its deadline in the timers.
    session: Mutex<(UdpSession, Option<Instant>), { rank::MACHINE }>,
    inbox: Mutex<VecDeque<UdpInput>>,
    outbox: Mutex<Outbox>,
    /// Raised when there is a datagram to send.
    pub signal: Signal,

    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    counters: Arc<HostCounters>,
}

impl Udp {
    pub(crate) fn new(settings: &Settings, shared: &Shared) -> Self {
        Self {
            session: Mutex::new((UdpSession::new(settings.limits.udp_subscribers_max), None)),
            inbox: Mutex::default(),
            outbox: Mutex::new(Outbox::new(settings.limits.datagrams_len_max)),
            signal: Signal::default(),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Number of subscriptions that were rejected because a limit was reached.
    pub(crate) fn refused_count(&self) -> u64 {
        lock(&self.session).0.refused_count()
    }

    /// IP addresses of the subscribers.
    pub(crate) fn clients(&self) -> BTreeSet<IpAddr> {
        lock(&self.session).0.clients().collect()
    }

    pub(crate) fn post(&self, input: UdpInput) {
        lock(&self.inbox).push_back(input);
    }

    pub(crate) fn has_input(&self) -> bool {
        !lock(&self.inbox).is_empty()
    }

    /// Takes the next input. Uses its own lock, so that inputs can be queued while the session is
    /// locked.
    fn take_input(&self) -> Option<UdpInput> {
        lock(&self.inbox).pop_front()
    }

    /// Takes the next datagram to send.
    #[must_use]
    pub fn take_datagram(&self) -> Option<Datagram> {
        lock(&self.outbox).datagrams.pop_front()
    }

    /// Steps the session with its queued inputs.
    pub(crate) fn step(&self, now: Now) {
        if !self.has_input() {
            return;
        }
        let mut cell = lock(&self.session);
        let (session, planned) = &mut *cell;
        let mut send = false;
        while let Some(input) = self.take_input() {
            session.step(self.views.agreed(now), &*self.views, input);
            while let Some(output) = session.poll() {
                send |= matches!(output, UdpOutput::Datagram { .. });
                self.carry_out(output);
            }
        }
        let deadline = session.deadline();
        if std::mem::replace(planned, deadline) != deadline {
            self.timers.set(Timer::Udp, deadline);
        }
        drop(cell);
        if send {
            self.signal.raise();
        }
    }

    fn carry_out(&self, output: UdpOutput) {
        match output {
            UdpOutput::Open(connection) => self.lanes.push(Input::Opened(connection)),
            UdpOutput::Ask { connection, id, request } => {
                let request = Request::Naming(request);
                let input = Input::Request {
                    from: connection,
                    id,
                    request,
                    authorization: None,
                    audit: None,
                };
                if self.lanes.try_push(input).is_err() {
                    self.counters.reject(limits::LANE);
                    let reply = Reply::Unavailable(Unavailable::Overloaded);
                    self.post(UdpInput::Reply { connection, id, reply });
                }
            }
            UdpOutput::Acknowledged { connection, service, version } => {
                self.lanes.push(Input::Acknowledged { connection, service, version });
            }
            UdpOutput::Close { connection, reason } => {
                self.lanes.push(Input::Closed { connection, reason });
            }
            UdpOutput::Datagram { to, bytes } => {
                if let Err(limit) = lock(&self.outbox).push(Datagram { to, bytes }) {
                    self.counters.reject(limit);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn datagrams_over_the_limit_are_dropped() {
        let mut outbox = Outbox::new(2);
        let datagram = || Datagram { to: ([10, 0, 0, 1], 7).into(), bytes: Bytes::new() };
        let sent = [datagram(), datagram(), datagram()].map(|datagram| outbox.push(datagram));
        assert_eq!(sent, [Ok(()), Ok(()), Err(limits::DATAGRAMS)]);
        assert!(outbox.datagrams.pop_front().is_some());
        assert_eq!(outbox.push(datagram()), Ok(()));
    }
}
