//! Slot map, lease and role, as the store receives them from its bus.

use super::{ClusterView, Redirect};
use crate::{
    Store,
    pause::{Pause, PauseSource},
    role::Assignment,
};
use base::Instant;
use keyspace::{ClientId, CommandError, ReplyWriter, Subscription};
use slots::{Publication, SlotSet, StoreId, StoreReport};
use std::sync::Arc;

/// An instruction of the cluster bus to its store.
#[derive(Debug)]
pub enum BusOrder {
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
    pub fn obey_bus(&mut self, order: BusOrder) {
        match order {
            BusOrder::Reopened(view) => self.return_to_bus(view),
            _ if self.state.cluster.shard().is_some() => {}
            BusOrder::Sealed => self.note_seal(),
            BusOrder::Map(view) => self.apply_slot_map(view),
            BusOrder::Follow { primary, address } => {
                if let Some((manual, _)) = self.state.cluster.manual_mut() {
                    manual.primary = Some(primary);
                }
                self.state.assign_role(Assignment::replica_of(address));
            }
            BusOrder::Lead => self.state.assign_role(Assignment::Primary),
            BusOrder::DeleteKeys(slots) => {
                if let Some((manual, view)) = self.state.cluster.manual_mut() {
                    manual.lose_slots(&slots, &view.map);
                }
            }
            BusOrder::PauseWrites(until) => {
                let pause = Pause { until, only_writes: true };
                self.state.pauses.set(PauseSource::Handover, Some(pause), &mut self.state.keyspace);
                // Delays the next `PING` to replicas, because it would raise the replication
                // offset. During a handover, the offset must stay fixed so that the replica can
                // catch up.
                self.state.replication.delay_ping(until);
                self.report_to_cluster();
            }
            BusOrder::ResumeWrites => {
                self.state.pauses.set(PauseSource::Handover, None, &mut self.state.keyspace);
                self.report_to_cluster();
            }
            BusOrder::Publish { publication, sharded } => {
                if let Some(bus) = self.state.cluster.bus() {
                    bus.take_publication(&publication);
                }
                let Publication { channel, message } = publication;
                let kind = if sharded { Subscription::Shard } else { Subscription::Channel };
                self.state.keyspace.pubsub.publish(kind, &channel, &message);
            }
            BusOrder::Report => self.report_to_cluster(),
            BusOrder::CommandsDone(count) => {
                if let Some((manual, _)) = self.state.cluster.manual_mut() {
                    manual.confirm_commands(count);
                }
            }
        }
        self.deliver();
    }

    /// Reports the replication offset and the pause state to the cluster bus. The report also shows
    /// that the store is not hung.
    fn report_to_cluster(&mut self) {
        // Moves the changes of earlier commands to the replication stream first, so that the
        // reported offset includes them.
        self.state.flush_log();
        let status = self.replication();
        let now = self.state.now.instant;
        let pause = self.state.pauses.of(PauseSource::Handover);
        // While a script or `MIGRATE` is running, the offset is not final, because both can still
        // add changes to the stream.
        let is_final = !self.state.has_running_command();
        let pause = pause.filter(|pause| pause.until > now && is_final);
        let Some(bus) = self.state.cluster.bus() else { return };
        bus.report(StoreReport {
            offset: status.offset,
            primary_contact: status.primary_contact,
            paused_until: pause.map(|pause| pause.until),
        });
    }

    /// Switches to the newest slot map. Redirects blocked clients whose keys have moved, and ends
    /// the subscriptions to sharded channels whose slots have moved.
    pub(super) fn apply_slot_map(&mut self, view: Arc<ClusterView>) {
        // A `CLUSTER` command returns its view at once, so an older one can arrive after it.
        if let Some(member) =
            self.state.cluster.member.as_mut().filter(|it| view.number > it.view.number)
        {
            member.view = view;
        }
        if let Some((manual, view)) = self.state.cluster.manual_mut() {
            manual.clear_regained_slots(&view.map, &mut self.state.keyspace);
        }
        let Some(member) = self.state.cluster.member() else { return };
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

    /// Ends all subscriptions to a sharded channel, because its slot has moved. The clients
    /// subscribe again elsewhere.
    fn end_channel(&mut self, channel: &[u8]) {
        for client in self.state.keyspace.pubsub.clients(Subscription::Shard, channel) {
            self.step(client, |session, state, _, output| {
                state.keyspace.pubsub.unsubscribe(client, Subscription::Shard, channel);
                session.subscriptions.remove(Subscription::Shard, channel);
                let mut reply = ReplyWriter::new(output, session.protocol());
                reply.push(3);
                reply.bulk(b"sunsubscribe");
                reply.bulk(channel);
                reply.integer(session.subscriptions.count(Subscription::Shard));
            });
        }
    }
}
