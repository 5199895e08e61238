//! Details of configs that real clients and scripts depend on. Each test covers one behavior that
//! was recorded from official Nacos.

use super::*;

#[test]
fn config_path_with_trailing_slash_is_equal() {
    let output = |path: &str| {
        let script = format!(
            "config public/G/a 1 text x\nhttp GET {path}?dataId=a&group=G\nhttp POST {path}?dataId=a&group=G&content=x\nanswer q1 published\nhttp DELETE {path}?dataId=a&group=G"
        );
        run(&script)
    };
    let plain = output("/nacos/v1/cs/configs");
    assert!(plain.starts_with("http 1 200") && plain.contains("http 2 200"), "{plain}");
    assert_eq!(output("/nacos/v1/cs/configs/"), plain);
}

#[test]
fn delete_of_unknown_config_returns_true() {
    for (path, expected) in [
        ("/nacos/v1/cs/configs", "| true"),
        ("/nacos/v2/cs/config", r#"| {"code":0,"message":"success","data":true}"#),
    ] {
        let mut test = TestSession::new(Login::Open);
        test.command(&format!("http DELETE {path}?dataId=never&group=G"));
        assert!(matches!(test.poll(), Some(Output::Request { .. })));
        let outcome = config::Outcome::Removed { existed: false };
        let answer = edge::Reply::Config(config::Reply::Outcome(outcome));
        test.step(SessionEvent::Reply { id: RequestId(1), reply: answer });
        let transcript = format_output(&test.poll().unwrap());
        assert!(transcript.ends_with(expected), "{transcript}");
    }
}

#[test]
fn publish_without_content_is_refused() {
    for path in ["/nacos/v1/cs/configs", "/nacos/v2/cs/config"] {
        for rest in ["", "&content=", "&content=%20%0a"] {
            let transcript = run(&format!("http POST {path}?dataId=a&group=G{rest}"));
            let status: u16 = transcript.split(' ').nth(2).unwrap().parse().unwrap();
            assert!(status >= 400, "{path} {rest}: {transcript}");
            assert!(!transcript.contains("ask"), "{transcript}");
        }
    }
}

#[test]
fn grpc_publish_without_tenant_uses_public_namespace() {
    let transcript = run(r#"
        setup
        unary ConfigPublishRequest {"requestId":"1","dataId":"a","group":"G","content":"x"}
        answer q1 published
        config public/G/a 1 text x
        unary ConfigQueryRequest {"requestId":"2","dataId":"a","group":"G","tenant":""}
        http GET /nacos/v1/cs/configs?dataId=a&group=G
        http GET /nacos/v1/cs/configs?dataId=a&group=G&tenant=
    "#);
    assert!(transcript.contains(r#"key: ConfigKey { namespace: "public""#), "{transcript}");
    assert!(transcript.contains(r#"ConfigPublishResponse {"resultCode":200,"errorCode":0"#));
    assert_eq!(transcript.matches(r#""content":"x""#).count(), 1, "{transcript}");
    assert_eq!(transcript.matches("| x").count(), 2, "{transcript}");
}

#[test]
fn query_returns_published_encrypted_data_key() {
    let mut test = TestSession::new(Login::Open);
    test.command("setup");
    let output = run_script(
        &mut test,
        r#"unary ConfigPublishRequest {"dataId":"cipher-a","group":"G","content":"x","additionMap":{"encryptedDataKey":"key+1/="}}"#,
    );
    assert!(output.contains(r#"encrypted_data_key: Some("key+1/=")"#), "{output}");
    let mut entry = entry("public/G/cipher-a 1 text x");
    entry.details.encrypted_data_key = "key+1/=".into();
    test.views.configs.insert(entry.key.clone(), entry.into());
    let answer =
        run_script(&mut test, r#"unary ConfigQueryRequest {"dataId":"cipher-a","group":"G"}"#);
    assert!(answer.contains(r#""encryptedDataKey":"key+1/=""#), "{answer}");
    test.command("http GET /nacos/v1/cs/configs?dataId=cipher-a&group=G");
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    assert_eq!(response.headers()["encrypted-data-key"], "key+1/=");
}

#[test]
fn beta_publish_leaves_formal_content_unchanged() {
    let transcript = run(r#"
        http POST /nacos/v1/cs/configs betaips=1.2.3.4,5.6.7.8 | dataId=a&group=G&content=b
        answer q1 published
        gray beta:1.2.3.4,5.6.7.8 public/G/a m text b
        http GET /nacos/v1/cs/configs?dataId=a&group=G
        http GET /nacos/v1/cs/configs?beta=true&dataId=a&group=G
        http GET /nacos/v1/cs/configs?beta=true&dataId=other&group=G
        http DELETE /nacos/v1/cs/configs?beta=true&dataId=a&group=G
        answer q2 removed
    "#);
    assert!(
        transcript.starts_with("ask q1 Config(Write(Write { action: PublishGray"),
        "{transcript}"
    );
    for expected in [
        "http 1 200 application/json;charset=UTF-8 | true",
        "http 2 404 ",
        r#"| {"code":200,"message":"query beta ok","data":{"id":"9","dataId":"a","group":"G","content":"b""#,
        r#"| {"code":200,"message":"query beta ok","data":null}"#,
        r#"| {"code":200,"message":"stop beta ok","data":true}"#,
    ] {
        assert!(transcript.contains(expected), "{expected}\n{transcript}");
    }
}

#[test]
fn show_all_returns_all_config_fields() {
    let mut test = TestSession::new(Login::Open);
    let mut entry = entry("#21 public/G/a m1 yaml x");
    entry.details.app_name = "shop".into();
    entry.details.description = "what for".into();
    test.views.configs.insert(entry.key.clone(), entry.into());
    let transcript =
        run_script(&mut test, "http GET /nacos/v1/cs/configs?dataId=a&group=G&show=all");
    let json: serde_json::Value =
        serde_json::from_str(transcript.split_once(" | ").unwrap().1).unwrap();
    for (name, value) in [
        ("id", "21"),
        ("type", "yaml"),
        ("appName", "shop"),
        ("desc", "what for"),
        ("md5", "m1"),
        ("content", "x"),
    ] {
        assert_eq!(json[name], value, "{name}");
    }
}

#[test]
fn search_with_empty_name_matches_all_configs() {
    for (query, count) in [
        ("search=accurate&dataId=app.yaml&group=G", 1),
        ("search=accurate&dataId=app.yaml&group=", 2),
        ("search=accurate&dataId=&group=", 3),
        ("search=blur&dataId=app*&group=", 2),
        ("search=blur&dataId=*.yaml&group=G", 1),
        ("search=blur&dataId=*o*&group=", 1),
        ("search=blur&dataId=&group=", 3),
        ("search=blur&dataId=pp*&group=", 0),
    ] {
        let transcript = run(&format!(
            "config #1 public/G/app.yaml m text x\nconfig #2 public/H/app.yaml m text y\nconfig #3 public/G/other m text z\nhttp GET /nacos/v1/cs/configs?{query}&pageNo=1&pageSize=9"
        ));
        let json: serde_json::Value =
            serde_json::from_str(transcript.split_once(" | ").unwrap().1).unwrap();
        assert_eq!(json["totalCount"], count, "{query}: {transcript}");
        let items = json["pageItems"].as_array().unwrap();
        assert_eq!(items.len(), count, "{query}");
        for item in items {
            assert!(item["id"].is_string() && item["content"].is_string(), "{item}");
            assert!(item["appName"].is_string(), "{item}");
        }
    }
}

/// The test uses a namespace that was never created. Its configs are not visible in other
/// namespaces.
#[test]
fn unknown_namespace_accepts_configs() {
    let transcript = run(r#"
        http POST /nacos/v1/cs/configs?dataId=a&group=G&tenant=never&content=x
        answer q1 published
        config never/G/a 1 text x
        http GET /nacos/v1/cs/configs?dataId=a&group=G&tenant=never
        http GET /nacos/v1/cs/configs?dataId=a&group=G
    "#);
    assert!(transcript.contains("http 1 200 application/json;charset=UTF-8 | true"));
    assert!(transcript.contains("http 2 200") && transcript.contains("http 3 404"), "{transcript}");
}

/// Official Nacos reports configs as published even if the import did not write them. Trine counts
/// only the written configs.
#[test]
fn import_counts_only_published_configs() {
    // `transfer::import_counts_match_policy` tests all policies with their counts. This test covers
    // only the recorded case.
    let archive = pack(&[("G/a".into(), "1".into())]);
    for policy in ["ABORT", "SKIP"] {
        let mut test = TestSession::new(Login::Open);
        let body = [
            &b"--x\r\ncontent-disposition: form-data; name=file\r\n\r\n"[..],
            &archive,
            b"\r\n--x--",
        ]
        .concat();
        let request =
            http::Request::post(format!("/nacos/v1/cs/configs?import=true&policy={policy}"))
                .header("content-type", "multipart/form-data; boundary=x")
                .body(Bytes::from(body));
        test.step(Input::Http { call: CallId(1), forwarded: None, request: request.unwrap() });
        let Some(Output::Request {
            request: edge::Request::Host(edge::HostRequest::Inspect(bytes)),
            id,
            ..
        }) = test.poll()
        else {
            panic!("the archive is inspected first")
        };
        test.step(SessionEvent::Reply {
            id,
            reply: edge::Reply::Host(edge::HostReply::Inspected(Archive::inspect(bytes))),
        });
        let transcript = run_script(&mut test, "answer q2 conflict");
        assert!(
            transcript.contains(r#"cas_md5: Some("")"#),
            "only what is not there: {transcript}"
        );
        assert!(transcript.contains(r#""succCount":0,"#), "{transcript}");
    }
}

/// A client that gets the beta version is notified when that version changes, but not when the
/// formal version changes.
#[test]
fn long_poll_of_beta_client_compares_beta_md5() {
    let poll = |md5: &str| {
        run(&format!(
            "config public/G/a formal text x\ngray beta:10.0.0.9 public/G/a beta text y\nhttp POST /nacos/v1/cs/configs/listener | Listening-Configs=a%02G%02{md5}%01"
        ))
    };
    assert_eq!(poll("beta"), "http 1 200 application/json;charset=UTF-8 linearizable@7\n");
    let mut test = TestSession::new(Login::Open);
    run_script(
        &mut test,
        "config public/G/a formal text x\ngray beta:10.0.0.9 public/G/a beta text y",
    );
    test.command("http POST /nacos/v1/cs/configs/listener | Listening-Configs=a%02G%02formal%01");
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    assert_eq!(response.headers()["probe-modify-response"], "a:G;");
}
