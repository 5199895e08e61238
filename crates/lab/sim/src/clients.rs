//! Simulated clients. [`Client`] is their common interface.

mod beat;
mod config;
mod grpc_connection;
mod lock;
mod naming;
pub(crate) mod payload;
mod persistent;
mod placement;
mod reader;
mod servers;
mod udp;

pub use self::reader::parse_level_response;
pub(crate) use self::{
    beat::BeatClient,
    config::{ConfigClient, md5_of},
    grpc_connection::{ClientInput, ClientOutput},
    lock::LockClient,
    naming::{NamingClient, parse_list},
    placement::{STAGING, service_query},
    reader::Reader,
    servers::Servers,
    udp::UDP_PORT,
};
pub use self::{
    beat::BeatWorkload,
    config::ConfigWorkload,
    lock::LockWorkload,
    naming::NamingWorkload,
    reader::{LevelRead, LevelResponse, LevelResult},
};

use crate::history::ClientEvent;
use base::Instant;
use bytes::Bytes;

#[derive(Debug)]
pub(crate) enum Client {
    Naming(Box<NamingClient>),
    Config(Box<ConfigClient>),
    Beat(Box<BeatClient>),
    Lock(Box<LockClient>),
    Reader(Box<Reader>),
}

macro_rules! each {
    ($self:expr, $client:ident => $value:expr) => {
        match $self {
            Client::Naming($client) => $value,
            Client::Config($client) => $value,
            Client::Beat($client) => $value,
            Client::Lock($client) => $value,
            Client::Reader($client) => $value,
        }
    };
}

impl Client {
    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        each!(self, client => client.receive(now, input));
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        each!(self, client => client.wake(now));
    }

    /// All faults have ended. From now on the client only reads; a lock client still acquires and
    /// releases its lock.
    pub(crate) fn faults_ended(&mut self, now: Instant) {
        each!(self, client => client.faults_ended(now));
    }

    pub(crate) fn datagram(&mut self, now: Instant, bytes: &Bytes) {
        match self {
            Client::Beat(client) => client.datagram(now, bytes),
            Client::Naming(_) | Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {
                unreachable!("only a subscriber over HTTP names a UDP port")
            }
        }
    }

    /// Notifies the client that a server's disk returned to an earlier state.
    pub(crate) fn disk_restored(&mut self, now: Instant) {
        match self {
            Client::Beat(client) => client.disk_restored(now),
            Client::Naming(client) => client.disk_restored(),
            Client::Config(client) => client.disk_restored(),
            // These cache nothing.
            Client::Lock(_) | Client::Reader(_) => {}
        }
    }

    /// Ends the client for good. With `silent`, its connection stays open.
    pub(crate) fn die(&mut self, silent: bool) {
        each!(self, client => client.die(silent));
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        each!(self, client => client.deadline())
    }

    pub(crate) fn next_output(&mut self) -> Option<ClientOutput> {
        each!(self, client => client.next_output())
    }

    pub(crate) fn next_event(&mut self) -> Option<ClientEvent> {
        each!(self, client => client.next_event())
    }

    /// Description of something that has not recovered after the faults; `None` if everything
    /// works.
    pub(crate) fn unrecovered(&self) -> Option<String> {
        each!(self, client => client.unrecovered())
    }
}
