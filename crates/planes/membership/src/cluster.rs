//! State of the plane, with `step`, `poll` and `deadline`.

use crate::{
    Address, Applied, Body, Command, Effect, Error, Finding, Formation, Founder, Identity, Input,
    Introduction, LinkRefusal, Message, Output, Secret, Settings, View,
    admin::Transfer,
    bootstrap::{Action, Bootstrap},
    duplicate_identity::LastSeen,
    formation::ClusterId,
    introduction::describe_outdated,
    links::Links,
    membership::{Membership, RECONCILE_INTERVAL},
    non_voter::NON_VOTER_PROTOCOL,
    replicated_state::ReplicatedState,
    roll_call::RollCall,
    stalls::Stalls,
    strangers::{Stranger, Strangers},
    succession::Succession,
};
use base::{Duration, HybridTime, Instant, LogIndex, NodeId, Now, Rng};
use gossip::Gossip;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Maximum time that a leaving leader waits for its successor.
const HAND_OVER_TIME: Duration = Duration::from_secs(2);

/// Progress of a planned stop.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Leaving {
    /// Waits for the leadership transfer, until this deadline.
    Leads(Instant),
    /// Announces the departure by gossip.
    Goodbye,
    Gone,
}

/// A node that gossip lists as alive or suspect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AliveNode {
    pub(crate) generation: HybridTime,
    pub(crate) since: Instant,
}

/// The cluster plane of one node.
#[derive(Debug)]
pub struct Cluster {
    pub(crate) settings: Settings,
    pub(crate) rng: Rng,
    pub(crate) now: Now,
    pub(crate) started_at: Now,
    /// Last wall clock reading of each other member, with the instant of its arrival.
    pub(crate) clocks: BTreeMap<NodeId, Now>,
    pub(crate) me: Introduction,
    /// Identity record on disk.
    pub(crate) identity: Identity,
    /// Identity record to be persisted next.
    pub(crate) wanted: Identity,
    /// Identity record that is being written.
    writing: Option<Identity>,
    /// Reason to stop as soon as the new node id is on disk.
    halts: Option<String>,
    restored: bool,
    pub(crate) started: bool,
    pub(crate) bootstrap: Bootstrap,
    pub(crate) gossip: Option<Gossip>,
    pub(crate) links: Links,
    pub(crate) stalls: Stalls,
    pub(crate) strangers: Strangers,
    pub(crate) last_seen: BTreeMap<NodeId, LastSeen>,
    /// Live voters from which this node receives nothing, as published in its gossip record.
    pub(crate) unreachable: Vec<NodeId>,
    /// The last `Input::Announce`.
    pub(crate) announcement: Vec<u8>,
    pub(crate) duplicates: BTreeMap<NodeId, HybridTime>,
    /// Nodes reported as alive to the naming plane.
    pub(crate) alive: BTreeMap<NodeId, AliveNode>,
    pub(crate) replicated: ReplicatedState,
    pub(crate) membership: Membership,
    pub(crate) succession: Succession,
    pub(crate) transfers: Vec<Transfer>,
    pub(crate) roll_calls: Vec<RollCall>,
    pub(crate) roll_calls_started: u64,
    pub(crate) tokens_ended_at: Option<Instant>,
    reconcile_at: Instant,
    pub(crate) leaving: Option<Leaving>,
    pub(crate) view: Arc<View>,
    pub(crate) view_is_old: bool,
    pub(crate) links_are_old: bool,
    pub(crate) outputs: VecDeque<Output>,
}

impl Cluster {
    /// Creates the plane from its settings.
    ///
    /// # Errors
    /// If the settings contradict each other.
    pub fn new(
        settings: Settings,
        now: Now,
        generation: HybridTime,
        rng: Rng,
    ) -> Result<Self, Error> {
        settings.check()?;
        let identity = settings.identity.clone();
        let me = Introduction {
            node: identity.node,
            generation,
            cluster: identity.formation.cluster(),
            address: settings.advertise.clone(),
            protocols: settings.protocols,
            engine: identity.engine,
        };
        let founder = Founder { node: identity.node, address: Some(settings.advertise.clone()) };
        let formation = identity.formation.clone();
        let bootstrap =
            Bootstrap::new(now.instant, founder, formation, &settings.seeds, settings.expect)
                .with_founding(settings.founding)
                .with_abstention(settings.never_votes);
        let view = Arc::new(View::empty(me.clone(), identity.formation.clone()));
        // The secret is persisted, so a restart works without it in the settings.
        let secret = settings.secret.clone().or_else(|| identity.secret.clone());
        let wanted = Identity { secret, ..identity.clone() };
        let mut cluster = Self {
            settings,
            rng,
            now,
            started_at: now,
            clocks: BTreeMap::new(),
            me,
            wanted,
            identity,
            writing: None,
            halts: None,
            restored: false,
            started: false,
            bootstrap,
            gossip: None,
            links: Links::default(),
            stalls: Stalls::default(),
            strangers: Strangers::default(),
            last_seen: BTreeMap::new(),
            unreachable: Vec::new(),
            announcement: Vec::new(),
            duplicates: BTreeMap::new(),
            alive: BTreeMap::new(),
            replicated: ReplicatedState::default(),
            membership: Membership::default(),
            succession: Succession::default(),
            transfers: Vec::new(),
            roll_calls: Vec::new(),
            roll_calls_started: 0,
            tokens_ended_at: None,
            reconcile_at: now.instant,
            leaving: None,
            view,
            view_is_old: true,
            links_are_old: true,
            outputs: VecDeque::new(),
        };
        cluster.settle_formation();
        Ok(cluster)
    }

