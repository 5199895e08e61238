//! The value of a history row. It gets the oldest version that can hold it.

use super::{
    appended::{self, Appended},
    rows::{
        ContentRow, Stored, VERSION_WITH_CONTENT_ROW, decoded, decoded_fields, encoded, encoded_as,
    },
};
use crate::{Entry, GrayRule, HistoryRow, Operation, Reviewed};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A note follows the [`Head`].
const VERSION_WITH_NOTE: u8 = 3;
/// A note, an optional content row and a list of [`Field`]s follow the [`Head`]. Only commands of
/// protocol 5 lead to such fields.
///
/// Older rows name their approver only in the note, which an author could have typed, and show no
/// bypass. Only the audit log proves how they were reviewed.
const VERSION_WITH_FIELDS: u8 = 5;

/// The start of the value in all versions.
type Head = (Revision, Operation, Entry, Option<GrayRule>);

/// Only append to this enum.
#[derive(Serialize, Deserialize)]
enum Field {
    Approved { request: u64, approver: Arc<str> },
    Bypassed { reason: Arc<str> },
    OwnKeys(Vec<Arc<str>>),
    BatchSize(u16),
}

pub(super) fn encode(row: HistoryRow, content: Option<ContentRow>) -> Vec<u8> {
    let HistoryRow { revision, operation, mut entry, gray, note, review, batch_size } = row;
    if content.is_some() {
        entry.content = Arc::default();
    }
    let mut fields = Vec::from_iter(review.map(|review| match review {
        Reviewed::Approved { request, approver } => Field::Approved { request, approver },
        Reviewed::Bypassed { reason } => Field::Bypassed { reason },
    }));
    let Appended { own_keys } = appended::of_entry(&entry);
    if !own_keys.is_empty() {
        fields.push(Field::OwnKeys(own_keys.to_vec()));
    }
    fields.extend(batch_size.map(Field::BatchSize));
    let head: Head = (revision, operation, entry, gray);
    if !fields.is_empty() {
        encoded_as(VERSION_WITH_FIELDS, &(head, note, content, fields))
    } else if let Some(content) = content {
        encoded_as(VERSION_WITH_CONTENT_ROW, &(head, note, content))
    } else if !note.is_empty() {
        encoded_as(VERSION_WITH_NOTE, &(head, note))
    } else {
        encoded(&head)
    }
}

pub(super) fn decode(value: &[u8]) -> Result<Stored<HistoryRow>, String> {
    let (head, note, content, fields) = match value.split_first() {
        Some((&VERSION_WITH_FIELDS, rest)) => decoded_fields(rest)?,
        Some((&VERSION_WITH_CONTENT_ROW, rest)) => {
            let (head, note, content) = decoded_fields(rest)?;
            (head, note, Some(content), Vec::new())
        }
        Some((&VERSION_WITH_NOTE, rest)) => {
            let (head, note) = decoded_fields(rest)?;
            (head, note, None, Vec::new())
        }
        Some(_) | None => (decoded(value)?, Arc::default(), None, Vec::new()),
    };
    let (revision, operation, entry, gray): Head = head;
    let mut row = HistoryRow { note, ..HistoryRow::new(revision, operation, entry, gray) };
    for field in fields {
        match field {
            Field::Approved { request, approver } => {
                row.review = Some(Reviewed::Approved { request, approver })
            }
            Field::Bypassed { reason } => row.review = Some(Reviewed::Bypassed { reason }),
            Field::OwnKeys(keys) => row.entry.details.own_keys = keys.into_iter().collect(),
            Field::BatchSize(size) => row.batch_size = Some(size),
        }
    }
    Ok((row, content))
}
