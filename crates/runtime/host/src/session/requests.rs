//! Requests of sessions to the node and to the host.

use super::{Clients, authorization::vouches_for_user, clients::ClientsTask, slot::AnySlot};
use crate::{
    Auditor, CacheRequests, DenialLog, HostCounters, IdentityRequests, ReloadRequests, Settings,
    ViewStore, Work, WorkQueue,
    lanes::Lanes,
    limits,
    load::LoadHistory,
    random::Random,
    token_keys,
    wiring::{Components, Shared},
    work::{Candidate, Task, WorkOwner},
};
use access::{Authorization, ClientNetwork};
use base::{Limit, Now, RequestId};
use edge::{
    HostReply, HostRequest, IdentityError, IdentityRequest, Password, Reply, Request, SessionEvent,
    Unavailable, Views,
};
use node::Input;
use std::sync::Arc;

/// Passes each request of a session to the component that answers it.
pub(super) struct RequestRouter {
    bcrypt_cost: u32,

    work: Arc<WorkQueue>,
    clients: Arc<Clients>,
    reloads: Arc<ReloadRequests>,
    identity_requests: Arc<IdentityRequests>,
    cache_requests: Arc<CacheRequests>,
    load: Arc<LoadHistory>,
    denials: Arc<DenialLog>,
    auditor: Arc<Auditor>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    counters: Arc<HostCounters>,
    random: Arc<Random>,
}

impl RequestRouter {
    pub(super) fn new(settings: &Settings, shared: &Shared, components: &Components) -> Self {
        Self {
            bcrypt_cost: settings.bcrypt_cost,
            work: Arc::clone(&components.work),
            clients: Arc::clone(&components.clients),
            reloads: Arc::clone(&components.reloads),
            identity_requests: Arc::clone(&components.identity_requests),
            cache_requests: Arc::clone(&components.cache_requests),
            load: Arc::clone(&components.load),
            denials: Arc::clone(&components.denials),
            auditor: Arc::clone(&components.auditor),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            counters: Arc::clone(&shared.counters),
            random: Arc::clone(&shared.random),
        }
    }

    /// Passes a request to the node, or handles it in the host if it is a `Request::Host`. The
    /// session receives exactly one reply.
    pub(super) fn route(
        &self,
        now: Now,
        slot: &dyn AnySlot,
        id: RequestId,
        request: Request,
        authorization: Option<Authorization>,
        audit: Option<Box<audit::Event>>,
    ) {
        if let (Request::Naming(request), Some(login)) = (&request, &authorization) {
            self.views.http_users.record(&*self.views, request, &login.user);
        }
        let authorization = authorization.filter(|_| vouches_for_user(&self.views, &request));
        let mut audit = audit.map(|event| Box::new(self.auditor.identify(*event)));
        let is_answered_by_host = matches!(request, Request::Host(_) | Request::Backup);
        if let Some(event) = audit.take_if(|_| is_answered_by_host) {
            slot.audited().begin(id, *event);
        }
        match request {
            Request::Host(request) => self.request_host(now, slot, id, request),
            request => self.request_node(slot, id, request, authorization, audit),
        }
    }

