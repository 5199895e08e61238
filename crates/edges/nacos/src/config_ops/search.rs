//! Searches configs: `GET /v1/cs/configs?search=accurate|blur`. Also lists all configs of a
//! namespace: `GET /v1/cs/history/configs`. In v3 these are `cs/config/list`,
//! `cs/config/searchDetail` and `cs/history/configs`.
//!
//! The search reads the views in several steps, so it never delays writers. Writes between the
//! steps may be missing in the result.

use super::{fields::tenant_of_form, v3_format::BasicInfo};
use crate::{
    operation::{Context, Guard, Next, Operation, check, filter::Filter, respond},
    wire::{
        error::ApiError,
        form::{self, Form},
        paging::{self, Paging},
        response::{JSON, JSON_UTF8},
    },
};
use access::Resource;
use base::Consistency;
use config::Entry;
use serde::Serialize;
use std::sync::Arc;

const PAGE_SIZE_DEFAULT: usize = 100;
/// Maximum number of tags in a search. The same limit applies to content types. A limit is needed
/// because each tag and type is compared with every config.
const CHOICES_MAX: usize = 100;

#[derive(Debug)]
struct SearchConfigs {
    namespace: Arc<str>,
    /// Namespace as the client wrote it.
    tenant: String,
    group: Filter,
    data_id: Filter,
    app_name: Filter,
    content: Filter,
    /// Selects configs with any of these tags; empty means all.
    tags: Vec<String>,
    types: Vec<String>,
    /// Resource for the permission check. It covers all configs that the search can return.
    scope: Resource,
    format: ResultFormat,
}

/// Shape of the search result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ResultFormat {
    /// One page of configs. Before v3, the page includes their contents.
    Page { paging: Paging, blurred: bool },
    /// All configs, without contents.
    Names,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let blurred = is_blurred(form.non_blank("search").unwrap_or("blur"))?;
    let required = |name| form.get(name).map(str::trim).ok_or_else(|| ApiError::missing(name));
    read(form, blurred, required("dataId")?, required("group")?)
}

pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
    check::namespace(tenant_of_form(form).unwrap_or_default().trim())?;
    let blurred = is_blurred(form.non_blank("search").unwrap_or("blur"))?;
    let text = |name| form.non_blank(name).unwrap_or_default();
    read(form, blurred, text("dataId"), text("groupName"))
}

fn read(form: &Form, blurred: bool, data_id: &str, group: &str) -> Result<Operation, ApiError> {
    let paging = form.paging(PAGE_SIZE_DEFAULT)?;
    let filter = if blurred { Filter::blurred } else { Filter::accurate };
    let filter_of = |name| filter(form.non_blank(name).unwrap_or_default());
    let list = |name| {
        let joined = form.joined(name);
        let texts = joined.split(',').map(str::trim).filter(|text| !text.is_empty());
        let texts: Vec<String> = texts.take(CHOICES_MAX + 1).map(str::to_owned).collect();
        let too_many = || ApiError::caused(format!("more than {CHOICES_MAX} values of {name}"));
        if texts.len() > CHOICES_MAX { Err(too_many()) } else { Ok(texts) }
    };
    let or_all = |text: &str| if text.is_empty() { "*".into() } else { text.into() };
    let namespace = form::canonical(tenant_of_form(form));
    Ok(SearchConfigs {
        scope: Resource::Config {
            namespace: namespace.clone(),
            group: or_all(group),
            data_id: or_all(data_id),
        },
        namespace,
        tenant: tenant_of_form(form).unwrap_or_default().to_owned(),
        group: filter(group),
        data_id: filter(data_id),
        app_name: filter_of("appName"),
        content: match form.non_blank("configDetail") {
            Some(part) if form.api.is_v3() => Filter::containing(part),
            Some(_) | None => filter_of("config_detail"),
        },
        tags: list(form.api.name("config_tags", "configTags"))?,
        types: list(form.api.name("types", "type"))?,
        format: ResultFormat::Page { paging, blurred },
    }
    .into_operation())
}

