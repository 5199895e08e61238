//! The machines that a client knows, and the machine that it currently uses. Like an SDK, the
//! client switches to the next machine when the current machine is down, does not reply, or
//! requests a reconnect.

#[derive(Clone, Debug)]
pub(crate) struct Servers {
    /// Invariant: not empty.
    known: Vec<usize>,
    index: usize,
}

impl Servers {
    /// Creates a list of all machines. Clients with successive numbers start with different
    /// machines.
    pub(crate) fn new(machines: usize, client: usize) -> Self {
        Self { known: (0..machines).collect(), index: client % machines }
    }

    /// Creates a list of only these machines, in this order.
    pub(crate) fn only(known: Vec<usize>) -> Self {
        assert!(!known.is_empty(), "a client knows a machine");
        Self { known, index: 0 }
    }

    pub(crate) fn current(&self) -> usize {
        self.known[self.index]
    }

    pub(crate) fn next(&mut self) {
        self.index = (self.index + 1) % self.known.len();
    }
}
