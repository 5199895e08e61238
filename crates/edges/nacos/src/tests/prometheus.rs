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
    let service = r#""__meta_namespaceId":"public","__meta_serviceName":"shop""#;
    let target = |address: &str, cluster: &str, healthy: bool| {
        let labels = format!(
            r#""__meta_clusterName":"{cluster}","__meta_groupName":"DEFAULT_GROUP","__meta_healthy":"{healthy}""#
        );
        format!(r#"{{"targets":["{address}"],"labels":{{{labels},{service}}}}}"#)
    };
    let first = target("10.1.1.1:8080", "DEFAULT", true);
    let second = target("10.1.1.2:8080", "C2", false);
    let shop = &*format!("[{first},{second}]");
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

/// Spring Cloud Alibaba registers an IPv6 address in brackets.
#[test]
fn ipv6_target_has_one_pair_of_brackets() {
    for ip in ["fd00::1", "%5Bfd00::1%5D"] {
        let mut registry = Registry::new();
        registry.http(&format!("POST /nacos/v1/ns/instance?serviceName=s&ip={ip}&port=80"));
        let list = registry.http("GET /nacos/prometheus/namespaceId/public/service/s");
        assert!(list.contains(r#""targets":["[fd00::1]:80"]"#), "{list}");
    }
}

#[test]
fn target_has_the_same_labels_beside_similar_ones() {
    let list = |instances: &[&str]| {
        let mut registry = Registry::new();
        for instance in instances {
            registry.http(&format!("POST /nacos/v1/ns/instance?ip=10.0.0.1&{instance}"));
        }
        let list = registry.http("GET /nacos/prometheus");
        list[list.find('[').expect("a list") + 1..list.rfind(']').expect("a list")].to_owned()
    };
    let instances = [
        "serviceName=s&port=1&metadata=a%3D1",
        "serviceName=s&port=2&metadata=a%3D1",
        "serviceName=s&port=3&metadata=a%3D2",
        "serviceName=s&port=4&metadata=b%3D2",
        "serviceName=s&port=5&metadata=b%3D2&clusterName=east",
        "serviceName=t&port=6&metadata=b%3D2&clusterName=east",
        "serviceName=t&port=7&metadata=b%3D2&clusterName=east&healthy=false",
    ];
    let together = list(&instances);
    assert_eq!(together.matches("targets").count(), instances.len());
    assert_eq!(together, instances.map(|instance| list(&[instance])).join(","));
}

/// Labels of an instance with this metadata, as `name=value`, without those that every target has.
fn metadata_labels(metadata: &str) -> Vec<String> {
    let labels = |metadata: &str| {
        let mut registry = Registry::new();
        let instance = format!("serviceName=s&ip=10.0.0.1&port=80&metadata={metadata}");
        registry.http(&format!("POST /nacos/v1/ns/instance?{instance}"));
        let list = registry.http("GET /nacos/prometheus/namespaceId/public/service/s");
        let (_, labels) = list.split_once(r#""labels":{"#).expect("a target");
        let (labels, _) = labels.split_once('}').expect("an object");
        labels.split(',').map(|pair| pair.replace('"', "").replace(':', "=")).collect::<Vec<_>>()
    };
    let common = labels("");
    labels(metadata).into_iter().filter(|label| !common.contains(label)).collect()
}

/// A single invalid label name would make Prometheus refuse the whole list.
#[test]
fn metadata_key_becomes_valid_prometheus_label() {
    let labels = metadata_labels("app.name%3Dshop,prometheus-port%3D9,1st%3Da,a/b%3Dc,%3Dd");
    assert_eq!(labels, ["_=d", "_1st=a", "a_b=c", "app_name=shop", "prometheus_port=9"]);
}

#[test]
fn metadata_cannot_set_reserved_prometheus_labels() {
    for (key, label) in [
        ("job", "__meta_metadata_job"),
        ("instance", "__meta_metadata_instance"),
        ("__address__", "__meta_metadata___address__"),
        ("..metrics-path..", "__meta_metadata___metrics_path__"),
        ("__meta_serviceName", "__meta_metadata___meta_serviceName"),
        ("jobs", "jobs"),
    ] {
        assert_eq!(metadata_labels(&format!("{key}%3Dx")), [format!("{label}=x")]);
    }
}
