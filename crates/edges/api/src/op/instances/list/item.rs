//! The JSON of [`api_types::ProvidedInstance`], for long lists.
//!
//! That type owns all its texts. It also takes several times as long to parse, because its
//! flattened fields are buffered, and its metadata become maps.

use serde::{Deserialize, Serialize};
use std::ops::Not;

/// A node's own list borrows its values. The merge owns them, and leaves the metadata unparsed.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Item<Text, Metadata, Nodes> {
    pub(super) ip: Text,
    pub(super) port: u16,
    pub(super) cluster: Text,
    pub(super) weight: f64,
    pub(super) healthy: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) fallback: bool,
    pub(super) enabled: bool,
    pub(super) ephemeral: bool,
    pub(super) metadata: Metadata,
    pub(super) listed_by: Nodes,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) owner: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) connection: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sdk: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) application: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) last_beat_at: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user: Option<Text>,
}
