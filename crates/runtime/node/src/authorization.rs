//! A write that was admitted with outdated permissions has no effect.
//!
//! An edge checks permissions against the views of its node, which may lag behind the log for any
//! time. So the node checks them again:
//!
//! * Most writes become a log entry at once. The entry names its user, and every node checks that
//!   user's permissions when it applies the entry, as etcd does. This costs no round trip.
//! * Some requests of operators start a procedure instead, such as a failover or the removal of a
//!   member. They wait for a linearizable read, and are checked then.
//!
//! Ephemeral instances and cache keys are not in the log and must work without a quorum, so they
//! are checked only once.

use crate::{Node, command::Entry, planes::Command, reads, requests::Waiter};
use access::{Authorization, Resource};
use base::{Consistency, Demand};
use edge::{Reply, Request, ReviewAuthority, Unavailable};
use std::collections::BTreeMap;

/// The users of requests that have not been checked again yet.
#[derive(Default)]
pub(crate) struct Authorizations {
    /// Requests that a plane has neither proposed nor answered yet. The planes limit their number.
    open: BTreeMap<Waiter, Authorization>,
    /// Requests that wait for a linearizable read. `Reads` limits their number and their time.
    held: BTreeMap<Waiter, (Request, Authorization)>,
}

impl Authorizations {
    /// Keeps the user of a request until its proposal or its reply, however late that comes.
    fn begin(&mut self, waiter: Waiter, request: &Request, user: Authorization) {
        // The disk answers a backup, so the node never sees its end.
        if !matches!(request, Request::Backup) {
            self.open.insert(waiter, user);
        }
    }

    /// Takes the authorization of a request that is being proposed or answered.
    pub(crate) fn take(&mut self, waiter: Waiter) -> Option<Authorization> {
        self.open.remove(&waiter)
    }
}

impl Node {
    /// Handles a request that depends on the permissions of a user.
    pub(crate) fn user_request(&mut self, waiter: Waiter, request: Request, user: Authorization) {
        if starts_procedure(&request) {
            self.authorizations.held.insert(waiter, (request, user));
            self.step_reads(reads::Input::Read(waiter, Demand::AtLeast(Consistency::Linearizable)));
        } else {
            self.authorizations.begin(waiter, &request, user);
            self.request(waiter.to, waiter.id, request);
        }
    }

    /// Continues the request that has waited for this read, or else passes the reply to the reader.
    pub(crate) fn finish_read(&mut self, waiter: Waiter, reply: Reply) {
        let Waiter { to, id } = waiter;
        let Some((request, user)) = self.authorizations.held.remove(&waiter) else {
            return self.reply(to, id, reply);
        };
        let Reply::Fresh(freshness) = reply else { return self.reply(to, id, reply) };
        if freshness.level != Consistency::Linearizable {
            self.reply(to, id, Reply::Unavailable(Unavailable::NoLeader));
        } else if self.planes.access.view().still_allows(&user, || vec![Resource::Server]) {
            self.request(to, id, request);
        } else {
            self.reply(to, id, Reply::Unavailable(Unavailable::Revoked));
        }
    }

    /// The reply to a committed entry that must not take effect. This depends only on the
    /// replicated state.
    pub(crate) fn denial_of(&self, entry: &Entry) -> Option<Reply> {
        let access = self.planes.access.view();
        let login = entry.requester.authorization.as_ref();
        if login.is_some_and(|login| !access.still_allows(login, || written_by(&entry.command))) {
            return Some(Reply::Unavailable(Unavailable::Revoked));
        }
        let Command::Config(command) = &entry.command else { return None };
        let user = login.map(|login| &*login.user);
        let why = self.planes.config.admit(command, user, &ReviewAuthority(access)).err()?;
        Some(Reply::Config(config::Reply::Outcome(why.into())))
    }
}

fn starts_procedure(request: &Request) -> bool {
    use membership::Request::{FinalizeUpgrade, Remove, TransferLeader};
    matches!(
        request,
        Request::Shards(_) | Request::Cluster(Remove { .. } | TransferLeader(_) | FinalizeUpgrade)
    )
}

/// The resources that a command writes. `Resource::Server` stands for everything that only
/// administrators and the nodes themselves may do.
fn written_by(command: &Command) -> Vec<Resource> {
    match command {
        Command::Config(command) => written_configs(command),
        Command::Access(command) => vec![command.change.resource()],
        Command::Naming(command) => vec![written_service(command)],
        Command::Lock(command) => vec![written_lock(command)],
        Command::Cluster(_) | Command::Shards(_) | Command::Audit(_) | Command::Webhooks(_) => {
            vec![Resource::Server]
        }
    }
}

fn written_configs(command: &config::Command) -> Vec<Resource> {
    use config::{Command as C, ConfigKey, Review};
    let resource =
        |ConfigKey { namespace, group, data_id }| Resource::Config { namespace, group, data_id };
    match command {
        C::Write { write, .. } if write.review == Review::Direct => {
            if write.edits_history() {
                vec![Resource::Server]
            } else {
                write.keys().map(resource).collect()
            }
        }
        // `Config::admit` checks the permissions for these.
        C::Write { .. } | C::Decide { .. } => Vec::new(),
        C::Rollout(_) | C::History(_) => vec![Resource::Server],
    }
}

fn written_service(command: &naming::Command) -> Resource {
    use naming::Command as C;
    match command {
        C::Register { service, .. }
        | C::Deregister { service, .. }
        | C::CreateService { service, .. }
        | C::UpdateService { service, .. }
        | C::PatchService { service, .. }
        | C::RemoveService { service }
        | C::EditInstances { service, .. }
        | C::DeleteOverrides { service, .. }
        | C::UpdateCluster { service, .. }
        | C::SetHealth { service, .. } => {
            let naming::ServiceKey { namespace, group, name } = service.clone();
            Resource::Service { namespace, group, name }
        }
        C::Switch(_) => Resource::Server,
    }
}

fn written_lock(command: &lock::Command) -> Resource {
    use lock::Command as C;
    match command {
        C::Acquire { key, .. }
        | C::Renew { key, .. }
        | C::Release { key, .. }
        | C::Enter { key, .. }
        | C::Leave { key, .. }
        | C::KeepAlive { key, .. } => Resource::Lock(key.clone()),
        C::End { .. } | C::Abandon { .. } => Resource::Server,
    }
}
