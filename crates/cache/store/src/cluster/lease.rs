//! What clients see while the map names this store as primary, but it has no lease.
//!
//! Another store may take over at any moment, and this one would not learn of its writes. So
//! client-side caches are invalidated at once. Commands wait for [`LEASE_WAIT`], because most gaps
//! are short. After that, they are rejected, and blocked clients are released.
//!
//! Clients of the primary endpoint never see such a rejection. Their connections close instead, as
//! they do when the role ends.

use super::{
    ClusterView, Member, Redirect, loaded::KeyOrigin, member::Authority, single::close_data_clients,
};
use crate::{
    clients::Clients,
    config_file::Config,
    pause::{Pause, PauseSource, Pauses},
    replication::Replication,
    role::RoleState,
    scripts::Scripts,
    session::Relayed,
    state::StoreState,
    tracking::Tracking,
};
use base::{Duration, Instant};
use keyspace::{ClientId, CommandError, Keyspace};
use shards::Leading;

/// Commands wait this long for a lease, before they are rejected.
pub(super) const LEASE_WAIT: Duration = Duration::from_secs(1);

/// The wait for a lease, or for the successor after a handover.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Wait {
    #[default]
    None,
    Until(Instant),
    Expired,
}

/// The progress of a primary that passes its shard to a successor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Handover {
    #[default]
    None,
    /// It still leads, and lets the successor catch up.
    HoldingWrites,
    /// It no longer leads, and has not reached its successor yet.
    AwaitingSuccessor,
}

impl Handover {
    fn next(self, leading: Option<&Leading>) -> Self {
        match (leading, self) {
            (Some(leading), _) if leading.holds_writes => Self::HoldingWrites,
            (Some(_), _) | (None, Self::None) => Self::None,
            (None, Self::HoldingWrites | Self::AwaitingSuccessor) => Self::AwaitingSuccessor,
        }
    }
}

/// Notices the gaps in which no primary may serve.
#[derive(Default)]
pub(super) struct LeaseWatch {
    wait: Wait,
    handover: Handover,
    /// Whether clients of the primary endpoint may be connected.
    has_relayed: bool,
}

impl Member {
    /// Whether this store owns slots, and has stopped waiting for their lease.
    pub(super) fn has_lost_lease(&self) -> bool {
        self.view.slots_len > 0
            && self.shard().is_some_and(|shard| shard.lease.wait == Wait::Expired)
    }
}

/// The lease of a shard, with the components that its start and end affect.
pub(crate) struct LeaseHandler<'a> {
    watch: &'a mut LeaseWatch,
    keys: &'a mut KeyOrigin,
    view: &'a ClusterView,
    is_standalone: bool,
    role: &'a RoleState,
    config: &'a Config,
    scripts: &'a Scripts,
    replication: &'a mut Replication,
    keyspace: &'a mut Keyspace,
    pauses: &'a mut Pauses,
    clients: &'a mut Clients,
    tracking: &'a mut Tracking,
    now: Instant,
}

impl StoreState {
    /// `None` unless the store obeys its node.
    pub fn lease_handler(&mut self) -> Option<LeaseHandler<'_>> {
        let member = self.cluster.member.as_mut()?;
        let Authority::Node(shard) = &mut member.authority else { return None };
        Some(LeaseHandler {
            watch: &mut shard.lease,
            keys: &mut shard.keys,
            view: &member.view,
            is_standalone: member.is_standalone,
            role: &self.role,
            config: &self.config,
            scripts: &self.scripts,
            replication: &mut self.replication,
            keyspace: &mut self.keyspace,
            pauses: &mut self.pauses,
            clients: &mut self.clients,
            tracking: &mut self.tracking,
            now: self.now.instant,
        })
    }

    /// Must be called when time has passed, or the link to the primary has made progress.
    pub fn check_lease(&mut self) {
        if let Some(mut lease) = self.lease_handler() {
            lease.check();
        }
    }
}

