//! Rows of the state tables. A value repeats what its key names, so keys are never decoded.

use crate::{Subscriptions, backlog::Losses, model::Position};
use base::{LogIndex, NodeId, Row};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

const SUBSCRIPTIONS: u8 = 0;
const EVENTS: u8 = 1;
const LOSSES: u8 = 2;
const VERSION: u8 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Stored {
    Subscriptions(NodeId, Subscriptions),
    /// The first event of a log entry.
    Event(Arc<str>, Event),
    Losses(Arc<str>, Losses),
    /// A further event, with its number. Since protocol 5.
    Part(Arc<str>, Event, u8),
}

/// The stored form of [`crate::Event`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    index: LogIndex,
    at_ms: u64,
    kind: Box<str>,
    actor: Box<str>,
    namespaces: BTreeSet<Box<str>>,
    resource: Box<str>,
    detail: Box<str>,
}

impl Event {
    pub(crate) fn into_part(self, part: u8) -> crate::Event {
        let Self { index, at_ms, kind, actor, namespaces, resource, detail } = self;
        crate::Event { index, part, at_ms, kind, actor, namespaces, resource, detail }
    }
}

pub(crate) fn subscriptions(node: NodeId, subscriptions: &Subscriptions) -> Row {
    let value =
        (!subscriptions.is_empty()).then(|| Stored::Subscriptions(node, subscriptions.clone()));
    row(SUBSCRIPTIONS, node.0.to_be_bytes().to_vec(), value)
}

pub(crate) fn event(webhook: &Arc<str>, event: &crate::Event) -> Row {
    let crate::Event { index, part, at_ms, kind, actor, namespaces, resource, detail } =
        event.clone();
    let stored = Event { index, at_ms, kind, actor, namespaces, resource, detail };
    let value = match part {
        0 => Stored::Event(Arc::clone(webhook), stored),
        _ => Stored::Part(Arc::clone(webhook), stored, part),
    };
    row(EVENTS, event_key(webhook, event.position()), Some(value))
}

pub(crate) fn no_events(webhook: &str, positions: Vec<Position>) -> Vec<Row> {
    positions.into_iter().map(|position| row(EVENTS, event_key(webhook, position), None)).collect()
}

pub(crate) fn losses(webhook: &Arc<str>, losses: Option<Losses>) -> Row {
    let value = losses.map(|losses| Stored::Losses(Arc::clone(webhook), losses));
    row(LOSSES, webhook.as_bytes().to_vec(), value)
}

fn event_key(webhook: &str, Position { index, part }: Position) -> Vec<u8> {
    let mut key = [&index.0.to_be_bytes(), webhook.as_bytes()].concat();
    if part > 0 {
        // UTF-8 never contains this byte, so the key cannot be that of another name.
        key.extend([0xff, part]);
    }
    key
}

fn row(table: u8, key: Vec<u8>, value: Option<Stored>) -> Row {
    let encode = |value| postcard::to_extend(&value, vec![VERSION]).expect("it is plain data");
    Row { table, key, value: value.map(encode) }
}

pub(crate) fn read(row: &Row) -> Result<Stored, String> {
    let (SUBSCRIPTIONS | EVENTS | LOSSES, Some([VERSION, value @ ..])) =
        (row.table, row.value.as_deref())
    else {
        return Err("its table or its format is unknown".to_owned());
    };
    match postcard::take_from_bytes(value) {
        Ok((stored, [])) => Ok(stored),
        Ok((_, rest)) => Err(format!("{} bytes follow the value", rest.len())),
        Err(error) => Err(error.to_string()),
    }
}
