//! The admin and console APIs of Nacos 3 in a cluster: every node gives the same response.

use super::{
    grpc_client::Client,
    setup::{Cluster, soon},
};
use serde_json::{Value, json};

/// Query parameters that make each read route return the data of this test.
const QUERY: &str = "serviceName=svc&groupName=g&ip=127.0.0.1&port=1&dataId=a&namespaceId=public\
    &customNamespaceId=n1&clientId=127.0.0.1:1%23false&grayName=east&username=a&role=r&resource=*&action=r\
    &pluginType=auth&pluginName=ldap&mcpName=m&skillName=k&name=k";

/// Read routes that are not compared across nodes. Their responses depend on the answering node or
/// on the time of the request.
const PER_NODE: [&str; 5] = [
    // The node itself.
    "admin/core/cluster/node/self",
    // The connections of the node, from which `reloadCurrent` chooses.
    "admin/core/loader/current",
    // The load of the machines at the time of the request, which includes the request's own
    // connection.
    "admin/core/loader/cluster",
    // The settings of the node, such as its port.
    "admin/core/state",
    "console/server/state",
];

/// Removes the values of `lastRefreshTime`, the node's last contact with each member, because they
/// differ between nodes.
fn without_contact_times(page: &str) -> String {
    let parts = page.split(r#""lastRefreshTime":"#);
    parts.map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit())).collect()
}

/// Paths of all implemented `GET` routes that have no side effects.
fn reads() -> impl Iterator<Item = String> {
    let reads = nacos::http_api().filter(|(verb, _, served)| *verb == "GET" && *served);
    reads.map(|(_, path, _)| path).filter(|path| !nacos::has_side_effects(&http::Method::GET, path))
}

async fn data(cluster: &Cluster, node: usize, path: &str) -> Value {
    let page = cluster.page(node, &format!("/nacos/v3/admin/{path}?{QUERY}")).await;
    serde_json::from_str::<Value>(&page).expect("JSON")["data"].take()
}

