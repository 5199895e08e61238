//! Details that Nacos clients and scripts depend on, with one test per detail. The sessions use a
//! real registry.

use super::registry::Registry;

const OK: &str = "200 text/plain;charset=UTF-8 | ok";

/// Registers an instance over gRPC, as connection `client`.
fn register_by_grpc(registry: &mut Registry, client: u64, service: &str, ip: &str) {
    let transcript = registry.run(&format!(
        r#"c{client} setup
        c{client} unary InstanceRequest {{"serviceName":"{service}","type":"registerInstance","instance":{{"ip":"{ip}","port":80}}}}"#
    ));
    assert!(transcript.contains("\"success\":true"), "{transcript}");
}

fn list_addresses(registry: &mut Registry, service: &str) -> Vec<String> {
    let list = registry.http(&format!("GET /nacos/v1/ns/instance/list?serviceName={service}"));
    let json = list.split_once(" | ").unwrap().1;
    let list: serde_json::Value = serde_json::from_str(json).unwrap();
    let hosts = list["hosts"].as_array().unwrap().iter();
    hosts.map(|host| format!("{}:{}", host["ip"].as_str().unwrap(), host["port"])).collect()
}

/// Some clients put all parameters in the query string and leave the body empty, even for `POST`
/// and `PUT`.
#[test]
fn naming_parameters_can_all_be_in_the_query() {
    let mut registry = Registry::new();
    let at = "serviceName=s&ip=10.0.0.1&port=80";
    for request in [
        format!("POST /nacos/v1/ns/instance?{at}"),
        format!("PUT /nacos/v1/ns/instance?{at}&weight=2"),
        format!("PATCH /nacos/v1/ns/instance?{at}&weight=3"),
        format!("DELETE /nacos/v1/ns/instance?{at}"),
        "POST /nacos/v1/ns/service?serviceName=t&protectThreshold=0.5".into(),
        "PUT /nacos/v1/ns/service?serviceName=t&protectThreshold=0.25".into(),
        "DELETE /nacos/v1/ns/service?serviceName=t".into(),
        "PUT /nacos/v1/ns/operator/switches?entry=pushEnabled&value=true".into(),
    ] {
        assert_eq!(registry.http(&request), OK, "{request}");
    }
}

#[test]
fn registered_instance_is_in_the_next_list() {
    let mut registry = Registry::new();
    for n in 1..=20 {
        let instance = format!("serviceName=s&ip=10.0.0.{n}&port=80");
        assert_eq!(registry.http(&format!("POST /nacos/v1/ns/instance?{instance}")), OK);
        assert_eq!(list_addresses(&mut registry, "s").len(), n, "after each answer");
        let instance = format!("serviceName=p&ip=10.0.0.{n}&port=80&ephemeral=false");
        assert_eq!(registry.http(&format!("POST /nacos/v1/ns/instance?{instance}")), OK);
        assert_eq!(list_addresses(&mut registry, "p").len(), n, "persistent ones, too");
    }
}

#[test]
fn service_can_be_deleted_after_deregister() {
    let mut registry = Registry::new();
    for kind in ["", "&ephemeral=false"] {
        let instance = format!("serviceName=s&ip=10.0.0.1&port=80{kind}");
        for request in [
            format!("POST /nacos/v1/ns/instance?{instance}"),
            format!("DELETE /nacos/v1/ns/instance?{instance}"),
            "DELETE /nacos/v1/ns/service?serviceName=s".into(),
        ] {
            assert_eq!(registry.http(&request), OK, "{request}");
        }
    }
}