    fn request_host(&self, now: Now, slot: &dyn AnySlot, id: RequestId, request: HostRequest) {
        let task = match request {
            HostRequest::Verify { user, password, hash } => {
                Task::Verify(Candidate { user, password: password.0, hash })
            }
            HostRequest::Inspect(bytes) => Task::Inspect(bytes),
            HostRequest::Pack(files) => Task::Pack(files),
            HostRequest::ReadBackup(backup) => Task::ReadBackup(backup),
            HostRequest::Compute(job) => Task::Job(job, Arc::clone(&self.views)),
            HostRequest::HeavyStep(step) => Task::Step(step, slot.connection().heavy_lane),
            HostRequest::Hash(password) => self.hash_task(password, None),
            HostRequest::Rehash { password, current } => self.hash_task(password, Some(current)),
            HostRequest::NewId => {
                let reply = HostReply::NewId(self.random.draw(uuid).into());
                return slot.post(SessionEvent::Reply { id, reply: reply.into() });
            }
            HostRequest::NewTokenKey => {
                let reply = HostReply::NewTokenKey(self.random.draw(token_keys::random));
                return slot.post(SessionEvent::Reply { id, reply: reply.into() });
            }
            HostRequest::Load => {
                let reply = HostReply::Load(self.load.minutes());
                return slot.post(SessionEvent::Reply { id, reply: reply.into() });
            }
            HostRequest::Reload => return self.reloads.push(slot.id(), id),
            HostRequest::Identity(request, client) => {
                return self.request_identity(now, slot, id, request, client);
            }
            HostRequest::Cache(request) => return self.cache_requests.push(slot, id, request),
            HostRequest::AnonymousClients => {
                let reply = HostReply::AnonymousClients(self.denials.anonymous_clients());
                return slot.post(SessionEvent::Reply { id, reply: reply.into() });
            }
            HostRequest::Clients { limit } => {
                let session = slot.id();
                return self.clients.queue(ClientsTask::List { session, id, limit });
            }
            HostRequest::FindClients(clients) => {
                let session = slot.id();
                return self.clients.queue(ClientsTask::Find { session, id, clients });
            }
            HostRequest::CloseClient(client) => {
                return self.clients.queue(ClientsTask::Close { session: slot.id(), id, client });
            }
            HostRequest::Move(clients) => {
                let session = slot.id();
                return self.clients.queue(ClientsTask::Move { session, id, clients });
            }
        };
        // If too many worker jobs of the client are queued, the request is rejected at once.
        let owner = WorkOwner::Sessions(vec![(slot.id(), id)]);
        let source = slot.connection().facts.source();
        if let Err(limit) = self.work.push(Some(source), Work { owner, task }) {
            self.overloaded(slot, id, limit);
        }
    }

    fn request_identity(
        &self,
        now: Now,
        slot: &dyn AnySlot,
        id: RequestId,
        request: IdentityRequest,
        client: ClientNetwork,
    ) {
        if !self.views.has_provider(request.provider()) {
            let error = IdentityError::Invalid("this node is not configured for single sign-on");
            slot.post(SessionEvent::Reply { id, reply: HostReply::Identity(Err(error)).into() });
        } else if let Err(limit) =
            self.identity_requests.push(now.instant, slot, id, request, client)
        {
            self.overloaded(slot, id, limit);
        }
    }

    fn hash_task(&self, password: Password, current: Option<Arc<str>>) -> Task {
        let mut salt = [0; 16];
        self.random.draw(|rng| rng.fill(&mut salt));
        Task::Hash { password: password.0, cost: self.bcrypt_cost, salt, current }
    }

    /// Queues a request for the node. If its lane is full, the request is rejected immediately,
    /// without taking the node's lock.
    fn request_node(
        &self,
        slot: &dyn AnySlot,
        id: RequestId,
        request: Request,
        authorization: Option<Authorization>,
        audit: Option<Box<audit::Event>>,
    ) {
        let input = Input::Request { from: slot.id(), id, request, authorization, audit };
        if self.lanes.try_push(input).is_err() {
            self.overloaded(slot, id, limits::LANE);
        }
    }

    fn overloaded(&self, slot: &dyn AnySlot, id: RequestId, limit: Limit) {
        self.counters.reject(limit);
        let reply = Reply::Unavailable(Unavailable::Overloaded);
        slot.post(SessionEvent::Reply { id, reply });
    }
}

/// A random UUID (RFC 9562, version 4).
fn uuid(rng: &mut base::Rng) -> String {
    let mut bytes = [0; 16];
    rng.fill(&mut bytes);
    uuid::Builder::from_random_bytes(bytes).into_uuid().to_string()
}

#[cfg(test)]
mod tests {
    use super::uuid;

    #[test]
    fn uuid_has_version_4_and_is_never_repeated() {
        let mut rng = base::Rng::from_seed([7; 32]);
        let (one, two) = (uuid(&mut rng), uuid(&mut rng));
        assert_ne!(one, two);
        let bytes = one.as_bytes();
        assert_eq!((bytes.len(), bytes[14]), (36, b'4'), "{one}");
        assert!(
            b"89ab".contains(&bytes[19]) && [8, 13, 18, 23].iter().all(|&at| bytes[at] == b'-')
        );
    }
}
