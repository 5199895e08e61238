//! The task that connects the cluster bus of a store to the network, the disk and the store.

use super::{
    adversary::Milestone,
    laws::{self, Content},
    links::{End, Packet, Port},
    process::{StoreEvent, Thread},
};
use crate::world::{Tapped, World};
use base::Duration;
use journal::OwnerCause;
use slots::{Bus, Message, SlotMap, StoreId};
use store::{BusInput, BusOrder, BusOutput, Input};

/// Time in which a replica must win a planned failover.
const ATTEMPT_TIME: Duration = Duration::from_secs(5);

impl World {
    pub(super) fn run_bus(&mut self, store: usize) {
        let now = self.store_now(store);
        if self.process(store).bus().deadline().is_some_and(|deadline| deadline <= now.instant) {
            self.process(store).bus().step(now, BusInput::Wake);
        }
        while let Some((link, packet)) = self.process(store).bus_inbox.pop_front() {
            self.receive_on_bus(store, link, packet);
        }
        self.carry_out_bus(store);
    }

    fn receive_on_bus(&mut self, store: usize, link: u64, packet: Packet) {
        let (now, layout) = (self.store_now(store), self.cache.layout);
        let dialer = self.cache.links.get(&link).map(|link| link.ends[0]);
        let process = self.process(store);
        let id = process.bus_links.iter().find(|(_, known)| **known == link).map(|(id, _)| *id);
        match (packet, id, dialer) {
            (Packet::Open, Some(id), _) => process.bus().step(now, BusInput::Opened(id)),
            (Packet::Open, None, Some(End::Store(peer))) if peer != store => {
                let (peer, local) = (layout.address(peer).ip(), layout.address(store).ip());
                match process.bus().accept(now, peer, local) {
                    Ok(id) => drop(process.bus_links.insert(id, link)),
                    Err(_) => self.send_packet_from(store, link, Packet::Close),
                }
            }
            (Packet::Bytes(frame), Some(id), _) => {
                let message = Message::decode(&frame).expect("own messages are valid");
                process.bus().step(now, BusInput::Received(id, message));
            }
            (Packet::Close, Some(id), _) => {
                process.bus_links.remove(&id);
                process.bus().step(now, BusInput::Closed(id));
            }
            // This end has already closed the connection.
            (_, None, _) => {}
        }
    }

    pub(super) fn save_nodes_file(&mut self, store: usize, text: String, sync: bool) {
        let (now, state) = (self.store_now(store), &mut self.cache.stores[store]);
        if sync {
            state.nodes.clone_from(&text);
        }
        state.nodes_cached = text;
        self.process(store).bus().step(now, BusInput::Saved);
        self.carry_out_bus(store);
    }

    pub(super) fn carry_out_bus(&mut self, store: usize) {
        self.tap.report(Tapped::BusRan(store));
        let now = self.store_now(store);
        while let Some(output) = self.process(store).bus().poll(now) {
            match output {
                BusOutput::Save { text, sync } => {
                    let delay = self.disk_time(self.cache.stores[store].machine);
                    self.plan_store(store, delay, StoreEvent::NodesSaved { text, sync });
                }
                BusOutput::Connect(id, address) => {
                    let link = self.dial_store(
                        End::Store(store),
                        self.cache.layout.store_at(address),
                        Port::Bus,
                    );
                    self.process(store).bus_links.insert(id, link);
                }
                BusOutput::Disconnect(id) => {
                    let Some(link) = self.process(store).bus_links.remove(&id) else { continue };
                    self.send_packet_from(store, link, Packet::Close);
                }
                BusOutput::Send(id, frame) => {
                    if laws::is_vote(&frame) {
                        self.cache.milestone = Some(Milestone::Vote);
                        self.check_law(laws::check_vote(&frame, &self.cache.stores[store].nodes));
                    }
                    let process = self.process(store);
                    process.bus().shared().traffic.sent(id, frame.len());
                    let link = process.bus_links[&id];
                    self.send_packet_from(store, link, Packet::Bytes(frame.to_vec()));
                }
                BusOutput::Order(order) => {
                    self.note_order(store, &order);
                    self.mail(store, Input::Cluster(order));
                }
                // Addresses never change here.
                BusOutput::FindNodes => {}
                BusOutput::Notice(notice) => {
                    self.trace.line(self.now, format_args!("s{store} {notice:?}"))
                }
            }
        }
        let deadline = self.process(store).bus().deadline();
        self.run_at(store, Thread::Bus, deadline);
        self.check_sole_writer(store);
    }

    fn note_order(&mut self, store: usize, order: &BusOrder) {
        match order {
            BusOrder::PauseWrites(_) => self.cache.milestone = Some(Milestone::Pause),
            BusOrder::ResumeWrites => self.cache.milestone = Some(Milestone::Resumption),
            BusOrder::Lead => {
                self.cache.milestone = Some(Milestone::Promotion);
                self.cache.laws.promotions.insert(store, self.now);
                self.check_handover(store);
            }
            _ => {}
        }
    }

    /// Checks the keys of a store that has won a planned failover.
    fn check_handover(&mut self, store: usize) {
        let Some(id) = self.read_bus(store, planned_predecessor).flatten() else { return };
        // The predecessor may be down, so only its address identifies it.
        let nodes = self.read_bus(store, Bus::nodes).unwrap_or_default();
        let address = nodes.iter().find(|node| node.id == id).and_then(|node| node.address.bus());
        let predecessor = self.cache.layout.store_at(address.expect("a known store"));
        // A restart ends the pause, and the attempt may be older.
        if self.now.since(self.cache.laws.started[&predecessor]) < ATTEMPT_TIME {
            return;
        }
        let content = Content::of(&self.process(store).host);
        self.check_law(self.cache.laws.check_handover(predecessor, store, &content));
    }

    /// Checks that no other store could acknowledge a write for a slot of this one.
    fn check_sole_writer(&mut self, store: usize) {
        // One report is enough for a state that lasts.
        if self.cache.laws.allows_two_writers() || !self.violations.is_empty() {
            return;
        }
        let Some(map) = self.writable_map(store) else { return };
        let mut others = (0..self.cache.stores.len()).filter(|other| *other != store);
        let rival = others.find(|other| {
            self.writable_map(*other).is_some_and(|other| laws::share_a_slot(map, other))
        });
        if let Some(rival) = rival {
            self.check_law(Err(format!("one lease: stores {store} and {rival}")));
        }
    }

    /// The slot map by which a store would acknowledge a write now. A suspended store counts too,
    /// because a client can be the first that it hears when it resumes.
    fn writable_map(&self, store: usize) -> Option<&SlotMap> {
        let process = self.cache.stores[store].process.as_ref()?;
        process.host.writable_map(self.store_now(store).instant)
    }
}

/// The primary that a store has replaced with `CLUSTER FAILOVER`.
fn planned_predecessor(bus: &Bus) -> Option<StoreId> {
    let change = bus.owner_change(bus.shard_slots().iter().next()?)?;
    change.previous.filter(|_| change.cause == OwnerCause::ManualFailover)
}
