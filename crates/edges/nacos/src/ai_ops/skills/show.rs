//! Shows skills with their versions and labels: `GET ai/skills` and `ai/skills/list` of the admin
//! and console APIs.

use super::index::{self, INDEX_GROUP, Index};
use crate::{
    ai_ops::{search::Search, store},
    operation::{Context, Operation, filter::Filter, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Action;
use config::ConfigKey;
use serde_json::{Value, json};

#[derive(Debug)]
struct ShowSkills {
    /// Key of the skill's index config. If the request lists skills, the data id of the key is `*`.
    key: ConfigKey,
    search: Option<Search>,
}

pub(crate) fn one(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowSkills { key: index::key_of_form(form, "skillName")?, search: None }.into_operation())
}

pub(crate) fn list(form: &Form) -> Result<Operation, ApiError> {
    let search = Search::from_http(form, "skillName", Filter::containing)?;
    let key = store::key(&search.namespace, INDEX_GROUP, "*");
    Ok(ShowSkills { key, search: Some(search) }.into_operation())
}

impl ShowSkills {
    fn into_operation(self) -> Operation {
        Operation::new(store::guard(Action::Read, &self.key), move |context| {
            respond(self.show(context)?)
        })
    }

    fn item(&self, index: &Index) -> Value {
        let latest = index.labeled(store::LATEST).ok();
        // Reports every skill as enabled and online, because Trine has no drafts and cannot disable
        // a skill. Without these fields, clients would show the skill as disabled.
        let online = |version| {
            let mut version = json!(version);
            version["status"] = json!("online");
            version
        };
        json!({
            "enable": true,
            "onlineCnt": index.versions.len(),
            "namespaceId": &*self.key.namespace,
            "name": index.name,
            "description": latest.map(|latest| &latest.description),
            "updateTime": latest.map(|latest| latest.update_time),
            "labels": index.labels,
            "versions": index.versions.iter().map(online).collect::<Vec<_>>(),
        })
    }

    fn show(&self, context: &Context<'_>) -> Result<Response, ApiError> {
        let Some(search) = &self.search else {
            return Ok(Response::json(&self.item(&Index::read(context, &self.key)?)));
        };
        let entries = store::group(context, &self.key.namespace, INDEX_GROUP)?;
        let skills: Vec<Index> = entries.iter().filter_map(|entry| Index::of(entry).ok()).collect();
        search.page(skills, |index| &index.name, |index| self.item(index))
    }
}
