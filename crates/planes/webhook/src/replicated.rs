//! The state that is the same on all nodes.

use crate::{
    Command, Event, Subscriptions,
    backlog::Backlog,
    rows::{self, Stored},
};
use base::{LogIndex, NodeId, Row};
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug, Default)]
pub(crate) struct Replicated {
    /// Only of the nodes that have webhooks.
    subscriptions: BTreeMap<NodeId, Subscriptions>,
    /// One for each name in `subscriptions`.
    backlogs: BTreeMap<Arc<str>, Backlog>,
}

impl Replicated {
    pub(crate) fn subscriptions(&self) -> &BTreeMap<NodeId, Subscriptions> {
        &self.subscriptions
    }

    pub(crate) fn backlogs(&self) -> &BTreeMap<Arc<str>, Backlog> {
        &self.backlogs
    }

    pub(crate) fn apply(&mut self, command: Command) -> Vec<Row> {
        match command {
            Command::Subscribe { node, subscriptions } => {
                let row = rows::subscriptions(node, &subscriptions);
                self.subscribe(node, subscriptions);
                let mut changed = self.discard_unused_backlogs();
                changed.push(row);
                changed
            }
            Command::Acknowledge { webhook, through } => match self.backlogs.get_mut(&webhook) {
                Some(backlog) => rows::no_events(&webhook, backlog.remove_through(through)),
                None => Vec::new(),
            },
        }
    }

    /// While the nodes have different filters for a webhook, any of them selects an event.
    pub(crate) fn announce(&mut self, event: &Arc<Event>) -> Vec<Row> {
        let mut changed = Vec::new();
        for (name, backlog) in &mut self.backlogs {
            let mut filters = self.subscriptions.values().filter_map(|of_node| of_node.get(name));
            if !filters.any(|filter| filter.matches(event)) {
                continue;
            }
            backlog.insert(Arc::clone(event));
            changed.push(rows::event(name, event));
            let dropped = backlog.trim(event.at_ms);
            if !dropped.is_empty() {
                changed.extend(rows::no_events(name, dropped));
                changed.push(rows::losses(name, Some(backlog.losses())));
            }
        }
        changed
    }

    pub(crate) fn restore(&mut self, row: &Row) -> Result<(), String> {
        match rows::read(row)? {
            Stored::Subscriptions(node, subscriptions) => self.subscribe(node, subscriptions),
            Stored::Event(name, event) => self.restore_event(name, event.into_part(0)),
            Stored::Part(name, event, part) => self.restore_event(name, event.into_part(part)),
            Stored::Losses(name, it) => self.backlogs.entry(name).or_default().restore_losses(it),
        }
        Ok(())
    }

    fn restore_event(&mut self, webhook: Arc<str>, event: Event) {
        self.backlogs.entry(webhook).or_default().insert(Arc::new(event));
    }

    fn subscribe(&mut self, node: NodeId, subscriptions: Subscriptions) {
        for name in subscriptions.keys() {
            self.backlogs.entry(Arc::clone(name)).or_default();
        }
        if subscriptions.is_empty() {
            self.subscriptions.remove(&node);
        } else {
            self.subscriptions.insert(node, subscriptions);
        }
    }

    fn discard_unused_backlogs(&mut self) -> Vec<Row> {
        let mut changed = Vec::new();
        for (name, mut backlog) in std::mem::take(&mut self.backlogs) {
            if self.subscriptions.values().any(|of_node| of_node.contains_key(&name)) {
                self.backlogs.insert(name, backlog);
            } else {
                changed.extend(rows::no_events(&name, backlog.remove_through(LogIndex(u64::MAX))));
                changed.push(rows::losses(&name, None));
            }
        }
        changed
    }
}
