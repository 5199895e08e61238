//! Compares the list of all Nacos APIs (`apis.txt`) with the router, the tests and the
//! documentation.

use super::*;
use crate::{Metric, operation::Guard, routes::route, wire::form::Form};
use crate::{routes::grpc, wire::request_json};
use access::{Action, Resource};
use std::{collections::BTreeSet, path::Path};

/// Query parameters that are valid for every HTTP operation.
const SAMPLE: &str = "serviceName=G%40%40s&groupName=G&protectThreshold=0.1&ip=1.1.1.1&port=1&dataId=a&group=G&content=x&pageNo=1&pageSize=9&username=u&password=password2\
    &newPassword=password2&role=r&resource=*&action=rw&customNamespaceId=n1&namespaceId=n1&namespaceName=n&namespace=n1\
    &namespaceShowName=n&nid=1&id=1&healthy=true&instances=%5B%5D&metadata=a%3Db&Listening-Configs=a%02G%021%01\
    &tenant=n1&clusterName=c&beat=&key=a%40%40b&clientId=c&entry=pushEnabled&value=true&checkPort=1&useInstancePort4Check=true\
    &healthChecker=%7B%22type%22%3A%22NONE%22%7D&count=1&connectionId=c&targetNamespaceId=n1\
    &grayName=g&grayVersion=1&grayRuleExp=a%3Db&pluginType=t&pluginName=p&mcpName=m&skillName=k&name=k&labels=%7B%7D\
    &serverSpecification=%7B%22name%22%3A%22m%22%2C%22version%22%3A%221%22%7D";

/// JSON body that is valid for every gRPC request type.
const BODY: &str = r#"{"serviceName":"s","groupName":"G","namespace":"n1","type":"registerInstance","instance":{"ip":"1.1.1.1","port":1},
    "instances":[{"ip":"1.1.1.1","port":1}],"dataId":"a","group":"G","tenant":"n1","content":"x","pageNo":1,"pageSize":9,
    "groupKeyPattern":"n1>>G>>a","watchType":"WATCH","subscribe":true,
    "mcpName":"m","address":"1.1.1.1","port":1,"serverSpecification":{"name":"m","version":"1"},
    "agentName":"a","endpoint":{"address":"a","port":1,"version":"1"},
    "endpoints":[{"address":"a","port":1,"version":"1"}],
    "agentCard":{"name":"a","version":"1","url":"u","preferredTransport":"t","protocolVersion":"1"},
    "lockInstance":{"key":"a","lockType":"NACOS_LOCK"},"lockOperationEnum":"RELEASE",
    "configListenContexts":[{"dataId":"a","group":"G","tenant":"n1","md5":""}]}"#;

#[derive(Debug)]
struct Line {
    /// An HTTP verb, or `gRPC`.
    verb: String,
    target: String,
    status: String,
    permitted_users: String,
    test: String,
}

fn list() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("apis.txt")
}

fn lines() -> Vec<Line> {
    let text = std::fs::read_to_string(list()).unwrap();
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|line| {
            let columns: Vec<&str> = line.split('|').map(str::trim).collect();
            let [api, status, permitted_users, test] = columns[..] else {
                panic!("four columns: {line}")
            };
            let (verb, target) = api.split_once(' ').expect("a verb and a path");
            let [verb, target, status, permitted_users, test] =
                [verb, target.trim(), status, permitted_users, test].map(str::to_owned);
            Line { verb, target, status, permitted_users, test }
        })
        .collect()
}

fn path_of(target: &str) -> &str {
    target.split('?').next().unwrap()
}

/// Describes who may call an operation with this guard, in the wording of `apis.txt`.
fn permitted_users(guard: &Guard) -> String {
    let (Some(action), resources) = (guard.right().action(), guard.right().resources()) else {
        return "anyone".into();
    };
    let action = match action {
        Action::Read => "read",
        Action::Write => "write",
    };
    if resources.contains(&Resource::Accounts) {
        return "administrator".into();
    }
    match resources.first() {
        None => format!("{action} each"),
        Some(Resource::Service { .. }) => format!("{action} service"),
        Some(Resource::Config { .. }) => format!("{action} config"),
        Some(Resource::Lock(_)) => format!("{action} lock"),
        Some(Resource::Namespaces | Resource::Server) if action == "read" => "any user".into(),
        Some(Resource::Password(_)) => "oneself".into(),
        Some(Resource::Namespaces | Resource::Server | Resource::Accounts | Resource::Backup) => {
            "administrator".into()
        }
    }
}

