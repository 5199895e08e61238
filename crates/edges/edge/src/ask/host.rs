//! Requests to the host: see [`crate::HostRequest`].

use super::{Failure, unavailable};
use crate::{
    AnonymousClient, Backup, ConnectedClient, HostReply as Reply, HostRequest as Request,
    LoadMinute, MoveClients, Password, Reloaded, Request::Host as wrap,
};
use archive::{Archive, ArchiveError};
use base::ConnectionId;
use bytes::Bytes;
use std::{collections::BTreeSet, sync::Arc};

requests! {
    /// `current` is the stored hash, if the user exists.
    Hash { password: Password, current: Option<Arc<str>> } [Request::hash(password, current.as_deref())] -> Arc<str>
        { Reply::Hashed(hash) => hash }
    Inspect { archive: Bytes } [Request::Inspect(archive)] -> Result<Archive, ArchiveError>
        { Reply::Inspected(archive) => archive }
    Pack { files: Vec<(Arc<str>, Arc<str>)> } [Request::Pack(files)] -> Bytes { Reply::Packed(archive) => archive }
    ReadBackup { backup: Backup } [Request::ReadBackup(backup)] -> Option<Bytes> { Reply::BackupPart(part) => part }
    NewId {} -> Arc<str> { Reply::NewId(id) => id }
    NewTokenKey {} -> access::Secret { Reply::NewTokenKey(key) => key }
    Clients { limit: usize } -> Vec<ConnectedClient> { Reply::Clients(clients) => clients }
    FindClients { ids: BTreeSet<ConnectionId> } [Request::FindClients(ids)] -> Vec<ConnectedClient>
        { Reply::Clients(clients) => clients }
    /// The answer tells whether the client was connected to this node.
    CloseClient { id: ConnectionId } [Request::CloseClient(id)] -> bool { Reply::Clients(clients) => !clients.is_empty() }
    Load {} -> Vec<LoadMinute> { Reply::Load(minutes) => minutes }
    AnonymousClients {} -> Vec<AnonymousClient> { Reply::AnonymousClients(clients) => clients }
    Reload {} -> Result<Reloaded, Arc<str>> { Reply::Reloaded(result) => result }
    Move { clients: MoveClients } [Request::Move(clients)] -> usize { Reply::Moved(count) => count }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Host(reply) = reply else { return Err(unavailable(reply)) };
    Ok(answer(reply))
}
