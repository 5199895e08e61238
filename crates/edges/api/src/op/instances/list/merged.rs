//! Merges the lists of all nodes.

use crate::all_nodes::Merge;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct MergedInstances {
    items: Vec<Item>,
    silent: Vec<String>,
}

type Item = super::item::Item<String, Box<RawValue>, Vec<String>>;

impl Item {
    fn address(&self) -> (&str, u16, &str) {
        (&self.ip, self.port, &self.cluster)
    }

    /// Adds the answer of a later node about the same instance.
    fn add(&mut self, other: &mut Self) {
        // The answer of the registration's owner is preferred, because only that node knows all
        // details of the client.
        let is_of_owner = other.owner.as_ref().is_some_and(|it| other.listed_by.contains(it));
        if self.owner.is_none() || is_of_owner {
            self.owner = other.owner.take();
            self.since = other.since.take();
            self.connection = other.connection.take();
            self.sdk = other.sdk.take();
            self.application = other.application.take();
            self.last_beat_at = other.last_beat_at.take();
            std::mem::swap(&mut self.user, &mut other.user);
        }
        // The user of an HTTP client is known where its requests arrive.
        self.user = self.user.take().or(other.user.take());
        self.listed_by.append(&mut other.listed_by);
    }
}

impl Merge for MergedInstances {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let items = parts.into_iter().map(|part| part.items).reduce(merge_lists);
        Self { items: items.unwrap_or_default(), silent }
    }
}

/// Adds the list of a later node. Both lists are sorted by address.
fn merge_lists(mut items: Vec<Item>, mut later: Vec<Item>) -> Vec<Item> {
    // Usually all nodes list the same instances, and no item has to move.
    if items.iter().map(Item::address).eq(later.iter().map(Item::address)) {
        items.iter_mut().zip(&mut later).for_each(|(first, later)| first.add(later));
        return items;
    }
    items.append(&mut later);
    // The sort keeps the order of the nodes, and only has to merge their lists.
    items.sort_by(|a, b| a.address().cmp(&b.address()));
    items.dedup_by(|later, first| {
        let is_same = later.address() == first.address();
        if is_same {
            first.add(later);
        }
        is_same
    });
    items
}

#[cfg(test)]
mod tests {
    use super::*;
    use api_types::{Instance, ProvidedInstance, ProvidedInstances, Provider};
    use std::sync::Arc;

    /// Names every field, so that a new one cannot be lost in the merge.
    fn item(node: &str, sdk: Option<&str>, user: Option<&str>) -> ProvidedInstance {
        let instance = Instance {
            ip: "10.0.0.1".into(),
            port: 80,
            cluster: "east".into(),
            weight: 0.5,
            healthy: true,
            fallback: true,
            enabled: true,
            ephemeral: true,
            metadata: Arc::new([("zone".into(), "\"a\"".into())].into()),
        };
        let provider = Provider {
            owner: "n2".into(),
            since: "then".into(),
            connection: Some("c1".into()),
            sdk: sdk.map(Arc::from),
            application: sdk.map(|_| "shop".into()),
            last_beat_at: sdk.map(|_| "now".into()),
            user: user.map(Arc::from),
        };
        ProvidedInstance { instance, listed_by: vec![node.into()], provider: Some(provider) }
    }

    #[test]
    fn merge_has_details_of_owner_and_user_of_any_node() {
        let text = |item| {
            let list = ProvidedInstances { items: vec![item], silent: Vec::new() };
            serde_json::to_string(&list).unwrap()
        };
        let answers =
            [item("n1", None, Some("ann")), item("n2", Some("Go"), None), item("n3", None, None)];
        let parts = answers.map(|it| serde_json::from_str(&text(it)).unwrap());
        let merged = MergedInstances::merge(parts.into(), Vec::new());
        let listed_by = ["n1", "n2", "n3"].map(str::to_owned).into();
        let expected = ProvidedInstance { listed_by, ..item("n2", Some("Go"), Some("ann")) };
        assert_eq!(serde_json::to_string(&merged).unwrap(), text(expected));
    }

    #[test]
    fn instance_is_listed_by_the_nodes_that_have_it() {
        let part = |(node, ports): (&str, [u16; 2])| -> MergedInstances {
            let items = ports.map(|port| {
                let mut item = item(node, None, None);
                item.instance.port = port;
                item
            });
            let list = ProvidedInstances { items: items.into(), silent: Vec::new() };
            serde_json::from_str(&serde_json::to_string(&list).unwrap()).unwrap()
        };
        let parts = [("n1", [2, 3]), ("n2", [2, 3]), ("n3", [1, 3])].map(part);
        let merged = MergedInstances::merge(parts.into(), Vec::new());
        let line = |it: &Item| format!("{}: {}", it.port, it.listed_by.join(" "));
        let lines: Vec<_> = merged.items.iter().map(line).collect();
        assert_eq!(lines, ["1: n3", "2: n1 n2", "3: n1 n2 n3"]);
    }
}
