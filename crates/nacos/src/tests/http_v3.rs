//! Calls of v3 that need a real registry.

use super::registry::Registry;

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
