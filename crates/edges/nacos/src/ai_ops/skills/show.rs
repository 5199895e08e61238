//! Shows skills with their versions and labels: `GET ai/skills` and `ai/skills/list` of the admin and console APIs.

use super::index::{self, INDEX_GROUP, Index};
use crate::{
    ai_ops::{search::Search, store},
    operation::{Context, Operate, Operation, Requirement, Step, filter::Filter},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Action;
use config::ConfigKey;
use serde_json::{Value, json};

#[derive(Debug)]
pub(crate) struct ShowSkills {
    /// Key of the skill's index config. If the request lists skills, the data id of the key is `*`.
    key: ConfigKey,
    search: Option<Search>,
}

impl ShowSkills {
    pub(crate) fn one(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self { key: index::key_of_form(form, "skillName")?, search: None }.into())
    }

    pub(crate) fn list(form: &Form) -> Result<Operation, ApiError> {
        let search = Search::from_http(form, "skillName", Filter::containing)?;
        let key = store::key(&search.namespace, INDEX_GROUP, "*");
        Ok(Self { key, search: Some(search) }.into())
    }

    fn item(&self, index: &Index) -> Value {
        let latest = index.labeled(store::LATEST).ok();
        // Reports every skill as enabled and online, because Trine has no drafts and cannot disable a skill. Without these
        // fields, clients would show the skill as disabled.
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
        Ok(search.page(skills, |index| &index.name, |index| self.item(index)))
    }
}

impl Operate for ShowSkills {
    fn requirement(&self) -> Requirement {
        store::requirement(Action::Read, &self.key)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        self.show(context).map_or_else(Step::Fail, Step::Respond)
    }
}