/// Returns the columns "status" and "permitted users" of an `apis.txt` line, as the router
/// determines them.
fn routed(line: &Line) -> (String, String) {
    if line.verb == "gRPC" {
        return routed_grpc(&line.target);
    }
    let query = line.target.split_once('?').map_or(String::new(), |(_, query)| format!("{query}&"));
    let path = path_of(&line.target);
    let request = http::Request::builder()
        .method(line.verb.as_str())
        .uri(format!("{path}?{query}{SAMPLE}"))
        .body(Bytes::from_static(b"[]"))
        .unwrap();
    let form = Form::read(&request).unwrap();
    match route(request.method(), path, &form) {
        Ok(operation) => ("served".into(), permitted_users(&operation.guard)),
        Err(error) if error.status == http::StatusCode::NOT_IMPLEMENTED => {
            let known = http_api().any(|(verb, known, _)| verb == line.verb && known == path);
            (if known { "refused" } else { "later" }.into(), "–".into())
        }
        Err(error) => (format!("{}: {}", error.status, error.text), "–".into()),
    }
}

fn body_of(kind: &str) -> String {
    let body = BODY.replace('\n', " ");
    match kind {
        "BatchInstanceRequest" => body.replace("registerInst", "batchRegisterInst"),
        "McpServerEndpointRequest" | "AgentEndpointRequest" => {
            body.replace("registerInstance", "registerEndpoint")
        }
        _ => body,
    }
}

fn routed_grpc(kind: &str) -> (String, String) {
    if ["ServerCheckRequest", "ConnectionSetupRequest"].contains(&kind) {
        assert!(grpc_api().any(|served| served == kind));
        return ("served".into(), "anyone".into());
    }
    let request = payload(&format!("{kind} {}", body_of(kind)));
    match grpc::route(kind, &mut request_json::RequestJson::of(&request), true) {
        Ok(parsed) => match parsed.operation {
            Ok(operation) => ("served".into(), permitted_users(&operation.guard)),
            Err(error) if error.grpc_code == 501 => ("refused".into(), "–".into()),
            Err(error) => (format!("{}", error.text), "–".into()),
        },
        Err(error) if error.grpc_code == 302 => ("later".into(), "–".into()),
        Err(error) if error.grpc_code == 502 => ("refused".into(), "–".into()),
        Err(error) => (format!("{}", error.text), "–".into()),
    }
}

#[test]
fn api_list_matches_router() {
    let lines = lines();
    let mut wrong = String::new();
    for line in &lines {
        let (status, permitted_users) = routed(line);
        if (&status, &permitted_users) != (&line.status, &line.permitted_users) {
            writeln!(
                wrong,
                "{} {} | {status} | {permitted_users} | {}",
                line.verb, line.target, line.test
            )
            .unwrap();
        }
    }
    let listed: BTreeSet<(&str, &str)> =
        lines.iter().map(|line| (&*line.verb, path_of(&line.target))).collect();
    for (verb, path, _) in http_api() {
        if !listed.contains(&(verb, &path)) {
            writeln!(wrong, "{verb} {path} is not listed").unwrap();
        }
    }
    for kind in grpc_api() {
        if !listed.contains(&("gRPC", kind)) {
            writeln!(wrong, "gRPC {kind} is not listed").unwrap();
        }
    }
    let all: Vec<String> =
        lines.iter().map(|line| format!("{} {}", line.verb, line.target)).collect();
    let distinct: BTreeSet<&String> = all.iter().collect();
    assert_eq!(distinct.len(), all.len(), "a line is there twice");
    if !wrong.is_empty() && std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        return rewrite(&wrong);
    }
    assert!(wrong.is_empty(), "apis.txt should say:\n{wrong}");
}

/// A `GET` with side effects must be marked in the routing table, because any web page can make a
/// browser send a `GET`.
#[test]
fn get_with_write_permission_is_marked_as_side_effect() {
    // These `GET` routes need the write permission but have no side effects. Some are restricted to
    // administrators, because they show the clients of all namespaces. The others need the write
    // permission only because Nacos requires it.
    const SHOWS: [&str; 14] = [
        "/nacos/v2/core/loader/cluster",
        "/nacos/v2/core/loader/current",
        "/nacos/v2/ns/client",
        "/nacos/v2/ns/client/list",
        "/nacos/v2/ns/client/publish/list",
        "/nacos/v2/ns/client/subscribe/list",
        "/nacos/v3/admin/core/loader/cluster",
        "/nacos/v3/admin/core/loader/current",
        "/nacos/v3/admin/cs/config/listener",
        "/nacos/v3/admin/ns/client",
        "/nacos/v3/admin/ns/client/list",
        "/nacos/v3/admin/ns/client/publish/list",
        "/nacos/v3/admin/ns/client/subscribe/list",
        "/nacos/v3/admin/ns/instance",
    ];
    let mut shows = BTreeSet::new();
    for (verb, path, _) in http_api().filter(|(verb, _, served)| *verb == "GET" && *served) {
        let request =
            http::Request::get(format!("{path}?{SAMPLE}")).body(Bytes::new()).expect("a request");
        let form = Form::read(&request).expect("a form");
        let operation = route(request.method(), &path, &form).expect(&path);
        let writes = operation.guard.right().action() == Some(Action::Write);
        let acts = has_side_effects(request.method(), &path);
        assert!(writes || !acts, "{verb} {path} acts, and whoever may read may call it");
        if writes && !acts {
            shows.insert(path);
        }
    }
    assert!(shows.iter().eq(SHOWS), "mark those that change something as `Acting`: {shows:?}");
    for (method, path, is) in [
        (http::Method::GET, "/nacos/v2/core/loader/reloadCurrent/", true),
        (http::Method::HEAD, "/nacos/v2/core/loader/smartReloadCluster", true),
        (http::Method::GET, "/nacos/v2/core/loader/current", false),
    ] {
        assert_eq!(has_side_effects(&method, path), is, "{method} {path}");
    }
}

