//! `PUBLISH` across the stores of a cache. A message travels once to each node, and is lost if that
//! node is slow or away.

use crate::{Effect, Notice, Shards, message::Body};
use base::{Duration, NodeId};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A node receives no more messages while it has not confirmed this many bytes. So they cannot fill
/// its link.
pub const PUBLISHED_BYTES_MAX: usize = 8 << 20;
/// Shortest time between two notices about dropped messages for one node.
const NOTICE_INTERVAL: Duration = Duration::from_secs(10);

/// A message for the subscribers of a channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    /// Name of the channel.
    #[serde(with = "whole")]
    pub channel: Vec<u8>,
    /// Bytes that the subscribers receive.
    #[serde(with = "whole")]
    pub message: Vec<u8>,
}

/// Encodes bytes with one copy. By default, `serde` handles each byte alone, and a flood then
/// delays the leases.
mod whole {
    use serde::{Deserializer, Serializer, de::Visitor};
    use std::fmt;

    struct Bytes;

    impl Visitor<'_> for Bytes {
        type Value = Vec<u8>;

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str("bytes")
        }

        fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
            Ok(bytes.to_vec())
        }
    }

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<u8>, D::Error> {
        deserializer.deserialize_bytes(Bytes)
    }
}

impl Publication {
    /// Memory that it takes, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.channel.len() + self.message.len()
    }
}

impl Shards {
    pub(crate) fn publish(&mut self, store: u8, publications: Arc<[Publication]>) {
        let bytes: usize = publications.iter().map(Publication::bytes).sum();
        let view = self.view.clone();
        let cache = self.settings.stores.as_ref().map(|own| own.cache.clone());
        for (node, other) in &view.nodes {
            let receives = *node != self.me && Some(&other.stores.cache) == cache.as_ref();
            let Some(peer) = self.peers.get_mut(node).filter(|it| receives && it.is_up) else {
                continue;
            };
            if peer.published_bytes < PUBLISHED_BYTES_MAX {
                peer.published_bytes += bytes;
                self.send(*node, Body::Publish(publications.clone()));
            } else if peer.next_notice <= self.now.instant {
                peer.next_notice = self.now.instant.after(NOTICE_INTERVAL);
                self.effect(Effect::Notice(Notice::PublicationsDropped(*node)));
            }
        }
        self.effect(Effect::Deliver { except: Some(store), publications });
    }

    pub(crate) fn deliver(&mut self, from: NodeId, publications: Arc<[Publication]>) {
        let bytes = publications.iter().map(Publication::bytes).sum();
        self.send(from, Body::Published { bytes });
        self.effect(Effect::Deliver { except: None, publications });
    }

    pub(crate) fn confirm_publications(&mut self, from: NodeId, bytes: usize) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.published_bytes = peer.published_bytes.saturating_sub(bytes);
        }
    }

    pub(crate) fn forget_publications(&mut self, node: NodeId) {
        self.confirm_publications(node, usize::MAX);
    }
}
