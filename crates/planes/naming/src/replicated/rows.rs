//! The state tables: encoding of the replicated state.
//!
//! | table | key | value: version byte, then postcard of |
//! |---|---|---|
//! | 0 | namespace, group, name (`base::push_part` each) | the key, `ServiceMetadata` |
//! | 1 | the same, ip, port in 2 bytes, cluster name | the key, persistent `Instance` |
//! | 2 | as 1 | the key, address, `InstanceOverride` |
//! | 3 | nothing | `Switches` |
//! | 4 | as 0, cluster name | the key, cluster name, `ClusterSettings` |
//!
//! A lasting override differs only in its version byte.

use super::{instance_override::InstanceOverride, state::StateChange};
use crate::{Instance, InstanceAddress, ServiceKey};
use base::{Row, push_part};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

const METADATA: u8 = 0;
const INSTANCES: u8 = 1;
const OVERRIDES: u8 = 2;
const SWITCHES: u8 = 3;
const CLUSTERS: u8 = 4;

/// Version of all value formats.
const VERSION: u8 = 1;
/// Version byte of a lasting override.
const LASTING: u8 = 2;

/// Encodes a change as a row.
pub(crate) fn row(change: &StateChange) -> Row {
    match change {
        StateChange::PutMetadata(service, metadata) => {
            let value = Some(encoded(&(service, metadata)));
            Row { table: METADATA, key: service_key(service), value }
        }
        StateChange::DropMetadata(service) => {
            Row { table: METADATA, key: service_key(service), value: None }
        }
        StateChange::PutInstance(service, instance) => {
            let key = address_key(service, &InstanceAddress::of(instance));
            Row { table: INSTANCES, key, value: Some(encoded(&(service, instance))) }
        }
        StateChange::DropInstance(service, address) => {
            Row { table: INSTANCES, key: address_key(service, address), value: None }
        }
        StateChange::PutOverride(service, address, instance_override) => {
            // No `..`, so that a field that serde skips cannot be forgotten here.
            let InstanceOverride { enabled: _, weight: _, metadata: _, revision: _, is_lasting } =
                instance_override;
            let mut value = encoded(&(service, address, instance_override));
            if *is_lasting {
                value[0] = LASTING;
            }
            Row { table: OVERRIDES, key: address_key(service, address), value: Some(value) }
        }
        StateChange::DropOverride(service, address) => {
            Row { table: OVERRIDES, key: address_key(service, address), value: None }
        }
        StateChange::PutSwitches(switches) => {
            Row { table: SWITCHES, key: Vec::new(), value: Some(encoded(switches)) }
        }
        StateChange::PutCluster(service, cluster_name, settings) => {
            let value = Some(encoded(&(service, cluster_name, settings)));
            Row { table: CLUSTERS, key: cluster_key(service, cluster_name), value }
        }
        StateChange::DropCluster(service, cluster_name) => {
            Row { table: CLUSTERS, key: cluster_key(service, cluster_name), value: None }
        }
    }
}

/// Decodes a row of the tables.
pub(crate) fn read(row: &Row) -> Result<StateChange, String> {
    let unreadable = |why: &str| {
        format!(
            "naming table {}, row {}: {why}; restore this node from its peers or a backup",
            row.table,
            row.key.escape_ascii()
        )
    };
    let Some(value) = &row.value else { return Err(unreadable("deleted in a snapshot")) };
    let change = match row.table {
        METADATA => {
            decoded(value).map(|(service, metadata)| StateChange::PutMetadata(service, metadata))
        }
        INSTANCES => decoded::<(ServiceKey, Arc<Instance>)>(value)
            .map(|(service, instance)| StateChange::PutInstance(service, instance)),
        OVERRIDES => read_override(value),
        SWITCHES => decoded(value).map(StateChange::PutSwitches),
        CLUSTERS => decoded(value)
            .map(|(service, name, settings)| StateChange::PutCluster(service, name, settings)),
        table => {
            return Err(format!(
                "naming has no table {table}: the data is of a newer version; update this node"
            ));
        }
    };
    let change = change.map_err(|why| unreadable(&why))?;
    if self::row(&change).key != row.key {
        return Err(unreadable("it holds another key"));
    }
    Ok(change)
}

fn read_override(value: &[u8]) -> Result<StateChange, String> {
    let lasting = value.strip_prefix(&[LASTING]);
    let (service, address, stored) = lasting.map_or_else(|| decoded(value), decoded_body)?;
    let is_lasting = lasting.is_some();
    Ok(StateChange::PutOverride(service, address, InstanceOverride { is_lasting, ..stored }))
}

fn service_key(service: &ServiceKey) -> Vec<u8> {
    let ServiceKey { namespace, group, name } = service;
    let mut key = Vec::with_capacity(namespace.len() + group.len() + name.len() + 6);
    for part in [namespace, group, name] {
        push_part(&mut key, part);
    }
    key
}

fn address_key(service: &ServiceKey, address: &InstanceAddress) -> Vec<u8> {
    let mut key = service_key(service);
    push_part(&mut key, &address.ip);
    key.extend_from_slice(&address.port.to_be_bytes());
    push_part(&mut key, &address.cluster_name);
    key
}

fn cluster_key(service: &ServiceKey, cluster_name: &str) -> Vec<u8> {
    let mut key = service_key(service);
    push_part(&mut key, cluster_name);
    key
}

fn encoded(value: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(value, vec![VERSION]).expect("a Vec takes any number of bytes")
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let Some((&version, bytes)) = bytes.split_first() else {
        return Err("the value is empty".into());
    };
    if version != VERSION {
        return Err(format!("its format is version {version}, this program reads {VERSION}"));
    }
    decoded_body(bytes)
}

fn decoded_body<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(format!("{} bytes follow the value", rest.len())),
        Err(error) => Err(error.to_string()),
    }
}
