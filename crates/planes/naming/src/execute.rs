//! Execution of requests on this node.

use crate::{
    ClientId, ClusterNames, Command, Edit, Instance, InstanceAddress, Naming, Output, Pattern,
    Refusal, Reply, Request, ServiceKey, ServiceKind, Subscriber,
    ephemeral::{beat_interval, default_beat_interval, key::RegistrationKey},
    replicated::propose,
};
use base::{ConnectionId, RequestId};
use journal::Kind;
use std::sync::Arc;

/// Number of instances of a refused batch that get an event. Clients repeat refused batches, and
/// must not displace other events.
const REFUSED_PER_BATCH: usize = 10;
/// Number of rows of a reply that cost about as much as one changed registration.
const ROWS_PER_ITEM: usize = 64;

/// What follows from a request that this node executed.
pub(crate) enum Execution {
    /// The reply is known.
    Reply(Reply),
    /// The request must go through the Raft log.
    Propose(Command),
    /// The reply follows when other nodes have replied, or when a list is rebuilt.
    Later,
}

impl From<Reply> for Execution {
    fn from(reply: Reply) -> Self {
        Self::Reply(reply)
    }
}

impl From<Command> for Execution {
    fn from(command: Command) -> Self {
        Self::Propose(command)
    }
}

/// Service and addresses of the instances that a request registers; `None` for other requests. For
/// a batch, only the first `REFUSED_PER_BATCH` instances are returned. The first address is
/// separate, because most requests have only one, and an empty vector needs no allocation.
fn registered_instances(
    request: &Request,
) -> Option<(ServiceKey, InstanceAddress, Vec<InstanceAddress>)> {
    let (service, instances) = request.registered()?;
    let (first, others) = instances.split_first()?;
    let others = others.iter().take(REFUSED_PER_BATCH - 1).map(InstanceAddress::of);
    Some((service.clone(), InstanceAddress::of(first), others.collect()))
}

impl Naming {
    /// Executes a request of a client, or forwards it to the responsible node.
    pub(crate) fn request(&mut self, from: ConnectionId, id: RequestId, request: Request) {
        let request = self.ignore_stale_beat(request);
        let forwarding = &mut self.peers.forwarding;
        let (context, ephemeral) = (&mut self.context, &mut self.ephemeral);
        if let Some(request) = forwarding.forward(context, ephemeral, from, id, request) {
            self.execute(from, id, request);
        }
    }

    /// Turns a full beat into a light beat (one without the instance data) shortly after a pause of
    /// the node. Such a beat may be old, so it must not register an instance.
    fn ignore_stale_beat(&self, request: Request) -> Request {
        match request {
            Request::Beat { client, service, full: Some(_), ip, port, cluster_name }
                if self.context.time.is_unsettled() =>
            {
                Request::Beat { client, service, full: None, ip, port, cluster_name }
            }
            request => request,
        }
    }

    /// Whether the request is a beat for a known instance, and therefore registers nothing.
    #[must_use]
    pub fn is_renewal(&self, request: &Request) -> bool {
        let Request::Beat { client, service, ip, port, cluster_name, .. } = request else {
            return false;
        };
        let key = self.key_of(client.clone(), service, ip.clone(), *port, cluster_name.clone());
        self.ephemeral.is_known(&key)
    }

    /// Executes a request and responds to it.
    pub(crate) fn execute(&mut self, from: ConnectionId, id: RequestId, request: Request) {
        let registered = registered_instances(&request);
        match self.execution(from, id, request) {
            Ok(Execution::Reply(reply)) => self.reply(from, id, reply),
            Ok(Execution::Propose(command)) => {
                self.publish_changed();
                self.context.output(Output::Propose { to: from, id, command });
            }
            Ok(Execution::Later) => {}
            Err(refusal) => {
                if let Some((service, first, others)) = registered {
                    let kind = Kind::Refused(refusal.to_string().into());
                    for address in std::iter::once(&first).chain(&others) {
                        self.context.instance_event(kind.clone(), &service, address);
                    }
                }
                self.reply(from, id, Reply::Refused(refusal));
            }
        }
    }

