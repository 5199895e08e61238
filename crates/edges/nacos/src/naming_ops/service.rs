//! Creates, updates and removes a service: `POST`, `PUT` and `DELETE /v1/ns/service`. The module
//! `service_detail` serves `GET`.

use super::fields::{apply, write_guard};
use crate::{
    operation::Operation,
    wire::{error::ApiError, form::Form, json},
};
use edge::ask::{
    Ask,
    naming::{CreateService, RemoveService, UpdateService},
};
use naming::{Selector, ServiceKey, ServiceKind, ServiceMetadata};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Parses a v1 request to create a service. The parameter `ephemeral` is ignored, and the first
/// registration decides whether the service is ephemeral or persistent. This is needed because
/// some clients create a service as ephemeral and then register persistent instances, which
/// Nacos accepts.
pub(crate) fn create(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let metadata = read_metadata(form, form.non_blank("protectThreshold").unwrap_or("0"))?;
    Ok(change(&service, CreateService { service: service.clone(), metadata }))
}

pub(crate) fn create_v2(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let mut metadata = read_metadata(form, form.non_blank("protectThreshold").unwrap_or("0"))?;
    // The parameter `ephemeral` decides the kind of the service; if it is absent, the first
    // registration decides. Official Nacos 2.5.1 instead always creates a persistent service, and
    // then refuses ephemeral instances.
    metadata.kind = form.boolean("ephemeral")?.map(|ephemeral| match ephemeral {
        true => ServiceKind::Ephemeral,
        false => ServiceKind::Persistent,
    });
    Ok(change(&service, CreateService { service: service.clone(), metadata }))
}

pub(crate) fn update(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let threshold = form.non_blank("protectThreshold");
    let threshold = threshold.ok_or_else(|| ApiError::required("protectThreshold"))?;
    let metadata = read_metadata(form, threshold)?;
    Ok(change(&service, UpdateService { service: service.clone(), metadata }))
}

/// Like v1, but the protect threshold is optional.
pub(crate) fn update_v2(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let threshold = form.non_blank("protectThreshold").unwrap_or("0");
    let metadata = read_metadata(form, threshold)?;
    Ok(change(&service, UpdateService { service: service.clone(), metadata }))
}

pub(crate) fn remove(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    Ok(change(&service, RemoveService { service: service.clone() }))
}

/// JSON format of a selector.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SelectorInfo<'a> {
    r#type: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    expression: Option<&'a str>,
    context_type: &'static str,
}

impl<'a> SelectorInfo<'a> {
    pub(crate) fn of(selector: &'a Selector) -> Self {
        let context_type = if &*selector.kind == NO_SELECTOR { "NONE" } else { "CMDB" };
        Self { r#type: &selector.kind, expression: selector.expression.as_deref(), context_type }
    }
}

const NO_SELECTOR: &str = "none";
const LABEL_SELECTOR: &str = "label";

/// Reads the properties of a service from the parameters.
fn read_metadata(form: &Form, threshold: &str) -> Result<ServiceMetadata, ApiError> {
    let threshold = threshold.parse().ok().filter(|number| (0.0..=1.0).contains(number));
    let protect_threshold: f64 = threshold.ok_or_else(|| {
        ApiError::plain("Param 'protectThreshold' is illegal, the value should be between 0 and 1.")
    })?;
    Ok(ServiceMetadata {
        // `abs` turns minus zero into zero, because minus zero would be encoded as `-0.0`.
        protect_threshold: protect_threshold.abs(),
        metadata: form.metadata()?.unwrap_or_default(),
        selector: form.non_blank("selector").map(selector).transpose()?.unwrap_or_default(),
        kind: None,
    })
}

fn selector(text: &str) -> Result<Selector, ApiError> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct SelectorParameter {
        #[serde(deserialize_with = "json::text")]
        r#type: Option<String>,
        #[serde(deserialize_with = "json::text")]
        expression: Option<String>,
    }
    let parameter: SelectorParameter = json::read_polymorphic(text.as_bytes())
        .map_err(|error| ApiError::plain(format!("not match any type of selector! {error}")))?;
    match parameter.r#type.as_deref() {
        Some(NO_SELECTOR) => Ok(Selector::default()),
        Some(LABEL_SELECTOR) => Ok(Selector {
            kind: LABEL_SELECTOR.into(),
            expression: parameter.expression.map(Arc::from),
        }),
        Some(_) | None => Err(ApiError::plain("not match any type of selector!")),
    }
}

fn change(service: &ServiceKey, request: impl Ask + Send) -> Operation {
    Operation::new(write_guard(service), |_| apply(request, ""))
}
