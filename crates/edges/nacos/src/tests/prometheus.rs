//! Targets for Prometheus's service discovery.

use super::{registry::Registry, *};

/// Sends a request with a password in `authorization`, as Prometheus does.
fn request(test: &mut TestSession, path: &str, authorization: &str) -> (u16, String) {
    let request = http::Request::get(format!("/nacos/prometheus{path}"))
        .header("authorization", authorization)
        .body(Bytes::new());
    let call = test.next_call();
    test.step(Input::Http { call, forwarded: None, request: request.unwrap() });
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    (response.status().as_u16(), String::from_utf8(response.body().to_vec()).unwrap())
}

#[test]
fn prometheus_lists_only_readable_instances() {
    let mut test = TestSession::new(Login::Required);
    run_script(
        &mut test,
        "service shop@50 10.1.1.1:8080 10.1.1.2:8080/C2!
        service till@51 10.1.1.3:9000
        user ann team
        remember ann pw",
    );
    let permission =
        access::Permission { resource: "public:*:naming/shop".into(), action: "r".into() };
    test.views.access.permissions.entry("team".into()).or_default().insert(permission);
    let ann = "Basic YW5uOnB3";
    let shop = r#"[{"targets":["10.1.1.1:8080"],"labels":{"__meta_clusterName":"DEFAULT"}},{"targets":["10.1.1.2:8080"],"labels":{"__meta_clusterName":"C2"}}]"#;
    for (path, list) in [
        ("", shop),
        ("/namespaceId/public", shop),
        ("/namespaceId/other", "[]"),
        ("/namespaceId/a%20b", "[]"),
        ("/namespaceId/public/service/shop", shop),
        ("/namespaceId/public/service/till", "[]"),
    ] {
        assert_eq!(request(&mut test, path, ann), (200, list.to_owned()), "{path}");
        assert_eq!(request(&mut test, path, "").0, 403, "{path}");
    }
}

/// A single invalid label name would make Prometheus refuse the whole list.
#[test]
fn metadata_key_becomes_valid_prometheus_label() {
    let mut registry = Registry::new();
    let metadata = "metadata=app.name%3Dshop,prometheus-port%3D9,1st%3Da,a/b%3Dc,%3Dd";
    registry
        .http(&format!("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&{metadata}"));
    let list = registry.http("GET /nacos/prometheus/namespaceId/public/service/s");
    let labels = r#""labels":{"_":"d","_1st":"a","__meta_clusterName":"DEFAULT","a_b":"c","app_name":"shop","prometheus_port":"9"}"#;
    assert!(list.contains(labels), "{list}");
}
