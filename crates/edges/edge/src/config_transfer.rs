//! Publishes many configs, for imports and clones.
//!
//! Up to `CHANGES_MAX` configs are first published together, in one log entry. If this request is refused, nothing was
//! published, and the configs are published one after another. The result is the same as if they had been published one
//! by one from the start.
//!
//! The transfer is not atomic. Its result contains each config that was not published.

use config::{Author, CHANGES_MAX, Change, ConfigKey, Details, Outcome, Reply, Request};
use std::{collections::VecDeque, sync::Arc};

/// Treatment of configs that exist already. Whether a config exists is checked when it is published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferPolicy {
    /// Keep the existing config, and publish no further ones.
    Abort,
    /// Keep the existing config.
    Skip,
    /// Replace the existing config.
    Overwrite,
}

/// Config to publish.
#[derive(Clone, Debug)]
pub struct TransferItem {
    /// Name of the config.
    pub key: ConfigKey,
    /// Its content.
    pub content: TransferContent,
    /// All other attributes.
    pub details: Details,
}

/// Content of a config, or its file in the archive.
#[derive(Clone, Debug)]
pub enum TransferContent {
    /// The content itself.
    Text(Arc<str>),
    /// The file with this number in the archive.
    File(usize),
}

impl TransferContent {
    /// Content to publish, or the reason why there is none. One unsuitable file must not prevent the others from being
    /// published.
    fn read(&self, file: impl Fn(usize) -> Option<String>) -> Result<Arc<str>, &'static str> {
        let text = match self {
            Self::Text(text) => Arc::clone(text),
            Self::File(number) => file(*number).ok_or("its content is not UTF-8")?.into(),
        };
        if text.trim().is_empty() { Err("it is empty") } else { Ok(text) }
    }
}

/// Config that was not published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnpublishedConfig {
    /// Name of the config.
    pub key: ConfigKey,
    /// Reason, or empty if the config exists or the transfer was aborted.
    pub reason: String,
}

/// Configs in the request that is not answered yet.
#[derive(Debug)]
enum PendingRequest {
    One(ConfigKey),
    /// All remaining configs.
    Batch,
}

/// A transfer in progress, or its result.
#[derive(Debug)]
pub struct ConfigTransfer {
    policy: TransferPolicy,
    author: Author,
    remaining: VecDeque<TransferItem>,
    pending: Option<PendingRequest>,
    /// Whether publishing the configs together was tried, or is impossible.
    batch_tried: bool,
    published: usize,
    failed: Vec<UnpublishedConfig>,
    skipped: Vec<UnpublishedConfig>,
}

impl ConfigTransfer {
    /// Creates a transfer. `next` returns its requests.
    #[must_use]
    pub fn new(policy: TransferPolicy, author: Author, items: Vec<TransferItem>) -> Self {
        Self {
            policy,
            author,
            remaining: items.into(),
            pending: None,
            batch_tried: false,
            published: 0,
            failed: Vec::new(),
            skipped: Vec::new(),
        }
    }

    /// Number of configs that were published.
    #[must_use]
    pub fn published(&self) -> usize {
        self.published
    }

    /// Configs that could not be published.
    #[must_use]
    pub fn failed(&self) -> &[UnpublishedConfig] {
        &self.failed
    }

    /// Configs that were left out by the policy.
    #[must_use]
    pub fn skipped(&self) -> &[UnpublishedConfig] {
        &self.skipped
    }

    /// Request that publishes all configs, or the next one; `None` at the end. `content` reads a file of the archive.
    pub fn next(&mut self, content: impl Fn(usize) -> Option<String>) -> Option<Request> {
        if !std::mem::replace(&mut self.batch_tried, true)
            && let Some(changes) = self.changes(&content)
        {
            self.pending = Some(PendingRequest::Batch);
            let author = self.author.clone();
            return Some(Request::PublishMany { changes, author });
        }
        while let Some(TransferItem { key, content: source, details }) = self.remaining.pop_front()
        {
            let content = match source.read(&content) {
                Ok(content) => content,
                Err(reason) => {
                    self.failed.push(unpublished(&key, reason.to_owned()));
                    continue;
                }
            };
            self.pending = Some(PendingRequest::One(key.clone()));
            let cas_md5 = self.cas_condition();
            let (content, author) = (content.into(), self.author.clone());
            return Some(Request::Publish { key, content, cas_md5, details, author });
        }
        None
    }

    /// CAS condition for publishing. Unless the policy is `Overwrite`, the condition is an empty md5, which matches
    /// only a missing config.
    fn cas_condition(&self) -> Option<Arc<str>> {
        (self.policy != TransferPolicy::Overwrite).then(|| Arc::from(""))
    }

    /// Changes that publish all configs together, if this is possible. Records configs without suitable content as
    /// failed.
    fn changes(&mut self, content: impl Fn(usize) -> Option<String>) -> Option<Vec<Change>> {
        if !(2..=CHANGES_MAX).contains(&self.remaining.len()) {
            return None;
        }
        let mut changes = Vec::with_capacity(self.remaining.len());
        for item in std::mem::take(&mut self.remaining) {
            match item.content.read(&content) {
                Ok(text) => {
                    let (key, to) = (item.key.clone(), Some((text.into(), item.details.clone())));
                    changes.push(Change { key, cas_md5: self.cas_condition(), to });
                    self.remaining.push_back(item);
                }
                Err(reason) => self.failed.push(unpublished(&item.key, reason.to_owned())),
            }
        }
        (changes.len() > 1).then_some(changes)
    }

    /// Handles the reply to the last request. Call `next` afterwards.
    ///
    /// # Errors
    /// Returns the reply as the error if it does not match the request.
    pub fn handle(&mut self, reply: Reply) -> Result<(), Reply> {
        match (self.pending.take(), reply) {
            (Some(PendingRequest::One(key)), reply) => self.handle_one(&key, reply),
            (
                Some(PendingRequest::Batch),
                Reply::Outcome(Outcome::Published(_) | Outcome::Unchanged),
            ) => {
                self.published = self.remaining.len();
                self.remaining.clear();
                Ok(())
            }
            (
                Some(PendingRequest::Batch),
                Reply::Outcome(Outcome::Conflicts(_) | Outcome::QuotaExceeded { .. })
                | Reply::Refused(_),
            ) => Ok(()),
            (_, reply) => Err(reply),
        }
    }

    fn handle_one(&mut self, key: &ConfigKey, reply: Reply) -> Result<(), Reply> {
        match reply {
            Reply::Outcome(Outcome::Published(_) | Outcome::Unchanged) => self.published += 1,
            Reply::Outcome(Outcome::Conflicts(_)) => {
                let existing = unpublished(key, String::new());
                match self.policy {
                    TransferPolicy::Skip => self.skipped.push(existing),
                    TransferPolicy::Overwrite => self.failed.push(existing),
                    TransferPolicy::Abort => {
                        self.failed.push(existing);
                        let rest = self.remaining.drain(..);
                        self.skipped.extend(rest.map(|item| unpublished(&item.key, String::new())));
                    }
                }
            }
            Reply::Outcome(Outcome::QuotaExceeded { bytes_max }) => {
                let reason = format!(
                    "the configs of the namespace would exceed its quota of {bytes_max} bytes"
                );
                self.failed.push(unpublished(key, reason));
            }
            Reply::Refused(refusal) => self.failed.push(unpublished(key, refusal.to_string())),
            reply => return Err(reply),
        }
        Ok(())
    }
}

fn unpublished(key: &ConfigKey, reason: String) -> UnpublishedConfig {
    UnpublishedConfig { key: key.clone(), reason }
}
