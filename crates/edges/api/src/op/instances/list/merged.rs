//! Merges the lists of the nodes into the JSON of [`api_types::ProvidedInstances`], without a copy
//! of each instance.

use api_types::Provider;
use base::Repeated;
use serde::Serialize;
use std::{borrow::Cow, collections::BTreeMap, iter::Peekable, sync::Arc};

/// Size that most items do not exceed. The estimate spares the copies of a growing buffer.
const USUAL_ITEM_BYTES_MAX: usize = 512;

/// The list of one node, sorted by address.
pub(super) struct Rows<'a> {
    len: usize,
    rest: Peekable<Box<dyn Iterator<Item = Row<'a>> + 'a>>,
}

/// An instance as one node lists it.
pub(super) struct Row<'a> {
    pub(super) ip: &'a str,
    pub(super) port: u16,
    pub(super) properties: Properties<'a>,
    pub(super) node: &'a str,
    pub(super) client: Option<&'a Provider>,
}

/// The fields that the instances of a service mostly have in common.
#[derive(PartialEq)]
pub(super) struct Properties<'a> {
    pub(super) cluster: &'a str,
    /// As numbers, 0.0 and -0.0 would be equal, although their texts differ.
    pub(super) weight_bits: u64,
    pub(super) healthy: bool,
    pub(super) enabled: bool,
    pub(super) ephemeral: bool,
    pub(super) metadata: Metadata<'a>,
}