/// Corrects `apis.txt` so that it matches the router. Missing APIs are added at the end, without a
/// test.
fn rewrite(corrections: &str) {
    let mut text = std::fs::read_to_string(list()).unwrap();
    for line in corrections.lines() {
        let api = line.split(" | ").next().unwrap();
        let stale = text.lines().find(|listed| listed.split(" | ").next() == Some(api));
        match (stale.map(str::to_owned), line.strip_suffix(" is not listed")) {
            (Some(stale), _) => text = text.replacen(&stale, line, 1),
            (None, Some(api)) => text.push_str(&format!("{api} | served | ? | ?\n")),
            (None, None) => unreachable!("a correction is of a line, or of none"),
        }
    }
    std::fs::write(list(), text).unwrap();
}

/// Collects the names of all tests in the workspace.
fn tests_of(directory: &Path, names: &mut BTreeSet<String>) {
    for entry in std::fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let path = entry.path();
        if path.is_dir() {
            tests_of(&path, names);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            let begun = text.split("#[test]").chain(text.split("#[tokio::test]")).skip(1);
            names.extend(begun.filter_map(|rest| {
                let (_, named) = rest.split_once("fn ")?;
                Some(named.split('(').next()?.to_owned())
            }));
        } else if directory.ends_with("tests/scripts") {
            // A script counts as a test. The name of the test is the file name without its
            // extension.
            names.insert(path.file_stem().unwrap().display().to_string());
        }
    }
}

#[test]
fn api_list_names_existing_tests() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut names = BTreeSet::new();
    for name in ["nacos", "../runtime/server"] {
        tests_of(&crates.join(name), &mut names);
    }
    for line in lines() {
        let needed = line.status != "later";
        let named = names.contains(&line.test) || (!needed && line.test == "–");
        assert!(named, "{} {}: no test {:?}", line.verb, line.target, line.test);
    }
}

/// Sends a request to each route as each kind of user. A user without the required permission gets
/// 403, and the refused request reaches no plane.
#[test]
fn each_route_refuses_users_outside_the_api_list() {
    let rights = [("nobody", ""), ("plain", ""), ("reader", "r"), ("writer", "rw"), ("root", "")];
    let mut request_count = 0;
    for line in lines().iter().filter(|line| line.status == "served") {
        for (user, right) in rights {
            let allowed = match &*line.permitted_users {
                "anyone" => true,
                "any user" => user != "nobody",
                "administrator" => user == "root",
                // The user name in `SAMPLE` is not the caller's own, so only the administrator may
                // send this request.
                "oneself" => user == "root",
                // These routes check the permission per item, so any logged-in user passes the
                // first check. A user without permissions gets an empty answer or a more specific
                // error.
                "read each" | "write each" => user != "nobody",
                "read service" | "read config" => ["reader", "writer", "root"].contains(&user),
                "write service" | "write config" | "write lock" => {
                    ["writer", "root"].contains(&user)
                }
                other => panic!("{other} in the list"),
            };
            let mut test = TestSession::new(Login::Required);
            test.command("setup");
            for (name, role) in
                [("plain", "none"), ("reader", "r"), ("writer", "rw"), ("root", "ROLE_ADMIN")]
            {
                test.views.user(name, role);
                test.views.verified_passwords.push((name.into(), "pw".into()));
            }
            if !right.is_empty() {
                let permission = access::Permission { resource: "*".into(), action: right.into() };
                test.views.access.permissions.entry(right.into()).or_default().insert(permission);
            }
            let answer = request_as(&mut test, line, user);
            let refused =
                answer.contains("authorization failed!") || answer.contains("user not found!");
            assert_eq!(!refused, allowed, "{user}: {} {}: {answer}", line.verb, line.target);
            assert!(allowed || !answer.contains("ask "), "{user}: {line:?}: {answer}");
            request_count += 1;
        }
    }
    assert!(request_count > 300, "{request_count}");
}

