//! MCP servers and skills. The test driver applies each write to the views, because operations read
//! what earlier ones wrote.

mod a2a;

use super::*;
use crate::routes::grpc;
use serde_json::{Value, json};

const MCP: &str = "/nacos/v3/admin/ai/mcp";
const SKILLS: &str = "/nacos/v3/admin/ai/skills";
const DIRECT: &str =
    r#"endpointSpecification={"type":"DIRECT","data":{"address":"10.0.0.5","port":80}}"#;

struct Driver {
    test: TestSession,
    /// Header with the token of the caller.
    login: String,
}

impl Driver {
    fn new(login: Login) -> Self {
        let mut test = TestSession::new(login);
        test.command("setup");
        Self { test, login: String::new() }
    }

    /// The caller is a user without permissions.
    fn logged_in() -> Self {
        let mut driver = Self::new(Login::Required);
        driver.test.views.user("u", "r");
        let token = driver.test.views.access.issue("u", BEGIN.unix_ms, Duration::from_secs(60), "");
        driver.login = format!("@accessToken={} ", token.unwrap());
        driver
    }

    fn permit(&mut self, resource: &str) {
        let permission = access::Permission { resource: resource.into(), action: "rw".into() };
        self.test.views.access.permissions.entry("r".into()).or_default().insert(permission);
    }

    /// Answers all requests of the session, and returns its responses.
    fn settle(&mut self) -> Vec<Output> {
        let mut responses = Vec::new();
        while let Some(output) = self.test.poll() {
            match output {
                Output::Request { id, request, .. } => {
                    let reply = self.apply(request);
                    self.test.step(SessionEvent::Reply { id, reply });
                }
                Output::Http { .. } | Output::Unary { .. } => responses.push(output),
                _ => {}
            }
        }
        responses
    }

    fn apply(&mut self, request: edge::Request) -> edge::Reply {
        use ::naming::Request::*;
        match request {
            edge::Request::Host(edge::HostRequest::Inspect(zip)) => {
                edge::Reply::Host(edge::HostReply::Inspected(Archive::inspect(zip)))
            }
            edge::Request::Config(config::Request::Write(write)) => {
                let config::Action::Publish(changes) = write.action else { panic!("no publish") };
                self.publish(changes)
            }
            edge::Request::Naming(
                Register { service, instance, .. } | RegisterPersistent { service, instance },
            ) => self.edit(service, |instances| instances.push(instance.into())),
            edge::Request::Naming(
                Deregister { service, ip, .. } | DeregisterPersistent { service, ip, .. },
            ) => self.edit(service, |instances| instances.retain(|it| it.ip != ip)),
            edge::Request::Naming(RegisterBatch { service, instances: batch, .. }) => {
                self.edit(service, |all| *all = batch.into_iter().map(Arc::new).collect())
            }
            edge::Request::Naming(RemoveService { service }) => {
                assert!(self.test.views.services.remove(&service).unwrap().instances.is_empty());
                parse_reply("done")
            }
            other => panic!("{other:?}"),
        }
    }

    fn publish(&mut self, changes: Vec<config::StampedChange>) -> edge::Reply {
        let configs = &mut self.test.views.configs;
        let md5 = |key| configs.get(key).map_or("".into(), |entry| entry.md5.clone());
        if changes.iter().any(|it| it.cas_md5.as_ref().is_some_and(|cas| *cas != md5(&it.key))) {
            return parse_reply("conflicts");
        }
        for config::StampedChange { key, to, .. } in changes {
            configs.remove(&key);
            if let Some(config::StampedContent { content, md5, .. }) = to {
                let entry = entry(&format!("{key} {md5} json {content}"));
                configs.insert(key, entry.into());
            }
        }
        parse_reply("published")
    }

    fn edit(&mut self, key: ServiceKey, edit: impl FnOnce(&mut Vec<Arc<Instance>>)) -> edge::Reply {
        let services = &mut self.test.views.services;
        let mut instances =
            services.get(&key).map_or(Vec::new(), |view| view.instances.iter().cloned().collect());
        edit(&mut instances);
        let view = ServiceView {
            key: key.clone(),
            instances: instances.into_iter().collect(),
            ..service("s@1")
        };
        services.insert(key, view.into());
        parse_reply("done")
    }

