//! Configs: query, publish, remove, listening over gRPC, long polls.

use super::*;

/// Over gRPC, the tag comes from a label of the connection or a header of the request. Beta rules
/// also match the address that the client reports for itself.
#[test]
fn grpc_gray_version_is_selected_by_tag_and_address() {
    let mut test = TestSession::new(Login::Open);
    test.step(Input::StreamOpened);
    let mut setup = payload(
        r#"ConnectionSetupRequest {"clientVersion":"Test:1","labels":{"Vipserver-Tag":"blue"}}"#,
    );
    setup.metadata.as_mut().unwrap().client_ip = "172.17.0.5".into();
    test.step(Input::StreamPayload(setup));
    while test.poll().is_some() {}
    check(
        &run_script(
            &mut test,
            r#"
        config public/G/a 1 text formal
        gray tag:blue public/G/a 2 text tagged
        gray tag:red public/G/a 3 text other
        unary ConfigQueryRequest {"dataId":"a","group":"G"}
        unary ConfigQueryRequest @Vipserver-Tag=red {"dataId":"a","group":"G"}
        unary ConfigQueryRequest {"dataId":"a","group":"G","tag":"green"}
        unary ConfigBatchListenRequest @Vipserver-Tag=red {"configListenContexts":[{"group":"G","md5":"3","dataId":"a"}]}
        answer q1 listening
        gray beta:172.17.0.5 public/G/a 4 text beta
        unary ConfigQueryRequest {"dataId":"a","group":"G"}
        unary ConfigRemoveRequest {"dataId":"a","group":"G","tag":"red"}
        "#,
        ),
        r#"
        unary 1 ConfigQueryResponse {"resultCode":200,"errorCode":0,"content":"tagged","encryptedDataKey":"","contentType":"text","md5":"2","lastModified":1795232693996,"tag":"blue","beta":false,"success":true}
        unary 2 ConfigQueryResponse {"resultCode":200,"errorCode":0,"content":"other","encryptedDataKey":"","contentType":"text","md5":"3","lastModified":1795232693996,"tag":"red","beta":false,"success":true}
        unary 3 ConfigQueryResponse {"resultCode":500,"errorCode":300,"message":"config data not exist","lastModified":0,"beta":false,"success":false}
        ask q1 Config(Listen { listener: 0, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "3")], audience: Audience { addresses: ["10.0.0.9", "172.17.0.5"], tag: Some("red"), labels: [("ClientVersion", "Test:1")], agent: "Test:1", application: "" }, is_confirmed: true })
        unary 4 ConfigChangeBatchListenResponse {"resultCode":200,"errorCode":0,"changedConfigs":[],"success":true}
        unary 5 ConfigQueryResponse {"resultCode":200,"errorCode":0,"content":"beta","encryptedDataKey":"","contentType":"text","md5":"4","lastModified":1795232693996,"beta":true,"success":true}
        ask q2 Config(Received { listener: 0, key: ConfigKey { namespace: "public", group: "G", data_id: "a" }, md5: "4" })
        ask q3 Config(Write(Write { action: RemoveGray { key: ConfigKey { namespace: "public", group: "G", data_id: "a" }, name: Tag("red") }, author: Author { user: "", address: "10.0.0.9" }, note: "", review: Direct, reverts: None }))
        "#,
    );
}

#[test]
fn config_response_has_nacos_headers() {
    let mut test = TestSession::new(Login::Open);
    test.command("config public/G/x.json abcd json {}");
    test.command("http GET /nacos/v1/cs/configs?dataId=x.json&group=G&tenant=public");
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    for (name, value) in [
        ("content-type", "application/json;charset=UTF-8"),
        ("config-type", "json"),
        ("content-md5", "abcd"),
        ("encrypted-data-key", ""),
        ("cache-control", "no-cache,no-store"),
        ("last-modified", "Sat, 21 Nov 2026 03:44:53 GMT"),
        ("x-trine-consistency", "linearizable"),
        ("x-trine-index", "7"),
        ("x-trine-served-by", "n1"),
    ] {
        assert_eq!(response.headers()[name], value, "{name}");
    }
    for (gray, name, value) in [("tag:b:c", "tag", "b%3Ac"), ("beta:10.0.0.9", "isBeta", "true")] {
        test.command(&format!("gray {gray} public/G/x.json abcd json {{}}"));
        test.command("http GET /nacos/v1/cs/configs?dataId=x.json&group=G vipserver-tag=b:c");
        let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
        assert_eq!(response.headers()[name], value, "{name}");
    }
}

