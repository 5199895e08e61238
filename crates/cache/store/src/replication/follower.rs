//! A replica without clients and files, for a program that wants the keys of another server.

use super::{Link, LinkObstacle, LinkRequest, ReplicationEvent};
use crate::{Facts, Store, role::Assignment};
use base::{Now, Rng};
use keyspace::Keyspace;

/// Keeps a copy of a primary's keys. It announces port 0, so no sentinel can promote it.
pub struct Follower(Store);

/// Input of a [`Follower`].
pub enum FollowerInput<'a> {
    /// Time has passed. Due several times a second.
    Wake,
    /// The connection to the primary is open.
    Opened,
    /// Bytes from the primary.
    Received(&'a [u8]),
    /// The connection has ended or could not be opened, for this reason.
    Closed(&'a str),
}

/// Instruction for the owner of the socket.
#[derive(Debug, PartialEq, Eq)]
pub enum FollowerOutput {
    /// Connect to the primary. [`FollowerInput::Opened`] or [`FollowerInput::Closed`] must follow.
    Connect,
    /// Close the connection, if there is one.
    Close,
    /// Send these bytes.
    Send(Vec<u8>),
}

impl Follower {
    /// Creates a replica without keys. `login` is a user and a password.
    #[must_use]
    pub fn new(
        now: Now,
        rng: Rng,
        primary: (String, u16),
        login: Option<(String, String)>,
    ) -> Self {
        let mut store = Store::new(now, rng, Facts::default());
        store.state.replication.login = login;
        store.state.assign_role(Assignment::replica_of(Some(primary)));
        Self(store)
    }

    /// Handles an input, and appends the changes of keys to `effects`, as commands. After a
    /// [`ReplicationEvent::Synced`], any key may have changed without an effect.
    pub fn step(&mut self, now: Now, input: &FollowerInput<'_>, effects: &mut Vec<u8>) {
        let store = &mut self.0;
        store.state.keyspace.record_log(true);
        // So that the effects of each step can be read on their own.
        store.state.keyspace.reselect_in_log();
        store.begin_turn(now);
        match input {
            FollowerInput::Wake => {}
            // These belong to a connection that is about to be closed.
            _ if store.state.replication.has_link_request() => {}
            FollowerInput::Opened => store.open_link(),
            FollowerInput::Received(bytes) => store.receive_from_primary(bytes),
            FollowerInput::Closed(reason) => store.end_link(reason),
        }
        store.take_log(effects);
    }

    /// Returns the next instruction.
    pub fn poll(&mut self) -> Option<FollowerOutput> {
        match self.0.state.replication.take_link_request() {
            Some(LinkRequest::Close) => Some(FollowerOutput::Close),
            Some(LinkRequest::Connect(..) | LinkRequest::ConnectStore(_)) => {
                Some(FollowerOutput::Connect)
            }
            None => self.0.take_link_output().map(FollowerOutput::Send),
        }
    }

    /// Returns the next event.
    pub fn take_event(&mut self) -> Option<ReplicationEvent> {
        self.0.state.replication.take_event()
    }

    /// The cause of the last [`ReplicationEvent::Lost`], if it will probably last.
    #[must_use]
    pub fn obstacle(&self) -> Option<LinkObstacle> {
        self.0.state.role.link()?.obstacle
    }

    /// The keys. They are incomplete before the first [`ReplicationEvent::Synced`], and while
    /// [`Keyspace::is_loading`] is set.
    #[must_use]
    pub fn keyspace(&self) -> &Keyspace {
        &self.0.state.keyspace
    }

    /// The id of the primary's stream, and the offset up to which the keys reflect it.
    #[must_use]
    pub fn position(&self) -> (&str, u64) {
        let replication = &self.0.state.replication;
        (replication.id(), replication.offset())
    }

    /// Whether it receives the primary's stream.
    #[must_use]
    pub fn is_online(&self) -> bool {
        self.0.state.role.link().is_some_and(Link::is_online)
    }
}
