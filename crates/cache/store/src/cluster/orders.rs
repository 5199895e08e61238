//! Slot map, lease and role, as the store receives them. The store does not know who has decided them.

use super::{ClusterView, Redirect};
use crate::{
    Store,
    commands::run_internally,
    pause::{Pause, PauseSource},
    role::Role,
    state::StoreState,
};
use base::Instant;
use keyspace::{ClientId, CommandError, Database, Reply, Subscription};
use slots::{Publication, SlotSet, StoreId, StoreReport};
use std::sync::Arc;

/// Maximum number of keys that are deleted from lost slots in one turn.
const DELETED_KEYS: usize = 1000;

/// An instruction of the cluster to one of its stores.
#[derive(Debug)]
pub enum Order {
    /// Use this slot map, and its lease.
    Map(Arc<ClusterView>),
    /// Replicate a primary. Repeated if its address changes.
    Follow {
        /// Id of the primary.
        primary: StoreId,
        /// Its host and port. With `None`, the store only leaves its former primary.
        address: Option<(String, u16)>,
    },
    /// Stop replicating: the store is a primary now.
    Lead,
    /// Delete the keys of these slots, because another store owns them.
    DeleteKeys(SlotSet),
    /// Accept no writes until this time, or until `ResumeWrites`.
    PauseWrites(Instant),
    /// Accept writes again.
    ResumeWrites,
    /// Send a message of another store to the subscribers.
    Publish {
        /// Channel and content.
        publication: Publication,
        /// Whether the channel is sharded.
        sharded: bool,
    },
    /// Report the replication offset, which also shows that the store does not hang.
    Report,
    /// The changes of this many `CLUSTER` commands are durable.
    CommandsDone(u64),
    /// The bus is sealed, also after a restart.
    Sealed,
    /// The bus decides again, beginning with this slot map.
    Reopened(Arc<ClusterView>),
}

impl Store {
    /// Carries out an order.
    pub fn obey(&mut self, order: Order) {
        match order {
            Order::Reopened(view) => self.return_to_bus(view),
            _ if self.state.shard().is_some() => {}
            Order::Sealed => self.state.note_seal(),
            Order::Map(view) => self.follow_slot_map(view),
            Order::Follow { primary, address } => {
                if let Some(member) = &mut self.state.cluster {
                    member.primary = Some(primary);
                }
                self.state.assign_role(Role::replica_of(address));
            }
            Order::Lead => self.state.assign_role(Role::Primary),
            Order::DeleteKeys(slots) => {
                if let Some(member) = &mut self.state.cluster {
                    member.lose_slots(&slots);
                }
            }
            Order::PauseWrites(until) => {
                let pause = Pause { until, only_writes: true };
                self.state.pauses.set(PauseSource::Handover, Some(pause), &mut self.state.keyspace);
                // Delays the next `PING` to replicas, because it would raise the replication offset. During a manual failover,
                // the offset must stay fixed so that the replica can catch up.
                self.state.replication.delay_ping(until);
                self.report_to_cluster();
            }
            Order::ResumeWrites => {
                self.state.pauses.set(PauseSource::Handover, None, &mut self.state.keyspace);
                self.report_to_cluster();
            }
            Order::Publish { publication, sharded } => {
                if let Some(bus) = self.state.bus() {
                    bus.take_publication(&publication);
                }
                let Publication { channel, message } = publication;
                let kind = if sharded { Subscription::Shard } else { Subscription::Channel };
                self.state.keyspace.pubsub.publish(kind, &channel, &message);
            }
            Order::Report => self.report_to_cluster(),
            Order::CommandsDone(count) => {
                if let Some(member) = &mut self.state.cluster {
                    member.commands_done = count;
                }
            }
        }
        self.deliver();
    }

    /// Reports the replication offset and the pause state to the cluster bus. The report also shows that the store is
    /// not hung.
    fn report_to_cluster(&mut self) {
        // Moves the changes of earlier commands to the replication stream first, so that the reported offset includes them.
        self.state.flush_log();
        let status = self.replication();
        let now = self.state.now.instant;
        let pause = self.state.pauses.of(PauseSource::Handover);
        // While a script or `MIGRATE` is running, the offset is not final, because both can still add changes to the stream.
        let is_final = !self.state.has_running_command();
        let pause = pause.filter(|pause| pause.until > now && is_final);
        let Some(bus) = self.state.bus() else { return };
        bus.report(StoreReport {
            offset: status.offset,
            primary_contact: status.primary_contact,
            paused_until: pause.map(|pause| pause.until),
        });
    }

    /// Switches to the newest slot map. Redirects blocked clients whose keys have moved, and ends the subscriptions to
    /// sharded channels whose slots have moved.
    pub(super) fn follow_slot_map(&mut self, view: Arc<ClusterView>) {
        // A `CLUSTER` command returns its view at once, so an older one can arrive after it.
        if let Some(member) = self.state.cluster.as_mut().filter(|it| view.number > it.view.number)
        {
            member.view = view;
        }
        self.state.clear_regained_slots();
        let Some(member) = &mut self.state.cluster else { return };
        let keyspace = &mut self.state.keyspace;
        let waiting: Vec<(ClientId, Redirect)> = keyspace
            .waiting_keys()
            .filter_map(|(client, key)| Some((client, member.redirect_waiting(key)?)))
            .collect();
        for (client, redirect) in waiting {
            keyspace.refuse_waiting(client, &CommandError::from(redirect));
        }
        let channels = keyspace.pubsub.names(Subscription::Shard);
        let lost = channels.filter(|channel| !member.serves_channel(channel));
        for channel in lost.cloned().collect::<Vec<_>>() {
            self.end_channel(&channel);
        }
    }

    /// Ends all subscriptions to a sharded channel, because its slot has moved. The clients subscribe again elsewhere.
    fn end_channel(&mut self, channel: &[u8]) {
        for client in self.state.keyspace.pubsub.clients(Subscription::Shard, channel) {
            self.step(client, |session, state, _, output| {
                state.keyspace.pubsub.unsubscribe(client, Subscription::Shard, channel);
                session.subscriptions.remove(Subscription::Shard, channel);
                let mut reply = Reply::new(output, session.protocol());
                reply.push(3);
                reply.bulk(b"sunsubscribe");
                reply.bulk(channel);
                reply.integer(session.subscriptions.count(Subscription::Shard));
            });
        }
    }
}

impl StoreState {
    /// Deletes up to `DELETED_KEYS` keys from the slots that this store has lost.
    pub fn delete_lost_keys(&mut self) {
        let Some(member) = self.cluster.as_ref().filter(|_| !self.keyspace.is_loading) else {
            return;
        };
        let slots = member.foreign_slots();
        let mut left = DELETED_KEYS;
        for slot in slots.iter() {
            left -= self.delete_keys(slot, left);
            if left == 0 {
                return;
            }
        }
        if let Some(member) = &mut self.cluster {
            member.lost_slots = SlotSet::default();
        }
    }

    /// Deletes up to `max` keys of a slot. Returns their number.
    pub fn delete_keys(&mut self, slot: u16, max: usize) -> usize {
        let keys: Vec<Box<[u8]>> = self.keyspace.slot_keys(slot).take(max).map(Box::from).collect();
        for key in &keys {
            run_internally(&mut self.keyspace, Database::FIRST, &[b"unlink", key]);
        }
        self.keyspace.serve_waiting();
        keys.len()
    }
}
