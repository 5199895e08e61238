//! Freshness of config reads, with and without a requested level.

use super::*;

/// Like `run`, with all four freshness headers of each response.
fn run_with_headers(script: &str) -> String {
    let mut test = TestSession::new(Login::Open);
    let mut transcript = String::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        test.command(line);
        while let Some(output) = test.poll() {
            if let Output::Http { response, .. } = &output {
                for name in ["consistency", "staleness-ms", "index", "served-by"] {
                    let value = response.headers().get(format!("x-trine-{name}"));
                    let value = value.map_or("-", |value| value.to_str().unwrap());
                    write!(transcript, "{value} ").unwrap();
                }
            }
            writeln!(transcript, "{}", format_output(&output)).unwrap();
        }
    }
    transcript
}

#[test]
fn config_read_satisfies_requested_consistency() {
    check(
        &run_with_headers(
            "
        config public/G/a 1 text x
        http GET /nacos/v1/cs/configs?dataId=a&group=G
        fresh no
        http GET /nacos/v1/cs/configs?dataId=a&group=G&consistency=stale
        http GET /nacos/v2/cs/config?dataId=a&group=G&consistency=bounded(3s)
        http GET /nacos/v1/cs/configs?dataId=a&group=G&consistency=bounded(1s)
        answer q1 fresh
        http GET /nacos/v1/cs/configs?dataId=a&group=G&consistency=bounded(1s)
        answer q2 stale
        http GET /nacos/v1/cs/configs?dataId=a&group=G&consistency=session
        http GET /nacos/v3/client/cs/config?dataId=a&groupName=G&consistency=session x-trine-index=8
        answer q3 fresh
        http GET /nacos/v1/cs/configs?dataId=a&group=G
        answer q4 stale
        http GET /nacos/v1/cs/configs?dataId=a&group=G&consistency=now
        http GET /nacos/v2/cs/config?dataId=a&group=G x-trine-index=seven
        service s@3 10.0.0.1:80
        http GET /nacos/v1/ns/service/list?pageNo=1&pageSize=9
        ",
        ),
        r#"
        linearizable 0 7 n1 http 1 200 text/plain;charset=UTF-8 linearizable@7 | x
        stale 1500 7 n1 http 2 200 text/plain;charset=UTF-8 stale@7 | x
        bounded(3000ms) 1500 7 n1 http 3 200 application/json;charset=UTF-8 bounded(3000ms)@7 | {"code":0,"message":"success","data":"x"}
        ask q1 Fresh(AtLeast(Bounded(1s)))
        linearizable 0 7 n1 http 4 200 text/plain;charset=UTF-8 linearizable@7 | x
        ask q2 Fresh(AtLeast(Bounded(1s)))
        stale unknown 7 n1 http 5 503 text/plain;charset=UTF-8 stale@7 | the node cannot answer with the consistency bounded(1000ms): no leader is known; the age of the data here is unknown; try again, or another node
        session 1500 7 n1 http 6 200 text/plain;charset=UTF-8 session@7 | x
        ask q3 Fresh(AtLeast(Session))
        linearizable 0 7 n1 http 7 200 application/json linearizable@7 | {"code":0,"message":"success","data":{"resultCode":200,"errorCode":0,"message":null,"requestId":null,"content":"x","encryptedDataKey":"","contentType":"text","md5":"1","lastModified":1795232693996,"tag":null,"beta":false,"success":true}}
        ask q4 Fresh(Prefer(Linearizable))
        stale unknown 7 n1 http 8 200 text/plain;charset=UTF-8 stale@7 | x
        - - - - http 9 400 text/plain;charset=UTF-8 | Param 'consistency' is illegal, it should be `stale`, `bounded(500ms)`, `session`, `linearizable` or `auto(2s,50ms)`, with a staleness of at most one hour and a budget of at most 500ms.
        - - - - http 10 400 application/json | {"code":20002,"message":"parameter validate error","data":"Header 'x-trine-index' is illegal, it should be a number."}
        stale unknown 7 n1 http 11 200 application/json stale@7 | {"count":1,"doms":["s"]}
        "#,
    );
}

/// No route ignores a floor: it waits for the node, or refuses the level because its data is not in
/// the log.
#[test]
fn floor_is_refused_for_data_outside_of_log() {
    let status = |path: &str| {
        let transcript = run(&format!(
            "fresh no\nservice s@3 10.0.0.1:80\nhttp GET /nacos{path}consistency=linearizable"
        ));
        transcript.split(' ').nth(2).unwrap_or_default().trim().to_owned()
    };
    for path in [
        "/v1/ns/instance/list?serviceName=s&",
        "/v3/admin/ns/instance?serviceName=s&ip=10.0.0.1&port=80&",
        "/v1/cs/configs/listener?dataId=a&group=G&",
        "/v1/console/server/state?",
        "/prometheus?",
    ] {
        assert_eq!(status(path), "400", "{path}");
    }
    for path in ["/v1/ns/operator/switches?", "/v1/console/namespaces?"] {
        assert_eq!(status(path), "Fresh(AtLeast(Linearizable))", "{path}");
    }
}

/// The response to a write contains a log index. A later read that sends this index in a header
/// sees the write. A read on the same connection sees the write even without the header.
#[test]
fn config_write_returns_its_log_index() {
    check(
        &run_with_headers(
            "
        http POST /nacos/v1/cs/configs | dataId=a&group=G&content=x
        answer q1 published
        http POST /nacos/v1/ns/instance | serviceName=s&ip=10.0.0.1&port=80
        answer q2 done
        ",
        ),
        r#"
        ask q1 Config(Write(Write { action: Publish([StampedChange { key: ConfigKey { namespace: "public", group: "G", data_id: "a" }, cas_md5: None, may_create: true, to: Some(StampedContent { content: "x", md5: "9dd4e461268c8034f5c8564e155c67a6", details: Details { content_type: "text", encrypted_data_key: "", app_name: "", description: "", tags: "", usage: "", effect: "", schema: "", own_keys: OwnKeys([]) } }), patch: Some(DetailsPatch { content_type: Some("text"), app_name: None, description: Some(""), tags: None, encrypted_data_key: None, usage: Some(""), effect: Some(""), schema: Some(""), own_keys: None }) }]), author: Author { user: "", address: "10.0.0.9" }, note: "", review: Direct, reverts: None }))
        - - 7 n1 http 1 200 application/json;charset=UTF-8 | true
        ask q2 Naming(Register { client: Address { ip: "10.0.0.1", port: 80 }, service: ServiceKey { namespace: "public", group: "DEFAULT_GROUP", name: "s" }, instance: Instance { ip: "10.0.0.1", port: 80, cluster_name: "DEFAULT", weight: 1.0, healthy: true, enabled: true, ephemeral: true, metadata: {}, instance_id: None } })
        - - - - http 2 200 text/plain;charset=UTF-8 | ok
        "#,
    );
}
