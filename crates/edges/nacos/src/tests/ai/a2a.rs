//! A2A agent cards.

use super::*;

const RELEASE: &str = "ReleaseAgentCardRequest";

/// The smallest valid release of the agent `a`.
fn release_of(version: &str) -> Value {
    let card = json!({
        "name": "a", "version": version,
        "url": "http://stored", "preferredTransport": "JSONRPC", "protocolVersion": "0.3.0",
    });
    json!({"agentName": "a", "agentCard": card})
}

/// Returns `value` with the fields of `changes`, at any depth.
fn with(mut value: Value, changes: &Value) -> Value {
    let (Value::Object(fields), Value::Object(changes)) = (&mut value, changes) else {
        return changes.clone();
    };
    for (name, change) in changes {
        let field = fields.remove(name).unwrap_or_default();
        fields.insert(name.clone(), with(field, change));
    }
    value
}

fn named(name: &str, version: &str) -> Value {
    with(release_of(version), &json!({"agentName": name, "agentCard": {"name": name}}))
}

fn as_latest(version: &str) -> Value {
    with(release_of(version), &json!({"setAsLatest": true}))
}

fn endpoint(address: &str, fields: &Value) -> Value {
    with(json!({"address": address, "port": 80, "version": "1"}), fields)
}

impl Driver {
    /// Returns the error code of a release.
    fn release_card(&mut self, body: &Value) -> Value {
        self.grpc(RELEASE, body)["errorCode"].take()
    }