/// A long poll ends when the md5 of a config differs from the client's md5, or when the client
/// disconnects. At the latest, it ends half a second before the client's timeout. In each case the
/// listener is removed from the plane, and later events have no effect.
#[test]
fn long_poll_is_held_until_change_or_timeout() {
    let poll =
        "http POST /nacos/v1/cs/configs/listener long-pulling-timeout=30000 | Listening-Configs=";
    check(
        &run(&format!(
            "
            {poll}a%02G%021%01b%02G%02%02ns%01
            answer q1 listening ns/G/b
            {poll}a%02G%021%01
            answer q3 listening
            wait 29499
            wait 1
            notify 3 public/G/a 2
            {poll}a%02G%021%02public%01
            answer q5 listening
            notify 4 public/G/a 2
            {poll}a%02G%021%01
            drop 4
            answer q7 listening
            {poll}a%02G%021%01
            answer q9 listening
            drain
            "
        )),
        r#"
        ask q1 Config(Listen { listener: 2, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "1"), (ConfigKey { namespace: "ns", group: "G", data_id: "b" }, "")], audience: Audience { addresses: ["10.0.0.9"], tag: None, labels: [], agent: "", application: "" }, is_confirmed: true })
        http 1 200 application/json;charset=UTF-8 linearizable@7 | b%02G%02ns%01\n
        ask q2 Config(Unlisten { listener: 2, keys: [] })
        ask q3 Config(Listen { listener: 3, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "1")], audience: Audience { addresses: ["10.0.0.9"], tag: None, labels: [], agent: "", application: "" }, is_confirmed: true })
        http 2 200 application/json;charset=UTF-8 linearizable@7
        ask q4 Config(Unlisten { listener: 3, keys: [] })
        ask q5 Config(Listen { listener: 4, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "1")], audience: Audience { addresses: ["10.0.0.9"], tag: None, labels: [], agent: "", application: "" }, is_confirmed: true })
        http 3 200 application/json;charset=UTF-8 linearizable@7 | a%02G%02public%01\n
        ask q6 Config(Unlisten { listener: 4, keys: [] })
        ask q7 Config(Listen { listener: 5, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "1")], audience: Audience { addresses: ["10.0.0.9"], tag: None, labels: [], agent: "", application: "" }, is_confirmed: true })
        ask q8 Config(Unlisten { listener: 5, keys: [] })
        ask q9 Config(Listen { listener: 6, items: [(ConfigKey { namespace: "public", group: "G", data_id: "a" }, "1")], audience: Audience { addresses: ["10.0.0.9"], tag: None, labels: [], agent: "", application: "" }, is_confirmed: true })
        http 5 200 application/json;charset=UTF-8 linearizable@7
        ask q10 Config(Unlisten { listener: 6, keys: [] })
        "#,
    );
}

#[test]
fn long_poll_without_hold_responds_immediately() {
    let target = "http POST /nacos/v1/cs/configs/listener";
    check(
        &run(&format!(
            "
            config public/G/a 1 text x
            {target} long-pulling-timeout=30000 long-pulling-timeout-no-hangup=true | Listening-Configs=a%02G%021%01
            {target} long-pulling-timeout=30000 long-pulling-timeout-no-hangup=true | Listening-Configs=a%02G%020%01
            {target} | Listening-Configs=a%02G%020%01
            {target}
            {target} | Listening-Configs=garbage
            "
        )),
        r#"
        http 1 200 application/json;charset=UTF-8 linearizable@7
        http 2 200 application/json;charset=UTF-8 linearizable@7 | a%02G%01\n
        http 3 200 application/json;charset=UTF-8 linearizable@7
        http 4 400 text/plain;charset=UTF-8 | caused: invalid probeModify;
        http 5 500 application/json;charset=UTF-8 | {"timestamp":"2026-11-21T03:44:53.996+00:00","status":500,"error":"Internal Server Error","message":"invalid probeModify","path":"/nacos/v1/cs/configs/listener"}
        "#,
    );
}

