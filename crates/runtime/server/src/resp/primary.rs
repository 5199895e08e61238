//! Connection from a replica to its primary.

use super::StoreContext;
use crate::{
    Dialer, machine::platform::PolledLocalStream, net::dialer::connect_to_any, tasks::spawn::spawn,
};
use mio::{Interest, Registry, Token, Waker, event::Source, net::TcpStream};
use std::{
    io::{self, ErrorKind, Read, Write},
    sync::{Arc, mpsc},
    time::Duration,
};
use store::LinkRequest;
use tokio::net::lookup_host;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A socket that does not block.
trait Stream: Read + Write + Source + Send {}

impl<S: Read + Write + Source + Send> Stream for S {}

type Opened = io::Result<Box<dyn Stream>>;

/// An error of a method ends the connection.
#[derive(Default)]
pub(super) struct PrimarySocket {
    /// Result of the task that connects.
    connecting: Option<mpsc::Receiver<Opened>>,
    socket: Option<Box<dyn Stream>>,
    /// Output that the socket has not accepted yet.
    unsent: Vec<u8>,
    /// An error that the next `read` returns.
    error: Option<io::Error>,
    /// Whether `read` may have a result.
    pub is_readable: bool,
}

impl PrimarySocket {
    /// Closes the connection, and begins a new one if the store wants that.
    pub fn follow(&mut self, request: LinkRequest, waker: &Arc<Waker>, context: &StoreContext) {
        // Dropping the receiver also drops the result of an earlier attempt.
        *self = Self::default();
        let ((sender, result), waker) = (mpsc::channel(), waker.clone());
        let report = move |opened: Opened| {
            // Sending fails if the store has meanwhile switched to another primary, or stopped
            // replicating.
            let _ = sender.send(opened);
            let _ = waker.wake();
        };
        match request {
            LinkRequest::Close => return,
            LinkRequest::Connect(..) if may_have_other_label(context) => {
                let why = "it has not answered on the cluster bus: if it is running, compare --cluster-label";
                report(Err(io::Error::other(why)));
            }
            LinkRequest::Connect(host, port) => {
                let dialer = context.dialer.clone();
                let _runtime = context.runtime.enter();
                spawn(async move { report(connect(&*dialer, &host, port).await) });
            }
            LinkRequest::ConnectStore(store) => {
                let wrap = |socket| Box::new(PolledLocalStream::from_std(socket)) as _;
                let node = context.node.as_ref().expect("only a node names stores");
                node.dial(store, move |it| report(it.map(wrap)));
            }
        }
        self.connecting = Some(result);
    }

    /// Begins to use a connection that the task has opened. Returns whether there is one.
    pub fn open(&mut self, registry: &Registry, token: Token) -> io::Result<bool> {
        let result = match self.connecting.as_ref().map(mpsc::Receiver::try_recv) {
            None | Some(Err(mpsc::TryRecvError::Empty)) => return Ok(false),
            Some(Ok(result)) => result,
            Some(Err(mpsc::TryRecvError::Disconnected)) => Err(io::Error::other("the node stops")),
        };
        self.connecting = None;
        let mut socket = result?;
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

/// The replication protocol of Redis has no labels, so the bus must have compared them first.
fn may_have_other_label(context: &StoreContext) -> bool {
    context.host.links.label_claim().label.is_some()
        && context.cluster.as_ref().is_some_and(|bus| bus.is_primary_unheard())
}

async fn connect(dialer: &dyn Dialer, host: &str, port: u16) -> Opened {
    let addresses = lookup_host((host, port)).await?;
    let socket = connect_to_any(dialer, addresses, CONNECT_TIMEOUT).await?;
    socket.set_nodelay(true)?;
    Ok(Box::new(TcpStream::from_std(socket.into_std()?)))
}