    /// Replies to a request. Changed views are published first, so a read after the reply sees the
    /// write.
    pub(crate) fn reply(&mut self, to: ConnectionId, id: RequestId, reply: Reply) {
        self.publish_changed();
        self.context.work_done += (reply.rows_count() / ROWS_PER_ITEM) as u64;
        self.context.output(Output::Reply { to, id, reply });
    }

    fn execution(
        &mut self,
        from: ConnectionId,
        id: RequestId,
        request: Request,
    ) -> Result<Execution, Refusal> {
        request.check_lengths(self.context.settings.metadata_chars_max)?;
        let (state, views) = (self.replicated.state(), &self.views);
        Ok(match request {
            Request::Register { client, service, instance } => {
                self.replace_registrations(client, &service, vec![instance])?.into()
            }
            Request::RegisterBatch { client, service, instances } => {
                self.replace_registrations(client, &service, instances)?.into()
            }
            Request::Deregister { client, service, ip, port, cluster_name } => {
                self.deregister(&self.key_of(client, &service, ip, port, cluster_name)).into()
            }
            Request::Beat { client, service, full, ip, port, cluster_name } => {
                self.beat(&self.key_of(client, &service, ip, port, cluster_name), full)?.into()
            }
            Request::Subscribe { service, clusters, subscriber } => {
                self.subscribe(from, &service, clusters, subscriber)?.into()
            }
            Request::Unsubscribe { service } => self.unsubscribe(from, &service).into(),
            Request::Watch { pattern } => self.watch(from, pattern)?.into(),
            Request::Unwatch { pattern } => self.unwatch(from, &pattern).into(),
            Request::CreateService { service, metadata } => {
                propose::create_service(views, service, metadata)?.into()
            }
            Request::UpdateService { service, metadata } => {
                propose::update_service(views, service, metadata)?.into()
            }
            Request::PatchService { service, protect_threshold, metadata } => {
                propose::patch_service(service, protect_threshold, metadata)?.into()
            }
            Request::RemoveService { service } => propose::remove_service(views, service)?.into(),
            Request::RegisterPersistent { service, instance } => {
                propose::register(state, views, service, instance)?.into()
            }
            Request::DeregisterPersistent { service, ip, port } => {
                propose::deregister(service, ip, port)?.into()
            }
            Request::EditInstances { service, addresses, edit } => {
                self.edit_instances(service, addresses, edit)?.into()
            }
            Request::UpdateCluster { service, cluster_name, settings } => {
                propose::update_cluster(service, cluster_name, settings)?.into()
            }
            Request::SetHealth { service, address, healthy } => {
                propose::set_health(service, address, healthy)?.into()
            }
            Request::Switch(switch) => propose::set_switch(switch)?.into(),
            Request::Clusters { service } => self.clusters(from, id, service)?,
            Request::Clients { after } => self.clients(after).into(),
            Request::PublishedBy { client, after } => self.published_by(&client, after)?.into(),
            Request::SubscribedBy { client } => self.subscribed_by(&client)?.into(),
            Request::PublishersOf { service } => self.publishers_of(&service).into(),
            Request::SubscribingClients { service } => self.subscribing_clients(&service).into(),
            Request::ResponsibleFor { client } => self.responsible_for(&client).into(),
            Request::CountSubscribers { services } => self.count_subscribers(&services).into(),
            Request::Providers { service, after } => self.providers(&service, after).into(),
            Request::Drains { cursor } => self.drains(cursor.as_ref()).into(),
            Request::Subscribers { service } => self.subscribers(&service).into(),
            Request::Digests { after } => self.digests(after.as_ref()).into(),
            Request::Digest { service } => self.digest(&service).into(),
            Request::Verify { after } => self.verify(from, id, after.as_ref())?,
            Request::Repair { peer } => self.repair(peer)?.into(),
            Request::Preserved { service, address } => self.preserved(&service, address).into(),
            Request::DeclareDead { node } => self.declare_dead(node)?.into(),
            Request::Count => Reply::Counts(self.counts()).into(),
        })
    }

    /// Key of a client's registration at this address. Reuses stored `Arc`s of the service and the
    /// client.
    fn key_of(
        &self,
        client: ClientId,
        service: &ServiceKey,
        ip: Arc<str>,
        port: u16,
        cluster_name: Arc<str>,
    ) -> RegistrationKey {
        RegistrationKey {
            service: self.views.shared_key(service),
            address: Arc::new(InstanceAddress { ip, port, cluster_name }),
            client: self.ephemeral.shared_client(client),
        }
    }

