//! The codec of the cluster bus, with messages recorded by `tests/frames/record.py`.

use slots::{
    Body, Extension, FRAME_BYTES_MAX, FrameReader, Message, MessageError, NodeFlags, SlotSet,
};
use std::{fs, path::PathBuf};

fn recorded() -> Vec<(String, Vec<u8>)> {
    let root = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/frames");
    let folders =
        ["redis-7.0.15", "valkey-9.1.0"].map(|name| fs::read_dir(root.join(name)).unwrap());
    let mut frames: Vec<_> = folders
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path())
        .map(|path| {
            (path.strip_prefix(&root).unwrap().display().to_string(), fs::read(path).unwrap())
        })
        .collect();
    frames.sort();
    frames
}

fn frame(name: &str) -> Vec<u8> {
    recorded().into_iter().find(|(other, _)| other == name).expect("recorded").1
}

fn decode(name: &str) -> Message {
    Message::decode(&frame(name)).unwrap()
}

#[test]
fn recorded_messages_are_reproduced_exactly() {
    let frames = recorded();
    assert_eq!(frames.len(), 13);
    for (name, frame) in frames {
        let message = Message::decode(&frame).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(message.encode() == frame, "{name}: {message:#?}");
    }
}

#[test]
fn recorded_ping_contains_gossip_and_shard() {
    let message = decode("valkey-9.1.0/ping.bin");
    let Body::Ping(gossip) = message.body else { panic!("{:?}", message.body) };
    assert!(gossip.entries.iter().all(|entry| entry.address.ip == Some([127, 0, 0, 1].into())));
    assert!(
        matches!(&gossip.extensions[..], [Extension::Hostname(name), Extension::ShardId(_)] if name.ends_with(".example"))
    );
    assert!(message.header.flags.any(NodeFlags::MYSELF));
}

#[test]
fn recorded_update_contains_slots_of_owner() {
    let message = decode("redis-7.0.15/update.bin");
    let Body::Update(update) = message.body else { panic!("{:?}", message.body) };
    let slots: SlotSet = (5001..=10000).collect();
    assert_eq!(update.slots, slots);
}

#[test]
fn frames_are_found_however_bytes_are_split() {
    let frames = recorded();
    let stream: Vec<u8> = frames.iter().flat_map(|(_, frame)| frame.clone()).collect();
    for size in [1, 13, 2257, stream.len()] {
        let (mut reader, mut messages) = (FrameReader::default(), Vec::new());
        for part in stream.chunks(size) {
            reader.push(part);
            while let Some(message) = reader.next_message().unwrap() {
                messages.push(message.encode());
            }
        }
        assert!(messages.iter().eq(frames.iter().map(|(_, frame)| frame)), "parts of {size} bytes");
    }
}

#[test]
fn declared_length_outside_limits_is_refused() {
    for (kind, length, refused) in [
        (0, 2255, true),
        (0, FRAME_BYTES_MAX, false),
        (0, FRAME_BYTES_MAX + 1, true),
        (4, 16 << 20, false),
        (10, (16 << 20) + 1, true),
        (0, u32::MAX as usize, true),
    ] {
        let mut head = *b"RCmb\0\0\0\0\0\x01\0\0\0\0";
        head[4..8].copy_from_slice(&(length as u32).to_be_bytes());
        head[13] = kind;
        let mut reader = FrameReader::default();
        reader.push(&head);
        assert_eq!(reader.next_message().is_err(), refused, "type {kind}, {length} bytes");
    }
}

#[test]
fn other_protocol_is_refused_by_first_bytes() {
    let mut reader = FrameReader::default();
    reader.push(b"GET");
    assert_eq!(reader.next_message(), Err(MessageError::Signature));
}

/// Fields outside the bitmap are damaged byte by byte. A message that is still accepted must
/// survive a round trip.
#[test]
fn damaged_messages_are_refused_or_consistent() {
    for (name, frame) in recorded() {
        for at in (0..80).chain(2128..frame.len().min(2800)) {
            let mut damaged = frame.clone();
            damaged[at] ^= 0x81;
            if let Ok(message) = Message::decode(&damaged) {
                assert_eq!(Message::decode(&message.encode()), Ok(message), "{name}, byte {at}");
            }
        }
        for length in (0..frame.len()).step_by(97) {
            assert!(Message::decode(&frame[..length]).is_err(), "{name}, {length} bytes");
        }
    }
}

#[test]
fn messages_with_false_lengths_are_refused() {
    let set = |name: &str, at: usize, bytes: &[u8]| {
        let mut frame = frame(name);
        frame[at..at + bytes.len()].copy_from_slice(bytes);
        Message::decode(&frame).map(|_| ())
    };
    let valkey = frame("valkey-9.1.0/ping.bin");
    let extension = valkey.len() - 48;
    assert_eq!(set("redis-7.0.15/ping.bin", 14, &[0xff, 0xff]), Err(MessageError::Truncated));
    assert!(set("redis-7.0.15/ping.bin", 14, &[0, 0]).is_err());
    assert_eq!(set("redis-7.0.15/publish.bin", 2256, &[0xff; 8]), Err(MessageError::Truncated));
    assert_eq!(set("redis-7.0.15/fail.bin", 2256, b"X"), Err(MessageError::NodeId));
    assert_eq!(set("redis-7.0.15/fail.bin", 40, b" "), Err(MessageError::NodeId));
    assert_eq!(
        set("valkey-9.1.0/ping.bin", extension, &[0x40, 0, 0, 8]),
        Err(MessageError::Truncated)
    );
    assert_eq!(
        set("valkey-9.1.0/ping.bin", extension, &[0, 0, 0, 0]),
        Err(MessageError::ExtensionLength(0))
    );
    assert_eq!(set("valkey-9.1.0/ping.bin", 2214, &[0xff, 0xff]), Err(MessageError::Truncated));
}
