//! The registry of one node: passes each input to the parts that need it, and publishes the
//! changes.

use crate::{
    Applied, Command, Counts, Input, InstanceList, Outcome, Output, ServiceKey, ServiceView,
    Settings,
    context::Context,
    ephemeral::{Ephemeral, Source},
    health_check::HealthChecks,
    peers::Peers,
    rebuild::Rebuild,
    replicated::Replicated,
    view::Views,
    warm_start::{WarmStart, warm_start_high_water},
};
use base::{ConnectionId, HybridClock, HybridTime, Instant, LogIndex, NodeId, Now};
use std::{collections::BTreeMap, sync::Arc};

/// The registry of one node.
#[derive(Debug)]
pub struct Naming {
    /// Settings, time and outputs, shared by all parts.
    pub(crate) context: Context,
    /// Registrations of clients, with their connections and beats.
    pub(crate) ephemeral: Ephemeral,
    /// Persistent instances and everything that operators set, from the Raft log.
    pub(crate) replicated: Replicated,
    /// Health checks of persistent instances.
    pub(crate) health_checks: HealthChecks,
    /// Service lists, subscriptions and pushes.
    pub(crate) views: Views,
    /// Forwarding, comparison with other nodes, and the handoff at a stop.
    pub(crate) peers: Peers,
    /// The service lists on disk.
    pub(crate) warm_start: WarmStart,
    /// Progress of building lists anew.
    pub(crate) rebuild: Rebuild,
    /// Index of the background job with which the next wake-up begins.
    pub(crate) next_job: usize,
    /// Unpublished lists during the switch to a Raft snapshot.
    pub(crate) drafts: BTreeMap<ServiceKey, InstanceList>,
}

impl Naming {
    /// Creates an empty registry. `clock` must be ahead of every time that an earlier generation of
    /// the node may have issued (see [`warm_start_high_water`]).
    #[must_use]
    pub fn new(settings: Settings, now: Now, node: NodeId, clock: HybridClock) -> Self {
        let generation = clock.last();
        Self {
            context: Context::new(settings, now, node),
            health_checks: HealthChecks::new(now, node, clock.clone()),
            ephemeral: Ephemeral::new(now, node, clock),
            replicated: Replicated::default(),
            views: Views::default(),
            peers: Peers::new(now.instant, generation),
            warm_start: WarmStart::default(),
            rebuild: Rebuild::default(),
            next_job: 0,
            drafts: BTreeMap::new(),
        }
    }

    /// Processes one input.
    pub fn step(&mut self, now: Now, input: Input) {
        let deadline = self.deadline();
        self.context.time.advance(now, deadline);
        match input {
            Input::Opened(id) => self.open(id),
            Input::Closed(id) => self.close(id),
            Input::Activity(id) => self.ephemeral.record_activity(&self.context, id),
            Input::Acknowledged { connection, service, version } => {
                self.views.acknowledge(connection, &service, version);
            }
            Input::Request { from, id, request } => self.request(from, id, request),
            Input::Checked { id, healthy } => {
                let state = self.replicated.state();
                self.health_checks.complete(&mut self.context, state, id, healthy);
            }
            Input::WarmStart(pieces) => self.restore_warm_start(pieces),
            Input::WarmStartBroken => self.warm_start.rewrite(&self.context),
            Input::Restore(piece) => self.replicated.restore(&mut self.context, &piece),
            Input::Reset => self.replicated.begin_restore(),
            Input::Restored => self.end_restore(),
            Input::PeerUp(peer) => self.peer_up(peer),
            Input::PeerServes(peer) => self.peer_serves(peer),
            Input::PeerDown(peer) => self.peer_down(peer),
            Input::PeerEnded(peer) => self.context.silences.ended(peer),
            Input::Members(members) => self.context.silences.set_members(now.instant, &members),
            Input::Voters(voters) => self.context.nodes.voters = voters,
            Input::Peer { from, message } => self.receive(from, message),
            Input::NodeAlive { node, generation } => self.node_alive(node, generation),
            Input::NodeGone { node, last_seen } => self.node_gone(node, last_seen),
            Input::Moving(id) => self.ephemeral.set_moving(&self.context, id),
            Input::SlowClient(id) => self.ephemeral.set_slow(id),
            Input::Compared(comparison) => self.compared(comparison),
            Input::Leave => self.leave(),
            Input::Wake => self.wake(),
        }
        self.review_silences();
        self.review_losses();
        self.publish_changed();
        self.review_catch_up();
    }

    /// Returns the next output. The caller must execute outputs in this order.
    pub fn poll(&mut self) -> Option<Output> {
        self.context.next_output()
    }

