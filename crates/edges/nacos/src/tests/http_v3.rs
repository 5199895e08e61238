//! Requests of HTTP v3. Some of the tests use a real registry.

use super::{registry::Registry, *};

#[test]
fn v3_client_pages_show_publishers_and_subscribers() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v3/admin/ns/instance | serviceName=web&ip=10.3.1.1&port=8080");
    registry.run(
        r#"c1 setup
        c1 unary SubscribeServiceRequest {"serviceName":"web","subscribe":true}"#,
    );
    let mut data = |target: &str| {
        let answer = registry.http(&format!("GET /nacos/v3/{target}"));
        let (_, body) = answer.split_once(" | ").unwrap();
        serde_json::from_str::<serde_json::Value>(body).unwrap()["data"].take()
    };
    let publisher = "10.3.1.1:8080#true";
    assert!(data("admin/ns/client/list").as_array().unwrap().contains(&publisher.into()));
    assert_eq!(data("admin/ns/client?clientId=nope"), "clientId [ nope ] not exist");
    assert_eq!(data("admin/ns/client?clientId=10.3.1.1:8080%23true")["clientType"], "ipPort");
    assert_eq!(
        data("admin/ns/client/service/publisher/list?serviceName=web"),
        serde_json::json!([{"clientId": publisher, "ip": "10.3.1.1", "port": 8080, "clusterName": "DEFAULT"}])
    );
    assert_eq!(
        data("admin/ns/client/publish/list?clientId=10.3.1.1:8080%23true"),
        serde_json::json!([{
            "namespaceId": "public", "groupName": "DEFAULT_GROUP", "serviceName": "web", "subscriberInfo": null,
            "publisherInfo": {"ip": "10.3.1.1", "port": 8080, "clusterName": "DEFAULT"},
        }])
    );
    let subscriber = data("admin/ns/client/service/subscriber/list?serviceName=web")[0].take();
    let id = subscriber["clientId"].as_str().unwrap();
    let subscribed = data(&format!("admin/ns/client/subscribe/list?clientId={id}"))[0].take();
    assert_eq!(subscribed["serviceName"], "web");
    for field in ["appName", "agent", "address"] {
        assert!(subscriber[field].is_string(), "{subscriber}");
        assert_eq!(subscribed["subscriberInfo"][field], subscriber[field]);
    }
    let page = data("console/ns/service/subscribers?serviceName=web");
    assert_eq!(page["totalCount"], 1);
    assert_eq!(page["pageItems"][0]["agent"], subscriber["agent"]);
}

#[test]
fn v3_instance_lists_use_the_shared_cache() {
    let mut test = TestSession::new(Login::Open);
    test.command("service web@5 10.0.0.1:80 10.0.0.2:80-");
    for (api, hosts) in [("client", 1), ("admin", 2)] {
        let list = run_script(
            &mut test,
            &format!("http GET /nacos/v3/{api}/ns/instance/list?serviceName=web"),
        );
        assert_eq!(list.matches(r#""ip":"#).count(), hosts, "{list}");
    }
    assert_eq!(*test.views.cached_formats.borrow(), [Format::V3Client, Format::V3Admin]);
}

// The node that serves a forwarded read checks the user's permissions, because the forwarding node
// only authenticates the user.
#[test]
fn read_of_another_node_needs_the_rights_of_its_user() {
    let read = "node-read ann /nacos/v3/admin/ns/client/list";
    assert!(run_with_login(&format!("user ann readers\n{read}")).starts_with("http 1 403 "));
    let allowed = run_with_login(&format!("user ann ROLE_ADMIN\n{read}"));
    assert_eq!(allowed, "ask q1 Naming(Clients { after: None })\n");
}

#[test]
fn response_too_long_for_another_node_is_refused() {
    let content = "x".repeat(edge::NODE_RESPONSE_BYTES_MAX);
    let script = format!(
        "config public/G/a 1 text {content}\nnode-read ann /nacos/v3/admin/cs/config?dataId=a&groupName=G"
    );
    assert!(run(&script).starts_with("http 1 413 "));
}
