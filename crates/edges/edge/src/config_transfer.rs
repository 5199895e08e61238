//! Publishes many configs, for imports and clones.
//!
//! Configs are published in batches, each in one log entry. If a batch is refused, none of its
//! configs was published. It is repeated without the configs that exist, or after other refusals
//! one config after another. The result is the same as if all had been published one by one.
//!
//! The transfer is not atomic. Its result contains each config that was not published.

use crate::{
    Edge, Next, Step, Then, Views,
    ask::{
        Failure,
        config::{NotPublished, PatchMany, Publish},
    },
};
use archive::Archive;
use config::{
    Author, CHANGES_MAX, ConfigKey, Conflict, Details, DetailsPatch, Entry, Patch, Refusal,
};
use std::{
    collections::{BTreeSet, VecDeque},
    mem,
    sync::Arc,
};

/// Maximum size of the contents in one batch.
const BATCH_BYTES_MAX: u64 = 4 << 20;
const OTHER_CONTENT: &str = "it exists with another content";
const OTHER_DETAILS: &str =
    "it exists with the same content, but another type, description, application or tags";

/// Treatment of configs that exist already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferPolicy {
    /// Keep the existing config, and publish no further ones, as Nacos does.
    /// [`ConfigTransfer::compare`] finds such configs before anything is published.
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

impl TransferItem {
    /// An empty detail counts as not named, because archives and copies have empty details without
    /// anybody having asked to erase them.
    #[must_use]
    pub fn new(key: ConfigKey, content: TransferContent, details: Details) -> Self {
        let named = |text: Arc<str>| (!text.is_empty()).then_some(text);
        let details = DetailsPatch {
            content_type: named(details.content_type),
            app_name: named(details.app_name),
            description: named(details.description),
            tags: named(details.tags),
            encrypted_data_key: named(details.encrypted_data_key),
            usage: named(details.usage),
            effect: named(details.effect),
            schema: named(details.schema),
            own_keys: None,
        };
        Self { key, content, details }
    }

    /// A data key counts as part of the content, which cannot be read without it.
    fn has_content_of(&self, current: &Entry, archive: Option<&Archive>) -> bool {
        let data_key = self.details.encrypted_data_key.as_ref();
        let same_text = match &self.content {
            TransferContent::Text(text) => *text == current.content,
            TransferContent::File(number) => {
                archive.is_some_and(|it| it.has_content(*number, &current.content))
            }
        };
        same_text && data_key.is_none_or(|key| *key == current.details.encrypted_data_key)
    }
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
    fn size(&self, archive: Option<&Archive>) -> u64 {
        match self {
            Self::Text(text) => text.len() as u64,
            Self::File(number) => archive.and_then(|it| it.size(*number)).unwrap_or(0),
        }
    }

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
    /// Reason. Without [`ConfigTransfer::compare`], it is empty if the config exists or the
    /// transfer was aborted.
    pub reason: String,
}

