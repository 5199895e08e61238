//! Decouples the process from the reader of its log. A write to a full pipe blocks, and would
//! freeze every thread that logs. So one thread of its own writes the lines, and those that do not
//! fit into its queue are dropped and counted. Audit lines have room of their own, so that no other
//! line can displace them.

use std::{
    io::{self, Write},
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// Maximum sizes of the lines that wait for the writing thread.
const AUDIT_BYTES_MAX: usize = 8 << 20;
const OTHER_BYTES_MAX: usize = 1 << 20;

/// Name of the `tracing` events that are audit lines.
pub(crate) const AUDIT_EVENT: &str = "audit";

/// Global, because all nodes of a process share one log.
static DROPPED_LINES: AtomicU64 = AtomicU64::new(0);
static DROPPED_AUDIT_LINES: AtomicU64 = AtomicU64::new(0);

pub(crate) fn dropped_lines() -> u64 {
    DROPPED_LINES.load(Ordering::Relaxed)
}

pub(crate) fn dropped_audit_lines() -> u64 {
    DROPPED_AUDIT_LINES.load(Ordering::Relaxed)
}

pub(crate) fn count_dropped(kind: LineKind, count: u64) {
    DROPPED_LINES.fetch_add(count, Ordering::Relaxed);
    if kind == LineKind::Audit {
        DROPPED_AUDIT_LINES.fetch_add(count, Ordering::Relaxed);
    }
}

/// Lines that share a size limit in the [`LogQueue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineKind {
    /// A record of the audit log.
    Audit,
    /// Any other line.
    Other,
}

impl LineKind {
    /// The kind of an event's line.
    #[must_use]
    pub fn of(event: &tracing::Metadata<'_>) -> Self {
        if event.name() == AUDIT_EVENT { Self::Audit } else { Self::Other }
    }
}

/// A log output that never blocks.
#[derive(Debug, Default)]
pub struct LogQueue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    lines: Vec<(LineKind, Vec<u8>)>,
    audit_bytes: usize,
    other_bytes: usize,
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

    /// A writer for lines of one kind. Each `write` must be one whole line.
    pub fn writer(&self, kind: LineKind) -> impl Write + '_ {
        LineWriter { queue: self, kind }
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
            for (kind, line) in self.take_lines() {
                if sink.write_all(&line).is_err() {
                    count_dropped(kind, 1);
                }
            }
            self.state().is_writing = false;
            self.changed.notify_all();
        }
    }

    fn take_lines(&self) -> Vec<(LineKind, Vec<u8>)> {
        let waited = self.changed.wait_while(self.state(), |state| state.lines.is_empty());
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        state.is_writing = true;
        state.audit_bytes = 0;
        state.other_bytes = 0;
        std::mem::take(&mut state.lines)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct LineWriter<'a> {
    queue: &'a LogQueue,
    kind: LineKind,
}

impl Write for LineWriter<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.queue.state();
        let (bytes, bytes_max) = match self.kind {
            LineKind::Audit => (&mut state.audit_bytes, AUDIT_BYTES_MAX),
            LineKind::Other => (&mut state.other_bytes, OTHER_BYTES_MAX),
        };
        if *bytes + line.len() > bytes_max {
            count_dropped(self.kind, 1);
        } else {
            *bytes += line.len();
            state.lines.push((self.kind, line.to_vec()));
            self.queue.changed.notify_all();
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
    fn full_pipe_drops_whole_lines_but_no_audit_line() {
        let (mut reader, writer) = io::pipe().expect("a pipe");
        let queue = Arc::new(LogQueue::default());
        queue.start(writer).expect("a thread");
        let line = "x".repeat(999) + "\n";
        for _ in 0..5_000 {
            queue.writer(LineKind::Other).write_all(line.as_bytes()).expect("it never fails");
        }
        assert!(dropped_lines() > 0 && !queue.drain(Duration::ZERO));
        let audit = "a".repeat(999) + "\n";
        queue.writer(LineKind::Audit).write_all(audit.as_bytes()).expect("it never fails");
        assert_eq!(dropped_audit_lines(), 0);
        let expected = line.repeat(5_000 - dropped_lines() as usize) + &audit;
        let mut written = vec![0; expected.len()];
        reader.read_exact(&mut written).expect("all other lines arrive");
        assert!(written == expected.as_bytes() && queue.drain(Duration::from_secs(60)));
    }
}