/// Creates the test data, and spreads the writes over all nodes.
async fn fill(cluster: &Cluster) {
    let (config, service) = ("dataId=a&groupName=g", "serviceName=svc&groupName=g");
    let unchecked = r#"clusterName=DEFAULT&checkPort=1&useInstancePort4Check=true&healthChecker={"type":"NONE"}"#;
    let writes = [
        ("POST", "core/namespace", "namespaceId=n1&namespaceName=n".to_owned()),
        ("POST", "cs/config", format!("{config}&content=one")),
        ("POST", "cs/config", format!("{config}&content=two&changeMessage=why")),
        ("PUT", "cs/config/metadata", format!("{config}&desc=described")),
        (
            "POST",
            "cs/config/gray",
            format!("{config}&content=3&grayName=east&grayVersion=1&grayRuleExp=a%3Db"),
        ),
        ("POST", "ns/service", service.to_owned()),
        ("PUT", "ns/cluster", format!("{service}&{unchecked}")),
        ("POST", "ns/instance", format!("{service}&ip=127.0.0.1&port=1&ephemeral=false")),
        ("POST", "ns/instance", "serviceName=beats&ip=127.0.0.1&port=2".to_owned()),
        ("POST", "ai/mcp", r#"serverSpecification={"name":"m","version":"1"}"#.to_owned()),
    ];
    for (number, (verb, path, form)) in writes.into_iter().enumerate() {
        let path = format!("/nacos/v3/admin/{path}");
        let reply = cluster.reply(number % 3, verb, &path, "", &form).await;
        assert_eq!(reply.status, 200, "{path}: {}", reply.text);
    }
}

/// Checks that every node lists the test's only gRPC client, with its registration, its
/// subscription and its config listener.
async fn check_client_on_all_nodes(cluster: &Cluster) {
    for node in 0..3 {
        let subscribers = data(cluster, node, "ns/client/service/subscriber/list").await;
        assert_eq!(subscribers, json!([]), "no subscriber has the port in the query");
        let read = async |target: &str| {
            let page = cluster.page(node, &format!("/nacos/v3/admin/ns/client{target}")).await;
            serde_json::from_str::<Value>(&page).expect("JSON")["data"].take()
        };
        let subscribers = read("/service/subscriber/list?serviceName=svc&groupName=g").await;
        let id = subscribers[0]["clientId"].as_str().expect("a subscriber");
        let all = json!([id, "127.0.0.1:2#true", "127.0.0.1:1#false"]);
        let has_all = async {
            // Writes through other nodes can arrive a moment later.
            while read("/list").await != all {}
        };
        soon("all clients are listed", has_all).await;
        assert_eq!(read(&format!("?clientId={id}")).await["clientType"], "connection");
        for (list, service) in [("publish", "own"), ("subscribe", "svc")] {
            let services = read(&format!("/{list}/list?clientId={id}")).await;
            assert_eq!(services[0]["serviceName"], service, "{services}");
        }
        let unknown = format!("{id}000");
        assert_eq!(
            read(&format!("?clientId={unknown}")).await,
            format!("clientId [ {unknown} ] not exist")
        );
        let listened = data(cluster, node, "cs/listener").await;
        assert_eq!(listened["listenersStatus"], json!({"a+g+public": "old"}));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_gives_the_same_admin_responses() {
    let cluster = Cluster::start(3).await;
    fill(&cluster).await;
    let client = Client::connect(cluster.api(2), "").await;
    let _stream = client.set_up().await;
    let contexts = json!([{"dataId": "a", "group": "g", "md5": "old"}]);
    for (kind, request) in [
        (
            "SubscribeServiceRequest",
            json!({"serviceName": "svc", "groupName": "g", "subscribe": true}),
        ),
        (
            "InstanceRequest",
            json!({"serviceName": "own", "type": "registerInstance", "instance": {"ip": "10.0.0.7", "port": 7}}),
        ),
        ("ConfigBatchListenRequest", json!({"listen": true, "configListenContexts": contexts})),
    ] {
        assert_eq!(client.ask(kind, request).await.json()["resultCode"], 200);
    }
    // The client is connected to node 2, but node 0 must list it too.
    let merged = async {
        while data(&cluster, 0, "ns/service/subscribers").await["totalCount"] != 1
            || data(&cluster, 0, "cs/config/listener").await["listenersStatus"]["127.0.0.1"]
                != "old"
        {}
    };
    soon("clients of other nodes are listed", merged).await;
    check_client_on_all_nodes(&cluster).await;
    let config = data(&cluster, 1, "cs/config").await;
    assert_eq!((&config["content"], &config["desc"]), (&json!("two"), &json!("described")));
    let change = data(&cluster, 1, "cs/history/list").await["pageItems"][2]["id"].take();
    let ids = format!(
        "nid={}&id={}",
        change.as_str().expect("an id"),
        config["id"].as_str().expect("an id")
    );
    let history = cluster.page(0, &format!("/nacos/v3/admin/cs/history?{QUERY}&{ids}")).await;
    assert!(history.contains(r#""changeMessage":"why""#), "{history}");

    let is_shared = |path: &String| {
        path.strip_prefix("/nacos/v3/").is_some_and(|path| !PER_NODE.contains(&path))
    };
    let paths: Vec<String> = reads().filter(is_shared).collect();
    assert!(paths.len() > 50, "{paths:?}");
    for path in paths {
        let target = format!("{path}?{QUERY}&{ids}");
        // Reads of the registry can be stale for a moment.
        let equal = async {
            loop {
                let page = |node| cluster.page(node, &target);
                let (first, second, third) = tokio::join!(page(0), page(1), page(2));
                let [first, second, third] =
                    [first, second, third].map(|page| without_contact_times(&page));
                if first == second && second == third {
                    return first;
                }
            }
        };
        let page = soon(&path, equal).await;
        assert!(!page.contains("parameter missing"), "{path}: {page}");
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn head_works_on_every_route_of_get() {
    let cluster = Cluster::start(1).await;
    cluster.publish(0, "a", "x").await;
    for path in reads() {
        let target = format!("{}?{QUERY}&group=g", path.replace("{key}", "x"));
        let get = cluster.reply(0, "GET", &target, "", "").await;
        let head = cluster.reply(0, "HEAD", &target, "", "").await;
        assert_eq!(
            (head.status, head.header("content-type")),
            (get.status, get.header("content-type")),
            "{path}"
        );
        assert_eq!(head.text, "", "{path}");
    }
    cluster.end().await;
}
