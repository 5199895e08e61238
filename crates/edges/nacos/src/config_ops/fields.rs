//! Common parameters of config operations: fields of gRPC requests, and HTTP parameters.

use crate::{
    operation::{Context, check},
    wire::{
        error::{ApiError, ErrorCode, ErrorFormat},
        form::{self, Form},
    },
};
use access::{Principal, Resource};
use config::{Author, ConfigKey, LabelRuleError, Refusal};
use http::StatusCode;
use std::sync::Arc;

/// Nacos's text for a config that does not exist.
pub(crate) const NOT_FOUND: &str = "config data not exist";
pub(crate) const NOT_FOUND_V3: &str = "Config not exist, please publish Config first.";
/// Nacos's text for a compare-and-set that failed because the stored md5 differs from the expected
/// md5.
pub(crate) const CAS_CONFLICT: &str = "Cas publish fail, server md5 may have changed.";

/// Fields that identify a config in a gRPC request.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigFields {
    pub(crate) data_id: Option<String>,
    pub(crate) group: Option<String>,
    pub(crate) tenant: Option<String>,
}

/// Defines the struct of a gRPC request: the fields that identify a config, plus the given fields.
/// The macro is used instead of serde's `flatten`, which would first buffer the whole request.
macro_rules! request_of_config {
    ($(#[$about:meta])* struct $name:ident { $($(#[$how:meta])* $field:ident: $kind:ty,)* }) => {
        $(#[$about])*
        #[derive(Default, serde::Deserialize)]
        #[serde(rename_all = "camelCase", default)]
        struct $name {
            #[serde(deserialize_with = "crate::wire::json::text")]
            data_id: Option<String>,
            #[serde(deserialize_with = "crate::wire::json::text")]
            group: Option<String>,
            #[serde(deserialize_with = "crate::wire::json::text")]
            tenant: Option<String>,
            $($(#[$how])* $field: $kind,)*
        }

        impl $name {
            /// Moves the fields that identify the config out of the request.
            fn config(&mut self) -> $crate::config_ops::fields::ConfigFields {
                $crate::config_ops::fields::ConfigFields {
                    data_id: self.data_id.take(),
                    group: self.group.take(),
                    tenant: self.tenant.take(),
                }
            }
        }
    };
}
pub(crate) use request_of_config;

impl ConfigFields {
    pub(crate) fn filter(&self) -> Result<(), ApiError> {
        check::data_id(trimmed(&self.data_id))?;
        check::group(trimmed(&self.group))?;
        check::namespace(trimmed(&self.tenant))
    }

    /// Key of the config; `None` if the data id or the group is blank.
    pub(crate) fn key(&self) -> Option<ConfigKey> {
        self.key_or_error().ok()
    }

    /// Key of the config.
    ///
    /// # Errors
    /// If the data id or the group is blank. The error has Nacos's text for that field.
    pub(crate) fn key_or_error(&self) -> Result<ConfigKey, ApiError> {
        key(trimmed(&self.data_id), trimmed(&self.group), self.tenant.as_deref())
    }
}

fn trimmed(field: &Option<String>) -> &str {
    field.as_deref().unwrap_or_default().trim()
}

fn key(data_id: &str, group: &str, tenant: Option<&str>) -> Result<ConfigKey, ApiError> {
    for (name, value) in [("dataId", data_id), ("group", group)] {
        if value.is_empty() {
            return Err(ApiError::caused(format!("invalid {name} : {value}")));
        }
    }
    let namespace = form::canonical(tenant);
    Ok(ConfigKey { namespace, group: group.into(), data_id: data_id.into() })
}

/// Reads a config key from HTTP parameters.
pub(crate) fn key_of_form(form: &Form) -> Result<ConfigKey, ApiError> {
    if form.api.is_v3() {
        // Nacos reports a missing group first.
        let group = form.required("groupName")?;
        return key(form.required("dataId")?, group, form.get("namespaceId"));
    }
    let data_id = form.get("dataId").ok_or_else(|| ApiError::missing("dataId"))?;
    let group = form.get("group").ok_or_else(|| ApiError::missing("group"))?;
    key(data_id.trim(), group.trim(), tenant_of_form(form))
}

/// Returns the namespace parameter: `tenant` in v1, `namespaceId` from v2 on. If both are present,
/// a non-blank `tenant` takes precedence. Some clients send both and leave one blank.
pub(crate) fn tenant_of_form(form: &Form) -> Option<&str> {
    let [tenant, namespace] = ["tenant", "namespaceId"].map(|name| form.get(name));
    tenant.filter(|text| !text.trim().is_empty()).or(namespace).or(tenant)
}

/// Returns the namespace filter for a request that selects configs by id. Returns `None`, which
/// matches all namespaces, if `name` is absent or blank. Older clients send no namespace in these
/// requests.
pub(crate) fn namespace_of_ids(name: Option<&str>) -> Option<Arc<str>> {
    name.filter(|name| !name.trim().is_empty()).map(|name| form::canonical(Some(name)))
}

/// Author name that the client sends as `src_user`. The console API of v3 spells the parameter
/// `srcUser`.
pub(crate) fn source_user(form: &Form) -> String {
    form.non_blank("src_user").or_else(|| form.non_blank("srcUser")).unwrap_or_default().to_owned()
}

pub(crate) fn resource(key: &ConfigKey) -> Resource {
    Resource::Config {
        namespace: key.namespace.clone(),
        group: key.group.clone(),
        data_id: key.data_id.clone(),
    }
}

/// Author of a change: the authenticated user, or else `source_user`, the name that the client
/// sent.
pub(crate) fn author(context: &Context<'_>, source_user: &str) -> Author {
    let user: Arc<str> = match &context.call.principal {
        Principal::User(user) => user.clone(),
        Principal::Anonymous | Principal::Open | Principal::Guest => source_user.into(),
    };
    Author { user, address: context.address().into() }
}

/// Converts a refusal by the config center to an error.
pub(crate) fn config_error(refusal: &Refusal) -> ApiError {
    let (status, code) = match refusal {
        Refusal::ContentBlank => return ApiError::caused("content is blank : "),
        Refusal::InvalidLabelRule(error) => {
            return ApiError::caused(refusal.to_string()).with_code(match error {
                LabelRuleError::Name => ErrorCode::GrayNameInvalid,
                LabelRuleError::Version => ErrorCode::GrayVersionInvalid,
                LabelRuleError::Expression(_) => ErrorCode::GrayRuleInvalid,
            });
        }
        Refusal::ContentTooLarge { .. } | Refusal::ChangesTooLarge { .. } => {
            (StatusCode::PAYLOAD_TOO_LARGE, 400)
        }
        Refusal::DetailTooLong { .. }
        | Refusal::TooManyTags { .. }
        | Refusal::TooManyOwnKeys { .. }
        | Refusal::OwnKeyEmpty
        | Refusal::DotName { .. }
        | Refusal::TagIllegal
        | Refusal::FutureVersion { .. }
        | Refusal::NoChanges
        | Refusal::TooManyChanges { .. }
        | Refusal::ChangedTwice { .. }
        | Refusal::AddressesBlank
        | Refusal::RolloutVersion
        | Refusal::GrayKeyMissing
        | Refusal::InvalidRollout(_)
        | Refusal::InvalidRetention(_)
        | Refusal::TooManyPatterns { .. }
        | Refusal::TooManyListeners { .. } => (StatusCode::BAD_REQUEST, 400),
        Refusal::ListenersFull { .. } | Refusal::HistoryBusy(_) => {
            (StatusCode::SERVICE_UNAVAILABLE, 503)
        }
        Refusal::Unreadable(_) => (StatusCode::INTERNAL_SERVER_ERROR, 500),
        Refusal::Review(_) => (StatusCode::FORBIDDEN, 403),
    };
    ApiError::new(ErrorFormat::Caused, status, code, refusal.to_string())
}
