//! Connection from a replica to its primary.

use mio::{Interest, Registry, Token, Waker, net::TcpStream};
use std::{
    io::{self, ErrorKind, Read, Write},
    net::ToSocketAddrs,
    sync::{Arc, mpsc},
    time::Duration,
};
use store::LinkRequest;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// An error of a method ends the connection.
#[derive(Default)]
pub(super) struct PrimarySocket {
    /// Result of the thread that resolves the host name and connects.
    connecting: Option<mpsc::Receiver<io::Result<std::net::TcpStream>>>,
    socket: Option<TcpStream>,
    /// Output that the socket has not accepted yet.
    unsent: Vec<u8>,
    /// An error that the next `read` returns.
    error: Option<io::Error>,
    /// Whether `read` may have a result.
    pub is_readable: bool,
}

impl PrimarySocket {
    /// Closes the connection, and begins a new one if the store wants that.
    pub fn follow(&mut self, request: LinkRequest, waker: &Arc<Waker>) -> io::Result<()> {
        // Dropping the receiver also drops the result of an earlier attempt.
        *self = Self::default();
        if let LinkRequest::Connect(host, port) = request {
            self.connecting = Some(connect(host, port, waker.clone())?);
        }
        Ok(())
    }

    /// Begins to use a connection that the thread has opened. Returns whether there is one.
    pub fn open(&mut self, registry: &Registry, token: Token) -> io::Result<bool> {
        let result = match self.connecting.as_ref().map(mpsc::Receiver::try_recv) {
            None | Some(Err(mpsc::TryRecvError::Empty)) => return Ok(false),
            Some(Ok(result)) => result,
            Some(Err(mpsc::TryRecvError::Disconnected)) => Err(io::Error::other("a bug in Trine")),
        };
        self.connecting = None;
        let socket = result?;
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        let mut socket = TcpStream::from_std(socket);
        registry.register(&mut socket, token, Interest::READABLE | Interest::WRITABLE)?;
        self.socket = Some(socket);
        Ok(true)
    }

    /// Keeps an error for the next turn.
    pub fn fail(&mut self, error: io::Error) {
        *self = Self { error: Some(error), is_readable: true, ..Self::default() };
    }

    /// Reads once. Returns the number of bytes, which is 0 if none have arrived.
    pub fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.error.take().map_or(Ok(()), Err)?;
        match self.socket.as_mut().map_or(Err(ErrorKind::WouldBlock.into()), |it| it.read(buffer)) {
            Ok(0) => Err(io::Error::other("it has closed the connection")),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                self.is_readable = error.kind() == ErrorKind::Interrupted;
                Ok(0)
            }
            result => result,
        }
    }

    /// Sends output, after any earlier output that is still unsent.
    pub fn send(&mut self, output: &[u8]) -> io::Result<()> {
        let Some(socket) = &mut self.socket else { return Ok(()) };
        self.unsent.extend_from_slice(output);
        while !self.unsent.is_empty() {
            match socket.write(&self.unsent) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(length) => drop(self.unsent.drain(..length)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Connects on a thread of its own, because the resolution of a name can take seconds.
fn connect(
    host: String,
    port: u16,
    waker: Arc<Waker>,
) -> io::Result<mpsc::Receiver<io::Result<std::net::TcpStream>>> {
    let (sender, result) = mpsc::channel();
    let connect = move || {
        let mut last = io::Error::other("the host has no address");
        for address in (host.as_str(), port).to_socket_addrs()? {
            match std::net::TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
                Ok(socket) => return Ok(socket),
                Err(error) => last = error,
            }
        }
        Err(last)
    };
    std::thread::Builder::new().name("store-connect".to_owned()).spawn(move || {
        // Sending fails if the store has meanwhile switched to another primary, or stopped
        // replicating.
        let _ = sender.send(connect());
        let _ = waker.wake();
    })?;
    Ok(result)
}
