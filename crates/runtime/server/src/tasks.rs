//! How tasks and threads start, wake and stop.

pub(crate) mod phase;
pub(crate) mod spawn;
pub(crate) mod threads;
pub(crate) mod turns;
pub(crate) mod waker;
