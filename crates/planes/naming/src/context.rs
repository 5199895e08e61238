//! Shared by all parts of the registry: settings, time, the other nodes, and the outputs of the
//! current step.

use crate::{
    Effect, InstanceAddress, InstanceList, Output, PeerMessage, RegistrationKey, ServiceKey,
    Settings, Switches, ViewUpdate,
    metadata_pool::MetadataPool,
    nodes::Nodes,
    peers::PeerBody,
    preservation::{mass_loss::MassLoss, silences::Silences},
    service_ref::ServiceRef,
    time::Time,
};
use base::{NodeId, Now};
use journal::{Kind, Subject};
use plane::WorkBudget;
use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::Arc,
};

/// Settings, time, nodes and outputs, passed to each part of the registry.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) settings: Settings,
    /// Current switches, as published to readers.
    pub(crate) switches: Switches,
    pub(crate) time: Time,
    pub(crate) nodes: Nodes,
    pub(crate) silences: Silences,
    pub(crate) mass_loss: MassLoss,
    pub(crate) pool: MetadataPool,
    pub(crate) budget: WorkBudget,
    /// See [`crate::Naming::work_done`].
    pub(crate) work_done: u64,
    /// Whether a deregistration is among the changes that are not published yet.
    pub(crate) has_deregistration: bool,
    /// Services that changed since they were last published.
    changes: BTreeMap<ServiceRef, ServiceChanges>,
    outputs: VecDeque<Output>,
}

/// Changes of a service since it was last published.
#[derive(Debug, Default)]
pub(crate) struct ServiceChanges {
    pub(crate) addresses: Vec<Arc<InstanceAddress>>,
    /// Whether registrations changed, not only the replicated state.
    pub(crate) registrations: bool,
    /// Address from which on the list must be built anew. This can take several steps.
    pub(crate) rebuild_from: Option<Arc<InstanceAddress>>,
    /// A complete list that replaces the published one, before `addresses` are updated.
    pub(crate) draft: Option<InstanceList>,
}

impl Context {
    pub(crate) fn new(settings: Settings, now: Now, node: NodeId) -> Self {
        Self {
            budget: WorkBudget::new(settings.work_per_wake),
            silences: Silences::new(&settings),
            mass_loss: MassLoss::new(&settings),
            settings,
            switches: Switches::default(),
            time: Time::new(now),
            nodes: Nodes::new(node),
            pool: MetadataPool::default(),
            work_done: 0,
            has_deregistration: false,
            changes: BTreeMap::new(),
            outputs: VecDeque::new(),
        }
    }

    /// Marks a service for publishing, and returns its changes.
    pub(crate) fn changes_of(&mut self, service: ServiceRef) -> &mut ServiceChanges {
        self.changes.entry(service).or_default()
    }

    /// Marks the address of a registration for publishing, and its service for the warm-start
    /// snapshot.
    pub(crate) fn registration_changed(&mut self, key: RegistrationKey) {
        let changes = self.changes_of(key.service);
        changes.addresses.push(key.address);
        changes.registrations = true;
    }

    /// The next service to publish.
    pub(crate) fn next_changed(&self) -> Option<ServiceRef> {
        self.changes.keys().next().cloned()
    }

    pub(crate) fn take_changes(&mut self, service: &ServiceRef) -> ServiceChanges {
        self.changes.remove(service).unwrap_or_default()
    }

    pub(crate) fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub(crate) fn effect(&mut self, effect: Effect) {
        self.output(Output::Effect(effect));
    }

    pub(crate) fn update_view(&mut self, view: ViewUpdate) {
        self.output(Output::Publish(view));
    }

    pub(crate) fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn send(&mut self, to: NodeId, body: PeerBody) {
        self.effect(Effect::Peer { to, message: PeerMessage(body) });
    }

    pub(crate) fn service_event(&mut self, kind: Kind, service: &ServiceKey) {
        let namespace = service.namespace.clone();
        let subject = Subject::Service { namespace, service: service.grouped_name().into() };
        self.output(Output::Event(kind, subject));
    }

    pub(crate) fn instance_event(
        &mut self,
        kind: Kind,
        service: &ServiceKey,
        address: &InstanceAddress,
    ) {
        let subject = Subject::Instance {
            namespace: service.namespace.clone(),
            service: service.grouped_name().into(),
            address: format!("{}:{}", address.ip, address.port).into(),
        };
        self.output(Output::Event(kind, subject));
    }

    /// Reports a message that was ignored, because no correct node sends it.
    pub(crate) fn invalid_message(&mut self, from: NodeId, why: impl fmt::Display) {
        let why = format!("ignored an invalid message from {from}: {why}");
        self.output(Output::Event(Kind::Refused(why.into()), Subject::Node));
    }
}