    fn send(&mut self, request: http::Request<Bytes>) -> http::Response<Bytes> {
        let call = self.test.next_call();
        self.test.step(Input::Http { call, forwarded: None, request });
        let Some(Output::Http { response, .. }) = self.settle().pop() else {
            panic!("no response")
        };
        response
    }

    /// Sends `METHOD TARGET [| body]`. Returns the status and the JSON of the response.
    fn http(&mut self, text: &str) -> (u16, Value) {
        let response = self.send(request(text));
        (response.status().as_u16(), serde_json::from_slice(response.body()).unwrap())
    }

    /// Like `http`, for a request that must succeed. Returns the field `data` of the JSON response.
    fn data(&mut self, text: &str) -> Value {
        let (status, mut body) = self.http(text);
        assert_eq!((status, &body["code"]), (200, &json!(0)), "{text}: {body}");
        body["data"].take()
    }

    /// Status and code of a response.
    fn codes(&mut self, text: &str) -> (u16, Value) {
        let (status, mut body) = self.http(text);
        (status, body["code"].take())
    }

    fn grpc(&mut self, kind: &str, body: &Value) -> Value {
        self.test.command(&format!("unary {kind} {}{body}", self.login));
        let Some(Output::Unary { payload, .. }) = self.settle().pop() else {
            panic!("no response")
        };
        serde_json::from_slice(grpc::body(&payload)).unwrap()
    }

    fn release(&mut self, version: &str) -> Value {
        let server =
            json!({"name": "a/b", "protocol": "mcp-sse", "versionDetail": {"version": version}});
        self.grpc("ReleaseMcpServerRequest", &json!({"serverSpecification": server}))
    }

    fn endpoint(&mut self, kind: &str) -> Value {
        let body = json!({"mcpName": "a/b", "address": "10.0.0.7", "port": 81, "type": kind});
        self.grpc("McpServerEndpointRequest", &body)
    }

    fn upload(&mut self, query: &str, files: &[(&str, &str)]) -> (u16, String) {
        let files: Vec<_> = files.iter().map(|&(name, text)| (name.into(), text.into())).collect();
        let head = b"--xx\r\ncontent-disposition: form-data; name=file; filename=a.zip\r\n\r\n";
        let body = [head, &*archive::pack_densely(&files), b"\r\n--xx--\r\n"].concat();
        let request = http::Request::post(format!("{SKILLS}/upload?{query}"))
            .header("content-type", "multipart/form-data; boundary=xx");
        let response = self.send(request.body(body.into()).unwrap());
        (response.status().as_u16(), String::from_utf8_lossy(response.body()).into_owned())
    }

    fn configs(&self) -> Vec<String> {
        self.test.views.configs.keys().map(|key| format!("{}/{}", key.group, key.data_id)).collect()
    }

    fn instances(&self) -> Vec<String> {
        let of = |view: &ServiceView| {
            let name = view.key.grouped_name();
            view.instances.iter().map(|it| format!("{name} {}", it.ip)).collect::<Vec<_>>()
        };
        self.test.views.services.values().flat_map(|view| of(view)).collect()
    }
}

/// Parameters for a remote server with a direct endpoint.
fn server(name: &str, version: &str) -> String {
    let server = json!({
        "name": name, "version": version, "protocol": "mcp-sse", "description": version,
        "remoteServerConfig": {"exportPath": "/sse"},
    });
    format!("serverSpecification={server}&{DIRECT}")
}

