//! Foreign web pages that send requests through the browser of a user with access to the server.

use super::{
    raw_client::{Response, connect, read_response},
    setup::{PASSWORD, Target, soon},
};
use server::{Auth, Limits, Settings};
use tokio::io::AsyncWriteExt;

const ALLOWED: &str = "https://console.example";
const FOREIGN: &str = "http://evil.example";
const PUBLISH: &str = "/nacos/v1/cs/configs?group=g&dataId=stolen&content=x";

async fn start(auth: Auth) -> Target {
    let settings = Settings::in_memory(PASSWORD, Limits::default());
    let allowed_origins = vec![ALLOWED.parse().expect("an origin")];
    Box::pin(Target::with_settings(Settings { auth, allowed_origins, ..settings })).await
}

async fn ask(target: &Target, verb: &str, path: &str, headers: &str) -> Response {
    let mut socket = connect(target.api).await;
    let host = if headers.contains("host: ") { "" } else { "host: 127.0.0.1\r\n" };
    let request = format!("{verb} {path} HTTP/1.1\r\n{host}{headers}content-length: 0\r\n\r\n");
    socket.write_all(request.as_bytes()).await.expect("sent");
    soon("an answer", read_response(&mut socket)).await.expect("an answer")
}

#[tokio::test]
async fn foreign_page_write_is_refused_on_every_route() {
    let target = start(Auth::Off).await;
    let nacos = nacos::http_api().map(|(verb, path, _)| (verb, path));
    let own = api::http_api().map(|(verb, path)| (verb, path.replace("{}", "stolen")));
    let acts =
        |verb: &str, path: &str| verb == "GET" && nacos::has_side_effects(&http::Method::GET, path);
    let writes = nacos.chain(own).filter(|(verb, path)| *verb != "GET" || acts(verb, path));
    let grpc = ("POST", "/Request/request".to_owned());
    for (verb, path) in writes.chain([grpc]) {
        for kind in ["application/x-www-form-urlencoded", "application/grpc"] {
            let headers = format!("origin: {FOREIGN}\r\ncontent-type: {kind}\r\n");
            let reply = ask(&target, verb, &path, &headers).await;
            assert_eq!(reply.status, 403, "{verb} {path}");
            assert!(reply.text().contains("add their address to allowed_origins"), "{path}");
        }
    }
    assert_eq!(ask(&target, "POST", PUBLISH, &format!("origin: {FOREIGN}\r\n")).await.status, 403);
    assert_eq!(target.config("stolen").await.status, 404);
    target.check_and_stop().await;
}

/// Any page can contain `<img src="http://127.0.0.1:8848/nacos/v2/core/loader/reloadCurrent?…">`.
#[tokio::test]
async fn foreign_image_cannot_move_clients() {
    let target = start(Auth::Off).await;
    let path = "/nacos/v2/core/loader/reloadCurrent?count=1&redirectAddress=6.6.6.6:8848";
    for (verb, headers, status) in [
        ("GET", "sec-fetch-site: cross-site\r\n", 403),
        ("GET", "origin: http://evil.example\r\n", 403),
        ("GET", "", 200),
    ] {
        assert_eq!(ask(&target, verb, path, headers).await.status, status, "{verb} {headers}");
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn foreign_page_read_gets_no_cors_headers() {
    let target = start(Auth::Off).await;
    let reply = ask(&target, "GET", "/v1/status", &format!("origin: {FOREIGN}\r\n")).await;
    assert_eq!(reply.status, 200);
    assert!(!reply.head.contains("access-control"), "{}", reply.head);
    target.check_and_stop().await;
}

#[tokio::test]
async fn dns_rebinding_cannot_write_without_login() {
    let target = start(Auth::Off).await;
    let page = "host: evil.example\r\norigin: http://evil.example\r\n";
    let reply = ask(&target, "POST", PUBLISH, page).await;
    assert_eq!(reply.status, 403, "{}", reply.text());
    assert_eq!(target.config("stolen").await.status, 404);
    // SDKs and curl can use any host name.
    assert_eq!(ask(&target, "POST", PUBLISH, "host: nacos.example\r\n").await.status, 200);
    target.check_and_stop().await;
}

#[tokio::test]
async fn allowed_page_is_served_after_its_preflight() {
    let target = start(Auth::On).await;
    for path in ["/nacos/v1/cs/configs", "/nacos/v3/client/cs/config", "/v1/configs/a"] {
        let preflight = |origin| {
            format!(
                "origin: {origin}\r\naccess-control-request-method: POST\r\n\
                 access-control-request-headers: accesstoken,authorization\r\n"
            )
        };
        let reply = ask(&target, "OPTIONS", path, &preflight(ALLOWED)).await;
        assert_eq!(reply.status, 204, "{path}");
        for line in [
            "access-control-allow-origin: https://console.example\r\n",
            "access-control-allow-methods: post\r\n",
            "access-control-allow-headers: accesstoken,authorization\r\n",
            "vary: origin\r\n",
        ] {
            assert!(reply.head.contains(line), "{path}: {}", reply.head);
        }
        let reply = ask(&target, "OPTIONS", path, &preflight(FOREIGN)).await;
        assert_eq!((reply.status, reply.head.contains("access-control")), (403, false), "{path}");
    }
    let page = format!("origin: {ALLOWED}\r\naccesstoken: {}\r\n", target.token);
    let reply = ask(&target, "POST", PUBLISH, &page).await;
    assert_eq!((reply.status, reply.text()), (200, "true".to_owned()));
    assert!(reply.head.contains("access-control-allow-origin: https://console.example\r\n"));
    // The rules for web pages do not replace the login.
    assert_eq!(ask(&target, "POST", PUBLISH, &format!("origin: {ALLOWED}\r\n")).await.status, 403);
    target.check_and_stop().await;
}
