//! The instances with their clients, from three nodes that answer each other.

use super::{
    fake::{self, CONNECTION},
    scripts::{Conversation, call_id},
};
use crate::{Input, Output};
use base::{ConnectionId, Duration, NodeId};
use bytes::Bytes;
use edge::{HostReply, HostRequest, Login, NodeResponse, Reply, Request, SessionEvent};
use naming::{ClientName, InstanceAddress, Provider};

const PATH: &str = "/v1/services/web/instances";
/// A batch of a client on n2, a client on n1, one on n3, an HTTP client of n3, and no client.
const ALL: &[&str] = &["a:1", "a:2", "a:3", "b:1", "!c:1", "-d:1", "e:1"];
const FEWER: &[&str] = &["a:1", "a:3", "!b:1", "!c:1", "-d:1", "f:1"];
const OF_0_4_0: u16 = 6;
const FINALIZED: u16 = 7;

struct Cluster {
    protocol: u16,
    /// The instances of n1, n2 and n3. A node without instances is silent.
    lists: [&'static [&'static str]; 3],
    /// The queries between the nodes, each with its reply.
    exchanges: Vec<(String, String)>,
}

fn providers(node: NodeId) -> Vec<Provider> {
    let provider = |(ip, port, owner): (&str, u16, u64)| {
        let (owner, is_http) = (NodeId(owner), ip == "d");
        Provider {
            address: InstanceAddress { ip: ip.into(), port, cluster_name: "DEFAULT".into() },
            client: if is_http {
                ClientName::Address { ip: ip.into(), port }
            } else {
                ClientName::Connection(ConnectionId { node: owner, ..CONNECTION })
            },
            owner,
            since_ms: 1_795_232_600_000,
            silent: (is_http && owner == node).then_some(Duration::from_secs(3)),
        }
    };
    let all = [("a", 1, 2), ("a", 2, 2), ("a", 3, 2), ("b", 1, 1), ("c", 1, 3), ("d", 1, 3)];
    all.map(provider).into()
}

impl Cluster {
    fn new(protocol: u16, lists: [&'static [&'static str]; 3]) -> Self {
        Self { protocol, lists, exchanges: Vec::new() }
    }

    fn node(&self, node: NodeId) -> Conversation {
        let mut conversation = Conversation::new(Login::Open);
        conversation.session.facts.connection.node = node;
        conversation.views.put_service(5, self.lists[node.0 as usize - 1]);
        let mut view = fake::three_nodes();
        view.protocol = self.protocol;
        conversation.views.cluster = Some(view.into());
        conversation
    }

    fn get(&mut self, node: u64, uri: &str) -> NodeResponse {
        let request = http::Request::get(uri).body(Bytes::new()).unwrap();
        self.respond(NodeId(node), Input::Http { call: call_id("1"), forwarded: None, request })
    }

    fn respond(&mut self, node: NodeId, input: Input) -> NodeResponse {
        let mut conversation = self.node(node);
        conversation.step(input);
        loop {
            match conversation.poll().expect("a request or the response") {
                Output::Request { id, request, .. } => {
                    let reply = self.reply(node, request);
                    conversation.step(SessionEvent::Reply { id, reply });
                }
                Output::Http { response, .. } => {
                    let status = response.status().as_u16();
                    let body = String::from_utf8(response.body().to_vec()).unwrap();
                    return NodeResponse { status, headers: Vec::new(), body };
                }
                other => panic!("{other:?}"),
            }
        }
    }

    fn reply(&mut self, node: NodeId, request: Request) -> Reply {
        match request {
            Request::Naming(_) => Reply::Naming(naming::Reply::Providers(providers(node))),
            Request::Host(HostRequest::FindClients(ids)) => {
                let client = |connection| edge::ConnectedClient { connection, ..fake::client() };
                HostReply::Clients(ids.into_iter().map(client).collect()).into()
            }
            Request::Read { from, read, .. } => {
                let (mut responses, mut silent) = (Vec::new(), Vec::new());
                for (node, list) in (1..).map(NodeId).zip(self.lists) {
                    if list.is_empty() {
                        silent.push(node);
                    } else if from.is_none_or(|from| from == node) {
                        let input = Input::NodeRead { call: call_id("1"), read: read.clone() };
                        let response = self.respond(node, input);
                        self.exchanges.push((read.uri.to_string(), response.body.clone()));
                        responses.push((node, response));
                    }
                }
                Reply::Responses { responses, silent }
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn checksums_do_not_change_the_response() {
    let kinds = [ALL, FEWER, &[]];
    let triples = kinds.iter().flat_map(|a| kinds.map(|b| kinds.map(|c| [*a, b, c]))).flatten();
    for lists in triples {
        for node in (1..=3_u64).filter(|node| !lists[*node as usize - 1].is_empty()) {
            let [whole, brief] =
                [OF_0_4_0, FINALIZED].map(|it| Cluster::new(it, lists).get(node, PATH));
            assert_eq!(whole.status, 200, "{}", whole.body);
            assert_eq!(brief, whole, "n{node} of {lists:?}");
        }
    }
}

#[test]
fn node_with_the_same_list_sends_only_its_own_clients() {
    let mut cluster = Cluster::new(FINALIZED, [ALL, ALL, FEWER]);
    let merged = cluster.get(1, &format!("{PATH}?group=DEFAULT_GROUP")).body;
    assert_eq!(merged.matches(r#""sdk":"Go:2""#).count(), 5, "{merged}");
    let counts = |(_, reply): &(String, String)| {
        [r#""ip""#, r#""owner""#].map(|field| reply.matches(field).count())
    };
    assert_eq!(Vec::from_iter(cluster.exchanges.iter().map(counts)), [[0, 0], [0, 1], [6, 5]]);
}

/// A node of 0.4.0 rejects unknown parameters, and reads only whole lists.
#[test]
fn nodes_exchange_whole_lists_until_the_finalization() {
    let mut cluster = Cluster::new(OF_0_4_0, [ALL; 3]);
    cluster.get(1, PATH);
    assert_eq!(cluster.exchanges.len(), 3);
    for (uri, reply) in &cluster.exchanges {
        assert_eq!(uri, PATH);
        let list: api_types::ProvidedInstances = serde_json::from_str(reply).unwrap();
        assert_eq!(list.items.len(), ALL.len());
        assert_eq!(serde_json::to_string(&list).unwrap(), *reply);
    }
}

#[test]
fn client_cannot_send_the_parameters_of_nodes() {
    for node in ["", "&node=n1", "&node=n2"] {
        let uri = format!("{PATH}?asker=1&checksum=2{node}");
        let response = Cluster::new(FINALIZED, [ALL; 3]).get(1, &uri);
        assert_eq!(response.status, 400, "{uri}");
        assert!(response.body.contains("unknown parameter `asker`"), "{}", response.body);
    }
}
