//! Copies configs to another namespace: `POST /v1/cs/configs?clone=true` with a JSON list of the selected configs,
//! and `cs/config/clone` of v3.

use super::{
    fields::{author, namespace_of_ids, resource, source_user, tenant_of_form},
    import::namespace_exists,
    transfer::{Failure, Transfer, read_policy},
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check, fail},
    wire::{
        api::Api,
        error::ApiError,
        form::{self, Form},
        json,
    },
};
use access::Action;
use base::Consistency;
use config::{ConfigKey, Entry};
use edge::{TransferContent, TransferItem, TransferPolicy};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of configs in one request.
pub(crate) const CLONED_MAX: usize = 10_000;
/// Nacos's text for a completed clone.
const SUCCESS_TEXT: &str = "Clone Completed Successfully";

#[derive(Debug)]
pub(crate) struct CloneConfigs {
    /// Namespace of the originals. `None` means all namespaces.
    source: Option<Arc<str>>,
    /// Namespace of the copies.
    namespace: Arc<str>,
    policy: TransferPolicy,
    source_user: String,
    /// Configs to copy. The key is the numeric config id that config lists show.
    selected: BTreeMap<u64, NewNames>,
    transfer: Option<Transfer>,
}

/// Group and data id of the copy. `None` keeps the value of the original.
#[derive(Debug)]
struct NewNames {
    group: Option<Arc<str>>,
    data_id: Option<Arc<str>>,
}

/// One entry of the JSON list in the request. The aliases are the field names in the admin API of v3.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SelectedConfig {
    #[serde(deserialize_with = "json::text", alias = "configId")]
    cfg_id: Option<String>,
    #[serde(deserialize_with = "json::text", alias = "targetGroupName")]
    group: Option<String>,
    #[serde(deserialize_with = "json::text", alias = "targetDataId")]
    data_id: Option<String>,
}

impl CloneConfigs {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let present = |name| form.get(name).ok_or_else(|| ApiError::missing(name));
        let (source, target) = match form.api {
            Api::BeforeV3 => {
                (None, tenant_of_form(form).ok_or_else(|| ApiError::missing("tenant"))?)
            }
            Api::V3 => (form.get("sourceNamespaceId"), present("namespaceId")?),
            Api::V3Console => (form.get("namespaceId"), present("targetNamespaceId")?),
        };
        let list: Vec<Option<SelectedConfig>> = json::read(&form.body)
            .map_err(|error| ApiError::caused(format!("the list cannot be read: {error}")))?;
        if list.len() > CLONED_MAX {
            return Err(ApiError::caused(format!("more than {CLONED_MAX} configs in one request")));
        }
        let mut selected = BTreeMap::new();
        for SelectedConfig { cfg_id, group, data_id } in list.into_iter().flatten() {
            let id = cfg_id.as_deref().and_then(|id| id.trim().parse().ok());
            let id: u64 =
                id.ok_or_else(|| ApiError::caused("invalid cfgId : numbers are taken"))?;
            let name = |text: Option<String>| {
                text.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty())
            };
            let (group, data_id) = (name(group), name(data_id));
            check::group(group.as_deref().unwrap_or_default())?;
            check::data_id(data_id.as_deref().unwrap_or_default())?;
            let names = NewNames { group: group.map(Arc::from), data_id: data_id.map(Arc::from) };
            selected.entry(id).or_insert(names);
        }
        Ok(Self {
            source: namespace_of_ids(source),
            namespace: form::canonical(Some(target)),
            policy: read_policy(form.non_blank("policy"))?,
            source_user: source_user(form),
            selected,
            transfer: None,
        }
        .into())
    }

    fn item(&self, entry: &Entry) -> TransferItem {
        let names = self.selected.get(&entry.created.0);
        let group = names.and_then(|names| names.group.clone());
        let data_id = names.and_then(|names| names.data_id.clone());
        let key = ConfigKey {
            namespace: self.namespace.clone(),
            group: group.unwrap_or_else(|| entry.key.group.clone()),
            data_id: data_id.unwrap_or_else(|| entry.key.data_id.clone()),
        };
        let content = TransferContent::Text(entry.content.clone());
        TransferItem { key, content, details: entry.details.clone() }
    }
}

impl Operate for CloneConfigs {
    /// Requires only a login, because the configs are not known yet. `run` checks the permission for each config.
    fn requirement(&self) -> Requirement {
        Requirement::Permission {
            action: Action::Write,
            resources: Vec::new(),
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let api = context.transport.api();
        if self.selected.is_empty() {
            return Step::Respond(Failure::NothingSelected.response(api, None));
        }
        if !namespace_exists(context, &self.namespace) {
            return Step::Respond(Failure::NamespaceUnknown.response(api, None));
        }
        let is_selected = |entry: &Entry| self.selected.contains_key(&entry.created.0);
        let found = context.views.configs(self.source.as_deref(), &is_selected, 0, CLONED_MAX);
        if found.items.is_empty() {
            return Step::Respond(Failure::Empty.response(api, None));
        }
        let items: Vec<TransferItem> = found.items.iter().map(|entry| self.item(entry)).collect();
        let access = context.views.access();
        let allows = |action, key: &ConfigKey| {
            access.allows(context.principal, action, &resource(key)).is_ok()
        };
        let readable = found.items.iter().all(|entry| allows(Action::Read, &entry.key));
        if !readable || !items.iter().all(|item| allows(Action::Write, &item.key)) {
            return Step::Fail(ApiError::forbidden("authorization failed!"));
        }
        let author = author(context, &self.source_user);
        let transfer =
            self.transfer.insert(Transfer::new(self.policy, author, items, api, SUCCESS_TEXT));
        transfer.next(|_| None)
    }

    fn resume(&mut self, _: &mut Context<'_>, event: Event) -> Step {
        match &mut self.transfer {
            Some(transfer) => transfer.resume(event, |_| None),
            None => fail(event),
        }
    }
}