/// A transfer in progress, or its result.
#[derive(Debug)]
pub struct ConfigTransfer {
    policy: TransferPolicy,
    author: Author,
    remaining: VecDeque<TransferItem>,
    /// Number of the next items that are published one by one.
    unbatched: usize,
    archive: Option<Archive>,
    is_compared: bool,
    published: usize,
    unchanged: usize,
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
            unbatched: 0,
            archive,
            is_compared: false,
            published: 0,
            unchanged: 0,
            failed: Vec::new(),
            skipped: Vec::new(),
        }
    }

    /// Compares the items with the existing configs, before anything is published. An equal config
    /// counts as published, so an interrupted transfer can be repeated. The views must be current.
    ///
    /// # Errors
    /// With the policy `Abort`, all configs that exist with another content.
    pub fn compare(mut self, views: &dyn Views) -> Result<Self, Vec<UnpublishedConfig>> {
        self.is_compared = true;
        let mut conflicts = Vec::new();
        for item in mem::take(&mut self.remaining) {
            let Some(current) = views.config(&item.key) else {
                self.remaining.push_back(item);
                continue;
            };
            let same_content = item.has_content_of(&current, self.archive.as_ref());
            let same_details = item.details.over(current.details.clone()) == current.details;
            match self.policy {
                _ if same_content && same_details => self.count_unchanged(1),
                TransferPolicy::Overwrite => self.remaining.push_back(item),
                _ if same_content => self.skipped.push(unpublished(&item.key, OTHER_DETAILS)),
                TransferPolicy::Skip => self.skipped.push(unpublished(&item.key, OTHER_CONTENT)),
                TransferPolicy::Abort => conflicts.push(unpublished(&item.key, OTHER_CONTENT)),
            }
        }
        if conflicts.is_empty() { Ok(self) } else { Err(conflicts) }
    }

    /// Number of configs that were published, including the unchanged ones.
    #[must_use]
    pub fn published(&self) -> usize {
        self.published
    }

    /// Number of configs that were found to be equal already.
    #[must_use]
    pub fn unchanged(&self) -> usize {
        self.unchanged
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

    /// Takes the remaining items as one atomic change, for a review. They count as unchanged, which
    /// is true if the change is published without a review.
    ///
    /// # Errors
    /// The first config that cannot be published.
    pub fn take_patches(&mut self) -> Result<Vec<Patch>, UnpublishedConfig> {
        // One more than the limit suffices for the plane to refuse them.
        let items = self.remaining.iter().take(CHANGES_MAX + 1);
        let patches: Vec<Patch> = items.map(|item| self.patch(item)).collect::<Result<_, _>>()?;
        self.count_unchanged(patches.len());
        self.remaining.clear();
        Ok(patches)
    }

    /// Publishes the configs, and continues with the result. If the node is unavailable or a review
    /// is required, it continues with the result so far and the failure.
    ///
    /// # Errors
    /// If the next step fails.
    pub fn run<E: Edge>(
        mut self,
        cx: &mut E::Context<'_>,
        then: impl Then<E, (Self, Option<Failure>)>,
    ) -> Next<E> {
        while !self.remaining.is_empty() {
            if self.unbatched == 0 {
                self.unbatched = self.batch_size();
                if let Some((patches, unsuitable)) = self.batch() {
                    return self.publish_batch(patches, unsuitable, then);
                }
            }
            if let Some(request) = self.next_request() {
                return self.publish_one(request, then);
            }
        }
        then(cx, (self, None))
    }

    /// Number of the next items that fit into one batch, but at least one.
    fn batch_size(&self) -> usize {
        let mut bytes = 0;
        let fitting = self.remaining.iter().take(CHANGES_MAX).take_while(|item| {
            bytes += item.content.size(self.archive.as_ref());
            bytes <= BATCH_BYTES_MAX
        });
        fitting.count().max(1)
    }

    /// Changes that publish the `unbatched` items together, if there are several, and the configs
    /// that are left out for their content.
    fn batch(&self) -> Option<(Vec<Patch>, Vec<UnpublishedConfig>)> {
        if self.unbatched < 2 {
            return None;
        }
        let (mut patches, mut unsuitable) = (Vec::new(), Vec::new());
        for item in self.remaining.range(..self.unbatched) {
            match self.patch(item) {
                Ok(patch) => patches.push(patch),
                Err(config) => unsuitable.push(config),
            }
        }
        (patches.len() > 1).then_some((patches, unsuitable))
    }

    fn publish_batch<E: Edge>(
        mut self,
        patches: Vec<Patch>,
        unsuitable: Vec<UnpublishedConfig>,
        then: impl Then<E, (Self, Option<Failure>)>,
    ) -> Next<E> {
        let request = PatchMany { patches: patches.clone(), author: self.author.clone() };
        Step::try_ask(request, move |cx, published| {
            match published {
                Ok(Ok(_)) => {
                    self.published += self.unbatched - unsuitable.len();
                    self.failed.extend(unsuitable);
                    self.remaining.drain(..self.unbatched);
                    self.unbatched = 0;
                }
                Err(failure @ Failure::Config(Refusal::Review(_))) => {
                    return then(cx, (self, Some(failure)));
                }
                Ok(Err(NotPublished::Conflicts(conflicts))) if !self.ends_at_conflict() => {
                    self.leave_out_conflicts(&patches, conflicts);
                }
                Ok(Err(_)) | Err(Failure::Config(_)) => {}
                Err(failure) => return then(cx, (self, Some(failure))),
            }
            self.run(cx, then)
        })
    }

    /// Removes the items of a refused batch that exist, so that the others form a new batch.
    fn leave_out_conflicts(&mut self, patches: &[Patch], conflicts: Vec<Conflict>) {
        let mut existing = BTreeSet::new();
        for conflict in conflicts {
            let Patch { key, to, .. } = &patches[conflict.at];
            let text = to.as_ref().map_or("", |(content, _)| content);
            self.leave_out(key, text, &NotPublished::Conflicts(vec![conflict]));
            existing.insert(key);
        }
        let batch: Vec<_> = self.remaining.drain(..mem::take(&mut self.unbatched)).collect();
        // An item without a patch is reported by a later batch, even if it has the same key.
        let is_left_out = |it: &TransferItem| {
            existing.contains(&it.key) && it.content.read(self.archive.as_ref()).is_ok()
        };
        let others: Vec<_> = batch.into_iter().filter(|it| !is_left_out(it)).collect();
        others.into_iter().rev().for_each(|item| self.remaining.push_front(item));
    }

    /// After the comparison, it is too late to import nothing, so the other configs follow.
    fn ends_at_conflict(&self) -> bool {
        self.policy != TransferPolicy::Skip && !self.is_compared
    }

    /// Takes the next item. Returns `None` if it is left out for its content.
    fn next_request(&mut self) -> Option<Publish> {
        let TransferItem { key, content, details } = self.remaining.pop_front()?;
        self.unbatched -= 1;
        let (cas_md5, author) = (self.cas_condition(), self.author.clone());
        match content.read(self.archive.as_ref()) {
            Ok(text) => Some(Publish { key, content: text.into(), cas_md5, details, author }),
            Err(reason) => {
                self.failed.push(unpublished(&key, reason));
                None
            }
        }
    }

    fn publish_one<E: Edge>(
        mut self,
        request: Publish,
        then: impl Then<E, (Self, Option<Failure>)>,
    ) -> Next<E> {
        let (key, text) = (request.key.clone(), Arc::clone(request.content.text()));
        Step::try_ask(request, move |cx, published| {
            match published {
                Ok(Ok(_)) => self.published += 1,
                Ok(Err(reason)) => self.leave_out(&key, &text, &reason),
                Err(failure @ Failure::Config(Refusal::Review(_))) => {
                    return then(cx, (self, Some(failure)));
                }
                Err(Failure::Config(why)) => self.failed.push(unpublished(&key, why.to_string())),
                Err(failure) => return then(cx, (self, Some(failure))),
            }
            self.run(cx, then)
        })
    }

    fn patch(&self, item: &TransferItem) -> Result<Patch, UnpublishedConfig> {
        let TransferItem { key, content, details } = item;
        let text = content.read(self.archive.as_ref()).map_err(|why| unpublished(key, why))?;
        let to = Some((text.into(), details.clone()));
        Ok(Patch { key: key.clone(), cas_md5: self.cas_condition(), to })
    }

    /// CAS condition for publishing. Unless the policy is `Overwrite`, the condition is an empty
    /// md5, which matches only a missing config.
    fn cas_condition(&self) -> Option<Arc<str>> {
        (self.policy != TransferPolicy::Overwrite).then(|| Arc::from(""))
    }

    fn count_unchanged(&mut self, count: usize) {
        self.published += count;
        self.unchanged += count;
    }

    fn leave_out(&mut self, key: &ConfigKey, text: &str, reason: &NotPublished) {
        let reason = match reason {
            NotPublished::QuotaExceeded { bytes_max } => {
                format!("the configs of the namespace would exceed its quota of {bytes_max} bytes")
            }
            NotPublished::KeyMissing(_) if self.policy == TransferPolicy::Overwrite => {
                "the config is encrypted, and the new content has no data key".to_owned()
            }
            // An earlier attempt, whose client has given up, may still be running.
            NotPublished::Conflicts(conflicts)
                if self.is_compared
                    && conflicts.iter().all(|it| *it.current_md5 == config::md5_hex(text)) =>
            {
                return self.count_unchanged(1);
            }
            NotPublished::Conflicts(_) | NotPublished::KeyMissing(_) => {
                return self.keep_existing(key);
            }
            NotPublished::Missing
            | NotPublished::TooManyVersions { .. }
            | NotPublished::RolloutRefused(_) => "the publish was refused".to_owned(),
        };
        self.failed.push(unpublished(key, reason));
    }

    fn keep_existing(&mut self, key: &ConfigKey) {
        let config = unpublished(key, if self.is_compared { OTHER_CONTENT } else { "" });
        if self.policy == TransferPolicy::Skip {
            return self.skipped.push(config);
        }
        self.failed.push(config);
        if self.ends_at_conflict() {
            self.skipped.extend(self.remaining.drain(..).map(|item| unpublished(&item.key, "")));
        }
    }
}

fn unpublished(key: &ConfigKey, reason: impl Into<String>) -> UnpublishedConfig {
    UnpublishedConfig { key: key.clone(), reason: reason.into() }
}