impl LeaseHandler<'_> {
    /// Puts the lease of a primary into effect, or ends that of a former one.
    pub fn apply_role(&mut self) {
        let leading = self.role.leading();
        self.view.set_lease(leading.map_or(Instant::START, |it| it.lease_end));
        if leading.is_some() {
            self.keys.note_running();
        }
        let held = self.watch.handover == Handover::HoldingWrites;
        let holds = self.role.is_handing_over();
        self.watch.handover = self.watch.handover.next(leading);
        self.replication.confirm_every_write(holds || self.role.awaits_replicas());
        self.pauses.set(PauseSource::Handover, holds.then_some(Pause::WRITES), self.keyspace);
        if holds && !held {
            // Only a replica that is alive must become the successor.
            self.replication.confirm_again();
        } else if held && !holds {
            // A replica may have connected meanwhile.
            self.replication.replicate_key_events(self.role, self.config);
        }
        self.check();
    }

    /// Treats a store that has just left its bus like a primary after a handover: its keys are
    /// current, and its clients wait.
    pub fn take_over_from_bus(&mut self) {
        self.keys.note_running();
        self.watch.handover = Handover::AwaitingSuccessor;
        self.apply_role();
    }

    /// Begins, continues or ends the wait for a lease. A former primary waits in the same way until
    /// its successor leads, or the two would send clients back and forth.
    fn check(&mut self) {
        self.observe_link();
        let lacks_lease = self.view.slots_len > 0 && !self.view.has_lease(self.now);
        match (self.watch.wait, lacks_lease || self.watch.handover == Handover::AwaitingSuccessor) {
            (Wait::None, true) => {
                let until = self.now.after(LEASE_WAIT);
                self.watch.wait = Wait::Until(until);
                let pause = Pause { until, only_writes: false };
                self.pauses.set(PauseSource::Lease, Some(pause), self.keyspace);
                self.tracking.forget_all();
            }
            (Wait::Until(until), true) if until <= self.now => {
                self.watch.wait = Wait::Expired;
                if lacks_lease {
                    self.release_clients();
                }
            }
            (Wait::Until(_) | Wait::Expired, false) => {
                self.watch.wait = Wait::None;
                self.pauses.set(PauseSource::Lease, None, self.keyspace);
            }
            (Wait::None, false) | (Wait::Until(_) | Wait::Expired, true) => {}
        }
        if self.watch.has_relayed && (!self.leads_all_keys() || self.watch.wait == Wait::Expired) {
            self.dismiss_relayed();
        }
    }

    /// Decides whether a client of the primary endpoint may connect. During a handover, it had
    /// better wait for the successor.
    pub fn admit_relayed(&mut self) -> bool {
        let is_admitted =
            self.leads_all_keys() && self.view.has_lease(self.now) && !self.role.is_handing_over();
        self.watch.has_relayed |= is_admitted;
        is_admitted
    }

    fn leads_all_keys(&self) -> bool {
        self.is_standalone && self.view.slots_len > 0 && self.role.leading().is_some()
    }

    /// Closes the clients of the primary endpoint, after the replies that exist. A handover has
    /// waited for those of all writes.
    fn dismiss_relayed(&mut self) {
        self.watch.has_relayed = false;
        self.clients.close_where(|session| {
            let is_relayed = session.relayed == Relayed::Yes;
            if is_relayed {
                session.relayed = Relayed::Dismissed;
            }
            is_relayed
        });
    }

    fn observe_link(&mut self) {
        let Some(link) = self.role.link().filter(|link| link.is_online()) else { return };
        self.watch.handover = Handover::None;
        if link.has_caught_up(self.replication.offset()) {
            self.keys.note_running();
        }
    }

    /// Ends every wait for something that only a serving primary can deliver.
    fn release_clients(&mut self) {
        let redirect = if self.is_standalone { Redirect::ReadOnly } else { Redirect::ClusterDown };
        let error = CommandError::from(redirect);
        let blocked: Vec<ClientId> =
            self.keyspace.waiting_keys().map(|(client, _)| client).collect();
        for client in blocked {
            self.keyspace.refuse_waiting(client, &error);
        }
        self.replication.expire_waits();
        if self.is_standalone {
            close_data_clients(self.clients, self.scripts, |session| {
                !session.subscriptions.is_empty()
            });
        }
    }
}
