//! One client of the primary endpoint, on the node that it has connected to.

use super::{Addresses, Declined, Duplex, Endpoint, Upstream, proxy, pump};
use crate::{
    Plaintext,
    resp::{NEEDS_TLS, TLS_HANDSHAKE, TOO_MANY_CLIENTS},
};
use settings::limits;
use std::{
    io::{ErrorKind, Write},
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
};
use store::{
    LOGIN_TIMEOUT,
    endpoint::{PROBE_INTERVAL, Route, Target, client_address},
};
use tokio::{net::TcpStream, time::sleep};

/// A store that has accepted the client.
struct Primary {
    target: Target,
    upstream: Upstream,
}

impl Endpoint {
    /// Returns the task that serves a new connection, unless it exceeds a limit.
    pub(super) fn admit(
        self: &Arc<Self>,
        mut socket: TcpStream,
        remote: SocketAddr,
    ) -> Option<impl Future<Output = ()> + use<>> {
        let Ok(permit) = self.peers.gate.reserve() else {
            reject_surplus(socket);
            return None;
        };
        let local = socket.local_addr().ok()?;
        let [remote, local] = [remote, local].map(crate::net::listen::unmapped);
        // Small replies must be sent immediately.
        let _ = socket.set_nodelay(true);
        let endpoint = self.clone();
        Some(async move {
            let Some(remote) = endpoint.identify(&mut socket, remote).await else { return };
            match endpoint.peers.gate.assign(permit, remote.ip()) {
                Ok(_permit) => endpoint.serve(socket, Addresses { remote, local }).await,
                Err(_) => reject_surplus(socket),
            }
        })
    }

    /// Returns the client's address, or turns away a proxy that sends no header. A header from
    /// anybody else reaches the store, which rejects it.
    async fn identify(&self, socket: &mut TcpStream, from: SocketAddr) -> Option<SocketAddr> {
        let ip = from.ip().to_canonical();
        if !self.settings.borrow().proxies.iter().any(|it| it.contains(ip)) {
            return Some(from);
        }
        let header = tokio::select! {
            biased;
            () = self.peers.gate.closing() => return None,
            header = proxy::read_header(socket) => header,
        };
        match header {
            Ok(client) => Some(client_address(client.unwrap_or(from), ip)),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                self.host.counters.reject(limits::PROXY_HEADER);
                pump::close(socket, proxy::NEEDS_HEADER).await;
                None
            }
            Err(_) => None,
        }
    }

    async fn serve(&self, socket: TcpStream, addresses: Addresses) {
        let plaintext = self.settings.borrow().plaintext;
        let mut must_leave = pin!(self.must_leave(plaintext));
        let connected = tokio::select! {
            biased;
            () = &mut must_leave => None,
            connected = Box::pin(self.connect(socket, addresses, plaintext)) => connected,
        };
        let Some((client, Primary { target, upstream })) = connected else { return };
        let keeps_until = |now| self.router.borrow().keeps_until(now, target);
        self.peers
            .gate
            .relay(client, upstream, must_leave, keeps_until, limits::PRIMARY_SILENCE)
            .await;
    }

    /// Returns both ends of the relay, or turns the client away.
    async fn connect(
        &self,
        socket: TcpStream,
        addresses: Addresses,
        plaintext: Plaintext,
    ) -> Option<(Box<dyn Duplex>, Primary)> {
        let needs_login = self.needs_login(addresses.remote.ip());
        let client = tokio::select! {
            biased;
            client = self.negotiate_tls(socket, addresses.remote.ip(), plaintext) => client?,
            () = sleep(LOGIN_TIMEOUT), if needs_login => return None,
        };
        match self.find_primary(addresses).await {
            Ok(primary) => Some((client, primary)),
            Err(error) => {
                pump::close(client, &error).await;
                None
            }
        }
    }

    fn needs_login(&self, from: IpAddr) -> bool {
        let settings = self.settings.borrow();
        let networks = &settings.store.anonymous_from;
        settings.store.login && !networks.iter().any(|it| it.contains(from.to_canonical()))
    }

    /// Unlike on other ports, loopback is not exempt from TLS: a load balancer on this machine
    /// would pass that exemption on to everybody.
    async fn negotiate_tls(
        &self,
        socket: TcpStream,
        from: IpAddr,
        plaintext: Plaintext,
    ) -> Option<Box<dyn Duplex>> {
        let Some(tls) = &self.tls else { return Some(Box::new(socket)) };
        let mut first = [0];
        socket.peek(&mut first).await.ok()?;
        if first == [TLS_HANDSHAKE] {
            let stream = tls.acceptor().accept(socket).await;
            return Some(Box::new(
                stream.inspect_err(|error| tls.record_failure(from, error)).ok()?,
            ));
        }
        if plaintext == Plaintext::Allow {
            return Some(Box::new(socket));
        }
        pump::close(socket, NEEDS_TLS).await;
        None
    }

    /// Offers the client until a store accepts it, or returns its error reply. No command has been
    /// read yet, so it is safe to abandon or repeat an offer.
    async fn find_primary(&self, addresses: Addresses) -> Result<Primary, Vec<u8>> {
        let arrived = self.clock.instant();
        let mut router = self.router.subscribe();
        loop {
            let route = router.borrow().route(self.clock.instant(), arrived);
            let rerouted = async {
                let _ =
                    router.wait_for(|it| it.route(self.clock.instant(), arrived) != route).await;
            };
            let target = match route {
                Route::Connect(target) => target,
                Route::Wait => {
                    rerouted.await;
                    continue;
                }
                Route::Reject => {
                    self.host.counters.reject(limits::PRIMARY_WAIT);
                    // Libraries retry after `LOADING`. Other errors can end a worker for good.
                    return Err(format!("-LOADING {}\r\n", self.problem()).into_bytes());
                }
            };
            let offered = tokio::select! {
                biased;
                offered = self.offer(target.store, addresses) => offered,
                () = rerouted => continue,
            };
            match offered {
                Ok(upstream) => return Ok(Primary { target, upstream }),
                Err(Declined::Full) => return Err(TOO_MANY_CLIENTS.to_vec()),
                Err(declined) => self.note_obstacle(&declined.to_string()),
            }
            sleep(PROBE_INTERVAL).await;
        }
    }

    /// Completes when the node shuts down, or the TLS rule that has admitted the client changes.
    async fn must_leave(&self, admitted: Plaintext) {
        let mut settings = self.settings.clone();
        tokio::select! {
            biased;
            () = self.peers.gate.closing() => {}
            _ = settings.wait_for(|it| it.plaintext != admitted) => {}
        }
    }
}

/// Does not wait for the client, because no permit covers its socket.
fn reject_surplus(socket: TcpStream) {
    let _ = socket.into_std().and_then(|mut socket| socket.write_all(TOO_MANY_CLIENTS));
}
