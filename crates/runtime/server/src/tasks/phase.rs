//! Phases of a server from start to stop.

use tokio::sync::watch;

/// Phase of a server's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// The server accepts clients.
    Serving,
    /// The HTTP and gRPC listeners and the primary endpoint are closed, and their clients are asked
    /// to leave. DNS, the stores and peer links still work.
    Draining,
    /// All tasks end.
    Stopped,
}

impl Phase {
    /// Waits until the server has reached this phase.
    pub(crate) async fn reached(self, phase: &mut watch::Receiver<Self>) {
        // If the sender was dropped, the server is gone, so every phase counts as reached.
        let _ = phase.wait_for(|phase| *phase >= self).await;
    }
}
