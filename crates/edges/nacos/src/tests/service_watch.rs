//! Fuzzy watches of services, with messages as recorded from official Nacos 3.0.3. The sessions use
//! a real registry.

use super::{registry::Registry, *};

const WATCH: &str = r#"unary NamingFuzzyWatchRequest {"requestId":"23","namespace":"public","groupKeyPattern":"public>>DEFAULT_GROUP>>g*","watchType":"WATCH","initializing":true,"receivedGroupKeys":[]}"#;
const FINISHED: &str = r#""syncType":"FINISH_FUZZY_WATCH_INIT_NOTIFY","groupKeyPattern":"public>>DEFAULT_GROUP>>g*","totalBatch":0,"currentBatch":0,"module":"naming"}"#;

fn change_message(request: u64, service: &str, change: &str) -> String {
    format!(
        r#"c1 stream NamingFuzzyWatchChangeNotifyRequest {{"headers":{{}},"requestId":"{request}","syncType":"FUZZY_WATCH_RESOURCE_CHANGED","serviceKey":"public@@DEFAULT_GROUP@@{service}","changedType":"{change}_SERVICE","module":"naming"}}"#
    )
}

fn register(registry: &mut Registry, service: &str) {
    let answer =
        registry.http(&format!("POST /nacos/v1/ns/instance?ip=a&port=1&serviceName={service}"));
    assert!(answer.starts_with("200"), "{answer}");
}

