//! Messages of an authenticated peer: its introduction, and frames on both lanes. Record kind 0
//! waits, 1 and 2 are frames of the urgent and the bulk lane, 3 is an introduction. Tests in
//! `server` cover messages before the authentication.
#![no_main]
#![forbid(unsafe_code)]

use base::{Duration, HybridTime, Lane, NodeId};
use bytes::Bytes;
use fuzz::{Machine, records, with_stoppable_machine};
use host::{InboundId, KeyName, LinkId};
use membership::{Address, Introduction};

/// Id that differs from the machine's own.
const PEER: NodeId = NodeId(9);

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    with_stoppable_machine(data, |machine| play(machine, data));
});

fn play(machine: &mut Machine, data: &[u8]) {
    let mut urgent = connect(machine, Lane::Urgent);
    let mut bulk = connect(machine, Lane::Bulk);
    let mut links = Vec::new();
    for (kind, bytes) in records(data) {
        if machine.host.lifecycle.halted().is_some() {
            return;
        }
        answer_dials(machine, &mut links);
        match kind {
            0 => {
                machine.wait(Duration::from_millis(bytes.len() as u64 * 100));
            }
            1 => say(machine, &mut urgent, Lane::Urgent, bytes),
            2 => say(machine, &mut bulk, Lane::Bulk, bytes),
            _ => introduce(machine, bytes),
        }
    }
    for inbound in [urgent, bulk].into_iter().flatten() {
        machine.host.inbound_closed(machine.now, inbound);
    }
    for link in links {
        machine.host.link_closed(machine.now, link, "its input is over".to_owned());
    }
    machine.wait(Duration::from_secs(5));
}

/// Sends a frame. An invalid frame ends the connection, and the peer connects again.
fn say(machine: &mut Machine, inbound: &mut Option<InboundId>, lane: Lane, bytes: &[u8]) {
    let Some(open) = *inbound else { return };
    let frame = Bytes::copy_from_slice(bytes);
    let said = machine.host.peer_frame(machine.now, open, frame);
    machine.settle();
    if said.is_err() && machine.host.lifecycle.halted().is_none() {
        *inbound = connect(machine, lane);
    }
}

/// Connects to the machine; `None` if it rejects the peer, for example because an earlier message
/// removed the peer.
fn connect(machine: &Machine, lane: Lane) -> Option<InboundId> {
    machine.host.accept(machine.now, &peer(machine), lane, KeyName::Cluster).ok()
}

fn peer(machine: &Machine) -> Introduction {
    let me = machine.host.views.introduction().expect("it serves");
    let life = HybridTime(u64::from(machine.client) + 1);
    let address = Address::new("10.0.0.9:7848").expect("plain text");
    Introduction { node: PEER, generation: life, address, ..me }
}

/// Accepts every connection that the machine opens, as this peer, and reads all frames. This also
/// covers messages that the registry sends only to linked nodes.
fn answer_dials(machine: &mut Machine, links: &mut Vec<LinkId>) {
    for dial in machine.host.links.take_dials() {
        machine.host.link_opened(machine.now, dial.link, peer(machine), None);
        machine.settle();
        links.push(dial.link);
    }
    // The host has already removed these links.
    let _ = machine.host.links.take_hangups();
    for link in links {
        for lane in [Lane::Urgent, Lane::Bulk] {
            while machine.host.links.take_frame(*link, lane).is_some() {}
        }
    }
}

fn introduce(machine: &mut Machine, bytes: &[u8]) {
    let Ok(peer) = Introduction::decode(bytes) else { return };
    assert_eq!(Introduction::decode(&peer.encode()), Ok(peer.clone()), "it reads the same again");
    if let Ok(inbound) = machine.host.accept(machine.now, &peer, Lane::Bulk, KeyName::Cluster) {
        machine.host.inbound_closed(machine.now, inbound);
    }
}
