//! Decides which requests the audit log records, and describes them.
//!
//! All edges turn their calls into a [`Request`], so routes know nothing about the audit log. The
//! matches over requests have no wildcards: a new request does not compile until it is listed here.
//! Descriptions name fields one by one, so that no secret or content gets into a record.
//!
//! A request that redirects traffic for longer than its client lives, or changes code that others
//! run, must have an event.

mod accounts;
mod configs;
mod outcome;
mod registry;

pub use configs::config_event;

use crate::{CacheRequest, ExportRequest, HostRequest, Request, Right};
use access::{Action, Origin, Resource};
use audit::{Category, Event};
use std::fmt::Display;

const KEYS_EXPORT: &str = "cache.export";
const KEYS_IMPORT: &str = "cache.import";

/// Whether equal events may share a record. One import causes these every second, for days.
#[must_use]
pub fn is_repeatable(event: &Event) -> bool {
    [KEYS_EXPORT, KEYS_IMPORT].contains(&&*event.action)
}

impl Request {
    /// The event for the audit log, if this request needs one. `right` is the permission with which
    /// its call was admitted.
    #[must_use]
    pub fn audit_event(
        &self,
        actor: &str,
        address: impl Display,
        right: &Right,
    ) -> Option<Box<Event>> {
        let event = match self {
            Self::Naming(request) => registry::of_registry(request)?,
            Self::Config(request) => configs::of_configs(request)?,
            Self::Access(request) => accounts::of_access(request, actor)?,
            Self::Cluster(request) => of_cluster(request)?,
            Self::Shards(request) => of_shards(request)?,
            Self::Host(request) => of_host(request, right)?,
            Self::Conditional { write, .. } => return write.audit_event(actor, address, right),
            Self::Backup => Event::new(Category::Backup, "backup.save", "cluster"),
            Self::Rebalance { .. } => Event::new(Category::Cluster, "cluster.rebalance", "clients"),
            Self::Lock(_)
            | Self::Audit(_)
            | Self::Fresh(_)
            | Self::Explain { .. }
            | Self::Journal { .. }
            | Self::Read { .. }
            | Self::Write { .. }
            | Self::Agreement
            | Self::CountClients { .. }
            | Self::Status => return None,
        };
        Some(Box::new(event.by(actor, address)))
    }
}

/// Adds provider and subject, if the actor is an external user. The actor must be authenticated.
#[must_use]
pub fn with_identity(event: Event, access: &access::View) -> Event {
    match access.origins.get(&*event.actor) {
        Some(Origin::External { provider, subject }) => {
            event.with_identity(provider.label(), subject)
        }
        Some(Origin::ApiToken(_)) | None => event,
    }
}

impl Right {
    /// The right in words, such as `write public/G/app`. Empty if it names no resource.
    #[must_use]
    pub fn describe(&self) -> String {
        match (self.action(), self.resources().first()) {
            (Some(Action::Read), Some(resource)) => format!("read {}", name_of(resource)),
            (Some(Action::Write), Some(resource)) => format!("write {}", name_of(resource)),
            (None, _) | (_, None) => String::new(),
        }
    }
}

fn name_of(resource: &Resource) -> String {
    match resource {
        Resource::Service { namespace, group, name } => format!("{namespace}/{group}@@{name}"),
        Resource::Config { namespace, group, data_id } => format!("{namespace}/{group}/{data_id}"),
        Resource::Lock(key) => format!("lock {key}"),
        Resource::Password(user) => format!("password of {user}"),
        other => format!("{other:?}").to_lowercase(),
    }
}

fn of_cluster(request: &membership::Request) -> Option<Event> {
    use membership::Request as R;
    let event = |action, resource: &dyn Display| Event::new(Category::Cluster, action, resource);
    Some(match request {
        R::MakeToken { ttl, reusable } => event("join_token.create", &"cluster")
            .with(format_args!("ttl={}s reusable={reusable}", ttl.as_secs())),
        R::EndToken(id) => event("join_token.revoke", id),
        R::Remove { node, forced } => {
            event("member.remove", node).with(format_args!("force={forced}"))
        }
        R::TransferLeader(node) => event("cluster.transfer_leader", node),
        R::FinalizeUpgrade => event("cluster.finalize_upgrade", &"cluster")
            .with(format_args!("protocol={}", membership::PROTOCOLS.max)),
        R::Members => return None,
    })
}

fn of_shards(request: &shards::Request) -> Option<Event> {
    use shards::Request as R;
    let of_shard = |action, shard: &shards::ShardId| {
        Event::new(Category::Cache, action, format_args!("shard {shard}"))
    };
    Some(match request {
        R::HandOver { shard, .. } => of_shard("cache.failover", shard),
        R::AcceptLoss(shard) => of_shard("cache.accept_loss", shard),
        R::RemoveCache(cache) => Event::new(Category::Cache, "cache.remove", cache),
        R::AcknowledgeLoss(shard, _) => of_shard("cache.acknowledge_loss", shard),
        R::Move { slots: (first, last), to } => {
            of_shard("cache.move", to).with(format_args!("slots {first}-{last}"))
        }
        R::Drain { node, is_draining: true } => Event::new(Category::Cache, "cache.drain", node),
        R::Drain { node, is_draining: false } => Event::new(Category::Cache, "cache.undrain", node),
        R::Switch { is_adoption: true } => Event::new(Category::Cache, "cache.adopt", "cache"),
        R::Switch { is_adoption: false } => Event::new(Category::Cache, "cache.release", "cache"),
        R::Plan | R::Loads => return None,
    })
}

fn of_host(request: &HostRequest, right: &Right) -> Option<Event> {
    use HostRequest as R;
    Some(match request {
        R::Pack(files) => {
            let scope = audit::list(right.resources().iter().map(name_of));
            let names = audit::list(files.iter().map(|(name, _)| name));
            Event::new(Category::Export, "config.export", scope).with(names).summarized()
        }
        R::Reload => Event::new(Category::Cluster, "node.reload", "settings"),
        R::Move(_) => Event::new(Category::Cluster, "node.move_clients", "clients"),
        R::CloseClient(id) => Event::new(Category::Access, "connection.close", id),
        R::Cache(request) => of_store(request)?,
        R::Verify { .. }
        | R::Hash(_)
        | R::Rehash { .. }
        | R::Inspect(_)
        | R::Compute(_)
        | R::HeavyStep(_)
        | R::ReadBackup(_)
        | R::NewId
        | R::NewTokenKey
        | R::Identity(..)
        | R::Clients { .. }
        | R::FindClients(_)
        | R::Load
        | R::AnonymousClients => return None,
    })
}

fn of_store(request: &CacheRequest) -> Option<Event> {
    use CacheRequest as R;
    Some(match request {
        R::Restart { store } => {
            Event::new(Category::Cache, "cache.restart", format_args!("store {store}"))
        }
        // The first part takes the snapshot that the others continue.
        R::Export { store, request: ExportRequest { part: 0, .. } } => {
            Event::new(Category::Export, KEYS_EXPORT, format_args!("store {store}"))
        }
        // An empty batch only asks for the state of the store.
        R::Import { store, piece }
            if piece.is_last && (piece.offset > 0 || !piece.commands.is_empty()) =>
        {
            Event::new(Category::Cache, KEYS_IMPORT, format_args!("store {store}"))
        }
        R::Export { .. }
        | R::Import { .. }
        | R::Status
        | R::Keys { .. }
        | R::Memory { .. }
        | R::Key { .. }
        | R::Write { .. }
        | R::HotKeys { .. }
        | R::Slots { .. }
        | R::Explain(_) => return None,
    })
}
