//! Attempts to bypass authentication with unusual paths.

use super::{
    raw_client::{connect, read_response},
    setup::{SHORT, Target, soon},
};
use server::Limits;
use std::{collections::BTreeMap, net::SocketAddr};
use tokio::io::AsyncWriteExt;

/// Paths that are public by design: liveness, version, capabilities, the server's own address for
/// SDKs, and metrics for local clients such as these tests.
const OPEN: &[&str] = &[
    "/nacos/v1/console/health/liveness",
    "/nacos/v1/console/health/readiness",
    "/nacos/v2/console/health/liveness",
    "/nacos/v2/console/health/readiness",
    "/nacos/v3/console/health/liveness",
    "/nacos/v3/console/health/readiness",
    "/nacos/actuator/health",
    "/nacos/v1/cs/health",
    "/nacos/v1/ns/operator/metrics",
    "/nacos/v1/ns/ops/metrics",
    "/nacos/v2/ns/operator/metrics",
    "/nacos/v2/ns/ops/metrics",
    "/nacos/v1/ns/health/server",
    "/nacos/v1/console/server/state",
    "/nacos/v1/console/server/announcement",
    "/nacos/v1/console/server/guide",
    "/nacos/v3/console/server/state",
    "/nacos/v3/console/server/announcement",
    "/nacos/v3/console/server/guide",
    "/nacos/v3/admin/core/state",
    "/nacos/v3/admin/core/state/liveness",
    "/nacos/v3/admin/core/state/readiness",
    "/nacos/v3/admin/core/ops/readiness",
    "/nacos/v1/core/cluster/health",
    "/nacos/v1/core/cluster/simple/nodes",
    "/nacos/v2/core/cluster/node/self/health",
    "/nacos/v3/admin/core/cluster/node/self/health",
    "/nacos/v3/client/ai/capabilities",
    "/nacos/serverlist",
    "/metrics",
    "/livez",
    "/readyz",
];

/// Query string with the required parameters of every route in both APIs.
const QUERY: &str = "dataId=stolen&group=g&groupName=g&content=x&serviceName=stolen&ip=10.6.6.6&port=1&username=thief\
    &password=thief&newPassword=thief&role=ROLE_ADMIN&resource=*&action=rw&pageNo=1&pageSize=9\
    &customNamespaceId=stolen&namespaceName=stolen&namespaceDesc=x&search=accurate\
    &Listening-Configs=stolen%02g%02x%01";

fn routes() -> Vec<(&'static str, String)> {
    let nacos = nacos::http_api().map(|(verb, path, _)| (verb, path));
    let own = [
        ("GET", "/v1/status"),
        ("GET", "/v1/services"),
        ("PUT", "/v1/services/stolen"),
        ("POST", "/v1/services/stolen/instances"),
        ("GET", "/v1/configs"),
        ("GET", "/v1/configs/secret"),
        ("PUT", "/v1/configs/stolen"),
        ("DELETE", "/v1/configs/secret"),
        ("GET", "/v1/namespaces"),
        ("PUT", "/v1/namespaces/stolen"),
        ("GET", "/v1/users"),
        ("PUT", "/v1/users/thief"),
        ("PUT", "/v1/roles/ROLE_ADMIN/users/thief"),
        ("PUT", "/v1/me/password"),
        // Paths that attackers have used against Nacos servers.
        ("GET", "/nacos/v1/cs/ops/derby"),
        ("POST", "/nacos/v1/cs/ops/data/removal"),
        ("GET", "/nacos/v1/core/ops/ids"),
        ("GET", "/nacos/actuator/env"),
        ("GET", "/actuator/heapdump"),
        ("GET", "/metrics"),
    ];
    nacos.chain(own.map(|(verb, path)| (verb, path.to_owned()))).collect()
}

