//! Driver of a connection. All work of a connection runs in one task.
//!
//! Hyper wants to spawn a task for each HTTP/2 stream, but most streams have their response at the
//! first poll. A separate task would add an allocation, scheduling, the wake-up of another core,
//! and lock contention. So a `LocalExecutor` runs the streams as futures within the task of the
//! connection. One poll of this task runs the futures until none of them can progress, then sends
//! all written data together.

use super::{
    connection::HttpConnection,
    half_close::HalfClose,
    long_query::{self, LongQuery},
    protocol::{Protocol, Version},
    socket::Socket,
};
use std::{
    future::Future,
    pin::Pin,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU8, Ordering},
    },
    task::{Context, Poll, Wake, Waker, ready},
};
use tokio::net::TcpStream;

/// Maximum number of rounds per poll. A round polls hyper and the woken futures once. After the
/// last round, the task yields so that other connections can run.
const ROUNDS_MAX: u32 = 8;

type BoxedFuture<T = ()> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Runs futures within the task of the connection. Unfinished futures are dropped when the
/// connection ends.
#[derive(Clone, Default)]
pub(crate) struct LocalExecutor(Arc<Mutex<Vec<BoxedFuture>>>);

impl LocalExecutor {
    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(Box::pin(future));
    }

    fn take_spawned(&self) -> Vec<BoxedFuture> {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for LocalExecutor {
    fn execute(&self, future: F) {
        self.spawn(future);
    }
}

/// A future of the executor that waits for an event.
struct LocalTask {
    future: BoxedFuture,
    waker: Arc<LocalWaker>,
}

/// Wakes one `LocalTask` and its connection.
struct LocalWaker {
    is_woken: AtomicBool,
    poll_state: Arc<PollState>,
}

impl Wake for LocalWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.poll_state.wake_by_ref();
    }
}

/// The connection is not being polled.
const IDLE: u8 = 0;
/// The connection is being polled.
const POLLING: u8 = 1;
/// The connection is being polled, and needs another round.
const POLL_AGAIN: u8 = 2;

/// Wakes the task of the connection. If the task is being polled already, a wake-up only requests
/// another round and does not involve tokio's scheduler.
struct PollState {
    state: AtomicU8,
    task: Mutex<Waker>,
}

impl Wake for PollState {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let previous =
            self.state.compare_exchange(POLLING, POLL_AGAIN, Ordering::AcqRel, Ordering::Acquire);
        if previous == Err(IDLE) {
            self.task.lock().unwrap_or_else(PoisonError::into_inner).wake_by_ref();
        }
    }
}

impl PollState {
    fn set_task(&self, task: &Waker) {
        self.task.lock().unwrap_or_else(PoisonError::into_inner).clone_from(task);
    }

    /// Ends the poll. Returns `false` if another round is needed.
    fn finish(&self) -> bool {
        let (success, failure) = (Ordering::AcqRel, Ordering::Acquire);
        self.state.compare_exchange(POLLING, IDLE, success, failure).is_ok()
    }
}

enum ConnectionState {
    /// Waiting for the client's first bytes, which reveal the protocol. A connection returns to
    /// this state after its TLS handshake.
    New,
    /// The TLS handshake is not finished.
    Handshake,
    Open(Protocol),
    /// Reading a query string that is too long for hyper; see `long_query`.
    LongQuery(BoxedFuture<Option<LongQuery>>),
    /// The connection has ended, but written data may still have to be sent.
    Ended(Result<(), ConnectionError>),
}

/// Drives a connection and the futures of its executor.
pub(crate) struct Driver {
    socket: Socket,
    connection: Arc<HttpConnection>,
    state: ConnectionState,
    half_close: HalfClose,
    tasks: Vec<LocalTask>,
    poll_state: Arc<PollState>,
    waker: Waker,
    /// Whether the connection must end and accepts no new requests.
    is_closing: bool,
}

impl Driver {
    pub(crate) fn new(socket: TcpStream, connection: Arc<HttpConnection>) -> Self {
        let poll_state = Arc::new(PollState {
            state: AtomicU8::new(IDLE),
            task: Mutex::new(Waker::noop().clone()),
        });
        Self {
            socket: Socket::new(socket),
            connection,
            state: ConnectionState::New,
            half_close: HalfClose::default(),
            tasks: Vec::new(),
            waker: Waker::from(poll_state.clone()),
            poll_state,
            is_closing: false,
        }
    }

    /// Finishes the requests in progress and accepts no new ones.
    pub(crate) fn shut_down(&mut self) {
        self.is_closing = true;
        if let ConnectionState::Open(protocol) = &mut self.state {
            protocol.shut_down();
        }
    }

    /// Polls everything that can progress. Returns `Ready` when the connection has ended.
    pub(crate) fn poll(&mut self, task: &mut Context<'_>) -> Poll<Result<(), ConnectionError>> {
        self.poll_state.set_task(task.waker());
        let waker = self.waker.clone();
        let context = &mut Context::from_waker(&waker);
        for round in 1.. {
            self.poll_state.state.store(POLLING, Ordering::Release);
            self.poll_tasks();
            if let Poll::Ready(ended) = self.poll_protocol(context) {
                self.poll_state.state.store(IDLE, Ordering::Release);
                return Poll::Ready(ended);
            }
            self.poll_spawned(context);
            if self.poll_state.finish() {
                break;
            }
            if round == ROUNDS_MAX {
                self.poll_state.state.store(IDLE, Ordering::Release);
                task.waker().wake_by_ref();
                break;
            }
        }
        match self.socket.poll_send(context) {
            Poll::Ready(Err(_)) => Poll::Ready(Err(ConnectionError)),
            Poll::Ready(Ok(())) | Poll::Pending => Poll::Pending,
        }
    }

