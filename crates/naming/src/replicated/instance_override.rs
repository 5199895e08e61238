//! Instance overrides: an operator's changes to instances. They take precedence over what the clients registered.
//!
//! An override outlives its instance, so a restart of the application does not undo it. If the instance does not
//! return, a command deletes the override. The command contains the address and the revision of each override, so every
//! node deletes the same ones, whatever instances it knows.

use crate::{Edit, Instance, limits::METADATA_CHARS_MAX};
use base::Revision;
use journal::Kind;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Values that replace those registered by the client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct InstanceOverride {
    pub(crate) enabled: Option<bool>,
    pub(crate) weight: Option<f64>,
    pub(crate) metadata: BTreeMap<Arc<str>, Arc<str>>,
    /// Revision of the last edit.
    pub(crate) revision: Revision,
}

impl InstanceOverride {
    /// Returns the instance with the override applied.
    pub(crate) fn over(&self, instance: &Arc<Instance>) -> Arc<Instance> {
        let mut shown = Instance::clone(instance);
        shown.enabled = self.enabled.unwrap_or(shown.enabled);
        shown.weight = self.weight.unwrap_or(shown.weight);
        for (key, value) in &self.metadata {
            shown.metadata.insert(key.clone(), value.clone());
        }
        Arc::new(shown)
    }

    /// Returns the override after an edit. The edit is borrowed, because one command applies it to many instances.
    pub(crate) fn edited(mut self, edit: &Edit, revision: Revision) -> Self {
        self.revision = revision;
        match edit {
            Edit::Replace { enabled, weight, metadata } => {
                (self.enabled, self.weight) = (Some(*enabled), Some(*weight));
                self.metadata = metadata.clone();
            }
            Edit::Patch { enabled, weight, metadata } => {
                self.enabled = enabled.or(self.enabled);
                self.weight = weight.or(self.weight);
                self.metadata = metadata.clone().unwrap_or(self.metadata);
            }
            Edit::AddMetadata(metadata) => self.metadata.extend(metadata.clone()),
            Edit::RemoveMetadata(keys) => keys.iter().for_each(|key| {
                self.metadata.remove(key);
            }),
        }
        self
    }

    /// Event for the values that differ from the former override.
    pub(crate) fn difference(&self, former: Option<&Self>) -> Kind {
        let none = Self::default();
        let former = former.unwrap_or(&none);
        Kind::InstanceEdited {
            enabled: self.enabled.filter(|_| self.enabled != former.enabled),
            weight: self
                .weight
                .filter(|_| self.weight != former.weight)
                .map(|weight| weight.to_string().into()),
            metadata: self.metadata != former.metadata,
        }
    }

    /// Whether the override changes nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.enabled.is_none() && self.weight.is_none() && self.metadata.is_empty()
    }

    /// Whether both overrides have the same effect.
    pub(crate) fn is_equivalent(&self, other: &Self) -> bool {
        let Self { enabled, weight, metadata, revision: _ } = self;
        *enabled == other.enabled && *weight == other.weight && *metadata == other.metadata
    }

    pub(crate) fn fits(&self) -> bool {
        let chars = |text: &Arc<str>| text.chars().count();
        let metadata = self.metadata.iter();
        metadata.map(|(key, value)| chars(key) + chars(value)).sum::<usize>() <= METADATA_CHARS_MAX
    }
}
