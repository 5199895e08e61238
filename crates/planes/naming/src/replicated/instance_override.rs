//! Instance overrides: an operator's changes to instances. They take precedence over what the
//! clients registered.
//!
//! An override outlives its instance, so a restart of the application does not undo it. If the
//! instance does not return, a command deletes the override. The command contains the address and
//! the revision of each override, so every node deletes the same ones, whatever instances it knows.
//!
//! An override holds only values that differ from the registered ones. Consoles send the whole
//! instance with each change, and would otherwise freeze all of it.

use crate::{Edit, FieldEdit, Instance, Size};
use base::Revision;
use journal::Kind;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Values that replace those registered by the client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct InstanceOverride {
    pub(crate) enabled: Option<bool>,
    pub(crate) weight: Option<f64>,
    pub(crate) metadata: Arc<BTreeMap<Arc<str>, Arc<str>>>,
    /// Revision of the last edit.
    pub(crate) revision: Revision,
    /// Whether the override never expires. The module `rows` encodes this field.
    #[serde(skip)]
    pub(crate) is_lasting: bool,
}

impl Size for InstanceOverride {
    fn size(&self) -> u64 {
        self.metadata.size()
    }
}

impl Edit {
    /// Leaves out the values that the client has registered, so that the override does not hide
    /// their later changes.
    pub(crate) fn beyond(self, registered: &Instance) -> Self {
        let (enabled, weight, mut metadata) = match self {
            Self::Replace { enabled, weight, metadata } => {
                (FieldEdit::beyond(Some(enabled), registered.enabled), Some(weight), Some(metadata))
            }
            // An explicit request to disable the instance must also hold when its client enables it
            // later.
            Self::Patch { enabled: Some(false), weight, metadata } => {
                (FieldEdit::Set(false), weight, metadata)
            }
            Self::Patch { enabled, weight, metadata } => {
                (FieldEdit::beyond(enabled, registered.enabled), weight, metadata)
            }
            Self::AddMetadata(_)
            | Self::RemoveMetadata(_)
            | Self::Fields { .. }
            | Self::DisableUntilEnabled => return self,
        };
        if let Some(metadata) = &mut metadata {
            metadata.retain(|key, value| registered.metadata.get(key) != Some(value));
        }
        Self::Fields { enabled, weight: FieldEdit::beyond(weight, registered.weight), metadata }
    }
}

impl<T: Copy + PartialEq> FieldEdit<T> {
    fn beyond(wanted: Option<T>, registered: T) -> Self {
        match wanted {
            None => Self::Keep,
            Some(value) if value == registered => Self::Clear,
            Some(value) => Self::Set(value),
        }
    }

    fn applied_to(self, current: Option<T>) -> Option<T> {
        match self {
            Self::Keep => current,
            Self::Clear => None,
            Self::Set(value) => Some(value),
        }
    }
}

impl InstanceOverride {
    /// Returns the instance with the override applied.
    pub(crate) fn over(&self, instance: &Arc<Instance>) -> Arc<Instance> {
        let mut shown = Instance::clone(instance);
        shown.enabled = self.enabled.unwrap_or(shown.enabled);
        shown.weight = self.weight.unwrap_or(shown.weight);
        for (key, value) in &*self.metadata {
            Arc::make_mut(&mut shown.metadata).insert(key.clone(), value.clone());
        }
        Arc::new(shown)
    }

    /// Returns the override after an edit. The edit is borrowed, because one command applies it to
    /// many instances.
    pub(crate) fn edited(mut self, edit: &Edit, revision: Revision) -> Self {
        self.revision = revision;
        match edit {
            Edit::Replace { enabled, weight, metadata } => {
                (self.enabled, self.weight) = (Some(*enabled), Some(*weight));
                self.metadata = Arc::new(metadata.clone());
            }
            Edit::Patch { enabled, weight, metadata } => {
                self.enabled = enabled.or(self.enabled);
                self.weight = weight.or(self.weight);
                self.metadata = metadata.clone().map_or(self.metadata, Arc::new);
            }
            Edit::AddMetadata(metadata) => {
                Arc::make_mut(&mut self.metadata).extend(metadata.clone())
            }
            Edit::RemoveMetadata(keys) => keys.iter().for_each(|key| {
                Arc::make_mut(&mut self.metadata).remove(key);
            }),
            Edit::Fields { enabled, weight, metadata } => {
                self.enabled = enabled.applied_to(self.enabled);
                self.weight = weight.applied_to(self.weight);
                self.metadata = metadata.clone().map_or(self.metadata, Arc::new);
            }
            Edit::DisableUntilEnabled => (self.enabled, self.is_lasting) = (Some(false), true),
        }
        self.is_lasting &= self.enabled == Some(false);
        self
    }

    /// Event for the values that differ from the former override.
    pub(crate) fn difference(&self, former: Option<&Self>) -> Kind {
        let none = Self::default();
        let former = former.unwrap_or(&none);
        // A value that is no longer overridden is the registered one again. For `enabled`, that is
        // the opposite.
        let enabled = self.enabled.or(former.enabled.map(|enabled| !enabled));
        let weight = || self.weight.map_or("as registered".into(), |it| it.to_string().into());
        Kind::InstanceEdited {
            enabled: enabled.filter(|_| self.enabled != former.enabled),
            weight: (self.weight != former.weight).then(weight),
            metadata: self.metadata != former.metadata,
        }
    }

    /// Whether the override changes nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.enabled.is_none() && self.weight.is_none() && self.metadata.is_empty()
    }

    /// Whether both overrides have the same effect.
    pub(crate) fn is_equivalent(&self, other: &Self) -> bool {
        let Self { enabled, weight, metadata, revision: _, is_lasting } = self;
        (*enabled, *weight, *is_lasting) == (other.enabled, other.weight, other.is_lasting)
            && *metadata == other.metadata
    }

    /// Number of characters in the keys and values of the metadata.
    pub(crate) fn metadata_chars(&self) -> usize {
        self.metadata.iter().map(entry_chars).sum()
    }

    /// Whether adding metadata would make the override longer than it is, and than `chars_max`.
    pub(crate) fn would_outgrow(
        &self,
        added: &BTreeMap<Arc<str>, Arc<str>>,
        chars_max: usize,
    ) -> bool {
        let kept = self.metadata.iter().filter(|(key, _)| !added.contains_key(*key));
        let chars: usize = kept.chain(added).map(entry_chars).sum();
        chars > chars_max && chars > self.metadata_chars()
    }
}

fn entry_chars((key, value): (&Arc<str>, &Arc<str>)) -> usize {
    key.chars().count() + value.chars().count()
}
