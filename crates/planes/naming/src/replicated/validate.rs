//! Checks of names, texts and numbers before they enter the Raft log. They do not depend on the
//! state.

use crate::{
    Edit, FieldEdit, Instance, InstanceAddress, LimitedText, Refusal, ServiceKey, ServiceMetadata,
    limits::{INSTANCES_EDITED_MAX, METADATA_CHARS_MAX},
};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of characters of a selector's expression.
const SELECTOR_CHARS_MAX: usize = 4_096;
/// Maximum number of characters of an address or a cluster name, as in Nacos.
const ADDRESS_CHARS_MAX: usize = 128;
/// Maximum number of characters of any other name. It is not smaller than the limits of the edges.
const NAME_CHARS_MAX: usize = 512;
/// Greatest weight of an instance.
const WEIGHT_MAX: f64 = 10_000.0;

pub(super) fn service(service: &ServiceKey) -> Result<(), Refusal> {
    let ServiceKey { namespace, group, name } = service;
    [namespace, group, name]
        .into_iter()
        .try_for_each(|part| name_fits(LimitedText::ServiceName, part))
}

/// Checks a persistent instance.
///
/// # Errors
/// The refusal that every server would return.
pub fn instance(instance: &Instance) -> Result<(), Refusal> {
    address(&InstanceAddress::of(instance))?;
    metadata(&instance.metadata)?;
    weight(instance.weight)
}

/// Checks the properties of a service.
///
/// # Errors
/// The refusal that every server would return.
pub fn service_metadata(given: &ServiceMetadata) -> Result<(), Refusal> {
    protect_threshold(given.protect_threshold)?;
    metadata(&given.metadata)?;
    within(LimitedText::SelectorType, &given.selector.kind, NAME_CHARS_MAX)?;
    within(
        LimitedText::Selector,
        given.selector.expression.as_deref().unwrap_or_default(),
        SELECTOR_CHARS_MAX,
    )
}

pub(super) fn protect_threshold(share: f64) -> Result<(), Refusal> {
    if (0.0..=1.0).contains(&share) {
        return Ok(());
    }
    Err(Refusal::OutOfRange { what: "protectThreshold", min: 0, max: 1 })
}

pub(super) fn edit(addresses: &[InstanceAddress], edit: &Edit) -> Result<(), Refusal> {
    if addresses.len() > INSTANCES_EDITED_MAX {
        return Err(Refusal::TooManyEdited { limit: INSTANCES_EDITED_MAX });
    }
    addresses.iter().try_for_each(address)?;
    match edit {
        Edit::Replace { enabled: _, weight, metadata } => {
            self::weight(*weight).and_then(|()| self::metadata(metadata))
        }
        Edit::Patch { enabled: _, weight, metadata } => {
            weight.map_or(Ok(()), self::weight)?;
            metadata.as_ref().map_or(Ok(()), self::metadata)
        }
        Edit::Fields { enabled: _, weight, metadata } => {
            if let FieldEdit::Set(weight) = weight {
                self::weight(*weight)?;
            }
            metadata.as_ref().map_or(Ok(()), self::metadata)
        }
        Edit::DisableUntilEnabled => Ok(()),
        Edit::AddMetadata(metadata) => self::metadata(metadata),
        Edit::RemoveMetadata(keys) => metadata_fits(keys.iter().map(|key| key.chars().count())),
    }
}

pub(super) fn ip(ip: &str) -> Result<(), Refusal> {
    within(LimitedText::Ip, ip, ADDRESS_CHARS_MAX)
}

pub(super) fn address(address: &InstanceAddress) -> Result<(), Refusal> {
    ip(&address.ip)?;
    within(LimitedText::ClusterName, &address.cluster_name, ADDRESS_CHARS_MAX)
}

fn name_fits(what: LimitedText, text: &str) -> Result<(), Refusal> {
    within(what, text, NAME_CHARS_MAX)
}

pub(super) fn within(what: LimitedText, text: &str, limit: usize) -> Result<(), Refusal> {
    if text.chars().count() > limit { Err(Refusal::TooLong { what, limit }) } else { Ok(()) }
}

pub(super) fn metadata(metadata: &BTreeMap<Arc<str>, Arc<str>>) -> Result<(), Refusal> {
    metadata_fits(metadata.iter().map(|(k, v)| k.chars().count() + v.chars().count()))
}

fn metadata_fits(chars: impl Iterator<Item = usize>) -> Result<(), Refusal> {
    if chars.sum::<usize>() > METADATA_CHARS_MAX {
        return Err(Refusal::TooLong { what: LimitedText::Metadata, limit: METADATA_CHARS_MAX });
    }
    Ok(())
}

/// Checks a weight. NaN is refused, because it is in no range.
fn weight(weight: f64) -> Result<(), Refusal> {
    if (0.0..=WEIGHT_MAX).contains(&weight) {
        return Ok(());
    }
    Err(Refusal::OutOfRange { what: "weight", min: 0, max: WEIGHT_MAX as u32 })
}