    fn poll_protocol(&mut self, context: &mut Context<'_>) -> Poll<Result<(), ConnectionError>> {
        loop {
            self.state = match &mut self.state {
                ConnectionState::New | ConnectionState::Handshake if self.is_closing => {
                    ConnectionState::Ended(Ok(()))
                }
                ConnectionState::New => match ready!(self.socket.poll_version(context)) {
                    Ok(version) => self.begin(version),
                    Err(_) => ConnectionState::Ended(Err(ConnectionError)),
                },
                ConnectionState::Handshake => match ready!(self.socket.poll_handshake(context)) {
                    Ok(()) => {
                        self.connection.is_encrypted.store(true, Ordering::Relaxed);
                        ConnectionState::New
                    }
                    Err(error) => {
                        self.connection.record_failed_handshake(&error);
                        ConnectionState::Ended(Err(ConnectionError))
                    }
                },
                ConnectionState::Open(protocol) => match protocol.poll(context) {
                    Poll::Ready(Ok(())) => ConnectionState::Ended(Ok(())),
                    Poll::Ready(Err(error)) => self.recover(&error),
                    Poll::Pending => {
                        ready!(self.poll_abandoned(context));
                        ConnectionState::Ended(Err(ConnectionError))
                    }
                },
                ConnectionState::LongQuery(reading) => match ready!(reading.as_mut().poll(context))
                {
                    Some(query) if !self.is_closing => self.open(Version::Http1, Some(query)),
                    Some(_) | None => ConnectionState::Ended(Ok(())),
                },
                ConnectionState::Ended(result) => {
                    let sent = ready!(self.socket.poll_end(context));
                    return Poll::Ready(result.and(sent.map_err(|_| ConnectionError)));
                }
            }
        }
    }

    /// Returns `Ready` once the client of a waiting HTTP/1 request counts as gone.
    fn poll_abandoned(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let Some(patience) = *self.connection.patience() else { return Poll::Pending };
        self.half_close.poll(context, &self.socket, patience)
    }

    /// Starts the TLS handshake if the client's first bytes begin one. Otherwise starts to serve
    /// HTTP.
    fn begin(&self, version: Version) -> ConnectionState {
        if let Some(tls) = &self.connection.shared.tls
            && self.socket.begins_tls()
        {
            self.socket.start_tls(&tls.acceptor());
            return ConnectionState::Handshake;
        }
        self.open(version, None)
    }

    fn open(&self, version: Version, query: Option<LongQuery>) -> ConnectionState {
        let (socket, connection) = (self.socket.clone(), self.connection.clone());
        ConnectionState::Open(Protocol::new(version, socket, connection, query))
    }

    /// Returns the next state after hyper has failed. Normally the connection ends. If hyper
    /// rejected a request head because its query string is too long, hyper's error response is
    /// discarded and `long_query` takes over.
    fn recover(&mut self, error: &hyper::Error) -> ConnectionState {
        let failed = ConnectionState::Ended(Err(ConnectionError));
        let state = std::mem::replace(&mut self.state, failed);
        if let ConnectionState::Open(protocol) = state
            && error.is_parse_too_large()
            && !self.is_closing
        {
            let head = protocol.into_unread();
            if long_query::can_extract(&head) && self.socket.discard_newest_write() {
                let (socket, connection) = (self.socket.clone(), self.connection.clone());
                let reading = long_query::extract(socket, connection, head);
                return ConnectionState::LongQuery(Box::pin(reading));
            }
        }
        ConnectionState::Ended(Err(ConnectionError))
    }

    fn poll_tasks(&mut self) {
        self.tasks.retain_mut(|task| {
            if !task.waker.is_woken.swap(false, Ordering::AcqRel) {
                return true;
            }
            let waker = Waker::from(task.waker.clone());
            task.future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending()
        });
    }

    /// Polls newly spawned futures once. Most finish immediately, so only the pending ones get
    /// their own waker.
    fn poll_spawned(&mut self, context: &mut Context<'_>) {
        for mut future in self.connection.executor.take_spawned() {
            if future.as_mut().poll(context).is_pending() {
                let (is_woken, poll_state) = (AtomicBool::new(true), self.poll_state.clone());
                poll_state.wake_by_ref();
                let waker = Arc::new(LocalWaker { is_woken, poll_state });
                self.tasks.push(LocalTask { future, waker });
            }
        }
    }
}

/// Error: the client is gone or does not speak HTTP.
#[derive(Clone, Copy)]
pub(crate) struct ConnectionError;

impl Drop for Driver {
    /// Drops the futures that are still in the executor's queue. They hold a reference to that
    /// queue, and this cycle would leak memory.
    fn drop(&mut self) {
        drop(self.connection.executor.take_spawned());
    }
}