    /// Founds a cluster if the node needs no other for that, and persists any cluster that it has.
    fn settle_formation(&mut self) {
        let founds_alone = self.settings.is_alone() && self.settings.founding.may_found();
        if self.identity.formation == Formation::Fresh && founds_alone {
            self.found_alone();
        }
        if self.identity.formation != Formation::Fresh {
            self.persist();
        }
    }

    pub fn step(&mut self, now: Now, input: Input) {
        self.now = now;
        match input {
            Input::Restored => {
                self.restored = true;
                self.start_consensus();
            }
            Input::PeerUp { address, peer } => self.peer_up(address, peer),
            Input::PeerDown(node) => self.peer_down(node),
            Input::PeerRefused { address, why } => self.peer_refused(address, why),
            Input::PeerCertificateExpired(at) => self.record_expired_certificate(&at),
            Input::MemberExpected { by } => {
                self.record_stranger(&by.to_string(), Stranger::ExpectsMember);
            }
            Input::Peer { from, message } => self.peer_message(from, message),
            Input::Activity { node, lane } => {
                self.record_activity(node, lane);
                self.continue_roll_calls();
            }
            Input::SecretReceived(secret) => self.secret_received(secret),
            Input::TokenUsed { token, node } => self.token_used(token, node),
            Input::IdentityKept => self.persisted(),
            Input::Leader { leader, is_self } => self.leader_changed(leader, is_self),
            Input::Members { voters, learners, is_joint } => {
                self.membership.is_joint = is_joint;
                self.members_changed(voters, learners);
            }
            Input::Applied(index) => self.membership.applied = index,
            Input::Request { from, id, request } => self.request(from, id, request),
            Input::Restore(rows) => self.restore(&rows),
            Input::Reset => self.replicated.reset(),
            Input::ServingPeers(peers) => self.membership.serving = peers,
            Input::YieldCache => self.yield_cache(),
            Input::CacheSettingsAccepted => self.accept_cache_settings(),
            Input::Fitness(fitness) => self.set_fitness(fitness),
            Input::Announce(bytes) => self.announce(bytes),
            Input::Leave => self.leave(),
            Input::Wake => self.wake(),
        }
    }

    /// Next output to carry out, if any.
    pub fn poll(&mut self) -> Option<Output> {
        if self.outputs.is_empty() {
            if std::mem::take(&mut self.links_are_old) {
                self.refresh_links();
            }
            self.refresh_view();
        }
        self.outputs.pop_front()
    }

