//! A relay in front of a peer port, which delays bytes.

use std::{
    io::{self, Read, Write},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::{Duration, Instant},
};

pub struct SlowPath {
    pub address: SocketAddr,
    /// Delay of the target's answers, for each connection so far.
    answer_delays: Arc<Mutex<Vec<Duration>>>,
}

impl SlowPath {
    /// Starts a relay that delays the bytes on their way to `target`.
    pub fn start(target: SocketAddr, delay: Duration) -> Self {
        let listener = TcpListener::bind((target.ip(), 0)).expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let path = Self { address, answer_delays: Arc::default() };
        let answer_delays = Arc::clone(&path.answer_delays);
        let connect = move |near: TcpStream| {
            let far = TcpStream::connect(target)?;
            near.set_nodelay(true)?;
            far.set_nodelay(true)?;
            let mut delays = answer_delays.lock().expect("no panic");
            let (number, shared) = (delays.len(), Arc::clone(&answer_delays));
            delays.push(Duration::ZERO);
            forward(near.try_clone()?, far.try_clone()?, move || delay);
            forward(far, near, move || shared.lock().expect("no panic")[number]);
            io::Result::Ok(())
        };
        // While the target is down, the near node sees a closed connection, and dials again.
        thread::spawn(move || listener.incoming().map(|near| connect(near?)).for_each(drop));
        path
    }

    /// Number of connections so far.
    pub fn connections(&self) -> usize {
        self.answer_delays.lock().expect("no panic").len()
    }

    /// Delays the answers on the present connections, except on the oldest `skipped`. Returns once
    /// these connections have delivered nothing for `silence`.
    pub fn delay_answers(&self, skipped: usize, delay: Duration, silence: Duration) {
        assert!(silence < delay);
        self.answer_delays.lock().expect("no panic")[skipped..].fill(delay);
        thread::sleep(silence);
    }
}

/// Copies a stream with a delay that does not limit its throughput.
fn forward(
    mut source: TcpStream,
    mut sink: TcpStream,
    delay: impl Fn() -> Duration + Send + 'static,
) {
    let (sender, chunks) = mpsc::sync_channel(256);
    thread::spawn(move || {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(len @ 1..) = source.read(&mut buffer)
            && sender.send((Instant::now() + delay(), buffer[..len].to_vec())).is_ok()
        {}
    });
    thread::spawn(move || {
        for (due, chunk) in chunks {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if sink.write_all(&chunk).is_err() {
                break;
            }
        }
        sink.shutdown(Shutdown::Both)
    });
}