#[test]
fn mcp_versions_are_created_updated_and_removed() {
    for mcp in [MCP, "/nacos/v3/console/ai/mcp"] {
        let mut driver = Driver::new(Login::Open);
        assert_eq!(
            driver.codes(&format!("PUT {mcp} | {}", server("m", "1"))),
            (404, json!(50_000))
        );
        let tools = r#"toolSpecification={"tools":[{"name":"t"}]}"#;
        let create = format!("POST {mcp} | {}&{tools}", server("m", "1"));
        let id = "6f8f5771-5090-3a26-8245-3988d9a1501b";
        assert_eq!(driver.data(&create), id);
        let stored = [
            format!("mcp-server/{id}-1-mcp-server.json"),
            format!("mcp-server-versions/{id}-mcp-versions.json"),
            format!("mcp-tools/{id}-1-mcp-tools.json"),
        ];
        assert_eq!(driver.configs(), stored);
        assert_eq!(driver.instances(), ["mcp-endpoints@@m::1 10.0.0.5"]);
        assert_eq!(driver.codes(&create), (409, json!(50_002)));

        driver.data(&format!("PUT {mcp} | {}", server("m", "2")));
        driver.data(&format!("PUT {mcp}?latest=false | {}", server("m", "3")));
        assert_eq!(driver.data(&format!("GET {mcp}?mcpId={id}"))["version"], "2");
        let first = driver.data(&format!("GET {mcp}?mcpName=m&version=1"));
        assert_eq!(first["toolSpec"], json!({"tools": [{"name": "t"}]}));
        let backends = json!([{"address": "10.0.0.5", "port": 80, "path": "/sse"}]);
        assert_eq!(first["backendEndpoints"], backends);
        assert_eq!(first["versionDetail"]["is_latest"], false);
        let moved = server("m", "1").replace("10.0.0.5", "10.0.0.6");
        driver.data(&format!("PUT {mcp}?latest=false&overrideExisting=true | {moved}"));
        assert_eq!(
            driver.instances()[..2],
            ["mcp-endpoints@@m::1 10.0.0.6", "mcp-endpoints@@m::2 10.0.0.5"]
        );

        driver.data(&format!("DELETE {mcp}?mcpName=m&version=2"));
        assert_eq!(driver.codes(&format!("GET {mcp}?mcpName=m&version=2")), (404, json!(50_001)));
        let list = driver.data(&format!("GET {mcp}/list?search=blur&mcpName=m"));
        assert_eq!(list["pageItems"][0]["description"], "3");
        assert_eq!(driver.data(&format!("GET {mcp}/list?mcpName=x"))["totalCount"], 0);
        driver.data(&format!("DELETE {mcp}?mcpName=m"));
        assert_eq!((driver.configs(), driver.instances()), (vec![], vec![]));
        assert!(driver.test.views.services.is_empty());
    }
}

/// Two concurrent requests change the same MCP server. Both read the old state before the first
/// write is applied.
#[test]
fn concurrent_mcp_changes_are_serialized() {
    let mut driver = Driver::new(Login::Open);
    for (verb, versions, expected) in
        [("POST", ["1", "2"], [200, 409]), ("PUT", ["3", "4"], [200, 200])]
    {
        for version in versions {
            driver.test.command(&format!("http {verb} {MCP} | {}", server("m", version)));
        }
        let responses = driver.settle().into_iter().map(|output| format_output(&output));
        let mut statuses: Vec<u16> =
            responses.map(|text| text.split(' ').nth(2).unwrap().parse().unwrap()).collect();
        statuses.sort_unstable();
        assert_eq!(statuses, expected);
    }
    let versions = driver.data(&format!("GET {MCP}?mcpName=m"))["allVersions"].take();
    let versions: Vec<_> = versions.as_array().unwrap().iter().map(|it| &it["version"]).collect();
    assert_eq!(versions, ["1", "3", "4"]);
    assert_eq!(driver.instances().len(), 3);
}

