//! Client connections and their sessions.
//!
//! A [`Connection`] is the transport side of a client. It contains the data that waits to be sent. The connection has one
//! session for each edge (client protocol) that the client uses, created at the first request for that edge. So a browser
//! or a proxy can use several edges over one connection. Each session has its own `ConnectionId`, and the node sends
//! replies and notifications only to the session that requested them.
//!
//! A new edge needs an implementation of [`slot::HostedSession`], and a field in [`slot::Sessions`].

mod audited_requests;
mod clients;
mod connection;
mod console_edge;
mod deliver;
mod nacos_edge;
mod node_reads;
mod requests;
mod resp_edge;
mod shedding;
mod slot;
mod slow_clients;
mod streams;
#[cfg(test)]
mod tests;
mod udp;

pub use connection::{Sending, StoreMail, TransportId};
pub use deliver::Arrival;
pub use streams::{
    ALL_STREAMS_BYTES_MAX, Chunk, STREAM_BYTES_MAX, STREAM_PATIENCE, StreamId, StreamLimits,
};
pub use udp::{DATAGRAMS_LEN_MAX, Datagram};

pub(crate) use clients::{Clients, ClientsTask};
pub(crate) use connection::Connection;
pub(crate) use deliver::OpenConnection;
pub(crate) use shedding::Shedding;
pub(crate) use slot::{AnySlot, Ready};
pub(crate) use udp::Udp;