/// Covers HTTP and gRPC. Other groups and namespaces have their own lists.
#[test]
fn new_service_is_in_the_next_list_of_its_group() {
    let mut registry = Registry::new();
    registry.run("c1 setup");
    let list = "GET /nacos/v1/ns/service/list?pageNo=1&pageSize=10";
    for (n, request) in [
        "POST /nacos/v1/ns/service?serviceName=empty",
        "POST /nacos/v1/ns/instance?serviceName=filled&ip=10.0.0.1&port=80",
    ]
    .iter()
    .enumerate()
    {
        registry.http(request);
        registry.http("POST /nacos/v1/ns/service?serviceName=other&groupName=G");
        registry.http("POST /nacos/v1/ns/service?serviceName=other&namespaceId=n");
        let count = format!("\"count\":{}", n + 1);
        assert!(registry.http(list).contains(&count), "{}", registry.http(list));
        let transcript = registry.run(r#"c1 unary ServiceListRequest {"pageNo":1,"pageSize":10}"#);
        assert!(transcript.contains(&count), "{transcript}");
    }
    assert!(registry.http(&format!("{list}&groupName=G")).contains("\"count\":1"));
    assert!(registry.http(&format!("{list}&namespaceId=n")).contains("\"count\":1"));
}

#[test]
fn missing_instances_and_filled_services_respond_as_nacos() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80");
    let refused = registry.http("DELETE /nacos/v1/ns/service?serviceName=s");
    assert!(refused.starts_with("400 ") && refused.contains("is not empty"), "{refused}");
    let missing = registry.http("GET /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.2&port=80");
    assert!(missing.starts_with("404 "), "{missing}");
    let list = registry.http("GET /nacos/v1/ns/instance/list?serviceName=nope");
    assert!(list.starts_with("200 ") && list.contains(r#""name":"DEFAULT_GROUP@@nope""#), "{list}");
    assert!(list.contains(r#""hosts":[]"#), "{list}");
    let unknown = "DELETE /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.2&port=80";
    assert_eq!(registry.http(unknown), OK);
}

#[test]
fn weights_and_thresholds_are_written_as_floats() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v1/ns/service?serviceName=s&protectThreshold=0");
    registry.http("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&weight=8");
    for page in [
        "GET /nacos/v1/ns/instance/list?serviceName=s",
        "GET /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80",
        "GET /nacos/v2/ns/instance/list?serviceName=s",
        "GET /nacos/v3/client/ns/instance/list?serviceName=s",
        "GET /nacos/v1/ns/catalog/instances?serviceName=s&pageNo=1&pageSize=1",
        "GET /nacos/v1/ns/catalog/services?withInstances=true&pageNo=1&pageSize=1",
    ] {
        let response = registry.http(page);
        assert!(response.contains(r#""weight":8.0"#), "{page}: {response}");
    }
    for page in ["v1/ns/service", "v2/ns/service", "v1/ns/catalog/service"] {
        let response = registry.http(&format!("GET /nacos/{page}?serviceName=s"));
        assert!(response.contains(r#""protectThreshold":0.0"#), "{page}: {response}");
    }
}

/// A disabled instance is hidden from clients, but not from operators.
#[test]
fn put_overrides_grpc_registration() {
    let mut registry = Registry::new();
    register_by_grpc(&mut registry, 1, "s", "10.0.0.1");
    let put = "PUT /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80";
    assert_eq!(registry.http(&format!("{put}&weight=3&metadata=a=b")), OK);
    let query = r#"c1 unary ServiceQueryRequest {"serviceName":"s"}"#;
    let list = registry.run(query);
    assert!(list.contains(r#""weight":3.0"#) && list.contains(r#""metadata":{"a":"b"}"#), "{list}");
    assert_eq!(registry.http(&format!("{put}&enabled=false")), OK);
    let list = registry.run(query);
    assert!(list.contains(r#""hosts":[]"#), "{list}");
    let catalog = "GET /nacos/v1/ns/catalog/instances?serviceName=s&pageNo=1&pageSize=9";
    let response = registry.http(catalog);
    assert!(response.contains(r#""enabled":false"#), "operators see it: {response}");
}

#[test]
fn patch_without_values_changes_nothing() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&weight=7");
    let list = "GET /nacos/v1/ns/instance/list?serviceName=s";
    let before = registry.http(list);
    for version in ["v1", "v2"] {
        let patch = format!("PATCH /nacos/{version}/ns/instance?serviceName=s&ip=10.0.0.1&port=80");
        assert!(registry.http(&patch).contains("ok"));
        assert_eq!(registry.http(list), before, "not even a new version");
    }
}

/// Covers HTTP and gRPC, and ephemeral and persistent instances.
#[test]
fn cluster_name_with_comma_is_refused() {
    let mut registry = Registry::new();
    registry.run("c1 setup");
    let text = "Param 'cluster' is illegal, illegal characters should not appear in the param.";
    for kind in ["true", "false"] {
        let request = format!(
            "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&clusterName=a,b&ephemeral={kind}"
        );
        assert_eq!(registry.http(&request), format!("400 - | {text}"));
    }
    for kind in ["InstanceRequest", "PersistentInstanceRequest"] {
        let transcript = registry.run(&format!(
            r#"c1 unary {kind} {{"serviceName":"s","type":"registerInstance","instance":{{"ip":"10.0.0.1","port":80,"clusterName":"a,b"}}}}"#
        ));
        let refused = format!(r#""errorCode":400,"message":"Param check invalid:{text}""#);
        assert!(transcript.contains(&refused), "{transcript}");
    }
}

#[test]
fn v1_service_accepts_persistent_instances() {
    for ephemeral in ["true", "false"] {
        let mut registry = Registry::new();
        let create = format!("POST /nacos/v1/ns/service?serviceName=s&ephemeral={ephemeral}");
        assert_eq!(registry.http(&create), OK);
        let instance =
            "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&ephemeral=false";
        assert_eq!(registry.http(instance), OK, "{ephemeral}");
        let mut registry = Registry::new();
        assert_eq!(registry.http(&create), OK);
        assert_eq!(registry.http(instance.trim_end_matches("&ephemeral=false")), OK);
        // Unlike v1, v2 honors the service's parameter `ephemeral`: an ephemeral service refuses
        // persistent instances.
        let mut registry = Registry::new();
        registry.http(&create.replace("v1", "v2"));
        let accepted = registry.http(instance) == OK;
        assert_eq!(accepted, ephemeral == "false", "v2, {ephemeral}");
    }
}

/// Subscribers are identical if address, application and SDK version are the same.
#[test]
fn identical_subscribers_count_once() {
    let mut registry = Registry::new();
    for client in [1, 2] {
        registry.run(&format!(
            r#"c{client} setup
            c{client} unary SubscribeServiceRequest {{"serviceName":"s","subscribe":true}}"#
        ));
    }
    registry.run(
        r#"c99 setup
        c99 unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}
        c99 unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}"#,
    );
    // The first client subscribes again, over a second connection.
    registry.run(
        r#"c1001 setup
        c1001 unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}"#,
    );
    for aggregation in ["", "&aggregation=true", "&aggregation=false"] {
        let page = format!("GET /nacos/v1/ns/service/subscribers?serviceName=s{aggregation}");
        let list = registry.http(&page);
        assert!(list.contains(r#""count":3"#), "{list}");
        assert!(list.contains(r#""addrStr":"10.0.0.1","agent":"Test:1""#), "{list}");
    }
    let page = "GET /nacos/v1/ns/service/subscribers?serviceName=s&pageNo=2&pageSize=2";
    let list = registry.http(page);
    assert!(list.contains("10.0.0.99") && !list.contains(r#""10.0.0.2""#), "{list}");
}

#[test]
fn service_response_contains_label_selector() {
    let mut registry = Registry::new();
    let selector = "%7B%22type%22%3A%22label%22%2C%22expression%22%3A%22CONSUMER.label.A%20%3D%20PROVIDER.label.A%22%7D";
    let create = format!(
        "POST /nacos/v1/ns/service?serviceName=s&protectThreshold=0.5&metadata=m=1&selector={selector}"
    );
    assert_eq!(registry.http(&create), OK);
    let response = registry.http("GET /nacos/v1/ns/service?serviceName=s");
    assert!(
        response.ends_with(r#"{"namespaceId":"public","groupName":"DEFAULT_GROUP","name":"s","protectThreshold":0.5,"metadata":{"m":"1"},"selector":{"type":"label","expression":"CONSUMER.label.A = PROVIDER.label.A","contextType":"CMDB"},"clusters":[]}"#),
        "{response}"
    );
    // The selector is stored and shown. As in Nacos without a CMDB, it does not affect which
    // instances are returned.
    registry.http("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80");
    assert_eq!(list_addresses(&mut registry, "s"), ["10.0.0.1:80"]);
    assert_eq!(registry.http("PUT /nacos/v1/ns/service?serviceName=s&protectThreshold=0.1"), OK);
    let response = registry.http("GET /nacos/v1/ns/service?serviceName=s");
    assert!(response.contains(r#""selector":{"type":"none","contextType":"NONE"}"#), "{response}");
}

#[test]
fn metrics_count_each_kind_of_client() {
    let mut registry = Registry::new();
    register_by_grpc(&mut registry, 1, "a", "10.0.0.1");
    registry.http("POST /nacos/v1/ns/instance?serviceName=b&ip=10.0.0.2&port=80");
    registry.http("POST /nacos/v1/ns/instance?serviceName=c&ip=10.0.0.3&port=80&ephemeral=false");
    let page = "GET /nacos/v1/ns/operator/metrics";
    assert!(registry.http(page).ends_with(r#" | {"status":"UP"}"#));
    let all = registry.http(&format!("{page}?onlyStatus=false"));
    assert!(
        all.ends_with(r#"{"status":"UP","serviceCount":3,"instanceCount":3,"subscribeCount":0,"clientCount":3,"connectionBasedClientCount":1,"ephemeralIpPortClientCount":1,"persistentIpPortClientCount":1,"responsibleClientCount":3,"responsibleInstanceCount":3}"#),
        "{all}"
    );
}

fn set_switch(registry: &mut Registry, entry: &str, value: &str) {
    let switch = format!("PUT /nacos/v1/ns/operator/switches?entry={entry}&value={value}");
    assert_eq!(registry.http(&switch), OK, "{entry}={value}");
    let response = registry.http("GET /nacos/v1/ns/operator/switches");
    let text = match value {
        "" => format!(r#""{entry}":null"#),
        value if value.parse::<f64>().is_ok() || value == "true" || value == "false" => {
            format!(r#""{entry}":{value}"#)
        }
        value => format!(r#""{entry}":"{value}""#),
    };
    assert!(response.contains(&text), "{text}: {response}");
}

#[test]
fn status_switch_blocks_reads_and_writes() {
    let mut registry = Registry::new();
    let (write, read) = (
        "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80",
        "GET /nacos/v1/ns/instance/list?serviceName=s",
    );
    for (status, writes, reads) in [
        ("UP", true, true),
        ("DOWN", false, false),
        ("STARTING", false, false),
        ("PAUSED", false, false),
        ("READ_ONLY", false, true),
        ("WRITE_ONLY", true, false),
        ("", true, true),
    ] {
        set_switch(&mut registry, "overriddenServerStatus", status);
        let response = if status.is_empty() { "UP" } else { status };
        let metrics = registry.http("GET /nacos/v1/ns/operator/metrics");
        assert!(metrics.ends_with(&format!(r#"{{"status":"{response}"}}"#)), "{metrics}");
        for (request, served) in [(write, writes), (read, reads)] {
            let answer = registry.http(request);
            if served {
                assert!(answer.starts_with("200 "), "{status}: {answer}");
            } else {
                let text = format!("| server is {status} now, please try again later!");
                assert!(answer.starts_with("503 ") && answer.ends_with(&text), "{answer}");
            }
        }
    }
    let refused =
        registry.http("PUT /nacos/v1/ns/operator/switches?entry=overriddenServerStatus&value=GONE");
    assert!(refused.starts_with("400 "), "{refused}");
}

#[test]
fn light_beat_switch_changes_beat_response() {
    let mut registry = Registry::new();
    let beat = "PUT /nacos/v1/ns/instance/beat?serviceName=s&ip=10.0.0.1&port=80";
    set_switch(&mut registry, "lightBeatEnabled", "false");
    assert!(registry.http(beat).contains(r#""lightBeatEnabled":false"#));
    set_switch(&mut registry, "lightBeatEnabled", "true");
    set_switch(&mut registry, "clientBeatInterval", "2000");
    let beaten = registry.http(beat);
    assert!(beaten.contains(r#""clientBeatInterval":2000,"code":20404"#), "{beaten}");
    assert!(beaten.contains(r#""lightBeatEnabled":true"#), "{beaten}");
}

#[test]
fn push_switch_stops_pushes() {
    let mut registry = Registry::new();
    registry.run(
        r#"c1 setup
        c1 unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}
        wait 1000
        c1 stream NotifySubscriberResponse {"requestId":"1"}"#,
    );
    set_switch(&mut registry, "pushEnabled", "false");
    register_by_grpc(&mut registry, 2, "s", "10.0.0.2");
    assert_eq!(registry.run("wait 5000").matches("NotifySubscriberRequest").count(), 0);
    set_switch(&mut registry, "pushEnabled", "true");
    let transcript = registry.run("wait 1000");
    assert_eq!(transcript.matches("NotifySubscriberRequest").count(), 1, "{transcript}");
    assert!(transcript.contains("10.0.0.2"), "{transcript}");
}

#[test]
fn health_check_switch_stops_expiry() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80");
    let off = "PUT /nacos/v1/ns/operator/switches?entry=check&value=false";
    assert_eq!(registry.http(off), OK);
    registry.run("wait 120000");
    assert_eq!(list_addresses(&mut registry, "s").len(), 1, "nobody judges it");
    set_switch(&mut registry, "healthCheckEnabled", "true");
    registry.run("wait 31000");
    assert_eq!(list_addresses(&mut registry, "s").len(), 0);
    set_switch(&mut registry, "autoChangeHealthCheckEnabled", "false");
}

#[test]
fn unsupported_switch_is_refused() {
    let mut registry = Registry::new();
    let mut put = |entry| {
        registry.http(&format!("PUT /nacos/v1/ns/operator/switches?entry={entry}&value=5000"))
    };
    assert!(put("distroThreshold").starts_with("501 "));
    assert!(put("nonsense").starts_with("400 "));
    assert!(put("pushEnabled").starts_with("400 "));
    assert!(put("lightBeatEnabled&debug=true").starts_with("501 "));
    let refused = registry.http("PUT /nacos/v1/ns/operator/switches?entry=pushEnabled");
    assert_eq!(refused, "400 text/plain;charset=UTF-8 | Param 'value' is required.");
    let refused =
        registry.http("PUT /nacos/v2/ns/ops/switches?entry=clientBeatInterval&value=100000");
    assert!(refused.starts_with("400 ") && refused.contains("between 1000 and 7500"), "{refused}");
}

/// The test uses a namespace that was never created. Its instances are not visible in other
/// namespaces.
#[test]
fn unknown_namespace_accepts_instances() {
    let mut registry = Registry::new();
    let instance = "serviceName=s&ip=10.0.0.1&port=80&namespaceId=never-created";
    assert_eq!(registry.http(&format!("POST /nacos/v1/ns/instance?{instance}")), OK);
    assert_eq!(list_addresses(&mut registry, "s").len(), 0);
    assert_eq!(list_addresses(&mut registry, "s&namespaceId=never-created").len(), 1);
}

#[test]
fn instance_of_open_connection_never_expires() {
    let mut registry = Registry::new();
    registry.run(
        r#"c1 setup
        c1 unary InstanceRequest {"serviceName":"s","type":"registerInstance","instance":{"ip":"10.0.0.1","port":80,"metadata":{"preserved.ip.delete.timeout":"1000","preserved.heart.beat.timeout":"500"}}}"#,
    );
    for _ in 0..30 {
        registry.run("wait 4000\nc1 unary HealthCheckRequest {}");
    }
    assert_eq!(list_addresses(&mut registry, "s").len(), 1);
    registry.run("c1 gone now\nwait 500");
    assert_eq!(list_addresses(&mut registry, "s").len(), 0);
}

/// Also checks that nothing is pushed after the client has unsubscribed.
#[test]
fn last_deregister_pushes_empty_list() {
    let mut registry = Registry::new();
    register_by_grpc(&mut registry, 1, "s", "10.0.0.1");
    registry.run(
        r#"c2 setup
        c2 unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}
        wait 1000
        c2 stream NotifySubscriberResponse {"requestId":"1"}"#,
    );
    let deregister = r#"c1 unary InstanceRequest {"serviceName":"s","type":"deregisterInstance","instance":{"ip":"10.0.0.1","port":80}}"#;
    let transcript = registry.run(&format!("{deregister}\nwait 1000"));
    assert!(transcript.contains("c2 stream NotifySubscriberRequest"), "{transcript}");
    assert!(transcript.contains(r#""hosts":[]"#), "{transcript}");
    registry.run(
        r#"c2 stream NotifySubscriberResponse {"requestId":"2"}
        c2 unary SubscribeServiceRequest {"serviceName":"s","subscribe":false}"#,
    );
    register_by_grpc(&mut registry, 3, "s", "10.0.0.3");
    assert!(!registry.run("wait 5000").contains("NotifySubscriberRequest"));
}

/// Two clients register instances with the same address. The address stays listed while either
/// client is alive.
#[test]
fn instance_stays_while_one_of_two_clients_lives() {
    let mut registry = Registry::new();
    register_by_grpc(&mut registry, 1, "s", "10.0.0.1");
    register_by_grpc(&mut registry, 2, "s", "10.0.0.1");
    registry.run("c1 gone now");
    assert_eq!(list_addresses(&mut registry, "s").len(), 1);
    registry.run("c2 gone now\nwait 500");
    assert_eq!(list_addresses(&mut registry, "s").len(), 0);
}

#[test]
fn name_lengths_are_limited_as_in_nacos() {
    let mut registry = Registry::new();
    let mut post = |parameters: String| {
        let answer = registry.http(&format!("POST /nacos/v1/ns/instance?{parameters}"));
        answer.starts_with("200 ")
    };
    let long = |n: usize| "a".repeat(n);
    let rest = "ip=10.0.0.1&port=80";
    for (name, most) in [("namespaceId", 64), ("groupName", 128), ("clusterName", 64)] {
        assert!(post(format!("serviceName=s&{rest}&{name}={}", long(most))), "{name}");
        assert!(!post(format!("serviceName=s&{rest}&{name}={}", long(most + 1))), "{name}");
    }
    assert!(post(format!("serviceName={}&{rest}", long(512))));
    assert!(!post(format!("serviceName={}&{rest}", long(513))));
    assert!(post(format!("serviceName=s&ip={}&port=80", long(128))));
    assert!(!post(format!("serviceName=s&ip={}&port=80", long(129))));
    assert!(post("serviceName=s&ip=10.0.0.1&port=0".into()));
    assert!(post("serviceName=s&ip=10.0.0.1&port=65535".into()));
    assert!(!post("serviceName=s&ip=10.0.0.1&port=65536".into()));
    assert!(post(format!("serviceName=s&{rest}&metadata=k={}", long(16_383))));
    assert!(!post(format!("serviceName=s&{rest}&metadata=k={}", long(16_384))));
    for name in ["a%20b", "%E4%B8%AD", "@a"] {
        assert!(!post(format!("serviceName={name}&{rest}")), "{name}");
    }
}
