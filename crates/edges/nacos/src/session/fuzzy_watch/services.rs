//! Messages to clients that watch services, as in Nacos 3.0.3.

use super::{Batch, Watchable};
use crate::{Payload, wire::response};
use naming::{Pattern, ServiceKey};
use serde::Serialize;

/// Encodes a service key as clients do: `namespace@@group@@name`.
fn service_key(service: &ServiceKey) -> String {
    format!("{}@@{}", service.namespace, service.grouped_name())
}

/// Decodes the output of `service_key`.
pub(crate) fn read_service_key(text: &str) -> Option<ServiceKey> {
    let (namespace, rest) = text.split_once("@@")?;
    let (group, name) = rest.split_once("@@")?;
    Some(ServiceKey { namespace: namespace.into(), group: group.into(), name: name.into() })
}

const ADDED: &str = "ADD_SERVICE";

impl Watchable for ServiceKey {
    type Pattern = Pattern;
    const BATCH_NAMES: usize = 100;

    fn matches(&self, pattern: &Pattern) -> bool {
        pattern.matches(self)
    }

    fn change(&self, exists: bool, request: u64) -> Payload {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Change {
            headers: response::Empty,
            request_id: String,
            sync_type: &'static str,
            service_key: String,
            changed_type: &'static str,
            module: &'static str,
        }
        let json = response::to_json(&Change {
            headers: response::Empty {},
            request_id: request.to_string(),
            sync_type: "FUZZY_WATCH_RESOURCE_CHANGED",
            service_key: service_key(self),
            changed_type: if exists { ADDED } else { "DELETE_SERVICE" },
            module: "naming",
        });
        response::payload("NamingFuzzyWatchChangeNotifyRequest", json)
    }

    fn sync(pattern: &str, batch: &Batch<'_, Self>, request: u64) -> Payload {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Name {
            service_key: String,
            changed_type: &'static str,
        }
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Sync<'a> {
            headers: response::Empty,
            request_id: String,
            sync_type: &'static str,
            group_key_pattern: &'a str,
            #[serde(skip_serializing_if = "Option::is_none")]
            contexts: Option<Vec<Name>>,
            total_batch: usize,
            current_batch: usize,
            module: &'static str,
        }
        let name = |service| Name { service_key: service_key(service), changed_type: ADDED };
        let json = response::to_json(&Sync {
            headers: response::Empty {},
            request_id: request.to_string(),
            sync_type: batch.sync_type,
            group_key_pattern: pattern,
            contexts: batch.names.map(|names| names.iter().map(name).collect()),
            total_batch: batch.total,
            current_batch: batch.number,
            module: "naming",
        });
        response::payload("NamingFuzzyWatchSyncRequest", json)
    }
}

/// As in Nacos, a service exists for watchers from its first instance to its last one. Lists also
/// show it before and after.
pub(crate) fn exists_for_watchers(view: &naming::ServiceView) -> bool {
    !view.instances.is_empty()
}