    /// Time at which `Input::Wake` is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let hand_over = match self.leaving {
            Some(Leaving::Leads(until)) => Some(until),
            Some(Leaving::Goodbye | Leaving::Gone) | None => None,
        };
        [
            self.bootstrap.deadline(),
            self.gossip.as_ref().and_then(Gossip::deadline),
            self.needs_reconcile().then_some(self.reconcile_at),
            self.strangers.deadline(),
            self.transfers_deadline(),
            self.roll_calls_deadline(),
            hand_over,
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Applies a committed command. The result depends only on the replicated state and the
    /// command.
    pub fn apply(&mut self, _index: LogIndex, command: &Command) -> Applied {
        let applied = self.replicated.apply(command);
        self.view_is_old = true;
        self.links_are_old = true;
        if let Command::Remove(node) = command
            && self.is_removed(*node)
        {
            self.send(*node, Body::Removed);
            self.check_own_removal();
        }
        self.reconcile_members();
        applied
    }

    /// The introduction that this node sends on every new link.
    #[must_use]
    pub fn introduction(&self) -> &Introduction {
        &self.me
    }

    /// The published view.
    #[must_use]
    pub fn view(&self) -> &Arc<View> {
        &self.view
    }

    /// Smoothed round-trip times to other members, as far as they are known.
    pub fn round_trips(&self) -> impl Iterator<Item = (NodeId, Duration)> {
        self.gossip.iter().flat_map(Gossip::round_trips)
    }

    /// The secret by which members authenticate to each other.
    pub(crate) fn secret(&self) -> Option<&Secret> {
        self.settings.secret.as_ref().or(self.identity.secret.as_ref())
    }

    fn wake(&mut self) {
        let actions = self.bootstrap.wake(self.now.instant);
        self.run(actions);
        self.gossip_step(gossip::Input::Wake);
        self.update_reachability();
        self.update_stalls();
        self.review_succession();
        self.end_transfers();
        self.continue_roll_calls();
        self.continue_leaving();
        self.expire_strangers();
        if self.reconcile_at <= self.now.instant {
            self.reconcile_at = self.now.instant.after(RECONCILE_INTERVAL);
            // A newcomer that has stopped is no longer dialed.
            self.links_are_old = true;
            self.request_join();
            self.reconcile_members();
            self.reconcile_cache();
            self.reconcile_name();
            self.end_spent_tokens();
        }
    }

    fn peer_up(&mut self, address: Address, peer: Introduction) {
        let (node, generation) = (peer.node, peer.generation);
        let actions = self.bootstrap.linked(self.now.instant, &address, &peer);
        let contact = peer.address.clone();
        self.strangers.remove(address.as_str());
        self.strangers.remove(contact.as_str());
        // An older release does not report the version in use, which is at most its own.
        if peer.cluster.is_some() && peer.protocols.max < NON_VOTER_PROTOCOL {
            self.protocol_reported(node, &contact, peer.protocols.max);
        }
        self.links.opened(address, peer);
        self.record_generation(node, generation);
        self.run(actions);
        if self.alive.get(&node).is_none_or(|known| known.generation != generation) {
            self.contact(contact);
        }
        self.request_join();
        self.links_are_old = true;
        self.view_is_old = true;
    }

    fn peer_down(&mut self, node: NodeId) {
        self.links.up.remove(&node);
        self.bootstrap.unlinked(node);
        self.links_are_old = true;
        self.view_is_old = true;
    }

    fn peer_refused(&mut self, address: Address, why: LinkRefusal) {
        match why {
            LinkRefusal::Itself => {
                self.links_are_old = true;
                self.view_is_old = true;
            }
            LinkRefusal::Removed => self.halt_as_removed(),
            LinkRefusal::DuplicateIdentity => self.halt_as_copy(),
            LinkRefusal::OtherCluster => {
                self.record_stranger(address.as_str(), Stranger::OtherCluster);
            }
            LinkRefusal::OtherLabel => self.record_stranger(address.as_str(), Stranger::OtherLabel),
            LinkRefusal::UnknownKey => {
                self.record_stranger(address.as_str(), Stranger::RefusesKey);
            }
            LinkRefusal::OtherEngine(one, another) => {
                let own = self.me.engine;
                let other = if one == own { another } else { one };
                self.record_stranger(address.as_str(), Stranger::OtherEngine { own, other });
            }
            LinkRefusal::Outdated { node, reads, needs } => {
                let problem = describe_outdated(&self.replicated.names.of(node), reads, needs);
                self.log_warning(format!("no link to the node at {address}: {problem}"));
            }
        }
        self.links.refused(address, why);
    }

    fn peer_message(&mut self, from: NodeId, message: Message) {
        let Message { generation, address, body, sent_ms } = message;
        if self.is_removed(from) {
            return self.send(from, Body::Removed);
        }
        self.record_generation(from, generation);
        self.note_address(from, &address);
        if let Some(sent_ms) = sent_ms {
            self.record_clock(from, sent_ms);
        }
        match body {
            Body::Gossip(message) => {
                self.gossip_step(gossip::Input::Received { from: address, message });
            }
            Body::Forming(forming) => {
                if forming.abstains() && forming.formation == Formation::Fresh {
                    self.report_protocol(from);
                }
                let actions = self.bootstrap.received(self.now.instant, from, &address, forming);
                self.links_are_old = true;
                self.run(actions);
            }
            Body::Join { applied } => self.join_requested(from, applied),
            Body::TransferLeader(next) => self.transfer_requested(next),
            Body::Removed => self.halt_as_removed(),
            Body::DuplicateIdentity { copy } => self.duplicate_reported(copy),
            Body::RollCall(call) => self.send(from, Body::Present(call)),
            Body::Present(call) => self.record_presence(from, generation, call),
            Body::ProtocolInUse(protocol) => self.protocol_reported(from, &address, protocol),
        }
    }

    pub(crate) fn run(&mut self, actions: Vec<Action>) {
        // Every step of the bootstrap can change the finding.
        self.view_is_old |= self.settings.founding.is_survey;
        for action in actions {
            match action {
                Action::Persist(formation) => {
                    self.wanted.formation = formation;
                    self.persist();
                }
                Action::Send(to) => self.send(to, Body::Forming(self.bootstrap.message())),
                Action::GiveUp(why) => {
                    // 32 bits suffice to distinguish the nodes of a cluster, and operators can read
                    // such an id aloud.
                    let node = NodeId(1 + self.rng.below(u64::from(u32::MAX)));
                    let secret = self.wanted.secret.clone();
                    self.wanted = Identity { secret, ..Identity::fresh(node) };
                    self.halts = Some(why);
                    self.persist();
                }
            }
        }
    }

    pub(crate) fn finding(&self) -> Option<Finding> {
        let others: BTreeSet<&Address> =
            self.settings.seeds.iter().filter(|seed| !self.is_own_address(seed)).collect();
        self.bootstrap.finding(self.now.instant, others.len())
    }

    fn found_alone(&mut self) {
        let address = Some(self.settings.advertise.clone());
        let founders = vec![Founder { node: self.me.node, address }];
        let cluster = ClusterId::random(&mut self.rng);
        self.wanted.formation = Formation::Formed { cluster, founders };
        self.persist();
    }

    fn secret_received(&mut self, secret: Secret) {
        if self.settings.secret.is_none() {
            self.wanted.secret = Some(secret);
            self.persist();
        }
    }

    /// Persists the wanted identity record. Only one write is in progress at a time.
    pub(crate) fn persist(&mut self) {
        if self.writing.is_none() && self.wanted != self.identity {
            self.writing = Some(self.wanted.clone());
            self.outputs.push_back(Output::Effect(Effect::KeepIdentity(self.wanted.clone())));
        }
    }

    fn persisted(&mut self) {
        let Some(written) = self.writing.take() else { return };
        if written.node != self.me.node {
            let why = self.halts.take().unwrap_or_else(|| "this node took a new id".to_owned());
            self.outputs.push_back(Output::Effect(Effect::Restart(why)));
            return;
        }
        let formed = written.formation != self.identity.formation;
        self.identity = written;
        self.view_is_old = true;
        self.persist();
        if formed {
            self.me.cluster = self.identity.formation.cluster();
            let actions = self.bootstrap.persisted(self.now.instant, &self.identity.formation);
            self.run(actions);
            self.start_consensus();
        }
    }

    /// Starts consensus and gossip, once the state tables are restored and the node belongs to a
    /// cluster.
    fn start_consensus(&mut self) {
        if self.started || !self.restored {
            return;
        }
        let (cluster, voters) = match &self.identity.formation {
            Formation::Formed { cluster, founders } => {
                (*cluster, founders.iter().map(|founder| founder.node).collect())
            }
            Formation::Joining { cluster } => (*cluster, Vec::new()),
            Formation::Fresh | Formation::Adopted { .. } => return,
        };
        self.started = true;
        self.strangers.remove_all(Stranger::NotFinalized);
        self.outputs.push_back(Output::Effect(Effect::StartConsensus { voters }));
        self.start_gossip(cluster);
        self.request_join();
    }

    fn restore(&mut self, rows: &[base::Row]) {
        for row in rows {
            if let Err(error) = self.replicated.restore(row) {
                self.outputs.push_back(Output::Halt(error.to_string()));
                return;
            }
        }
        let (needs, reads) = (self.replicated.protocol, self.me.protocols.max);
        if needs > reads {
            self.outputs.push_back(Output::Halt(format!(
                "the cluster uses protocol version {needs}, and this build reads only up to {reads}: start the build that wrote the data, or a newer one"
            )));
            return;
        }
        self.view_is_old = true;
    }

    fn leave(&mut self) {
        if self.leaving.is_none() {
            self.leaving = Some(Leaving::Leads(self.now.instant.after(HAND_OVER_TIME)));
            if self.membership.leads
                && let Some(next) = self.successor()
            {
                self.outputs.push_back(Output::Effect(Effect::TransferLeader(next)));
            }
            self.continue_leaving();
        }
    }

    /// Announces the departure once another node leads, no successor exists, or the transfer takes
    /// too long.
    pub(crate) fn continue_leaving(&mut self) {
        let Some(Leaving::Leads(until)) = self.leaving else { return };
        let waits = self.membership.leads && self.successor().is_some();
        if waits && self.now.instant < until {
            return;
        }
        self.leaving = Some(Leaving::Goodbye);
        if self.gossip.is_some() {
            self.gossip_step(gossip::Input::Leave);
        } else {
            self.left();
        }
    }

    pub(crate) fn left(&mut self) {
        if matches!(self.leaving, Some(Leaving::Goodbye)) {
            self.leaving = Some(Leaving::Gone);
            self.outputs.push_back(Output::Effect(Effect::Left));
        }
    }
}
