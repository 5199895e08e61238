//! Encoding of change requests as rows of the state tables.

use super::{
    appended::{self, Appended},
    rows::{
        REQUEST_VERSIONS, REQUESTS, VERSION_WITH_OWN_KEYS, decoded, decoded_fields, deferred,
        encoded, encoded_as, unreadable,
    },
};
use crate::{ChangeRequest, StampedContent, Versions};
use base::{Deferred, Row};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Side {
    Before,
    After,
}

/// The value of a row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum RequestRow {
    Request(Arc<ChangeRequest>),
    Versions { id: u64, side: Side, versions: Versions },
}

impl RequestRow {
    pub(crate) fn encode(&self) -> Row {
        let own_keys: Vec<_> = match self {
            Self::Request(_) => Vec::new(),
            Self::Versions { versions, .. } => versions.iter().flatten().map(own_keys_of).collect(),
        };
        let value = if own_keys.iter().all(Vec::is_empty) {
            encoded(self)
        } else {
            encoded_as(VERSION_WITH_OWN_KEYS, &(self, own_keys))
        };
        Row { value: Some(value), ..self.place() }
    }

    pub(crate) fn decode(table: u8, key: &[u8], value: &[u8]) -> Result<Self, String> {
        let row = Self::decode_value(value).map_err(|why| unreadable(table, key, &why))?;
        if row.place().key != key {
            return Err(unreadable(table, key, "its value belongs to another row"));
        }
        match &row {
            Self::Request(request) if request.changes.is_empty() => Err(incomplete(request.id)),
            Self::Request(_) | Self::Versions { .. } => Ok(row),
        }
    }

    fn decode_value(value: &[u8]) -> Result<Self, String> {
        let Some((&VERSION_WITH_OWN_KEYS, fields)) = value.split_first() else {
            return decoded(value);
        };
        let (mut row, own_keys): (Self, Vec<Vec<Arc<str>>>) = decoded_fields(fields)?;
        let versions: Vec<_> = match &mut row {
            Self::Request(_) => Vec::new(),
            Self::Versions { versions, .. } => {
                Arc::make_mut(versions).iter_mut().flatten().collect()
            }
        };
        if versions.len() != own_keys.len() {
            return Err("its own keys do not match its versions".into());
        }
        for (version, keys) in versions.into_iter().zip(own_keys) {
            version.details.own_keys = keys.into_iter().collect();
        }
        Ok(row)
    }

    /// The row without its value.
    fn place(&self) -> Row {
        match self {
            Self::Request(request) => place_of_request(request.id),
            Self::Versions { id, side, .. } => place_of_versions(*id, *side),
        }
    }
}

fn own_keys_of(version: &StampedContent) -> Vec<Arc<str>> {
    let Appended { own_keys } = appended::of_content(version);
    own_keys.to_vec()
}

pub(crate) fn request(request: &Arc<ChangeRequest>) -> Deferred<Row> {
    deferred(&RequestRow::Request(Arc::clone(request)), RequestRow::encode)
}

/// The rows of the versions before and after a change request.
pub(crate) fn both_versions(request: &ChangeRequest) -> [Deferred<Row>; 2] {
    let [before, after] = appended::of_request(request);
    [versions(request.id, Side::Before, before), versions(request.id, Side::After, after)]
}

pub(crate) fn versions(id: u64, side: Side, versions: &Versions) -> Deferred<Row> {
    deferred(&RequestRow::Versions { id, side, versions: Arc::clone(versions) }, RequestRow::encode)
}

pub(crate) fn no_request(id: u64) -> Deferred<Row> {
    place_of_request(id).into()
}

pub(crate) fn no_versions(id: u64) -> [Deferred<Row>; 2] {
    [Side::Before, Side::After].map(|side| place_of_versions(id, side).into())
}

pub(crate) fn incomplete(id: u64) -> String {
    unreadable(REQUESTS, &id.to_be_bytes(), "a part of the change request is missing")
}

fn place_of_request(id: u64) -> Row {
    Row { table: REQUESTS, key: id.to_be_bytes().into(), value: None }
}

fn place_of_versions(id: u64, side: Side) -> Row {
    let key = id.to_be_bytes().into_iter().chain([side as u8]).collect();
    Row { table: REQUEST_VERSIONS, key, value: None }
}
