//! Reads the mailbox and the sockets of a store.

use super::{
    super::{NEEDS_TLS, TOO_MANY_CLIENTS, connection::Connection, socket::Socket},
    LISTENER, Loop, Mail, PRIMARY, StoreSettings, TurnResult, WAKER,
};
use crate::{
    machine::platform::{self, LocalStream, PolledLocalStream},
    net::accept::{ACCEPT_BACKOFF, ConnectionPermit},
};
use base::RequestId;
use keyspace::ClientId;
use mio::{Events, Interest, Token, event::Event, net::TcpStream};
use std::{
    io::{self, ErrorKind, Read, Write},
    mem,
    net::SocketAddr,
    ops::ControlFlow,
};
use store::{Input, Source};

/// Maximum number of messages that one turn takes from the mailbox.
const MAIL_MAX: usize = 1000;

impl Loop {
    pub(super) fn read_mail(&mut self) -> TurnResult {
        self.has_mail = true;
        for _ in 0..MAIL_MAX {
            if !self.store.wants(Source::Mail) {
                break;
            }
            let from_node = || self.context.node.as_ref()?.take().map(Mail::Input);
            match self.inbox.try_recv().or_else(|error| from_node().ok_or(error)) {
                Ok(Mail::Store(store, remote, socket)) => {
                    let client = self.store.connect_store(self.now, store, &remote.to_string());
                    self.open_local(client, socket);
                }
                Ok(Mail::Relayed(addresses, socket, accept)) => {
                    let remote = addresses.remote.to_string();
                    let local = addresses.local.to_string();
                    if let Some(client) = self.store.connect_relayed(self.now, &remote, &local) {
                        self.open_local(client, socket);
                        // If the relay has given up, the socket reports its end.
                        let _ = accept.send(client);
                    }
                }
                Ok(Mail::Reset(client)) => self.close(client),
                Ok(Mail::Input(input)) => self.step(input),
                Ok(Mail::Settings(settings)) => self.apply(settings),
                Ok(Mail::Request(request, receiver)) => {
                    self.last_request += 1;
                    self.operators.insert(RequestId(self.last_request), receiver);
                    self.step(Input::Request(RequestId(self.last_request), request));
                }
                Ok(Mail::Stop) => return ControlFlow::Break(Ok(())),
                Err(_) => {
                    self.has_mail = false;
                    break;
                }
            }
        }
        ControlFlow::Continue(())
    }

    fn apply(&mut self, new: StoreSettings) {
        let old = mem::replace(&mut self.context.settings, new.clone());
        self.step(Input::Settings(new.store));
        if new.plaintext != old.plaintext {
            // The new rule applies when the clients connect again.
            let clients: Vec<ClientId> = self.connections.keys().copied().collect();
            clients.into_iter().for_each(|client| self.close(client));
        }
    }

    pub(super) fn read_sockets(&mut self, events: &Events) {
        for (client, reads_all) in mem::take(&mut self.unfinished) {
            self.read(client, reads_all);
        }
        if self.accept_retry_at.take_if(|at| *at <= self.now.instant).is_some() {
            self.accept();
        }
        events.iter().for_each(|event| self.handle(event));
        if let Err(error) = self.read_primary() {
            self.step(Input::PrimaryClosed(error.to_string()));
        }
    }

    fn handle(&mut self, event: &Event) {
        match event.token() {
            LISTENER => self.accept(),
            WAKER => {}
            PRIMARY => self.primary.is_readable |= platform::may_have_input(event),
            Token(client) => {
                let client = ClientId(client as u64);
                if event.is_writable() {
                    self.send_rest(client);
                }
                if event.is_readable() || event.is_read_closed() {
                    self.read(client, event.is_read_closed());
                }
            }
        }
    }

    fn read_primary(&mut self) -> io::Result<()> {
        if self.primary.open(self.poll.registry(), PRIMARY)? {
            self.step(Input::PrimaryOpened);
        }
        if self.primary.is_readable
            && self.store.wants(Source::Primary)
            && let length @ 1.. = self.primary.read(&mut self.buffer)?
        {
            self.store.step(self.now, Input::FromPrimary(&self.buffer[..length]));
        }
        self.primary.send(&[])
    }

