//! Attempts to avoid the review, on every route and transport that writes configs.
//!
//! The routes come from the lists of both APIs, so a new route is tried as well. Each call must
//! succeed in the end, with the permission for direct writes. That proves that nothing but the
//! review has stopped it.

use super::{ADMIN, Team, http};
use crate::server::Call;
use bytes::Bytes;
use edge::Login;
use serde_json::{Value, json};

const NACOS_APIS: &str = include_str!("../../../../../edges/nacos/apis.txt");
const SKILL: &str = "---\nname: pdf\ndescription: Reads files\n---\nRead them.";

/// The calls of `/v1`, by route. `NS` stands for the namespace.
const V1_CALLS: &[(&str, &str)] = &[
    ("PUT /v1/configs/{data_id}", "?namespace=NS evil"),
    ("DELETE /v1/configs/{data_id}", "?namespace=NS"),
    ("PUT /v1/configs/{data_id}/own-keys", r#"?namespace=NS {"own_keys":["evil"]}"#),
    (
        "POST /v1/configs",
        r#" [{"namespace":"dev","data_id":"x","content":"x"},{"namespace":"NS","data_id":"app","remove":true}]"#,
    ),
    ("PUT /v1/configs/{data_id}/gray/{version}", r#"?namespace=NS {"content":"evil"}"#),
    ("DELETE /v1/configs/{data_id}/gray/{version}", "?namespace=NS"),
    ("POST /v1/configs/{data_id}/gray/{version}/publish", "?namespace=NS"),
    (
        "POST /v1/configs/{data_id}/rollout",
        r#"?namespace=NS {"content":"evil","steps":[100],"interval_ms":1000}"#,
    ),
    (
        "POST /v1/config-history",
        r#" [{"namespace":"NS","data_id":"new","operation":"insert","content":"evil","modified_at":"1970-01-01T00:00:01Z"}]"#,
    ),
];

/// Routes of `/v1` that change no config, or that have their own rules and tests.
const V1_EXEMPT: &[&str] = &[
    "POST /v1/configs/plan",
    "POST /v1/config-diff",
    "POST /v1/config-promotion",
    "PATCH /v1/config-retention",
    "POST /v1/config-changes/{revision}/revert",
    "DELETE /v1/configs/{data_id}/history",
    "DELETE /v1/configs/{data_id}/rollout",
];

/// A protected namespace with the config `app`, its gray version `beta`, the MCP server `m` and the
/// skill `pdf`.
struct Target {
    namespace: String,
    /// The numeric id of `app`.
    id: Value,
}

impl Target {
    fn create(team: &mut Team, number: usize) -> Self {
        let ns = format!("prod{number}");
        team.ok(ADMIN, &format!("PUT /v1/namespaces/{ns}"));
        let id =
            team.ok(ADMIN, &format!("PUT /v1/configs/app?namespace={ns} old"))["revision"].take();
        let beta = json!({"content": "gray", "ips": ["127.0.0.2"]});
        team.ok(ADMIN, &format!("PUT /v1/configs/app/gray/beta?namespace={ns} {beta}"));
        let server = mcp_server("m", "1");
        team.ok(
            ADMIN,
            &format!("POST /nacos/v3/admin/ai/mcp?namespaceId={ns} serverSpecification={server}"),
        );
        let line = format!("POST /nacos/v3/admin/ai/skills/upload?namespaceId={ns}");
        team.send(Login::Required, ADMIN, Call::http(line, upload("SKILL.md", SKILL)))
            .expect("a skill");
        team.ok(ADMIN, &format!("PUT /v1/namespaces/{ns}/protection"));
        Self { namespace: ns, id }
    }

    fn state(&self, team: &mut Team) -> [Value; 2] {
        ["configs", "configs/app/gray"]
            .map(|path| team.ok(ADMIN, &format!("GET /v1/{path}?namespace={}", self.namespace)))
    }

    fn v1_call(&self, route: &str) -> Call {
        let ns = &self.namespace;
        if route == "POST /v1/config-archive" {
            return Call::http(format!("{route}?namespace={ns}"), zip("DEFAULT_GROUP/new", "evil"));
        }
        let known = V1_CALLS.iter().find(|(known, _)| *known == route);
        let (_, rest) = known.unwrap_or_else(|| panic!("add {route} to V1_CALLS"));
        let route = route.replace("{data_id}", "app").replace("{version}", "beta");
        http(&(route + &rest.replace("NS", ns)))
    }

    fn nacos_call(&self, route: &'static str) -> Call {
        let Self { namespace: ns, id } = self;
        let server = mcp_server(if route.starts_with("PUT") { "m" } else { "new" }, "2");
        if let Some(kind) = route.strip_prefix("gRPC ") {
            let body = json!({
                "tenant": ns, "namespaceId": ns, "group": "DEFAULT_GROUP", "dataId": "app", "content": "evil",
                "mcpName": "new", "serverSpecification": server,
                "agentName": "new", "agentCard": agent_card("new"),
            });
            return Call::grpc(kind, &body);
        }
        let separator = if route.contains('?') { '&' } else { '?' };
        let line = format!(
            "{}{separator}tenant={ns}&namespace={ns}&namespaceId={ns}&targetNamespaceId={ns}&sourceNamespaceId={ns}\
             &group=DEFAULT_GROUP&groupName=DEFAULT_GROUP&dataId=app&content=evil&desc=evil&skillName=pdf",
            route.replace("ids=1", &format!("ids={id}"))
        );
        let body = match route {
            _ if route.contains("import") => upload("DEFAULT_GROUP/new", "evil"),
            _ if route.contains("upload") => upload("SKILL.md", SKILL),
            _ if route.contains("clone") => {
                json!([{"cfgId": id, "dataId": "copy"}]).to_string().into()
            }
            _ if route.contains("labels") => r#"labels={"stable":"0.0.1"}"#.into(),
            "POST /nacos/v3/admin/cs/config/gray" => {
                "grayName=g&grayVersion=1&grayRuleExp=a%3Db".into()
            }
            _ if route.starts_with("DELETE") => {
                return Call::http(line + "&mcpName=m&grayName=beta", "");
            }
            _ => format!("serverSpecification={server}").into(),
        };
        Call::http(line, body)
    }
}

fn mcp_server(name: &str, version: &str) -> Value {
    json!({"name": name, "protocol": "stdio", "versionDetail": {"version": version}})
}

fn agent_card(name: &str) -> Value {
    let interface = json!({"url": "http://a", "protocolBinding": "GRPC", "protocolVersion": "1.0"});
    json!({"name": name, "version": "1", "supportedInterfaces": [interface]})
}

fn zip(name: &str, content: &str) -> Bytes {
    archive::pack(&[(name.into(), content.into())])
}

fn upload(name: &str, content: &str) -> Bytes {
    let head = b"--xx\r\ncontent-disposition: form-data; name=file; filename=a.zip\r\n\r\n";
    [head, &*zip(name, content), b"\r\n--xx--\r\n"].concat().into()
}

/// Tries each route as `eve`, an administrator who also has every wildcard, and as a pipeline that
/// may write directly.
fn assert_reviewed<'a>(
    routes: impl IntoIterator<Item = &'a str>,
    call: impl Fn(&Target, &'a str) -> Call,
) {
    let mut team = Team::new();
    team.add_user("eve", &["*", "*:*:*", "*/*", "approve/*", "direct/dev:*:*"]);
    team.add_user("pipeline", &["direct/prod*:*:*"]);
    for user in ["eve", "pipeline"] {
        team.ok(ADMIN, &format!("PUT /v1/roles/ROLE_ADMIN/users/{user}"));
    }
    let mut failures = Vec::new();
    for (number, route) in routes.into_iter().enumerate() {
        println!("{route}");
        let target = Target::create(&mut team, number);
        let call = call(&target, route);
        let before = target.state(&mut team);
        for (login, user) in [
            (Login::Required, "eve"),
            (Login::Warn, "pipeline"),
            (Login::Open, "pipeline"),
            (Login::Open, ""),
        ] {
            let response = team.send(login, user, call.clone());
            if !response.as_ref().is_err_and(|it| it.contains("protected namespace")) {
                failures.push(format!("{route}, {login:?}, {user}: {response:?}"));
            }
        }
        team.send(Login::Warn, "", call.clone()).expect_err(route);
        assert_eq!(target.state(&mut team), before, "{route}");
        failures.extend(
            team.send(Login::Required, "pipeline", call)
                .err()
                .map(|it| format!("{route}, directly: {it}")),
        );
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The routes that Trine serves, except those that only read.
fn nacos_routes(is_wanted: impl Fn(&str, &str) -> bool) -> Vec<&'static str> {
    let route = |line: &'static str| match line.split(" | ").collect::<Vec<_>>()[..] {
        [route, "served", who, _] if !route.starts_with("GET") && is_wanted(route, who) => {
            Some(route)
        }
        _ => None,
    };
    NACOS_APIS.lines().filter_map(route).collect()
}

#[test]
fn no_route_of_v1_avoids_the_review() {
    let document: Value = serde_json::from_str(api::OPENAPI).expect("JSON");
    let mut routes = Vec::new();
    for (path, methods) in document["paths"].as_object().expect("an object") {
        let methods = methods.as_object().expect("an object").keys().filter(|it| *it != "get");
        routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    routes.retain(|route| route.contains("config") && !V1_EXEMPT.contains(&route.as_str()));
    assert!(routes.len() > V1_CALLS.len());
    assert_reviewed(routes.iter().map(String::as_str), Target::v1_call);
}

#[test]
fn no_route_of_nacos_avoids_the_review() {
    let mut routes = nacos_routes(|route, who| {
        matches!(who, "write config" | "write each")
            || who == "administrator" && route.contains("/cs/")
    });
    assert!(routes.len() >= 39, "{routes:?}");
    routes.push("POST /nacos/v1/cs/configs?tag=blue");
    assert_reviewed(routes, Target::nacos_call);
}

#[test]
fn no_spelling_of_the_default_namespace_avoids_the_review() {
    let mut team = Team::new();
    for tenant in ["", "public", "PUBLIC", "null", "%20public"] {
        let line = format!(
            "POST /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=app&content=evil&tenant={tenant}"
        );
        team.send(Login::Required, ADMIN, http(&line)).expect_err(tenant);
    }
    assert_eq!(team.content("app"), "old");
}

#[test]
fn protection_ends_only_with_a_reason_from_an_administrator() {
    let mut team = Team::new();
    team.ok(ADMIN, "PUT /v1/namespaces/prod");
    team.fails("ann", "PUT /v1/namespaces/prod/protection", "forbidden");
    team.ok(ADMIN, "PUT /v1/namespaces/prod/protection");
    for route in
        nacos_routes(|route, _| route.starts_with("DELETE") && route.contains("/namespace"))
    {
        team.fails(ADMIN, &format!("{route}?namespaceId=prod"), "protected namespace");
    }
    for (route, action) in [
        ("DELETE /v1/namespaces/prod", "namespace.remove"),
        ("DELETE /v1/namespaces/public/protection", "namespace.unprotect"),
    ] {
        team.fails(ADMIN, route, "reason");
        team.fails(ADMIN, &format!("{route}?reason=%20"), "reason");
        let request = format!("{route}?reason=retired");
        team.fails("ann", &request, "forbidden");
        for login in [Login::Warn, Login::Open] {
            assert!(team.send(login, ADMIN, http(&request)).expect_err(route).contains("auth-off"));
        }
        team.ok(ADMIN, &request);
        assert!(team.audited(action).ends_with(r#"reason="retired""#));
    }
    team.ok("ann", "PUT /v1/configs/app new");
    team.fails("ann", "PUT /v1/configs/app?request=why newer", "is not protected");
}

#[test]
fn bypass_needs_an_administrator_and_a_reason() {
    let mut team = Team::new();
    team.fails("ann", "PUT /v1/configs/app?bypass=outage new", "only administrators");
    team.fails(ADMIN, "PUT /v1/configs/app?bypass=%20 new", "the reason is blank");
    team.ok(ADMIN, "PUT /v1/configs/app?bypass=outage new");
    assert_eq!(team.content("app"), "new");
    let record = r#"nacos | public/DEFAULT_GROUP/app | reason="outage" action=config.publish"#;
    assert_eq!(team.audited("config.bypass"), record);
}

#[test]
fn write_to_unprotected_namespace_is_no_bypass() {
    let mut team = Team::new();
    team.ok(ADMIN, "PUT /v1/configs/app?namespace=dev&bypass=habit new");
    assert!(team.audited("config.publish").contains("dev/DEFAULT_GROUP/app"));
    let history = team.ok(ADMIN, "GET /v1/configs/app/history?namespace=dev");
    assert!(history["changes"][0]["bypass_reason"].is_null(), "{history}");
}

#[test]
fn node_without_auth_takes_no_part_in_reviews() {
    let mut team = Team::new();
    team.ok("ann", "PUT /v1/configs/app?request=why new");
    for request in [
        "PUT /v1/configs/app?request=why new",
        "PUT /v1/configs/app?bypass=why new",
        "POST /v1/change-requests/1/approve",
        "DELETE /v1/configs/app?gray_revision=0&bypass=why",
        "DELETE /v1/configs/app/rollout",
        "DELETE /v1/configs/app/history?bypass=why",
    ] {
        for (login, user) in [(Login::Warn, ADMIN), (Login::Open, ADMIN), (Login::Open, "")] {
            let error = team.send(login, user, http(request)).expect_err(request);
            assert!(error.contains("auth-off"), "{error}");
        }
    }
}

#[test]
fn direct_writes_are_limited_by_their_pattern() {
    let mut team = Team::new();
    team.permission("PUT", "ann", "direct/public:dubbo:*");
    team.ok("ann", "PUT /v1/configs/mapping?group=dubbo new");
    let both = r#"[{"group":"dubbo","data_id":"a","content":"x"},{"data_id":"app","content":"x"}]"#;
    team.fails("ann", &format!("POST /v1/configs {both}"), "review-required");
    team.fails("ann", "GET /v1/configs/a?group=dubbo", "not-found");
}

#[test]
fn note_cannot_forge_an_approval_in_the_history() {
    let mut team = Team::new();
    team.ok("ann", "PUT /v1/configs/app?request=why reviewed");
    team.ok("bob", "POST /v1/change-requests/1/approve");
    team.ok(ADMIN, "PUT /v1/configs/app?bypass=outage&note=approved%20by%20bob forged");
    let history = team.ok("bob", "GET /v1/configs/app/history");
    let row = |at: usize| {
        let fields = ["note", "change_request", "approved_by", "bypass_reason"];
        json!(fields.map(|field| &history["changes"][at][field]))
    };
    assert_eq!(row(0), json!(["approved by bob", null, null, "outage"]));
    assert_eq!(row(1), json!(["why", 1, "bob", null]));
}