#[test]
fn service_watch_sends_initial_names_then_end() {
    let mut registry = Registry::new();
    for service in ["gx", "gp", "other", "DEFAULT_GROUPX@@gx"] {
        register(&mut registry, service);
    }
    registry.run("c1 setup");
    check(
        &registry.run(&format!(
            r#"c1 {WATCH}
            c1 stream NamingFuzzyWatchChangeNotifyResponse {{"requestId":"1"}}
            c1 stream NamingFuzzyWatchChangeNotifyResponse {{"requestId":"2"}}
            wait 5000"#
        )),
        &[
            r#"c1 unary 6 NamingFuzzyWatchResponse {"resultCode":200,"errorCode":0,"requestId":"23","success":true}"#,
            r#"c1 stream NamingFuzzyWatchSyncRequest {"headers":{},"requestId":"1","syncType":"FUZZY_WATCH_INIT_NOTIFY","groupKeyPattern":"public>>DEFAULT_GROUP>>g*","contexts":[{"serviceKey":"public@@DEFAULT_GROUP@@gp","changedType":"ADD_SERVICE"},{"serviceKey":"public@@DEFAULT_GROUP@@gx","changedType":"ADD_SERVICE"}],"totalBatch":1,"currentBatch":1,"module":"naming"}"#,
            &format!(r#"c1 stream NamingFuzzyWatchSyncRequest {{"headers":{{}},"requestId":"2",{FINISHED}"#),
        ]
        .join("\n"),
    );
}

#[test]
fn service_watch_sends_each_change_once() {
    let mut registry = Registry::new();
    registry.run("c1 setup");
    let transcript = registry.run(&format!(
        "c1 {WATCH}\nc1 stream NamingFuzzyWatchSyncResponse {{\"requestId\":\"1\"}}"
    ));
    assert!(
        transcript.contains(FINISHED)
            && !transcript.contains(
                "INIT_NOTIFY\",\"groupKeyPattern\":\"public>>DEFAULT_GROUP>>g*\",\"contexts"
            ),
        "{transcript}"
    );
    let messages_after = |registry: &mut Registry, lines: &str| {
        let transcript = registry.run(lines);
        let messages_after = transcript.lines().filter(|line| line.starts_with("c1 stream "));
        messages_after.map(str::to_owned).collect::<Vec<_>>()
    };
    let create_g1 = "c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g1";
    let remove_g1 = "c99 http DELETE /nacos/v1/ns/instance?ip=a&port=1&serviceName=g1";
    assert_eq!(messages_after(&mut registry, create_g1), [change_message(2, "g1", "ADD")]);
    // While this message is unconfirmed, the service is removed, created and removed again. Only
    // its final state is sent.
    assert!(
        messages_after(&mut registry, &format!("{remove_g1}\n{create_g1}\n{remove_g1}")).is_empty()
    );
    let confirm =
        |n| format!("c1 stream NamingFuzzyWatchChangeNotifyResponse {{\"requestId\":\"{n}\"}}");
    assert_eq!(messages_after(&mut registry, &confirm(2)), [change_message(3, "g1", "DELETE")]);
    // The service is created and removed before the confirmation, so there is nothing to send.
    assert!(
        messages_after(&mut registry, &format!("{create_g1}\n{remove_g1}\n{}", confirm(3)))
            .is_empty()
    );
    // Names that do not match the pattern are not sent, nor are changes of existing services.
    let others = "c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=x1
        c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g1&groupName=OTHER
        c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g1&namespaceId=other";
    assert!(messages_after(&mut registry, others).is_empty());
    // An unconfirmed message is sent five times in total.
    assert_eq!(messages_after(&mut registry, create_g1), [change_message(4, "g1", "ADD")]);
    for request in 5..=8 {
        let delay = 3_000 * (request - 4) - 1;
        assert_eq!(messages_after(&mut registry, &format!("wait {delay}")), Vec::<String>::new());
        assert_eq!(messages_after(&mut registry, "wait 1"), [change_message(request, "g1", "ADD")]);
        registry.run("c1 unary HealthCheckRequest {}");
        registry.http("PUT /nacos/v1/ns/instance/beat?ip=a&port=1&serviceName=g1");
    }
    assert!(messages_after(&mut registry, "wait 15000").is_empty());
    // A cancelled watch sends nothing more.
    let cancel = WATCH.replace("\"WATCH\"", "\"CANCEL_WATCH\"");
    let transcript = registry.run(&format!("c1 {cancel}"));
    assert!(transcript.contains(r#""resultCode":200"#), "{transcript}");
    assert!(
        messages_after(
            &mut registry,
            "c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g2"
        )
        .is_empty()
    );
}

#[test]
fn service_is_deleted_for_watchers_with_last_instance() {
    let mut registry = Registry::new();
    for service in ["g1", "g3"] {
        let created = registry.http(&format!("POST /nacos/v1/ns/service?serviceName={service}"));
        assert!(created.starts_with("200"), "{created}");
    }
    let instance = |verb, service, port| {
        format!("c99 http {verb} /nacos/v1/ns/instance?serviceName={service}&ip=a&port={port}")
    };
    for (verb, service, port) in
        [("POST", "g1", 1), ("POST", "g1", 2), ("POST", "g2", 3), ("DELETE", "g2", 3)]
    {
        registry.run(&instance(verb, service, port));
    }
    let initial = registry.run(&format!("c1 setup\nc1 {WATCH}"));
    assert!(initial.contains("@@g1") && !initial.contains("@@g2"), "{initial}");
    assert!(!initial.contains("@@g3"), "it has never had an instance: {initial}");
    for id in 1..=2 {
        registry.run(&format!(r#"c1 stream NamingFuzzyWatchSyncResponse {{"requestId":"{id}"}}"#));
    }
    assert!(!registry.run(&instance("DELETE", "g1", 1)).contains("c1 stream"));
    let last = registry.run(&instance("DELETE", "g1", 2));
    assert!(last.contains(&change_message(3, "g1", "DELETE")), "{last}");
}

/// After a reconnect the client sends the names that it holds, and gets the difference.
#[test]
fn service_watch_after_reconnect_sends_difference() {
    let mut registry = Registry::new();
    register(&mut registry, "g1");
    register(&mut registry, "g2");
    registry.run("c1 setup");
    let watch_again = WATCH.replace("true", "false").replace(
        "[]",
        r#"["public@@DEFAULT_GROUP@@g2","public@@DEFAULT_GROUP@@g3","public@@OTHER@@g2","junk"]"#,
    );
    let transcript = registry.run(&format!("c1 {watch_again}"));
    let mut lines: Vec<&str> = transcript.lines().collect();
    lines.sort_unstable();
    assert_eq!(
        lines,
        [
            &*change_message(1, "g3", "DELETE"),
            &*change_message(2, "g1", "ADD"),
            r#"c1 unary 4 NamingFuzzyWatchResponse {"resultCode":200,"errorCode":0,"requestId":"23","success":true}"#,
        ]
    );
    // A client that holds all names gets no message.
    let all = watch_again.replace("@@g3", "@@g1");
    let transcript = registry.run(&format!("c1 {all}"));
    assert_eq!(transcript.lines().count(), 1, "{transcript}");
}

#[test]
fn service_watch_over_pattern_limit_is_refused() {
    let mut registry = Registry::new();
    registry.run("c1 setup");
    for n in 0..20 {
        let transcript = registry.run(&format!("c1 {}", WATCH.replace("g*", &format!("g{n}*"))));
        assert!(transcript.contains(r#""resultCode":200"#), "{n}: {transcript}");
    }
    let transcript = registry.run(&format!("c1 {WATCH}"));
    let refused = r#"NamingFuzzyWatchResponse {"resultCode":500,"errorCode":50310,"message":"fuzzy watch pattern over limit: 20 are watched already, watch fewer","requestId":"23","success":false}"#;
    assert!(transcript.contains(refused), "{transcript}");
    register(&mut registry, "gone");
    assert!(!registry.run("wait 1000").contains("gone"), "the refused pattern is not watched");
    let cancel = WATCH.replace("g*", "g0*").replace("\"WATCH\"", "\"CANCEL_WATCH\"");
    registry.run(&format!("c1 {cancel}"));
    assert!(registry.run(&format!("c1 {WATCH}")).contains(r#""resultCode":200"#));
}

/// The response contains the error code that official Nacos 3.0.3 returns.
#[test]
fn service_watch_over_name_limit_sends_first_500_names() {
    let mut registry = Registry::new();
    registry.run("c1 setup");
    for n in 0..501 {
        register(&mut registry, &format!("g{n:03}"));
    }
    let mut transcript = registry.run(&format!("c1 {WATCH}"));
    let code = r#""resultCode":500,"errorCode":50311,"message":"fuzzy watch pattern matched count over limit""#;
    assert!(transcript.contains(code), "{transcript}");
    for n in 1..=6 {
        transcript += &registry
            .run(&format!("c1 stream NamingFuzzyWatchSyncResponse {{\"requestId\":\"{n}\"}}"));
    }
    assert_eq!(transcript.matches("ADD_SERVICE").count(), 500);
    assert!(
        transcript.contains(r#""totalBatch":5,"currentBatch":5"#) && transcript.contains(FINISHED)
    );
    assert!(!transcript.contains("g500"));
    // At the limit of 500 names, a new service is not reported. A removal is reported, and makes
    // room for another name.
    let transcript =
        registry.run("c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g501");
    assert!(!transcript.contains("g501"), "{transcript}");
    let transcript =
        registry.run("c99 http DELETE /nacos/v1/ns/instance?ip=a&port=1&serviceName=g000");
    assert!(transcript.contains(&change_message(7, "g000", "DELETE")), "{transcript}");
    let transcript =
        registry.run("c99 http POST /nacos/v1/ns/instance?ip=a&port=1&serviceName=g502");
    assert!(transcript.contains(&change_message(8, "g502", "ADD")), "{transcript}");
}

#[test]
fn invalid_service_pattern_is_refused() {
    for (pattern, text) in [
        ("", "it should be format as 'namespace>>group>>service'"),
        ("public>>g", "it should be format as 'namespace>>group>>service'"),
        ("public>>a>>b>>c", "it should be format as 'namespace>>group>>service'"),
        ("pub*>>g>>s", "Param 'namespaceId/tenant' is illegal"),
        ("public>>g g>>s", "Param 'group' is illegal"),
        ("public>>g>>s s", "Param 'serviceName' is illegal"),
        ("public>>>>s", "a part of it is blank"),
    ] {
        let request = WATCH.replace("public>>DEFAULT_GROUP>>g*", pattern);
        let transcript = run(&format!("setup\n{request}"));
        assert!(
            transcript.contains(text) && transcript.contains(r#""errorCode":400"#),
            "{pattern}: {transcript}"
        );
    }
    let transcript = run(&format!("setup\n{}", WATCH.replace("\"WATCH\"", "\"LOOK\"")));
    assert!(transcript.contains("Unsupported request type LOOK"), "{transcript}");
}

#[test]
fn service_watch_needs_read_permission() {
    let transcript = run_with_login(&format!("setup\n{WATCH}"));
    assert!(transcript.contains(r#""errorCode":403"#), "{transcript}");
}
