//! Recorded encodings: log entries, and messages between nodes.

use crate::{
    PeerMessage, PeerPayload,
    command::Requester,
    format::{LoggedCommand, LoggedEntry},
};
use base::HybridTime;
use std::borrow::Cow;
use testkit::{Format, samples};

const DIRECTORY: &str = env!("CARGO_MANIFEST_DIR");

/// A config write without its list of fields is no valid entry, but its record fixes the layout.
fn protocol_of(logged: &LoggedEntry<'_>) -> u16 {
    match &logged.command {
        LoggedCommand::Config(layout) => logged.requester.protocol_with(layout.protocol()),
        _ => logged.clone().into_entry().expect("a command").protocol,
    }
}

#[test]
fn log_entries_keep_their_encoding() {
    let format: Format<LoggedEntry<'static>> = Format {
        name: "log-entries",
        version_at: 0,
        encode: |logged| logged.encode(protocol_of(logged)),
        decode: LoggedEntry::decode,
    };
    let entry = |(origin, command)| LoggedEntry { origin, command, requester: Cow::default() };
    let mut entries: Vec<_> = samples().into_iter().map(entry).collect();
    entries.push(LoggedEntry { requester: samples().remove(0), ..entries[0].clone() });
    for condition in samples() {
        let requester =
            Cow::Owned(Requester { conditions: vec![condition], ..Requester::default() });
        entries.push(LoggedEntry { requester, ..entries[0].clone() });
    }
    format.check(DIRECTORY, &entries);
}

/// Covers only one Raft and one cluster message, because the crates `consensus` and `membership`
/// test their own encodings.
#[test]
fn peer_messages_keep_their_encoding() {
    let format: Format<PeerMessage> = Format {
        name: "peer-messages",
        version_at: 0,
        encode: PeerMessage::encode,
        decode: PeerMessage::decode,
    };
    let mut payloads: Vec<PeerPayload> = samples().into_iter().map(PeerPayload::Naming).collect();
    payloads.extend(samples().into_iter().map(PeerPayload::Query));
    payloads.extend(samples().into_iter().map(PeerPayload::Proposal));
    payloads.push(PeerPayload::Consensus(samples::<consensus::RaftMessage>().remove(0).into()));
    payloads.push(PeerPayload::Cluster(membership::Message {
        generation: HybridTime(1),
        address: super::address(1),
        body: membership::Body::Removed,
        sent_ms: None,
    }));
    let message = |payload| PeerMessage { time: HybridTime(0x0102_0304_0506_0708), payload };
    format.check(DIRECTORY, &payloads.into_iter().map(message).collect::<Vec<_>>());
}
