//! Publishes many configs, for imports and clones.
//!
//! Up to `CHANGES_MAX` configs are first published together, in one log entry. If this request is
//! refused, nothing was published, and the configs are published one after another. The result is
//! the same as if they had been published one by one from the start.
//!
//! The transfer is not atomic. Its result contains each config that was not published.

use crate::{
    Edge, Next, Step, Then,
    ask::{
        Failure,
        config::{NotPublished, PatchMany, Publish},
    },
};
use archive::Archive;
use config::{Author, CHANGES_MAX, ConfigKey, DetailsPatch, Patch, Refusal};
use std::{collections::VecDeque, sync::Arc};

/// Treatment of configs that exist already. Whether a config exists is checked when it is
/// published.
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
    /// All other attributes. An overwritten config keeps those that the source does not name.
    pub details: DetailsPatch,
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
    /// Content to publish, or the reason why there is none. One unsuitable file must not prevent
    /// the others from being published.
    fn read(&self, archive: Option<&Archive>) -> Result<Arc<str>, &'static str> {
        let text = match self {
            Self::Text(text) => Arc::clone(text),
            Self::File(number) => {
                archive.and_then(|it| it.content(*number)).ok_or("its content is not UTF-8")?.into()
            }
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

/// A transfer in progress, or its result.
#[derive(Debug)]
pub struct ConfigTransfer {
    policy: TransferPolicy,
    author: Author,
    remaining: VecDeque<TransferItem>,
    archive: Option<Archive>,
    published: usize,
    failed: Vec<UnpublishedConfig>,
    skipped: Vec<UnpublishedConfig>,
}

impl ConfigTransfer {
    /// Creates a transfer. `archive` has the files of the items.
    #[must_use]
    pub fn new(
        policy: TransferPolicy,
        author: Author,
        items: Vec<TransferItem>,
        archive: Option<Archive>,
    ) -> Self {
        Self {
            policy,
            author,
            remaining: items.into(),
            archive,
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

    /// The whole transfer as one atomic change, for a review.
    ///
    /// # Errors
    /// The first config that cannot be published.
    pub fn to_patches(
        &self,
        exists: impl Fn(&ConfigKey) -> bool,
    ) -> Result<Vec<Patch>, UnpublishedConfig> {
        let is_wanted =
            |item: &&TransferItem| self.policy != TransferPolicy::Skip || !exists(&item.key);
        let patch = |TransferItem { key, content, details }: &TransferItem| {
            if self.policy == TransferPolicy::Abort && exists(key) {
                return Err(unpublished(key, "it exists already".to_owned()));
            }
            let text = content
                .read(self.archive.as_ref())
                .map_err(|why| unpublished(key, why.to_owned()))?;
            let to = Some((text.into(), details.clone()));
            Ok(Patch { key: key.clone(), cas_md5: self.cas_condition(), to })
        };
        // One more than the limit suffices for the plane to refuse them.
        self.remaining.iter().filter(is_wanted).take(CHANGES_MAX + 1).map(patch).collect()
    }

    /// Publishes the configs, and continues with the result.
    ///
    /// # Errors
    /// If the node is unavailable, or the next step fails.
    pub fn run<E: Edge>(self, cx: &mut E::Context<'_>, then: impl Then<E, Self>) -> Next<E> {
        self.try_run::<E>(cx, |cx, (transfer, failure)| match failure {
            None => then(cx, transfer),
            Some(failure) => Err(E::error(cx, failure)),
        })
    }

    /// Like [`Self::run`], but also continues if the node is unavailable, with the result so far.
    ///
    /// # Errors
    /// If the next step fails.
    pub fn try_run<E: Edge>(
        mut self,
        cx: &mut E::Context<'_>,
        then: impl Then<E, (Self, Option<Failure>)>,
    ) -> Next<E> {
        let Some((patches, unsuitable)) = self.batch() else { return self.publish_next(cx, then) };
        Step::try_ask(PatchMany { patches, author: self.author.clone() }, |cx, published| {
            match published {
                Ok(Ok(_)) => {
                    self.published = self.remaining.len() - unsuitable.len();
                    self.failed = unsuitable;
                    self.remaining.clear();
                }
                Err(failure @ Failure::Config(Refusal::Review(_))) => {
                    return then(cx, (self, Some(failure)));
                }
                Ok(Err(_)) | Err(Failure::Config(_)) => {}
                Err(failure) => return then(cx, (self, Some(failure))),
            }
            self.publish_next(cx, then)
        })
    }

    fn publish_next<E: Edge>(
        mut self,
        cx: &mut E::Context<'_>,
        then: impl Then<E, (Self, Option<Failure>)>,
    ) -> Next<E> {
        let Some(request) = self.next_request() else { return then(cx, (self, None)) };
        let key = request.key.clone();
        Step::try_ask(request, move |cx, published| {
            match published {
                Ok(Ok(_)) => self.published += 1,
                Ok(Err(reason)) => self.leave_out(&key, reason),
                Err(failure @ Failure::Config(Refusal::Review(_))) => {
                    return then(cx, (self, Some(failure)));
                }
                Err(Failure::Config(why)) => self.failed.push(unpublished(&key, why.to_string())),
                Err(failure) => return then(cx, (self, Some(failure))),
            }
            self.publish_next(cx, then)
        })
    }

    fn next_request(&mut self) -> Option<Publish> {
        loop {
            let TransferItem { key, content, details } = self.remaining.pop_front()?;
            let details = details.without_empty_key();
            let (cas_md5, author) = (self.cas_condition(), self.author.clone());
            match content.read(self.archive.as_ref()) {
                Ok(text) => {
                    return Some(Publish { key, content: text.into(), cas_md5, details, author });
                }
                Err(reason) => self.failed.push(unpublished(&key, reason.to_owned())),
            }
        }
    }

    /// CAS condition for publishing. Unless the policy is `Overwrite`, the condition is an empty
    /// md5, which matches only a missing config.
    fn cas_condition(&self) -> Option<Arc<str>> {
        (self.policy != TransferPolicy::Overwrite).then(|| Arc::from(""))
    }

    /// Changes that publish all configs together, if this is possible, and the configs that are
    /// left out for their content.
    fn batch(&self) -> Option<(Vec<Patch>, Vec<UnpublishedConfig>)> {
        if !(2..=CHANGES_MAX).contains(&self.remaining.len()) {
            return None;
        }
        let mut changes = Vec::with_capacity(self.remaining.len());
        let mut unsuitable = Vec::new();
        for item in &self.remaining {
            match item.content.read(self.archive.as_ref()) {
                Ok(text) => {
                    let key = item.key.clone();
                    let to = Some((text.into(), item.details.clone().without_empty_key()));
                    changes.push(Patch { key, cas_md5: self.cas_condition(), to });
                }
                Err(reason) => unsuitable.push(unpublished(&item.key, reason.to_owned())),
            }
        }
        (changes.len() > 1).then_some((changes, unsuitable))
    }

    fn leave_out(&mut self, key: &ConfigKey, reason: NotPublished) {
        let reason = match reason {
            NotPublished::QuotaExceeded { bytes_max } => {
                format!("the configs of the namespace would exceed its quota of {bytes_max} bytes")
            }
            NotPublished::KeyMissing(_) if self.policy == TransferPolicy::Overwrite => {
                "the config is encrypted, and the new content has no data key".to_owned()
            }
            // Both mean that the config exists.
            NotPublished::Conflicts(_) | NotPublished::KeyMissing(_)
                if self.policy == TransferPolicy::Skip =>
            {
                return self.skipped.push(unpublished(key, String::new()));
            }
            NotPublished::Conflicts(_) | NotPublished::KeyMissing(_)
                if self.policy == TransferPolicy::Abort =>
            {
                let rest = self.remaining.drain(..);
                self.skipped.extend(rest.map(|item| unpublished(&item.key, String::new())));
                String::new()
            }
            _ => String::new(),
        };
        self.failed.push(unpublished(key, reason));
    }
}

fn unpublished(key: &ConfigKey, reason: String) -> UnpublishedConfig {
    UnpublishedConfig { key: key.clone(), reason }
}