/// With `--auth warn`, a client without a login can read and write services and configs, and use
/// locks. Each such request is recorded as `Metric::Admitted`.
#[test]
fn warned_client_can_only_do_what_sdks_do() {
    for line in lines().iter().filter(|line| line.status == "served") {
        let (is_allowed, is_reported) = match &*line.permitted_users {
            "anyone" => (true, false),
            "read service" | "write service" | "read config" | "write config" | "write lock" => {
                (true, true)
            }
            _ => (false, false),
        };
        let mut test = TestSession::new(Login::Warn);
        test.command("setup");
        let answer = request_as(&mut test, line, "nobody");
        let is_refused =
            answer.contains("authorization failed!") || answer.contains("user not found!");
        assert_eq!(!is_refused, is_allowed, "{} {}: {answer}", line.verb, line.target);
        let reported =
            test.session.drain_metrics().filter(|metric| matches!(metric, Metric::Admitted(_)));
        assert_eq!(reported.count(), usize::from(is_reported), "{} {}", line.verb, line.target);
    }
}

/// Sends the request of `line` as `user`, and returns the transcript. For a login route, the steps
/// of the password check are not run, because every user may try to log in.
fn request_as(test: &mut TestSession, line: &Line, user: &str) -> String {
    let login = line.target.ends_with("login");
    let token = test.views.access.issue(user, test.now.unix_ms, Duration::from_secs(60), "");
    let token = token.filter(|_| user != "nobody");
    let header = token.map_or(String::new(), |token| format!("accesstoken={token}"));
    if line.verb == "gRPC" {
        if line.target == "ConnectionSetupRequest" {
            return String::new();
        }
        let header = if header.is_empty() {
            header
        } else {
            format!("@{} ", header.replace("accesstoken", "accessToken"))
        };
        return run_script(
            test,
            &format!("unary {} {header}{}", line.target, body_of(&line.target)),
        );
    }
    let query = line.target.split_once('?').map_or(String::new(), |(_, query)| format!("{query}&"));
    let body = if line.target.contains("clone") { " | []" } else { "" };
    let header = if header.is_empty() { header } else { format!(" {header}") };
    let (verb, path) = (&line.verb, path_of(&line.target));
    let answer = run_script(test, &format!("http {verb} {path}?{query}{SAMPLE}{header}{body}"));
    if login || !answer.starts_with("ask q1 Access(Attempt") {
        return answer;
    }
    // The request has no token, so the session checks the user name and password from `SAMPLE`.
    // This check fails.
    let answer =
        run_script(test, "answer q1 proceed\nanswer q2 verified no\nanswer q3 attempt-recorded");
    answer.lines().last().unwrap().to_owned()
}

const BEGIN: &str = "<!-- api-table -->";
const END: &str = "<!-- /api-table -->";

/// Builds a table with the number of APIs per protocol version that are served, explicitly refused,
/// or planned.
fn table() -> String {
    let generations = [
        ("gRPC", "gRPC"),
        ("HTTP v1", "/nacos/v1/"),
        ("HTTP v2", "/nacos/v2/"),
        ("HTTP v3", "/nacos/v3/"),
    ];
    let mut table = "| calls | served | refused by name | later |\n|---|--:|--:|--:|\n".to_owned();
    for (name, mark) in generations {
        let count = |status: &str| {
            let of = |line: &&Line| line.verb == mark || line.target.starts_with(mark);
            lines().iter().filter(of).filter(|line| line.status == status).count()
        };
        let [served, refused, later] = ["served", "refused", "later"].map(count);
        writeln!(table, "| {name} | {served} | {refused} | {later} |").unwrap();
    }
    table
}

#[test]
fn compatibility_page_shows_counts_of_api_list() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap();
    let path = root.join("docs/reference/compatibility.md");
    let text = std::fs::read_to_string(&path).unwrap();
    let (before, rest) = text.split_once(BEGIN).expect("the page has a place for the table");
    let (_, after) = rest.split_once(END).expect("the place has an end");
    let expected = format!("{before}{BEGIN}\n{}{END}{after}", table());
    testkit::golden(&path, &expected);
}

/// An unsupported API gets 501, never a success or "not found", so the client can see that the
/// server lacks the feature.
#[test]
fn unsupported_api_is_refused_by_name() {
    for line in lines().iter().filter(|line| line.verb != "gRPC" && line.status != "served") {
        let transcript = run(&format!("http {} {}", line.verb, line.target));
        let (verb, path) = (&line.verb, path_of(&line.target));
        let expected = match &*line.status {
            "refused" => format!("not supported: {verb} {path}: "),
            _ => format!("not served yet: {verb} {path}"),
        };
        assert!(transcript.starts_with("http 1 501 "), "{transcript}");
        assert!(transcript.contains(&expected), "{expected}: {transcript}");
    }
}