#[derive(PartialEq)]
pub(super) enum Metadata<'a> {
    Map(&'a Arc<BTreeMap<Arc<str>, Arc<str>>>),
    Json(&'a str),
}

impl<'a> Rows<'a> {
    pub(super) fn new(len: usize, rows: impl Iterator<Item = Row<'a>> + 'a) -> Self {
        let rows: Box<dyn Iterator<Item = Row<'a>> + 'a> = Box::new(rows);
        Self { len, rest: rows.peekable() }
    }
}

impl<'a> Row<'a> {
    fn address(&self) -> (&'a str, u16, &'a str) {
        (self.ip, self.port, self.properties.cluster)
    }
}

/// The `lists` are in the order of their nodes. If they disagree about an instance, the first wins.
pub(super) fn encode(mut lists: Vec<Rows<'_>>, silent: &[String]) -> Vec<u8> {
    let len = lists.iter().map(|list| list.len).max().unwrap_or_default();
    let mut json = Vec::with_capacity(len * USUAL_ITEM_BYTES_MAX);
    let (mut properties, mut clients) = (Repeated::default(), Repeated::default());
    let mut rows: Vec<Row<'_>> = Vec::new();
    let mut nodes: Vec<&str> = Vec::new();
    json.extend_from_slice(br#"{"items":["#);
    while let Some(address) =
        lists.iter_mut().filter_map(|list| list.rest.peek().map(Row::address)).min()
    {
        rows.extend(
            lists.iter_mut().filter_map(|it| it.rest.next_if(|it| it.address() == address)),
        );
        nodes.clear();
        nodes.extend(rows.iter().map(|row| row.node));
        let client = client_of(&rows);
        let first = rows.drain(..).next().expect("a list has the address");

        write_field(&mut json, r#"{"ip":"#, first.ip);
        write_field(&mut json, r#","port":"#, &first.port);
        properties.write(&mut json, first.properties, write_properties);
        write_field(&mut json, r#","listed_by":"#, &nodes);
        if let Some(client) = client {
            clients.write(&mut json, client, |json, client| write_client(json, client));
        }
        json.extend_from_slice(b"},");
    }
    json.pop_if(|last| *last == b',');
    write_field(&mut json, r#"],"silent":"#, silent);
    json.push(b'}');
    json
}

/// Combines what the nodes know about the client of one instance.
fn client_of<'a>(rows: &[Row<'a>]) -> Option<Cow<'a, Provider>> {
    let all = || rows.iter().filter_map(|row| row.client);
    // Only the owner of the registration knows all details of the client.
    let of_owner = rows.iter().rev().find_map(|row| row.client.filter(|it| it.owner == row.node));
    let mut client = Cow::Borrowed(of_owner.or_else(|| all().next())?);
    // The user of an HTTP client is known where its requests arrive.
    if client.user.is_none()
        && let Some(user) = all().find_map(|it| it.user.clone())
    {
        client.to_mut().user = Some(user);
    }
    Some(client)
}

fn write_properties(json: &mut Vec<u8>, properties: &Properties<'_>) {
    write_field(json, r#","cluster":"#, properties.cluster);
    write_field(json, r#","weight":"#, &f64::from_bits(properties.weight_bits));
    write_field(json, r#","healthy":"#, &properties.healthy);
    write_field(json, r#","enabled":"#, &properties.enabled);
    write_field(json, r#","ephemeral":"#, &properties.ephemeral);
    json.extend_from_slice(br#","metadata":"#);
    match properties.metadata {
        Metadata::Map(map) => write_value(json, map),
        Metadata::Json(text) => json.extend_from_slice(text.as_bytes()),
    }
}

/// Adds the fields of the client to the open object, in place of an object of their own.
fn write_client(json: &mut Vec<u8>, client: &Provider) {
    let opening_brace = json.len();
    write_value(json, client);
    json[opening_brace] = b',';
    json.pop();
}

fn write_field(json: &mut Vec<u8>, prefix: &str, value: &(impl Serialize + ?Sized)) {
    json.extend_from_slice(prefix.as_bytes());
    write_value(json, value);
}

fn write_value(json: &mut Vec<u8>, value: &(impl Serialize + ?Sized)) {
    serde_json::to_writer(json, value).expect("plain data is written to memory");
}

#[cfg(test)]
mod tests {
    use super::{super::part::Part, *};
    use api_types::{Instance, ProvidedInstance, ProvidedInstances};

    /// Names every field, so that a new one cannot be lost in the merge.
    fn item(nodes: &[&str], sdk: Option<&str>, user: Option<&str>) -> ProvidedInstance {
        let instance = Instance {
            ip: "10.0.0.1".into(),
            port: 80,
            cluster: "east".into(),
            weight: 0.5,
            healthy: true,
            fallback: false,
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
        let listed_by = nodes.iter().map(|node| (*node).to_owned()).collect();
        ProvidedInstance { instance, listed_by, provider: Some(provider) }
    }

    fn text(items: &[ProvidedInstance]) -> String {
        serde_json::to_string(&ProvidedInstances { items: items.into(), silent: Vec::new() })
            .unwrap()
    }

    fn merge(lists: &[&[ProvidedInstance]]) -> String {
        let parts: Vec<Part> =
            lists.iter().map(|items| serde_json::from_str(&text(items)).unwrap()).collect();
        String::from_utf8(encode(parts.iter().map(|it| it.rows(None)).collect(), &[])).unwrap()
    }

    #[test]
    fn merge_has_details_of_owner_and_user_of_any_node() {
        let merged = merge(&[
            &[item(&["n1"], None, Some("ann"))],
            &[item(&["n2"], Some("Go"), None)],
            &[item(&["n3"], None, None)],
        ]);
        assert_eq!(merged, text(&[item(&["n1", "n2", "n3"], Some("Go"), Some("ann"))]));
    }

    #[test]
    fn instance_is_listed_by_the_nodes_that_have_it() {
        let at = |port, nodes: &[&str]| {
            let mut item = item(nodes, None, None);
            item.instance.port = port;
            item
        };
        let merged = merge(&[
            &[at(2, &["n1"]), at(3, &["n1"])],
            &[at(2, &["n2"]), at(3, &["n2"])],
            &[at(1, &["n3"]), at(3, &["n3"])],
        ]);
        let expected = [at(1, &["n3"]), at(2, &["n1", "n2"]), at(3, &["n1", "n2", "n3"])];
        assert_eq!(merged, text(&expected));
        assert_eq!(merge(&[&[], &[]]), text(&[]));
    }

    #[test]
    fn item_differs_from_its_neighbor_in_any_field() {
        let changes: [fn(&mut ProvidedInstance); 10] = [
            |_| {},
            |it| it.instance.cluster = "west".into(),
            |it| it.instance.weight = 0.0,
            |it| it.instance.weight = -0.0,
            |it| it.instance.healthy = false,
            |it| it.instance.enabled = false,
            |it| it.instance.ephemeral = false,
            |it| it.instance.metadata = Arc::default(),
            |it| it.provider.as_mut().unwrap().since = "later".into(),
            |it| it.provider = None,
        ];
        let mut items = vec![item(&["n1"], Some("Go"), Some("ann"))];
        for change in changes {
            let mut next = items.last().unwrap().clone();
            next.instance.port += 1;
            change(&mut next);
            items.push(next);
        }
        assert_eq!(merge(&[&items]), text(&items));
    }
}
