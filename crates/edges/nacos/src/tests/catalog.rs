//! Registry APIs for operators (catalog, clusters, clients and others), and the v3 registry API for
//! clients. The expected responses were recorded from official Nacos: 3.0.3 for v3, and 2.5.1 for
//! the rest.

use super::{registry::Registry, *};

#[test]
fn v2_metadata_batch_updates_instances() {
    let mut registry = Registry::new();
    registry.http("POST /nacos/v2/ns/instance?serviceName=f2&ip=10.2.1.1&port=8080");
    let batch = "/nacos/v2/ns/instance/metadata/batch";
    for verb in ["PUT", "DELETE"] {
        let request =
            format!("{verb} {batch}?serviceName=f2&metadata=k=v&consistencyType=ephemeral");
        let expected = r#"200 application/json | {"code":0,"message":"success","data":{"updated":["10.2.1.1:8080:unknown:DEFAULT:ephemeral"]}}"#;
        assert_eq!(registry.http(&request), expected);
        let list = registry.http("GET /nacos/v2/ns/instance/list?serviceName=f2");
        assert_eq!(list.contains(r#""metadata":{"k":"v"}"#), verb == "PUT", "{list}");
    }
}

/// Compares only the length, because the recording kept just the first 900 of the body's 1000
/// bytes.
#[test]
fn switches_response_has_recorded_length() {
    let transcript = run("http GET /nacos/v1/ns/operator/switches");
    let (_, json) = transcript.trim_end().split_once(" | ").unwrap();
    assert_eq!(json.len(), 1_000, "{json}");
    serde_json::from_str::<serde_json::Value>(json).expect("JSON");
}

#[test]
fn client_pages_show_registrations_and_subscriptions() {
    let mut registry = Registry::new();
    registry.run(
        r#"c1 setup
        c1 unary BatchInstanceRequest {"serviceName":"s","type":"batchRegisterInstance","instances":[{"ip":"10.0.0.1","port":80},{"ip":"10.0.0.1","port":81,"clusterName":"C1"}]}
        c1 unary SubscribeServiceRequest {"serviceName":"t","subscribe":true}
        c1 http POST /nacos/v2/ns/instance?serviceName=s&ip=10.0.0.2&port=80
        c1 http POST /nacos/v2/ns/instance?serviceName=p&ip=10.0.0.3&port=80&ephemeral=false"#,
    );
    let mut transcript = String::new();
    for page in [
        "list",
        "?clientId=1-0-1",
        "?clientId=10.0.0.2:80%23true",
        "?clientId=10.0.0.3:80%23false",
        "?clientId=nope",
        "?clientId=10.0.0.9:80%23true",
        "publish/list?clientId=1-0-1",
        "publish/list?clientId=10.0.0.2:80%23true",
        "publish/list?clientId=10.0.0.3:80%23false",
        "publish/list?clientId=nope",
        "publish/list",
        "subscribe/list?clientId=1-0-1",
        "subscribe/list?clientId=10.0.0.2:80%23true",
        "service/publisher/list?serviceName=s",
        "service/publisher/list?serviceName=s&ip=10.0.0.1&port=81",
        "service/publisher/list?serviceName=p",
        "service/publisher/list?serviceName=nope",
        "service/subscriber/list?serviceName=t",
        "service/subscriber/list?serviceName=t&port=0",
        "service/subscriber/list?serviceName=t&port=1",
    ] {
        let separator = if page.starts_with('?') { "" } else { "/" };
        let answer = registry.http(&format!("GET /nacos/v2/ns/client{separator}{page}"));
        writeln!(transcript, "{page} -> {answer}").unwrap();
    }
    check(
        &transcript,
        r#"
        list -> 200 application/json | {"code":0,"message":"success","data":["1-0-1","10.0.0.2:80#true","10.0.0.3:80#false"]}
        ?clientId=1-0-1 -> 200 application/json | {"code":0,"message":"success","data":{"clientId":"1-0-1","ephemeral":true,"clientType":"connection","connectType":"GRPC","appName":"","version":"Test:1","clientIp":"10.0.0.1","clientPort":5000}}
        ?clientId=10.0.0.2:80%23true -> 200 application/json | {"code":0,"message":"success","data":{"clientId":"10.0.0.2:80#true","ephemeral":true,"clientType":"ipPort","clientIp":"10.0.0.2","clientPort":80}}
        ?clientId=10.0.0.3:80%23false -> 200 application/json | {"code":0,"message":"success","data":{"clientId":"10.0.0.3:80#false","ephemeral":false,"clientType":"ipPort","clientIp":"10.0.0.3","clientPort":80}}
        ?clientId=nope -> 404 application/json | {"code":20004,"message":"resource not found","data":"clientId [ nope ] not exist"}
        ?clientId=10.0.0.9:80%23true -> 404 application/json | {"code":20004,"message":"resource not found","data":"clientId [ 10.0.0.9:80#true ] not exist"}
        publish/list?clientId=1-0-1 -> 200 application/json | {"code":0,"message":"success","data":[{"namespace":"public","group":"DEFAULT_GROUP","serviceName":"s","registeredInstance":{"ip":"10.0.0.1","port":80,"cluster":"DEFAULT"}},{"namespace":"public","group":"DEFAULT_GROUP","serviceName":"s","registeredInstance":{"ip":"10.0.0.1","port":81,"cluster":"C1"}}]}
        publish/list?clientId=10.0.0.2:80%23true -> 200 application/json | {"code":0,"message":"success","data":[{"namespace":"public","group":"DEFAULT_GROUP","serviceName":"s","registeredInstance":{"ip":"10.0.0.2","port":80,"cluster":"DEFAULT"}}]}
        publish/list?clientId=10.0.0.3:80%23false -> 200 application/json | {"code":0,"message":"success","data":[{"namespace":"public","group":"DEFAULT_GROUP","serviceName":"p","registeredInstance":{"ip":"10.0.0.3","port":80,"cluster":"DEFAULT"}}]}
        publish/list?clientId=nope -> 404 application/json | {"code":20004,"message":"resource not found","data":"clientId [ nope ] not exist"}
        publish/list -> 400 application/json | {"code":10000,"message":"parameter missing","data":"Required request parameter 'clientId' for method parameter type String is not present"}
        subscribe/list?clientId=1-0-1 -> 200 application/json | {"code":0,"message":"success","data":[{"namespace":"public","group":"DEFAULT_GROUP","serviceName":"t","subscriberInfo":{"app":"","agent":"Test:1","addr":"10.0.0.1:5000"}}]}
        subscribe/list?clientId=10.0.0.2:80%23true -> 200 application/json | {"code":0,"message":"success","data":[]}
        service/publisher/list?serviceName=s -> 200 application/json stale@7 | {"code":0,"message":"success","data":[{"clientId":"1-0-1","ip":"10.0.0.1","port":80,"clusterName":"DEFAULT"},{"clientId":"1-0-1","ip":"10.0.0.1","port":81,"clusterName":"C1"},{"clientId":"10.0.0.2:80#true","ip":"10.0.0.2","port":80,"clusterName":"DEFAULT"}]}
        service/publisher/list?serviceName=s&ip=10.0.0.1&port=81 -> 200 application/json stale@7 | {"code":0,"message":"success","data":[{"clientId":"1-0-1","ip":"10.0.0.1","port":81,"clusterName":"C1"}]}
        service/publisher/list?serviceName=p -> 200 application/json stale@7 | {"code":0,"message":"success","data":[{"clientId":"10.0.0.3:80#false","ip":"10.0.0.3","port":80,"clusterName":"DEFAULT"}]}
        service/publisher/list?serviceName=nope -> 200 application/json stale@7 | {"code":0,"message":"success","data":[]}
        service/subscriber/list?serviceName=t -> 200 application/json stale@7 | {"code":0,"message":"success","data":[{"clientId":"1-0-1","ip":"10.0.0.1","port":5000}]}
        service/subscriber/list?serviceName=t&port=0 -> 200 application/json stale@7 | {"code":0,"message":"success","data":[{"clientId":"1-0-1","ip":"10.0.0.1","port":5000}]}
        service/subscriber/list?serviceName=t&port=1 -> 200 application/json stale@7 | {"code":0,"message":"success","data":[]}
        "#,
    );
}

#[test]
fn client_list_combines_partial_replies() {
    let mut registry = Registry::new();
    for n in 0..1_100 {
        let (a, b) = (n / 200, n % 200);
        registry
            .http(&format!("POST /nacos/v1/ns/instance?serviceName=s{b}&ip=10.0.{a}.{b}&port=80"));
    }
    let list = registry.http("GET /nacos/v2/ns/client/list");
    assert_eq!(list.matches("#true").count(), 1_100);
}

/// Only administrators may list clients, because the list covers all namespaces.
#[test]
fn client_list_and_switches_need_administrator() {
    for request in [
        "GET /nacos/v2/ns/client/list",
        "GET /nacos/v2/ns/client?clientId=1-0-1",
        "GET /nacos/v2/ns/client/publish/list?clientId=1-0-1",
        "GET /nacos/v2/ns/client/subscribe/list?clientId=1-0-1",
        "PUT /nacos/v1/ns/operator/switches?entry=pushEnabled&value=false",
    ] {
        let (path, query) = request.split_once('?').map_or((request, ""), |(p, q)| (p, q));
        let run_as = |user: &str| {
            run_with_login(&format!(
                "user {user} {}\nremember {user} pw\nhttp {path}?{query}&username={user}&password=pw",
                if user == "root" { "ROLE_ADMIN" } else { "guests" }
            ))
        };
        assert!(run_as("guest").starts_with("http 1 403"), "{request}: {}", run_as("guest"));
        assert!(run_as("root").starts_with("ask q2 "), "{request}: {}", run_as("root"));
    }
}

#[test]
fn v3_client_registry_responses_match_recording() {
    let mut registry = Registry::new();
    let mut transcript = String::new();
    for request in [
        r#"POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=8080&metadata={"a":"b"}"#,
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=8080&heartBeat=true",
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.50&port=8080&heartBeat=true",
        "POST /nacos/v3/client/ns/instance | serviceName=f3",
        "POST /nacos/v3/client/ns/instance",
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=abc",
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=8080&clusterName=a,b",
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=8080&weight=-5",
        "POST /nacos/v3/client/ns/instance | serviceName=f3&ip=10.3.1.1&port=8080&ephemeral=false",
        "POST /nacos/v3/client/ns/instance | serviceName=f3p&ip=10.3.1.2&port=8080&ephemeral=false",
        "GET /nacos/v3/client/ns/instance/list?serviceName=f3",
        "GET /nacos/v3/client/ns/instance/list?serviceName=f3&healthyOnly=true&clusterName=NOPE",
        "GET /nacos/v3/client/ns/instance/list?serviceName=nope",
        "GET /nacos/v3/client/ns/instance/list",
        "DELETE /nacos/v3/client/ns/instance?serviceName=f3&ip=10.3.1.99&port=8080",
        "DELETE /nacos/v3/client/ns/instance?serviceName=nope&ip=10.3.1.1&port=8080",
    ] {
        writeln!(transcript, "{}", registry.http(request)).unwrap();
    }
    check(
        &transcript,
        r#"
        200 application/json | {"code":0,"message":"success","data":"ok"}
        200 application/json | {"code":0,"message":"success","data":"ok"}
        200 application/json | {"code":21003,"message":"instance not found","data":null}
        400 application/json | {"code":10000,"message":"parameter missing","data":"Required parameter 'ip' type String is not present"}
        400 application/json | {"code":10000,"message":"parameter missing","data":"Required parameter 'serviceName' type String is not present"}
        400 application/json | {"code":20002,"message":"parameter validate error","data":"Param 'port' is illegal, the value should be between 0 and 65535."}
        400 application/json | {"code":20002,"message":"parameter validate error","data":"Param 'cluster' is illegal, illegal characters should not appear in the param."}
        400 application/json | {"code":21001,"message":"weight error","data":"instance format invalid: The weights range from 0.0 to 10000.0"}
        400 application/json | {"code":30000,"message":"server error","data":"errCode: 400, errMsg: Current service DEFAULT_GROUP@@f3 is ephemeral service, can't register persistent instance. "}
        200 application/json | {"code":0,"message":"success","data":"ok"}
        200 application/json stale@7 | {"code":0,"message":"success","data":[{"ip":"10.3.1.1","port":8080,"weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","serviceName":"DEFAULT_GROUP@@f3","metadata":{"a":"b"},"ipDeleteTimeout":30000,"instanceHeartBeatInterval":5000,"instanceHeartBeatTimeOut":15000}]}
        200 application/json stale@7 | {"code":0,"message":"success","data":[]}
        200 application/json stale@7 | {"code":0,"message":"success","data":[]}
        400 application/json | {"code":10000,"message":"parameter missing","data":"Required parameter 'serviceName' type String is not present"}
        200 application/json | {"code":0,"message":"success","data":"ok"}
        200 application/json | {"code":0,"message":"success","data":"ok"}
        "#,
    );
}