    /// Latest time for the next `Wake`.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let context = &self.context;
        // During a restore, pushes wait for the complete lists.
        let push = if self.is_restoring() { None } else { self.views.push_deadline(context) };
        let is_busy = self.rebuild.is_running() || self.is_switching();
        let deadlines = [
            self.ephemeral.deadline(context),
            // Timers that have waited for a switch are due now. Their old times would look like a
            // pause of the node.
            self.replicated.deadline().map(|at| at.max(context.time.instant())),
            self.health_checks.deadline(context),
            self.views.deadline(context),
            push,
            self.peers.deadline(),
            context.silences.deadline(),
            self.warm_start.deadline(context),
            is_busy.then(|| context.time.instant()),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Applies an entry of the Raft log. The caller must execute the outputs before it reports the
    /// outcome.
    pub fn apply(&mut self, index: LogIndex, command: Command) -> Applied {
        self.end_restore();
        let removed = if let Command::RemoveService { service } = &command {
            Some(service.clone())
        } else {
            None
        };
        if let Command::SetHealth { service, address, .. } = &command
            && self.rebuild.is_unfinished(service)
        {
            // The list may still show the result of a check, even if the command changes no state.
            self.context.changes_of(service.clone().into()).addresses.push(address.clone().into());
        }
        let newcomer = self.replicated.state().newcomer_of(&command);
        let applied = self.replicated.apply(&mut self.context, index, command);
        if let Some((service, address)) = newcomer
            && applied.outcome == Outcome::Done
        {
            let service = self.views.shared_key(&service);
            self.ephemeral.note_persistent(&self.context, service, address.into(), Source::Log);
        }
        if let Some(service) = removed
            && applied.outcome == Outcome::Done
        {
            self.views.retire_empty(&mut self.context, &service);
        }
        self.publish_changed();
        applied
    }

    /// Newest view of a service, if it is listed.
    #[must_use]
    pub fn service(&self, key: &ServiceKey) -> Option<&Arc<ServiceView>> {
        self.views.get(key).filter(|service| service.is_listed).map(|service| &service.view)
    }

    /// The settings of a service in the replicated state, if it has any.
    #[must_use]
    pub fn stored_settings(&self, key: &ServiceKey) -> Option<&crate::ServiceMetadata> {
        self.replicated.state().get(key)?.metadata.as_deref()
    }

    /// Whether a warm-start snapshot is still being restored. Until then services may look smaller
    /// than they are, nothing is pushed, and the node should not report that it is ready.
    #[must_use]
    pub fn is_restoring(&self) -> bool {
        self.warm_start.is_restoring()
    }

    /// The greatest hybrid time issued so far, for versions of views and records.
    pub fn clock_high_water(&mut self) -> HybridTime {
        self.ephemeral.clock().last().max(self.health_checks.clock().last())
    }

    /// The hybrid clock that issues the versions of views and registrations. Events that must be
    /// ordered with them use it too.
    pub fn clock(&mut self) -> &mut HybridClock {
        self.ephemeral.clock()
    }

    /// Stamps an outgoing message with the hybrid clock. The stamp is later than all versions
    /// issued so far.
    pub fn stamp(&mut self, now: Now) -> HybridTime {
        let statuses = self.health_checks.clock().last();
        let clock = self.ephemeral.clock();
        clock.raise(statuses);
        clock.tick(now)
    }

    /// Moves the hybrid clocks past the stamp of a peer's message, so that later views and records
    /// have greater versions. Returns false if the stamp is too far ahead
    /// ([`HybridClock::observe`]).
    pub fn observe(&mut self, now: Now, at: HybridTime) -> bool {
        self.health_checks.clock().observe(now, at);
        self.ephemeral.clock().observe(now, at)
    }

    /// The time when the registrations of a linked peer last matched those of this node, and the
    /// number of records not yet sent to it.
    #[must_use]
    pub fn replication_status(&self, peer: NodeId) -> (Option<Instant>, usize) {
        let registrations = self.ephemeral.registrations();
        let agreed_at = registrations.agreed_at(peer);
        let agreed_at = agreed_at.map(|at| self.context.time.on_real_clock(at));
        (agreed_at, registrations.unsent_count(peer))
    }

    /// Number of persistent instances that fail the health checks of this node, but pass those of
    /// another.
    #[must_use]
    pub fn unreachable_instances(&self) -> usize {
        self.health_checks.overruled_count()
    }

    /// Work since the start, in the items of a [`plane::WorkBudget`]: registrations that were
    /// written, renewed or removed, and the rows of replies.
    #[must_use]
    pub fn work_done(&self) -> u64 {
        self.context.work_done
    }

    /// Number of forwarded requests that wait for a reply.
    #[must_use]
    pub fn forwards_pending(&self) -> usize {
        self.peers.forwarding.pending_count()
    }

    /// Numbers of services, instances, subscriptions and clients on this node.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let connection_clients = self.ephemeral.connections_count();
        let address_clients = self.ephemeral.by_client().http_clients_count();
        let persistent_clients = self.replicated.state().clients_count();
        let clients = connection_clients + address_clients + persistent_clients;
        let owned_count = self.ephemeral.registrations().owned_count();
        Counts {
            services: self.views.listed_count(),
            instances: self.views.instances_count(),
            responsible_instances: owned_count
                + self.replicated.state().instances_count.total() as usize,
            subscriptions: self.views.subscriptions_count(),
            clients,
            connection_clients,
            address_clients,
            persistent_clients,
            responsible_clients: connection_clients
                + self.ephemeral.by_client().own_http_clients_count()
                + persistent_clients,
        }
    }

    fn open(&mut self, id: ConnectionId) {
        let opened_at = self.ephemeral.clock().tick(self.context.time.now()).unix_ms();
        self.views.open(id, opened_at);
        self.ephemeral.open(id);
    }

    fn close(&mut self, id: ConnectionId) {
        self.views.close(&mut self.context, id);
        self.ephemeral.close(&mut self.context, id);
    }

    fn restore_warm_start(&mut self, pieces: Vec<Vec<u8>>) {
        let Some(high_water) = warm_start_high_water(&pieces) else { return };
        // A second snapshot during a restore is ignored, because a node has only one.
        if !self.is_restoring() {
            self.ephemeral.clock().raise(high_water);
            self.health_checks.clock().raise(high_water);
            self.warm_start.begin_restore(&mut self.context, pieces, high_water);
            self.warm_start.restore_piece(&mut self.context, &mut self.views, &mut self.ephemeral);
        }
    }

    fn wake(&mut self) {
        self.ephemeral.step(&mut self.context, distro::Input::Wake);
        self.health_checks.step(&mut self.context, distro::Input::Wake);
        self.publish_changed();
        self.expire_verifications();
        self.run_jobs();
        self.continue_leaving();
    }
}
