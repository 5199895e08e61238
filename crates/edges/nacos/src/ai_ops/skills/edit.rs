//! Removes versions of a skill, or replaces its labels: `DELETE ai/skills` and
//! `PUT ai/skills/labels` of the admin and console APIs.

use super::index::{self, Index};
use crate::{
    ai_ops::{
        commit::{Plan, commit},
        store,
    },
    operation::{Context, Operation},
    wire::{error::ApiError, form::Form, json, response::Response},
};
use access::Action;
use config::ConfigKey;
use std::collections::BTreeMap;

/// Maximum size of the labels of a skill, as JSON.
const LABELS_BYTES_MAX: usize = 4096;

#[derive(Debug)]
struct EditSkill {
    key: ConfigKey,
    edit: Edit,
}

#[derive(Debug)]
enum Edit {
    /// Removes the given version and its labels. `None` removes all versions.
    Remove(Option<String>),
    /// Replaces all labels. If the new labels lack `latest`, the old `latest` is kept.
    Labels(BTreeMap<String, String>),
}

pub(crate) fn remove(form: &Form) -> Result<Operation, ApiError> {
    from_http(form, Edit::Remove(form.non_blank("version").map(str::to_owned)))
}

pub(crate) fn labels(form: &Form) -> Result<Operation, ApiError> {
    let text = Some(form.required("labels")?).filter(|text| text.len() <= LABELS_BYTES_MAX);
    let labels = text.and_then(|text| json::read(text.as_bytes()).ok()).ok_or_else(|| {
        ApiError::plain(format!(
            "Param 'labels' is illegal, it should be a JSON object of versions, of at most {LABELS_BYTES_MAX} bytes."
        ))
    })?;
    from_http(form, Edit::Labels(labels))
}

fn from_http(form: &Form, edit: Edit) -> Result<Operation, ApiError> {
    let key = index::key_of_form(form, "skillName")?;
    Ok(EditSkill { key, edit }.into_operation())
}

impl EditSkill {
    fn into_operation(self) -> Operation {
        Operation::new(store::guard(Action::Write, &self.key), move |context| {
            commit(context, move |context| self.plan(context))
        })
    }

    fn plan(&self, context: &Context<'_>) -> Result<Plan, ApiError> {
        let mut index = Index::read(context, &self.key)?;
        let mut removals = Vec::new();
        match &self.edit {
            Edit::Remove(selected) => {
                selected.as_ref().map(|version| index.version(version)).transpose()?;
                let is_removed = |it: &String| selected.as_ref().is_none_or(|one| one == it);
                let removed = index.versions.extract_if(.., |it| is_removed(&it.version));
                removals.extend(removed.map(|it| index::archive_key(&self.key, &it.version)));
                index.labels.retain(|_, version| !is_removed(version));
            }
            Edit::Labels(labels) => {
                labels.values().try_for_each(|version| index.version(version).map(drop))?;
                index.labels.retain(|label, _| label == store::LATEST);
                index.labels.extend(labels.clone());
            }
        }
        let mut changes = vec![index.change(self.key.clone())];
        changes.extend(removals.into_iter().map(store::remove));
        Ok(Plan::new(changes, Response::text("ok")))
    }
}
