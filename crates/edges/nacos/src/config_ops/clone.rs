//! Copies configs to another namespace: `POST /v1/cs/configs?clone=true` with a JSON list of the
//! selected configs, and `cs/config/clone` of v3.

use super::{
    fields::{author, namespace_of_ids, resource, source_user, tenant_of_form},
    import::namespace_exists,
    transfer::{Failure, read_policy, transfer},
};
use crate::{
    operation::{Context, Guard, Next, Operation, check, respond},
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
use edge::{ConfigTransfer, TransferContent, TransferItem, TransferPolicy};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of configs in one request.
pub(crate) const CLONED_MAX: usize = 10_000;
/// Nacos's text for a completed clone.
const SUCCESS_TEXT: &str = "Clone Completed Successfully";

#[derive(Debug)]
struct CloneConfigs {
    /// Namespace of the originals. `None` means all namespaces.
    source: Option<Arc<str>>,
    /// Namespace of the copies.
    namespace: Arc<str>,
    policy: TransferPolicy,
    source_user: String,
    /// Configs to copy. The key is the numeric config id that config lists show.
    selected: BTreeMap<u64, NewNames>,
}

/// Group and data id of the copy. `None` keeps the value of the original.
#[derive(Debug)]
struct NewNames {
    group: Option<Arc<str>>,
    data_id: Option<Arc<str>>,
}

/// One entry of the JSON list in the request. The aliases are the field names in the admin API of
/// v3.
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

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let present = |name| form.get(name).ok_or_else(|| ApiError::missing(name));
    let (source, target) = match form.api {
        Api::BeforeV3 => (None, tenant_of_form(form).ok_or_else(|| ApiError::missing("tenant"))?),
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
        let id: u64 = id.ok_or_else(|| ApiError::caused("invalid cfgId : numbers are taken"))?;
        let name = |text: Option<String>| {
            text.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty())
        };
        let (group, data_id) = (name(group), name(data_id));
        check::group(group.as_deref().unwrap_or_default())?;
        check::data_id(data_id.as_deref().unwrap_or_default())?;
        let names = NewNames { group: group.map(Arc::from), data_id: data_id.map(Arc::from) };
        selected.entry(id).or_insert(names);
    }
    Ok(CloneConfigs {
        source: namespace_of_ids(source),
        namespace: form::canonical(Some(target)),
        policy: read_policy(form.non_blank("policy"))?,
        source_user: source_user(form),
        selected,
    }
    .into_operation())
}

impl CloneConfigs {
    /// Requires only a login, because the configs are not known yet. `run` checks the permission
    /// for each config.
    fn into_operation(self) -> Operation {
        let guard = Guard::all(Action::Write, Vec::new(), Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &mut Context<'_>) -> Next {
        let api = context.transport.api();
        if self.selected.is_empty() {
            return respond(Failure::NothingSelected.response(api, None));
        }
        if !namespace_exists(context, &self.namespace) {
            return respond(Failure::NamespaceUnknown.response(api, None));
        }
        let is_selected = |entry: &Entry| self.selected.contains_key(&entry.created.0);
        let found = context.views.configs(self.source.as_deref(), &is_selected, 0, CLONED_MAX);
        if found.items.is_empty() {
            return respond(Failure::Empty.response(api, None));
        }
        let items: Vec<TransferItem> = found.items.iter().map(|entry| self.item(entry)).collect();
        for (original, copy) in found.items.iter().zip(&items) {
            context.authorize(Action::Read, &resource(&original.key))?;
            context.authorize(Action::Write, &resource(&copy.key))?;
        }
        let configs =
            ConfigTransfer::new(self.policy, author(context, &self.source_user), items, None);
        transfer(context, configs, Vec::new(), SUCCESS_TEXT)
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
        TransferItem::new(key, content, entry.details.clone())
    }
}