    fn accept(&mut self) {
        if !self.store.wants(Source::Clients) {
            self.accept_retry_at = Some(self.now.instant);
            return;
        }
        loop {
            match self.listener.accept() {
                Ok((socket, remote)) => match self.context.permits.acquire_for_cache(remote.ip()) {
                    Ok(permit) => self.open(socket, remote, permit),
                    Err(limit) => {
                        self.context.host.counters.reject(limit);
                        self.step(Input::Rejected);
                        let _ = (&socket).write(TOO_MANY_CLIENTS);
                    }
                },
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) => {
                    if let Some(count) = self.accept_errors.record() {
                        tracing::warn!(%error, count, "connections of the cache could not be accepted");
                    }
                    self.accept_retry_at = Some(self.context.clock.instant().after(ACCEPT_BACKOFF));
                    return;
                }
            }
        }
    }

    fn open(&mut self, mut socket: TcpStream, remote: SocketAddr, permit: ConnectionPermit) {
        let Ok(local) = socket.local_addr() else { return };
        let [remote, local] = [remote, local].map(crate::net::listen::unmapped);
        // Small replies must be sent immediately.
        let _ = socket.set_nodelay(true);
        let client = self.store.connect(self.now, &remote.to_string(), &local.to_string());
        let interest = Interest::READABLE | Interest::WRITABLE;
        if self.poll.registry().register(&mut socket, Token(client.0 as usize), interest).is_err() {
            return self.step(Input::Closed { client, is_too_slow: false });
        }
        let needs_tls =
            self.context.tls.is_some() && !self.context.settings.plaintext.accepts(remote.ip());
        self.connections
            .insert(client, Connection::new(Socket::New(socket), needs_tls, Some(permit)));
    }

    fn open_local(&mut self, client: ClientId, socket: LocalStream) {
        let mut socket = PolledLocalStream::from_std(socket);
        let interest = Interest::READABLE | Interest::WRITABLE;
        if self.poll.registry().register(&mut socket, Token(client.0 as usize), interest).is_err() {
            return self.step(Input::Closed { client, is_too_slow: false });
        }
        self.connections.insert(client, Connection::new(Socket::Local(socket), false, None));
    }

    /// A client that has closed its side is not throttled, so that the store learns of its end.
    pub(super) fn may_read(&self, client: ClientId, reads_all: bool) -> bool {
        self.store.wants(Source::Clients) && (reads_all || !self.store.is_throttled(client))
    }

    /// Reads from a connection once. `reads_all` is true if the client has closed its side. The
    /// socket then reports no more events, so later turns keep reading until the end of the stream.
    fn read(&mut self, client: ClientId, reads_all: bool) {
        if !self.may_read(client, reads_all) {
            *self.unfinished.entry(client).or_default() |= reads_all;
            return;
        }
        let Self { connections, buffer, context, store, now, .. } = self;
        let Some(connection) = connections.get_mut(&client) else { return };
        let config = || Some(context.tls.as_ref()?.acceptor().config().clone());
        let received = connection.socket.detect(config).and_then(|()| {
            if connection.needs_tls && !connection.socket.is_tls() {
                let _ = connection.socket.write(NEEDS_TLS);
                return Err(ErrorKind::PermissionDenied.into());
            }
            connection.socket.read(buffer)
        });
        let is_finished = match received {
            Ok(0) => {
                connection.has_input_ended = true;
                return store.step(*now, Input::Ended(client));
            }
            Ok(length) => {
                store.step(*now, Input::Received(client, &buffer[..length]));
                platform::SHORT_READ_RESUMES_EVENTS
                    && length < buffer.len()
                    && !reads_all
                    && !connection.socket.is_tls()
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => true,
            Err(error) if error.kind() == ErrorKind::Interrupted => false,
            Err(_) => return self.close(client),
        };
        if !is_finished {
            self.unfinished.insert(client, reads_all);
        }
    }
}
