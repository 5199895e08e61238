//! Decouples the process from the reader of its log. A write to a full pipe blocks, and would freeze every thread that logs.
//! So one thread of its own writes the lines, and those that do not fit into its queue are dropped and counted.

use std::{
    io::{self, Write},
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// Maximum size of the lines that wait for the writing thread.
const QUEUED_BYTES_MAX: usize = 1 << 20;

/// Global, because all nodes of a process share one log.
static DROPPED_LINES: AtomicU64 = AtomicU64::new(0);

pub(crate) fn dropped_lines() -> u64 {
    DROPPED_LINES.load(Ordering::Relaxed)
}

/// A log output that never blocks. Each `write` must be one whole line.
#[derive(Debug, Default)]
pub struct LogQueue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    lines: Vec<u8>,
    is_writing: bool,
}

impl LogQueue {
    /// Starts the thread that writes to `sink`. It runs until the process ends.
    ///
    /// # Errors
    /// If the operating system provides no thread.
    pub fn start(self: &Arc<Self>, sink: impl Write + Send + 'static) -> io::Result<()> {
        let queue = Arc::clone(self);
        std::thread::Builder::new().name("log".to_owned()).spawn(move || queue.run(sink))?;
        Ok(())
    }

    /// Waits until all lines are written. Returns false if that takes longer than `timeout`.
    pub fn drain(&self, timeout: Duration) -> bool {
        let is_busy = |state: &mut State| state.is_writing || !state.lines.is_empty();
        let waited = self.changed.wait_timeout_while(self.state(), timeout, is_busy);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    fn run(&self, mut sink: impl Write) {
        loop {
            // One write for each line, so that other writers of the same pipe cannot split it.
            for line in self.take_lines().split_inclusive(|byte| *byte == b'\n') {
                if sink.write_all(line).is_err() {
                    DROPPED_LINES.fetch_add(1, Ordering::Relaxed);
                }
            }
            self.state().is_writing = false;
            self.changed.notify_all();
        }
    }

    fn take_lines(&self) -> Vec<u8> {
        let waited = self.changed.wait_while(self.state(), |state| state.lines.is_empty());
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        state.is_writing = true;
        std::mem::take(&mut state.lines)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Write for &LogQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.state();
        if state.lines.len() + line.len() > QUEUED_BYTES_MAX {
            DROPPED_LINES.fetch_add(1, Ordering::Relaxed);
        } else {
            state.lines.extend_from_slice(line);
            self.changed.notify_all();
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    #[test]
    fn full_pipe_drops_and_counts_whole_lines() {
        let (mut reader, writer) = io::pipe().expect("a pipe");
        let queue = Arc::new(LogQueue::default());
        queue.start(writer).expect("a thread");
        let line = "x".repeat(999) + "\n";
        for _ in 0..5_000 {
            (&*queue).write_all(line.as_bytes()).expect("it never fails");
        }
        assert!(dropped_lines() > 0 && !queue.drain(Duration::ZERO));
        let expected = line.repeat(5_000 - dropped_lines() as usize);
        let mut written = vec![0; expected.len()];
        reader.read_exact(&mut written).expect("all other lines arrive");
        assert!(written == expected.as_bytes() && queue.drain(Duration::from_secs(60)));
    }
}