fn variants(path: &str) -> Vec<String> {
    let (front, last) = path.rsplit_once('/').expect("a path");
    let encoded: String = last.bytes().map(|byte| format!("%{byte:02x}")).collect();
    let twice: String = last.bytes().map(|byte| format!("%25{byte:02x}")).collect();
    vec![
        path.to_owned(),
        format!("{path}/"),
        format!("{path}//"),
        format!("{path};"),
        format!("{path};a=b"),
        format!("{path};/livez"),
        format!("{path}/."),
        format!("{path}/.."),
        format!("{path}/%2e"),
        format!("{path}%2f"),
        format!("{path}%00"),
        format!("{path}%20"),
        format!("{path}.json"),
        format!("{path}..;/"),
        format!("/{path}"),
        format!("/.{path}"),
        format!("/%2e{path}"),
        format!("/x/..{path}"),
        format!("/x/..;{path}"),
        format!("/x/%2e%2e{path}"),
        format!("/livez/..{path}"),
        format!("/nacos/v1/auth/login/../../..{path}"),
        format!("/nacos/v1/console/health/liveness/..;/../../../..{path}"),
        format!("/nacos{path}"),
        format!("http://other{path}"),
        path.replace('/', "//"),
        path.replace('/', "/./"),
        path.replace('/', "\\"),
        path.to_uppercase(),
        format!("{front}/{encoded}"),
        format!("{front}/{twice}"),
        format!("{front};x/{last}"),
        format!("{front}/x/../{last}"),
        format!("{front}%2f{last}"),
    ]
}

/// Sends the requests one after the other, and returns their statuses. Reconnects only when the
/// server closes the connection.
async fn statuses(address: SocketAddr, requests: &[(String, String)]) -> Vec<u16> {
    let mut statuses = Vec::new();
    let mut socket = connect(address).await;
    for (verb, target) in requests {
        let request = format!(
            "{verb} {target} HTTP/1.1\r\nhost: x\r\nuser-agent: Nacos-Server\r\ncontent-length: 0\r\n\r\n"
        );
        let mut reply = None;
        if socket.write_all(request.as_bytes()).await.is_ok() {
            reply = if verb == "HEAD" {
                head_only(&mut socket).await
            } else {
                soon("an answer", read_response(&mut socket)).await
            };
        }
        let ends = reply.as_ref().is_none_or(|reply| reply.status == 400 || closes(&reply.head));
        // A connection that ends without a response counts as a rejection.
        statuses.push(reply.map_or(400, |reply| reply.status));
        if ends {
            socket = connect(address).await;
        }
    }
    statuses
}

fn closes(head: &str) -> bool {
    head.contains("connection: close")
}

async fn head_only(socket: &mut tokio::net::TcpStream) -> Option<super::raw_client::Response> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(tokio::io::AsyncReadExt::read_u8(socket).await.ok()?);
    }
    let head = String::from_utf8_lossy(&head).to_ascii_lowercase();
    let status = head.split(' ').nth(1)?.parse().ok()?;
    Some(super::raw_client::Response { status, head, body: Vec::new() })
}

#[tokio::test]
async fn no_path_spelling_bypasses_login() {
    let target = Target::with_limits(Limits { close_timeout: SHORT, ..Limits::default() }).await;
    target.publish("secret", "s").await;
    let mut requests = Vec::new();
    let mut verbs: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (verb, path) in routes() {
        verbs.entry(path).or_default().push(verb);
    }
    for (path, verbs) in verbs {
        for verb in verbs {
            for variant in variants(&path) {
                requests.push((verb.to_owned(), format!("{variant}?{QUERY}")));
            }
        }
        for verb in ["HEAD", "OPTIONS", "TRACE", "PATCH", "get", "PROPFIND"] {
            requests.push((verb.to_owned(), format!("{path}?{QUERY}")));
        }
    }
    assert!(requests.len() > 2_000, "{}", requests.len());
    let statuses = statuses(target.api, &requests).await;
    for ((verb, asked), status) in requests.iter().zip(statuses) {
        let path = asked.split('?').next().expect("a path");
        let bare = path.trim_start_matches("http://other").trim_end_matches('/');
        let open = OPEN.contains(&bare) && ["GET", "HEAD"].contains(&verb.as_str())
            // As in Nacos, these routes return status 200 and report in the body that an
            // administrator already exists.
            || verb == "POST" && ["/nacos/v1/auth/users/admin", "/nacos/v3/auth/user/admin"].contains(&bare);
        assert!(open || !(200..300).contains(&status), "{verb} {path}: {status}");
    }
    assert_eq!(target.config("stolen").await.status, 404);
    assert_eq!(target.config("secret").await.text(), "s");
    let users = target.normal("GET", "/nacos/v1/auth/users?pageNo=1&pageSize=9", "").await;
    assert!(!users.text().contains("thief"), "{}", users.text());
    target.check_and_stop().await;
}