    /// Starts all releases before the first write is applied. All must succeed.
    fn release_at_once(&mut self, bodies: &[Value]) {
        for body in bodies {
            self.test.command(&format!("unary {RELEASE} {body}"));
        }
        let responses: Vec<String> = self.settle().iter().map(format_output).collect();
        let succeeded = responses.iter().filter(|it| it.contains(r#""success":true"#));
        assert_eq!(succeeded.count(), bodies.len(), "{responses:?}");
    }

    /// Returns the card of the agent `a`, or the error code.
    fn query(&mut self, fields: &Value) -> Value {
        let body = with(json!({"agentName": "a"}), fields);
        let response = self.grpc("QueryAgentCardRequest", &body);
        response.get("agentCardDetailInfo").unwrap_or(&response["errorCode"]).clone()
    }

    fn card(&mut self, version: &str) -> Value {
        self.query(&json!({"version": version}))
    }

    fn urls(&mut self) -> Vec<String> {
        let interfaces = self.card("")["additionalInterfaces"].take();
        let urls = interfaces.as_array().into_iter().flatten();
        urls.map(|it| it["url"].as_str().unwrap().to_owned()).collect()
    }

    fn register(&mut self, endpoints: &[Value]) -> Value {
        self.grpc("BatchAgentEndpointRequest", &json!({"agentName": "a", "endpoints": endpoints}))
    }

    fn change_endpoint(&mut self, kind: &str, endpoint: &Value) -> Value {
        let body = json!({"agentName": "a", "type": kind, "endpoint": endpoint});
        self.grpc("AgentEndpointRequest", &body)
    }

    fn delete(&mut self, data_id: &str) {
        self.test.views.configs.retain(|key, _| *key.data_id != *data_id);
    }
}

#[test]
fn released_agent_card_is_completed_and_never_replaced() {
    let mut driver = Driver::new(Login::Open);
    assert_eq!(driver.card(""), 404);
    let extra =
        json!({"agentCard": {"x": [1], "skills": null, "capabilities": {"streaming": true}}});
    assert_eq!(driver.release_card(&with(release_of("1"), &extra)), 0);
    let expected = json!({
        "name": "a", "version": "1", "description": "", "x": [1],
        "url": "http://stored", "preferredTransport": "JSONRPC", "protocolVersion": "0.3.0",
        "skills": [], "defaultInputModes": [], "defaultOutputModes": [],
        "capabilities": {
            "streaming": true, "pushNotifications": false, "stateTransitionHistory": false,
        },
        "supportsAuthenticatedExtendedCard": false,
        "registrationType": "SERVICE", "latestVersion": true,
    });
    assert_eq!(driver.card(""), expected);
    assert_eq!(driver.configs(), ["agent/a", "agent-version/a-1"]);

    driver.release_card(&release_of("2"));
    assert_eq!(driver.card("latest")["version"], "1");
    assert_eq!(driver.card("2")["latestVersion"], false);
    driver.release_card(&as_latest("3"));
    let before = driver.test.views.configs.clone();
    assert_eq!(driver.release_card(&as_latest("1")), 0);
    assert_eq!(driver.test.views.configs, before);
    assert_eq!(driver.card("")["version"], "3");
    assert_eq!(driver.card("4"), 404);
    assert_eq!(driver.query(&json!({"namespaceId": "other"})), 404);
}

/// Java can leave these fields out, and Python cannot parse a card without them.
#[test]
fn nested_parts_of_an_agent_card_are_completed() {
    let mut driver = Driver::new(Login::Open);
    let parts = json!({"skills": [{"id": "s", "name": "n"}], "provider": {"organization": "o"}});
    driver.release_card(&with(release_of("1"), &json!({"agentCard": parts})));
    let card = driver.card("");
    assert_eq!(card["skills"], json!([{"id": "s", "name": "n", "description": "", "tags": []}]));
    assert_eq!(card["provider"], json!({"organization": "o", "url": ""}));
}

#[test]
fn agent_card_with_only_interfaces_gets_main_address() {
    let mut driver = Driver::new(Login::Open);
    let interface = json!({"url": "http://x", "protocolBinding": "GRPC", "protocolVersion": "1.0"});
    let card = json!({"name": "a", "version": "1", "supportedInterfaces": [interface]});
    driver.release_card(&json!({"agentName": "a", "agentCard": card}));
    let card = driver.card("");
    let address = ["url", "preferredTransport", "protocolVersion"].map(|field| &card[field]);
    assert_eq!(address, ["http://x", "GRPC", "1.0"]);
}

#[test]
fn concurrent_agent_releases_all_succeed() {
    let mut driver = Driver::new(Login::Open);
    let replica = |url| with(release_of("1"), &json!({"agentCard": {"url": url}}));
    driver.release_at_once(&[replica("http://first"), replica("http://second"), release_of("2")]);
    assert_eq!(driver.card("")["url"], "http://first");
    assert_eq!(driver.card("2")["version"], "2");

    // The second release has seen that the card of version 2 is missing, but must not drop it.
    driver.delete("a-2");
    driver.release_at_once(&[release_of("2"), release_of("3")]);
    for version in ["1", "2", "3"] {
        assert_eq!(driver.card(version)["version"], version);
    }
}

/// The log applies a release after its client has given up, and after a newer one.
#[test]
fn late_agent_release_does_not_become_latest() {
    let mut driver = Driver::new(Login::Open);
    driver.test.command(&format!("unary {RELEASE} {}", as_latest("1")));
    let Some(Output::Request { id, request, .. }) = driver.test.poll() else { panic!("no write") };
    driver.test.command(&format!("answer q{} unknown-outcome", id.0));
    assert!(format_output(&driver.settle()[0]).contains(r#""success":false"#));
    for version in ["1", "2"] {
        assert_eq!(driver.release_card(&as_latest(version)), 0);
    }
    driver.apply(request);
    assert_eq!(driver.card("")["version"], "2");
}

#[test]
fn invalid_agent_card_is_explained_and_changes_nothing() {
    let mut driver = Driver::new(Login::Open);
    let card = |fields: Value| with(release_of("1"), &json!({"agentCard": fields}));
    for (body, reason) in [
        (card(json!(null)), "must be an object"),
        (card(json!({"version": null, "url": " "})), "set `version`, `url`"),
        (card(json!({"version": 1})), "`version` must be a string"),
        (card(json!({"skills": {}})), "`skills` must be a list"),
        (card(json!({"skills": [1]})), "each item of `skills` must be an object"),
        (card(json!({"skills": [{"tags": [{}]}]})), "each item of `tags` must be a string"),
        (card(json!({"provider": "x"})), "`provider` must be an object"),
        (card(json!({"iconUrl": 5})), "`iconUrl` must be a string"),
        (card(json!({"capabilities": {"extensions": 3}})), "`extensions` must be a list"),
        (card(json!({"capabilities": {"streaming": 1}})), "`streaming` must be true or false"),
        (card(json!({"supportedInterfaces": [{}]})), "objects with a `url`"),
        (card(json!({"name": "b"})), "must equal `agentName`"),
        (card(json!({"description": "x".repeat(256 << 10)})), "shorten it"),
        (card(json!({"x": vec![json!([]); 49_997]})), "objects and arrays"),
        (release_of("1+2"), "version is illegal"),
        (release_of("latest"), "version is illegal"),
        (named("", "1"), "'agentName' is required"),
        (named(&"a".repeat(192), "1"), "name is too long"),
        (named(&"1".repeat(47), "1"), "name is too long"),
        (with(release_of("1"), &json!({"registrationType": "DNS"})), "use SERVICE or URL"),
        (with(release_of("1"), &json!({"namespaceId": "a b"})), "namespaceId"),
    ] {
        let response = driver.grpc(RELEASE, &body);
        let has_reason = response["message"].as_str().is_some_and(|it| it.contains(reason));
        assert!(response["errorCode"] == 400 && has_reason, "{reason}: {response}");
    }
    assert_eq!(driver.configs(), [""; 0]);
}

#[test]
fn agent_names_are_encoded_and_share_no_config() {
    let mut driver = Driver::new(Login::Open);
    for name in ["a b1", "天"] {
        assert_eq!(driver.release_card(&named(name, "1")), 0);
    }
    assert_eq!(driver.configs()[..2], ["agent/____:_22825", "agent/____:a_032b_049"]);
    // Both have the data id `a-b-c`.
    driver.test.command(&format!("unary {RELEASE} {}", named("a-b", "c")));
    assert_eq!(driver.release_card(&named("a", "b-c")), 409);
    assert_eq!(driver.card("b-c"), 404);
    assert_eq!(driver.query(&json!({"agentName": "a-b"}))["version"], "c");
}

#[test]
fn deleted_agent_card_is_gone_until_released_again() {
    let mut driver = Driver::new(Login::Open);
    for version in 1..=80 {
        assert_eq!(driver.release_card(&as_latest(&version.to_string())), 0);
    }
    assert_eq!(driver.release_card(&release_of("81")), 400);
    assert_eq!(driver.release_card(&release_of("1")), 0);
    driver.delete("a-80");
    assert_eq!([driver.card(""), driver.card("80")], [404, 404]);
    assert_eq!(driver.release_card(&release_of("81")), 0);
    assert_eq!(driver.card("")["version"], "81");

    driver.delete("a");
    assert_eq!(driver.card("1"), 404);
    driver.release_card(&with(release_of("1"), &json!({"agentCard": {"description": "new"}})));
    assert_eq!(driver.card("")["description"], "new");
}

#[test]
fn edited_agent_config_is_served_or_named_as_invalid() {
    let mut driver = Driver::new(Login::Open);
    let index = r#"{"name":"a","latestPublishedVersion":"1","versionDetails":[{"version":"1"}]}"#;
    let card = r#"{"name":"a","version":"1","url":"http://migrated"}"#;
    let mut store = |index: &str, card: &str| {
        driver.test.command(&format!("config public/agent/a 1 json {index}"));
        driver.test.command(&format!("config public/agent-version/a-1 1 json {card}"));
        let query = driver.grpc("QueryAgentCardRequest", &json!({"agentName": "a"}));
        [query, driver.grpc(RELEASE, &release_of("1"))]
    };
    assert_eq!(store(index, card)[0]["agentCardDetailInfo"]["url"], "http://migrated");
    for (index, card, key) in [("{}", card, "agent/a"), (index, "[]", "agent-version/a-1")] {
        for response in store(index, card) {
            let message = response["message"].as_str().unwrap();
            assert!(message.contains(&format!("{key} is invalid")), "{message}");
        }
    }
}

#[test]
fn agent_endpoints_replace_addresses_of_card() {
    let mut driver = Driver::new(Login::Open);
    let response = driver.register(&[
        endpoint("10.0.0.1", &json!({"transport": "GRPC", "protocol": "grpc", "supportTls": true})),
        endpoint("10.0.0.2", &json!({"path": "@evil", "query": "q=1", "tenant": "t"})),
        endpoint("::1", &json!({"transport": "HTTP+JSON", "path": "/v1", "supportTls": true})),
    ]);
    assert_eq!(response["type"], "batchRegisterEndpoint");
    assert_eq!(driver.card(""), 404);
    driver.release_card(&release_of("1"));
    let main = "http://10.0.0.2:80/@evil?q=1";
    assert_eq!(driver.urls(), ["grpc://10.0.0.1:80", main, "https://[::1]:80/v1"]);
    let card = driver.card("");
    let interface = json!({
        "url": main, "transport": "JSONRPC", "protocolBinding": "JSONRPC",
        "protocolVersion": "0.3.0", "tenant": "t",
    });
    assert_eq!([&card["url"], &card["supportedInterfaces"][1]], [&json!(main), &interface]);
    for (kind, url) in [("service", main), ("URL", "http://stored"), ("1.0.0", "http://stored")] {
        assert_eq!(driver.query(&json!({"registrationType": kind}))["url"], url);
    }

    let grpc = endpoint("10.0.0.3", &json!({"transport": "GRPC"}));
    assert_eq!(driver.change_endpoint("registerEndpoint", &grpc)["type"], "registerEndpoint");
    assert_eq!(driver.urls(), ["http://10.0.0.3:80"]);
    assert_eq!(driver.card("")["preferredTransport"], "GRPC");
    let response = driver.change_endpoint("deregisterEndpoint", &endpoint("10.0.0.1", &json!({})));
    assert_eq!(response["type"], "deregisterEndpoint");
    assert_eq!(driver.card("")["url"], "http://stored");
}

#[test]
fn invalid_agent_endpoint_changes_nothing() {
    let mut driver = Driver::new(Login::Open);
    let valid = endpoint("10.0.0.1", &json!({}));
    for fields in [
        json!({"address": "a@evil/x"}),
        json!({"address": ""}),
        json!({"address": "host:8080"}),
        json!({"address": "[]"}),
        json!({"path": "/a\nb"}),
        json!({"port": 65_536}),
        json!({"version": ""}),
        json!({"protocol": "http://evil/"}),
    ] {
        let invalid = endpoint("10.0.0.2", &fields);
        assert_eq!(driver.change_endpoint("registerEndpoint", &invalid)["errorCode"], 400);
        assert_eq!(driver.register(&[valid.clone(), invalid])["errorCode"], 400, "{fields}");
    }
    assert_eq!(driver.register(&[])["errorCode"], 400);
    assert_eq!(driver.change_endpoint("other", &valid)["errorCode"], 400);
    assert_eq!(driver.instances(), [""; 0]);
}

#[test]
fn agent_card_omits_disabled_and_oversized_endpoints() {
    let mut driver = Driver::new(Login::Open);
    let long = json!({"agentCard": {"protocolVersion": "1".repeat(100_000)}});
    driver.release_card(&with(release_of("1"), &long));
    let endpoints = (10..60).map(|number| endpoint(&format!("10.0.0.{number}"), &json!({})));
    driver.register(&endpoints.collect::<Vec<_>>());
    assert_eq!(driver.urls().len(), 41);
    let service = driver.test.views.services.keys().next().unwrap().clone();
    driver.edit(service, |instances| {
        instances.truncate(3);
        Arc::make_mut(&mut instances[0]).enabled = false;
        Arc::make_mut(&mut instances[1]).ip = "evil/x".into();
    });
    assert_eq!(driver.urls(), ["http://10.0.0.12:80"]);
}

#[test]
fn agent_callers_spread_and_keep_their_endpoint() {
    let mut picks = std::collections::BTreeSet::new();
    for counter in 0..16 {
        let mut driver = Driver::new(Login::Open);
        let mut facts = facts(Login::Open);
        facts.connection.counter = counter;
        driver.test.session = Session::new(BEGIN, facts);
        driver.test.command("setup");
        driver.release_card(&release_of("1"));
        let mut endpoints = Vec::from(["x", "y", "z"].map(|host| endpoint(host, &json!({}))));
        driver.register(&endpoints);
        let pick = driver.card("")["url"].take();
        let other = driver.urls().iter().position(|url| *url != pick).unwrap();
        endpoints.remove(other);
        driver.register(&endpoints);
        assert_eq!(driver.card("")["url"], pick);
        picks.insert(pick.to_string());
    }
    assert_eq!(picks.len(), 3);
}

/// Subscribers keep their card after an error, but not after an answer without endpoints.
#[test]
fn agent_query_fails_while_node_may_lack_data() {
    let mut driver = Driver::new(Login::Open);
    driver.release_card(&release_of("1"));
    driver.test.command("restored yes");
    assert_eq!(driver.card(""), 503);
    driver.test.command("state behind");
    assert_eq!(driver.query(&json!({"agentName": "b"})), 300);
}

#[test]
fn agent_rights_are_those_of_configs_and_services() {
    let mut driver = Driver::logged_in();
    let endpoints = [endpoint("10.0.0.1", &json!({}))];
    driver.permit("public:agent:config/a");
    assert_eq!(driver.release_card(&release_of("1")), 403);
    driver.permit("public:agent-version:config/a-*");
    assert_eq!(driver.release_card(&release_of("1")), 0);
    assert_eq!(driver.release_card(&named("a-b", "1")), 403);
    assert_eq!(driver.card(""), 403);
    assert_eq!(driver.register(&endpoints)["errorCode"], 403);
    driver.permit("public:agent-endpoints:naming/*");
    driver.register(&endpoints);
    assert_eq!(driver.urls(), ["http://10.0.0.1:80"]);

    let configs = driver.test.views.configs;
    let mut driver = Driver::logged_in();
    driver.test.views.configs = configs;
    driver.permit("public:agent:config/a");
    assert_eq!(driver.query(&json!({"registrationType": "URL"})), 403);
    assert_eq!(driver.release_card(&release_of("1")), 403);
}
