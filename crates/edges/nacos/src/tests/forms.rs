//! Parameters and JSON of clients: all routes accept every spelling that Nacos accepts.

use super::*;

fn first_output(command: &str) -> String {
    run(&format!("setup\n{command}")).lines().next().expect("an output").to_owned()
}

/// Applications route requests by metadata such as `version`, so `1.10` must not become `1.1`.
#[test]
fn json_metadata_number_keeps_its_text() {
    let at = "serviceName=s&ip=10.0.0.1&port=80";
    let json = r#"{"version":1.10,"big":12345678901234567890}"#;
    let instance = format!(r#"{{"ip":"10.0.0.1","port":80,"metadata":{json}}}"#);
    for command in [
        format!("http POST /nacos/v1/ns/instance?{at} | metadata={json}"),
        format!("http PUT /nacos/v1/ns/instance?{at} | metadata={json}"),
        format!("service s@1 10.0.0.1:80\nhttp PATCH /nacos/v1/ns/instance?{at} | metadata={json}"),
        format!("http PUT /nacos/v1/ns/instance/beat?serviceName=s | beat={instance}"),
        format!(
            "service s@1 10.0.0.1:80\nhttp PUT /nacos/v1/ns/instance/metadata/batch?{at} | metadata={json}"
        ),
        format!("http POST /nacos/v1/ns/service?serviceName=s | metadata={json}"),
        format!("http PUT /nacos/v1/ns/service?serviceName=s&protectThreshold=0 | metadata={json}"),
        format!(
            "http PUT /nacos/v1/ns/cluster?serviceName=s&clusterName=C&checkPort=1&useInstancePort4Check=true&healthChecker=%7B%22type%22:%22NONE%22%7D | metadata={json}"
        ),
        format!("http POST /nacos/v2/ns/instance?{at} | metadata={json}"),
        format!("http POST /nacos/v3/client/ns/instance?{at} | metadata={json}"),
        format!(
            r#"unary InstanceRequest {{"serviceName":"s","type":"registerInstance","instance":{instance}}}"#
        ),
        format!(
            r#"unary PersistentInstanceRequest {{"serviceName":"s","type":"registerInstance","instance":{instance}}}"#
        ),
        format!(
            r#"unary BatchInstanceRequest {{"serviceName":"s","type":"batchRegisterInstance","instances":[{instance}]}}"#
        ),
    ] {
        let output = first_output(&command);
        let kept = r#"{"big": "12345678901234567890", "version": "1.10"}"#;
        assert!(output.contains(kept), "{command}: {output}");
    }
}

#[test]
fn json_boolean_can_be_string_or_number() {
    for (value, expected) in
        [(r#""true""#, true), (r#""False""#, false), ("1", true), (r#""""#, false), ("0", false)]
    {
        let instance = format!(r#"{{"ip":"1.1.1.1","port":"80","enabled":{value}}}"#);
        let output = first_output(&format!(
            r#"unary InstanceRequest {{"serviceName":"s","type":"registerInstance","instance":{instance}}}"#
        ));
        assert!(output.contains(&format!("enabled: {expected}")), "{value}: {output}");
        let output = first_output(&format!(
            r#"unary SubscribeServiceRequest {{"serviceName":"s","subscribe":{value}}}"#
        ));
        assert_eq!(output.contains("(Subscribe"), expected, "{value}: {output}");
    }
    let batch = r#"
        service s@1 10.0.0.1:80
        http PUT /nacos/v1/ns/instance/metadata/batch?serviceName=s&metadata=a=b | instances=[{"ip":"10.0.0.1","port":"80","ephemeral":"true"}]"#;
    assert!(first_output(batch).contains("(EditInstances"), "{}", first_output(batch));
    let wrong = r#"unary InstanceRequest {"serviceName":"s","type":"registerInstance","instance":{"ip":"1.1.1.1","enabled":"maybe"}}"#;
    assert!(first_output(wrong).contains("deserialize failed"), "{}", first_output(wrong));
}

#[test]
fn form_boolean_accepts_all_words_of_nacos() {
    let register = |value: &str| {
        first_output(&format!(
            "http POST /nacos/v1/ns/instance | serviceName=s&ip=1.1.1.1&port=1&enabled={value}&ephemeral={value}"
        ))
    };
    for value in ["true", "TRUE", "yes", "on", "y", "t", "1", "", "+"] {
        let output = register(value);
        assert!(output.contains("enabled: true, ephemeral: true"), "{value}: {output}");
    }
    for value in ["false", "False", "no", "off", "n", "f", "0"] {
        let output = register(value);
        assert!(output.contains("enabled: false, ephemeral: false"), "{value}: {output}");
    }
    let refused = "http 1 400 text/plain;charset=UTF-8 | Param 'enabled' is illegal, the value should be true or false.";
    assert_eq!(register("maybe"), refused);
    for request in [
        "PATCH /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&enabled=yes",
        "PUT /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&enable=on",
        "PUT /nacos/v1/ns/health/instance?serviceName=s&ip=10.0.0.1&port=80&healthy=1",
        "PUT /nacos/v1/ns/operator/switches?entry=pushEnabled&value=y",
    ] {
        let output = first_output(&format!("service s@1 10.0.0.1:80\nhttp {request}"));
        assert!(output.starts_with("ask") && output.contains("true"), "{request}: {output}");
    }
}

#[test]
fn public_namespace_accepts_all_spellings() {
    for id in ["", "public", "PUBLIC", "Public", "null", "NULL", "%20null"] {
        let text = id.replace("%20", " ");
        for command in [
            format!("http POST /nacos/v1/cs/configs?tenant={id} | dataId=a&group=G&content=x"),
            format!("http POST /nacos/v2/cs/config?namespaceId={id} | dataId=a&group=G&content=x"),
            format!("http DELETE /nacos/v1/cs/configs?dataId=a&group=G&tenant={id}"),
            format!(
                "http POST /nacos/v1/cs/configs/listener Long-Pulling-Timeout=1 | Listening-Configs=a%02G%02%02{id}%01"
            ),
            format!(
                "http POST /nacos/v1/ns/instance?namespaceId={id} | serviceName=s&ip=1.1.1.1&port=1"
            ),
            format!(
                "http POST /nacos/v2/ns/instance?namespaceId={id} | serviceName=s&ip=1.1.1.1&port=1"
            ),
            format!(
                "http POST /nacos/v3/client/ns/instance?namespaceId={id} | serviceName=s&ip=1.1.1.1&port=1"
            ),
            format!(
                r#"unary ConfigPublishRequest {{"dataId":"a","group":"G","content":"x","tenant":"{text}"}}"#
            ),
            format!(
                r#"unary ConfigBatchListenRequest {{"configListenContexts":[{{"dataId":"a","group":"G","tenant":"{text}"}}]}}"#
            ),
            format!(
                r#"unary SubscribeServiceRequest {{"serviceName":"s","subscribe":true,"namespace":"{text}"}}"#
            ),
            format!(
                r#"unary NamingFuzzyWatchRequest {{"groupKeyPattern":"{}>>G>>*"}}"#,
                text.trim()
            ),
        ] {
            let output = first_output(&command);
            assert!(output.contains(r#"namespace: "public""#), "{command}: {output}");
        }
        let script = format!(
            "config public/G/a 1 text found
            http GET /nacos/v1/cs/configs?dataId=a&group=G&tenant={id}
            http GET /nacos/v2/cs/config?dataId=a&group=G&namespaceId={id}
            http GET /nacos/v3/client/cs/config?dataId=a&groupName=G&namespaceId={id}"
        );
        assert_eq!(run(&script).matches("found").count(), 3, "{id}");
    }
}

#[test]
fn config_namespace_parameter_has_two_names() {
    for version in ["v1/cs/configs", "v2/cs/config"] {
        for names in
            ["tenant=n1", "namespaceId=n1", "tenant=&namespaceId=n1", "tenant=n1&namespaceId="]
        {
            let output = first_output(&format!(
                "http POST /nacos/{version}?{names} | dataId=a&group=G&content=x"
            ));
            assert!(output.contains(r#"namespace: "n1""#), "{version} {names}: {output}");
        }
    }
}

fn multipart(method: &str, target: &str, parts: &[(&str, &[u8])]) -> String {
    let mut body = Vec::new();
    for (name, value) in parts {
        let head = format!("--X\r\nContent-Disposition: form-data; {name}\r\n\r\n");
        body.extend([head.as_bytes(), value, b"\r\n"].concat());
    }
    body.extend(b"--X--\r\n");
    let request = http::Request::builder().method(method).uri(target);
    let request = request
        .header("content-type", "Multipart/form-data; boundary=X")
        .header("long-pulling-timeout", "30000");
    let mut test = TestSession::new(Login::Open);
    let request = request.body(body.into()).unwrap();
    test.step(Input::Http { call: CallId(1), forwarded: None, request });
    format_output(&test.poll().expect("an output"))
}

#[test]
fn multipart_form_is_read_as_parameters() {
    let publish = |content: &[u8]| {
        let file = r#"name="content"; filename="app.yml""#;
        let parts = [("name=dataId", &b"a"[..]), (r#"name="group""#, b"G"), (file, content)];
        multipart("POST", "/nacos/v1/cs/configs", &parts)
    };
    let output = publish("k: \u{503c}\r\nl: 1\n".as_bytes());
    assert!(output.contains(r#"content: "k: 值\r\nl: 1\n""#), "{output}");
    assert!(publish(b"\xff").contains("a parameter is not UTF-8"), "{}", publish(b"\xff"));
    let at = [("name=serviceName", &b"s"[..]), ("name=ip", b"1.1.1.1"), ("name=port", b"80")];
    for (method, target, parts, expected) in [
        ("POST", "/nacos/v1/ns/instance", &at[..], "Naming(Register "),
        ("DELETE", "/nacos/v2/ns/instance", &at, "Naming(Deregister "),
        (
            "POST",
            "/nacos/v1/cs/configs/listener",
            &[("name=Listening-Configs", b"a\x02G\x02\x01")],
            "Config(Listen ",
        ),
        (
            "POST",
            "/nacos/v1/auth/login",
            &[("name=username", b"nacos"), ("name=password", b"pw")],
            r#"Attempt { user: "nacos""#,
        ),
    ] {
        let output = multipart(method, target, parts);
        assert!(output.contains(expected), "{target}: {output}");
    }
}

#[test]
fn list_without_page_uses_defaults() {
    let count = |request: &str| {
        let script = format!(
            "service a@1 10.0.0.1:80 10.0.0.2:80\nservice b@1\nconfig public/G/a 1 text x\nconfig public/G/b 1 text y\nuser u r\nuser v r\nhttp GET {request}"
        );
        let answer = run(&script);
        let (head, json) = answer.split_once(" | ").expect("a list");
        assert!(head.starts_with("http 1 200"), "{request}: {answer}");
        let json: serde_json::Value = serde_json::from_str(json).unwrap();
        let json = if json["data"].is_object() { json["data"].clone() } else { json };
        let count = json["count"].as_u64().or(json["totalCount"].as_u64());
        let lists = json.as_object().unwrap().values().find_map(|value| value.as_array());
        (count, lists.expect("a list").len())
    };
    for list in [
        "/nacos/v1/ns/service/list?",
        "/nacos/v2/ns/service/list?",
        "/nacos/v1/ns/catalog/services?withInstances=false&",
        "/nacos/v1/ns/catalog/instances?serviceName=a&",
        "/nacos/v2/ns/catalog/instances?serviceName=a&",
        "/nacos/v1/cs/configs?search=blur&dataId=&group=&",
        "/nacos/v1/auth/users?search=accurate&",
    ] {
        assert_eq!(count(list), (Some(2), 2), "{list}");
        assert_eq!(count(&format!("{list}pageNo=0&pageSize=1")), (Some(2), 1), "{list}");
        assert_eq!(count(&format!("{list}pageNo=-1&pageSize=1")), (Some(2), 1), "{list}");
        assert_eq!(count(&format!("{list}pageNo=3&pageSize=1")), (Some(2), 0), "{list}");
        assert_eq!(count(&format!("{list}pageNo=1&pageSize=0")), (Some(2), 0), "{list}");
        let refused = first_output(&format!("http GET {list}pageNo=x"));
        assert!(refused.contains("Param 'pageNo' is illegal"), "{refused}");
    }
    let unary = first_output(r#"unary ServiceListRequest {"pageNo":0,"pageSize":0}"#);
    assert!(unary.contains(r#""count":0,"serviceNames":[]"#), "{unary}");
}

#[test]
fn v2_service_update_without_threshold_uses_zero() {
    let update = |version: &str| {
        first_output(&format!(
            r#"http PUT /nacos/{version}/ns/service | serviceName=s&metadata={{"a":"b"}}"#
        ))
    };
    assert!(update("v2").contains("UpdateService"), "{}", update("v2"));
    assert!(update("v2").contains("protect_threshold: 0.0"), "{}", update("v2"));
    assert!(update("v1").contains("Param 'protectThreshold' is required."), "{}", update("v1"));
}

#[test]
fn instance_list_is_filtered_by_clusters() {
    let list_ips = |request: &str| {
        let script =
            format!("service s@1 10.0.0.1:80 10.0.0.2:80/CA 10.0.0.3:80/CB\nhttp GET {request}");
        let answer = run(&script);
        ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map(|ip| answer.contains(&format!("\"ip\":\"{ip}\"")))
    };
    for list in [
        "/nacos/v1/ns/instance/list?serviceName=s&clusters=",
        "/nacos/v2/ns/instance/list?serviceName=s&clusterName=",
        "/nacos/v3/client/ns/instance/list?serviceName=s&clusterName=",
        "/nacos/v1/ns/catalog/instances?serviceName=s&clusterName=",
    ] {
        assert_eq!(list_ips(list), [true, true, true], "{list}");
        assert_eq!(list_ips(&format!("{list}CA")), [false, true, false], "{list}");
        assert_eq!(list_ips(&format!("{list}DEFAULT,%20CB")), [true, false, true], "{list}");
        let (_, name) = list.rsplit_once('&').expect("a parameter");
        assert_eq!(list_ips(&format!("{list}CA&{name}CB")), [false, true, true], "{list}");
        assert_eq!(list_ips(&format!("{list}&{name}CB")), [false, false, true], "{list}");
    }
    for request in [
        "POST /nacos/v1/ns/instance?serviceName=s&ip=1.1.1.1&port=1&clusterName=a,b",
        "DELETE /nacos/v3/client/ns/instance?serviceName=s&ip=1.1.1.1&port=1&clusterName=a,b",
        "PUT /nacos/v1/ns/instance/beat?serviceName=s&ip=1.1.1.1&port=1&clusterName=a,b",
    ] {
        let refused = first_output(&format!("http {request}"));
        assert!(refused.contains("Param 'cluster' is illegal"), "{refused}");
    }
}

#[test]
fn search_pattern_accepts_any_characters() {
    let configs = |method: &str, data_id: &str| {
        run(&format!(
            "config public/G/app.yaml 1 text x\nhttp {method} /nacos/v1/cs/configs?search=blur&dataId={data_id}&group=&content=x"
        ))
    };
    for data_id in ["app%20yaml", "%E4%B8%AD*", "a/b", &"a".repeat(300)] {
        let page = configs("GET", data_id);
        assert!(page.contains(r#"{"totalCount":0,"pageNumber":1,"#), "{data_id}: {page}");
    }
    assert!(configs("GET", "a*").contains("\"totalCount\":1"));
    let published = configs("POST", "a*b");
    assert!(
        published.contains("Param 'dataId' is illegal"),
        "only a search has patterns: {published}"
    );
    for (part, expected) in [("or*er", 1), ("order", 1), ("*", 2), ("", 2), ("o*x", 0)] {
        for request in [
            format!("/nacos/v1/ns/catalog/services?withInstances=false&serviceNameParam={part}"),
            format!("/nacos/v1/ns/service/names?expr={part}"),
        ] {
            let found = run(&format!("service my-order@1\nservice user@1\nhttp GET {request}"));
            assert!(found.contains(&format!("\"count\":{expected}")), "{request}: {found}");
        }
    }
}
