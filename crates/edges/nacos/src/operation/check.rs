//! The parameter filter. It checks the length and characters of names, and returns the same error
//! texts as Nacos.
//!
//! The filter runs before authentication and before the operation. It only checks parameters that
//! are present in the request.

use crate::wire::error::{ApiError, ErrorCode};
use edge::NameRule;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Upper bound for the total length of the metadata keys and values of one instance. The registry
/// also enforces the configured limit, which is lower.
pub(crate) const METADATA_CHARS_MAX: usize = naming::METADATA_CHARS_MAX;

fn check_param(name: &str, value: &str, rule: &NameRule) -> Result<(), ApiError> {
    if rule.is_too_long(value) {
        return Err(ApiError::filter(format!(
            "Param '{name}' is illegal, the param length should not exceed {}.",
            rule.chars_max
        ))
        .at_limit(plane::limits::NAME_LENGTH));
    }
    if !rule.accepts_characters(value) {
        return Err(ApiError::filter(format!(
            "Param '{name}' is illegal, illegal characters should not appear in the param."
        )));
    }
    Ok(())
}

pub(crate) fn namespace(value: &str) -> Result<(), ApiError> {
    check_param("namespaceId/tenant", value, &NameRule::NAMESPACE)
}

pub(crate) fn data_id(value: &str) -> Result<(), ApiError> {
    check_param("dataId", value, &NameRule::DATA_ID)
}

pub(crate) fn group(value: &str) -> Result<(), ApiError> {
    check_param("group", value, &NameRule::GROUP)
}

/// Checks a service name without its group.
pub(crate) fn service(value: &str) -> Result<(), ApiError> {
    check_param("serviceName", value, &NameRule::SERVICE)
}

pub(crate) fn cluster(value: &str) -> Result<(), ApiError> {
    check_param("cluster", value, &NameRule::CLUSTER)
}

pub(crate) fn ip(value: &str) -> Result<(), ApiError> {
    check_param("ip", value, &NameRule::IP)
}

pub(crate) fn port(value: Option<i64>) -> Result<u16, ApiError> {
    value.and_then(|port| u16::try_from(port).ok()).ok_or_else(|| {
        ApiError::filter(
            "Param 'port' is illegal, the value should be between 0 and 65535.".to_owned(),
        )
    })
}

pub(crate) fn metadata(map: &BTreeMap<Arc<str>, Arc<str>>) -> Result<(), ApiError> {
    let chars: usize = map.iter().map(|(k, v)| k.chars().count() + v.chars().count()).sum();
    if chars > METADATA_CHARS_MAX { Err(metadata_too_long(METADATA_CHARS_MAX)) } else { Ok(()) }
}

pub(crate) fn metadata_too_long(chars_max: usize) -> ApiError {
    let remedy = naming::LimitedText::Metadata.remedy(chars_max);
    let text = format!(
        "Param 'Metadata' is illegal, the param length should not exceed {chars_max}. Please {remedy}."
    );
    ApiError::filter(text).at_limit(naming::limits::INSTANCE_METADATA)
}

/// Checks that a weight is between 0 and 10 000. This excludes NaN and infinity, so weights can be
/// compared and summed.
pub(crate) fn weight(value: f64) -> Result<f64, ApiError> {
    if (0.0..=10_000.0).contains(&value) {
        // `abs` turns minus zero into zero, because minus zero would be encoded as `-0.0`.
        Ok(value.abs())
    } else {
        Err(ApiError::plain("instance format invalid: The weights range from 0.0 to 10000.0")
            .with_code(ErrorCode::Weight))
    }
}
