//! Tests with slightly corrupted frames. The sender has authenticated with the cluster secret, so
//! it stands for a node with a bug or with another program version. The receiving node may close
//! the connection or halt with a reason, but must not panic.

use super::net::Net;
use crate::{Host, InboundId, links::frame};
use base::{Lane, Rng};
use bytes::Bytes;
use membership::Introduction;
use std::sync::Arc;
use storage::SimDisk;

const FRAMES: usize = 8_000;

/// Frames of all kinds that real nodes have exchanged.
fn real_frames() -> (Net, Vec<Bytes>) {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.kept = Some(Vec::new());
    net.run_until_ready();
    for n in 0..5 {
        net.publish(n % 3, &format!("d{n}"), &"content".repeat(1 + n * 50));
        let uri = format!("/nacos/v1/ns/instance?serviceName=s{n}&ip=10.1.1.1&port=80");
        net.ask(n % 3, "POST", &uri);
    }
    net.run(base::Duration::from_secs(3));
    let mut frames = net.kept.take().expect("kept");
    frames.sort();
    frames.dedup();
    for number in 0..3 {
        frames.push(frame::of_piece(base::LogIndex(5), number, &[0; 40]));
    }
    (net, frames)
}

fn damaged(frame: &Bytes, rng: &mut Rng) -> Bytes {
    let mut frame = frame.to_vec();
    for _ in 0..=rng.below(3) {
        if frame.is_empty() {
            break;
        }
        let at = rng.below(frame.len() as u64) as usize;
        match rng.below(5) {
            0 => frame[at] ^= 1 << rng.below(8),
            1 => frame[at] = rng.below(256) as u8,
            2 => frame.truncate(at),
            3 => frame.insert(at, rng.below(256) as u8),
            _ => {
                let piece = frame[at..].to_vec();
                frame.extend(piece.into_iter().take(rng.below(20) as usize));
            }
        }
    }
    frame.into()
}

/// Connects this peer to a running host. If the host has halted because of a valid-looking message,
/// it is restarted with its original disk.
fn connect(net: &mut Net, disk: &SimDisk, peer: &Introduction) -> (Arc<Host>, InboundId) {
    if net.host(1).lifecycle.halted().is_some() {
        net.crash(1);
        net.machines[1].disk = disk.copy();
        net.start(1);
        net.run_until("it runs", |net| net.host(1).views.introduction().is_some());
    }
    let host = net.host(1).clone();
    let inbound =
        host.accept(net.now, peer, Lane::Bulk, crate::KeyName::Cluster).expect("a member");
    (host, inbound)
}

#[test]
fn mutated_frames_close_at_most_the_connection() {
    let (mut net, frames) = real_frames();
    let peer = net.host(0).views.introduction().expect("it runs");
    net.isolate(1);
    let mut rng = Rng::from_seed([1; 32]);
    net.crash(1);
    let disk = net.machines[1].disk.copy();
    net.start(1);
    net.run_until("it runs", |net| net.host(1).views.introduction().is_some());
    let (mut host, mut inbound) = connect(&mut net, &disk, &peer);
    let mut refused = 0;
    for _ in 0..FRAMES {
        let frame = damaged(&frames[rng.below(frames.len() as u64) as usize], &mut rng);
        let accepted = host.peer_frame(net.now, inbound, frame.clone());
        refused += usize::from(accepted.is_err());
        if let Some(halt) = host.lifecycle.halted() {
            assert!(!halt.reason.starts_with("broken invariant"), "{halt:?} after {frame:?}");
        }
        if accepted.is_err() || host.lifecycle.halted().is_some() {
            (host, inbound) = connect(&mut net, &disk, &peer);
        }
        if rng.below(200) == 0 {
            net.run(base::Duration::from_millis(100));
        }
    }
    assert!((FRAMES / 10..FRAMES).contains(&refused), "{refused}");
}
