//! A list has all requested entries, or is an error.

use super::*;

#[test]
fn large_page_is_not_shortened() {
    let mut test = TestSession::new(Login::Open);
    test.command("setup");
    let mut large = "service large@1".to_owned();
    for number in 0..5_001 {
        test.command(&format!("config public/G/item{number} 1 text x"));
        test.command(&format!("service item{number}@1"));
        write!(large, " item:{number}").unwrap();
    }
    test.command(&large);
    let mut entries =
        |request: &str, marker| run_script(&mut test, request).matches(marker).count();
    for (list, marker) in [
        ("v1/cs/configs?search=blur&dataId=&group=&", "item"),
        ("v3/admin/cs/config/list?", "item"),
        ("v1/ns/service/list?", "item"),
        ("v1/ns/service/names?", "item"),
        ("v1/ns/catalog/services?", "item"),
        ("v1/ns/catalog/instances?serviceName=large&", r#""ip":"#),
    ] {
        assert_eq!(
            entries(&format!("http GET /nacos/{list}pageSize=9999"), marker),
            5_001,
            "{list}"
        );
    }
    // Spring Cloud lists all services like this.
    let all = r#"unary ServiceListRequest {"pageNo":1,"pageSize":2147483647}"#;
    assert_eq!(entries(all, "item"), 5_001);
}

#[test]
fn all_namespaces_with_content_are_listed() {
    let mut test = TestSession::new(Login::Open);
    for number in 0..=access::NAMESPACES_MAX {
        test.command(&format!("config team{number}/G/a 1 text x"));
    }
    let response = run_script(&mut test, "http GET /nacos/v1/console/namespaces");
    assert_eq!(response.matches(r#""namespace":"team"#).count(), access::NAMESPACES_MAX + 1);
}

#[test]
fn list_that_a_plane_has_shortened_is_an_error() {
    let listened = |number| (config_key(&format!("public/G/{number}")), Arc::default());
    let keys = (0..config::LISTENERS_SHOWN_MAX).map(listened).collect();
    let count = ::naming::CLIENTS_OF_SERVICE_MAX + 1;
    let subscribers = ::naming::SubscribingClients { count, ..Default::default() };
    for (list, reply) in [
        ("v1/cs/listener?ip=10.0.0.1", edge::Reply::Config(config::Reply::ListenersAt(keys))),
        (
            "v2/ns/client/service/subscriber/list?serviceName=s",
            edge::Reply::Naming(::naming::Reply::SubscribingClients(subscribers)),
        ),
    ] {
        let mut test = TestSession::new(Login::Open);
        run_script(&mut test, &format!("http GET /nacos/{list}"));
        test.step(SessionEvent::Reply { id: RequestId(1), reply });
        let response = run_script(&mut test, "wait 0");
        assert!(response.contains("http 1 400") && response.contains("limit"), "{response}");
    }
}
