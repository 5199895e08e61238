//! Instances, service lists, subscriptions and pushes.

use super::*;

#[test]
fn only_clients_with_abilities_get_server_abilities() {
    check(
        &run(r#"
        open
        stream ConnectionSetupRequest {"clientVersion":"Nacos-Java-Client:v3.1.1","abilityTable":{},"labels":{"AppName":"shop"}}
        stream SetupAckResponse {"requestId":"1"}
        "#),
        r#"
        tell Opened { agent: "Nacos-Java-Client:v3.1.1" }
        stream SetupAckRequest {"headers":{},"requestId":"1","abilityTable":{"supportPersistentInstanceByGrpc":true,"fuzzyWatch":true,"lock":true,"mcp":true,"mcpDraftRelease":false,"agent":true,"agentCardV1":false,"radV1":false,"radWatchV1":false},"module":"internal"}
        "#,
    );
    check(
        &run("open\nstream ConnectionSetupRequest {\"abilityTable\":null}"),
        "tell Opened { agent: \"\" }",
    );
}

/// A service changes three times while a push is unconfirmed. Only one further push follows, with
/// the newest view. A confirmation with the wrong message type is accepted. A push that is never
/// confirmed is repeated with the newest view.
#[test]
fn pushes_are_conflated_and_repeated_until_confirmed() {
    let info = |version: u64, hosts: &str| {
        format!(
            r#""serviceInfo":{{"name":"s","groupName":"DEFAULT_GROUP","clusters":"","cacheMillis":10000,"hosts":[{hosts}],"lastRefTime":{version},"checksum":"","allIPs":false,"reachProtectionThreshold":false,"valid":true}}"#
        )
    };
    let push = |request: u64, version: u64| {
        format!(
            r#"stream NotifySubscriberRequest {{"headers":{{}},"requestId":"{request}",{},"module":"naming"}}"#,
            info(version, "")
        )
    };
    let acknowledged = |version: u64| {
        format!(
            "tell Acknowledged {{ service: ServiceKey {{ namespace: \"public\", group: \"DEFAULT_GROUP\", name: \"s\" }}, version: {version} }}"
        )
    };
    check(
        &run(r#"
        setup
        unary SubscribeServiceRequest {"requestId":"1","serviceName":"s","subscribe":true,"clusters":""}
        answer q1 done
        push s@10
        push s@11
        push s@12
        wait 900
        stream SomethingElseResponse {"requestId":"1"}
        wait 5000
        push s@13
        wait 1000
        stream NotifySubscriberResponse {"requestId":"3"}
        unary SubscribeServiceRequest {"requestId":"2","serviceName":"s","subscribe":false}
        push s@14
        answer q2 done
        push s@15
        "#),
        &[
            r#"ask q1 Naming(Subscribe { service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "s" }, clusters: [], subscriber: Subscriber { address: "10.0.0.9:5000", agent: "Test:1", application: "", transport: Grpc } })"#,
            &format!(r#"unary 1 SubscribeServiceResponse {{"resultCode":200,"errorCode":0,"message":"success","requestId":"1",{},"success":true}}"#, info(1, "")),
            &push(1, 10),
            &acknowledged(10),
            &push(2, 12),
            &push(3, 13),
            &acknowledged(13),
            "tell Activity",
            r#"ask q2 Naming(Unsubscribe { service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "s" } })"#,
            &format!(r#"unary 2 SubscribeServiceResponse {{"resultCode":200,"errorCode":0,"message":"success","requestId":"2",{},"success":true}}"#, info(14, "")),
        ]
        .join("\n"),
    );
}

/// While a push waits for the confirmation of the previous push, the client reads a newer list. The
/// waiting push must then carry that newer list.
#[test]
fn waiting_push_is_never_older_than_response() {
    let transcript = run(r#"
        setup
        unary SubscribeServiceRequest {"requestId":"1","serviceName":"s","subscribe":true}
        answer q1 done
        push s@10
        push s@11
        service s@12
        unary ServiceQueryRequest {"requestId":"2","serviceName":"s"}
        stream NotifySubscriberResponse {"requestId":"1"}
        "#);
    let pushed = transcript.lines().rfind(|line| line.contains("NotifySubscriberRequest")).unwrap();
    assert!(pushed.contains(r#""lastRefTime":12"#), "{transcript}");
}

#[test]
fn silent_client_is_probed_and_then_disconnected() {
    check(
        &run(r#"
        setup
        wait 19999
        wait 1
        stream ClientDetectionResponse {"requestId":"1"}
        wait 20000
        wait 4999
        wait 1
        unary HealthCheckRequest {}
        "#),
        r#"
        stream ClientDetectionRequest {"headers":{},"requestId":"1","module":"internal"}
        tell Activity
        stream ClientDetectionRequest {"headers":{},"requestId":"2","module":"internal"}
        close silent: no answer to the detection request
        "#,
    );
    let idle_http = TestSession::new(Login::Open);
    assert_eq!(idle_http.session.deadline(), None, "a connection without a setup owns nothing");
}

#[test]
fn http_instance_responses_match_recording() {
    let host = |ip: &str, cluster: &str| {
        format!(
            r#"{{"instanceId":"{ip}#8080#{cluster}#DEFAULT_GROUP@@fx1","ip":"{ip}","port":8080,"weight":8.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"{cluster}","serviceName":"DEFAULT_GROUP@@fx1","metadata":{{}},"ipDeleteTimeout":30000,"instanceIdGenerator":"simple","instanceHeartBeatInterval":5000,"instanceHeartBeatTimeOut":15000}}"#
        )
    };
    let list = |clusters: &str, hosts: &str, protected: bool| {
        format!(
            r#"200 application/json stale@7 | {{"name":"DEFAULT_GROUP@@fx1","groupName":"DEFAULT_GROUP","clusters":"{clusters}","cacheMillis":10000,"hosts":[{hosts}],"lastRefTime":50,"checksum":"","allIPs":false,"reachProtectionThreshold":{protected},"valid":true}}"#
        )
    };
    let transcript = run(r#"
        http POST /nacos/v1/ns/instance | serviceName=fx1&ip=10.1.1.1&port=8080&ephemeral=true&metadata={"a":"b"}
        answer q1 done
        http POST /nacos/v1/ns/instance?serviceName=G@@fx1&ip=10.1.1.2&port=8080&clusterName=C2&weight=2.5&enable=false&metadata=k=v,l=w
        answer q2 done
        http POST /nacos/v1/ns/instance | serviceName=fxp&ip=10.1.1.3&port=8080&ephemeral=false
        answer q3 agreed
        service fx1@50 threshold=0.5 10.1.1.1:8080 10.1.1.2:8080/C2 10.1.1.3:8080/C2! 10.1.1.4:8080-
        http GET /nacos/v1/ns/instance/list?serviceName=DEFAULT_GROUP%40%40fx1&clusters=C2&healthyOnly=true
        http GET /nacos/v1/ns/instance/list?serviceName=fx1&healthyOnly=true
        http GET /nacos/v1/ns/instance/list?serviceName=does-not-exist
        http GET /nacos/v1/ns/instance?serviceName=fx1&ip=10.1.1.1&port=8080
        http GET /nacos/v1/ns/instance?serviceName=fx1&ip=10.1.1.99&port=8080
        http GET /nacos/v1/ns/instance?serviceName=nope&ip=10.1.1.99&port=8080
        http DELETE /nacos/v1/ns/instance?serviceName=fx1&ip=10.1.1.2&port=8080&clusterName=C2
        answer q4 done
        http GET /nacos/v1/ns/operator/push/state
    "#);
    check(
        &transcript,
        &[
            r#"ask q1 Naming(Register { client: Address { ip: "10.1.1.1", port: 8080 }, service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "fx1" }, instance: Instance { ip: "10.1.1.1", port: 8080, cluster_name: "DEFAULT", weight: 1.0, healthy: true, enabled: true, ephemeral: true, metadata: {"a": "b"}, instance_id: None } })"#,
            "http 1 200 text/plain;charset=UTF-8 | ok",
            r#"ask q2 Naming(Register { client: Address { ip: "10.1.1.2", port: 8080 }, service: ServiceKey { namespace: "public", group: "G", name: "fx1" }, instance: Instance { ip: "10.1.1.2", port: 8080, cluster_name: "C2", weight: 2.5, healthy: true, enabled: false, ephemeral: true, metadata: {"k": "v", "l": "w"}, instance_id: None } })"#,
            "http 2 200 text/plain;charset=UTF-8 | ok",
            r#"ask q3 Naming(RegisterPersistent { service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "fxp" }, instance: Instance { ip: "10.1.1.3", port: 8080, cluster_name: "DEFAULT", weight: 1.0, healthy: true, enabled: true, ephemeral: false, metadata: {}, instance_id: None } })"#,
            "http 3 200 text/plain;charset=UTF-8 | ok",
            // Half of the instances in C2 are healthy. With a threshold of 0.5, protection reports
            // the unhealthy one as healthy.
            &format!("http 4 {}", list("C2", &format!("{},{}", host("10.1.1.2", "C2"), host("10.1.1.3", "C2")), true)),
            &format!("http 5 {}", list("", &format!("{},{}", host("10.1.1.1", "DEFAULT"), host("10.1.1.2", "C2")), false)),
            r#"http 6 200 application/json stale@7 | {"name":"DEFAULT_GROUP@@does-not-exist","groupName":"DEFAULT_GROUP","clusters":"","cacheMillis":10000,"hosts":[],"lastRefTime":50,"checksum":"","allIPs":false,"reachProtectionThreshold":false,"valid":true}"#,
            r#"http 7 200 application/json stale@7 | {"service":"DEFAULT_GROUP@@fx1","ip":"10.1.1.1","port":8080,"clusterName":"DEFAULT","weight":8.0,"healthy":true,"instanceId":"10.1.1.1#8080#DEFAULT#DEFAULT_GROUP@@fx1","metadata":{}}"#,
            "http 8 404 text/plain;charset=UTF-8 | no matched ip found!",
            "http 9 404 text/plain;charset=UTF-8 | no ips found for cluster DEFAULT in service DEFAULT_GROUP@@nope",
            r#"ask q4 Naming(Deregister { client: Address { ip: "10.1.1.2", port: 8080 }, service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "fx1" }, ip: "10.1.1.2", port: 8080, cluster_name: "C2" })"#,
            "http 10 200 text/plain;charset=UTF-8 | ok",
            r#"http 11 501 application/json | {"timestamp":"2026-11-21T03:44:53.996+00:00","status":501,"error":"Not Implemented","message":"not supported: GET /nacos/v1/ns/operator/push/state: the counters of pushes are in `/metrics`","path":"/nacos/v1/ns/operator/push/state"}"#,
        ]
        .join("\n"),
    );
}

/// A draining node asks clients to leave, and disconnects those that stay. A closed session ignores
/// further input.
#[test]
fn drained_client_is_asked_to_leave_then_disconnected() {
    check(
        &run(r"
        setup
        drain
        wait 3000
        drain
        open
        "),
        r#"
        stream ConnectResetRequest {"headers":{},"requestId":"1","module":"internal"}
        tell Moving
        close asked to use another node, and did not go by itself
        "#,
    );
    check(&run("setup\nclosed"), "close the client ended its stream");
    check(&run("open\nclosed"), "");
    // If a client has opened a second stream, the end of the first stream does not close the
    // connection.
    check(&run("setup\nopen\nclosed\nclosed"), "close the client ended its stream");
}

/// The `ConnectionSetupRequest` is expected soon after the stream was opened. A request that
/// arrives before the setup waits for it, but only for a limited time.
#[test]
fn request_before_setup_waits_for_setup() {
    check(
        &run(r#"
        open
        unary HealthCheckRequest {"requestId":"1"}
        stream ConnectionSetupRequest {"clientVersion":"Go"}
        "#),
        r#"
        tell Opened { agent: "Go" }
        unary 1 HealthCheckResponse {"resultCode":200,"errorCode":0,"requestId":"1","success":true}
        "#,
    );
    check(
        &run(r#"
        open
        unary HealthCheckRequest {"requestId":"1"}
        unary HealthCheckRequest {"requestId":"2"}
        drop 1
        wait 299
        wait 1
        "#),
        r#"
        unary 2 ErrorResponse {"resultCode":500,"errorCode":301,"message":"Connection is unregistered.","requestId":"2","success":false}
        "#,
    );
}

/// Ten thousand subscriptions each change twice. Each subscription has one push in flight, and
/// confirming that push triggers its next push.
#[test]
fn ten_thousand_subscriptions_are_pushed_independently() {
    let mut test = TestSession::new(Login::Open);
    test.command("setup");
    let many = 10_000;
    for n in 0..many {
        test.command(&format!("service s{n}@0"));
        test.command(&format!(
            "unary SubscribeServiceRequest {{\"serviceName\":\"s{n}\",\"subscribe\":true}}"
        ));
        test.command(&format!("answer q{} done", n + 1));
        test.command(&format!("push s{n}@1"));
        test.command(&format!("push s{n}@2"));
    }
    let sent = |test: &mut TestSession| {
        std::iter::from_fn(|| test.poll())
            .filter(|output| matches!(output, Output::Stream(_)))
            .count()
    };
    assert_eq!(sent(&mut test), many);
    for n in 1..=many {
        test.command(&format!("stream NotifySubscriberResponse {{\"requestId\":\"{n}\"}}"));
    }
    assert_eq!(sent(&mut test), many);
    test.command("wait 4999");
    assert_eq!(sent(&mut test), 0);
    test.command("wait 1");
    test.command("wait 1000");
    assert_eq!(sent(&mut test), many, "what is not confirmed is sent again");
}

/// A failed subscribe request creates no subscription. It also does not remove an existing
/// subscription to the same service.
#[test]
fn failed_subscribe_request_leaves_no_subscription() {
    let subscribe = r#"unary SubscribeServiceRequest {"serviceName":"s","subscribe":true}"#;
    let script = |answer: &str| {
        format!(
            "setup\n{subscribe}\nanswer q1 {answer}\n{subscribe}\nanswer q2 no-leader\npush s@9"
        )
    };
    assert_eq!(run(&script("done")).matches("NotifySubscriberRequest").count(), 1);
    assert_eq!(run(&script("no-leader")).matches("NotifySubscriberRequest").count(), 0);
}
