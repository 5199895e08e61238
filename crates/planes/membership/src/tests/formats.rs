//! Compares the encodings of messages, introductions and identity records with golden files. The
//! tests of `replicated_state` do this for the rows of the state tables.

use crate::{Identity, Introduction, Message, message::Wire};
use base::Engine;
use gossip::{Body, State};
use std::sync::Arc;
use testkit::{Format, samples};

const DIRECTORY: &str = env!("CARGO_MANIFEST_DIR");

/// Gossip messages that satisfy the rules of [`gossip::Message::check`].
fn gossip_messages() -> Vec<gossip::Message> {
    let mut messages: Vec<gossip::Message> = samples();
    for message in &mut messages {
        match &mut message.body {
            Body::Digest(digest) => {
                Arc::make_mut(&mut digest.member.record).node = message.from;
                digest.member.state = State::Alive;
            }
            Body::Summary(summary) => {
                summary.buckets = 1;
                summary.differing[0].index = 0;
            }
            _ => {}
        }
        assert_eq!(message.check(), Ok(()), "{message:?}");
    }
    messages
}

#[test]
fn messages_keep_their_encoding() {
    let format: Format<Message> = Format {
        name: "messages",
        version_at: 0,
        encode: Message::encode,
        decode: |bytes| Message::decode(bytes).map_err(|error| error.to_string()),
    };
    let plain = samples::<Wire>().into_iter().filter(|wire| !matches!(wire, Wire::Gossip(_)));
    let plain = plain.map(|wire| wire.decode().expect("a valid message"));
    let bodies = gossip_messages().into_iter().map(crate::Body::Gossip).chain(plain);
    let (generation, address, sent_ms) = samples().remove(0);
    let message = |body| Message { generation, address: Clone::clone(&address), body, sent_ms };
    format.check(DIRECTORY, &bodies.map(message).collect::<Vec<_>>());
}

#[test]
fn introduction_keeps_its_encoding() {
    let format: Format<Introduction> = Format {
        name: "introduction",
        version_at: 0,
        encode: Introduction::encode,
        decode: |bytes| Introduction::decode(bytes).map_err(|error| error.to_string()),
    };
    let with = |engine| samples().into_iter().map(move |it| Introduction { engine, ..it });
    format.check(DIRECTORY, &Engine::ALL.into_iter().flat_map(with).collect::<Vec<_>>());
}

#[test]
fn identity_keeps_its_encoding() {
    let format: Format<Identity> = Format {
        name: "identity",
        version_at: 0,
        encode: Identity::encode,
        decode: |bytes| Identity::decode(bytes).map_err(|error| error.to_string()),
    };
    let with = |engine| {
        samples().into_iter().map(move |it| Identity {
            engine,
            protocols: [(base::NodeId(2), 4)].into(),
            ..it
        })
    };
    format.check(DIRECTORY, &Engine::ALL.into_iter().flat_map(with).collect::<Vec<_>>());
}
