//! Forwards TCP connections with a delay. It uses threads, because tokio's timers round to whole
//! milliseconds.

use std::{
    io::{self, Read, Write},
    net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::mpsc::sync_channel,
    thread,
    time::{Duration, Instant},
};
use tokio::task::JoinHandle;

const CHUNK_BYTES: usize = 64 << 10;
/// Maximum number of delayed chunks in one direction. At the limit, the sender is not read.
const CHUNKS_MAX: usize = 256;

/// Accepts connections until it is dropped. Each ends when both sides have closed it.
pub(super) struct Relay {
    address: SocketAddr,
    acceptor: JoinHandle<()>,
}

impl Relay {
    pub(super) fn start(ip: IpAddr, target: SocketAddr, delay: Duration) -> io::Result<Self> {
        let listener = TcpListener::bind((ip, 0))?;
        let address = listener.local_addr()?;
        listener.set_nonblocking(true)?;
        let listener = tokio::net::TcpListener::from_std(listener)?;
        let acceptor = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // If the target is not up yet, the client sees a closed connection and dials again.
                thread::spawn(move || serve(&client.into_std()?, target, delay));
            }
        });
        Ok(Self { address, acceptor })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.acceptor.abort();
    }
}

fn serve(client: &TcpStream, target: SocketAddr, delay: Duration) -> io::Result<()> {
    let server = TcpStream::connect(target)?;
    client.set_nonblocking(false)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    thread::scope(|scope| {
        scope.spawn(|| forward(client, &server, delay));
        forward(&server, client, delay);
    });
    Ok(())
}

/// Keeps reading while earlier chunks wait, so the delay does not limit the throughput.
fn forward(mut source: &TcpStream, mut sink: &TcpStream, delay: Duration) {
    let (sender, chunks) = sync_channel::<(Instant, Vec<u8>)>(CHUNKS_MAX);
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(len @ 1..) = source.read(&mut buffer) {
                if sender.send((Instant::now() + delay, buffer[..len].to_vec())).is_err() {
                    return;
                }
            }
        });
        for (due, chunk) in chunks {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if sink.write_all(&chunk).is_err() {
                break;
            }
        }
        // This fails only if the connection has ended already.
        let _ = sink.shutdown(Shutdown::Write);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connected_pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let near = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
        (near, listener.accept().expect("one has connected").0)
    }

    #[test]
    fn data_and_its_end_arrive_after_the_delay() {
        let delay = Duration::from_millis(20);
        let (mut sender, source) = connected_pair();
        let (sink, receiver) = connected_pair();
        sender.write_all(b"entry").expect("it is open");
        drop(sender);
        let began = Instant::now();
        forward(&source, &sink, delay);
        assert!(began.elapsed() >= delay);
        assert_eq!(io::read_to_string(receiver).expect("it has ended"), "entry");
    }
}
