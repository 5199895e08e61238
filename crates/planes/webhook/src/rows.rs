//! Rows of the state tables. A value repeats what its key names, so keys are never decoded.

use crate::{Event, Subscriptions, backlog::Losses};
use base::{LogIndex, NodeId, Row};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const SUBSCRIPTIONS: u8 = 0;
const EVENTS: u8 = 1;
const LOSSES: u8 = 2;
const VERSION: u8 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Stored {
    Subscriptions(NodeId, Subscriptions),
    Event(Arc<str>, Arc<Event>),
    Losses(Arc<str>, Losses),
}

pub(crate) fn subscriptions(node: NodeId, subscriptions: &Subscriptions) -> Row {
    let value =
        (!subscriptions.is_empty()).then(|| Stored::Subscriptions(node, subscriptions.clone()));
    row(SUBSCRIPTIONS, node.0.to_be_bytes().to_vec(), value)
}

pub(crate) fn event(webhook: &Arc<str>, event: &Arc<Event>) -> Row {
    let value = Stored::Event(Arc::clone(webhook), Arc::clone(event));
    row(EVENTS, event_key(webhook, event.index), Some(value))
}

pub(crate) fn no_events(webhook: &str, indexes: Vec<LogIndex>) -> Vec<Row> {
    indexes.into_iter().map(|index| row(EVENTS, event_key(webhook, index), None)).collect()
}

pub(crate) fn losses(webhook: &Arc<str>, losses: Option<Losses>) -> Row {
    let value = losses.map(|losses| Stored::Losses(Arc::clone(webhook), losses));
    row(LOSSES, webhook.as_bytes().to_vec(), value)
}

fn event_key(webhook: &str, index: LogIndex) -> Vec<u8> {
    [&index.0.to_be_bytes(), webhook.as_bytes()].concat()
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