pub(crate) fn of_namespace(form: &Form) -> Result<Operation, ApiError> {
    let missing = || ApiError::missing(form.api.name("tenant", "namespaceId"));
    let tenant = tenant_of_form(form).ok_or_else(missing)?;
    let namespace = form::canonical(Some(tenant));
    let all = || "*".into();
    Ok(SearchConfigs {
        scope: Resource::Config { namespace: namespace.clone(), group: all(), data_id: all() },
        namespace,
        tenant: tenant.to_owned(),
        group: Filter::default(),
        data_id: Filter::default(),
        app_name: Filter::default(),
        content: Filter::default(),
        tags: Vec::new(),
        types: Vec::new(),
        format: ResultFormat::Names,
    }
    .into_operation())
}

fn is_blurred(search: &str) -> Result<bool, ApiError> {
    match search {
        "blur" => Ok(true),
        "accurate" => Ok(false),
        other => {
            Err(ApiError::caused(format!("invalid search : {other}: accurate or blur is taken")))
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ConfigItem<'a> {
    id: String,
    data_id: &'a str,
    group: &'a str,
    content: Option<&'a str>,
    md5: Option<&'a str>,
    encrypted_data_key: Option<&'a str>,
    tenant: &'a str,
    app_name: &'a str,
    r#type: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_modified: Option<u64>,
}

impl SearchConfigs {
    fn into_operation(self) -> Operation {
        let guard = Guard::read(self.scope.clone(), Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let paging = match self.format {
            ResultFormat::Page { paging, .. } => paging,
            ResultFormat::Names => Paging::ALL,
        };
        let matches = |entry: &Entry| self.matches(entry);
        let namespace = Some(&*self.namespace);
        let found = paging
            .read(|offset, limit| context.views.configs(namespace, &matches, offset, limit))?;
        let is_v3 = context.transport.api().is_v3();
        let v3_items = found.items.iter().map(|entry| BasicInfo::of(entry));
        match self.format {
            ResultFormat::Page { paging, .. } if is_v3 => {
                respond(paging::encode(JSON, &paging.page(found.count, v3_items))?)
            }
            ResultFormat::Page { paging, blurred } => self.page(context, &found, paging, blurred),
            ResultFormat::Names if is_v3 => {
                respond(paging::encode(JSON, &v3_items.collect::<Vec<_>>())?)
            }
            ResultFormat::Names => {
                let items: Vec<ConfigItem<'_>> = found.items.iter().map(|e| self.item(e)).collect();
                respond(paging::encode(JSON_UTF8, &items)?)
            }
        }
    }

    fn matches(&self, entry: &Entry) -> bool {
        let Entry { key, content, details, .. } = entry;
        let has_tag = |tag: &String| details.tags.split(',').any(|own_tag| own_tag.trim() == tag);
        self.data_id.matches(&key.data_id)
            && self.group.matches(&key.group)
            && self.app_name.matches(&details.app_name)
            && (self.types.is_empty() || self.types.iter().any(|t| **t == *details.content_type))
            && (self.tags.is_empty() || self.tags.iter().any(has_tag))
            && self.content.matches(content)
    }

    fn page(
        &self,
        context: &Context<'_>,
        found: &edge::Page<Arc<Entry>>,
        paging: Paging,
        blurred: bool,
    ) -> Next {
        let bytes: usize = found.items.iter().map(|entry| entry.content.len()).sum();
        paging::check_bytes(bytes)?;
        let Some(_room) = context.views.output().reserve(bytes) else {
            return Err(ApiError::no_room());
        };
        let items = found.items.iter().map(|entry| {
            let key = &entry.details.encrypted_data_key;
            let encrypted_data_key = Some(&**key).filter(|key| blurred || !key.is_empty());
            let content = Some(&*entry.content);
            ConfigItem { content, encrypted_data_key, last_modified: None, ..self.item(entry) }
        });
        respond(paging::encode(JSON_UTF8, &paging.page(found.count, items))?)
    }

    fn item<'a>(&'a self, entry: &'a Entry) -> ConfigItem<'a> {
        ConfigItem {
            id: entry.created.0.to_string(),
            data_id: &entry.key.data_id,
            group: &entry.key.group,
            content: None,
            md5: None,
            encrypted_data_key: None,
            tenant: &self.tenant,
            app_name: &entry.details.app_name,
            r#type: &entry.details.content_type,
            last_modified: Some(entry.modified_ms),
        }
    }
}