/// A notification is sent at most five times, because some clients never confirm notifications for
/// keys that they no longer track. The next change of the config starts a new series of attempts.
#[test]
fn unconfirmed_notification_is_sent_five_times() {
    let mut test = TestSession::new(Login::Open);
    test.command("setup");
    let listen = r#"{"configListenContexts":[{"group":"G","md5":"1","dataId":"a"}]}"#;
    test.command(&format!("unary ConfigBatchListenRequest {listen}"));
    test.command("answer q1 listening");
    for _ in 0..2 {
        test.command("notify 0 public/G/a 2");
        let mut notifications = 0;
        for _ in 0..100 {
            // The client is alive, but does not confirm the notification.
            test.command("unary HealthCheckRequest {}");
            test.command("wait 1000");
            let outputs = std::iter::from_fn(|| test.poll());
            notifications +=
                outputs.filter(|o| format_output(o).contains("ConfigChangeNotifyRequest")).count();
        }
        assert_eq!(notifications, 5);
    }
}

#[test]
fn long_poll_hold_time_is_limited() {
    for (timeout_ms, held_ms) in [
        ("30000", 29_500),
        ("10000", 10_000),
        ("3000", 10_000),
        ("86400000", 120_000),
        ("x", 29_500),
    ] {
        let mut test = TestSession::new(Login::Open);
        test.command(&format!(
            "http POST /nacos/v1/cs/configs/listener long-pulling-timeout={timeout_ms} | Listening-Configs=a%02G%021%01"
        ));
        test.command("answer q1 listening");
        let due = BEGIN.instant.after(Duration::from_millis(held_ms));
        assert_eq!(test.session.deadline(), Some(due), "{timeout_ms}");
    }
}

/// A connection can listen to 10,000 keys.
#[test]
fn listener_over_key_limit_is_refused() {
    let contexts = |from: usize, to: usize| {
        let all: Vec<String> =
            (from..to).map(|n| format!(r#"{{"group":"G","dataId":"d{n}","md5":""}}"#)).collect();
        format!(r#"unary ConfigBatchListenRequest {{"configListenContexts":[{}]}}"#, all.join(","))
    };
    let refused = "this connection listens to 10000 keys already: use a second connection";
    let script = format!(
        "setup\n{}\nanswer q1 listening\n{}\n{}",
        contexts(0, 10_000),
        contexts(10_000, 10_001),
        contexts(9_999, 10_000)
    );
    let transcript = run(&script);
    assert_eq!(transcript.matches(refused).count(), 1, "a known key is no further one");
    assert!(transcript.trim_end().lines().last().unwrap().starts_with("ask q2"));
    let lines = "a%02G%021%01".repeat(10_001);
    let poll = run(&format!("http POST /nacos/v1/cs/configs/listener | Listening-Configs={lines}"));
    assert_eq!(poll, format!("http 1 400 text/plain;charset=UTF-8 | caused: {refused};\n"));
}

#[test]
fn drain_waits_briefly_for_a_running_call() {
    let publish = r#"unary ConfigPublishRequest {"dataId":"a","group":"G","content":"x"}"#;
    let ending_with = |last: &str| run(&format!("setup\ndrain\n{publish}\nwait 3000\n{last}"));
    let answered = ending_with("answer q1 published");
    let (before_close, _) = answered.split_once("close asked").expect("it closes");
    assert!(before_close.contains("ConfigPublishResponse"), "{answered}");
    assert!(ending_with("wait 1000").contains("close asked"));
}
