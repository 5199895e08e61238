//! Pushes by UDP. One `UdpSession` serves all UDP subscribers of the node.

use crate::{Host, Limits, limits, mutex::lock};
use base::{Instant, Limit, Now};
use bytes::Bytes;
use edge::{Reply, Request, Unavailable};
use nacos::{UdpInput, UdpOutput, UdpSession, UdpSubscription};
use node::Input;
use std::{
    collections::{BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::Mutex,
};

/// Default maximum number of datagrams that wait to be sent. Further datagrams are dropped, as a congested network would
/// drop them.
pub const DATAGRAMS_LEN_MAX: usize = 4_096;

/// A datagram to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Datagram {
    pub to: SocketAddr,
    pub bytes: Bytes,
}

pub(crate) struct Udp {
    datagrams_len_max: usize,
    /// The session, and its deadline in the host's timers.
    session: Mutex<(UdpSession, Option<Instant>)>,
    inbox: Mutex<VecDeque<UdpInput>>,
    outbox: Mutex<VecDeque<Datagram>>,
}

impl Udp {
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            datagrams_len_max: limits.datagrams_len_max,
            session: Mutex::new((UdpSession::new(limits.udp_subscribers_max), None)),
            inbox: Mutex::default(),
            outbox: Mutex::default(),
        }
    }

    fn send(&self, datagram: Datagram) -> Result<(), Limit> {
        let mut outbox = lock(&self.outbox);
        if outbox.len() >= self.datagrams_len_max {
            return Err(limits::DATAGRAMS);
        }
        outbox.push_back(datagram);
        Ok(())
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

    /// Takes the next input. Uses its own lock, so that inputs can be queued while the session is locked.
    fn take_input(&self) -> Option<UdpInput> {
        lock(&self.inbox).pop_front()
    }
}

impl Host {
    /// Processes a received datagram.
    pub fn datagram(&self, now: Now, from: SocketAddr, bytes: Bytes) {
        self.udp.post(UdpInput::Datagram { from, bytes });
        self.run(now, &[]);
    }

    /// Takes the next datagram to send. `signals.udp` is raised when there is one.
    #[must_use]
    pub fn take_datagram(&self) -> Option<Datagram> {
        lock(&self.udp.outbox).pop_front()
    }

    /// Subscribes a client address to pushes by UDP.
    pub(crate) fn subscribe_udp(&self, subscription: UdpSubscription) {
        let connection = self.next_connection_id();
        self.udp.post(UdpInput::Subscribe { connection, subscription });
    }

    /// Steps the session with its queued inputs.
    pub(crate) fn step_udp(&self, now: Now) {
        if !self.udp.has_input() {
            return;
        }
        let mut cell = lock(&self.udp.session);
        let (session, planned) = &mut *cell;
        let mut send = false;
        while let Some(input) = self.udp.take_input() {
            session.step(now, &self.views, input);
            while let Some(output) = session.poll() {
                send |= matches!(output, UdpOutput::Datagram { .. });
                self.hand_on_udp(output);
            }
        }
        let deadline = session.deadline();
        if std::mem::replace(planned, deadline) != deadline {
            self.set_deadline(|timers| &mut timers.udp, deadline);
        }
        drop(cell);
        if send {
            self.signals.udp.raise();
        }
    }

    fn hand_on_udp(&self, output: UdpOutput) {
        match output {
            UdpOutput::Open(connection) => self.push_input(Input::Opened(connection)),
            UdpOutput::Ask { connection, id, request } => {
                let request = Request::Naming(request);
                let input = Input::Request {
                    from: connection,
                    id,
                    request,
                    authorization: None,
                    audit: None,
                };
                if lock(&self.lanes).push(input).is_err() {
                    self.counters.reject(limits::LANE);
                    let answer = Reply::Unavailable(Unavailable::Overloaded);
                    self.udp.post(UdpInput::Answer { connection, id, answer });
                }
            }
            UdpOutput::Acknowledged { connection, service, version } => {
                self.push_input(Input::Acknowledged { connection, service, version });
            }
            UdpOutput::Close { connection, reason } => {
                self.push_input(Input::Closed { connection, reason });
            }
            UdpOutput::Datagram { to, bytes } => {
                if let Err(limit) = self.udp.send(Datagram { to, bytes }) {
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
        let udp = Udp::new(&Limits { datagrams_len_max: 2, ..Limits::default() });
        let datagram = || Datagram { to: ([10, 0, 0, 1], 7).into(), bytes: Bytes::new() };
        let sent = [datagram(), datagram(), datagram()].map(|datagram| udp.send(datagram));
        assert_eq!(sent, [Ok(()), Ok(()), Err(limits::DATAGRAMS)]);
        assert!(lock(&udp.outbox).pop_front().is_some());
        assert_eq!(udp.send(datagram()), Ok(()));
    }
}