#[test]
fn mcp_server_migrated_from_nacos_is_found_by_name() {
    let mut driver = Driver::new(Login::Open);
    let index = r#"{"id":"x","name":"m","versionDetails":[{"version":"1"}]}"#;
    driver
        .test
        .command(&format!("config public/mcp-server-versions/x-mcp-versions.json 1 json {index}"));
    driver
        .test
        .command(r#"config public/mcp-server/x-1-mcp-server.json 1 json {"id":"x","name":"m"}"#);
    assert_eq!(driver.data(&format!("GET {MCP}?mcpName=m"))["id"], "x");
    assert_eq!(driver.codes(&format!("POST {MCP} | {}", server("m", "2"))), (409, json!(50_002)));
}

/// The MCP API refuses an oversized MCP server, but the config API can still store one. Other
/// servers must still be listed.
#[test]
fn oversized_mcp_server_is_refused_and_hides_no_other() {
    let mut driver = Driver::new(Login::Open);
    driver.data(&format!("POST {MCP} | {}", server("good", "1")));
    let service =
        json!({"namespaceId": "public", "groupName": "mcp-endpoints", "serviceName": "good::1"});
    let fronts = vec![json!({}); 5_000];
    let remote = json!({"exportPath": "a".repeat(70_000), "serviceRef": service, "frontEndpointConfigList": fronts});
    let fan =
        json!({"name": "fan", "version": "1", "protocol": "mcp-sse", "remoteServerConfig": remote});
    assert_eq!(driver.codes(&format!("POST {MCP} | serverSpecification={fan}&{DIRECT}")).0, 400);
    for (id, versions) in [("fan", 1), ("many", 2_000)] {
        let index = json!({"id": id, "name": id, "versionDetails": vec![json!({"version": "1"}); versions]});
        driver.test.command(&format!(
            "config public/mcp-server-versions/{id}-mcp-versions.json 1 json {index}"
        ));
        driver
            .test
            .command(&format!("config public/mcp-server/{id}-1-mcp-server.json 1 json {fan}"));
        assert_ne!(driver.codes(&format!("GET {MCP}?mcpId={id}")).0, 200, "{id}");
    }
    let (status, page) = driver.http("GET /nacos/v0/servers");
    assert_eq!((status, &page["metadata"]["count"]), (200, &json!(1)));
}

#[test]
fn invalid_mcp_server_changes_nothing() {
    let mut driver = Driver::new(Login::Open);
    for body in [
        server("m", "a/b"),
        server("m", "latest"),
        server("", "1"),
        server("m", "1").replace(DIRECT, "endpointSpecification={}"),
        server("m", "1").replace("DIRECT", "OTHER"),
        server("m", "1").replace(":80", ":65536"),
        server("m", "1").replace(DIRECT, ""),
        server("m", "1").replace("description", "id"),
        server("m", "1") + "&toolSpecification=[]",
    ] {
        assert_eq!(driver.send(request(&format!("POST {MCP} | {body}"))).status(), 400, "{body}");
    }
    assert_eq!((driver.configs(), driver.instances()), (vec![], vec![]));
}

#[test]
fn released_mcp_server_gets_endpoints_of_connection() {
    let mut driver = Driver::new(Login::Open);
    assert_eq!(driver.endpoint("registerEndpoint")["errorCode"], 404);
    let id = driver.release("1")["mcpId"].take();
    assert_eq!(driver.endpoint("registerEndpoint")["type"], "registerEndpoint");
    let found = driver.grpc("QueryMcpServerRequest", &json!({"mcpName": "a/b"}));
    let found = &found["mcpServerDetailInfo"];
    assert_eq!(found["backendEndpoints"], json!([{"address": "10.0.0.7", "port": 81}]));
    let over_http = driver.data("GET /nacos/v3/client/ai/mcp?mcpName=a/b");
    for field in ["id", "versionDetail", "allVersions", "protocol", "backendEndpoints"] {
        assert_eq!(over_http[field], found[field], "{field}");
    }

    // Creates version 2. The endpoint that was registered for version 1 can still be deregistered.
    assert_eq!(driver.data(&format!("POST /nacos/v3/client/ai/mcp | {}", server("a/b", "2"))), id);
    assert_eq!(driver.endpoint("deregisterEndpoint")["type"], "deregisterEndpoint");
    assert_eq!(driver.instances(), ["mcp-endpoints@@a/b::2 10.0.0.5"]);
}

#[test]
fn mcp_release_can_be_repeated_with_same_content() {
    let mut driver = Driver::new(Login::Open);
    let release = format!("POST /nacos/v3/client/ai/mcp | {}", server("m", "1"));
    let with_tools = format!(r#"{release}&toolSpecification={{"tools":[]}}"#);
    // Both replicas read the state before the first write is applied.
    for address in ["10.0.0.5", "10.0.0.6"] {
        driver.test.command(&format!("http {}", with_tools.replace("10.0.0.5", address)));
    }
    let responses = driver.settle();
    let is_ok = |output| format_output(output).contains(" 200 ");
    assert_eq!(responses.iter().map(is_ok).collect::<Vec<_>>(), [true, true]);
    assert_eq!(driver.instances().len(), 2);

    driver.data(&format!("PUT {MCP} | {}", server("m", "2")));
    let before = driver.test.views.configs.clone();
    driver.test.command("wait 1000");
    driver.data(&with_tools);
    let instances = driver.instances();
    for other in [release, with_tools.replace("[]", "[{}]"), with_tools.replace("/sse", "/other")] {
        assert_eq!(driver.codes(&other), (409, json!(50_002)), "{other}");
    }
    assert_eq!((&driver.test.views.configs, driver.instances()), (&before, instances));
}

#[test]
fn mcp_rights_are_those_of_configs_and_services() {
    let mut driver = Driver::logged_in();
    driver.permit("public:mcp-server-versions:config/*");
    assert_eq!(driver.release("1")["errorCode"], 403);
    driver.permit("public:mcp-server:config/*");
    assert_eq!(driver.release("1")["errorCode"], 0);
    let query = json!({"mcpName": "a/b"});
    assert_eq!(driver.grpc("QueryMcpServerRequest", &query)["errorCode"], 403);
    assert_eq!(driver.endpoint("registerEndpoint")["errorCode"], 403);
    driver.permit("public:mcp-endpoints:naming/*");
    assert_eq!(driver.grpc("QueryMcpServerRequest", &query)["errorCode"], 0);
    assert_eq!(driver.endpoint("registerEndpoint")["errorCode"], 0);
}

#[test]
fn mcp_registry_api_pages_servers_and_versions() {
    let mut driver = Driver::new(Login::Open);
    for (verb, name, version) in [("POST", "a/b", "1"), ("PUT", "a/b", "2"), ("POST", "c", "1")] {
        driver.data(&format!("{verb} {MCP} | {}", server(name, version)));
    }
    let mut get = |target: &str| driver.http(&format!("GET /nacos/v0/servers{target}"));
    let (_, first) = get("?limit=1");
    let cursor = first["metadata"]["nextCursor"].as_str().unwrap();
    let (_, second) = get(&format!("?limit=1&cursor={cursor}"));
    assert_eq!(second["metadata"], json!({"count": 1}));
    assert_ne!(first["servers"], second["servers"]);
    assert_eq!(get("?search=a/").1["metadata"]["count"], 1);
    assert_eq!(get("?version=1").1["metadata"]["count"], 2);
    assert_eq!(get("?version=2").1["metadata"]["count"], 1);
    assert_eq!(get("?updated_since=1970-01-01T00:00:00Z").1["metadata"]["count"], 2);
    assert_eq!(get("?updated_since=2999-01-01T00:00:00Z").1["metadata"]["count"], 0);
    assert_eq!(get("/a%2Fb/versions").1["metadata"]["count"], 2);
    let (_, latest) = get("/a%2Fb/versions/latest");
    assert_eq!(latest["server"]["version"], "2");
    assert_eq!(
        latest["server"]["remotes"],
        json!([{"type": "sse", "url": "http://10.0.0.5:80/sse"}])
    );
    assert_eq!(get("/c/versions/2"), (404, json!({"error": "Server not found"})));
    assert_eq!(driver.send(request("GET /nacos/v0/servers?updated_since=yesterday")).status(), 400);
}

#[test]
fn mcp_registry_api_omits_disabled_servers() {
    let mut driver = Driver::new(Login::Open);
    let disabled = r#"serverSpecification={"name":"a","version":"1","enabled":false}"#;
    driver.data(&format!("POST {MCP} | {disabled}"));
    for path in ["", "/a/versions"] {
        assert_eq!(driver.http(&format!("GET /nacos/v0/servers{path}")).1["servers"], json!([]));
    }
    assert_eq!(driver.http("GET /nacos/v0/servers/a/versions/1").0, 404);
}

// The address must be a plain host, because clients build URLs from it.
#[test]
fn mcp_endpoint_must_be_a_host() {
    let mut driver = Driver::new(Login::Open);
    let form = server("a", "1").replace("10.0.0.5", "a@evil/x");
    assert_eq!(driver.http(&format!("POST {MCP} | {form}")).0, 400);
}

#[test]
fn other_ai_kinds_are_refused_with_reason() {
    let mut driver = Driver::new(Login::Open);
    let expected =
        json!({"radV1": false, "mcp": true, "skill": true, "prompt": false, "agentSpec": false});
    assert_eq!(driver.data("GET /nacos/v3/client/ai/capabilities")["capabilities"], expected);
    let (status, body) = driver.http("GET /nacos/v3/client/ai/prompt?promptKey=p");
    let refusal = driver.grpc("QueryPromptRequest", &json!({}));
    assert_eq!((status, &refusal["errorCode"]), (501, &json!(501)));
    for message in [&body["message"], &refusal["message"]] {
        assert!(message.as_str().unwrap().contains("but no prompts"), "{message}");
    }
    assert_eq!(
        driver.grpc("ReleaseMcpServerRequest", &json!({"createDraft": true}))["errorCode"],
        501
    );
    assert_eq!(driver.grpc("AiResourceChangeClusterRequest", &json!({}))["errorCode"], 502);
}

const MANIFEST: &str = "---\nname: pdf\ndescription: >\n  Reads\n  files\n---\ntext";

#[test]
fn skill_versions_are_downloaded_by_label() {
    let mut driver = Driver::new(Login::Open);
    assert_eq!(driver.upload("", &[("pdf/SKILL.md", MANIFEST), ("pdf/a", "1")]).0, 200);
    assert_eq!(driver.upload("", &[("SKILL.md", MANIFEST), ("a", "2")]).0, 200);
    assert_eq!(driver.upload("targetVersion=0.0.2", &[("SKILL.md", MANIFEST)]).0, 409);
    let labels = format!("PUT {SKILLS}/labels?skillName=pdf | labels=");
    assert_eq!(driver.codes(&format!(r#"{labels}{{"stable":"9"}}"#)), (404, json!(20_004)));
    driver.data(&format!(r#"{labels}{{"stable":"0.0.1"}}"#));
    let listed = driver.data(&format!("GET {SKILLS}/list?skillName=d"))["pageItems"][0].take();
    assert_eq!(listed["description"], "Reads files");
    assert_eq!((&listed["enable"], &listed["onlineCnt"]), (&json!(true), &json!(2)));
    assert_eq!(listed["versions"][0]["status"], "online");
    assert_eq!(listed["labels"], json!({"latest": "0.0.2", "stable": "0.0.1"}));

    let client = "GET /nacos/v3/client/ai/skills?name=pdf";
    let admin = format!("GET {SKILLS}/version/download?skillName=pdf&version=0.0.1");
    let stable = driver.send(request(&format!("{client}&label=stable")));
    assert_eq!(stable.headers()["x-nacos-skill-resolved-version"], "0.0.1");
    assert_eq!(Archive::inspect(stable.body().clone()).unwrap().content(1).unwrap(), "1");
    assert_eq!(driver.send(request(&admin)).body(), stable.body());
    let md5 = stable.headers()["x-nacos-skill-md5"].to_str().unwrap();
    assert_eq!(driver.send(request(&format!("{client}&label=stable&md5={md5}"))).status(), 304);
    assert_eq!(driver.send(request(&format!("{client}&md5={md5}"))).status(), 200);

    driver.data(&format!("DELETE {SKILLS}?skillName=pdf&version=0.0.2"));
    assert_eq!(driver.data(&format!("GET {SKILLS}?skillName=pdf"))["labels"]["latest"], "0.0.1");
    driver.data(&format!("DELETE {SKILLS}?skillName=pdf"));
    assert_eq!(driver.codes(client), (404, json!(20_004)));
    assert_eq!(driver.configs(), [""; 0]);
}

// Each skill needs its own folder, because the official command-line tool unpacks all downloads
// into the same directory.
#[test]
fn downloaded_skill_is_in_folder_of_its_name() {
    let mut driver = Driver::new(Login::Open);
    for folder in ["", "pdf/", "pdf-main/"] {
        let (manifest, script) = (format!("{folder}SKILL.md"), format!("{folder}bin/run"));
        let files = [(&*manifest, MANIFEST), ("__MACOSX/._run", "x"), (&*script, "exit")];
        assert_eq!(driver.upload("", &files).0, 200);
        let zip = driver.send(request("GET /nacos/v3/client/ai/skills?name=pdf")).into_body();
        let archive = Archive::inspect(zip).unwrap();
        let names: Vec<&str> = archive.names().map(|name| &**name).collect();
        assert_eq!(names, ["pdf/SKILL.md", "pdf/bin/run"], "from {folder:?}");
        assert_eq!(archive.content(1).unwrap(), "exit");
    }
}

#[test]
fn unsafe_skill_is_refused() {
    let mut driver = Driver::new(Login::Open);
    let bomb = "0".repeat(1 << 20);
    let long: String = (0..200_000).map(|number| format!("{number}\n")).collect();
    for (files, reason) in [
        (&[("SKILL.md", MANIFEST), ("bomb", &bomb)][..], "per compressed byte"),
        (&[("SKILL.md", MANIFEST), ("../a", "x")], "leads out of the archive"),
        (&[("SKILL.md", MANIFEST), ("a\nb", "x")], "control characters"),
        (&[("pdf/SKILL.md", MANIFEST), ("other/SKILL.md", "x")], "outside of the folder"),
        (&[("SKILL.md", MANIFEST), ("skill.md", "x")], "only in letter case"),
        (&[("SKILL.md", MANIFEST), ("SKILL.md/x", "x")], "also a folder"),
        (&[("SKILL.md", MANIFEST), (".. /x", "x")], "a space or a dot"),
        (&[("SKILL.md", MANIFEST), (".Git/hooks/post-checkout", "x")], "belongs to `.git`"),
        (&[("SKILL.md", MANIFEST), ("git~1/hooks/x", "x")], "belongs to `.git`"),
        (&[("SKILL.md", MANIFEST), (".git::$INDEX_ALLOCATION/x", "x")], "has a colon"),
        (&[("SKILL.md", MANIFEST), ("\u{fffd}E4.md", "x")], "not UTF-8"),
        (&[("SKILL.md", "---\nname: pdf.\n---")], "a space or a dot"),
        (&[("__MACOSX/SKILL.md", MANIFEST)], "no SKILL.md"),
        (&[("a/b/SKILL.md", MANIFEST)], "no SKILL.md"),
        (&[("SKILL.md", &long)], "more than 1 MiB"),
        (&[("SKILL.md", "---\nname: ..\n---")], "name of the skill is illegal"),
        (&[("SKILL.md", "name: pdf")], "has no name"),
        (&[("SKILL.md", "---\nname: ../x\n---")], "name of the skill is illegal"),
    ] {
        let (status, body) = driver.upload("", files);
        assert!(status == 400 && body.contains(reason), "{reason}: {status} {body}");
    }
    assert_eq!(driver.configs(), [""; 0]);
}

/// `nacos-mcp-router` reads a server, and sends all of it back with the tools that it has found.
#[test]
fn queried_mcp_server_can_be_sent_back() {
    let mut driver = Driver::new(Login::Open);
    let parts = r#"serverSpecification={"version":"1"}&toolSpecification={"tools":[]}"#;
    driver.data(&format!("POST {MCP} | mcpName=m&{parts}"));
    let query = format!("GET {MCP}?mcpName=m");
    let detail = driver.data(&query);
    for field in ["description", "remoteServerConfig"] {
        assert_eq!(detail.get(field), Some(&Value::Null), "{field}");
    }
    driver.data(&format!("PUT {MCP} | serverSpecification={detail}&endpointSpecification={{}}"));
    assert_eq!(driver.data(&query).get("toolSpec"), None, "the update had no tools");
}

#[test]
fn mcp_server_can_have_any_protocol() {
    let mut driver = Driver::new(Login::Open);
    driver.data(&format!("POST {MCP} | {}", server("m", "1").replace("mcp-sse", "sse")));
    assert_eq!(driver.data(&format!("GET {MCP}?mcpName=m"))["protocol"], "sse");
    assert_eq!(driver.instances(), ["mcp-endpoints@@m::1 10.0.0.5"]);
}
