//! Large log entries are encoded and decoded outside of the node's step, so that no other request
//! waits for that.
//!
//! The node passes a large write to the host (`Output::Encode`), and receives it back with its
//! encoding. The thread that receives a large entry from a peer decodes it (`Input::Decoded`). Both
//! ways, the node knows the command before consensus returns its bytes. This only saves time:
//! without it, as in the replay after a start, the node decodes the entry itself.
//! It then holds its lock, so requests to a node that is catching up wait longer.

use crate::{
    PeerMessage, PeerPayload, ProposalMessage, QueryMessage, QueryReply, command::Entry,
    planes::Command,
};
use config::ConfigKey;
use consensus::{Data, LARGE_BYTES_MIN};
use std::sync::Arc;

/// Maximum number of entries that are kept. Their size is bounded by the log and the waiting
/// writes, which have their bytes.
const KEPT_MAX: usize = 1024;

/// Returns the content with this md5 among the published versions of a config.
pub type PublishedContent<'a> = &'a dyn Fn(&ConfigKey, &str) -> Option<Arc<str>>;

/// A large entry in both forms.
#[derive(Clone, Debug, PartialEq)]
pub struct LargeEntry {
    pub(crate) data: Data,
    entry: Entry,
}

impl LargeEntry {
    pub(crate) fn new(data: Data, mut entry: Entry, published: PublishedContent<'_>) -> Self {
        if let Command::Config(command) = &mut entry.command {
            command.share_contents(published);
        }
        Self { data, entry }
    }

    /// Compares addresses. This entry keeps its bytes alive, so no other data can have theirs.
    fn has(&self, data: &Data) -> bool {
        self.data.as_ptr_range() == data.as_ptr_range()
    }
}

impl PeerMessage {
    /// Decodes the large entries in this message, for `Input::Decoded`.
    #[must_use]
    pub fn large_entries(&self, published: PublishedContent<'_>) -> Vec<LargeEntry> {
        let decode = |data: &Data| {
            let entry = data.is_large().then(|| Entry::decode(data))?.ok()?;
            Some(LargeEntry::new(data.clone(), entry, published))
        };
        match &self.payload {
            PeerPayload::Consensus(message) => message.data().filter_map(decode).collect(),
            PeerPayload::Proposal(ProposalMessage::Propose { entry, .. }) => {
                decode(entry).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Estimated size of a message that is too long to be encoded within a step.
    #[must_use]
    pub fn deferred_bytes(&self) -> Option<usize> {
        let bytes = match &self.payload {
            PeerPayload::Consensus(message) => message.entry_bytes(),
            PeerPayload::Proposal(ProposalMessage::Propose { entry, .. }) => entry.len(),
            PeerPayload::Naming(message) => return message.deferred_bytes(),
            PeerPayload::Query(QueryMessage::Reply { reply, .. }) => match reply {
                QueryReply::Response(response) => response.body.len(),
                // Numbers take much longer to encode than a text of the same size.
                QueryReply::Buckets(all) if !all.is_empty() => return Some(size_of_val(&all[..])),
                _ => 0,
            },
            _ => 0,
        };
        (bytes >= LARGE_BYTES_MIN).then_some(bytes)
    }
}

/// Large entries that may still be applied.
#[derive(Default)]
pub(crate) struct LargeEntries(Vec<LargeEntry>);

impl LargeEntries {
    pub(crate) fn keep(&mut self, entries: impl IntoIterator<Item = LargeEntry>) {
        self.forget_unused();
        self.0.extend(entries.into_iter().take(KEPT_MAX - self.0.len()));
    }

    /// Forgets the entries whose bytes are in no log, message or waiting write any more.
    pub(crate) fn forget_unused(&mut self) {
        self.0.retain(|kept| !kept.data.is_unique());
    }

    /// Decodes an entry of any size.
    pub(crate) fn decode(&self, data: &Data) -> Result<Entry, String> {
        self.position(data).map_or_else(|| Entry::decode(data), |at| Ok(self.0[at].entry.clone()))
    }

    /// Decodes an entry for the last time.
    pub(crate) fn take(&mut self, data: &Data) -> Result<Entry, String> {
        self.position(data)
            .map_or_else(|| Entry::decode(data), |at| Ok(self.0.swap_remove(at).entry))
    }

    fn position(&self, data: &Data) -> Option<usize> {
        data.is_large().then(|| self.0.iter().position(|kept| kept.has(data)))?
    }
}
