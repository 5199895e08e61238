//! The reply of one node to the asking node.

use super::merged::{Metadata, Properties, Row, Rows};
use api_types::Provider;
use naming::ServiceView;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::iter;

/// Either a whole list, or the clients for the list of the asking node.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Part {
    #[serde(default, skip_serializing)]
    items: Vec<Item>,
    clients: Option<Clients>,
}

/// Like [`api_types::ProvidedInstance`], which takes several times as long to parse because its
/// metadata become maps.
#[derive(Deserialize)]
struct Item {
    ip: String,
    port: u16,
    cluster: String,
    weight: f64,
    healthy: bool,
    enabled: bool,
    ephemeral: bool,
    metadata: Box<RawValue>,
    listed_by: [String; 1],
    #[serde(flatten)]
    client: Option<Provider>,
}

/// The clients that a node reports for a list of instances.
#[derive(Serialize, Deserialize)]
pub(super) struct Clients {
    /// Name of the node.
    pub(super) node: String,
    /// Numbers of consecutive instances, each with their client.
    pub(super) runs: Vec<(usize, Option<Provider>)>,
}

impl From<Clients> for Part {
    fn from(clients: Clients) -> Self {
        Self { items: Vec::new(), clients: Some(clients) }
    }
}

impl Part {
    /// `view` is the list whose checksum the node has received.
    pub(super) fn rows<'a>(&'a self, view: Option<&'a ServiceView>) -> Rows<'a> {
        match self.clients.as_ref().zip(view) {
            Some((clients, view)) => clients.rows(view),
            None => Rows::new(self.items.len(), self.items.iter().map(Item::row)),
        }
    }
}

impl Item {
    fn row(&self) -> Row<'_> {
        let properties = Properties {
            cluster: &self.cluster,
            weight_bits: self.weight.to_bits(),
            healthy: self.healthy,
            enabled: self.enabled,
            ephemeral: self.ephemeral,
            metadata: Metadata::Json(self.metadata.get()),
        };
        let (node, client) = (&self.listed_by[0], self.client.as_ref());
        Row { ip: &self.ip, port: self.port, properties, node, client }
    }
}

impl Clients {
    pub(super) fn rows<'a>(&'a self, view: &'a ServiceView) -> Rows<'a> {
        let clients = self.runs.iter().flat_map(|(len, it)| iter::repeat_n(it.as_ref(), *len));
        let rows = view.instances.iter().zip(clients).map(|(instance, client)| {
            let properties = Properties {
                cluster: &instance.cluster_name,
                weight_bits: instance.weight.to_bits(),
                healthy: instance.healthy,
                enabled: instance.enabled,
                ephemeral: instance.ephemeral,
                metadata: Metadata::Map(&instance.metadata),
            };
            Row { ip: &instance.ip, port: instance.port, properties, node: &self.node, client }
        });
        Rows::new(view.instances.len(), rows)
    }
}