    fn edit_instances(
        &self,
        service: ServiceKey,
        addresses: Vec<InstanceAddress>,
        edit: Edit,
    ) -> Result<Command, Refusal> {
        let registry = (self.replicated.state(), &self.views, &self.ephemeral);
        let chars_max = self.context.settings.metadata_chars_max;
        propose::edit_instances(registry, service, addresses, edit, chars_max)
    }

    fn replace_registrations(
        &mut self,
        client: ClientId,
        service: &ServiceKey,
        instances: Vec<Instance>,
    ) -> Result<Reply, Refusal> {
        let client = self.ephemeral.shared_client(client);
        self.register(&client, service, instances)
    }

    /// Replaces all registrations of the client in the service.
    pub(crate) fn register(
        &mut self,
        client: &Arc<ClientId>,
        service: &ServiceKey,
        mut instances: Vec<Instance>,
    ) -> Result<Reply, Refusal> {
        if instances.iter().any(|instance| !instance.ephemeral) {
            return Err(Refusal::NotEphemeral);
        }
        let (shared, known) = self.views.find(service).unzip();
        if !instances.is_empty() {
            let state = self.replicated.state();
            propose::check_kind(state, known, service, ServiceKind::Ephemeral)?;
        }
        let context = &mut self.context;
        instances.iter_mut().for_each(|instance| context.pool.share(instance));
        let is_new = shared.is_none();
        let mut service = shared.cloned().unwrap_or_else(|| service.clone().into());
        let replacement =
            self.ephemeral.prepare_replacement(context, client, &service, instances)?;
        if is_new {
            service = self.views.intern(context.time.now(), self.ephemeral.clock(), &service);
        }
        self.ephemeral.replace(context, client, &service, replacement);
        // `intern` may have created the service. Publishing removes it again if it has no
        // instances.
        context.changes_of(service);
        Ok(Reply::Done)
    }

    pub(crate) fn deregister(&mut self, key: &RegistrationKey) -> Reply {
        self.ephemeral.deregister(&mut self.context, key);
        Reply::Done
    }

    /// Keeps an instance of an HTTP client alive. Registers an unknown instance if the beat
    /// contains it.
    pub(crate) fn beat(
        &mut self,
        key: &RegistrationKey,
        full: Option<Instance>,
    ) -> Result<Reply, Refusal> {
        if let Some(interval) = self.ephemeral.beat(&mut self.context, key) {
            return Ok(Reply::Beat { known: true, interval });
        }
        let Some(instance) = full else {
            let interval = default_beat_interval(&self.context);
            return Ok(Reply::Beat { known: false, interval });
        };
        let interval = beat_interval(&self.context, &instance);
        let instance = Instance { healthy: true, ..instance };
        self.register(&key.client, &key.service, vec![instance])?;
        Ok(Reply::Beat { known: true, interval })
    }

    fn subscribe(
        &mut self,
        from: ConnectionId,
        service: &ServiceKey,
        clusters: ClusterNames,
        subscriber: Subscriber,
    ) -> Result<Reply, Refusal> {
        let knows_others = self.ephemeral.registrations().knows_others();
        let (context, clock) = (&mut self.context, self.ephemeral.clock());
        self.views.subscribe(context, clock, from, service, clusters, subscriber)?;
        if knows_others {
            self.views.refresh_version(context, clock, from, service);
        }
        Ok(Reply::Done)
    }

    fn unsubscribe(&mut self, from: ConnectionId, service: &ServiceKey) -> Reply {
        self.views.unsubscribe(&mut self.context, from, service);
        Reply::Done
    }

    fn watch(&mut self, from: ConnectionId, pattern: Pattern) -> Result<Reply, Refusal> {
        self.views.watch(from, pattern)?;
        Ok(Reply::Done)
    }

    fn unwatch(&mut self, from: ConnectionId, pattern: &Pattern) -> Reply {
        self.views.unwatch(from, pattern);
        Reply::Done
    }

    /// Returns a page of checksums of all services after `after`.
    fn digests(&self, after: Option<&ServiceKey>) -> Reply {
        let (services, more) = self.views.digests(after, None);
        Reply::Digests { services, more }
    }
}
